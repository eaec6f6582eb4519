//! Decides when NVUE has to write its files again, because somebody may have changed them. NVUE's own comparison does not
//! see such a change. `agent` reads the files.

use std::time::{Duration, Instant};

use crate::{
    controller::Retry,
    health::{Findings, Probe, Severity},
    state::FileDigests,
};

/// How the files compare with those that the agent's own apply has left.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Comparison {
    Same,
    /// These files differ, are gone or are new.
    Changed(String),
    /// What that apply has left is not on record.
    Unknown,
    /// It is not on record, and the state directory takes no record.
    Unrecordable,
}

impl Comparison {
    pub(super) fn of(written: &FileDigests, present: &FileDigests) -> Self {
        let changed = written.keys().filter(|path| written.get(*path) != present.get(*path));
        let added = present.keys().filter(|path| !written.contains_key(*path));
        let names = Vec::from_iter(changed.chain(added).map(|path| path.display().to_string()));
        if names.is_empty() { Self::Same } else { Self::Changed(names.join(", ")) }
    }
}

/// Follows the files that NVUE generates.
pub(super) struct GeneratedFiles {
    state: State,
    /// Spaces out the applies against something that changes a file again and again.
    repairs: Retry<()>,
}

enum State {
    Intact,
    /// These are changed still or again, and the pause since their last repair is not over.
    Waiting(String),
    /// These are changed, and NVUE is to write them again.
    Repairing(String),
    /// NVUE has just written these again.
    Restored(String),
    /// NVUE is to write the files again, so that they come on record.
    Learning,
    /// There is no record, and an apply would only disturb the host for now.
    Unrecorded,
}

impl GeneratedFiles {
    pub(super) fn new(first_pause: Duration, longest_pause: Duration) -> Self {
        Self { state: State::Intact, repairs: Retry::new(first_pause, longest_pause) }
    }

    /// Takes in a look at the files while NVUE has the agent's configuration. Returns true if that calls for an apply.
    pub(super) fn found(&mut self, comparison: Comparison, now: Instant) -> bool {
        let state = std::mem::replace(&mut self.state, State::Intact);
        self.state = match (state, comparison) {
            (State::Repairing(files), Comparison::Same) => State::Restored(files),
            (_, Comparison::Same) => {
                self.repairs.reset();
                State::Intact
            }
            (_, Comparison::Unrecordable) => State::Unrecorded,
            (_, Comparison::Unknown) if !self.repairs.may_try(&(), now) => State::Unrecorded,
            (_, Comparison::Unknown) => {
                tracing::info!("what NVUE has written is not on record, so it is made to write its files again");
                self.repairs.failed((), now);
                State::Learning
            }
            (_, Comparison::Changed(files)) if !self.repairs.may_try(&(), now) => State::Waiting(files),
            (_, Comparison::Changed(files)) => {
                tracing::warn!("somebody else has changed {files}, so NVUE is made to write its files again");
                self.repairs.failed((), now);
                State::Repairing(files)
            }
        };
        matches!(self.state, State::Repairing(_) | State::Learning)
    }

    /// Makes the next look repair whatever it finds.
    pub(super) fn retry_now(&mut self) {
        self.state = State::Intact;
        self.repairs.reset();
    }

    pub(super) fn report(&self, findings: &mut Findings) {
        let message = match &self.state {
            State::Intact | State::Learning => return,
            State::Waiting(files) => format!(
                "Somebody else changed {files}, and a repair has not lasted; the next one follows after a pause"
            ),
            State::Repairing(files) => format!("Somebody else changed {files}"),
            State::Restored(files) => format!("Somebody else changed {files}; it was put back"),
            State::Unrecorded => {
                "NVUE's files are not watched while the state directory takes no record of them".to_owned()
            }
        };
        findings.alert(Probe::ConfigDrift, Some("files"), Severity::Notice, message);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_come_on_record_as_soon_as_that_can_be_stored() {
        let now = Instant::now();
        let mut files = GeneratedFiles::new(Duration::from_secs(30), Duration::from_secs(120));
        let looks = [Comparison::Unrecordable, Comparison::Unrecordable, Comparison::Unknown, Comparison::Unknown];
        assert_eq!(looks.map(|comparison| files.found(comparison, now)), [false, false, true, false]);
    }

    #[test]
    fn a_file_that_is_changed_all_the_time_is_repaired_with_growing_pauses() {
        let start = Instant::now();
        let mut files = GeneratedFiles::new(Duration::from_secs(30), Duration::from_secs(120));
        let changed = || Comparison::Changed("frr.conf".to_owned());
        let mut repairs = Vec::new();
        for secs in (0..400).step_by(30) {
            let now = start + Duration::from_secs(secs);
            if files.found(changed(), now) {
                repairs.push(secs);
                assert!(!files.found(changed(), now));
            }
        }
        assert_eq!(repairs, [0, 30, 90, 210, 330]);
    }
}
