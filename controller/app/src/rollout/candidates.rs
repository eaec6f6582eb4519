//! A host is a candidate for a stage if the target changes something for one of its working DPUs.
//!
//! Other hosts say nothing about the target. A stage of unaffected DPUs would pass a bad change, and a stage of DPUs
//! that were already broken would send a good one back.

use std::{collections::HashSet, sync::Arc, time::Duration};

use fleet::{Dpu, HostRecord, Observation, SiteCache};
use proto::MachineId;
use tokio::task::consume_budget;

use super::{
    comparison::{Comparison, dpu_kind},
    config::FleetConfig,
    fleet::FleetView,
    rollouts::Rollouts,
    stages::Candidate,
    watch::blocking_alerts,
};
use crate::{findings::Reached, rule_packs::ActiveRules, status::power::is_stopped};

/// A DPU counts as silent if its last report is this much older than the site's newest. The clock is not the measure,
/// so an outage of the controller does not make all DPUs silent.
pub(super) const SILENT_AFTER: Duration = Duration::from_secs(300);

impl Rollouts {
    /// Returns the candidates, sorted by name. The hosts of earlier stages are included, since their number decides the
    /// size of the next stage.
    pub(super) async fn candidates<'a>(
        &self,
        view: &FleetView,
        target: &FleetConfig,
        cache: &SiteCache,
        records: &'a [Arc<HostRecord>],
        working_dpus: &HashSet<MachineId>,
    ) -> Vec<Candidate<'a, &'a HostRecord>> {
        let mut comparison = Comparison::new(&view.active, target, cache);
        let mut candidates = Vec::new();
        for record in records {
            consume_budget().await;
            let Some(primary) = record.dpus.first() else { continue };
            if Reached::is_unreadable(record) {
                continue;
            }
            let reached = view.reached(record);
            let is_candidate = match &reached {
                Some(reached) => reached.mark.stage.is_some(),
                None => record.dpus.iter().any(|dpu| working_dpus.contains(&dpu.id) && comparison.affects(record, dpu)),
            };
            if !is_candidate {
                continue;
            }
            let rules = self.queries.rules().of(record);
            let is_healthy =
                |dpu: &Dpu| working_dpus.contains(&dpu.id) && blocking_alerts(record, dpu, &rules).is_empty();
            candidates.push(Candidate {
                host: record.as_ref(),
                kind: dpu_kind(cache, record, primary),
                has_tenant: record.instance.is_some(),
                is_unhealthy: !record.dpus.iter().all(is_healthy),
                rack: record.host.rack.as_deref(),
                is_reached: reached.is_some(),
            });
        }
        candidates.sort_by(|left, right| left.host.host.name.cmp(&right.host.host.name));
        candidates
    }
}

/// Returns the DPUs that can show what a change does: they report without an error, and are neither fenced nor in a
/// stopped server.
pub(super) fn working_dpus(cache: &SiteCache, rules: &ActiveRules) -> HashSet<MachineId> {
    reachable_dpus(cache, rules, |report| report.network_error.is_none())
}

/// Returns the DPUs that would get a change but report an error already.
pub(super) fn failing_dpus(cache: &SiteCache, rules: &ActiveRules) -> HashSet<MachineId> {
    reachable_dpus(cache, rules, |report| report.network_error.is_some())
}

fn reachable_dpus(cache: &SiteCache, rules: &ActiveRules, is_wanted: fn(&Observation) -> bool) -> HashSet<MachineId> {
    let reports = cache.last_reports();
    let newest = reports.iter().map(|(_, reported_at, _)| *reported_at).max().unwrap_or_default();
    let mut reachable = HashSet::new();
    for (dpu, reported_at, record) in reports {
        let is_reporting = newest.since(reported_at) < SILENT_AFTER;
        let has_wanted_report = record.observations.get(&dpu).is_some_and(|report| is_wanted(report));
        let is_fenced = record.numbers_of(&dpu).held.is_some();
        if is_reporting && has_wanted_report && !is_fenced && !is_stopped(&record, &rules.of(&record)) {
            reachable.insert(dpu);
        }
    }
    reachable
}
