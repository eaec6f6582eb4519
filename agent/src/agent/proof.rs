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
    /// No session is there to compare with, as after HBN's start. So the change has to bring some up.
    needs_sessions: bool,
    /// If it brings none up, the switches may be the cause.
    pub(super) may_blame_switches: bool,
}

impl Baseline {
    /// `is_controller_reachable` is what this pass's poll has found. If the change `risks_sessions`, their absence is no
    /// excuse for it.
    pub(crate) fn new(
        settings: &Settings,
        peering: Peering,
        is_controller_reachable: bool,
        risks_sessions: bool,
    ) -> Self {
        let has_controller = is_controller_reachable && settings.rpc.vrf.is_none();
        let needs_sessions = risks_sessions && peering.lack().is_some();
        Self { needs_sessions, may_blame_switches: needs_sessions, peering, has_controller }
    }

    /// Returns the baseline for a change of the underlay while the host is isolated, when only the uplinks have sessions.
    pub(super) fn after_isolation(settings: &Settings, peering: Peering, is_controller_reachable: bool) -> Self {
        let may_blame_switches = peering == Peering::default();
        Self { may_blame_switches, ..Self::new(settings, peering, is_controller_reachable, true) }
    }
}

/// Returns the sessions that a trial has to keep, and stores them until one has passed.
///
/// An earlier trial may have cut some. If its change `may_run_already`, those count too. If it was rolled back, they get a
/// while to return, since otherwise the switches are the cause.
pub(super) async fn sessions_to_keep(settings: &Settings, applied: &AppliedDir, may_run_already: bool) -> Peering {
    let path = applied.file(SESSIONS);
    let stored = types::read_file(&path, crate::MAX_FILE_BYTES).unwrap_or_default();
    let earlier: Peering = serde_json::from_slice(&stored).unwrap_or_default();
    let deadline = steady_now() + settings.hbn.confirm / 2;
    let mut sessions = peering(settings).await.unwrap_or_default();
    if may_run_already {
        sessions.add(earlier);
    } else {
        while earlier.loss(&sessions).is_some() && steady_now() < deadline {
            pause(settings.hbn.confirm / 100).await;
            sessions = peering(settings).await.unwrap_or_default();
        }
    }
    let json = serde_json::to_vec(&sessions).unwrap_or_default();
    if json != stored
        && let Err(error) = write_private(&path, &json)
    {
        tracing::warn!("the sessions from before the trial cannot be recorded in the state directory: {error}");
    }
    sessions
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
/// applied before HBN has programmed it. Sets `was_hbn_silent` if HBN did not answer at some time.
///
/// # Errors
/// What was missing last, when `time` has passed.
pub(crate) async fn prove(
    site: &mut Site,
    settings: &Settings,
    before: &Baseline,
    steady: Duration,
    time: Duration,
    was_hbn_silent: &mut bool,
) -> Result<(), String> {
    const PAUSE: Duration = Duration::from_millis(500);
    let steady = steady.min(settings.hbn.confirm / 4);
    let deadline = steady_now() + time;
    let mut good_since = None;
    loop {
        let sample = sample(site, settings, before, was_hbn_silent).await;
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

async fn sample(
    site: &mut Site,
    settings: &Settings,
    before: &Baseline,
    was_hbn_silent: &mut bool,
) -> Result<(), String> {
    if before.needs_sessions || before.peering != Peering::default() {
        let sessions = peering(settings).await;
        *was_hbn_silent |= sessions.is_none();
        let sessions = sessions.unwrap_or_default();
        let lack = if before.needs_sessions { sessions.lack() } else { None };
        if let Some(loss) = before.peering.loss(&sessions).or(lack) {
            return Err(loss);
        }
    }
    if before.has_controller {
        site.responds().await.map_err(|why| format!("the controller does not answer: {why}"))?;
    }
    Ok(())
}
