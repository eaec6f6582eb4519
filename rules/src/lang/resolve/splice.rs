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
//! passes   its work is done, or its time is up      phase Passed
//! orders   phase Begun                              gives the work order; phase Ordered
//! holds    it has begun                             waits, and gives a failed order again
//! ```

use std::{collections::BTreeMap, sync::Arc};

use super::{
    resolved::{Calls, Step, Waiting, Work},
    resolver::Resolver,
};
use crate::{
    ir::{
        decision::{Action, OnFailure},
        expr::{Expr, Owner, Record},
        guard::{Guard, Polarity},
        health::{Part, Source},
        operators::Op,
        pack::{Arm, Pack, Verb},
        site::{OfStep, Phase, Role, STEP_OVERDUE},
        snapshot::HealthAlert,
    },
    lang::declare::{Block, Named, Use},
};

impl Resolver<'_> {
    /// Returns the arms of all steps at a mark of their place.
    pub(super) fn splice(&mut self, place: &Use, offers: &[Named<Use>], blocks: &[Block], rules: &Pack) -> Vec<Arm> {
        if !rules.site.examples.contains_key(&place.name) {
            let known = rules.site.examples.keys().map(|name| &**name);
            self.diagnostics.unknown("unknown-place", &place.place, "place", &place.name, known);
        }
        let all = Arc::clone(&self.steps);
        let steps = || all.iter().filter(|step| step.at == place.name);
        // A step that holds the host must not hide that a later one has ended.
        let mut arms: Vec<Arm> = steps().filter_map(Step::ending).collect();
        for step in steps() {
            match &step.work {
                Work::Waits(waiting) => arms.extend(step.waiting(waiting)),
                Work::Counts(counter) => arms.push(step.counting(counter)),
                Work::Asks { what, times, reason } => {
                    let Some(offer) = offers.iter().find(|offer| offer.name == *what) else { continue };
                    let offered = self.arms_of_steps(&offer.value, blocks, rules, 0);
                    arms.extend(offered.into_iter().map(|arm| step.asking(arm, *times, reason.as_ref())));
                }
            }
        }
        arms
    }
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
        let age = Expr::apply(Op::OrElse, [self.read(Record::Age), Expr::Int(0)]);
        Expr::apply(Op::GreaterEqual, [age, Expr::Int(limit)])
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
    fn noting(&self, phase: Option<Phase>, reason: Arc<str>, conditions: Vec<(Guard, Polarity)>) -> Arm {
        let line =
            Action { name: self.record.clone(), args: BTreeMap::new(), dpus: Vec::new(), on_failure: OnFailure::Stay };
        Arm {
            actions: vec![line],
            resets: vec![self.record.clone()],
            counts: vec![self.record.clone(); phase.map_or(0, |phase| phase as usize)],
            ..self.arm(Role::Notes, reason, conditions)
        }
    }

    /// Returns the condition that no service can be at the step's work, if that work interrupts or destroys.
    fn no_harm_is_ordered(&self) -> Option<(Guard, Polarity)> {
        let Work::Waits(Waiting { orders_harm: true, order: Some(calls), .. }) = &self.work else { return None };
        let order = calls.actions.first()?;
        Some(self.condition(Expr::Record(Owner::Host, Record::Running, order.name.clone()).not()))
    }

    fn counting(&self, counter: &Arc<str>) -> Arm {
        let is_due =
            vec![self.condition(self.has_reached(Phase::Passed).not()), (self.applies.clone(), Polarity::When)];
        let mut arm = self.noting(Some(Phase::Passed), format!("Step `{}` has counted", self.name).into(), is_due);
        arm.counts.push(counter.clone());
        arm
    }

    fn ending(&self) -> Option<Arm> {
        if *self.applies.expr == Expr::Bool(true) {
            return None;
        }
        let has_begun = match self.work {
            _ if self.repeats => self.has_reached(Phase::Begun),
            Work::Waits(_) => self.is_running(),
            Work::Asks { .. } | Work::Counts(_) => return None,
        };
        let mut conditions = vec![self.condition(has_begun), (self.applies.clone(), Polarity::Unless)];
        conditions.extend(self.no_harm_is_ordered());
        Some(self.noting(None, format!("Step `{}` has ended", self.name).into(), conditions))
    }

    fn waiting(&self, waiting: &Waiting) -> Vec<Arm> {
        let reason = || waiting.reason.clone();
        // The journal's lines count only in the state in which they were written.
        let has_no_clock = Expr::apply(Op::Or, [self.has_reached(Phase::Begun).not(), self.read(Record::Done).not()]);
        let is_new = Expr::apply(Op::And, [self.has_reached(Phase::Passed).not(), has_no_clock]);
        let begins = vec![self.condition(is_new), (self.applies.clone(), Polarity::When)];
        let mut arms = vec![self.noting(Some(Phase::Begun), reason(), begins)];

        let passing = |how: Expr| {
            let mut conditions = vec![self.condition(Expr::apply(Op::And, [self.is_running(), how]))];
            conditions.extend(self.no_harm_is_ordered());
            self.noting(Some(Phase::Passed), format!("Step `{}` has passed", self.name).into(), conditions)
        };
        arms.extend(waiting.lasting_condition.iter().map(|guard| passing(guard.condition(Polarity::When))));
        if waiting.passes_at_limit {
            arms.push(passing(self.is_late(waiting.limit)));
        }
        if let Some(calls) = &waiting.order
            && let Some(order) = calls.actions.first()
        {
            // The journal can still have an earlier order of that name, which counts only until this step's is given.
            let is_done = Expr::Record(Owner::Host, Record::Done, order.name.clone());
            let is_done = Expr::apply(Op::And, [self.has_reached(Phase::Ordered), is_done]);
            if !waiting.has_condition {
                arms.push(passing(is_done.clone()));
            }
            let ordering = |role, when: Expr| {
                let Calls { actions, computed } = calls.clone();
                let conditions = vec![self.condition(Expr::apply(Op::And, [self.is_running(), when]))];
                Arm { actions, computed, ..self.arm(role, reason(), conditions) }
            };
            let first = ordering(Role::Orders, self.has_reached(Phase::Ordered).not());
            arms.push(Arm { counts: vec![self.record.clone()], ..first });
            arms.push(ordering(Role::Acts, is_done.not()));
        }
        if waiting.order.is_none() || waiting.has_condition {
            arms.push(self.arm(Role::Acts, reason(), vec![self.condition(self.is_running())]));
        }
        arms
    }

    /// Returns an arm that the mark offers, for the hosts for which this step may still ask.
    fn asking(&self, mut arm: Arm, times: i64, reason: Option<&Arc<str>>) -> Arm {
        let may_ask = Expr::apply(Op::Less, [self.read(Record::Counter), Expr::Int(times)]);
        arm.conditions.splice(0..0, [self.condition(may_ask), (self.applies.clone(), Polarity::When)]);
        if let (Verb::Wait(shown), Some(reason)) = (&mut arm.verb, reason) {
            shown.clone_from(reason);
        }
        if !matches!(arm.verb, Verb::Fail(_)) {
            arm.counts.push(self.record.clone());
        }
        Arm { place: self.place.clone(), step: self.tag(Role::Acts), ..arm }
    }

    /// Returns the alert of the step for when it is past its limit, unless it passes then.
    pub(super) fn overdue_alert(&self) -> Option<Part> {
        let Work::Waits(waiting @ Waiting { passes_at_limit: false, .. }) = &self.work else { return None };
        let alert = HealthAlert {
            id: STEP_OVERDUE.to_owned(),
            target: Some(self.name.to_string()),
            message: format!("A step is past its time limit: {}", waiting.reason),
            ..HealthAlert::default()
        };
        let (when, _) = self.condition(Expr::apply(Op::And, [self.is_running(), self.is_late(waiting.limit)]));
        Some(Part::raising(Source::Alert(alert), when))
    }
}
