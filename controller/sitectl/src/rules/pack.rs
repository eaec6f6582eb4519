//! The directory of a pack, as commands' arguments name it.

use std::path::{Path, PathBuf};

use rules::{Diagnostic, LoadError, Place, RuleSet};

use crate::{failure::Failure, output::colours};

/// Location of a pack.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Pack {
    /// Directory of the pack
    #[arg(default_value = "rules/managed_host", env = "SITECTL_RULES")]
    pub(super) dir: PathBuf,
}

impl Pack {
    /// Loads the pack, or fails with all its errors.
    pub(super) fn load(&self) -> Result<RuleSet, Failure> {
        app::load_pack_dir(&self.dir, colours()).map_err(|faults| {
            let count = faults.len();
            let outdated = app::read_pack_dir(&self.dir).ok().and_then(|files| app::missing_corrections(&files));
            let faults = Vec::from_iter(faults.into_iter().chain(outdated)).join("\n\n");
            let noun = if count == 1 { "fault" } else { "faults" };
            Failure::Refused(format!("{} has {count} {noun}\n\n{faults}", self.dir.display()))
        })
    }

    /// Loads the pack, with its errors as data. A directory that cannot be read is an error of the pack as a whole.
    pub(super) fn check(&self) -> Result<RuleSet, LoadError> {
        let files = app::read_pack_dir(&self.dir).map_err(|error| {
            let place = Place { file: "".into(), line: 0, column: 0 };
            let hint = "a pack is a directory with `*.rhai` files".to_owned();
            let fault = Diagnostic { place, check: "unreadable", message: error.to_string(), hint };
            LoadError { diagnostics: vec![fault], ..LoadError::default() }
        })?;
        app::load_pack_files(files)
    }
}

/// The error for an unknown state, with the nearest known one.
pub(super) fn no_state(rules: &RuleSet, dir: &Path, state: &str) -> Failure {
    let known = rules.states().map(|known| known.as_str()).chain(rules.states().map(|known| known.top()));
    let hint = types::nearest(state, known).map(|near| format!(", did you mean `{near}`?")).unwrap_or_default();
    Failure::NotFound(format!("the rules in {} have no state `{state}`{hint}", dir.display()))
}
