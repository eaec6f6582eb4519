//! What a site adds to a pack, and the places that the pack offers for it.
//!
//! A site's step becomes arms of the state that marks its place, so it needs no state of its own. The step keeps its
//! [`Phase`] in a counter, and its clock in the journal. Both have the name `step.NAME`.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::Arc,
};

use crate::ir::{
    decision::Argument,
    diagnostic::{Diagnostic, Place},
    guard::Guard,
    snapshot::{HealthAlert, Snapshot},
};

/// In a pack that a site's directory extends, the paths of the shipped files begin with this.
pub const SHIPPED_DIR: &str = "shipped/";
/// The names of a site's own work orders begin with this.
pub const SITE_ORDERS: &str = "site.";
/// The names of the counters and journal lines in which steps keep their progress begin with this.
pub const STEP_RECORDS: &str = "step.";
/// The name of the record of a step that a host runs only once ends with this.
pub(crate) const ONCE: &str = ".once";
/// The name of the action that notes when a step with `.every` has run ends with this.
pub(crate) const RAN: &str = ".ran";
/// The probe of the alert that a step raises when it is past its limit.
pub(crate) const STEP_OVERDUE: &str = "StepOverdue";
/// The probe of the alert that a step raises while its refusal holds the host.
pub(crate) const STEP_REFUSED: &str = "StepRefused";
/// The steps at this place keep a host's disks from being erased.
pub const BEFORE_WIPE: &str = "before_wipe";
/// A mark's offer of this name is carried out when a step's order is refused. No step can ask for it.
pub(crate) const ON_REFUSAL: &str = "on_refusal";

/// True for the action that notes when a step with `.every` has run. Unlike other actions, it counts in every state.
#[must_use]
pub fn is_step_run(action: &str) -> bool {
    action.strip_prefix(STEP_RECORDS).is_some_and(|rest| rest.ends_with(RAN))
}

/// Returns the step that a counter, a journal line or an action of this name belongs to.
#[must_use]
pub fn step_of_record(name: &str) -> Option<&str> {
    name.strip_prefix(STEP_RECORDS)?.split('.').next()
}

/// True for the counter of a step that hosts run again. It says nothing once rules without the step have moved the host.
#[must_use]
pub fn is_step_progress(counter: &str) -> bool {
    counter.starts_with(STEP_RECORDS) && !counter.ends_with(ONCE)
}

/// How far a step that waits or orders work has come. The value is that of its counter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    Begun = 1,
    Ordered = 2,
    Passed = 3,
}

impl Phase {
    /// The values of a step's counter while the step runs. The step's arms and the controller's timers both ask this.
    pub(crate) const RUNNING: Range<i64> = Self::Begun as i64..Self::Passed as i64;
}

/// True if a step's counter has a value at which the step waits.
#[must_use]
pub fn is_waiting_phase(value: i64) -> bool {
    Phase::RUNNING.contains(&value)
}

/// Fingerprints of the ways in which a step can end beside its time limit. They tell whether other rules have changed those.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct StepTerms {
    /// This stands for the conditions under which the step applies.
    pub applies: u64,
    /// This stands for the work order or the lasting condition by which a host passes it for good.
    pub passes: u64,
}

/// A step of a site.
#[derive(Debug)]
pub(crate) struct SiteStep {
    pub(crate) name: Arc<str>,
    /// The name of its place.
    pub(crate) at: Arc<str>,
    /// After it has passed, it begins anew once it has not applied for a while.
    pub(crate) repeats: bool,
    /// The name of its counter and its journal lines.
    pub(crate) record: Arc<str>,
    /// Its time limit in seconds. Only a step that waits has one.
    pub(crate) limit: Option<i64>,
    pub(crate) passes_at_limit: bool,
    /// This lets a host pass it for good, beside its time limit and an operator.
    pub(crate) way_to_pass: super::expr::Expr,
    /// The line that declares it.
    pub(crate) place: Place,
    /// This holds for the hosts that the step is for.
    pub(crate) applies: Guard,
    /// The name of its work order.
    pub(crate) order: Option<Arc<str>>,
    /// It runs beside the host's own decision, and holds nothing up.
    pub(crate) is_aside: bool,
    /// It asks for a power-off as soon as it applies, which comes before the other steps of its place.
    pub(crate) turns_off: bool,
    /// None of its conditions reads a value that the site's settings can change.
    pub(crate) is_lintable: bool,
    /// Its declaration in words, for comparing packs.
    pub(crate) summary: Vec<String>,
}

impl SiteStep {
    /// True if the step has begun to wait, and has neither passed nor ended.
    pub(crate) fn is_running(&self, host: &Snapshot) -> bool {
        let phase = host.state.counters.get(&*self.record).copied().unwrap_or_default();
        self.limit.is_some() && is_waiting_phase(phase)
    }
}

/// What an arm does for the step that it was made from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// It starts the clock of a step with `.every`.
    StartsClock,
    /// It only notes that the step begins, or it counts.
    Begins,
    /// It only notes that the step passes or ends.
    Ends,
    /// It follows a refusal, or an operator's pass.
    Answers,
    /// It gives the step's work order for the first time.
    Orders,
    /// It holds the host.
    Holds,
    /// It carries out what the step asks for.
    Asks,
}

/// The step that an arm was made from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OfStep {
    pub(crate) name: Arc<str>,
    /// The name of the step's place.
    pub(crate) at: Arc<str>,
    pub(crate) role: Role,
}

/// The parts of a pack that are for sites, or of a site.
#[derive(Debug, Default)]
pub(crate) struct SiteParts {
    pub(crate) steps: Vec<SiteStep>,
    /// For each place, the facts of a host that has come there. Tests start from them.
    pub(crate) examples: BTreeMap<Arc<str>, BTreeMap<String, Argument>>,
    /// The time limits of the site's own work orders, in seconds.
    pub(crate) order_limits: BTreeMap<Arc<str>, i64>,
    /// The notes that arms write which only a site's step can bring into the pack.
    pub(crate) offered_notes: BTreeSet<Arc<str>>,
    /// The reasons and guards of the `withhold` lines.
    pub(crate) withholdings: Vec<(Arc<str>, Guard)>,
    /// The alerts of the `alert` lines, with their conditions.
    pub(crate) alerts: Vec<(HealthAlert, Guard)>,
    /// For each counter with `.kept_for`, the seconds after which a count is forgotten.
    pub(crate) counter_spans: BTreeMap<Arc<str>, i64>,
    /// Warnings about steps that may not do what they seem to say.
    pub(crate) remarks: Vec<Diagnostic>,
}

/// True if these files are a site's, together with the shipped files that they extend.
pub(crate) fn is_layered(sources: &BTreeMap<Arc<str>, Arc<str>>) -> bool {
    sources.keys().any(|file| file.starts_with(SHIPPED_DIR))
}
