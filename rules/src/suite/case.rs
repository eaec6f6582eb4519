//! A file of tests, as it is written.

use std::collections::BTreeMap;

use serde::Deserialize;
use types::HealthReport;

use super::expect::Expectation;
use crate::ir::snapshot::Micros;

/// A file of tests.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Suite {
    pub(super) base: BTreeMap<String, serde_yaml::Value>,
    /// Facts of every DPU.
    pub(super) dpu: BTreeMap<String, serde_yaml::Value>,
    pub(super) dpus: usize,
    /// The place for steps at which the host of every case is.
    pub(super) at: Option<String>,
    pub(super) cases: Vec<Case>,
}

/// One case: facts, and the decision they should lead to.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Case {
    pub(super) name: String,
    pub(super) dpus: Option<usize>,
    /// The time of the decision, for a case with timestamps.
    pub(super) now: Option<Micros>,
    /// The place for steps at which the host is.
    pub(super) at: Option<String>,
    /// The seconds for which the host has waited at its step, or since a step with `.every` has run.
    pub(super) waited: u64,
    /// The site's work orders that a service has done.
    pub(super) done: Vec<String>,
    /// The site's work orders that a service has refused.
    pub(super) refused: Vec<String>,
    /// How often each step that asks for something has asked.
    pub(super) asked: u32,
    pub(super) facts: BTreeMap<String, serde_yaml::Value>,
    pub(super) health: BTreeMap<String, HealthReport>,
    pub(super) expect: Expectation,
    /// Facts of single DPUs: `dpu0: {…}`.
    #[serde(flatten)]
    pub(super) of_dpus: BTreeMap<String, BTreeMap<String, serde_yaml::Value>>,
}
