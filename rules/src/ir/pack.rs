//! A pack after loading: immutable, plain data. Built by `lang`, read by `eval` and `suite`.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use crate::ir::{
    decision::{Action, OnFailure},
    diagnostic::{Diagnostic, Place},
    expr::Expr,
    guard::{Guard, Polarity, Selection, TimeLimit},
    health::Reports,
    invariant::Invariant,
    purpose::{Purpose, PurposeKind},
    purposes::Purposes,
    read_set::ReadSet,
    signature::{Impact, Signature},
    site::{OfStep, SHIPPED_DIR, SiteParts, is_layered},
    snapshot::{Area as _, Requests},
    state_path::StatePath,
    view::Views,
};

/// A pack after loading. Immutable; share it by `Arc`.
#[derive(Debug)]
pub struct Pack {
    pub(crate) hash: String,
    pub(crate) initial: StatePath,
    pub(crate) sources: BTreeMap<Arc<str>, Arc<str>>,
    pub(crate) states: Vec<DeclaredState>,
    pub(crate) by_path: HashMap<Arc<str>, usize, ahash::RandomState>,
    pub(crate) arms: Vec<Arm>,
    pub(crate) gates: Vec<Gate>,
    pub(crate) reports: Arc<Reports>,
    pub(crate) counters: Vec<Retained>,
    pub(crate) notes: Vec<Retained>,
    pub(crate) no_sla_while: Option<Guard>,
    pub(crate) views: Views,
    pub(crate) purposes: Purposes,
    pub(crate) invariants: Vec<Invariant>,
    pub(crate) probes: Vec<Arc<str>>,
    pub(crate) classifications: Vec<Arc<str>>,
    pub(crate) actions: BTreeMap<Arc<str>, Signature>,
    /// The impact of those actions for which the pack declares one.
    pub(crate) impacts: BTreeMap<Arc<str>, Impact>,
    pub(crate) timeouts: BTreeMap<Arc<str>, i64>,
    pub(crate) limits: BTreeMap<Arc<str>, i64>,
    pub(crate) site: SiteParts,
    /// The release that the pack states, with the place of that line.
    pub(crate) based_on: Option<(Arc<str>, Place)>,
    pub(crate) enforces_reservations: bool,
}

/// The kind of a state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum StateKind {
    /// Hosts pass through it.
    #[default]
    Normal,
    /// The end of a host's lifecycle.
    Terminal,
    /// Hosts leave it only when an operator acts.
    WaitsForOperator,
    /// No rule leads here; for hosts that an older release left in this state.
    Legacy,
    /// No longer to be used.
    Deprecated,
}

/// A state and its arms.
#[derive(Debug)]
pub(crate) struct DeclaredState {
    pub(crate) path: StatePath,
    pub(crate) place: Place,
    pub(crate) kind: StateKind,
    /// Each DPU has its own state.
    pub(crate) of_dpu: bool,
    /// Hosts leave it when all DPUs are in it.
    pub(crate) barrier: bool,
    /// Barriers do not wait for DPUs in it.
    pub(crate) aside: bool,
    pub(crate) entry: bool,
    pub(crate) sla: Option<TimeLimit>,
    /// Arms of rules for any state, in order.
    pub(crate) any_arms: Vec<usize>,
    /// Its own arms, in order.
    pub(crate) arms: Vec<usize>,
    pub(crate) reads: ReadSet,
}

impl DeclaredState {
    /// Returns the state that the host is in when these arms are tried. That is not known for a state of DPUs, because a
    /// DPU can be in another state than its host.
    pub(crate) fn path_of_host(&self) -> Option<&StatePath> {
        if self.of_dpu { None } else { Some(&self.path) }
    }
}

/// One arm of a state or of a rule for any state.
#[derive(Debug)]
pub(crate) struct Arm {
    pub(crate) place: Place,
    /// Name of the rule for any state that it belongs to.
    pub(crate) rule: Option<Arc<str>>,
    pub(crate) verb: Verb,
    pub(crate) conditions: Vec<(Guard, Polarity)>,
    pub(crate) select: Option<(Guard, Selection)>,
    pub(crate) split: Option<(Guard, Option<usize>)>,
    pub(crate) actions: Vec<Action>,
    /// The arguments of its actions that depend on the host.
    pub(crate) computed: Vec<ComputedArgument>,
    pub(crate) counts: Vec<Arc<str>>,
    pub(crate) resets: Vec<Arc<str>>,
    pub(crate) notes: Vec<(Arc<str>, String)>,
    pub(crate) cause: Option<Arc<str>>,
    pub(crate) clears_failure: bool,
    /// Why the arm may interrupt tenants unasked, if the pack declares that.
    pub(crate) may_interrupt: Option<Arc<str>>,
    /// Why the arm may decommission or delete free hosts unasked, if the pack declares that.
    pub(crate) may_retire: Option<Arc<str>>,
    /// The site's step that the arm was made from.
    pub(crate) step: Option<OfStep>,
}

/// An argument that is read from the facts of a host. Its expression has a value for every host.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ComputedArgument {
    /// The position of its action in the arm.
    pub(crate) action: usize,
    pub(crate) name: Arc<str>,
    pub(crate) expr: Expr,
}

impl ComputedArgument {
    /// Returns its name, with the facts that it reads.
    pub(crate) fn describe(&self) -> String {
        let facts: Vec<&str> = ReadSet::of(&self.expr).facts.iter().map(|fact| fact.id.name()).collect();
        format!("{} from {}", self.name, facts.join(" and "))
    }
}

/// What an arm does.
#[derive(Debug)]
pub(crate) enum Verb {
    /// Moves the host, or the DPU in states of DPUs.
    Go(usize),
    /// Moves the whole host, in whatever states its DPUs are.
    HostGo(usize),
    /// Continues with the next arm if the gate is open, else waits or fails.
    Pass {
        gate: usize,
        or_fail: bool,
    },
    Wait(Arc<str>),
    Fail(Arc<str>),
    Delete,
}

/// A named condition with the reason to wait for it.
#[derive(Debug)]
pub(crate) struct Gate {
    pub(crate) name: Arc<str>,
    pub(crate) place: Place,
    pub(crate) guard: Guard,
    pub(crate) reason: Arc<str>,
}

/// A counter or note, and the states between which it survives a move.
#[derive(Debug)]
pub(crate) struct Retained {
    pub(crate) name: Arc<str>,
    pub(crate) within: Vec<Arc<str>>,
    /// If there are any, it survives every move to other states than these.
    pub(crate) until: Vec<Arc<str>>,
    /// It survives every move. Only a counter can.
    pub(crate) for_good: bool,
}

impl Retained {
    /// True if the value survives a move to this state.
    pub(crate) fn is_kept_in(&self, state: &StatePath) -> bool {
        let is_among = |prefixes: &[Arc<str>]| prefixes.iter().any(|prefix| state.is_within(prefix));
        self.for_good || is_among(&self.within) || (!self.until.is_empty() && !is_among(&self.until))
    }
}

impl Pack {
    /// SHA-256 of the names and texts of the pack's files, in hex.
    #[must_use]
    pub fn hash(&self) -> &str {
        &self.hash
    }

    /// Returns the release that the pack states with `based_on`, and the place of that line. A site's directory has the
    /// line of the shipped pack that it extends. Packs from before 0.7.0 have none.
    #[must_use]
    pub fn based_on(&self) -> Option<(&str, &Place)> {
        self.based_on.as_ref().map(|(release, place)| (&**release, place))
    }

    /// True if the controller has to refuse a host with the label `reserved` to other tenants. A site whose pack does not
    /// say so may use the label for something else.
    #[must_use]
    pub fn enforces_reservations(&self) -> bool {
        self.enforces_reservations
    }

    /// True if this file of the pack declares an invariant of this name.
    #[must_use]
    pub fn has_invariant_in(&self, file: &str, name: &str) -> bool {
        self.invariants.iter().any(|invariant| *invariant.name == *name && *invariant.place.file == *file)
    }

    /// The state in which new hosts start.
    #[must_use]
    pub fn initial(&self) -> &StatePath {
        &self.initial
    }

    /// Paths of all states, in the order of the pack.
    pub fn states(&self) -> impl Iterator<Item = &StatePath> {
        self.states.iter().map(|state| &state.path)
    }

    /// Whether the rules have this state.
    #[must_use]
    pub fn has_state(&self, path: &StatePath) -> bool {
        self.by_path.contains_key(path.as_str())
    }

    /// Returns what the pack's states, probes and classifications are for.
    #[must_use]
    pub fn purposes(&self) -> &Purposes {
        &self.purposes
    }

    /// True if the state has this purpose.
    #[must_use]
    pub fn is_for(&self, purpose: Purpose, state: &StatePath) -> bool {
        self.purposes.includes(purpose, state.as_str())
    }

    /// Returns the pack's states, probes or classifications that have a purpose.
    #[must_use]
    pub fn names_for(&self, purpose: Purpose) -> Vec<&str> {
        let mut names: Vec<&str> = match purpose.kind() {
            PurposeKind::State => self.states().map(StatePath::as_str).collect(),
            PurposeKind::Probe => self.probes().collect(),
            PurposeKind::Classification => self.classifications().collect(),
        };
        names.retain(|name| self.purposes.includes(purpose, name));
        names
    }

    /// Returns the state that the controller puts a host in for a purpose: the first that the purpose lists, and that is
    /// not only kept for old hosts.
    #[must_use]
    pub fn first_state_for(&self, purpose: Purpose) -> Option<&StatePath> {
        self.purposes.patterns(purpose).find_map(|pattern| {
            let current = self.states.iter().filter(|state| state.kind != StateKind::Legacy);
            current.map(|state| &state.path).find(|path| purpose.matches(pattern, path.as_str()))
        })
    }

    /// The kind of a state, if the rules have it.
    #[must_use]
    pub fn state_kind(&self, path: &StatePath) -> Option<StateKind> {
        self.state(path).map(|state| state.kind)
    }

    /// False for a state in which no instance should be: one that the pack lacks, has given up, or keeps tenants off.
    pub(crate) fn can_have_tenant(&self, path: &StatePath) -> bool {
        self.state_kind(path).is_some_and(|kind| kind != StateKind::Deprecated)
            && !self.purposes.keeps_tenants_off(path.as_str())
    }

    /// A state's time limit in seconds, if it has one that is the same for all hosts.
    #[must_use]
    pub fn fixed_sla(&self, path: &StatePath) -> Option<i64> {
        match self.state(path)?.sla.as_ref()?.expr {
            Expr::Int(seconds) => Some(seconds),
            _ => None,
        }
    }

    /// Where a gate is declared.
    #[must_use]
    pub fn gate_place(&self, name: &str) -> Option<&Place> {
        self.gates.iter().find(|gate| &*gate.name == name).map(|gate| &gate.place)
    }

    /// Whether each DPU of a host in this state has its own state.
    #[must_use]
    pub fn is_dpu_state(&self, path: &StatePath) -> bool {
        self.state(path).is_some_and(|state| state.of_dpu)
    }

    /// True if a state has an arm that reads a fact whose name starts with `prefix`. Rules for any state do not count.
    #[must_use]
    pub fn own_arms_read(&self, path: &StatePath, prefix: &str) -> bool {
        let numbers = self.state(path).into_iter().flat_map(|state| &state.arms);
        let guards = numbers.filter_map(|arm| self.arms.get(*arm)).flat_map(|arm| arm_guards(arm, &self.gates));
        guards.flat_map(|guard| &guard.reads.facts).any(|fact| fact.id.name().starts_with(prefix))
    }

    /// Whether a host's lifecycle ends from this state on: it leads to a terminal one, and no state on the way has an
    /// arm of its own that reads a request.
    #[must_use]
    pub fn is_ending(&self, path: &StatePath) -> bool {
        let (mut ahead, mut place, mut ends) = (Vec::from_iter(self.by_path.get(path.as_str()).copied()), 0, false);
        while let Some(state) = ahead.get(place).and_then(|number| self.states.get(*number)) {
            for arm in state.arms.iter().filter_map(|arm| self.arms.get(*arm)) {
                if arm_guards(arm, &self.gates)
                    .flat_map(|guard| &guard.reads.facts)
                    .any(|fact| fact.area == Requests::NAME)
                {
                    return false;
                }
                let new: Vec<_> = targets(arm, self).into_iter().filter(|target| !ahead.contains(target)).collect();
                ahead.extend(new);
            }
            ends |= state.kind == StateKind::Terminal;
            place += 1;
        }
        ends
    }

    /// Names of the actions that arms may call.
    pub fn actions(&self) -> impl Iterator<Item = &str> {
        self.actions.keys().map(|name| &**name)
    }

    /// The impact that the pack declares for an action; harmless if it declares none.
    #[must_use]
    pub fn declared_impact(&self, action: &str) -> Impact {
        self.impacts.get(action).copied().unwrap_or(Impact::Harmless)
    }

    /// Whether this is the name of a rule for any state, or the path of a state.
    #[must_use]
    pub fn has_rule(&self, name: &str) -> bool {
        self.by_path.contains_key(name) || self.arms.iter().any(|arm| arm.rule.as_deref() == Some(name))
    }

    /// Names of the probes that the pack declares.
    pub fn probes(&self) -> impl Iterator<Item = &str> {
        self.probes.iter().map(|name| &**name)
    }

    /// Names of the classifications that the pack declares.
    pub fn classifications(&self) -> impl Iterator<Item = &str> {
        self.classifications.iter().map(|name| &**name)
    }

    /// Returns the names of the counters that the pack keeps for good.
    pub fn lasting_counters(&self) -> impl Iterator<Item = &str> {
        self.counters.iter().filter(|counter| counter.for_good).map(|counter| &*counter.name)
    }

    /// True if the pack declares a counter of this name.
    #[must_use]
    pub fn has_counter(&self, name: &str) -> bool {
        self.counters.iter().any(|counter| *counter.name == *name)
    }

    /// True if the pack consists of a site's files and the shipped pack that they extend.
    #[must_use]
    pub fn is_layered(&self) -> bool {
        is_layered(&self.sources)
    }

    /// True if a site's directory has this place. In a whole pack, that is never so.
    pub(crate) fn is_of_site(&self, place: &Place) -> bool {
        !place.file.starts_with(SHIPPED_DIR) && self.is_layered()
    }

    /// Returns the time limit in seconds that the pack declares for a work order of the site.
    #[must_use]
    pub fn order_limit(&self, action: &str) -> Option<i64> {
        self.site.order_limits.get(action).copied()
    }

    /// True if a site has added steps to the pack.
    #[must_use]
    pub fn has_site_steps(&self) -> bool {
        !self.site.steps.is_empty()
    }

    /// Returns the name of each of the site's steps, with that of its place.
    pub fn site_steps(&self) -> impl Iterator<Item = (&str, &str)> {
        self.site.steps.iter().map(|step| (&*step.name, &*step.at))
    }

    /// Returns the counters of the steps that run beside a host's own decision, as those at `when_stuck` do.
    pub fn counters_of_steps_aside(&self) -> impl Iterator<Item = &str> {
        self.site.steps.iter().filter(|step| step.is_aside).map(|step| &*step.record)
    }

    /// Returns the counters that forget, each with the seconds for which it keeps a count.
    pub fn counter_spans(&self) -> impl Iterator<Item = (&str, i64)> {
        self.site.counter_spans.iter().map(|(name, seconds)| (&**name, *seconds))
    }

    /// Returns warnings about the site's steps that may not do what they seem to say.
    #[must_use]
    pub fn doubtful_steps(&self) -> &[Diagnostic] {
        &self.site.remarks
    }

    /// How many states, arms and gates there are.
    #[must_use]
    pub fn size(&self) -> (usize, usize, usize) {
        (self.states.len(), self.arms.len(), self.gates.len())
    }

    /// Texts of the pack's files by name.
    #[must_use]
    pub fn sources(&self) -> &BTreeMap<Arc<str>, Arc<str>> {
        &self.sources
    }

    /// A declared time in seconds, by its name.
    #[must_use]
    pub fn timeout(&self, name: &str) -> Option<i64> {
        self.timeouts.get(name).copied()
    }

    /// Named times of the pack, in seconds.
    pub fn timeouts(&self) -> impl Iterator<Item = (&str, i64)> {
        self.timeouts.iter().map(|(name, seconds)| (&**name, *seconds))
    }

    /// Named limits of the pack.
    pub fn limits(&self) -> impl Iterator<Item = (&str, i64)> {
        self.limits.iter().map(|(name, limit)| (&**name, *limit))
    }

    /// Returns the path of the state with this number.
    pub(crate) fn path_of(&self, state: usize) -> &str {
        self.states.get(state).map_or("", |state| state.path.as_str())
    }

    pub(crate) fn state(&self, path: &StatePath) -> Option<&DeclaredState> {
        self.by_path.get(path.as_str()).and_then(|state| self.states.get(*state))
    }
}

impl Arm {
    /// Returns an arm without conditions and effects.
    pub(crate) fn new(place: Place, verb: Verb) -> Self {
        Self {
            place,
            rule: None,
            verb,
            conditions: Vec::new(),
            select: None,
            split: None,
            actions: Vec::new(),
            computed: Vec::new(),
            counts: Vec::new(),
            resets: Vec::new(),
            notes: Vec::new(),
            cause: None,
            clears_failure: false,
            may_interrupt: None,
            may_retire: None,
            step: None,
        }
    }

    /// Whether it applies to every host that reaches it.
    pub(crate) fn is_unconditional(&self) -> bool {
        self.conditions.is_empty() && self.select.is_none() && !matches!(self.verb, Verb::Pass { .. })
    }

    pub(crate) fn changes_counters(&self) -> bool {
        !self.counts.is_empty() || !self.resets.is_empty()
    }

    /// The arm's verb as it is written in a rule, and the site's step that it belongs to.
    pub(crate) fn describe(&self, rules: &Pack) -> String {
        let state = |state: &usize| rules.states.get(*state).map_or("", |state| state.path.as_str());
        let verb = match &self.verb {
            Verb::Go(to) => format!("go {}", state(to)),
            Verb::HostGo(to) => format!("host_go {}", state(to)),
            Verb::Pass { gate, .. } => format!("pass {}", rules.gates.get(*gate).map_or("", |gate| &gate.name)),
            Verb::Wait(_) => "wait".to_owned(),
            Verb::Fail(_) => "fail".to_owned(),
            Verb::Delete => "delete".to_owned(),
        };
        match &self.step {
            Some(step) => format!("{verb} (step {})", step.name),
            None => verb,
        }
    }
}

/// Guards of an arm, including that of its gate.
pub(crate) fn arm_guards<'a>(arm: &'a Arm, gates: &'a [Gate]) -> impl Iterator<Item = &'a Guard> {
    let gate = match &arm.verb {
        Verb::Pass { gate, .. } => gates.get(*gate),
        _ => None,
    };
    let conditions = arm.conditions.iter().map(|(guard, _)| guard);
    let select = arm.select.iter().map(|(guard, _)| guard);
    let split = arm.split.iter().map(|(guard, _)| guard);
    conditions.chain(select).chain(split).chain(gate.map(|gate| &gate.guard))
}

/// States that an arm can lead to.
pub(crate) fn targets(arm: &Arm, rules: &Pack) -> Vec<usize> {
    let mut targets = match arm.verb {
        Verb::Go(to) | Verb::HostGo(to) => vec![to],
        _ => Vec::new(),
    };
    targets.extend(arm.split.as_ref().and_then(|(_, others)| *others));
    for action in &arm.actions {
        if let OnFailure::Go(state) = &action.on_failure {
            targets.extend(rules.by_path.get(state.as_str()));
        }
    }
    targets
}
