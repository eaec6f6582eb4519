//! Proves that a change on trial leaves the DPU as connected as it was: to its switches, the overlay and the controller.

use std::time::Duration;

use types::steady_now;

use crate::{
    Settings,
    controller::Site,
    hbn::pause,
    health::{Peering, peering},
    state::{AppliedDir, remove, write_private},
};

/// This file has the sessions from before a trial that has not passed.
const SESSIONS: &str = "sessions.json";

/// What works before a change, and must work after it.
#[derive(Debug, Default)]
pub(crate) struct Baseline {
    peering: Peering,
    /// The controller responds, on a way that NVUE configures.
    has_controller: bool,
    demand: Demand,
}

/// What a change has to bring about, besides keeping the sessions from before it.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum Demand {
    #[default]
    Nothing,
    /// It has to bring up an uplink and EVPN, since what worked before is not known for sure, as after HBN's start.
    Sessions,
    /// It has to bring up EVPN, which the isolation before it lacks. The uplinks from before are known.
    Evpn,
}

/// What the samples of a trial have shown.
#[derive(Default)]
pub(crate) struct Samples {
    /// HBN did not answer at some time.
    pub(super) was_hbn_silent: bool,
    /// The last sample lacked a session that had worked before.
    has_lost_session: bool,
}

impl Baseline {
    /// `is_controller_reachable` is what this pass's poll has found.
    pub(super) fn new(settings: &Settings, peering: Peering, is_controller_reachable: bool, demand: Demand) -> Self {
        Self { peering, has_controller: is_controller_reachable && settings.rpc.vrf.is_none(), demand }
    }

    /// Returns true if a failed trial has lacked only sessions that may have been down anyway.
    pub(super) fn may_blame_switches(&self, samples: &Samples) -> bool {
        match self.demand {
            Demand::Nothing => false,
            Demand::Sessions => true,
            Demand::Evpn => !samples.has_lost_session,
        }
    }
}

/// Returns the sessions that a trial has to keep, and stores them until one has passed. Returns `None` if they cannot be read.
///
/// An earlier trial may have cut some. If its change `may_run_already`, those count too. If it was rolled back, they get a
/// while to return, since otherwise the switches are the cause.
pub(super) async fn sessions_to_keep(
    settings: &Settings,
    applied: &AppliedDir,
    may_run_already: bool,
) -> Option<Peering> {
    let path = applied.file(SESSIONS);
    let stored = types::read_file(&path, crate::MAX_FILE_BYTES).unwrap_or_default();
    let earlier: Peering = serde_json::from_slice(&stored).unwrap_or_default();
    let deadline = steady_now() + settings.hbn.confirm / 2;
    let mut sessions = peering(settings).await;
    if !may_run_already {
        while earlier.loss(sessions.as_ref().unwrap_or(&Peering::default())).is_some() && steady_now() < deadline {
            pause(settings.hbn.confirm / 100).await;
            sessions = peering(settings).await;
        }
    } else if earlier != Peering::default() {
        sessions.get_or_insert_default().add(earlier);
    }
    let sessions = sessions?;
    let json = serde_json::to_vec(&sessions).unwrap_or_default();
    if json != stored
        && let Err(error) = write_private(&path, &json)
    {
        tracing::warn!("the sessions from before the trial cannot be recorded in the state directory: {error}");
    }
    Some(sessions)
}

/// A trial has passed, so the next one compares with what works then.
pub(super) fn forget_sessions(applied: &AppliedDir) {
    if let Err(error) = remove(&applied.file(SESSIONS)) {
        tracing::warn!("the sessions from before the trial cannot be removed from the state directory: {error}");
    }
}

/// Gives sessions a while to come up, so that a trial has something to compare with.
pub(crate) async fn await_sessions(settings: &Settings) {
    let deadline = steady_now() + settings.hbn.confirm / 4;
    while steady_now() < deadline && peering(settings).await.unwrap_or_default() == Peering::default() {
        pause(settings.hbn.confirm / 100).await;
    }
}

/// Waits until all of the baseline has worked for `steady`. One good sample proves little, as NVUE reports a change as
/// applied before HBN has programmed it.
///
/// # Errors
/// A clause that says what was missing last, when `time` has passed.
pub(crate) async fn prove(
    site: &mut Site,
    settings: &Settings,
    before: &Baseline,
    steady: Duration,
    time: Duration,
    samples: &mut Samples,
) -> Result<(), String> {
    const PAUSE: Duration = Duration::from_millis(500);
    let steady = steady.min(settings.hbn.confirm / 4);
    let deadline = steady_now() + time;
    let mut good_since = None;
    loop {
        let sample = sample(site, settings, before, samples).await;
        let now = steady_now();
        match sample {
            Ok(()) if now.saturating_duration_since(*good_since.get_or_insert(now)) >= steady => return Ok(()),
            Ok(()) => pause(steady / 5).await,
            // There is no time left for enough good samples.
            Err(why) if now + steady >= deadline => return Err(why),
            Err(_) => {
                good_since = None;
                pause(PAUSE.min(deadline.saturating_duration_since(now + steady))).await;
            }
        }
    }
}

async fn sample(site: &mut Site, settings: &Settings, before: &Baseline, samples: &mut Samples) -> Result<(), String> {
    if before.demand != Demand::Nothing || before.peering != Peering::default() {
        let Some(sessions) = peering(settings).await else {
            samples.was_hbn_silent = true;
            samples.has_lost_session = before.peering != Peering::default();
            return Err("it could not be checked: the BGP sessions cannot be read".to_owned());
        };
        let loss = before.peering.loss(&sessions);
        samples.has_lost_session = loss.is_some();
        let lack = if before.demand == Demand::Nothing { None } else { sessions.lack() };
        if let Some(fault) = loss.or(lack) {
            return Err(format!("it cut the DPU off: {fault}"));
        }
    }
    if before.has_controller {
        site.responds().await.map_err(|why| format!("it cut the DPU off: the controller does not answer: {why}"))?;
    }
    Ok(())
}
