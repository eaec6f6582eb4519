//! Finds the alerts that hosts no longer get after an edit of a site's functions or values.

use std::{collections::BTreeSet, sync::Arc};

use super::{
    encode::{Encoder, Hosts, Subject},
    health::sources,
    logic::Logic,
    solver::Solver,
    term::UNBOUND,
};
use crate::{
    eval::RuleSet,
    ir::{
        expr::{Expr, Quantifier},
        guard::Guard,
        health::Source,
        operators::Op,
        purpose::Purpose,
        snapshot::HealthAlert,
    },
};

/// The search ends after this much work.
const MAX_STEPS: u64 = 5_000_000;
/// No condition names a part so.
const ANY_PART: &str = "\u{0}";

/// Says in a line for each alert which hosts have it under `old`, and not under `new`. Both have the same shipped rules.
///
/// A site that ignores one sensor takes every alert about parts away for a part of that name. That is said once and
/// without the alerts, so that it differs from a condition which ignores a leak whatever its detector is called.
#[must_use]
pub fn lost_alerts(old: &RuleSet, new: &RuleSet) -> Vec<String> {
    let pairs = raised(old).zip(raised(new));
    let changed = Vec::from_iter(pairs.filter(|((was, before), (is, after))| was == is && before != after));
    let Some(state) = new.first_state_for(Purpose::Free).and_then(|path| new.state(path)) else { return Vec::new() };
    if changed.is_empty() {
        return Vec::new();
    }
    let lines = Logic::ask(MAX_STEPS, |logic| {
        let sources = sources(&[new]);
        let encoder =
            Encoder::new(Subject { logic, pack: new, sources: &sources, reports_tag: 0 }, state, Hosts::InState);
        let holds = |expr: &Expr| encoder.truth(expr, UNBOUND).yes;
        let mut solver = Solver::new(logic);
        let mut lines = BTreeSet::new();
        for ((alert, before), (_, after)) in &changed {
            let probe = &alert.id;
            if !solver.may_hold(&[holds(&before.expr), !holds(&after.expr)]) {
                continue;
            }
            lines.insert(if !solver.may_hold(&[holds(&after.expr)]) {
                format!("alert {probe} can no longer be raised on any host")
            } else if solver.may_hold(&[holds(&for_any_part(&before.expr)), !holds(&for_any_part(&after.expr))]) {
                format!("alert {probe} can no longer be raised on some hosts that get it now")
            } else {
                "the parts that your conditions name raise no alert any more".to_owned()
            });
        }
        Vec::from_iter(lines)
    });
    lines.unwrap_or_else(|| vec!["it is undecided which alerts can no longer be raised".to_owned()])
}

/// Returns the alerts that the rules raise themselves, with their conditions.
fn raised(rules: &RuleSet) -> impl Iterator<Item = (&HealthAlert, &Guard)> {
    let report = rules.views.judged_by.and_then(|number| rules.reports.reports.get(number));
    report.into_iter().flat_map(|report| &report.parts).filter_map(|part| match (&part.source, &part.when) {
        (Source::Alert(alert), Some(when)) => Some((alert, when)),
        _ => None,
    })
}

/// Returns the condition for hosts whose lists have no member that it names.
fn for_any_part(expr: &Expr) -> Expr {
    match (expr, expr.children()) {
        (Expr::Each(Quantifier::Any, ..), [body, list]) => {
            Expr::apply(Op::And, [Expr::apply(Op::IsEmpty, [list.clone()]).not(), for_any_part(body)])
        }
        (Expr::Each(..), [_, _]) => expr.clone(),
        (Expr::Item(_), _) => Expr::Text(Arc::from(ANY_PART)),
        _ => expr.map(for_any_part),
    }
}
