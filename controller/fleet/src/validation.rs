//! The tests that a host is due in a validation, and what has come of them.

use std::collections::BTreeMap;

use proto::{hardware::TestResult, site::ValidationRun};
use serde::{Deserialize, Serialize};
use types::validation::{CORRECTED_ERRORS, Context, NARROW_LINKS, Outcome, Test, TestKind, WEAR_PERCENT};

use crate::{
    hardware::{HardwareSummary, SkuVerdict},
    records::{End, HostRecord, Repair, Stored, Times, TypedFinding},
};

/// The host's last run, from its beginning.
pub const RUN: TypedFinding<RunSummary> = TypedFinding::declare(
    Stored::named("tests.run"),
    Repair::Discard("a validation that is running has to be repeated"),
    Times::None,
    End::Machine,
);
/// An operator's request that no run has served yet, with the only test that it is for.
pub const REQUESTED: TypedFinding<Option<String>> = TypedFinding::declare(
    Stored::named("tests.requested"),
    Repair::Discard("a single test has to be requested again"),
    Times::None,
    End::Machine,
);
/// Who has waived each test for the host, and why.
pub const WAIVERS: TypedFinding<BTreeMap<String, String>> = TypedFinding::declare(
    Stored::named("tests.waivers"),
    Repair::Discard("no test is waived any more"),
    Times::None,
    End::Machine,
);

/// Results that one message names.
const MAX_NAMED: usize = 4;

/// Returns the tests for a host that was given back as broken: those of a request, and the others of a cleanup.
fn for_suspect_host(listed: Vec<Test>) -> Vec<Test> {
    let mut tests: Vec<Test> = listed.iter().filter(|test| test.runs_in(Context::Request)).cloned().collect();
    for test in listed {
        if test.runs_in(Context::Cleanup) && tests.iter().all(|chosen| chosen.name != test.name) {
            tests.push(test);
        }
    }
    tests
}

/// What the cache has of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct RunSummary {
    /// The id of its order.
    pub id: String,
    /// Why it runs.
    pub context: Context,
    /// The only test that an operator has asked for.
    pub only: Option<String>,
    /// The time limits of its tests together.
    pub planned_secs: u32,
    /// The test that has begun and not ended.
    pub running: String,
    /// Results that are `failed`.
    pub failed: u32,
    /// Results that are `error`.
    pub errors: u32,
    /// The greatest wear of a drive.
    pub max_disk_wear: i64,
    /// Corrected memory errors.
    pub corrected_memory_errors: i64,
    /// Narrow PCIe links.
    pub narrow_links: i64,
    /// The results that have not passed, or else the numbers that rules can have a limit for.
    pub faults: String,
}

impl RunSummary {
    /// The run of the order `id`: the one that has begun, or a new one. A run that follows neither a lifecycle's step
    /// nor a request repeats the last, so no retry leaves out the test that has failed.
    #[must_use]
    pub fn for_order(record: &HostRecord, id: &str) -> Self {
        let last = RUN.of(record).map(|last| last.value).unwrap_or_default();
        let noted = record.life.notes.get("validation_context").and_then(|note| note.parse().ok());
        let (context, only) = match (noted, REQUESTED.of(record)) {
            _ if last.id == id => return last,
            (Some(context), _) => (context, None),
            (None, Some(requested)) => (Context::Request, requested.value),
            (None, None) => (last.context, last.only),
        };
        Self { id: id.to_owned(), context, only, ..Self::default() }
    }

    /// Its tests, the waived ones included.
    #[must_use]
    pub fn tests(&self, record: &HostRecord, site: &rules::Site) -> Vec<Test> {
        let verdict = SkuVerdict::of(&site.skus, &record.host, &HardwareSummary::cached(record));
        let sku = verdict.as_ref().and_then(SkuVerdict::sku).unwrap_or_default();
        let mut tests = listed_tests(site);
        if let Some(only) = &self.only {
            tests.retain(|test| test.name == *only && test.is_for(sku));
            // Of two entries with that name, the one for requests.
            tests.sort_by_key(|test| !test.runs_in(Context::Request));
            tests.truncate(1);
        } else if self.context == Context::Cleanup && record.reported_issue().is_some() {
            tests.retain(|test| test.is_for(sku));
            tests = for_suspect_host(tests);
        } else {
            tests.retain(|test| test.is_for(sku) && test.runs_in(self.context));
        }
        tests
    }

    /// Takes over what a run has found so far.
    pub fn count(&mut self, run: &ValidationRun) {
        let with = |outcome| run.results.iter().filter(move |result| Outcome::named(&result.outcome) == outcome);
        let count = |outcome| u32::try_from(with(outcome).count()).unwrap_or(u32::MAX);
        let numbers = |name| run.results.iter().filter_map(move |result| Some((*result.numbers.get(name)?, result)));
        let sum = |name| numbers(name).map(|(number, _)| number).fold(0, i64::saturating_add);
        let highest = |name| numbers(name).filter(|(number, _)| *number > 0).max_by_key(|(number, _)| *number);
        (self.failed, self.errors) = (count(Outcome::Failed), count(Outcome::Error));
        (self.corrected_memory_errors, self.narrow_links) = (sum(CORRECTED_ERRORS), sum(NARROW_LINKS));
        self.max_disk_wear = highest(WEAR_PERCENT).map_or(0, |(wear, _)| wear);
        self.running.clone_from(&run.running);
        let faults = with(Outcome::Failed).chain(with(Outcome::Error));
        let mut texts: Vec<_> = faults.map(|result| format!("{}: {}", subject(result), result.message)).collect();
        if texts.is_empty() {
            let text = |name| highest(name).map(|(number, result)| format!("{}: {name} {number}", subject(result)));
            texts = [WEAR_PERCENT, CORRECTED_ERRORS].into_iter().filter_map(text).collect();
        }
        let more = texts.len().saturating_sub(MAX_NAMED);
        texts.truncate(MAX_NAMED);
        texts.extend((more > 0).then(|| format!("and {more} more")));
        self.faults = texts.join("; ");
    }
}

/// The tests of the site file, or without a list there `disks`.
#[must_use]
pub fn listed_tests(site: &rules::Site) -> Vec<Test> {
    site.tests.as_deref().cloned().unwrap_or_else(|| vec![Test::of(TestKind::Disks)])
}

/// A result for a whole test.
#[must_use]
pub fn result(test: &str, outcome: Outcome, message: &str) -> TestResult {
    TestResult {
        test: test.to_owned(),
        outcome: outcome.to_string(),
        message: message.to_owned(),
        ..Default::default()
    }
}

/// Ends a run. Each test without a result is an error for this reason: the running one, or else all that are left. A test
/// that has its result from an earlier boot does not count as running.
pub fn end(run: &mut ValidationRun, reason: &str) {
    let running = std::mem::take(&mut run.running);
    let lacks_result = |test: &str| run.results.iter().all(|result| result.test != test);
    let is_running = !running.is_empty() && lacks_result(&running);
    let is_missing = |test: &&String| lacks_result(test) && (!is_running || **test == running);
    let missing: Vec<_> =
        run.tests.iter().filter(is_missing).map(|test| result(test, Outcome::Error, reason)).collect();
    run.results.extend(missing);
    run.outcome =
        run.results.iter().map(|result| Outcome::named(&result.outcome)).max().unwrap_or(Outcome::Skipped).to_string();
}

/// A result's message and numbers, for people.
#[must_use]
pub fn detail(result: &TestResult) -> String {
    let numbers: BTreeMap<_, _> = result.numbers.iter().collect();
    let numbers = numbers.into_iter().map(|(name, number)| format!("{name} {number}"));
    Some(result.message.clone())
        .filter(|text| !text.is_empty())
        .into_iter()
        .chain(numbers)
        .collect::<Vec<_>>()
        .join("; ")
}

fn subject(result: &TestResult) -> String {
    if result.part.is_empty() {
        format!("test {}", result.test)
    } else {
        format!("test {} of {}", result.test, result.part)
    }
}
