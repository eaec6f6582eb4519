//! Finds a site's steps that can never act or never end, and its `withhold` lines that can never apply.
//!
//! A line is reported only if no host at all comes to its arms, so a report is certain. Finding none proves nothing.

use super::{behaviour::Behaviour, effect::Effect, encode::Subject, health::sources, logic::Logic, solver::Solver};
use crate::{
    eval::RuleSet,
    ir::{
        diagnostic::{Diagnostic, Place},
        expr::Expr,
        operators::Op,
        site::{Role, SiteStep},
        snapshot::Host,
    },
};

/// The search ends after this much work, and then reports nothing.
const MAX_STEPS: u64 = 20_000_000;

/// Something that some host has to be able to do.
struct Expectation {
    /// The numbers of the arms, of which one is enough.
    arms: Vec<usize>,
    /// This is reported if no host comes to any of them.
    otherwise: Diagnostic,
}

impl RuleSet {
    /// Returns a diagnostic for each of the site's lines that has no effect on any host, and for each step that no host
    /// would leave.
    #[must_use]
    pub fn idle_lines(&self) -> Vec<Diagnostic> {
        let mut open = self.expectations();
        if open.is_empty() {
            return self.orders_after_power_off();
        }
        let unmet = Logic::ask(MAX_STEPS, |logic| {
            let sources = sources(&[self]);
            let subject = Subject { logic, pack: self, sources: &sources, reports_tag: 0 };
            for state in &self.states {
                let is_here = |arm: &usize| state.arms.contains(arm) || state.any_arms.contains(arm);
                if !open.iter().flat_map(|expected| &expected.arms).any(is_here) {
                    continue;
                }
                let behaviour = Behaviour::of(subject, state);
                let mut solver = Solver::new(logic);
                open.retain(|expected| {
                    let hosts =
                        logic.any(expected.arms.iter().map(|arm| behaviour.ends_at(*arm, &Effect::Allocatable)));
                    !solver.may_hold(&[hosts])
                });
            }
            open
        });
        let mut found = Vec::from_iter(unmet.into_iter().flatten().map(|expected| expected.otherwise));
        // A step that never begins does not end either.
        found.dedup_by(|later, first| later.place == first.place);
        found.extend(self.impossible_labels());
        found.extend(self.orders_after_power_off());
        found
    }

    /// Reports each step with a work order that has all the conditions of a power-off at its place.
    fn orders_after_power_off(&self) -> Vec<Diagnostic> {
        let mut found = Vec::new();
        for step in self.site.steps.iter().filter(|step| step.order.is_some()) {
            let own = conjuncts(&step.applies.expr);
            let mut turning_off = self.site.steps.iter().filter(|other| other.turns_off && other.at == step.at);
            let comes_first = |other: &&SiteStep| conjuncts(&other.applies.expr).iter().all(|part| own.contains(part));
            found.extend(turning_off.find(comes_first).map(|other| Diagnostic {
                place: step.place.clone(),
                check: "idle-line",
                message: format!("step `{}` is only for hosts that `{}` turns off first", step.name, other.name),
                hint: "no step runs while its host is off, so page from Prometheus, whose shipped alerts include HostsLeak".to_owned(),
            }));
        }
        found
    }

    /// Reports each condition that looks for a label without its `=`, which no host has.
    fn impossible_labels(&self) -> Vec<Diagnostic> {
        let of_steps = self.site.steps.iter().map(|step| &step.applies);
        let mut found = Vec::new();
        for guard in of_steps.chain(self.site.withholdings.iter().map(|(_, guard)| guard)) {
            guard.expr.walk(&mut |part| {
                let (Expr::Apply(Op::Contains, _), [Expr::Fact(list), Expr::Text(label)]) = (part, part.children())
                else {
                    return;
                };
                if list.fact.id == Host::labels && !label.contains('=') {
                    found.push(Diagnostic {
                        place: guard.place.clone(),
                        check: "idle-line",
                        message: format!("no host has the label `{label}`"),
                        hint: format!("a label has a key and a value: write \"{label}=yes\""),
                    });
                }
            });
        }
        found
    }

    fn expectations(&self) -> Vec<Expectation> {
        let mut all = Vec::new();
        for step in self.site.steps.iter().filter(|step| step.is_lintable) {
            let message = format!("step `{}` can never act at `{}`", step.name, step.at);
            let hint = "no host there meets its conditions, or none of those can get what it asks for: \
                        docs/site-rules.md says which hosts come to each place";
            all.push(expectation(self.arms_of_step(step, &[Role::Begins, Role::Asks]), &step.place, message, hint));
            if step.limit.is_some() {
                let message = format!("no host would ever pass step `{}`", step.name);
                let hint = "give it a condition that can change at its place, a work order, or `.passes_at_limit()`";
                all.push(expectation(self.arms_of_step(step, &[Role::Ends]), &step.place, message, hint));
            }
        }
        for (reason, guard) in self.site.withholdings.iter().filter(|(_, guard)| guard.lintable) {
            let arms = self.arms.iter().enumerate().filter(|(_, arm)| arm.place == guard.place);
            let message = format!("withhold(\"{reason}\") can never apply");
            let hint = "no free host meets its condition, or an earlier line withholds all that do";
            all.push(expectation(arms.map(|(number, _)| number).collect(), &guard.place, message, hint));
        }
        all
    }

    fn arms_of_step(&self, step: &SiteStep, roles: &[Role]) -> Vec<usize> {
        let own =
            self.arms.iter().enumerate().filter(|(_, arm)| {
                arm.step.as_ref().is_some_and(|tag| tag.name == step.name && roles.contains(&tag.role))
            });
        own.map(|(number, _)| number).collect()
    }
}

/// Returns the conditions that all have to hold for an expression.
fn conjuncts(expr: &Expr) -> Vec<&Expr> {
    match expr {
        Expr::Apply(Op::And, _) => expr.children().iter().flat_map(conjuncts).collect(),
        Expr::Bool(true) => Vec::new(),
        _ => vec![expr],
    }
}

fn expectation(arms: Vec<usize>, place: &Place, message: String, hint: &str) -> Expectation {
    Expectation {
        arms,
        otherwise: Diagnostic { place: place.clone(), check: "idle-line", message, hint: hint.to_owned() },
    }
}
