//! What is known about the DPU, as a state machine without I/O. `agent` reports events to it: a plan with nothing to
//! do, an apply that succeeded or failed, a round of probes. It says what runs and what the next pass has to do.
//!
//! ```text
//!               applied                      failed, old confirmed │ applied
//!  Nothing ───────────────► Verified ◄──────────────────────────────────────── Unverified ◄── start with a marker
//!                              └──────────────────────────────────────────────────►┘
//!                                 failed, unknown result │ HBN returned │ another revision applied
//! ```

use std::time::{Duration, Instant};

use crate::{
    render::Expectations,
    state::{Marker, Runs, Versions},
};

/// What runs on the DPU, as far as it is known.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Running {
    /// Nothing that an agent applied, or the record of it is lost.
    Nothing,
    /// The configuration that the marker describes, unless something has changed it that was not checked yet. This is
    /// the state after a start, after HBN was unreachable, and after a change whose outcome NVUE did not confirm.
    Unverified(Marker),
    /// The configuration that the marker describes: NVUE confirmed it, and nothing has happened since that could change
    /// it.
    Verified(Marker),
}

impl Running {
    /// What runs may have changed. The marker is kept, because it says what to verify.
    fn invalidated(self) -> Self {
        match self {
            Self::Nothing => Self::Nothing,
            Self::Unverified(marker) | Self::Verified(marker) => Self::Unverified(marker),
        }
    }

    /// The marker's configuration was confirmed. Without a marker there is nothing to confirm.
    fn verified(self) -> Self {
        match self {
            Self::Nothing => Self::Nothing,
            Self::Unverified(marker) | Self::Verified(marker) => Self::Verified(marker),
        }
    }
}

/// What a round of probes says about HBN, compared with the round before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Contact {
    /// HBN answers as before.
    Steady,
    /// HBN does not answer: it may come back as another release.
    Lost,
    /// HBN answers again, and what it runs is uncertain.
    Returned,
}

/// What is known of the DPU.
pub(super) struct Dpu {
    running: Running,
    /// HBN has not answered the last probes.
    is_hbn_silent: bool,
    /// When the configuration last changed; it has to settle before the DPU counts as healthy.
    changed: Option<Instant>,
    /// What a healthy DPU shows with what runs.
    expected: Expectations,
    /// Why the last attempt to change it failed.
    failure: Option<String>,
}

impl Dpu {
    /// For an agent that starts. `changed` is when the marker's change was made, if it may not have settled.
    pub(super) fn new(marker: Option<Marker>, changed: Option<Instant>, expected: Expectations) -> Self {
        let running = marker.map_or(Running::Nothing, Running::Unverified);
        Self { running, is_hbn_silent: false, changed, expected, failure: None }
    }

    /// The target runs already. Only a verified marker leads to such a plan, so nothing else changes.
    pub(super) fn at_target(&mut self, expected: &Expectations) {
        self.failure = None;
        self.expected = expected.clone();
    }

    /// The target was applied: any state → verified. A change of more than versions has to settle.
    pub(super) fn applied(&mut self, marker: Marker, changed: bool, expected: &Expectations, now: Instant) {
        if changed {
            self.changed = Some(now);
        }
        self.running = Running::Verified(marker);
        self.at_target(expected);
    }

    /// The marker's configuration was brought back: → verified.
    pub(super) fn restored(&mut self) {
        self.change_running(Running::verified);
    }

    /// The target could not be applied: → verified if the previous configuration was confirmed to run, else →
    /// unverified. The probes' expectations stay.
    pub(super) fn failed(&mut self, former_runs: bool, reason: String) {
        self.change_running(if former_runs { Running::verified } else { Running::invalidated });
        self.failure = Some(reason);
    }

    /// A round of probes ended. When HBN returns, it may have lost its configuration: → unverified.
    pub(super) fn probed(&mut self, hbn_unreachable: bool) -> Contact {
        let was_silent = std::mem::replace(&mut self.is_hbn_silent, hbn_unreachable);
        match (was_silent, hbn_unreachable) {
            (_, true) => Contact::Lost,
            (true, false) => {
                self.change_running(Running::invalidated);
                Contact::Returned
            }
            (false, false) => Contact::Steady,
        }
    }

    /// HBN did not answer during a trial, which can outlast its restart. The next round of probes finds that it has
    /// returned.
    pub(super) fn fell_silent(&mut self) {
        self.is_hbn_silent = true;
    }

    /// HBN runs in a new container, perhaps without its configuration: → unverified.
    pub(super) fn hbn_replaced(&mut self) {
        self.is_hbn_silent = false;
        self.change_running(Running::invalidated);
    }

    /// NVUE applied something that this agent did not order: → unverified.
    pub(super) fn drifted(&mut self) {
        self.change_running(Running::invalidated);
    }

    fn change_running(&mut self, change: fn(Running) -> Running) {
        self.running = change(std::mem::replace(&mut self.running, Running::Nothing));
    }

    /// The uplinks have these names in the current release of HBN. The running configuration may still be from the
    /// previous one.
    pub(super) fn rename_uplinks(&mut self, uplinks: Vec<String>) {
        if !self.expected.uplinks.is_empty() {
            self.expected.uplinks = uplinks;
        }
    }

    pub(super) fn is_hbn_silent(&self) -> bool {
        self.is_hbn_silent
    }

    /// The marker, verified or not.
    pub(super) fn marker(&self) -> Option<&Marker> {
        match &self.running {
            Running::Nothing => None,
            Running::Unverified(marker) | Running::Verified(marker) => Some(marker),
        }
    }

    pub(super) fn is_verified(&self) -> bool {
        matches!(self.running, Running::Verified(_))
    }

    /// Returns the marker if it is known to be true.
    pub(super) fn verified_marker(&self) -> Option<&Marker> {
        match &self.running {
            Running::Verified(marker) => Some(marker),
            Running::Nothing | Running::Unverified(_) => None,
        }
    }

    /// The versions that are known to run; none while that is uncertain, or while the DPU is isolated.
    pub(super) fn verified_versions(&self) -> Option<&Versions> {
        self.verified_marker()?.versions.as_ref()
    }

    /// What runs, for people.
    pub(super) fn runs(&self) -> Runs {
        Runs::of(self.marker(), self.is_verified())
    }

    pub(super) fn expected(&self) -> &Expectations {
        &self.expected
    }

    pub(super) fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    /// How long the last change still has to settle at `now`, if settling takes `wait` in total.
    pub(super) fn settles_in(&self, wait: Duration, now: Instant) -> Option<Duration> {
        let left = wait.checked_sub(now.saturating_duration_since(self.changed?))?;
        Some(left).filter(|left| !left.is_zero())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::Digest;

    fn marker(version: &str) -> Marker {
        Marker {
            nvue: Digest::of(&[version.as_bytes()]),
            dhcp: None,
            versions: Some(Versions { managed_host: version.into(), ..Versions::default() }),
            expected: None,
            duties: crate::render::Duties::default(),
            underlay: None,
            private_nvue: None,
            given_up: Default::default(),
            since: "2031-01-01T00:00:00Z".into(),
        }
    }

    fn dpu(marker: Option<Marker>) -> Dpu {
        Dpu::new(marker, None, Expectations::default())
    }

    fn kind(dpu: &Dpu) -> &'static str {
        match dpu.running {
            Running::Nothing => "nothing",
            Running::Unverified(_) => "unverified",
            Running::Verified(_) => "verified",
        }
    }

    #[test]
    fn what_runs_follows_what_was_proved() {
        type Event = fn(&mut Dpu);
        let applied: Event = |dpu| dpu.applied(marker("V2"), true, &Expectations::default(), Instant::now());
        let refused: Event = |dpu| dpu.failed(true, "refused".into());
        let unclear: Event = |dpu| dpu.failed(false, "unclear".into());
        let returned: Event = |dpu| {
            assert_eq!((dpu.probed(true), dpu.probed(false)), (Contact::Lost, Contact::Returned));
        };
        let steady: Event = |dpu| assert_eq!(dpu.probed(false), Contact::Steady);
        for (case, start, events, end, version) in [
            ("start", None, &[][..], "nothing", None),
            ("first", None, &[applied][..], "verified", Some("V2")),
            ("a first that fails", None, &[unclear], "nothing", None),
            ("restart", Some("V1"), &[], "unverified", None),
            ("the former is proved", Some("V1"), &[refused], "verified", Some("V1")),
            ("unclear", Some("V1"), &[refused, unclear], "unverified", None),
            ("HBN was away", Some("V1"), &[applied, returned], "unverified", None),
            ("HBN was away at first", None, &[returned], "nothing", None),
            ("nothing happened", Some("V1"), &[applied, steady], "verified", Some("V2")),
        ] {
            let mut dpu = dpu(start.map(marker));
            events.iter().for_each(|event| event(&mut dpu));
            let known = dpu.verified_versions().map(|versions| versions.managed_host.as_str());
            assert_eq!((kind(&dpu), known), (end, version), "{case}");
        }
    }

    #[test]
    fn a_change_settles_after_its_time_and_versions_alone_at_once() {
        let (wait, start) = (Duration::from_secs(30), Instant::now());
        let mut dpu = dpu(Some(marker("V1")));
        dpu.applied(marker("V2"), false, &Expectations::default(), start);
        assert_eq!(dpu.settles_in(wait, start), None);
        dpu.applied(marker("V3"), true, &Expectations::default(), start);
        for (after, left) in [(0, Some(30)), (29, Some(1)), (30, None), (31, None)] {
            let left = left.map(Duration::from_secs);
            assert_eq!(dpu.settles_in(wait, start + Duration::from_secs(after)), left, "{after}");
        }
    }
}
