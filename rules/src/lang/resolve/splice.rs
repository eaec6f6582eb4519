//! Turns a site's steps into arms, which stand where a state marks their place.
//!
//! **Invariant.** These arms only keep a host where it is, or are arms that the mark offers. So when a step has passed,
//! the state goes on with all its own arms.
//!
//! A step that waits has these arms, of which the first that applies decides:
//!
//! ```text
//! ends     it has begun, and no longer applies      phase 0, so it can begin anew
//! begins   it applies, and has not begun here       phase Begun; its clock starts
//! passed   an operator has passed it                phase Passed
//! refused  its order is refused                     the mark's `on_refusal`, or else it waits
//! passes   its work is done, or its time is up      phase Passed
//! orders   phase Begun                              gives the work order; phase Ordered
//! holds    it has begun                             waits, and gives a failed order again
//! ```
//!
//! A step with `.every` has no phase Passed. It notes the time of its run instead, and applies when that is long enough ago.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    resolved::{Calls, Step, Waiting, Work},
    resolver::Resolver,
};
use crate::{
    ir::{
        decision::{Action, Argument, OnFailure},
        expr::{Expr, FactRef, Owner, Record},
        guard::{Guard, Polarity},
        health::{Part, Source},
        operators::Op,
        pack::{Arm, Pack, Verb},
        site::{ON_REFUSAL, OfStep, Phase, RAN, Role, STEP_OVERDUE, STEP_REFUSED},
        snapshot::{FactId, HealthAlert, Host, fact_by_id},
    },
    lang::declare::{Block, Named, Use},
};

/// The line of a state at which the steps of a place stand.
pub(super) struct Mark<'d> {
    pub(super) place: &'d Use,
    pub(super) offers: &'d [Named<Use>],
    /// Only the steps that ask for one of the offers stand here.
    pub(super) only_requests: bool,
}

impl Mark<'_> {
    fn offer(&self, name: &str) -> Option<&Use> {
        self.offers.iter().find(|offer| *offer.name == *name).map(|offer| &offer.value)
    }

    fn has(&self, step: &Step) -> bool {
        let is_offered = matches!(&step.work, Work::Asks { what, .. } if self.offer(what).is_some());
        step.at == self.place.name && (is_offered || !self.only_requests)
    }
}

impl Resolver<'_> {
    /// Returns the arms of all steps at a mark of their place.
    pub(super) fn splice(&mut self, mark: &Mark<'_>, blocks: &[Block], rules: &Pack) -> Vec<Arm> {
        let place = mark.place;
        if !rules.site.examples.contains_key(&place.name) {
            let known = rules.site.examples.keys().map(|name| &**name);
            self.diagnostics.unknown("unknown-place", &place.place, "place", &place.name, known);
        }
        let all = Arc::clone(&self.steps);
        let steps = || all.iter().filter(|step| mark.has(step));
        let mut offered = |name: &str| match mark.offer(name) {
            Some(block) => self.arms_of_steps(block, blocks, rules, 0),
            None => Vec::new(),
        };
        // A step that holds the host must neither hide that a later one has ended, nor keep its clock from starting.
        let mut arms: Vec<Arm> = steps().filter_map(Step::ending).collect();
        arms.extend(steps().filter_map(Step::starting_clock));
        let (first, others): (Vec<_>, Vec<_>) = steps().partition(|step| step.counts_each_arrival);
        for step in first.into_iter().chain(others) {
            match &step.work {
                Work::Waits(waiting) => arms.extend(step.waiting(waiting, offered(ON_REFUSAL))),
                Work::Counts(counter) => arms.push(step.counting(counter)),
                Work::Asks { what, times, reason } => {
                    arms.extend(offered(what).into_iter().map(|arm| step.asking(arm, *times, reason.as_ref())));
                }
            }
        }
        arms
    }
}

/// Returns the condition that a list among the host's facts has this text.
fn lists(fact: FactId, text: &Arc<str>) -> Expr {
    let Some(fact) = fact_by_id(fact) else { return Expr::Bool(false) };
    Expr::apply(Op::Contains, [Expr::Fact(FactRef { fact, depth: 0 }), Expr::Text(text.clone())])
}

fn is_older(record: Expr, seconds: i64) -> Expr {
    Expr::apply(Op::GreaterEqual, [Expr::apply(Op::OrElse, [record, Expr::Int(0)]), Expr::Int(seconds)])
}

fn plain_action(name: Arc<str>) -> Action {
    Action { name, args: BTreeMap::new(), dpus: Vec::new(), on_failure: OnFailure::Stay }
}

impl Step {
    fn read(&self, record: Record) -> Expr {
        Expr::Record(Owner::Host, record, self.record.clone())
    }

    fn counter_is_at_least(&self, value: i64) -> Expr {
        Expr::apply(Op::GreaterEqual, [self.read(Record::Counter), Expr::Int(value)])
    }

    fn has_reached(&self, phase: Phase) -> Expr {
        self.counter_is_at_least(phase as i64)
    }

    fn is_running(&self) -> Expr {
        let running = Phase::RUNNING;
        Expr::apply(Op::And, [self.counter_is_at_least(running.start), self.counter_is_at_least(running.end).not()])
    }

    fn is_late(&self, limit: i64) -> Expr {
        is_older(self.read(Record::Age), limit)
    }

    /// Returns the work order that the step gives.
    pub(super) fn order(&self) -> Option<&Action> {
        let Work::Waits(Waiting { order: Some(calls), .. }) = &self.work else { return None };
        calls.actions.first()
    }

    fn is_refused(&self, order: &Action) -> Expr {
        let is_refused = lists(Host::refused_orders, &order.name);
        Expr::apply(Op::And, [self.is_running(), self.has_reached(Phase::Ordered), is_refused])
    }

    /// Returns the action that notes the time of a run, if the step has a period.
    fn noting_run(&self) -> Option<Action> {
        self.every.map(|_| plain_action(format!("{}{RAN}", self.record).into()))
    }

    /// Returns the guard for the hosts that the step is for, and whose period is over.
    fn is_due(&self) -> Guard {
        let (Some(period), Some(run)) = (self.every, self.noting_run()) else { return self.applies.clone() };
        let is_over = is_older(Expr::Record(Owner::Host, Record::Age, run.name), period);
        let expr = Expr::apply(Op::And, [is_over, self.applies.condition(Polarity::When)]);
        Guard::made(&self.place, format!("the period of step `{}`", self.name), expr)
    }

    fn condition(&self, expr: Expr) -> (Guard, Polarity) {
        (Guard::made(&self.place, format!("the progress of step `{}`", self.name), expr), Polarity::When)
    }

    fn tag(&self, role: Role) -> Option<OfStep> {
        Some(OfStep { name: self.name.clone(), at: self.at.clone(), role })
    }

    fn arm(&self, role: Role, reason: Arc<str>, conditions: Vec<(Guard, Polarity)>) -> Arm {
        Arm { conditions, step: self.tag(role), ..Arm::new(self.place.clone(), Verb::Wait(reason)) }
    }

    /// Returns an arm that sets the step's counter, and writes a line to the journal, whose age is the step's clock.
    fn noting(&self, role: Role, phase: Option<Phase>, reason: Arc<str>, conditions: Vec<(Guard, Polarity)>) -> Arm {
        Arm {
            actions: vec![plain_action(self.record.clone())],
            resets: vec![self.record.clone()],
            counts: vec![self.record.clone(); phase.map_or(0, |phase| phase as usize)],
            ..self.arm(role, reason, conditions)
        }
    }

    /// Returns an arm after which the step has run.
    fn finishing(&self, role: Role, reason: Arc<str>, conditions: Vec<(Guard, Polarity)>) -> Arm {
        let Some(run) = self.noting_run() else { return self.noting(role, Some(Phase::Passed), reason, conditions) };
        let mut arm = self.noting(role, None, reason, conditions);
        arm.actions.push(run);
        arm
    }

    /// Returns the condition that no service can be at the step's work, if that work interrupts or destroys.
    fn no_harm_is_ordered(&self) -> Option<(Guard, Polarity)> {
        let Work::Waits(Waiting { orders_harm: true, .. }) = &self.work else { return None };
        Some(self.condition(Expr::Record(Owner::Host, Record::Running, self.order()?.name.clone()).not()))
    }

    /// The first period begins when the step first applies to a host.
    fn starting_clock(&self) -> Option<Arm> {
        let run = self.noting_run()?;
        let has_no_clock = Expr::Record(Owner::Host, Record::Done, run.name.clone()).not();
        let conditions = vec![self.condition(has_no_clock), (self.applies.clone(), Polarity::When)];
        let reason = format!("The first period of step `{}` begins", self.name);
        Some(Arm { actions: vec![run], ..self.arm(Role::StartsClock, reason.into(), conditions) })
    }

    fn counting(&self, counter: &Arc<str>) -> Arm {
        let mut conditions = vec![(self.is_due(), Polarity::When)];
        if self.every.is_none() {
            conditions.insert(0, self.condition(self.has_reached(Phase::Passed).not()));
        }
        let mut arm = self.finishing(Role::Begins, format!("Step `{}` has counted", self.name).into(), conditions);
        arm.counts.push(counter.clone());
        arm
    }

    fn ending(&self) -> Option<Arm> {
        let is_due = self.is_due();
        if *is_due.expr == Expr::Bool(true) {
            return None;
        }
        let has_begun = match self.work {
            Work::Asks { .. } | Work::Counts(_) if self.every.is_some() => return None,
            _ if self.repeats => self.has_reached(Phase::Begun),
            Work::Waits(_) => self.is_running(),
            Work::Asks { .. } | Work::Counts(_) => return None,
        };
        let mut conditions = vec![self.condition(has_begun), (is_due, Polarity::Unless)];
        conditions.extend(self.no_harm_is_ordered());
        Some(self.noting(Role::Ends, None, format!("Step `{}` has ended", self.name).into(), conditions))
    }

    /// `on_refusal` has the arms that the mark offers for a refused order.
    fn waiting(&self, waiting: &Waiting, on_refusal: Vec<Arm>) -> Vec<Arm> {
        let reason = || waiting.reason.clone();
        // The journal's lines count only in the state in which they were written.
        let has_no_clock = Expr::apply(Op::Or, [self.has_reached(Phase::Begun).not(), self.read(Record::Done).not()]);
        let is_new = Expr::apply(Op::And, [self.has_reached(Phase::Passed).not(), has_no_clock]);
        let begins = vec![self.condition(is_new), (self.is_due(), Polarity::When)];
        let mut arms = vec![self.noting(Role::Begins, Some(Phase::Begun), reason(), begins)];

        let passing = |role, how: Expr| {
            let mut conditions = vec![self.condition(Expr::apply(Op::And, [self.is_running(), how]))];
            conditions.extend(self.no_harm_is_ordered());
            self.finishing(role, format!("Step `{}` has passed", self.name).into(), conditions)
        };
        arms.push(passing(Role::Answers, lists(Host::passed_steps, &self.name)));
        arms.extend(self.refused(on_refusal));
        arms.extend(waiting.lasting_condition.iter().map(|guard| passing(Role::Ends, guard.condition(Polarity::When))));
        if waiting.passes_at_limit {
            arms.push(passing(Role::Ends, self.is_late(waiting.limit)));
        }
        if let Some(calls) = &waiting.order
            && let Some(order) = calls.actions.first()
        {
            // The journal can still have an earlier order of that name, which counts only until this step's is given.
            let is_done = Expr::Record(Owner::Host, Record::Done, order.name.clone());
            let is_done = Expr::apply(Op::And, [self.has_reached(Phase::Ordered), is_done]);
            if !waiting.has_condition {
                arms.push(passing(Role::Ends, is_done.clone()));
            }
            let ordering = |role, when: Expr| {
                let Calls { actions, computed } = calls.clone();
                let conditions = vec![self.condition(Expr::apply(Op::And, [self.is_running(), when]))];
                Arm { actions, computed, ..self.arm(role, reason(), conditions) }
            };
            let first = ordering(Role::Orders, self.has_reached(Phase::Ordered).not());
            arms.push(Arm { counts: vec![self.record.clone()], ..first });
            arms.push(ordering(Role::Holds, is_done.not()));
        }
        if waiting.order.is_none() || waiting.has_condition {
            arms.push(self.arm(Role::Holds, reason(), vec![self.condition(self.is_running())]));
        }
        arms
    }

    /// Returns the arms for a host whose order is refused: those that the mark offers, and one that keeps all other hosts.
    fn refused(&self, offered: Vec<Arm>) -> Vec<Arm> {
        let Some(order) = self.order() else { return Vec::new() };
        let reason =
            format!("Step `{}` is refused: `sitectl host retry` asks again, and `host pass-step` goes on", self.name);
        let keeping = Arm::new(self.place.clone(), Verb::Wait(reason.into()));
        let for_refusal = |mut arm: Arm| {
            arm.conditions.insert(0, self.condition(self.is_refused(order)));
            Arm { place: self.place.clone(), step: self.tag(Role::Answers), ..arm }
        };
        offered.into_iter().chain([keeping]).map(for_refusal).collect()
    }

    /// Returns an arm that the mark offers, for the hosts for which this step may still ask.
    fn asking(&self, mut arm: Arm, times: i64, reason: Option<&Arc<str>>) -> Arm {
        arm.conditions.insert(0, (self.is_due(), Polarity::When));
        if let (Verb::Wait(shown), Some(reason)) = (&mut arm.verb, reason) {
            shown.clone_from(reason);
        }
        // An action that stores a reason, as a power-off does, names the step.
        for argument in arm.actions.iter_mut().filter_map(|action| action.args.get_mut("reason")) {
            *argument = Argument::Text(reason.cloned().unwrap_or_else(|| format!("step `{}`", self.name).into()));
        }
        let is_carried_out = !matches!(arm.verb, Verb::Fail(_));
        match self.noting_run() {
            Some(run) if is_carried_out => arm.actions.push(run),
            Some(_) => {}
            None => {
                let may_ask = Expr::apply(Op::Less, [self.read(Record::Counter), Expr::Int(times)]);
                arm.conditions.insert(0, self.condition(may_ask));
                if is_carried_out {
                    arm.counts.push(self.record.clone());
                }
            }
        }
        let may_interrupt = self.may_interrupt.clone().or(arm.may_interrupt);
        Arm { place: self.place.clone(), step: self.tag(Role::Asks), may_interrupt, ..arm }
    }

    /// Returns the step's alerts: for when its order is refused, and for when it is past its limit, unless it passes then.
    pub(super) fn alerts(&self) -> Vec<Part> {
        let Work::Waits(waiting) = &self.work else { return Vec::new() };
        let raising = |probe: &str, message: String, when: Expr| {
            let target = Some(self.name.to_string());
            let alert = HealthAlert { id: probe.to_owned(), target, message, ..HealthAlert::default() };
            Part::raising(Source::Alert(alert), self.condition(when).0)
        };
        let mut alerts = Vec::new();
        if let Some(order) = self.order() {
            let message = format!("`{}` is refused: {}", order.name, Host::refusal_mark(&order.name));
            alerts.push(raising(STEP_REFUSED, message, self.is_refused(order)));
        }
        if !waiting.passes_at_limit {
            let message = format!("A step is past its time limit: {}", waiting.reason);
            alerts.push(raising(
                STEP_OVERDUE,
                message,
                Expr::apply(Op::And, [self.is_running(), self.is_late(waiting.limit)]),
            ));
        }
        alerts
    }
}
