//! Stores what a DPU reports: the versions that it runs, and its health.

use std::sync::Arc;

use fleet::{
    AppliedReport, ApplyMode, Dpu, FormerRoute, HELD_SOURCE, HeldVersions, HostRecord, Instance, Observation,
    UpdateStage,
    network::{NetworkVersions, runs_instance, runs_its_part},
};
use proto::{forge::DpuHoldings, health};
use store::{StoreError, Tx};
use types::{HealthReport, Timestamp};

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
        let (cache, runs) = (self.store.cached().await?, RunningVersions::of_report(&observation));
        let reported_use = ReportedUse { seen: &observation, holdings: holdings.as_ref() };
        let record = cache.host_of_dpu(&observation.dpu);
        let Some((record, dpu)) = record.as_ref().and_then(|record| Some((record, record.dpu(&observation.dpu)?)))
        else {
            let refusal = self.unknown_dpu(&observation.dpu, runs).await;
            if matches!(refusal, OpError::FailedPrecondition(_)) {
                Box::pin(reported_use.note_unknown(&self.store)).await?;
            }
            return Err(refusal);
        };
        let stored = record.health.get(&dpu.id).into_iter().flatten().map(|entry| &entry.report);
        let former = stored.into_iter().find(|former| former.source == AGENT_SOURCE);
        let mut report = parse_report("dpu_health", health, AGENT_SOURCE.to_owned(), former, now, LongTexts::Truncate)?;
        report.observed_at = Some(now);
        if is_from_before_fence(record, &observation) {
            return Ok(());
        }
        let held = runs.never_assigned(&self.store, dpu, record, now).or_else(|| fence_without_alert(record, dpu));
        let is_fenced = held.is_some() || record.numbers_of(&dpu.id).held.is_some();
        reported_use.note(&self.store, record, dpu, is_fenced).await?;
        let same = record.observations.get(&dpu.id).is_some_and(|last| observation.repeats(last));
        let former_routes = cache.former_routes.get(dpu.id.as_str());
        let ends_routes = !former_routes.is_empty() && !is_fenced && confirms_desired(record, dpu, &observation);
        if held.is_none() && same && !ends_routes && former.is_some_and(|former| repeats(&report, former)) {
            cache.reported(dpu.id.as_str(), now);
            self.dirty.mark_reported(&dpu.host);
            return Ok(());
        }
        let mut tx = self.begin_even_if_paused(caller).await?.batched();
        if record.host.quarantine.is_some() {
            // Its operator has to see whether the quarantine is in effect, also on a full disk.
            tx.use_reserve(store::Reserve::Half);
        }
        if tx.dpu(&dpu.id).await?.is_none() {
            drop(tx);
            return Err(self.unknown_dpu(&dpu.id, runs).await);
        }
        if let Some(held) = held {
            Box::pin(self.handle_dpu_ahead(&mut tx, dpu, &held, record)).await?;
        }
        if ends_routes {
            Box::pin(end_former_routes(&mut tx, dpu, &observation, &former_routes)).await?;
        }
        note_answer(&mut tx, record, &observation).await?;
        tx.put_observation(&observation).await?;
        tx.put_health_report(&dpu.id, &AppliedReport { mode: ApplyMode::Merge, report }).await?;
        let services = record.instance.as_ref().and_then(|instance| instance.services.as_ref());
        if services.is_some_and(|services| !services.removed.is_empty()) {
            drop_ended_services(&mut tx, &dpu.host).await?;
        }
        tx.commit().await
    }

    /// Fences a DPU that is ahead of the database. One that differs only by rollouts needs no decision of its own: it waits
    /// for the end of the pause without an alert, and gets the site's configuration from then on.
    async fn handle_dpu_ahead(
        &self,
        tx: &mut Tx,
        dpu: &Dpu,
        held: &HeldVersions,
        record: &HostRecord,
    ) -> Result<(), StoreError> {
        if !differs_only_by_rollouts(&self.store, &dpu.id) {
            return fence(tx, dpu, held, record, &self.queries).await;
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
    let instance = record.instance.as_ref().filter(|instance| is_sent(&record, instance));
    let (Some(instance), Some(dpu)) = (instance, record.dpu(&seen.dpu)) else { return Ok(()) };
    if runs_instance(&record, instance) {
        return tx.note_answer(instance, "confirmed", "its DPUs", seen.observed_at).await;
    }
    let Some(error) = seen.network_error.as_ref().filter(|_| !runs_its_part(&record, dpu, instance)) else {
        return Ok(());
    };
    let answer = format!("not applied: {}", types::first_chars(error, MAX_ERROR_CHARS));
    tx.note_answer(instance, &answer, &format!("DPU {}", dpu.name), seen.observed_at).await
}

/// Whether DPUs get the network that the instance's config asks for.
fn is_sent(record: &HostRecord, instance: &Instance) -> bool {
    let waits = instance.network_update.as_ref().is_some_and(|update| update.stage == UpdateStage::Requested);
    !record.host.use_admin_network && !waits
}
