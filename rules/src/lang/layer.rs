//! Lays the declarations of a site's directory over those of the shipped pack.
//!
//! **Invariant.** A site's file declares no state, arm, gate or view, so it cannot pass over a shipped guard. It adds
//! only what [`lay_over`] takes from it.

use crate::{
    ir::{
        diagnostic::{Diagnostics, Place},
        site::SITE_ORDERS,
    },
    lang::declare::{BlockKind, Declarations, Named, SiteValue, Use},
};

const ADD_A_STEP: &str = "add a `site_step` at one of the pack's places, or `withhold` hosts; docs/site-rules.md says \
                          what needs a whole pack";
const WHOLE_PACK: &str = "only a whole pack can change that; docs/site-rules.md lists what a site's file can declare";

/// Adds what a site may declare to the shipped declarations, and reports the rest.
pub(super) fn lay_over(shipped: &mut Declarations, site: Declarations, diagnostics: &mut Diagnostics) {
    if !site.initial.is_empty()
        && let Some(extends) = site.extends.first()
    {
        let message = "this directory has a whole pack, which extends no other";
        let hint = "remove this line, or move the file to a directory of `sitectl rules new`";
        diagnostics.error("site-file", &extends.place, message, hint);
        return;
    }
    refuse_whole_pack_verbs(&site, diagnostics);
    for action in site.actions {
        if action.name.starts_with(SITE_ORDERS) {
            shipped.impacts.extend(site.impacts.get(&action.name).map(|impact| (action.name.clone(), *impact)));
            shipped.actions.push(action);
        } else {
            let message = format!("the name of a site's own work order begins with `{SITE_ORDERS}`");
            diagnostics.error("site-file", &action.place, message, format!("call it `{SITE_ORDERS}{}`", action.name));
        }
    }
    for (number, counter) in site.counters.into_iter().enumerate() {
        if !site.lasting_counters.contains(&number) || !counter.value.is_empty() {
            let message = "a site's counter names no states";
            diagnostics.error("site-file", &counter.place, message, "add `.kept_for_good()` or `.kept_for(days(30))`");
        }
        shipped.lasting_counters.insert(shipped.counters.len());
        shipped.counters.push(counter);
    }
    shipped.counter_spans.extend(site.counter_spans);
    shipped.order_limits.extend(site.order_limits);
    // A later release can declare a name that a site has chosen before.
    add_new(&mut shipped.probes, site.probes);
    add_new(&mut shipped.sources, site.sources);
    let is_known = |name: &str| shipped.classifications.iter().any(|known| *known.name == *name);
    let mut classifications = site.classifications;
    classifications.retain(|class| !class.value.is_empty() || !is_known(&class.name));
    shipped.classifications.extend(classifications);
    replace(&mut shipped.timeouts, site.timeouts, "timeout", &mut shipped.site_values);
    replace(&mut shipped.limits, site.limits, "limit", &mut shipped.site_values);
    shipped.invariants.extend(site.invariants);
    shipped.extends.extend(site.extends);
    shipped.site_steps.extend(site.site_steps);
    shipped.withholdings.extend(site.withholdings);
    shipped.site_alerts.extend(site.site_alerts);
}

fn replace(shipped: &mut Vec<Named<i64>>, site: Vec<Named<i64>>, verb: &'static str, noted: &mut Vec<SiteValue>) {
    for value in &site {
        let before = shipped.len();
        shipped.retain(|known| known.name != value.name);
        let name = Named { name: value.name.clone(), place: value.place.clone(), value: () };
        noted.push(SiteValue { verb, name, replaces: shipped.len() < before });
    }
    shipped.extend(site);
}

fn add_new(shipped: &mut Vec<Use>, mut site: Vec<Use>) {
    site.retain(|name| shipped.iter().all(|known| known.name != name.name));
    shipped.extend(site);
}

fn refuse_whole_pack_verbs(site: &Declarations, diagnostics: &mut Diagnostics) {
    let mut refuse = |verb: &str, places: Vec<&Place>, hint: &str| {
        for place in places {
            diagnostics.error("site-file", place, format!("a site's file cannot declare `{verb}`"), hint);
        }
    };
    for block in &site.blocks {
        let verb = match &block.kind {
            BlockKind::State(state) if state.of_dpu => "dpu_state",
            BlockKind::State(_) => "state",
            BlockKind::Any(_) => "any_state",
            BlockKind::Steps => "steps",
        };
        refuse(verb, vec![&block.place], ADD_A_STEP);
    }
    refuse("gate", places(&site.gates), "write a `site_step` with `.passes_when(|h| …)`");
    refuse("report", places(&site.reports), "raise an alert with `alert(\"Probe\", [], \"message\").when(|h| …)`");
    for (verb, places) in [
        ("note", places(&site.notes)),
        ("judged_by", places(&site.judged_by)),
        ("tenant_sees", places(&site.tenant_views)),
        ("scout_task", places(&site.scout_tasks)),
        ("boots", places(&site.boots)),
        ("console", places(&site.consoles)),
        ("purpose", places(&site.purposes)),
        ("failure_cause", places(&site.causes)),
        ("initial", places(&site.initial)),
        ("based_on", places(&site.based_on)),
        ("enforces_reservations", site.enforces_reservations.iter().collect()),
        ("place", places(&site.places)),
        ("lacks", places(&site.lacks)),
        ("callable", places(&site.callable)),
        ("replaceable", places(&site.replaceable)),
        ("infiniband_member", site.infiniband_members.iter().map(|guard| &guard.place).collect()),
        ("pins_firmware", site.pins.iter().map(|guard| &guard.place).collect()),
        ("no_sla_while", site.no_sla_while.iter().map(|guard| &guard.place).collect()),
    ] {
        refuse(verb, places, WHOLE_PACK);
    }
}

fn places<T>(names: &[Named<T>]) -> Vec<&Place> {
    names.iter().map(|named| &named.place).collect()
}
