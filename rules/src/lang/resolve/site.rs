//! Resolves what a site adds to a pack, and checks what it extends and replaces.

use std::{collections::BTreeSet, sync::Arc};

use super::{
    lacking::{Lacking, WITHHOLD},
    resolved::Step,
    resolver::Resolver,
    steps::offers_at,
};
use crate::{
    ir::{
        diagnostic::{Diagnostics, did_you_mean},
        guard::Guard,
        health::{Part, Reports, Source},
        pack::Pack,
        site::{SITE_ORDERS, STEP_OVERDUE, STEP_REFUSED, is_layered},
        snapshot::HealthAlert,
    },
    lang::declare::{Declarations, Named, VerbDecl},
};

/// The longest time that a work order of a site can have, in days.
const MAX_ORDER_DAYS: i64 = 30;
/// The controller reads this timeout itself, and the shipped pack leaves it out.
const CONTROLLER_TIMEOUT: &str = "bmc_poll_interval";

/// Declares the probes of the site's alerts, unless a line does that.
pub(super) fn declare_probes(declarations: &mut Declarations) {
    let of_alerts = declarations.site_alerts.iter().map(|line| (line.alert.alert.id.as_str(), &line.alert.place));
    let of_steps = declarations.site_steps.first().map(|step| (STEP_OVERDUE, &step.place));
    let ordering = declarations.site_steps.iter().find(|step| step.value.order.is_some());
    for (probe, place) in of_alerts.chain(of_steps).chain(ordering.map(|step| (STEP_REFUSED, &step.place))) {
        if declarations.probes.iter().all(|known| *known.name != *probe) {
            declarations.probes.push(Named { name: probe.into(), place: place.clone(), value: () });
        }
    }
}

/// Reports a time limit that is not for a work order of the site, or is out of range.
fn check_order_limit(limit: &Named<i64>, diagnostics: &mut Diagnostics) {
    if !limit.name.starts_with(SITE_ORDERS) {
        let message = format!("`{}` has the controller's time limit", limit.name);
        diagnostics.error("misplaced-verb", &limit.place, message, "`within` is for a site's own work orders");
    } else if !(1..=MAX_ORDER_DAYS * 86_400).contains(&limit.value) {
        let message = format!("the time limit of a work order is between a second and {MAX_ORDER_DAYS} days");
        diagnostics.error("limit", &limit.place, message, "write `.within(hours(4))`");
    }
}

impl Resolver<'_> {
    /// Resolves what the pack offers to sites and what a site adds, so that its states can have their arms.
    pub(super) fn site_parts(&mut self, declarations: &Declarations, rules: &mut Pack) {
        self.check_extends(declarations);
        self.check_orders(declarations);
        rules.site.order_limits = declarations.order_limits.iter().map(|one| (one.name.clone(), one.value)).collect();
        for function in declarations.callable.iter().chain(&declarations.replaceable) {
            self.check_offered(function);
        }
        for offer in declarations.places.iter().flat_map(|place| offers_at(&declarations.blocks, &place.name)) {
            let arms =
                self.block_of_steps(&offer.value, &declarations.blocks).into_iter().flat_map(|block| &block.arms);
            rules.site.offered_notes.extend(arms.flat_map(|arm| &arm.notes).map(|note| note.name.clone()));
        }
        self.check_lacks_lines(declarations);
        self.resolve_withholdings(declarations, rules);
        for span in &declarations.counter_spans {
            self.check_time(&span.place, span.value, "a counter keeps a count for");
            rules.site.counter_spans.insert(span.name.clone(), span.value);
        }
        self.steps = self.site_steps(declarations, rules).into();

        let alerts: Vec<Part> = self.steps.iter().flat_map(Step::alerts).collect();
        if !alerts.is_empty()
            && let Some(judged_by) = rules.views.judged_by
            && let Some(report) = Arc::make_mut(&mut rules.reports).reports.get_mut(judged_by)
        {
            report.parts.extend(alerts);
        }
    }

    fn resolve_withholdings(&mut self, declarations: &Declarations, rules: &mut Pack) {
        let mut arms = declarations.blocks.iter().flat_map(|block| &block.arms);
        let is_marked = arms.any(|arm| matches!(arm.verb, VerbDecl::Withholdings));
        for line in &declarations.withholdings {
            if !is_marked {
                let hint = "`sitectl rules upgrade DIR` moves the rules to a release that has it";
                self.diagnostics.error(
                    "unknown-place",
                    &line.place,
                    "no state of the pack has `.withholdings()`",
                    hint,
                );
            }
            let reason = self.reason(&line.name, &line.place);
            if let Some(guard) = self.host_guard(&line.value) {
                self.check_facts(&guard.expr, &guard.place, &Lacking::at(WITHHOLD, declarations));
                rules.site.withholdings.push((reason.clone(), guard.clone()));
                // The arms before it can settle what the line asks, which its author cannot know.
                self.withholdings.push((reason, Guard { lintable: false, ..guard }));
            }
        }
    }

    fn check_extends(&mut self, declarations: &Declarations) {
        match declarations.extends.as_slice() {
            [first, ..] if !is_layered(self.sources) => {
                let message = "the shipped pack that this line extends was not loaded";
                let hint = "put `extends(\"…\");` on a line of its own";
                self.diagnostics.error("extends", &first.place, message, hint);
            }
            [first, others @ ..] => {
                for other in others.iter().filter(|other| other.name != first.name) {
                    let message = format!("{} extends release {}", first.place, first.name);
                    self.diagnostics.error("extends", &other.place, message, "keep one `extends` in the directory");
                }
            }
            [] => {}
        }
    }

    fn check_orders(&mut self, declarations: &Declarations) {
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || ['_', '-', '.'].contains(&letter);
        for action in &declarations.actions {
            let Some(name) = action.name.strip_prefix(SITE_ORDERS) else { continue };
            if name.is_empty() || name.len() > 64 || !name.chars().all(is_plain) {
                let hint = format!("after `{SITE_ORDERS}`, write up to 64 letters, digits, `_`, `-` and `.`");
                self.diagnostics.error("type", &action.place, "this is not a name for a work order", hint);
            }
        }
        for limit in &declarations.order_limits {
            self.check_unit(&limit.place, limit.value);
            check_order_limit(limit, self.diagnostics);
        }
    }

    /// Adds the site's alerts to the report by which hosts are judged, and returns them.
    pub(super) fn add_site_alerts(
        &mut self,
        declarations: &Declarations,
        reports: &mut Reports,
    ) -> Vec<(HealthAlert, Guard)> {
        let mut added = Vec::new();
        let judged_by = declarations.judged_by.first().and_then(|report| self.names.reports.get(&report.name)).copied();
        for line in &declarations.site_alerts {
            let place = &line.alert.place;
            let alert = self.alert(&line.alert);
            let Some(condition) = &line.when else {
                self.diagnostics.error("constant", place, "every host would have this alert", "add `.when(|h| …)`");
                continue;
            };
            let Some(when) = self.host_guard(condition) else { continue };
            // An unknown condition makes the whole report unknown, and that prevents every tenant's release.
            if when.expr.can_be_unknown(&|_| true) || when.expr.can_fail(&|_| true) {
                let message = "the condition of an alert has to have an answer for every host";
                let hint = "give a fact that can be unknown a default with `.or(…)`; read no report, and do not divide";
                self.diagnostics.error("type", &when.place, message, hint);
                continue;
            }
            added.push((alert.clone(), when.clone()));
            match judged_by.and_then(|(number, _)| reports.reports.get_mut(number)) {
                Some(report) => report.parts.push(Part::raising(Source::Alert(alert), when)),
                None => {
                    let message = "the pack does not say by which report hosts are judged";
                    self.diagnostics.error("judged-by", place, message, "add `judged_by(\"report\")` to one file");
                }
            }
        }
        added
    }

    /// Reports a replacement of something that a shipped gate or invariant reads, and a value that has no effect.
    /// `guarding` has the functions and values that those read.
    pub(super) fn check_replacements(&mut self, declarations: &Declarations, guarding: &BTreeSet<Arc<str>>) {
        let hint = "remove it: a site's file cannot weaken a gate or an invariant";
        for (name, function) in self.functions.replacements() {
            if guarding.contains(name) {
                let place = self.declared(name, function);
                self.diagnostics.error("site-file", &place, format!("a shipped guard calls `{name}`"), hint);
            }
        }
        for value in &declarations.site_values {
            let Named { name, place, .. } = &value.name;
            let verb = value.verb;
            if value.replaces && guarding.contains(name) {
                self.diagnostics.error("site-file", place, format!("a shipped guard reads the {verb} `{name}`"), hint);
            } else if !value.replaces && !self.names.was_read(name) && **name != *CONTROLLER_TIMEOUT {
                let known = if verb == "timeout" { &self.names.timeouts } else { &self.names.limits };
                let others = known.keys().map(|known| &**known).filter(|known| *known != &**name);
                let hint = did_you_mean(name, others, || format!("remove it, or read it with `{verb}(\"{name}\")`"));
                let message = format!("the pack has no {verb} `{name}` to replace, and no condition reads it");
                self.diagnostics.error("site-file", place, message, hint);
            }
        }
    }
}
