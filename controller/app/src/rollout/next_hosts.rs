//! Once a stage is over, [`Rollouts::next_hosts`] says who gets the target next.
//!
//! A lack of objections is no success. If no DPU has tried the target, and those that could are fenced, silent or
//! stopped, the rollout waits for them. Otherwise they would all get an untried change as soon as they return.

use std::{collections::HashSet, sync::Arc};

use fleet::{Dpu, HostRecord, SiteCache};
use proto::MachineId;
use tokio::task::consume_budget;

use super::{
    candidates::failing_dpus, comparison::Comparison, config::FleetConfig, course::Pace, fleet::FleetView,
    rollouts::Rollouts, stages::next_stage,
};
use crate::findings::Reached;

pub(super) enum NextHosts<'a> {
    Stage(Vec<&'a HostRecord>),
    /// All remaining hosts get the target, and the rollout is done.
    Rest,
    /// The named racks have the target, and other hosts are left.
    AwaitRacks,
    /// No DPU can try the target now.
    AwaitDpus,
}

impl Rollouts {
    pub(super) async fn next_hosts<'a>(
        &self,
        view: &FleetView,
        target: &FleetConfig,
        cache: &SiteCache,
        records: &'a [Arc<HostRecord>],
        working_dpus: &HashSet<MachineId>,
    ) -> NextHosts<'a> {
        let Some(rollout) = &view.state.rollout else { return NextHosts::Rest };
        match &rollout.course.pace {
            Pace::AtOnce => return NextHosts::Rest,
            Pace::Racks(racks) => return next_rack(view, records, racks),
            Pace::Growing => {}
        }
        let candidates = self.candidates(view, target, cache, records, working_dpus).await;
        let hosts = next_stage(candidates, self.settings.first_hosts.into());
        if !hosts.is_empty() {
            return NextHosts::Stage(hosts);
        }
        // A rollback must not wait for the DPUs that the mistake has silenced.
        let is_rollback = rollout.course.restores.is_some();
        if is_rollback || self.fleet.watch().tally_of(target.number).good > 0 {
            return NextHosts::Rest;
        }
        self.without_working_dpus(view, target, cache, records).await
    }

    /// Failing DPUs get the target, which may be their repair. Absent ones get it only after some DPU has confirmed it.
    async fn without_working_dpus<'a>(
        &self,
        view: &FleetView,
        target: &FleetConfig,
        cache: &SiteCache,
        records: &'a [Arc<HostRecord>],
    ) -> NextHosts<'a> {
        let failing_dpus = failing_dpus(cache, self.queries.rules());
        let mut comparison = Comparison::new(&view.active, target, cache);
        let mut failing_hosts = Vec::new();
        let mut is_any_absent = false;
        for record in records.iter().filter(|record| !Reached::is_unreadable(record)) {
            consume_budget().await;
            let is_reached = view.has_reached(record);
            let mut has_failing_dpu = false;
            for dpu in record.dpus.iter().filter(|dpu| has_called(record, dpu)) {
                if !comparison.affects(record, dpu) {
                    continue;
                }
                if is_reached && self.lag(record, dpu, target).is_none() {
                    return NextHosts::Rest;
                }
                if failing_dpus.contains(&dpu.id) {
                    has_failing_dpu = true;
                } else {
                    is_any_absent = true;
                }
            }
            if has_failing_dpu && !is_reached {
                failing_hosts.push(record.as_ref());
            }
        }
        if !is_any_absent {
            NextHosts::Rest
        } else if failing_hosts.is_empty() {
            NextHosts::AwaitDpus
        } else {
            NextHosts::Stage(failing_hosts)
        }
    }
}

/// Returns false for a DPU that the site has never heard of, as while the site is being set up.
fn has_called(record: &HostRecord, dpu: &Dpu) -> bool {
    record.observations.contains_key(&dpu.id) || record.numbers_of(&dpu.id).held.is_some()
}

/// Chooses the first rack that has hosts without the target. Its stage includes those whose DPUs do not work, because
/// the rack's switches may have changed already.
fn next_rack<'a>(view: &FleetView, records: &'a [Arc<HostRecord>], racks: &[String]) -> NextHosts<'a> {
    let mut left: Vec<&HostRecord> = records.iter().map(Arc::as_ref).collect();
    left.retain(|record| !record.dpus.is_empty() && !view.has_reached(record) && !Reached::is_unreadable(record));
    if left.is_empty() {
        return NextHosts::Rest;
    }
    let racks_left: HashSet<&String> = left.iter().filter_map(|record| record.host.rack.as_ref()).collect();
    let Some(rack) = racks.iter().find(|rack| racks_left.contains(rack)) else { return NextHosts::AwaitRacks };
    left.retain(|record| record.host.rack.as_ref() == Some(rack));
    NextHosts::Stage(left)
}
