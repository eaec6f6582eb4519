//! Resolves declared arms: their targets, gates, counters and notes.

use std::sync::Arc;

use super::{resolved::Calls, resolver::Resolver, splice::Mark};
use crate::{
    ir::{
        diagnostic::Place,
        guard::{Guard, Polarity},
        pack::{Arm, Pack, Retained, Verb},
    },
    lang::declare::{ArmDecl, Block, BlockKind, Named, Use, VerbDecl},
};

/// How deep blocks of steps may be nested.
const STEPS_DEPTH: usize = 4;

impl Resolver<'_> {
    pub(super) fn kept<'d>(&mut self, declared: impl Iterator<Item = (&'d Arc<str>, &'d Vec<Use>)>) -> Vec<Retained> {
        let declared = declared.collect::<Vec<_>>();
        let mut kept = Vec::new();
        for (name, within) in declared {
            kept.push(Retained {
                name: name.clone(),
                within: self.prefixes(within),
                until: Vec::new(),
                for_good: false,
            });
        }
        kept
    }

    pub(super) fn state_number(&mut self, used: &Use) -> Option<usize> {
        let number = self.names.states.get(&used.name).copied();
        if number.is_none() {
            let known = self.names.states.keys().map(|state| &**state).collect::<Vec<_>>();
            self.diagnostics.unknown("unknown-state", &used.place, "state", &used.name, known);
        }
        number
    }

    /// Builds a block's arms, including those of its steps, and returns their numbers.
    pub(super) fn arms(&mut self, block: &Block, blocks: &[Block], rules: &mut Pack) -> Vec<usize> {
        let dpu_bound = matches!(&block.kind, BlockKind::State(state) if state.of_dpu && !state.barrier);
        let rule = matches!(block.kind, BlockKind::Any(_)).then_some(&block.name);
        let mut arms = Vec::new();
        self.expand(block, blocks, rules, 0, &mut arms);
        let mut numbers = Vec::new();
        for mut arm in arms {
            arm.rule = rule.cloned();
            self.check_binding(&arm, dpu_bound, rules);
            self.check_move(&arm, block, blocks);
            rules.arms.push(arm);
            numbers.push(rules.arms.len() - 1);
        }
        numbers
    }

    fn expand(&mut self, block: &Block, blocks: &[Block], rules: &Pack, depth: usize, arms: &mut Vec<Arm>) {
        for decl in &block.arms {
            if !self.budget.take(1, self.diagnostics) {
                return;
            }
            self.check_modifiers(decl);
            let inserted = match &decl.verb {
                VerbDecl::Steps(steps) => self.arms_of_steps(steps, blocks, rules, depth),
                VerbDecl::SiteSteps { place, offers, only_requests } => {
                    self.splice(&Mark { place, offers, only_requests: *only_requests }, blocks, rules)
                }
                VerbDecl::Withholdings => self.withholding_arms(),
                _ => {
                    arms.extend(self.arm(decl, rules));
                    continue;
                }
            };
            // The conditions of the line apply to each arm that it inserts.
            let conditions = self.conditions(decl);
            let parts = conditions.iter().map(|(guard, _)| guard.expr.size()).sum::<usize>();
            for mut arm in inserted {
                if !self.budget.take(parts, self.diagnostics) {
                    return;
                }
                arm.conditions.splice(0..0, conditions.iter().cloned());
                arms.push(arm);
            }
        }
    }

    /// Returns the arms of a block of steps, which is used at this depth.
    pub(super) fn arms_of_steps(&mut self, steps: &Use, blocks: &[Block], rules: &Pack, depth: usize) -> Vec<Arm> {
        let mut arms = Vec::new();
        let Some(block) = self.block_of_steps(steps, blocks) else { return arms };
        if depth >= STEPS_DEPTH {
            let message = "steps use each other too deeply";
            self.diagnostics.error("recursion", &steps.place, message, "write the arms out");
            return arms;
        }
        self.expand(block, blocks, rules, depth + 1, &mut arms);
        arms
    }

    pub(super) fn block_of_steps<'b>(&mut self, steps: &Use, blocks: &'b [Block]) -> Option<&'b Block> {
        let all = blocks.iter().filter(|block| matches!(block.kind, BlockKind::Steps));
        let found = all.clone().find(|block| block.name == steps.name);
        if found.is_none() {
            self.diagnostics.unknown(
                "unknown-steps",
                &steps.place,
                "steps",
                &steps.name,
                all.map(|block| &*block.name),
            );
        }
        found
    }

    /// Returns an arm for each `withhold` line. It is an error, because an instance that has come too early needs a person.
    fn withholding_arms(&self) -> Vec<Arm> {
        let arm = |(reason, guard): &(Arc<str>, Guard)| Arm {
            conditions: vec![(guard.clone(), Polarity::When)],
            ..Arm::new(guard.place.clone(), Verb::Fail(reason.clone()))
        };
        self.withholdings.iter().map(arm).collect()
    }

    fn conditions(&mut self, decl: &ArmDecl) -> Vec<(Guard, Polarity)> {
        let conditions = decl.conditions.iter();
        // A condition with errors still counts, otherwise the arm would seem unconditional.
        conditions
            .map(|(guard, polarity)| (self.guard(guard).unwrap_or_else(|| self.placeholder(guard)), *polarity))
            .collect()
    }

    /// A guard with two parameters needs a DPU.
    fn check_binding(&mut self, arm: &Arm, dpu_bound: bool, rules: &Pack) {
        if dpu_bound {
            return;
        }
        let gate = match &arm.verb {
            Verb::Pass { gate, .. } => rules.gates.get(*gate).filter(|gate| gate.guard.of_dpu).map(|_| &arm.place),
            _ => None,
        };
        let condition = arm.conditions.iter().find(|(guard, _)| guard.of_dpu).map(|(guard, _)| &guard.place);
        if let Some(place) = gate.or(condition) {
            let message = "this guard takes a DPU, and there is none here";
            let hint = "write `|h| h.dpus.all(|d| …)`, or use it in a `dpu_state` that is not a barrier";
            self.diagnostics.error("type", place, message, hint);
        }
    }

    fn arm(&mut self, decl: &ArmDecl, rules: &Pack) -> Option<Arm> {
        let verb = self.verb(decl, rules);
        let conditions = self.conditions(decl);
        let select = decl.select.as_ref().and_then(|(guard, which)| Some((self.dpu_guard(guard)?, *which)));
        let split = decl.split.as_ref().and_then(|(guard, others)| {
            let others = others.as_ref().and_then(|others| self.state_number(others));
            Some((self.dpu_guard(guard)?, others))
        });
        let Calls { actions, computed } = self.calls(&decl.actions, rules);
        for counter in decl.counts.iter().chain(&decl.resets) {
            if !self.names.counters.contains_key(&counter.name) {
                let known = self.names.counters.keys().map(|name| &**name).collect::<Vec<_>>();
                self.diagnostics.unknown("unknown-counter", &counter.place, "counter", &counter.name, known);
            }
        }
        for note in &decl.notes {
            self.check_note(note);
        }
        if let Some(cause) = &decl.cause
            && !self.names.causes.contains_key(&cause.name)
        {
            let known = self.names.causes.keys().map(|name| &**name).collect::<Vec<_>>();
            self.diagnostics.unknown("unknown-cause", &cause.place, "failure cause", &cause.name, known);
        }
        Some(Arm {
            place: decl.place.clone(),
            rule: None,
            verb: verb?,
            conditions,
            select,
            split,
            actions,
            computed,
            resets: decl.resets.iter().map(|counter| counter.name.clone()).collect(),
            counts: decl.counts.iter().map(|counter| counter.name.clone()).collect(),
            notes: decl.notes.iter().map(|note| (note.name.clone(), note.value.clone())).collect(),
            cause: decl.cause.as_ref().map(|cause| cause.name.clone()),
            clears_failure: decl.clears_failure.is_some(),
            may_interrupt: decl.may_interrupt.as_ref().map(|why| why.name.clone()),
            may_retire: decl.may_retire.as_ref().map(|why| why.name.clone()),
            step: None,
        })
    }

    fn dpu_guard(&mut self, decl: &crate::lang::declare::GuardDecl) -> Option<crate::ir::guard::Guard> {
        let guard = self.guard(decl)?;
        if !guard.of_dpu {
            self.diagnostics.error(
                "type",
                &decl.place,
                "this guard selects DPUs and has to take one",
                "write `|h, d| …`",
            );
            return None;
        }
        Some(guard)
    }

    fn verb(&mut self, decl: &ArmDecl, rules: &Pack) -> Option<Verb> {
        if decl.or_fail && !matches!(decl.verb, VerbDecl::Pass(_)) {
            self.diagnostics.error("misplaced-verb", &decl.place, "`or_fail` is for `pass`", "use `fail` instead");
        }
        Some(match &decl.verb {
            VerbDecl::Go(to) => Verb::Go(self.state_number(to)?),
            VerbDecl::HostGo(to) => Verb::HostGo(self.state_number(to)?),
            VerbDecl::Pass(gate) => match self.names.gates.get(&gate.name) {
                Some(number) if rules.gates.len() > *number => Verb::Pass { gate: *number, or_fail: decl.or_fail },
                _ => {
                    let known = self.names.gates.keys().map(|name| &**name).collect::<Vec<_>>();
                    self.diagnostics.unknown("unknown-gate", &gate.place, "gate", &gate.name, known);
                    return None;
                }
            },
            VerbDecl::Wait(reason) => Verb::Wait(self.reason(reason, &decl.place)),
            VerbDecl::Fail(reason) => Verb::Fail(self.reason(reason, &decl.place)),
            VerbDecl::Delete => Verb::Delete,
            VerbDecl::Steps(_) | VerbDecl::SiteSteps { .. } | VerbDecl::Withholdings => return None,
        })
    }

    pub(super) fn reason(&mut self, reason: &str, place: &Place) -> Arc<str> {
        if reason.trim().is_empty() {
            self.diagnostics.error(
                "no-reason",
                place,
                "the reason is empty",
                "say what the host waits for, or what is wrong",
            );
        }
        reason.into()
    }

    fn check_note(&mut self, note: &Named<String>) {
        match self.names.notes.get(&note.name) {
            Some(values) => {
                if !note.value.is_empty() && !values.iter().any(|value| **value == *note.value) {
                    let known = values.iter().map(|value| &**value).collect::<Vec<_>>();
                    self.diagnostics.unknown("unknown-word", &note.place, "value", &note.value, known);
                }
            }
            None => {
                let known = self.names.notes.keys().map(|name| &**name).collect::<Vec<_>>();
                self.diagnostics.unknown("unknown-note", &note.place, "note", &note.name, known);
            }
        }
    }
}
