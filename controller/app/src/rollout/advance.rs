//! [`Rollouts::advance`] takes an open rollout one step on: to its next stage, to its end, or back.
//!
//! A stage begins only when each watched DPU of the last stage has soaked or counts as worse, and the worse ones are
//! within the allowed share. That keeps a change that harms DPUs from spreading. A step goes in this order:
//!
//! 1. While the whole site is paused after a restore, nothing happens.
//! 2. A rollback that has begun is completed.
//! 3. The reached DPUs are judged. If too many are worse, the rollout goes back, even if an operator has paused it.
//!    A rollback pauses instead, because going back would bring the mistake back. A repair at once is not judged.
//! 4. A paused rollout, or one whose stage is still soaking, waits.
//! 5. The target is checked against what was allocated since the plan. A conflict sends the rollout back.
//! 6. The next stage begins, or the rollout finishes or waits, as `next_hosts` says.
//!
//! Hosts are changed in several transactions. The phase `RollingBack` is stored before the first of them, and `Done` or
//! `RolledBack` after the last, so the next step takes up the work after a crash.

use std::{
    collections::HashSet,
    sync::{Arc, atomic::Ordering},
};

use fleet::{HostRecord, SiteCache, network::SiteNetwork};
use proto::MachineId;
use store::{Author, StoreError, Tx};
use tokio::task::consume_budget;
use tracing::{error, info};
use types::Timestamp;

use super::{
    candidates::working_dpus,
    config::FleetConfig,
    course::{Halt, Pace},
    fleet::FleetView,
    next_hosts::NextHosts,
    rollouts::{LockedView, RolloutError, Rollouts},
    stored::{Phase, Rollout},
    watch::{DpuCondition, Tally, WatchedDpu, blocking_alerts, failed_build, judge_dpu},
};
use crate::{
    findings::{Given, Reached},
    inventory::give_missing_addresses,
    network::{AdoptError, note_adopted},
    status::power::is_stopped,
};

/// One transaction changes at most this many hosts, so that other writers get their turn.
const HOSTS_PER_COMMIT: usize = 100;

const NO_DPU_CAN_TRY: &str = "no DPU can try it: it waits for one that is fenced, not reporting or stopped, or for \
                              `sitectl rollout resume --at-once`";
const RACKS_ARE_DONE: &str = "the named racks have it: name the next with `sitectl rollout resume --rack RACK`";

/// What a rollout does next.
enum NextStep {
    Wait,
    Proceed,
    RollBack {
        reason: String,
    },
    Halt {
        halt: Halt,
        reason: String,
    },
    /// The DPUs that have halted a rollback have recovered.
    Resume,
}

/// A stage that is beginning.
struct Stage<'a> {
    number: u32,
    /// Of the stage's DPUs, only those in this set are watched.
    working_dpus: &'a HashSet<MachineId>,
}

impl Rollouts {
    /// Takes the step that is due, if any. Without an open rollout it returns at once.
    ///
    /// # Errors
    /// Fails if the database does. The next call goes on from what was committed.
    pub async fn advance(&self) -> Result<(), StoreError> {
        let is_idle = self.fleet.view().is_none_or(|view| view.target.is_none());
        if is_idle && !self.fleet.is_last_commit_uncertain.load(Ordering::Relaxed) {
            return Ok(());
        }
        match self.lock().await {
            Ok(mut locked) => self.step(&mut locked).await,
            Err(RolloutError::Store(error)) => Err(error),
            // A site without network settings has no rollouts.
            Err(RolloutError::Refused(_)) => Ok(()),
        }
    }

    /// Takes the step that is due, for a caller that holds the lock already.
    pub(super) async fn step(&self, locked: &mut LockedView<'_>) -> Result<(), StoreError> {
        let Some(target) = locked.view.target.clone() else { return Ok(()) };
        let Some(rollout) = locked.view.state.open_rollout() else { return Ok(()) };
        if self.store.paused_since().is_some() {
            return Ok(());
        }
        let cache = self.store.cached().await?;
        if rollout.phase == Phase::RollingBack {
            return self.roll_back(&mut locked.view, &cache).await;
        }
        // This is repeated at each step, because a host that is added meanwhile gets numbers by the active settings.
        if adds_pools(&locked.view.active.network, &target.network) {
            give_missing_addresses(&self.store, &target.network, Timestamp::now()).await?;
        }
        match self.decide(&locked.view, rollout, &target, &cache).await? {
            NextStep::Wait => Ok(()),
            NextStep::Proceed => self.proceed(locked, &target, &cache).await,
            NextStep::Halt { halt, reason } => self.halt(locked, halt, reason).await,
            NextStep::Resume => {
                locked.view.state.set_halt(None);
                let author = Author::controller("its DPUs have recovered");
                self.enter_phase(locked, Some(&author), Phase::Running, "resumed", String::new()).await
            }
            NextStep::RollBack { reason } => {
                error!(rollout = target.number, reason, "the rollout goes back");
                let author = Author::controller(reason.clone());
                self.enter_phase(locked, Some(&author), Phase::RollingBack, "stopped and rolled back", reason).await?;
                self.roll_back(&mut locked.view, &cache).await
            }
        }
    }

    async fn halt(&self, locked: &mut LockedView<'_>, halt: Halt, reason: String) -> Result<(), StoreError> {
        info!(reason, "the rollout pauses");
        locked.view.state.set_halt(Some(halt));
        let author = Author::controller(reason.clone());
        self.enter_phase(locked, Some(&author), Phase::Paused, "paused", reason).await
    }

    async fn decide(
        &self,
        view: &FleetView,
        rollout: &Rollout,
        target: &FleetConfig,
        cache: &SiteCache,
    ) -> Result<NextStep, StoreError> {
        if rollout.course.pace != Pace::AtOnce {
            let tally = self.tally_dpus(view, target, cache).await;
            if let Some(step) = self.step_by_tally(rollout, &tally) {
                return Ok(step);
            }
        }
        if let Some(reason) = self.conflict_since_plan(view, target, cache).await? {
            return Ok(NextStep::RollBack { reason });
        }
        Ok(NextStep::Proceed)
    }

    /// Returns `None` if neither the DPUs nor a pause stand against the next stage.
    fn step_by_tally(&self, rollout: &Rollout, tally: &Tally) -> Option<NextStep> {
        let is_paused = rollout.phase == Phase::Paused;
        if let Some(reason) = tally.rollback_reason(&self.settings) {
            if rollout.course.restores.is_none() {
                return Some(NextStep::RollBack { reason });
            }
            if is_paused {
                return Some(NextStep::Wait);
            }
            if tally.worse > rollout.course.accepted_worse {
                return Some(NextStep::Halt { halt: Halt::Worse(tally.worse), reason });
            }
        }
        if !tally.is_stage_over() {
            return Some(NextStep::Wait);
        }
        match rollout.course.halt {
            Some(Halt::Worse(_)) => Some(NextStep::Resume),
            _ if is_paused => Some(NextStep::Wait),
            _ => None,
        }
    }

    /// Judges the watched DPUs of all stages so far, and records the result in the watch.
    async fn tally_dpus(&self, view: &FleetView, target: &FleetConfig, cache: &SiteCache) -> Tally {
        let current_stage = view.state.rollout.as_ref().map(|rollout| rollout.stage);
        let mut watched = Vec::new();
        for stored in cache.all() {
            // The loop yields, so that DPUs' polls do not wait for it on a large site.
            consume_budget().await;
            let Some(reached) = view.reached(&stored) else { continue };
            if reached.mark.stage.is_none() {
                continue;
            }
            // Only `current` has the times of the latest reports.
            let Some(record) = cache.current(&stored.host.id) else { continue };
            let rules = self.queries.rules().of(&stored);
            for dpu in record.dpus.iter() {
                // A fenced DPU gets nothing, and its versions are those of another database.
                let is_fenced = record.numbers_of(&dpu.id).held.is_some();
                if is_fenced || reached.mark.unwatched.contains(dpu.id.as_str()) {
                    continue;
                }
                let condition = judge_dpu(&record, dpu, &reached, &view.active, target, &rules);
                // A tenant who stops a server silences its DPUs. A failure that they reported before still counts.
                if is_stopped(&record, &rules) && !matches!(condition, DpuCondition::Failed(_)) {
                    continue;
                }
                watched.push(WatchedDpu {
                    dpu: dpu.clone(),
                    condition,
                    reported_at: record.observations.get(&dpu.id).map(|report| report.observed_at).unwrap_or_default(),
                    is_in_current_stage: reached.mark.stage == current_stage,
                });
            }
        }
        self.fleet.watch().record_round(target.number, watched, Timestamp::now(), &self.settings)
    }

    /// Returns why the target's network settings conflict with the VPCs, addresses or numbers that are now in use.
    /// Before the first stage, the plan's own check is relied on.
    async fn conflict_since_plan(
        &self,
        view: &FleetView,
        target: &FleetConfig,
        cache: &SiteCache,
    ) -> Result<Option<String>, StoreError> {
        let Some(rollout) = &view.state.rollout else { return Ok(None) };
        // A tenant can take an address while the plan is made, so this is checked before the first stage too.
        if let Some(conflict) = super::public_addresses::conflicts(&view.active, target, cache).pop() {
            return Ok(Some(conflict));
        }
        let active = &view.active.network;
        let new = &target.network;
        let begins_first_stage = rollout.stage == 0 && rollout.course.pace != Pace::AtOnce;
        if begins_first_stage || active == new {
            return Ok(None);
        }
        if !rollout.may_open {
            let opened = cache.networks().vpcs().find(|vpc| new.leaves_open(vpc) && !active.leaves_open(vpc)).cloned();
            if let Some(vpc) = opened {
                return Ok(Some(format!("VPC `{}` would not be isolated from other VPCs", vpc.name)));
            }
        }
        match self.check_network(&view.active, target).await {
            Ok(()) => Ok(None),
            Err(AdoptError::Store(error)) => Err(error),
            Err(conflict) => Ok(Some(types::one_line(&conflict.to_string().replace('\n', " ")))),
        }
    }

    /// Begins the next stage, or finishes the rollout if no candidate is left.
    async fn proceed(
        &self,
        locked: &mut LockedView<'_>,
        target: &Arc<FleetConfig>,
        cache: &SiteCache,
    ) -> Result<(), StoreError> {
        let records = cache.all();
        let working_dpus = working_dpus(cache, self.queries.rules());
        let view = &mut locked.view;
        let hosts = match self.next_hosts(view, target, cache, &records, &working_dpus).await {
            NextHosts::Stage(hosts) => hosts,
            NextHosts::Rest => return self.finish(view, target, &records).await,
            NextHosts::AwaitRacks => return self.halt(locked, Halt::RacksDone, RACKS_ARE_DONE.to_owned()).await,
            NextHosts::AwaitDpus => return self.await_dpus(view).await,
        };
        self.begin_stage(view, target, &hosts, &working_dpus).await?;
        // This starts the clocks of the new stage's DPUs, and lets the status name them at once.
        self.tally_dpus(view, target, cache).await;
        Ok(())
    }

    /// Has the status say why the rollout does not move.
    async fn await_dpus(&self, view: &mut FleetView) -> Result<(), StoreError> {
        let Some(rollout) = &mut view.state.rollout else { return Ok(()) };
        if rollout.reason == NO_DPU_CAN_TRY {
            return Ok(());
        }
        rollout.reason = NO_DPU_CAN_TRY.to_owned();
        let tx = self.begin_change(None).await?;
        self.commit(tx, view).await
    }

    /// Gives `hosts` the target as the next stage. The stage's number is committed with its first hosts, so a stage
    /// that is interrupted is smaller than planned, and the remaining hosts stay candidates.
    async fn begin_stage(
        &self,
        view: &mut FleetView,
        target: &FleetConfig,
        hosts: &[&HostRecord],
        working_dpus: &HashSet<MachineId>,
    ) -> Result<(), StoreError> {
        let Some(rollout) = &mut view.state.rollout else { return Ok(()) };
        rollout.stage += 1;
        rollout.reason.clear();
        let stage = Stage { number: rollout.stage, working_dpus };
        info!(rollout = target.number, stage = stage.number, hosts = hosts.len(), "a stage of the rollout begins");
        let controller = Author::controller("no DPU has got worse");
        let description =
            format!("began stage {} of rollout {} with {} of the hosts", stage.number, target.number, hosts.len());
        for (index, batch) in hosts.chunks(HOSTS_PER_COMMIT).enumerate() {
            // The audit log gets one event for the whole stage.
            let author = if index == 0 { Some(&controller) } else { None };
            let mut tx = self.begin_change(author).await?;
            self.give(&mut tx, view, batch, target, Some(&stage)).await?;
            tx.describe(description.clone());
            self.commit(tx, view).await?;
        }
        Ok(())
    }

    /// Gives all remaining hosts the target without watching them, and makes it the active configuration.
    async fn finish(
        &self,
        view: &mut FleetView,
        target: &Arc<FleetConfig>,
        records: &[Arc<HostRecord>],
    ) -> Result<(), StoreError> {
        let remaining: Vec<&HostRecord> =
            records.iter().map(Arc::as_ref).filter(|record| !view.has_reached(record)).collect();
        for batch in remaining.chunks(HOSTS_PER_COMMIT) {
            let mut tx = self.begin_change(None).await?;
            self.give(&mut tx, view, batch, target, None).await?;
            tx.commit().await?;
        }
        view.state.activate(target.number);
        view.active = Arc::clone(target);
        self.close(view, Phase::Done).await?;
        give_missing_addresses(&self.store, &target.network, Timestamp::now()).await
    }

    /// Gives hosts `config`, each under a new network version. In a stage, the mark also records what was wrong with
    /// the host's DPUs before, so that the target is not blamed for it.
    async fn give(
        &self,
        tx: &mut Tx,
        view: &FleetView,
        hosts: &[&HostRecord],
        config: &FleetConfig,
        stage: Option<&Stage<'_>>,
    ) -> Result<(), StoreError> {
        let now = Timestamp::now();
        for record in hosts {
            let Some(version) = raise_network_version(tx, record, now).await? else { continue };
            // An unreadable mark stays until it is repaired. Its host gets the target when that becomes active.
            if Reached::is_unreadable(record) {
                continue;
            }
            let mut mark =
                Reached::new(record, view.config_of(record).number, Given { config: config.number, version });
            if let Some(stage) = stage {
                mark.stage = Some(stage.number);
                let rules = self.queries.rules().of(record);
                for dpu in record.dpus.iter() {
                    mark.alerts.extend(blocking_alerts(record, dpu, &rules));
                    mark.alerts.extend(failed_build(record, dpu));
                    if !stage.working_dpus.contains(&dpu.id) {
                        mark.unwatched.insert(dpu.id.to_string());
                    }
                }
            }
            tx.put_finding(&record.host.id, &Reached::FINDING.finding(&mark, now)).await?;
        }
        Ok(())
    }

    /// Gives all reached hosts the active configuration again, without stages and without waiting for their DPUs.
    async fn roll_back(&self, view: &mut FleetView, cache: &SiteCache) -> Result<(), StoreError> {
        let records = cache.all();
        let mut reached: Vec<&HostRecord> = records.iter().map(Arc::as_ref).collect();
        reached.retain(|record| view.has_reached(record) || Reached::is_unreadable(record));
        for batch in reached.chunks(HOSTS_PER_COMMIT) {
            let mut tx = self.begin_change(None).await?;
            self.give(&mut tx, view, batch, &view.active, None).await?;
            tx.commit().await?;
        }
        self.close(view, Phase::RolledBack).await
    }

    /// Ends the rollout in `phase`, which is `Done` or `RolledBack`, and removes unused configurations.
    async fn close(&self, view: &mut FleetView, phase: Phase) -> Result<(), StoreError> {
        let Some(target) = view.target.take() else { return Ok(()) };
        let Some(rollout) = &mut view.state.rollout else { return Ok(()) };
        rollout.phase = phase;
        if phase == Phase::Done {
            rollout.reason.clear();
        }
        if phase == Phase::Done && rollout.stage == 0 && rollout.course.pace != Pace::AtOnce {
            rollout.reason = "no working DPU is affected, so all were given it at once, unwatched".to_owned();
        }
        // A rollback got its audit event when it began.
        let author = if phase == Phase::Done { Some(Author::controller("all hosts have been given it")) } else { None };
        let mut tx = self.begin_change(author.as_ref()).await?;
        tx.describe(format!("finished rollout {}", target.number));
        note_adopted(&mut tx, &view.active.network).await?;
        view.state.remove_unused(&mut tx, target.agent_sha256()).await?;
        self.commit(tx, view).await?;
        info!(rollout = target.number, state = phase.name(), "the rollout is over");
        Ok(())
    }
}

/// Returns true if `target` adds a pool from which each DPU needs a number: ASNs for routing, or intercept VTEPs.
fn adds_pools(active: &SiteNetwork, target: &SiteNetwork) -> bool {
    let adds_routing = target.routed.is_some() && active.routed.is_none();
    let adds_intercept = target.intercept.is_some() && active.intercept.is_none();
    adds_routing || adds_intercept
}

/// Raises a host's network version and returns the new number, or `None` if the host has been deleted.
async fn raise_network_version(tx: &mut Tx, record: &HostRecord, now: Timestamp) -> Result<Option<u64>, StoreError> {
    // The host is read again within the transaction, so that a quarantine since `record` was read is not undone.
    let Some(host) = tx.host(&record.host.id).await? else { return Ok(None) };
    let current = host.desired_network_version;
    let next = tx.set_host_network(&host.id, current, host.use_admin_network, host.quarantine.as_ref(), now).await?;
    Ok(Some(next.number()))
}
