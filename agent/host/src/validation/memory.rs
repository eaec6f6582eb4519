//! The test `memory`: stressapptest on all cores, between two readings of EDAC's counters.

use anyhow::{Context as _, Result};
use proto::hardware::{TestOrder, TestResult};
use types::validation::{CORRECTED_ERRORS, Outcome};

use super::result::{ending, result, tail};
use crate::machine::Machine;

const MIB: u64 = 1 << 20;
const EDAC: &str = "sys/devices/system/edac/mc";

pub(super) fn test(machine: &Machine, test: &TestOrder) -> Result<TestResult> {
    let mib = testable_mib(machine).context("too little memory is free")?;
    let own = ["-M".to_owned(), mib.to_string(), "-s".to_owned(), test.seconds.to_string()];
    let arguments: Vec<&str> = own.iter().chain(&test.arguments).map(String::as_str).collect();
    let before = [errors(machine, "ce"), errors(machine, "ue")];
    let output = machine.output_within(test.timeout_secs.into(), "stressapptest", &arguments)?;
    let since = |kind, before: Option<i64>| Some(errors(machine, kind)? - before?);
    let (corrected, uncorrected, text) = (since("ce", before[0]), since("ue", before[1]), tail(&output));
    // It also passes when a signal ends it early.
    let has_run = seconds_run(&text).is_some_and(|seconds| seconds >= f64::from(test.seconds) - 1.0);
    let mut found = if text.contains("Status: FAIL - test discovered HW problems") {
        result("", Outcome::Failed, "stressapptest has found errors")
    } else if let Some(count @ 1..) = uncorrected {
        result("", Outcome::Failed, format!("EDAC has counted {count} uncorrected errors"))
    } else if output.status == Some(0) && text.contains("Status: PASS") && has_run {
        result(
            "",
            Outcome::Passed,
            if corrected.is_none() { "the kernel has no counters of corrected errors" } else { "" },
        )
    } else {
        result("", Outcome::Error, format!("stressapptest {} before it had done its work", ending(&output)))
    };
    found.numbers.extend(corrected.map(|count| (CORRECTED_ERRORS.to_owned(), count)));
    Ok(TestResult { output: text, ..found })
}

/// What is free without a reserve: the image lives in memory, and so do the test's page tables.
fn testable_mib(machine: &Machine) -> Option<u64> {
    let kernels = machine.text("proc/sys/vm/min_free_kbytes").parse::<u64>().unwrap_or_default() * 1024;
    let reserve = kernels.max(machine.memory("MemTotal")? / 50) + 128 * MIB;
    Some(machine.memory("MemAvailable")?.checked_sub(reserve)? / MIB).filter(|mib| *mib >= 16)
}

/// The errors of a kind in all memory controllers; `None` without any, as where the firmware hides them.
fn errors(machine: &Machine, kind: &str) -> Option<i64> {
    let count = |name: &String| machine.text(format!("{EDAC}/{name}/{kind}_count")).parse::<i64>().ok();
    machine.names(EDAC).iter().filter_map(count).reduce(i64::saturating_add)
}

/// From `Stats: Completed: 17218.00M in 5.01s …`.
fn seconds_run(output: &str) -> Option<f64> {
    output.rsplit_once("Stats: Completed: ")?.1.split_once(" in ")?.1.split_once('s')?.0.parse().ok()
}
