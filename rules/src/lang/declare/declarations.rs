//! What scripts have declared, before names are resolved.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use rhai::{Engine, EvalAltResult, FnPtr, NativeCallContext, Position};
use types::HealthAlert;

use crate::ir::{
    decision::Argument,
    diagnostic::{Diagnostics, Place},
    guard::{Polarity, Selection},
    invariant::Event,
    limits,
    signature::{Impact, Signature},
};

/// A name that is declared at a place.
#[derive(Debug, Clone)]
pub(crate) struct Named<T> {
    pub(crate) name: Arc<str>,
    pub(crate) place: Place,
    pub(crate) value: T,
}

/// A name that is used at a place.
pub(crate) type Use = Named<()>;

#[derive(Debug, Clone)]
pub(crate) struct GuardDecl {
    pub(crate) closure: FnPtr,
    pub(crate) place: Place,
}

/// A state, or a rule for any state, with its arms.
#[derive(Debug)]
pub(crate) struct Block {
    pub(crate) name: Arc<str>,
    pub(crate) place: Place,
    pub(crate) kind: BlockKind,
    pub(crate) arms: Vec<ArmDecl>,
}

#[derive(Debug)]
pub(crate) enum BlockKind {
    State(StateDecl),
    Any(AnyDecl),
    /// Arms that states use by the block's name.
    Steps,
}

#[derive(Debug, Default)]
pub(crate) struct StateDecl {
    pub(crate) of_dpu: bool,
    pub(crate) barrier: bool,
    pub(crate) aside: bool,
    pub(crate) entry: bool,
    pub(crate) kind: crate::ir::pack::StateKind,
    pub(crate) sla: Option<SlaDecl>,
}

#[derive(Debug)]
pub(crate) enum SlaDecl {
    None,
    /// With the place of the verb.
    Seconds(i64, Place),
    Computed(GuardDecl),
}

#[derive(Debug, Default)]
pub(crate) struct AnyDecl {
    pub(crate) within: Vec<Use>,
    pub(crate) except: Vec<Use>,
}

#[derive(Debug)]
pub(crate) struct ArmDecl {
    pub(crate) place: Place,
    pub(crate) verb: VerbDecl,
    pub(crate) conditions: Vec<(GuardDecl, Polarity)>,
    pub(crate) select: Option<(GuardDecl, Selection)>,
    /// DPUs that enter the target, and the state that the others enter.
    pub(crate) split: Option<(GuardDecl, Option<Use>)>,
    pub(crate) actions: Vec<ActionDecl>,
    pub(crate) counts: Vec<Use>,
    pub(crate) resets: Vec<Use>,
    pub(crate) notes: Vec<Named<String>>,
    pub(crate) cause: Option<Use>,
    /// The place of the verb.
    pub(crate) clears_failure: Option<Place>,
    /// The reasons that the verbs of these names give.
    pub(crate) may_interrupt: Option<Use>,
    pub(crate) may_retire: Option<Use>,
    pub(crate) or_fail: bool,
}

#[derive(Debug)]
pub(crate) enum VerbDecl {
    Go(Use),
    HostGo(Use),
    Pass(Use),
    Wait(String),
    Fail(String),
    Delete,
    /// Replaced by the arms of a block of steps.
    Steps(Use),
    /// Replaced by the arms of a site's steps at this place. Each offer names the block of steps that carries it out.
    SiteSteps {
        place: Use,
        offers: Vec<Named<Use>>,
        /// Only the steps that ask for one of the offers stand here.
        only_requests: bool,
    },
    /// Replaced by an arm for each `withhold` line.
    Withholdings,
}

#[derive(Debug)]
pub(crate) struct ActionDecl {
    pub(crate) name: Use,
    pub(crate) args: Vec<Named<Argument>>,
    /// The arguments that are closures of the host.
    pub(crate) computed: Vec<Named<GuardDecl>>,
    pub(crate) on_failure: OnFailureDecl,
}

#[derive(Debug, Default)]
pub(crate) enum OnFailureDecl {
    #[default]
    Stay,
    Ignore,
    Go(Use),
}

#[derive(Debug)]
pub(crate) struct GateDecl {
    pub(crate) guard: GuardDecl,
    pub(crate) waits: Option<String>,
}

#[derive(Debug)]
pub(crate) struct TenantViewDecl {
    pub(crate) guard: GuardDecl,
    pub(crate) detail: String,
}

#[derive(Debug)]
pub(crate) struct ReportDecl {
    pub(crate) of_dpu: bool,
    pub(crate) parts: Vec<PartDecl>,
}

#[derive(Debug)]
pub(crate) struct PartDecl {
    pub(crate) place: Place,
    pub(crate) source: SourceDecl,
    pub(crate) instead: bool,
    pub(crate) only: Option<Use>,
    pub(crate) except: Vec<Use>,
    pub(crate) when: Option<GuardDecl>,
    pub(crate) unclassified: Option<GuardDecl>,
    pub(crate) or_alert: Option<AlertDecl>,
}

#[derive(Debug)]
pub(crate) enum SourceDecl {
    Stored(String),
    Dpus(Use),
    Alert(AlertDecl),
}

#[derive(Debug)]
pub(crate) struct AlertDecl {
    pub(crate) place: Place,
    pub(crate) alert: HealthAlert,
}

#[derive(Debug, Default)]
pub(crate) struct InvariantDecl {
    pub(crate) events: Vec<EventDecl>,
    pub(crate) conditions: Vec<(GuardDecl, Polarity)>,
}

#[derive(Debug)]
pub(crate) enum EventDecl {
    Does(Use),
    Enters(Use),
    Boots(Use),
    /// One that names nothing.
    Plain(Event),
}

/// A place at which a site can add steps.
#[derive(Debug, Default)]
pub(crate) struct PlaceDecl {
    /// The steps apply only while these hold.
    pub(crate) conditions: Vec<GuardDecl>,
    /// What a step has done counts until the host enters one of these states. Without any, it counts in one state.
    pub(crate) remembers_until: Vec<Use>,
    /// A step that counts also begins anew when the host enters one of these states.
    pub(crate) counts_again_after: Vec<Use>,
    /// A step that has passed begins anew once it has not applied for a while.
    pub(crate) repeats: bool,
    /// A tenant can get or use the host during a step, so its work order must not interrupt or destroy.
    pub(crate) is_shared_with_tenants: bool,
    /// Hosts stay here for long, so a step can have `.every`.
    pub(crate) is_periodic: bool,
    /// Its steps run beside the host's own decision.
    pub(crate) is_aside: bool,
    /// The facts that say nothing here, each with a hint.
    pub(crate) lacks: Vec<Named<String>>,
    pub(crate) example: BTreeMap<String, Argument>,
}

/// A site's step, as it is written.
#[derive(Debug, Default)]
pub(crate) struct StepDecl {
    pub(crate) at: Option<Use>,
    pub(crate) conditions: Vec<(GuardDecl, Polarity)>,
    pub(crate) reason: Option<String>,
    /// Its limit in seconds, with the place of the verb.
    pub(crate) limit: Option<(i64, Place)>,
    pub(crate) passes_when: Option<GuardDecl>,
    pub(crate) order: Option<ActionDecl>,
    pub(crate) asks_for: Option<Use>,
    /// The counter that it increments.
    pub(crate) counts: Option<Use>,
    /// How often it asks, with the place of the verb.
    pub(crate) times: Option<(i64, Place)>,
    /// Its period in seconds, with the place of the verb.
    pub(crate) every: Option<(i64, Place)>,
    pub(crate) may_interrupt: Option<Use>,
    pub(crate) passes_at_limit: bool,
    pub(crate) is_once: bool,
}

/// An alert that is added to the report by which hosts are judged.
#[derive(Debug)]
pub(crate) struct SiteAlertDecl {
    pub(crate) alert: AlertDecl,
    pub(crate) when: Option<GuardDecl>,
}

/// A timeout or a limit that a site's directory declares.
#[derive(Debug)]
pub(crate) struct SiteValue {
    pub(crate) verb: &'static str,
    pub(crate) name: Use,
    /// The shipped pack has a value of that name.
    pub(crate) replaces: bool,
}

/// Everything that a pack declares. `lang::layer` has to take or refuse each part for a site's directory.
#[derive(Debug, Default)]
pub(crate) struct Declarations {
    pub(crate) blocks: Vec<Block>,
    pub(crate) gates: Vec<Named<GateDecl>>,
    pub(crate) reports: Vec<Named<ReportDecl>>,
    pub(crate) probes: Vec<Use>,
    /// Sources of health reports; a trailing `*` stands for any ending.
    pub(crate) sources: Vec<Use>,
    /// Classifications, with what their alerts prevent.
    pub(crate) classifications: Vec<Named<Vec<Use>>>,
    /// Report whose alerts count for `prevents`.
    pub(crate) judged_by: Vec<Use>,
    pub(crate) tenant_views: Vec<Named<TenantViewDecl>>,
    pub(crate) scout_tasks: Vec<Named<GuardDecl>>,
    pub(crate) boots: Vec<Named<GuardDecl>>,
    pub(crate) consoles: Vec<Named<GuardDecl>>,
    pub(crate) infiniband_members: Vec<GuardDecl>,
    pub(crate) invariants: Vec<Named<InvariantDecl>>,
    /// Purposes, each with the patterns of the names that have it.
    pub(crate) purposes: Vec<Named<Vec<String>>>,
    pub(crate) causes: Vec<Use>,
    pub(crate) actions: Vec<Named<Signature>>,
    pub(crate) impacts: BTreeMap<Arc<str>, Impact>,
    pub(crate) timeouts: Vec<Named<i64>>,
    pub(crate) limits: Vec<Named<i64>>,
    /// Counters, with the states between which they survive a move.
    pub(crate) counters: Vec<Named<Vec<Use>>>,
    /// These are the numbers of the counters that are kept for good.
    pub(crate) lasting_counters: BTreeSet<usize>,
    /// These counters forget each count after so many seconds.
    pub(crate) counter_spans: Vec<Named<i64>>,
    /// Notes, with their values and the states between which they survive a move.
    pub(crate) notes: Vec<Named<(Vec<String>, Vec<Use>)>>,
    pub(crate) initial: Vec<Use>,
    pub(crate) no_sla_while: Option<GuardDecl>,
    pub(crate) pins: Vec<GuardDecl>,
    pub(crate) places: Vec<Named<PlaceDecl>>,
    /// The `lacks` lines: each is a place or `withhold`, with a fact that says nothing there and its hint.
    pub(crate) lacks: Vec<Named<Named<String>>>,
    /// The functions that a site's directory can call, and those that it can also replace.
    pub(crate) callable: Vec<Use>,
    pub(crate) replaceable: Vec<Use>,
    /// The releases that `extends` lines name.
    pub(crate) extends: Vec<Use>,
    /// The releases that `based_on` lines name.
    pub(crate) based_on: Vec<Use>,
    /// The places of the `enforces_reservations` lines.
    pub(crate) enforces_reservations: Vec<Place>,
    pub(crate) site_steps: Vec<Named<StepDecl>>,
    /// The `withhold` lines, by their reasons.
    pub(crate) withholdings: Vec<Named<GuardDecl>>,
    pub(crate) site_alerts: Vec<SiteAlertDecl>,
    pub(crate) site_values: Vec<SiteValue>,
    /// The time limits of the site's own work orders, in seconds.
    pub(crate) order_limits: Vec<Named<i64>>,
    pub(crate) diagnostics: Diagnostics,
    /// The number of declarations.
    count: usize,
}

impl Declarations {
    /// Counts a declaration, and fails if there are too many.
    pub(super) fn reserve(&mut self) -> Result<&mut Self, Box<EvalAltResult>> {
        self.count += 1;
        if self.count > limits::DECLARATIONS {
            return Err(format!("a pack declares at most {} things", limits::DECLARATIONS).into());
        }
        Ok(self)
    }
}

/// The declarations, shared with the native functions while scripts run.
#[derive(Clone, Default)]
pub(crate) struct Collector(Arc<Mutex<Declarations>>);

impl Collector {
    pub(crate) fn lock(&self) -> MutexGuard<'_, Declarations> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The collected declarations.
    pub(crate) fn take(&self) -> Declarations {
        std::mem::take(&mut *self.lock())
    }

    /// Registers a verb of a chain.
    pub(super) fn on<C: Clone + Send + Sync + 'static>(
        &self,
        engine: &mut Engine,
        verb: &str,
        call: impl Fn(&mut Declarations, &NativeCallContext, C) -> C + Send + Sync + 'static,
    ) {
        let collector = self.clone();
        engine.register_fn(verb, move |ctx: NativeCallContext, chain: C| call(&mut collector.lock(), &ctx, chain));
    }

    /// Registers a verb of a chain with one argument.
    pub(super) fn on_with<C: Clone + Send + Sync + 'static, A: Clone + Send + Sync + 'static>(
        &self,
        engine: &mut Engine,
        verb: &str,
        call: impl Fn(&mut Declarations, &NativeCallContext, C, A) -> C + Send + Sync + 'static,
    ) {
        let collector = self.clone();
        engine.register_fn(verb, move |ctx: NativeCallContext, chain: C, argument: A| {
            call(&mut collector.lock(), &ctx, chain, argument)
        });
    }
}

/// Where a verb is called.
pub(super) fn call_place(ctx: &NativeCallContext) -> Place {
    place(ctx.call_source().unwrap_or(""), ctx.call_position())
}

pub(crate) fn place(file: &str, position: Position) -> Place {
    Place { file: file.into(), line: position.line().unwrap_or(0), column: position.position().unwrap_or(0) }
}

pub(super) fn used(ctx: &NativeCallContext, name: &str) -> Use {
    Named { name: name.into(), place: call_place(ctx), value: () }
}

pub(super) fn guard(ctx: &NativeCallContext, closure: FnPtr) -> GuardDecl {
    GuardDecl { closure, place: call_place(ctx) }
}

/// A text or a list of texts, as verbs take them.
pub(super) fn texts(value: rhai::Dynamic) -> Option<Vec<String>> {
    if value.is_string() {
        return Some(vec![value.to_string()]);
    }
    value.into_array().ok()?.into_iter().map(|item| item.into_string().ok()).collect()
}
