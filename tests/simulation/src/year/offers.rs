//! Judges which hosts are on offer: none that has a defect, and every sound one, unless an operator is told what to do.

use std::{collections::BTreeSet, time::Duration};

use super::{
    shown::{Shown, ShownHost},
    topic::SMALLEST_FLEET,
    topics::TOPICS,
};
use crate::{site::Site, violation::Check};

/// A sound host may stay in a state for this long beyond the state's time limit, before it has to ask for attention.
const SILENT_GRACE: Duration = Duration::from_secs(30 * 60);
/// Within this time, the operator has followed each runbook several times, and the host has moved on.
const RUNBOOK_GRACE: Duration = Duration::from_secs(45 * 60);
/// All free hosts may be off offer for this long, as they are while their DPUs check a new configuration.
const FLEET_GRACE: Duration = Duration::from_secs(3 * 60);

/// Judges each host, and returns those that are sound but idle.
pub(super) fn judge_hosts(site: &Site, shown: &Shown) -> Vec<usize> {
    let mut idle = Vec::new();
    for (at, host) in site.hosts.iter().enumerate() {
        let mut defects = TOPICS.iter().flat_map(|topic| topic.defects(site, at));
        if shown.is_on_offer(at) {
            for defect in defects {
                let subject = format!("{} ({})", host.name, defect.kind);
                let text = format!("{} is on offer, but {}", host.name, defect.text);
                site.suspect(Check::Offer, &subject, defect.grace, text);
            }
        } else if shown.hosts[at].is_none() && site.world.recovery.deleted_hosts.contains(&at) {
            continue;
        } else if !is_rented(site, at) && !defects.any(|defect| defect.needs_repair) {
            judge_idle_host(site, &host.name, shown.hosts[at].as_ref());
            idle.push(at);
        }
    }
    idle
}

/// Whether a tenant was granted the host, and has not given it back.
fn is_rented(site: &Site, at: usize) -> bool {
    let mut rentals = site.careless.iter().flat_map(|careless| careless.rentals.values());
    rentals.any(|rental| rental.host == at && rental.is_granted && !rental.is_given_up)
}

fn judge_idle_host(site: &Site, name: &str, shown: Option<&ShownHost>) {
    let Some(ShownHost { summary, .. }) = shown else {
        return site.suspect(
            Check::Idle,
            name,
            SILENT_GRACE,
            format!("{name} is sound, but the site has forgotten it"),
        );
    };
    let subject = format!("{name} in {}", summary.state);
    let reason = if summary.withheld.is_empty() { &summary.reason } else { &summary.withheld };
    let limit = Duration::from_secs(summary.sla_seconds);
    // An alert that blocks nothing does not say why the host stands still.
    if summary.trouble.is_empty() || summary.trouble == "alerting" {
        let text = format!("{subject} is sound and idle, and asks for no attention: {reason}");
        site.suspect(Check::Idle, &subject, limit + SILENT_GRACE, text);
    } else {
        let text = format!("{subject} is sound, and no runbook brings it back from `{}`: {reason}", summary.trouble);
        site.suspect(Check::Runbook, &subject, RUNBOOK_GRACE, text);
    }
}

/// The hosts that were on offer when the site was last at rest.
#[derive(Debug, Default)]
pub(super) struct FreeFleet(Vec<usize>);

impl FreeFleet {
    pub(super) fn of(shown: &Shown) -> Self {
        Self((0..shown.hosts.len()).filter(|at| shown.is_on_offer(*at)).collect())
    }

    /// Suspects a change that has taken all of them. If one was rented or has broken, no single change has.
    pub(super) fn judge(&mut self, site: &Site, shown: &Shown, idle: &[usize]) {
        // A host is idle for a while after its release or its repair, but not through the change.
        let is_broken = |at: &usize| !shown.is_on_offer(*at) && !idle.contains(at);
        if self.0.iter().any(|at| is_rented(site, *at) || is_broken(at)) {
            self.0.clear();
        }
        if self.0.len() < SMALLEST_FLEET || !self.0.iter().all(|at| idle.contains(at)) {
            return;
        }
        let causes: BTreeSet<String> = self.0.iter().map(|at| shown.cause(*at)).collect();
        let causes = Vec::from_iter(causes).join("; ");
        let mut text = format!("none of {} sound, free hosts is on offer any more ({causes})", self.0.len());
        if self.0.iter().all(|at| site.is_misled(*at) || site.world.rule_edits.lost_hosts.contains(at)) {
            text += ", after edited rules have moved or deleted each";
        }
        if self.0.iter().all(|at| !site.fenced_dpus(*at).is_empty() || site.world.recovery.accepted_hosts.contains(at))
        {
            text += ", after a restore has fenced the DPU of each";
        }
        site.suspect(Check::FreeFleet, "the site", FLEET_GRACE, text);
    }
}
