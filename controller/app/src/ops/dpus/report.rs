//! Stores what a DPU reports: the versions that it runs, and its health.
//!
//! # Invariant
//!
//! A report confirms only what this database has assigned. One that is ahead of it fences its DPU, and what it names is
//! reserved before anything else is stored.
//!
//! # The failure that it prevents
//!
//! After a restore, a DPU runs versions that the database has lost. Taken as a confirmation, its report would end a
//! release or a former route that the DPU has never carried out.
//!
//! # Order of steps
//!
//! 1. Refuse the report of an unknown DPU, and drop one from before its DPU's fence.
//! 2. Note what a DPU uses that is ahead of the database.
//! 3. Stop if the report only repeats the last one. Nearly all do, and they need no transaction.
//! 4. Refuse it if the database is far behind, unless safety depends on it. The DPU's next pass repeats it.
//! 5. Store it, together with the fence or the end of the routes that it shows.

use std::sync::Arc;

use fleet::{
    AppliedReport, ApplyMode, Dpu, FormerRoute, HELD_SOURCE, HeldVersions, HostRecord, Instance, Observation,
    UpdateStage,
    network::{NetworkVersions, runs_instance, runs_its_part},
};
use proto::{forge::DpuHoldings, health};
use rules::{Purpose, RuleSet};
use store::{Author, StoreError, Tx};
use types::{HealthReport, Timestamp};

use super::ended_faults::{describe, ended_faults, first_began_at};
use crate::{
    facts::AGENT_SOURCE,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
        hosts::health_report::{LongTexts, parse_report},
        instances::services::drop_ended_services,
        restore::{
            fencing::{RunningVersions, fence, unfence},
            holdings::{ReportedUse, differs_only_by_rollouts},
        },
    },
};

/// Characters of a DPU's error that are kept.
const MAX_ERROR_CHARS: usize = 500;

/// With so many writers in its queue, the database takes no further ordinary report. A longer queue would keep decisions
/// waiting until they time out, and would store reports whose agents have given up.
const MAX_QUEUED_WRITERS: usize = 500;

/// A report that has to be stored, with what follows from it.
struct News {
    observation: Observation,
    health: HealthReport,
    /// By the cache, the DPU runs versions that the database has never assigned.
    is_ahead: bool,
    /// The report confirms the end of these routes.
    ended_routes: Vec<Arc<FormerRoute>>,
}

impl Operations {
    /// Stores a DPU's report, with what its agent adds while the site refuses to configure the DPU. A report
    /// that repeats the last changes only a time in memory.
    pub async fn report_dpu_status_with_holdings(
        &self,
        caller: &Caller,
        observation: Observation,
        health: health::HealthReport,
        holdings: Option<DpuHoldings>,
    ) -> Result<(), OpError> {
        caller.require(Permission::RunDpuAgent)?;
        caller.authorize_for(&observation.dpu)?;
        let now = observation.observed_at;
        let cache = self.store.cached().await?;
        let runs = RunningVersions::of_report(&observation);
        let reported_use = ReportedUse { seen: &observation, holdings: holdings.as_ref() };
        let record = cache.host_of_dpu(&observation.dpu);
        let Some((record, dpu)) = record.as_ref().and_then(|record| Some((record, record.dpu(&observation.dpu)?)))
        else {
            let refusal = self.unknown_dpu(&observation.dpu, runs).await;
            if matches!(refusal, OpError::FailedPrecondition(_)) {
                Box::pin(reported_use.note_unknown(&self.store)).await?;
                Box::pin(self.keep_reported_addresses(&observation.dpu)).await?;
            }
            return Err(refusal);
        };
        let former_health = agents_health(record, dpu);
        let mut health =
            parse_report("dpu_health", health, AGENT_SOURCE.to_owned(), former_health, now, LongTexts::Truncate)?;
        health.observed_at = Some(now);
        if is_from_before_fence(record, &observation) {
            return Ok(());
        }

        let is_ahead = self.versions_ahead(record, dpu, &observation).is_some();
        let is_fenced = is_ahead || record.numbers_of(&dpu.id).held.is_some();
        reported_use.note(&self.store, record, dpu, is_fenced).await?;
        if is_fenced {
            Box::pin(self.keep_reported_addresses(&dpu.id)).await?;
        }

        let mut ended_routes = cache.former_routes.get(dpu.id.as_str());
        if !ended_routes.is_empty() && (is_fenced || !confirms_desired(record, dpu, &observation)) {
            ended_routes.clear();
        }
        let is_repeated = record.observations.get(&dpu.id).is_some_and(|last| observation.repeats(last))
            && former_health.is_some_and(|former| repeats(&health, former));
        if is_repeated && !is_ahead && ended_routes.is_empty() {
            cache.reported(dpu.id.as_str(), now);
            self.dirty.mark_reported(&dpu.host);
            return Ok(());
        }
        let is_urgent = is_fenced || record.is_quarantined();
        if !is_urgent && self.store.queued_writers() >= MAX_QUEUED_WRITERS {
            // After `Unavailable`, the agent would connect anew, which costs far more than its report.
            return Err(OpError::Exhausted(
                "the controller is behind with reports: send the next one as usual".to_owned(),
            ));
        }
        self.store_report(caller, record, dpu, News { observation, health, is_ahead, ended_routes }).await
    }

    async fn store_report(&self, caller: &Caller, record: &HostRecord, dpu: &Dpu, news: News) -> Result<(), OpError> {
        let News { observation, health, is_ahead, ended_routes } = news;
        let mut tx = self.begin_even_if_paused(caller).await?.batched();
        if record.is_quarantined() {
            // Its operator has to see whether the quarantine is in effect, also on a full disk.
            tx.use_reserve(store::Reserve::Half);
        }
        if tx.dpu(&dpu.id).await?.is_none() {
            drop(tx);
            return Err(self.unknown_dpu(&dpu.id, RunningVersions::of_report(&observation)).await);
        }
        if is_ahead {
            Box::pin(self.handle_dpu_ahead(&mut tx, dpu, &observation)).await?;
        }
        if !ended_routes.is_empty() {
            Box::pin(end_former_routes(&mut tx, dpu, &observation, &ended_routes)).await?;
        }
        note_answer(&mut tx, record, &observation).await?;
        note_ended_faults(&mut tx, &self.queries.rules().of(record), record, dpu, &health);
        tx.put_observation(&observation).await?;
        tx.put_health_report(&dpu.id, &AppliedReport { mode: ApplyMode::Merge, report: health }).await?;
        let services = record.instance.as_ref().and_then(|instance| instance.services.as_ref());
        if services.is_some_and(|services| !services.removed.is_empty()) {
            drop_ended_services(&mut tx, &dpu.host).await?;
        }
        tx.commit().await
    }

    /// Returns the versions by which a report shows a DPU to be ahead of the database.
    fn versions_ahead(&self, record: &HostRecord, dpu: &Dpu, seen: &Observation) -> Option<HeldVersions> {
        let runs = RunningVersions::of_report(seen);
        runs.never_assigned(&self.store, dpu, record, seen.observed_at).or_else(|| fence_without_alert(record, dpu))
    }

    /// Fences a DPU that is ahead of the database. One that differs only by rollouts needs no decision of its own: it waits
    /// for the end of the pause without an alert, and gets the site's configuration from then on.
    async fn handle_dpu_ahead(&self, tx: &mut Tx, dpu: &Dpu, seen: &Observation) -> Result<(), StoreError> {
        // An operator may have accepted the DPU, or resumed the site, while this report waited for the database.
        let record = &tx.host_record(&dpu.host).await?;
        let Some(held) = &self.versions_ahead(record, dpu, seen) else { return Ok(()) };
        if !differs_only_by_rollouts(&self.store, &dpu.id) {
            return fence(tx, dpu, held, RunningVersions::of_report(seen), record, &self.queries).await;
        }
        if self.store.paused_since().is_none() {
            tracing::info!(dpu = %dpu.name, "a DPU differs from the backup only by rollouts, and is configured again");
            return unfence(tx, &self.store, dpu, held, Timestamp::now()).await;
        }
        tx.hold(&dpu.id, held).await?;
        tx.remove_health_report(&dpu.id, HELD_SOURCE).await?;
        Ok(())
    }
}

/// Has the commit record the faults that a report ends, for operators and for the host's tenant. A change that has an
/// author keeps its own record.
fn note_ended_faults(tx: &mut Tx, rules: &RuleSet, record: &HostRecord, dpu: &Dpu, health: &HealthReport) {
    let Some(former) = agents_health(record, dpu) else { return };
    let mut faults = ended_faults(former, health, rules.purposes());
    // The rules raise such an alert in the agent's name, and do so for all DPUs after an outage of the controller.
    faults.retain(|alert| !rules.purposes().includes(Purpose::Silence, &alert.id));
    let Some(began_at) = first_began_at(&faults) else { return };
    if tx.author().is_some() {
        return;
    }
    tx.set_author(Some(&Author::controller("its DPU reports that")));
    tx.describe(format!("fault of DPU {} ended: {}, since {began_at}", dpu.name, describe(&faults)));
    if let Some(instance) = &record.instance
        && rules.is_for(Purpose::InUse, &record.life.state)
    {
        let name = instance.id_and_name();
        tx.tell_tenant(
            &instance.tenant,
            format!("instance {name}: a fault of its network card ended, since {began_at}"),
        );
    }
}

/// Returns the health that a DPU's agent has reported last.
fn agents_health<'a>(record: &'a HostRecord, dpu: &Dpu) -> Option<&'a HealthReport> {
    record.health.get(&dpu.id)?.iter().map(|entry| &entry.report).find(|report| report.source == AGENT_SOURCE)
}

/// True if a fenced DPU's report is of an earlier version than the one for which it is fenced. Such a report was delayed,
/// and would hide the DPU's tenant from `sitectl dpu accept`.
fn is_from_before_fence(record: &HostRecord, seen: &Observation) -> bool {
    let Some(fenced) = record.numbers_of(&seen.dpu).held.and_then(|held| held.observed_network_version) else {
        return false;
    };
    seen.observed_network_version.is_some_and(|runs| runs.number() < fenced.number() && runs.micros() < fenced.micros())
}

/// Returns the fence of a DPU that has no alert for it. Each report has to show again that the DPU needs none.
fn fence_without_alert(record: &HostRecord, dpu: &Dpu) -> Option<HeldVersions> {
    let held = record.numbers_of(&dpu.id).held?;
    let has_alert = record.health.get(&dpu.id).into_iter().flatten().any(|entry| entry.report.source == HELD_SOURCE);
    if has_alert { None } else { Some(held) }
}

/// True if a report shows the versions that the DPU is to run.
fn confirms_desired(record: &HostRecord, dpu: &Dpu, seen: &Observation) -> bool {
    let runs = NetworkVersions { host: seen.observed_network_version, instance: seen.observed_instance_version };
    runs == NetworkVersions::desired(record, dpu)
}

/// Ends a DPU's former routes of public addresses, unless its versions have changed since the cache was read.
async fn end_former_routes(
    tx: &mut Tx,
    dpu: &Dpu,
    seen: &Observation,
    routes: &[Arc<FormerRoute>],
) -> Result<(), StoreError> {
    if confirms_desired(&tx.host_record(&dpu.host).await?, dpu, seen) {
        for route in routes {
            tx.end_former_route(route).await?;
        }
    }
    Ok(())
}

/// Whether a report says the same as the one before it.
fn repeats(report: &HealthReport, former: &HealthReport) -> bool {
    let HealthReport { source, observed_at: _, expires_at: _, successes, alerts, triggered_by } = report;
    (source, successes, alerts, triggered_by)
        == (&former.source, &former.successes, &former.alerts, &former.triggered_by)
}

/// Adds to an instance's history that its DPUs have confirmed a version, or that one could not apply it, before the
/// report is stored. `known` is the host as the caller found it in memory.
async fn note_answer(tx: &mut Tx, known: &HostRecord, seen: &Observation) -> Result<(), StoreError> {
    fn applied(seen: &Observation) -> impl PartialEq {
        (seen.observed_instance_version, seen.observed_instance_config_version, &seen.network_error)
    }
    if known.instance.is_none() || known.observations.get(&seen.dpu).is_some_and(|last| applied(last) == applied(seen))
    {
        return Ok(());
    }
    // Another DPU's report can be in this transaction.
    let mut record = tx.host_record(&known.host.id).await?;
    record.observations.insert(seen.dpu.clone(), Box::new(seen.clone()));
    let Some(instance) = record.instance.as_ref().filter(|instance| is_sent(&record, instance)) else { return Ok(()) };
    let Some(dpu) = record.dpu(&seen.dpu) else { return Ok(()) };
    if runs_instance(&record, instance) {
        return tx.note_answer(instance, "confirmed", "its DPUs", seen.observed_at).await;
    }
    let Some(error) = &seen.network_error else { return Ok(()) };
    if runs_its_part(&record, dpu, instance) {
        return Ok(());
    }
    let answer = format!("not applied: {}", types::first_chars(error, MAX_ERROR_CHARS));
    tx.note_answer(instance, &answer, &format!("DPU {}", dpu.name), seen.observed_at).await
}

/// Whether DPUs get the network that the instance's config asks for.
fn is_sent(record: &HostRecord, instance: &Instance) -> bool {
    let waits = instance.network_update.as_ref().is_some_and(|update| update.stage == UpdateStage::Requested);
    !record.host.use_admin_network && !waits
}
