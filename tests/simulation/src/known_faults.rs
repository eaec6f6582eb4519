//! The list of faults that are found and not yet mended. It has one file for each, with a script that shows the fault.
//!
//! An entry excuses only symptoms that its own script still produces, so it cannot outlive its fault.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result, ensure};
use serde::Deserialize;

use crate::violation::{Check, Violation};

/// The size of the largest script.
pub(crate) const MAX_SCRIPT_BYTES: u64 = 1 << 20;

/// One way in which a fault shows.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Symptom {
    pub(crate) check: Check,
    /// The violation's text contains each of these.
    pub(crate) says: Vec<String>,
}

impl Symptom {
    pub(crate) fn matches(&self, violation: &Violation) -> bool {
        self.check == violation.check && self.says.iter().all(|words| violation.text.contains(words))
    }
}

/// An entry of the list, without its events.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct KnownFault {
    /// The name of its file, without the extension.
    #[serde(skip)]
    pub(crate) id: String,
    pub(crate) title: String,
    shows: Vec<Symptom>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct KnownFaults(Vec<KnownFault>);

impl KnownFaults {
    /// Reads the list in a directory, or that of the repository.
    pub(crate) fn read(dir: Option<&Path>) -> Result<Self> {
        let shipped = testbed::workspace().join("tests/simulation/known-faults");
        let mut faults = Vec::new();
        for file in scripts_in(dir.unwrap_or(&shipped))? {
            let mut fault: KnownFault = yaml::read(&file, MAX_SCRIPT_BYTES)?;
            let has_words = |symptom: &Symptom| symptom.says.iter().any(|words| !words.trim().is_empty());
            ensure!(
                fault.shows.iter().all(has_words),
                "{}: an empty `says` would excuse every violation of its check",
                file.display()
            );
            fault.id = file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            faults.push(fault);
        }
        Ok(Self(faults))
    }

    pub(crate) fn explaining(&self, violation: &Violation) -> Option<&KnownFault> {
        self.0.iter().find(|fault| fault.shows.iter().any(|symptom| symptom.matches(violation)))
    }
}

/// Lists the YAML files of a directory, by name.
pub(crate) fn scripts_in(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir).with_context(|| format!("{} cannot be listed", dir.display()))? {
        let file = entry?.path();
        if file.extension().is_some_and(|extension| extension == "yaml" || extension == "yml") {
            files.push(file);
        }
    }
    files.sort();
    Ok(files)
}
