//! A test of the site's own: a file from the boot service, which runs only if it has the site file's checksum.

use std::{
    fs::{self, File, Permissions},
    io,
    os::unix::fs::PermissionsExt as _,
};

use anyhow::{Context as _, Result, ensure};
use data_encoding::HEXLOWER;
use digest_io::IoWrapper;
use proto::hardware::{TestOrder, TestResult};
use sha2::{Digest as _, Sha256};
use types::validation::Outcome;

use super::result::{ending, result, tail};
use crate::machine::{Machine, RUN, shortened};

/// As in Automake's tests.
const SKIPPED: i32 = 77;
const DOWNLOAD_SECS: u64 = 600;

pub(super) fn test(machine: &Machine, test: &TestOrder) -> Result<TestResult> {
    let directory = machine.path(RUN).join("test");
    fs::remove_dir_all(&directory).ok();
    fs::create_dir(&directory).context("cannot make its directory")?;
    let arguments: Vec<&str> = test.arguments.iter().map(String::as_str).collect();
    let output =
        fetch(machine, test).and_then(|program| machine.output_within(test.timeout_secs.into(), &program, &arguments));
    fs::remove_dir_all(&directory).ok();
    let output = output?;
    let text = tail(&output);
    let last = shortened(text.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default(), 200);
    let verdict = match output.status {
        Some(0) => result("", Outcome::Passed, last),
        Some(1) => result("", Outcome::Failed, if last.is_empty() { "it has found a fault" } else { &last }),
        Some(SKIPPED) => result("", Outcome::Skipped, last),
        _ => result("", Outcome::Error, format!("it {}: {last}", ending(&output))),
    };
    Ok(TestResult { output: text, ..verdict })
}

/// The path of the program.
fn fetch(machine: &Machine, test: &TestOrder) -> Result<String> {
    let path = |name: &str| machine.argument(format!("{RUN}/test/{name}"));
    let file = path("download");
    let options =
        ["--silent", "--show-error", "--fail", "--globoff", "--retry", "3", "--output", &file, "--url", &test.url];
    machine.run_within(DOWNLOAD_SECS, "curl", &options)?;
    let mut hash = IoWrapper(Sha256::new());
    File::open(&file).and_then(|mut file| io::copy(&mut file, &mut hash)).context("cannot read its file")?;
    let found = HEXLOWER.encode(&hash.0.finalize());
    ensure!(found == test.sha256, "its file has the SHA-256 {found}, not that of the site file");
    let mode = [(".tar", "-xf"), (".tar.gz", "-xzf")].into_iter().find(|(end, _)| test.url.ends_with(end));
    if let Some((_, mode)) = mode {
        return machine.run("tar", &[mode, &file, "-C", &path("")]).map(|_| path("run"));
    }
    fs::set_permissions(&file, Permissions::from_mode(0o700)).context("cannot make its file a program")?;
    Ok(file)
}
