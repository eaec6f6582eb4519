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
    pub(super) facts: BTreeMap<String, serde_yaml::Value>,
    pub(super) health: BTreeMap<String, HealthReport>,
    pub(super) expect: Expectation,
    /// Facts of single DPUs: `dpu0: {…}`.
    #[serde(flatten)]
    pub(super) of_dpus: BTreeMap<String, BTreeMap<String, serde_yaml::Value>>,
}
