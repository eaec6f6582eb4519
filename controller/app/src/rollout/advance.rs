//! Takes a rollout one step on: to its next stage, to its end, or back.

use std::{
    collections::HashSet,
    sync::{Arc, PoisonError, atomic::Ordering},
    time::Duration,
};

use fleet::{FindingId, HostRecord, SiteCache};
use proto::MachineId;
use store::{Author, StoreError, Tx};
use tokio::task::consume_budget;
use tracing::{error, info};
use types::Timestamp;

use super::{
    config::FleetConfig,
    control::{RolloutError, Rollouts, Turn},
    fleet::FleetView,
    plan::{Comparison, kind_of},
    reached::Reached,
    stages::{Candidate, next_stage},
    stored::Phase,
    watch::{Seen, Tally, grave_alerts, look},
};
use crate::{
    inventory::give_missing_addresses,
    network::{AdoptError, check_settings, note_adopted},
    status::power::is_stopped,
};

/// Hosts that one transaction moves, so that other writers get their turn.
const HOSTS_PER_COMMIT: usize = 100;
/// A DPU whose last report is so much older than the site's newest was silent before the rollout.
const SILENT_AFTER: Duration = Duration::from_secs(300);

impl Rollouts {
    /// Does what is due. Without an open rollout it costs nothing.
    ///
    /// # Errors
    /// If the database fails. The next call goes on from what was committed.
    pub async fn advance(&self) -> Result<(), StoreError> {
        let is_idle = self.fleet.view().is_none_or(|view| view.target.is_none());
        if is_idle && !self.fleet.is_in_doubt.load(Ordering::Relaxed) {
            return Ok(());
        }
        match self.turn().await {
            Ok(mut turn) => self.step(&mut turn).await,
            Err(RolloutError::Store(error)) => Err(error),
            Err(RolloutError::Refused(_)) => Ok(()),
        }
    }

    pub(super) async fn step(&self, turn: &mut Turn<'_>) -> Result<(), StoreError> {
        let (Some(target), Some(rollout)) = (turn.view.target.clone(), turn.view.state.open_rollout()) else {
            return Ok(());
        };
        if self.store.paused_since().is_some() {
            return Ok(());
        }
        let (phase, site) = (rollout.phase, self.store.cached().await?);
        if phase != Phase::RollingBack {
            let (active, new) = (&turn.view.active.network, &target.network);
            // Also for hosts that were added since.
            if (new.routed.is_some() && active.routed.is_none())
                || (new.intercept.is_some() && active.intercept.is_none())
            {
                give_missing_addresses(&self.store, new, Timestamp::now()).await?;
            }
            let tally = self.look_at_dpus(&turn.view, &target, &site).await;
            let failure = match tally.failure(&self.settings) {
                None if phase == Phase::Paused || !tally.is_stage_over() => return Ok(()),
                None => self.misfit(&turn.view, &target, &site).await?,
                failure => failure,
            };
            let Some(reason) = failure else { return self.go_on(turn, &target, &site).await };
            error!(rollout = target.number, reason, "the rollout goes back");
            let author = Author::controller(reason.clone());
            self.enter(turn, Some(&author), Phase::RollingBack, "stopped and rolled back", reason).await?;
        }
        self.go_back(turn, &site).await
    }

    async fn look_at_dpus(&self, view: &FleetView, target: &FleetConfig, site: &SiteCache) -> Tally {
        let (stage, mut looks) = (view.state.rollout.as_ref().map(|rollout| rollout.stage), Vec::new());
        for stored in site.all() {
            // DPUs' polls must not wait for a look at all of them.
            consume_budget().await;
            let Some(before) = view.reached(&stored).filter(|(reached, _)| reached.stage.is_some()) else { continue };
            let (Some(record), rules) = (site.current(&stored.host.id), self.queries.rules().of(&stored)) else {
                continue;
            };
            for dpu in record.dpus.iter().filter(|dpu| !before.0.unwatched.contains(dpu.id.as_str())) {
                let reported_at = record.observations.get(&dpu.id).map(|seen| seen.observed_at).unwrap_or_default();
                let seen = look(&record, dpu, &before, target, &rules);
                // A tenant who stops a server silences its DPUs. What they have said before still counts.
                if matches!(seen, Seen::Failed(_)) || !is_stopped(&record) {
                    looks.push((dpu.clone(), seen, reported_at, before.0.stage == stage));
                }
            }
        }
        let mut watch = self.fleet.watch.lock().unwrap_or_else(PoisonError::into_inner);
        watch.begin(target.number, Timestamp::now());
        for (dpu, seen, reported_at, in_stage) in looks {
            watch.count(&dpu, seen, reported_at, in_stage, &self.settings);
        }
        watch.tally.clone()
    }

    /// Why the target no longer fits what has been given out since its plan.
    async fn misfit(
        &self,
        view: &FleetView,
        target: &FleetConfig,
        site: &SiteCache,
    ) -> Result<Option<String>, StoreError> {
        let (active, new) = (&view.active.network, &target.network);
        let Some(rollout) = view.state.rollout.as_ref().filter(|rollout| rollout.stage > 0 && active != new) else {
            return Ok(None);
        };
        let opened = site.networks().vpcs().find(|vpc| new.leaves_open(vpc) && !active.leaves_open(vpc)).cloned();
        if let Some(vpc) = opened.filter(|_| !rollout.may_open) {
            return Ok(Some(format!("VPC `{}` would not be isolated from other VPCs", vpc.name)));
        }
        match check_settings(&mut self.store.read().await?, active, new).await {
            Err(AdoptError::Store(error)) => Err(error),
            checked => Ok(checked.err().map(|error| types::one_line(&error.to_string().replace('\n', " ")))),
        }
    }

    /// Begins the next stage. If no host is left that could show anything, all others get the target, which is then active.
    async fn go_on(&self, turn: &mut Turn<'_>, target: &Arc<FleetConfig>, site: &SiteCache) -> Result<(), StoreError> {
        let (records, working) = (site.all(), working_dpus(site));
        let candidates = self.candidates(&turn.view, target, site, &records, &working).await;
        let hosts = next_stage(candidates, self.settings.first_hosts.into());
        let view = &mut turn.view;
        if let Some(rollout) = view.state.rollout.as_mut().filter(|_| !hosts.is_empty()) {
            rollout.stage += 1;
            let (stage, author) = (rollout.stage, Author::controller("no DPU has got worse"));
            info!(rollout = target.number, stage, hosts = hosts.len(), "a stage of the rollout begins");
            // A stage that breaks off is smaller, but never empty.
            for (at, some) in hosts.chunks(HOSTS_PER_COMMIT).enumerate() {
                let mut tx = self.begin_change(Some(&author).filter(|_| at == 0)).await?;
                self.reach(&mut tx, some, target, Some((stage, &working))).await?;
                tx.describe(format!(
                    "began stage {stage} of rollout {} with {} of the hosts",
                    target.number,
                    hosts.len()
                ));
                self.commit(tx, view).await?;
            }
            self.look_at_dpus(view, target, site).await;
            return Ok(());
        }
        let rest: Vec<&HostRecord> =
            records.iter().map(Arc::as_ref).filter(|one| view.reached(one).is_none()).collect();
        for some in rest.chunks(HOSTS_PER_COMMIT) {
            let mut tx = self.begin_change(None).await?;
            self.reach(&mut tx, some, target, None).await?;
            tx.commit().await?;
        }
        (view.state.former, view.state.active, view.active) =
            (Some(view.state.active), target.number, Arc::clone(target));
        self.close(view, Phase::Done).await?;
        give_missing_addresses(&self.store, &target.network, Timestamp::now()).await
    }

    /// The hosts that stages are made of, with those that they have taken.
    async fn candidates<'a>(
        &self,
        view: &FleetView,
        target: &FleetConfig,
        site: &SiteCache,
        records: &'a [Arc<HostRecord>],
        working: &HashSet<MachineId>,
    ) -> Vec<Candidate<'a, &'a HostRecord>> {
        let mut comparison = Comparison::new(&view.active, target, site);
        let mut candidates = Vec::new();
        for record in records {
            consume_budget().await;
            let Some(primary) = record.dpus.first() else { continue };
            let stage = view.reached(record).map(|(reached, _)| reached.stage);
            let shows = |dpu: &fleet::Dpu| working.contains(&dpu.id) && comparison.changes(record, dpu);
            if stage.map_or_else(|| record.dpus.iter().any(shows), |one| one.is_some()) {
                let rules = self.queries.rules().of(record);
                candidates.push(Candidate {
                    host: record.as_ref(),
                    kind: kind_of(site, record, primary),
                    has_tenant: record.instance.is_some(),
                    has_alerts: record
                        .dpus
                        .iter()
                        .any(|dpu| !working.contains(&dpu.id) || !grave_alerts(record, dpu, &rules).is_empty()),
                    rack: record.host.rack.as_deref(),
                    is_reached: stage.is_some(),
                });
            }
        }
        candidates.sort_by(|one, other| one.host.host.name.cmp(&other.host.host.name));
        candidates
    }

    /// Gives hosts the target, under a new version. In a stage, their working DPUs are watched.
    async fn reach(
        &self,
        tx: &mut Tx,
        hosts: &[&HostRecord],
        target: &FleetConfig,
        watched: Option<(u32, &HashSet<MachineId>)>,
    ) -> Result<(), StoreError> {
        let (now, stage) = (Timestamp::now(), watched.map(|(stage, _)| stage));
        for record in hosts {
            let Some(version) = renew(tx, record, now).await? else { continue };
            let rules = self.queries.rules().of(record);
            let alerts =
                record.dpus.iter().filter(|_| stage.is_some()).flat_map(|dpu| grave_alerts(record, dpu, &rules));
            let unwatched =
                record.dpus.iter().filter(|dpu| watched.is_some_and(|(_, working)| !working.contains(&dpu.id)));
            let unwatched = unwatched.map(|dpu| dpu.id.to_string()).collect();
            let reached = Reached { config: target.number, stage, version, alerts: alerts.collect(), unwatched };
            tx.put_finding(&record.host.id, &reached.finding(now)).await?;
        }
        Ok(())
    }

    /// Gives all reached hosts the active configuration again, at once.
    async fn go_back(&self, turn: &mut Turn<'_>, site: &SiteCache) -> Result<(), StoreError> {
        let mut reached = site.all();
        reached.retain(|record| turn.view.reached(record).is_some());
        for some in reached.chunks(HOSTS_PER_COMMIT) {
            let mut tx = self.begin_change(None).await?;
            for record in some {
                if renew(&mut tx, record, Timestamp::now()).await?.is_some() {
                    tx.remove_finding(&record.host.id, FindingId::ROLLOUT).await?;
                }
            }
            tx.commit().await?;
        }
        self.close(&mut turn.view, Phase::RolledBack).await
    }

    async fn close(&self, view: &mut FleetView, phase: Phase) -> Result<(), StoreError> {
        let (Some(rollout), Some(target)) = (&mut view.state.rollout, view.target.take()) else { return Ok(()) };
        rollout.phase = phase;
        if phase == Phase::Done && rollout.stage == 0 {
            rollout.reason = "no working DPU is affected, so all have got it at once, unwatched".to_owned();
        }
        let author = Author::controller("it has reached all DPUs");
        let mut tx = self.begin_change(Some(&author).filter(|_| phase == Phase::Done)).await?;
        tx.describe(format!("finished rollout {}", target.number));
        note_adopted(&mut tx, &view.active.network).await?;
        view.state.remove_unused(&mut tx, target.agent_sha256()).await?;
        self.commit(tx, view).await?;
        info!(rollout = target.number, state = phase.name(), "the rollout is over");
        Ok(())
    }
}

/// The DPUs that can show what a change does: they report, without an error, and are neither fenced nor stopped.
fn working_dpus(site: &SiteCache) -> HashSet<MachineId> {
    let reports = site.last_reports();
    let newest = reports.iter().map(|(_, at, _)| *at).max().unwrap_or_default();
    let works = |(dpu, at, record): &(MachineId, Timestamp, Arc<HostRecord>)| {
        newest.since(*at) < SILENT_AFTER
            && record.observations.get(dpu).is_some_and(|seen| seen.network_error.is_none())
            && record.numbers_of(dpu).held.is_none()
            && !is_stopped(record)
    };
    reports.into_iter().filter(works).map(|(dpu, ..)| dpu).collect()
}

/// Gives a host's network its next version, and returns its number; `None` if the host has been deleted.
async fn renew(tx: &mut Tx, record: &HostRecord, now: Timestamp) -> Result<Option<u64>, StoreError> {
    let Some(host) = tx.host(&record.host.id).await? else { return Ok(None) };
    let (read, quarantine) = (host.desired_network_version, host.quarantine.as_ref());
    let next = tx.set_host_network(&host.id, read, host.use_admin_network, quarantine, now).await?;
    Ok(Some(next.number()))
}
