//! Decides when NVUE has to write its files again, because somebody has changed them. NVUE's own comparison does not see
//! such a change. `agent` reads the files.

use std::time::{Duration, Instant};

use crate::{
    controller::Retry,
    health::{Findings, Probe, Severity},
};

/// Follows the files that NVUE generates.
pub(super) struct GeneratedFiles {
    state: State,
    /// Spaces out the applies against something that changes a file again and again.
    repairs: Retry<()>,
}

enum State {
    Intact,
    /// These are changed once more, and the pause since their last repair is not over.
    Waiting(String),
    /// These are changed, and NVUE is to write them again.
    Repairing(String),
    /// NVUE has just written these again.
    Restored(String),
    /// An apply has left these as they were, so another one would only disturb the host.
    Unrestorable(String),
}

impl GeneratedFiles {
    pub(super) fn new(first_pause: Duration, longest_pause: Duration) -> Self {
        Self { state: State::Intact, repairs: Retry::new(first_pause, longest_pause) }
    }

    /// Takes in which files are changed while NVUE has the agent's configuration. Returns true if that calls for an apply.
    pub(super) fn found(&mut self, changed: Option<String>, now: Instant) -> bool {
        let state = std::mem::replace(&mut self.state, State::Intact);
        self.state = match (state, changed) {
            (State::Repairing(files), None) => State::Restored(files),
            (State::Repairing(_), Some(left)) => State::Unrestorable(left),
            (State::Unrestorable(known), Some(files)) if known == files => State::Unrestorable(known),
            (_, None) => {
                self.repairs.reset();
                State::Intact
            }
            (_, Some(files)) if !self.repairs.may_try(&(), now) => State::Waiting(files),
            (_, Some(files)) => {
                tracing::warn!("somebody else has changed {files}, so NVUE is made to write its files again");
                self.repairs.failed((), now);
                State::Repairing(files)
            }
        };
        matches!(self.state, State::Repairing(_))
    }

    /// Makes the next look repair whatever it finds.
    pub(super) fn retry_now(&mut self) {
        self.state = State::Intact;
        self.repairs.reset();
    }

    pub(super) fn report(&self, findings: &mut Findings) {
        let message = match &self.state {
            State::Intact => return,
            State::Waiting(files) => format!("Somebody else changed {files} again; it is put back after a pause"),
            State::Repairing(files) => format!("Somebody else changed {files}"),
            State::Restored(files) => format!("Somebody else changed {files}; it was put back"),
            State::Unrestorable(files) => format!("Somebody else changed {files}; an apply has not put it back"),
        };
        findings.alert(Probe::ConfigDrift, Some("files"), Severity::Notice, message);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changed() -> Option<String> {
        Some("frr.conf".to_owned())
    }

    #[test]
    fn files_that_an_apply_does_not_restore_cause_no_further_one() {
        let now = Instant::now();
        let mut files = GeneratedFiles::new(Duration::ZERO, Duration::ZERO);
        assert_eq!([changed(), changed(), changed()].map(|found| files.found(found, now)), [true, false, false]);
        assert!(files.found(Some("frr.conf, daemons".to_owned()), now));
    }

    #[test]
    fn a_file_that_is_changed_before_each_pass_is_repaired_with_growing_pauses() {
        let start = Instant::now();
        let mut files = GeneratedFiles::new(Duration::from_secs(30), Duration::from_secs(120));
        let mut repairs = Vec::new();
        for secs in (0..400).step_by(30) {
            let now = start + Duration::from_secs(secs);
            if files.found(changed(), now) {
                repairs.push(secs);
                files.found(None, now);
            }
        }
        assert_eq!(repairs, [0, 30, 90, 210, 330]);
    }
}
