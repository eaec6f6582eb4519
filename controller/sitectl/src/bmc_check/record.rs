//! Writes the files of a recording.

use std::{fs, io, path::Path};

use bmc::check::Recording;
use serde::Serialize;

use crate::{failure::Failure, terminal};

const RESOURCES: &str = "resources.json";
const REPORT: &str = "report.json";

/// Makes the directory before the BMC is read, which can take minutes. No earlier recording is overwritten.
pub(super) fn prepare(directory: &Path) -> Result<(), Failure> {
    for file in [RESOURCES, REPORT].map(|name| directory.join(name)) {
        if file.exists() {
            return Err(Failure::Usage(format!("{} exists: record into another directory", file.display())));
        }
    }
    fs::create_dir_all(directory)
        .map_err(|error| Failure::Usage(format!("cannot make the directory {}: {error}", directory.display())))
}

pub(super) fn save(directory: &Path, recording: &Recording) -> Result<(), Failure> {
    let path = directory.display();
    let failure = |error: io::Error| Failure::Refused(format!("cannot record into {path}: {error}"));
    write_json(&directory.join(RESOURCES), &recording.resources).map_err(failure)?;
    write_json(&directory.join(REPORT), &recording.report).map_err(failure)?;
    let count = recording.resources.len();
    terminal::warn(&format!("{count} answers are recorded in {path}: look through them before you pass them on"));
    Ok(())
}

fn write_json(file: &Path, content: &impl Serialize) -> io::Result<()> {
    fs::write(file, serde_json::to_string_pretty(content)? + "\n")
}
