//! Compiled states: the conditions of all arms, compiled for the state that they are evaluated in. Built once at load.

use std::sync::Arc;

use crate::{
    eval::{conjunction::Conjunction, env::Env, reported::Unknown, time::Timed},
    ir::{
        answer::Evaluated,
        expr::{Expr, Quantifier},
        guard::{Guard, Polarity},
        health::Reports,
        operators::Op,
        pack::{Arm, DeclaredState, Pack, Verb, arm_guards},
        snapshot::{State, predicate::Predicate},
        specialise::Specialise,
        state_path::StatePath,
    },
};

/// The compiled arms of one state.
#[derive(Debug)]
pub(crate) struct PreparedState {
    pub(crate) any: Arc<AnyStateArms>,
    /// Its own arms.
    pub(crate) steps: Box<[PreparedArm]>,
    /// Its expressions that change with time.
    pub(crate) timed: Timed,
}

/// The compiled arms of rules for any state. Most states share theirs with others.
#[derive(Debug)]
pub(crate) struct AnyStateArms {
    /// The arms in order.
    pub(crate) steps: Box<[PreparedArm]>,
    /// Whether any of them may apply, as one closure for the common case that none does.
    pub(crate) may_apply: Option<AnyMayApply>,
    timed: Timed,
    /// What they were compiled from: their numbers, and those guards that read the state's path, specialised for it.
    source: (Vec<usize>, Vec<Expr>),
}

/// The context of compilation: the state, if it is known.
struct Preparing<'a> {
    path: Option<&'a StatePath>,
    pack: &'a Pack,
    reports: &'a Arc<Reports>,
    /// Expressions of each report that change with time.
    timed_reports: &'a [Timed],
}

impl Preparing<'_> {
    fn condition(&self, guard: &Guard, polarity: Polarity) -> Conjunction {
        let state = Specialise { path: self.path, reports: self.reports };
        state.expr(&guard.condition(polarity)).compile(self.reports)
    }

    /// The conditions of an arm, including that some DPU matches its selection.
    fn conditions(&self, arm: &Arm) -> Conjunction {
        let conditions = arm.conditions.iter().map(|(guard, polarity)| self.condition(guard, *polarity));
        let select = arm.select.iter().map(|(guard, _)| self.condition(guard, Polarity::When).for_any_dpu(0));
        Conjunction::all(conditions.chain(select))
    }

    /// The arms that can apply.
    fn arms(&self, numbers: &[usize]) -> Box<[PreparedArm]> {
        numbers.iter().filter_map(|number| self.arm(*number)).collect()
    }

    fn arm(&self, number: usize) -> Option<PreparedArm> {
        let arm = self.pack.arms.get(number)?;
        let conditions = self.conditions(arm);
        if conditions.is_never() {
            return None;
        }
        let outcome = match arm.verb {
            Verb::Pass { gate, .. } => {
                ArmOutcome::Gate(gate, self.condition(&self.pack.gates.get(gate)?.guard, Polarity::When))
            }
            Verb::Wait(_) | Verb::Fail(_) => ArmOutcome::Stays,
            Verb::Go(_) | Verb::HostGo(_) | Verb::Delete => ArmOutcome::Moves,
        };
        Some(PreparedArm { number, conditions, outcome })
    }

    fn timed(&self, numbers: &[usize], timed: &mut Timed) {
        let arms = numbers.iter().filter_map(|number| self.pack.arms.get(*number));
        self.timed_guards(arms.flat_map(|arm| arm_guards(arm, &self.pack.gates)), timed);
    }

    fn timed_guards<'g>(&self, guards: impl Iterator<Item = &'g Guard>, timed: &mut Timed) {
        let state = Specialise { path: self.path, reports: self.reports };
        let timed_report = |report: &usize| self.timed_reports.get(*report).is_some_and(|timed| !timed.is_empty());
        for guard in guards.filter(|guard| guard.reads.ages || guard.reads.reports.iter().any(timed_report)) {
            timed.add(&state.expr(&guard.expr), guard.of_dpu, self.timed_reports);
        }
    }

    /// The condition that an arm applies, or may apply because facts are unknown; none if a condition can fail.
    fn may_apply(&self, arm: &Arm) -> Option<Conjunction> {
        let state = Specialise { path: self.path, reports: self.reports };
        let may_hold =
            |guard: &Guard, polarity| state.expr(&guard.condition(polarity)).answers(true, Unknown::Yes, self.reports);
        let conditions = arm.conditions.iter().map(|(guard, polarity)| may_hold(guard, *polarity));
        let select = arm.select.iter().map(|(guard, _)| Some(may_hold(guard, Polarity::When)?.for_any_dpu(0)));
        conditions.chain(select).collect::<Option<Vec<_>>>().map(Conjunction::all)
    }

    /// The first thing that an arm asks, without which it does not apply.
    fn opening(&self, arm: &Arm) -> Option<Expr> {
        fn first(expr: &Expr) -> Expr {
            match (expr, expr.children()) {
                (Expr::Apply(Op::And, _), [part, ..]) => first(part),
                (Expr::Each(Quantifier::Any, ..), [_]) => expr.map(first),
                _ => expr.clone(),
            }
        }
        let condition = match arm.conditions.first() {
            Some((guard, polarity)) => guard.condition(*polarity),
            None => Expr::Each(Quantifier::Any, 0, [arm.select.as_ref()?.0.condition(Polarity::When)].into()),
        };
        Some(first(&Specialise { path: self.path, reports: self.reports }.expr(&condition)))
    }

    /// None if a condition can fail. For arms in a row that begin alike, only that beginning is asked, and once.
    fn any_may_apply(&self, numbers: &[usize]) -> Option<AnyMayApply> {
        let arms = numbers.iter().filter_map(|number| self.pack.arms.get(*number));
        let (mut may_apply, mut last) = (Vec::new(), None);
        for arm in arms {
            let (whole, opening) = (self.may_apply(arm)?, self.opening(arm));
            if opening == last
                && let Some(shared) = &opening
            {
                *may_apply.last_mut()? = shared.answers(true, Unknown::Yes, self.reports)?;
            } else {
                may_apply.push(whole);
            }
            last = opening;
        }
        Conjunction::one_of(may_apply).into_dpu_predicate(0).ok().map(AnyMayApply)
    }

    /// Compiles arms of rules for any state, unless the same are among the `compiled` ones.
    fn any_state(&self, numbers: &[usize], compiled: &mut Vec<Arc<AnyStateArms>>) -> Arc<AnyStateArms> {
        let state = Specialise { path: self.path, reports: self.reports };
        let arms = numbers.iter().filter_map(|number| self.pack.arms.get(*number));
        let guards = arms.flat_map(|arm| arm_guards(arm, &self.pack.gates));
        let of_path = guards.filter(|guard| guard.reads.facts.iter().any(|fact| fact.id == State::path));
        let source = (numbers.to_vec(), of_path.map(|guard| state.expr(&guard.expr)).collect());
        if let Some(same) = compiled.iter().find(|arms| arms.source == source) {
            return Arc::clone(same);
        }
        let mut timed = Timed::default();
        self.timed(numbers, &mut timed);
        let arms =
            Arc::new(AnyStateArms { steps: self.arms(numbers), may_apply: self.any_may_apply(numbers), timed, source });
        compiled.push(Arc::clone(&arms));
        arms
    }
}

impl PreparedState {
    pub(crate) fn of(
        state: &DeclaredState,
        pack: &Pack,
        timed_reports: &[Timed],
        compiled: &mut Vec<Arc<AnyStateArms>>,
    ) -> Self {
        let in_state = Preparing { path: Some(&state.path), pack, reports: &pack.reports, timed_reports };
        let own = Preparing { path: state.path_of_host(), ..in_state };
        let any = in_state.any_state(&state.any_arms, compiled);
        let mut timed = any.timed.clone();
        own.timed(&state.arms, &mut timed);
        // Discovery images get their work when their host is evaluated.
        own.timed_guards(pack.views.scout.iter().map(|view| &view.guard), &mut timed);
        Self { any, steps: own.arms(&state.arms), timed }
    }
}

/// One arm with its conditions.
#[derive(Debug)]
pub(crate) struct PreparedArm {
    /// Number of the arm.
    pub(crate) number: usize,
    /// Its conditions, including that some DPU matches its selection.
    conditions: Conjunction,
    pub(crate) outcome: ArmOutcome,
}

/// What happens if the arm applies.
#[derive(Debug)]
pub(crate) enum ArmOutcome {
    Stays,
    Moves,
    /// Continues if the gate's condition holds.
    Gate(usize, Conjunction),
}

impl PreparedArm {
    #[inline]
    pub(crate) fn applies(&self, env: &Env<'_>) -> Evaluated<bool> {
        self.conditions.hold(env)
    }
}

/// Whether one of several arms applies, or may apply because facts are unknown, as one closure.
pub(crate) struct AnyMayApply(Predicate);

impl std::fmt::Debug for AnyMayApply {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("AnyMayApply")
    }
}

impl AnyMayApply {
    #[inline]
    pub(crate) fn to(&self, env: &Env<'_>) -> bool {
        (self.0)(env.host, env.dpu(0))
    }
}
