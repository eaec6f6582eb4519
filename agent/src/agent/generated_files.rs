//! Decides when NVUE has to write its files again, because somebody has edited them. NVUE's own comparison does not see
//! such an edit. `agent` reads the files.

use crate::health::{Findings, Probe, Severity};

/// What this pass has found of the files that NVUE generates.
#[derive(Default)]
pub(super) enum GeneratedFiles {
    #[default]
    Intact,
    /// These are edited, and NVUE has not written them again yet.
    Edited(String),
    /// NVUE has just written these again.
    Restored(String),
    /// An apply has left these as they were, so another one would only disturb the host.
    Unrestorable(String),
}

impl GeneratedFiles {
    /// Takes in which files are edited at the start of a pass. Returns true if that calls for a new apply.
    pub(super) fn found(&mut self, edited: Option<String>) -> bool {
        let Some(files) = edited else {
            *self = Self::Intact;
            return false;
        };
        if matches!(self, Self::Edited(known) | Self::Unrestorable(known) if *known == files) {
            return false;
        }
        tracing::warn!("somebody else has changed {files}, so NVUE is made to write its files again");
        *self = Self::Edited(files);
        true
    }

    /// Takes in which files are still edited once the configuration is verified. It asks only if some were.
    pub(super) fn applied(&mut self, still_edited: impl FnOnce() -> Option<String>) {
        let Self::Edited(files) = self else { return };
        *self = match still_edited() {
            Some(left) => Self::Unrestorable(left),
            None => Self::Restored(std::mem::take(files)),
        };
    }

    pub(super) fn report(&self, findings: &mut Findings) {
        let message = match self {
            Self::Intact => return,
            Self::Edited(files) => format!("Somebody else changed {files}"),
            Self::Restored(files) => format!("Somebody else changed {files}; it was put back"),
            Self::Unrestorable(files) => format!("Somebody else changed {files}; an apply has not put it back"),
        };
        findings.alert(Probe::ConfigDrift, Some("files"), Severity::Notice, message);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_that_an_apply_does_not_restore_cause_no_further_one() {
        let edited = || Some("frr.conf".to_owned());
        let mut files = GeneratedFiles::default();
        assert!(files.found(edited()));
        files.applied(|| None);
        assert!(files.found(edited()));
        files.applied(edited);
        assert!(!files.found(edited()));
        assert!(files.found(Some("frr.conf, daemons".to_owned())));
    }
}
