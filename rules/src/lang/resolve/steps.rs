//! Resolves a site's steps, and checks each against its place. [`super::splice`] turns them into arms.

use super::{
    lacking::Lacking,
    resolved::{Calls, Step, Waiting, Work},
    resolver::Resolver,
};
use crate::{
    ir::{
        diagnostic::{Diagnostic, Place, did_you_mean},
        duration::with_units,
        expr::Expr,
        guard::{Guard, Polarity},
        operators::Op,
        pack::{Pack, Retained},
        signature::Impact,
        site::{ON_REFUSAL, ONCE, SITE_ORDERS, STEP_RECORDS, SiteStep},
        snapshot::State,
    },
    lang::declare::{Block, Declarations, Named, PlaceDecl, StepDecl, Use, VerbDecl},
};

/// The longest name of a step, in bytes.
const MAX_NAME: usize = 64;
/// The longest time that a step or a counter can have, in days.
const MAX_DAYS: i64 = 3_650;
/// How often a step can ask for something.
const MAX_TIMES: i64 = 100;
/// Under this name, the shipped rules offer a lasting power-off.
const POWER_OFF: &str = "power_off";

/// Returns the offers of all marks of a place.
pub(super) fn offers_at<'d>(blocks: &'d [Block], name: &'d str) -> impl Iterator<Item = &'d Named<Use>> {
    blocks.iter().flat_map(|block| &block.arms).flat_map(move |arm| match &arm.verb {
        VerbDecl::SiteSteps { place, offers, .. } if *place.name == *name => offers.as_slice(),
        _ => &[],
    })
}

impl Resolver<'_> {
    /// Resolves all steps, and adds their counters and descriptions to the pack.
    pub(super) fn site_steps(&mut self, declarations: &Declarations, rules: &mut Pack) -> Vec<Step> {
        for place in &declarations.places {
            self.check_place(place, &declarations.blocks);
            rules.site.examples.insert(place.name.clone(), place.value.example.clone());
        }
        let mut steps = Vec::new();
        for decl in &declarations.site_steps {
            let Some(at) = self.place_of(decl, &declarations.places) else { continue };
            let Some(step) = self.step(decl, at, declarations, rules) else { continue };
            rules.site.remarks.extend(remark_on_elapsed_time(&step));
            let mut until = Vec::from_iter(&at.value.remembers_until);
            if matches!(step.work, Work::Counts(_)) {
                until.extend(&at.value.counts_again_after);
            }
            rules.counters.push(Retained {
                name: step.record.clone(),
                within: Vec::new(),
                until: until.iter().map(|state| state.name.clone()).collect(),
                for_good: decl.value.is_once,
            });
            rules.site.steps.push(described(&step, &decl.value));
            steps.push(step);
        }
        steps
    }

    fn check_place(&mut self, place: &Named<PlaceDecl>, blocks: &[Block]) {
        self.prefixes(&place.value.remembers_until);
        self.prefixes(&place.value.counts_again_after);
        for condition in &place.value.conditions {
            self.host_guard(condition);
        }
        let mut verbs = blocks.iter().flat_map(|block| &block.arms).map(|arm| &arm.verb);
        if !verbs.any(|verb| matches!(verb, VerbDecl::SiteSteps { place: marked, .. } if marked.name == place.name)) {
            let message = format!("no state has the place `{}`", place.name);
            let hint = format!("remove it, or add `.site_steps(\"{}\")` where it belongs", place.name);
            self.diagnostics.error("unused-place", &place.place, message, hint);
        }
    }

    fn place_of<'d>(&mut self, step: &Named<StepDecl>, places: &'d [Named<PlaceDecl>]) -> Option<&'d Named<PlaceDecl>> {
        let known = || places.iter().map(|place| &*place.name);
        if places.is_empty() {
            let hint = "`sitectl rules upgrade DIR` moves the rules to a release that has them";
            self.diagnostics.error("unknown-place", &step.place, "the pack has no places for steps", hint);
            return None;
        }
        let Some(at) = &step.value.at else {
            let hint = format!("add `.at(\"…\")` with one of {}", Vec::from_iter(known()).join(", "));
            self.diagnostics.error("step", &step.place, format!("step `{}` has no place", step.name), hint);
            return None;
        };
        let found = places.iter().find(|place| place.name == at.name);
        if found.is_none() {
            self.diagnostics.unknown("unknown-place", &at.place, "place", &at.name, known());
        }
        found
    }

    fn step(
        &mut self,
        decl: &Named<StepDecl>,
        at: &Named<PlaceDecl>,
        declarations: &Declarations,
        rules: &Pack,
    ) -> Option<Step> {
        let lacking = &Lacking::at(&at.name, declarations);
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || ['_', '-'].contains(&letter);
        if decl.name.is_empty() || decl.name.len() > MAX_NAME || !decl.name.chars().all(is_plain) {
            let hint = format!("write up to {MAX_NAME} letters, digits, `_` and `-`");
            self.diagnostics.error("step", &decl.place, "this is not a name for a step", hint);
        }
        self.check_period(decl, at, &declarations.places);
        if let Some(why) = &decl.value.may_interrupt {
            self.reason(&why.name, &why.place);
            if decl.value.asks_for.is_none() {
                self.diagnostics.error("misplaced-verb", &why.place, "`may_interrupt` is for `asks_for`", "remove it");
            }
        }
        let applies = self.applies(decl, at, lacking);
        let work = match (&decl.value.counts, &decl.value.asks_for) {
            (Some(counter), _) => self.counting(decl, counter, rules),
            (None, Some(what)) => self.asking(decl, what, &at.name, &declarations.blocks),
            (None, None) => self.waiting(decl, at, lacking, rules).map(Work::Waits),
        };
        let (applies, is_lintable) = applies?;
        let counts_each_arrival = decl.value.counts.is_some() && !at.value.counts_again_after.is_empty();
        let suffix = if decl.value.is_once { ONCE } else { "" };
        Some(Step {
            name: decl.name.clone(),
            place: decl.place.clone(),
            at: at.name.clone(),
            record: format!("{STEP_RECORDS}{}{suffix}", decl.name).into(),
            applies,
            every: decl.value.every.as_ref().map(|(seconds, _)| *seconds),
            may_interrupt: decl.value.may_interrupt.as_ref().map(|why| why.name.clone()),
            is_lintable,
            counts_each_arrival,
            is_aside: at.value.is_aside,
            repeats: at.value.repeats && !decl.value.is_once,
            work: work?,
        })
    }

    fn check_period(&mut self, decl: &Named<StepDecl>, at: &Named<PlaceDecl>, places: &[Named<PlaceDecl>]) {
        let step = &decl.value;
        let Some((seconds, place)) = &step.every else { return };
        self.check_time(place, *seconds, "the period of a step is");
        if !at.value.is_periodic {
            let periodic =
                Vec::from_iter(places.iter().filter(|other| other.value.is_periodic).map(|other| &*other.name));
            let hint = if periodic.is_empty() {
                "`sitectl rules upgrade DIR` moves the rules to a release that has `.every`".to_owned()
            } else {
                format!("`.every` is for {}; elsewhere, read a counter with `.kept_for(…)`", periodic.join(" and "))
            };
            self.diagnostics.error("step", place, format!("a step at `{}` has no period", at.name), hint);
        } else if step.is_once || step.times.is_some() || step.passes_when.is_some() {
            let message = "a step with `.every` has no `.once`, `.times` or `.passes_when`";
            self.diagnostics.error("step", place, message, "remove one of them");
        }
    }

    /// Reports a time without a unit, or out of range. The message begins with `subject`.
    pub(super) fn check_time(&mut self, place: &Place, seconds: i64, subject: &str) {
        self.check_unit(place, seconds);
        if !(1..=MAX_DAYS * 86_400).contains(&seconds) {
            let message = format!("{subject} between a second and {MAX_DAYS} days");
            self.diagnostics.error("limit", place, message, "write a time such as `hours(4)`");
        }
    }

    /// Joins the conditions of the place and the step, and says whether all of them are lintable. A step whose
    /// `passes_when` holds has nothing to do, unless it has to remember that.
    fn applies(
        &mut self,
        decl: &Named<StepDecl>,
        at: &Named<PlaceDecl>,
        lacking: &Lacking<'_>,
    ) -> Option<(Guard, bool)> {
        let of_place = at.value.conditions.iter().map(|guard| (guard, Polarity::When));
        let own = decl.value.conditions.iter().map(|(guard, polarity)| (guard, *polarity));
        let passes_when = if decl.value.is_once { None } else { decl.value.passes_when.as_ref() };
        let has_not_passed = passes_when.map(|guard| (guard, Polarity::Unless));
        let mut conditions = Vec::new();
        let mut texts = Vec::new();
        let mut is_lintable = true;
        for (guard, polarity) in of_place.chain(own).chain(has_not_passed) {
            let guard = self.host_guard(guard)?;
            self.check_facts(&guard.expr, &guard.place, lacking);
            is_lintable &= guard.lintable;
            conditions.push(guard.condition(polarity));
            texts.push(format!("{} {}", if polarity == Polarity::When { "when" } else { "unless" }, guard.text));
        }
        let all = match conditions.len() {
            0 => Expr::Bool(true),
            1 => conditions.remove(0),
            _ => Expr::apply(Op::And, conditions),
        };
        Some((Guard::made(&decl.place, texts.join(", "), all), is_lintable))
    }

    fn counting(&mut self, decl: &Named<StepDecl>, counter: &Use, rules: &Pack) -> Option<Work> {
        let step = &decl.value;
        let waits = step.passes_when.is_some() || step.limit.is_some() || step.reason.is_some() || step.passes_at_limit;
        if waits || step.order.is_some() || step.asks_for.is_some() || step.times.is_some() {
            self.diagnostics.error("step", &decl.place, "a step that counts does nothing else", "write two steps");
        }
        let own = || rules.lasting_counters().filter(|name| !name.starts_with(STEP_RECORDS));
        if !own().any(|name| *name == *counter.name) {
            let declare = || format!("declare it with `counter(\"{}\").kept_for_good()`", counter.name);
            let hint = did_you_mean(&counter.name, own(), declare);
            let message = format!("there is no lasting counter `{}`", counter.name);
            self.diagnostics.error("unknown-counter", &counter.place, message, hint);
            return None;
        }
        Some(Work::Counts(counter.name.clone()))
    }

    fn asking(&mut self, decl: &Named<StepDecl>, what: &Use, at: &str, blocks: &[Block]) -> Option<Work> {
        let step = &decl.value;
        if step.passes_when.is_some() || step.order.is_some() {
            let message = "a step that asks for something neither waits nor orders work";
            self.diagnostics.error("step", &decl.place, message, "write two steps");
        } else if step.limit.is_some() || step.passes_at_limit {
            let message = format!("`{}` has the time limits of the shipped rules", what.name);
            self.diagnostics.error("step", &decl.place, message, "remove `.sla(…)` and `.passes_at_limit()`");
        }
        if let Some((times, place)) = &step.times
            && !(1..=MAX_TIMES).contains(times)
        {
            self.diagnostics.error("limit", place, format!("a step asks 1 to {MAX_TIMES} times"), "write `.times(2)`");
        }
        let mut offered: Vec<&str> = offers_at(blocks, at).map(|offer| &*offer.name).collect();
        offered.retain(|name| *name != ON_REFUSAL);
        offered.sort_unstable();
        offered.dedup();
        if !offered.contains(&&*what.name) {
            let hint = did_you_mean(&what.name, offered.iter().copied(), || match offered.as_slice() {
                [] => "a step here can only wait or order work".to_owned(),
                all => format!("it can ask for {}", all.join(", ")),
            });
            let message = format!("a step at `{at}` cannot ask for `{}`", what.name);
            self.diagnostics.error("step", &what.place, message, hint);
            return None;
        }
        let times = step.times.as_ref().map_or(1, |(times, _)| *times);
        let reason = step.reason.as_ref().map(|reason| format!("{reason}; step `{}`", decl.name).into());
        Some(Work::Asks { what: what.name.clone(), times, reason })
    }

    fn waiting(
        &mut self,
        decl: &Named<StepDecl>,
        at: &Named<PlaceDecl>,
        lacking: &Lacking<'_>,
        rules: &Pack,
    ) -> Option<Waiting> {
        let step = &decl.value;
        let name = &decl.name;
        if let Some((_, place)) = &step.times {
            self.diagnostics.error("misplaced-verb", place, "`times` is for `asks_for`", "remove it");
        }
        if step.passes_when.is_none() && step.order.is_none() && !step.passes_at_limit && step.conditions.is_empty() {
            let hint = "add `.passes_when(|h| …)`, `.orders(…)`, `.asks_for(…)` or `.passes_at_limit()`";
            self.diagnostics.error("step", &decl.place, format!("no host would ever pass step `{name}`"), hint);
        }
        let lasting_condition = match &step.passes_when {
            Some(guard) if step.is_once => self.host_guard(guard),
            _ => None,
        };
        if let Some(guard) = &lasting_condition {
            self.check_facts(&guard.expr, &guard.place, lacking);
        }
        let order = self.order(step, at, lacking, rules);
        let reason = step.reason.as_deref().filter(|reason| !reason.trim().is_empty());
        if reason.is_none() {
            let message = format!("step `{name}` does not say what it waits for");
            self.diagnostics.error("no-reason", &decl.place, message, "add `.waits(\"Waiting for …\")`");
        }
        let Some((limit, place)) = &step.limit else {
            let message = format!("step `{name}` has no time limit");
            self.diagnostics.error("no-sla", &decl.place, message, "add `.sla(hours(4))`");
            return None;
        };
        self.check_time(place, *limit, "the time limit of a step is");
        Some(Waiting {
            reason: format!("{}; step `{name}`, limit {}", reason?, with_units(*limit)).into(),
            limit: *limit,
            orders_harm: step
                .order
                .as_ref()
                .is_some_and(|order| rules.declared_impact(&order.name.name) != Impact::Harmless),
            order,
            has_condition: step.passes_when.is_some(),
            lasting_condition,
            passes_at_limit: step.passes_at_limit,
        })
    }

    fn order(&mut self, step: &StepDecl, at: &Named<PlaceDecl>, lacking: &Lacking<'_>, rules: &Pack) -> Option<Calls> {
        let order = step.order.as_ref()?;
        let Named { name, place, .. } = &order.name;
        if !name.starts_with(SITE_ORDERS) {
            let message = format!("a step orders only the site's own work, whose names begin with `{SITE_ORDERS}`");
            let hint = "declare it with `action(\"site.NAME\")`, or use `.asks_for(…)` for the controller's work";
            self.diagnostics.error("step", place, message, hint);
            return None;
        }
        if at.value.is_shared_with_tenants && rules.declared_impact(name) != Impact::Harmless {
            let message = format!("a tenant can have the host at `{}`, and `{name}` is not harmless", at.name);
            self.diagnostics.error("step", place, message, "order it at a place where no tenant can get the host");
        }
        let calls = self.calls(std::slice::from_ref(order), rules);
        for argument in &calls.computed {
            self.check_facts(&argument.expr, place, lacking);
        }
        Some(calls)
    }
}

/// Warns of a step that takes the time in the host's state for a period of its own.
fn remark_on_elapsed_time(step: &Step) -> Option<Diagnostic> {
    let reads_elapsed = step.applies.reads.facts.iter().any(|fact| fact.id == State::elapsed);
    if !reads_elapsed || !step.repeats || step.every.is_some() || !matches!(step.work, Work::Asks { .. }) {
        return None;
    }
    Some(Diagnostic {
        place: step.place.clone(),
        check: "step",
        message: format!(
            "`h.state.elapsed` begins anew with all work on the host, so other work can put step `{}` off for good",
            step.name
        ),
        hint: "say how often it runs, as with `.every(days(30))`".to_owned(),
    })
}

fn described(step: &Step, decl: &StepDecl) -> SiteStep {
    let mut summary = vec![format!("at {}", step.at)];
    summary.extend(step.every.map(|seconds| format!("every {}", with_units(seconds))));
    if !step.applies.text.is_empty() {
        summary.push(step.applies.text.to_string());
    }
    let mut limit = None;
    match &step.work {
        Work::Asks { what, times: 1, .. } => summary.push(format!("asks for {what}")),
        Work::Asks { what, times, .. } => summary.push(format!("asks for {what}, {times} times")),
        Work::Counts(counter) => summary.push(format!("counts {counter}")),
        Work::Waits(waiting) => {
            limit = Some(waiting.limit);
            summary.extend(waiting.lasting_condition.iter().map(|guard| format!("passes when {}", guard.text)));
            summary.push(format!("waits \"{}\"", waiting.reason));
            summary.extend(waiting.order.iter().map(|order| format!("orders {}", described_order(order))));
        }
    }
    if decl.passes_at_limit {
        summary.push("passes at its limit".to_owned());
    }
    if decl.is_once {
        summary.push("once for each host".to_owned());
    }
    summary.extend(step.may_interrupt.iter().map(|why| format!("may interrupt tenants ({why})")));
    SiteStep {
        place: step.place.clone(),
        applies: step.applies.clone(),
        order: step.order().map(|order| order.name.clone()),
        is_aside: step.is_aside,
        turns_off: step.every.is_none() && matches!(&step.work, Work::Asks { what, .. } if &**what == POWER_OFF),
        is_lintable: step.is_lintable,
        name: step.name.clone(),
        at: step.at.clone(),
        repeats: step.repeats,
        record: step.record.clone(),
        limit,
        passes_at_limit: decl.passes_at_limit,
        way_to_pass: way_to_pass(step),
        summary,
    }
}

/// Returns a step's work order in words, with its arguments.
fn described_order(order: &Calls) -> String {
    let Some(action) = order.actions.first() else { return String::new() };
    let fixed = action.args.iter().map(|(name, value)| format!("{name}: {value}"));
    let computed = order.computed.iter().map(|argument| argument.describe());
    format!("{} ({})", action.name, Vec::from_iter(fixed.chain(computed)).join(", "))
}

/// Returns what lets a host pass a step for good, beside its time limit and an operator.
fn way_to_pass(step: &Step) -> Expr {
    let Work::Waits(waiting) = &step.work else { return Expr::Bool(false) };
    match (&waiting.lasting_condition, &waiting.order) {
        (Some(condition), _) => Expr::clone(&condition.expr),
        (None, Some(order)) if !waiting.has_condition => Expr::Text(described_order(order).into()),
        (None, _) => Expr::Bool(false),
    }
}
