//! Runs a pack's own tests (YAML files of facts and expected decisions) and computes the coverage of its arms.
//!
//! ```yaml
//! base:                      # facts of every case of the file, by their name in the dictionary
//!   state.path: Ready
//! dpus: 2                    # DPUs named dpu0, dpu1; the first is the primary one
//! cases:
//!   - name: an allocated host is provisioned
//!     facts: { instance.present: true }
//!     dpu1: { observed_network_version: V1-T1 }
//!     expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }
//! ```
//!
//! Facts derived from timestamps are set as rules see them: `state.elapsed: 600`, `host.rebooted_since_state_change: true`.

mod case;
mod coverage;
pub(crate) mod diff;
mod expect;
mod facts;
pub(crate) mod graph;
mod read;
mod record;
mod steps;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use serde::Serialize;

use self::case::{Case, Suite};
use crate::{
    eval::{RuleSet, view::with_instance},
    ir::{limits, pack::Arm, site::SHIPPED_DIR, snapshot::Snapshot},
    lang::files::read_pack_files,
};

pub use expect::{Expectation, ExpectedAction, ExpectedDpu};
pub(crate) use facts::NOW;

/// The result of running a pack's tests.
#[derive(Debug, Clone, Default, Serialize)]
pub struct SuiteResult {
    /// Every case, in order.
    pub cases: Vec<CaseResult>,
    /// Arms and `boots` lines that no test covers. For a site's directory, only its own steps and lines count.
    pub untested: Vec<UntestedArm>,
    /// How many arms and `boots` lines there are.
    pub arms: usize,
}

/// One case that was run.
#[derive(Debug, Clone, Serialize)]
pub struct CaseResult {
    /// File of the case.
    pub file: String,
    /// Name of the case.
    pub name: String,
    /// The failure, or none if the case passed.
    pub failure: Option<String>,
    /// Of a failed case: the arm that decided, as `file:line: arm`. Cases that one edit has broken have the same.
    pub decided_by: Option<String>,
}

/// An arm that no test covers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct UntestedArm {
    /// Where it is declared, `file:line`.
    pub at: String,
    /// State or rule that it belongs to.
    pub state: String,
    /// What it does.
    pub arm: String,
}

impl SuiteResult {
    /// Whether all cases passed.
    #[must_use]
    pub fn passed(&self) -> bool {
        self.cases.iter().all(|case| case.failure.is_none())
    }
}

impl RuleSet {
    /// Runs tests given as names and texts of files.
    #[must_use]
    pub fn run_tests<'t>(&self, files: impl IntoIterator<Item = (&'t str, &'t str)>) -> SuiteResult {
        let mut result = SuiteResult { arms: self.arms.len() + self.views.boots.len(), ..SuiteResult::default() };
        let mut reached_boots = BTreeSet::new();
        let mut reached = vec![false; self.arms.len()];
        for (file, text) in files {
            let suite = read::suite(text).map_err(|error| format!("the file cannot be read: {error}"));
            let cases = |suite: &Suite| result.cases.len() + suite.cases.len();
            let suite = match suite {
                Ok(suite) if cases(&suite) <= limits::TEST_CASES => suite,
                other => {
                    let failure = other.err();
                    let failure = failure.unwrap_or_else(|| {
                        format!("with this file the pack has more than {} cases: remove some", limits::TEST_CASES)
                    });
                    result.cases.push(CaseResult {
                        file: file.to_owned(),
                        name: String::new(),
                        failure: Some(failure),
                        decided_by: None,
                    });
                    continue;
                }
            };
            for case in &suite.cases {
                let (failure, decided_by) = match self.snapshot_of(&suite, case, &mut reached) {
                    Ok(snapshot) => {
                        let line = case.expect.boots.as_ref().and_then(|_| self.boot_line(&snapshot));
                        reached_boots.extend(line.map(|(number, _)| number));
                        self.run_case(case, &snapshot, &mut reached).unzip()
                    }
                    Err(fault) => (Some(fault), None),
                };
                result.cases.push(CaseResult { file: file.to_owned(), name: case.name.clone(), failure, decided_by });
            }
        }
        result.untested = self.untested(&reached);
        if self.is_layered() {
            let of_site = self.arms.iter().map(|arm| &arm.place).filter(|place| self.is_of_site(place));
            result.arms = BTreeSet::from_iter(of_site).len();
            result.untested.retain(|arm| !arm.at.starts_with(SHIPPED_DIR));
        } else {
            result.untested.extend(self.untested_boots(&reached_boots));
        }
        result
    }

    /// The `boots` lines that decide in no case that expects a boot target.
    fn untested_boots(&self, reached: &BTreeSet<usize>) -> Vec<UntestedArm> {
        let lines = self.views.boots.iter().enumerate().filter(|(number, _)| !reached.contains(number));
        let untested = lines.map(|(_, view)| UntestedArm {
            at: format!("{}:{}", view.guard.place.file, view.guard.place.line),
            state: "any state".to_owned(),
            arm: format!("boots {}", view.target.name()),
        });
        untested.collect()
    }

    fn snapshot_of(&self, suite: &Suite, case: &Case, reached: &mut [bool]) -> Result<Snapshot, String> {
        let mut snapshot = facts::snapshot(suite, case, self.starting_facts(suite, case)?)?;
        if !self.has_state(&snapshot.state.path) {
            let near = types::nearest(snapshot.state.path.as_str(), self.states().map(|state| state.as_str()));
            let hint = near.map(|near| format!(", did you mean `{near}`?")).unwrap_or_default();
            return Err(format!("the rules have no state `{}`{hint}", snapshot.state.path));
        }
        // No guard can ask for it, so the case would pass or fail for another reason than its author thinks.
        let alerts = case.health.values().flat_map(|report| &report.alerts);
        if let Some(class) = alerts.flat_map(|alert| &alert.classifications).find(|class| !self.declares(class)) {
            let hint = types::did_you_mean(class, &self.classifications().collect::<Vec<_>>());
            return Err(format!("the rules declare no classification `{class}`{hint}"));
        }
        if steps::names_no_state(suite, case) {
            self.advance(suite, case, &mut snapshot, reached)?;
        } else if case.waited > 0 || case.asked > 0 || !case.done.is_empty() || !case.refused.is_empty() {
            return Err("`waited`, `done`, `refused` and `asked` are for a case with `at`".to_owned());
        } else {
            self.start_periods(&mut snapshot);
        }
        Ok(snapshot)
    }

    fn declares(&self, classification: &str) -> bool {
        self.classifications().any(|known| known == classification)
    }

    /// If the case fails: why, and the arm that decided.
    fn run_case(&self, case: &Case, snapshot: &Snapshot, reached: &mut [bool]) -> Option<(String, String)> {
        let decided = self.decide(snapshot);
        coverage::mark(&decided, reached);
        if case.expect.offered.is_some() {
            // The arms that keep a host from tenants decide only for an instance.
            coverage::mark(&self.decide(&with_instance(snapshot)), reached);
        }
        let failure = expect::compare(&case.expect, &decided.decision, snapshot, self).err()?;
        let arm = decided.trace.steps.last().and_then(|step| self.arms.get(step.arm as usize));
        let arm = arm.map(|arm| format!("{}:{}: {}", arm.place.file, arm.place.line, arm.describe(self)));
        Some((failure, arm.unwrap_or_else(|| "no arm".to_owned())))
    }

    fn untested(&self, reached: &[bool]) -> Vec<UntestedArm> {
        let mut owners = vec![""; self.arms.len()];
        for state in &self.states {
            for arm in &state.arms {
                if let Some(owner) = owners.get_mut(*arm) {
                    *owner = state.path.as_str();
                }
            }
        }
        for (owner, arm) in owners.iter_mut().zip(&self.arms) {
            *owner = arm.rule.as_deref().unwrap_or(owner);
        }
        // Several states can use one block of steps: covering its arms in one state is enough.
        let of_reached = self.arms.iter().zip(reached).filter(|(_, reached)| **reached);
        let places: BTreeSet<_> = of_reached.map(|(arm, _)| &arm.place).collect();
        let mut told = BTreeSet::new();
        let arms = self.arms.iter().zip(owners).filter(|(arm, _)| !places.contains(&arm.place));
        let arms = arms.filter(|(arm, _)| told.insert(&arm.place));
        let untested = |(arm, owner): (&Arm, &str)| UntestedArm {
            at: format!("{}:{}", arm.place.file, arm.place.line),
            state: owner.to_owned(),
            arm: arm.describe(self),
        };
        arms.map(untested).collect()
    }
}

/// The snapshots of a pack's tests, by the names of their cases: to evaluate other rules with them, or to start a new
/// test from one.
///
/// # Errors
/// A file, or a case of it, that cannot be read.
pub fn test_snapshots<'t>(
    files: impl IntoIterator<Item = (&'t str, &'t str)>,
) -> Result<Vec<(String, Snapshot)>, String> {
    let mut snapshots = Vec::new();
    for (file, text) in files {
        let suite = read::suite(text).map_err(|error| format!("{file}: {error}"))?;
        for case in &suite.cases {
            let snapshot = facts::snapshot(&suite, case, BTreeMap::new())
                .map_err(|error| format!("{file}: {}: {error}", case.name))?;
            snapshots.push((case.name.clone(), snapshot));
        }
    }
    Ok(snapshots)
}

/// Reads the tests beside a pack: all `*.yaml` files in its `tests` directory, by name.
///
/// # Errors
/// The directory exists but cannot be read.
pub fn read_tests(pack: &Path) -> std::io::Result<BTreeMap<String, String>> {
    let directory = pack.join("tests");
    if !directory.is_dir() {
        return Ok(BTreeMap::new());
    }
    Ok(read_pack_files(&directory, "yaml", usize::MAX)?.into_iter().collect())
}

impl Snapshot {
    /// A snapshot with facts set by their names in the dictionary, as tests of a pack set them: `state.path`,
    /// `instance.present`, `state.elapsed`, `dpu0.observed_network_version`.
    ///
    /// # Errors
    /// An unknown fact, or a value of the wrong type.
    pub fn from_facts(facts: &BTreeMap<String, serde_yaml::Value>, dpus: usize) -> Result<Self, String> {
        facts::from_facts(facts, dpus, facts::NOW)
    }
}

/// The host of a test case, which is given as it is written.
pub(crate) fn host_of_case(case: serde_yaml::Value) -> Option<Snapshot> {
    facts::snapshot(&Suite::default(), &serde_yaml::from_value(case).ok()?, BTreeMap::new()).ok()
}
