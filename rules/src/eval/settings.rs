//! What a site's settings make of a pack's guards, whatever the host. Limits and timeouts are constants from loading on,
//! and switches can be made constants here.

use std::{collections::BTreeSet, sync::Arc};

use crate::{
    eval::RuleSet,
    ir::{
        answer::GuardError,
        diagnostic::{Diagnostic, Place},
        expr::Expr,
        guard::Guard,
        operators::Op,
        pack::{Pack, arm_guards},
        snapshot::{Area, Site, Snapshot, Supplier, Value},
        specialise::Specialise,
    },
};

impl RuleSet {
    /// Returns these rules with each switch that `site` sets as a constant. [`crate::compare`] then tells what other
    /// switches change. The result has a hash of its own, and is not meant to be activated.
    #[must_use]
    pub fn with_switches(self, site: &Site) -> Self {
        let mut pack = self.pack;
        let host = Snapshot { site: site.clone(), ..Snapshot::default() };
        let reports = Arc::clone(&pack.reports);
        let folding = Specialise { path: None, reports: &reports };
        let fixed = |expr: &Expr| folding.expr(&with_constants(expr, &host));
        for guard in guards_mut(&mut pack) {
            guard.expr = Arc::new(fixed(&guard.expr));
        }
        for limit in pack.states.iter_mut().filter_map(|state| state.sla.as_mut()) {
            limit.expr = fixed(&limit.expr);
        }
        for fact in Site::FACTS.iter().filter(|fact| fact.supplier == Supplier::Site) {
            pack.hash += &format!(" {}", fact.value(&host, None));
        }
        Self::new(pack)
    }

    /// Returns the guards with a part that fails for every host that comes to it, such as a division by a limit of 0.
    #[must_use]
    pub fn failing_guards(&self) -> Vec<Diagnostic> {
        let folding = Specialise { path: None, reports: &self.reports };
        let mut found = BTreeSet::new();
        let mut examine = |place: &Place, text: &str, expr: &Expr| {
            folding.expr(expr).walk(&mut |part| {
                let Some(error) = certain_error(part) else { return };
                found.insert(Diagnostic {
                    place: place.clone(),
                    check: "must-fail",
                    message: format!("the guard `{text}` must fail: {error}"),
                    hint: "correct the limit or timeout that it computes with".to_owned(),
                });
            });
        };
        for guard in guards(self) {
            examine(&guard.place, &guard.text, &guard.expr);
        }
        for state in &self.states {
            if let Some(limit) = &state.sla {
                examine(&state.place, limit.text.as_deref().unwrap_or_default(), &limit.expr);
            }
        }
        found.into_iter().collect()
    }
}

fn certain_error(expr: &Expr) -> Option<GuardError> {
    let Expr::Apply(op, parts) = expr else { return None };
    if matches!((op, &**parts), (Op::Divide | Op::Remainder, [_, Expr::Int(0)])) {
        return Some(GuardError::DivisionByZero);
    }
    if !op.entry().can_fail {
        return None;
    }
    let operands: Vec<_> = parts.iter().map(Expr::constant).collect::<Option<_>>()?;
    (op.entry().apply)(&operands).err()
}

fn with_constants(expr: &Expr, host: &Snapshot) -> Expr {
    if let Expr::Fact(read) = expr
        && read.fact.supplier == Supplier::Site
        && read.fact.area == Site::NAME
    {
        match read.fact.value(host, None) {
            Value::Bool(is_on) => return Expr::Bool(is_on),
            Value::Text(word) => return Expr::Text(word.into()),
            _ => {}
        }
    }
    expr.map(|part| with_constants(part, host))
}

/// Returns all guards that are evaluated for hosts. [`guards_mut`] has to list the same.
fn guards(pack: &Pack) -> Vec<&Guard> {
    let mut all: Vec<_> = pack.arms.iter().flat_map(|arm| arm_guards(arm, &pack.gates)).collect();
    for part in pack.reports.reports.iter().flat_map(|report| &report.parts) {
        all.extend(&part.when);
        all.extend(&part.unclassified);
    }
    all.extend(&pack.no_sla_while);
    all.extend(pack.views.tenant.iter().map(|line| &line.guard));
    all.extend(pack.views.scout.iter().map(|line| &line.guard));
    all.extend(pack.views.boots.iter().map(|line| &line.guard));
    all.extend(pack.views.consoles.iter().map(|(_, guard)| guard));
    all.extend(&pack.views.infiniband_members);
    all
}

fn guards_mut(pack: &mut Pack) -> Vec<&mut Guard> {
    let mut all: Vec<_> = pack.gates.iter_mut().map(|gate| &mut gate.guard).collect();
    for arm in &mut pack.arms {
        all.extend(arm.conditions.iter_mut().map(|(guard, _)| guard));
        all.extend(arm.select.iter_mut().map(|(guard, _)| guard));
        all.extend(arm.split.iter_mut().map(|(guard, _)| guard));
    }
    for part in Arc::make_mut(&mut pack.reports).reports.iter_mut().flat_map(|report| &mut report.parts) {
        all.extend(&mut part.when);
        all.extend(&mut part.unclassified);
    }
    all.extend(&mut pack.no_sla_while);
    all.extend(pack.views.tenant.iter_mut().map(|line| &mut line.guard));
    all.extend(pack.views.scout.iter_mut().map(|line| &mut line.guard));
    all.extend(pack.views.boots.iter_mut().map(|line| &mut line.guard));
    all.extend(pack.views.consoles.iter_mut().map(|(_, guard)| guard));
    all.extend(&mut pack.views.infiniband_members);
    all
}
