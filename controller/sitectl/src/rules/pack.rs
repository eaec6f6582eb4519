//! The pack that a command works on: a directory, or the built-in one.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use app::{PackReadError, ShippedPack};
use rules::{Diagnostic, LoadError, Place, RuleSet};
use store::PackFile;

use crate::{failure::Failure, output::colours, terminal};

/// Where a pack is looked for if none is named: in a checkout, in a directory of `sitectl init`, and here.
const USUAL_DIRS: [&str; 3] = ["rules/managed_host", "rules", "."];

/// Location of a pack.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Pack {
    /// Directory of the pack [default: rules/managed_host, rules or the current directory, whichever has rules; else the
    /// built-in rules]
    #[arg(env = "SITECTL_RULES")]
    dir: Option<PathBuf>,
}

pub(super) fn has_rules(dir: &Path) -> bool {
    let mut files = fs::read_dir(dir).into_iter().flatten().flatten();
    files.any(|file| file.file_name().to_str().is_some_and(|name| name.ends_with(".rhai") && !name.starts_with('.')))
}

impl Pack {
    /// The pack in this directory.
    pub(super) fn at(dir: PathBuf) -> Self {
        Self { dir: Some(dir) }
    }

    /// Its directory; `None` for the built-in pack. That of a checkout counts even if it has lost its rules.
    pub(super) fn dir(&self) -> Option<&Path> {
        let [checkout, others @ ..] = USUAL_DIRS.map(Path::new);
        let usual = || checkout.exists().then_some(checkout).or_else(|| others.into_iter().find(|dir| has_rules(dir)));
        self.dir.as_deref().or_else(usual)
    }

    /// Its directory, for a command that makes no sense for the built-in pack.
    pub(super) fn own_dir(&self) -> Result<&Path, Failure> {
        self.dir().ok_or_else(|| {
            let how =
                "`sitectl rules pull DIR` writes the site's rules to one, `sitectl rules new DIR` begins your own";
            Failure::Usage(format!("there are no rules here: name their directory. {how}"))
        })
    }

    /// What messages call it.
    pub(super) fn name(&self) -> &Path {
        self.dir().unwrap_or(Path::new("the built-in pack"))
    }

    fn files(&self) -> Result<Vec<PackFile>, PackReadError> {
        self.dir().map_or_else(|| Ok(ShippedPack::current().files()), app::read_pack_dir)
    }

    /// Returns a warning for each file that looks like a part of it, and is not read.
    pub(super) fn unread_files(&self) -> Vec<Diagnostic> {
        self.dir().map(app::rule_packs::unread_files).unwrap_or_default()
    }

    /// Prints those warnings beside the command's answer.
    pub(super) fn warn_of_unread_files(&self) {
        self.unread_files().iter().for_each(|warning| terminal::warn(&format!("warning: {warning}")));
    }

    /// The texts of its tests, by file name.
    pub(super) fn tests(&self) -> Result<BTreeMap<String, String>, Failure> {
        let Some(dir) = self.dir() else {
            let test = |file: PackFile| Some((file.path.strip_prefix("tests/")?.to_owned(), file.text));
            return Ok(ShippedPack::current().files().into_iter().filter_map(test).collect());
        };
        rules::read_tests(dir)
            .map_err(|error| Failure::Refused(format!("cannot read the tests of {}: {error}", dir.display())))
    }

    /// Loads the pack, or fails with all its errors.
    pub(super) fn load(&self) -> Result<RuleSet, Failure> {
        let loaded = self
            .files()
            .map_err(|error| vec![error.to_string()])
            .and_then(|files| app::load_pack_files(files).map_err(|faults| app::draw_faults(&faults, colours())));
        loaded.map_err(|faults| self.refusal(faults))
    }

    /// The failure for these formatted errors.
    pub(super) fn refusal(&self, faults: Vec<String>) -> Failure {
        let count = faults.len();
        let outdated = self.files().ok().and_then(|files| app::missing_corrections(&files));
        let faults = Vec::from_iter(faults.into_iter().chain(outdated)).join("\n\n");
        let noun = if count == 1 { "fault" } else { "faults" };
        Failure::Refused(format!("{} has {count} {noun}\n\n{faults}", self.name().display()))
    }

    /// Loads the pack, with its errors as data. A directory that cannot be read is an error of the pack as a whole.
    pub(super) fn check(&self) -> Result<RuleSet, LoadError> {
        let files = self.files().map_err(|error| {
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
