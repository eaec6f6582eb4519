//! Calls of the discovery image (scout) on a host or a DPU, as calls about its work order: asking for a task takes the
//! order, and a result ends it. A result counts only for an open order that the image has taken.

use std::collections::BTreeMap;

use fleet::{Event, EventKind, HostRecord, WorkLease, WorkOrder, validation::RUN};
use proto::{
    MachineId, common,
    forge::{self, machine_cleanup_info::CleanupResult},
};
use rules::ScoutTask;
use store::StoreError;
use types::Timestamp;

use super::{
    hardware_report::parse_wipes,
    image_order::{leased, taken, taken_by_host},
    validation::{end_run, order_of_run},
};
use crate::{
    act,
    interlocks::Intent,
    ops::{
        caller::{Caller, Permission},
        context::{Change, Operations},
        error::OpError,
        fields::check_description,
    },
};

impl Operations {
    /// The task that a machine's image has to do now, with its order. Writes only to take the order.
    pub async fn take_image_task(
        &self,
        caller: &Caller,
        id: &MachineId,
    ) -> Result<Option<(WorkOrder, ScoutTask)>, OpError> {
        caller.require(Permission::RunDiscovery)?;
        caller.authorize_for(id)?;
        let site = self.store.cached().await?;
        let record = site.current(id).ok_or_else(|| OpError::Store(StoreError::missing("host", id)))?;
        if *id == record.host.id {
            site.polled(id.as_str(), Timestamp::now());
            if self.queries.misses_image(&record) {
                self.dirty.mark(id.clone());
            }
        }
        let permitted = |record: &HostRecord| {
            leased(record, id)
                .filter(|(_, task)| self.hold_on(record, |rules| Intent::image_task(rules, *task)).is_none())
        };
        // After a restore, the order may have been done long ago.
        let work = permitted(&record).filter(|_| self.store.paused_since().is_none());
        if work.as_ref().is_none_or(|(order, _)| record.work.contains(order)) {
            return Ok(work);
        }
        let (mut tx, record) = self.begin_for_machine(caller, id).await?;
        let work = permitted(&record);
        if let Some((order, task)) = &work {
            tx.store_work(order).await?;
            if *task == ScoutTask::Validate && *id == record.host.id {
                self.begin_run(&mut tx, &record, order).await?;
            }
            tx.commit().await?;
        }
        Ok(work)
    }

    /// Records that an image has reported the hardware. It may do so unasked when it starts, which only shows that it
    /// runs.
    pub async fn image_discovered(&self, caller: &Caller, id: &MachineId) -> Result<(), OpError> {
        caller.require(Permission::RunDiscovery)?;
        let (tx, record) = self.begin_for_machine(caller, id).await?;
        if let Some((order, ScoutTask::Discover)) = taken(&record, id) {
            end_order(tx, order, None).await?;
        } else {
            let kind = if *id == record.host.id { EventKind::Seen } else { EventKind::Booted };
            record_event(tx, id, kind).await?;
        }
        Ok(())
    }

    /// Records a restart. The image that had the order is gone with it, so its lease ends.
    pub async fn image_rebooted(&self, caller: &Caller, id: &MachineId) -> Result<(), OpError> {
        caller.require(Permission::RunDiscovery)?;
        let (mut tx, record) = self.begin_for_machine(caller, id).await?;
        let order = taken(&record, id).map(|(order, _)| order);
        let is_testing = |order: &&WorkOrder| {
            RUN.of(&record).is_some_and(|run| run.value.id == order.id.to_string() && !run.value.running.is_empty())
        };
        if let Some(order) = order.filter(is_testing) {
            // Otherwise each boot would get the test that has crashed the last.
            let fault = end_run(&mut tx, &record, order, "the host has restarted during it", None).await?;
            act::work_has_failed(&mut tx, order, &fault.unwrap_or_default(), Timestamp::now()).await?;
        } else if let Some(order) = order {
            let lease =
                order.lease.clone().map(|lease| WorkLease { until: lease.until.min(Timestamp::now()), ..lease });
            tx.store_work(&WorkOrder { lease, progress: String::new(), ..order.clone() }).await?;
        }
        let kind = if *id == record.host.id { EventKind::Rebooted } else { EventKind::Booted };
        record_event(tx, id, kind).await?;
        Ok(())
    }

    /// Ends a host's cleanup. One with a failed step, or a disk that was not wiped, has failed, even if the image reports
    /// success.
    pub async fn image_cleaned(
        &self,
        caller: &Caller,
        id: &MachineId,
        request: &forge::MachineCleanupInfo,
    ) -> Result<(), OpError> {
        caller.require(Permission::ReportHostResults)?;
        let ok = CleanupResult::Ok as i32;
        let steps = [
            ("nvme", &request.nvme),
            ("ram", &request.ram),
            ("mem_overwrite", &request.mem_overwrite),
            ("ib", &request.ib),
            ("hdd", &request.hdd),
        ];
        let mut errors = Vec::new();
        for (name, step) in steps {
            if let Some(step) = step.as_ref().filter(|step| step.result != ok) {
                check_description(name, &step.message)?;
                errors.push(format!("{name}: {}", step.message));
            }
        }
        let wipes = request.wipe.as_ref().map(parse_wipes).transpose()?;
        let (mut tx, record) = self.begin_for_machine(caller, id).await?;
        let order = taken_by_host(&record, id, ScoutTask::Clean)?;
        errors.extend(self.judge_wipes(&mut tx, &record, wipes.as_deref(), request.tpm.as_ref()).await?);
        let error = (!errors.is_empty() || request.result != ok).then(|| errors.join("; "));
        end_order(tx, order, error.as_deref()).await?;
        Ok(())
    }

    /// Ends a host's validation; as failed if there is an `error`.
    pub async fn image_validated(
        &self,
        caller: &Caller,
        id: &MachineId,
        validation: Option<&common::MachineValidationId>,
        error: Option<&str>,
    ) -> Result<(), OpError> {
        caller.require(Permission::ReportHostResults)?;
        check_description("machine_validation_error", error.unwrap_or_default())?;
        let (mut tx, record) = self.begin_for_machine(caller, id).await?;
        let order = order_of_run(&record, id, validation)?;
        // An image that knows no tests has one result, which stands for no list of the site.
        let single = self.queries.switches().tests.is_none().then_some(error);
        let fault =
            end_run(&mut tx, &record, order, "the discovery image has not run it: build that again", single).await?;
        end_order(tx, order, error.or(fault.as_deref())).await?;
        Ok(())
    }

    /// Records an error for people, who see it with the order. The image may still complete the work.
    pub async fn image_failed(&self, caller: &Caller, id: &MachineId, error: &str) -> Result<(), OpError> {
        caller.require(Permission::RunDiscovery)?;
        check_description("error", error)?;
        let (mut tx, record) = self.begin_for_machine(caller, id).await?;
        if let Some((order, _)) = taken(&record, id) {
            tx.store_work(&WorkOrder { progress: error.to_owned(), ..order.clone() }).await?;
        }
        tx.commit().await?;
        let host = &record.host.name;
        tracing::warn!(%host, error = %error.escape_debug(), "the discovery image reports a fault");
        Ok(())
    }

    /// Begins a change for a machine that the caller may report for, with its host's record.
    async fn begin_for_machine(&self, caller: &Caller, id: &MachineId) -> Result<(Change<'_>, HostRecord), OpError> {
        caller.authorize_for(id)?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        let record = tx.record_of_machine(id).await?;
        Ok((tx, record))
    }
}

/// Ends an order: as done, or as failed if there is an error.
async fn end_order(mut tx: Change<'_>, order: &WorkOrder, error: Option<&str>) -> Result<(), OpError> {
    let now = Timestamp::now();
    match error {
        None => act::work_is_done(&mut tx, order, now).await,
        Some("") => act::work_has_failed(&mut tx, order, "the discovery image does not say why", now).await,
        Some(error) => act::work_has_failed(&mut tx, order, error, now).await,
    }?;
    tx.commit().await
}

async fn record_event(mut tx: Change<'_>, machine: &MachineId, kind: EventKind) -> Result<(), OpError> {
    tx.put_event(machine, &Event { kind, at: Timestamp::now(), arguments: BTreeMap::new() }).await?;
    tx.commit().await
}
