//! Calls of the discovery image (scout) on a host or a DPU: it asks for its task and reports the result. The rules
//! define the task. A result counts only if the image got the task after the host entered its current state.

use std::collections::BTreeMap;

use proto::{
    MachineId, common,
    forge::{self, forge_agent_control_response as control, machine_cleanup_info::CleanupResult},
};
use rules::ScoutTask;
use serde::{Deserialize, Serialize};
use tonic::Status;
use uuid::Uuid;

use super::{
    ForgeService,
    answer::from_store,
    fields::{description, invalid, machine_id},
};
use crate::{
    Timestamp,
    access::Caller,
    store::{Event, EventKind, Finding, FindingId, HostRecord, Tx},
};

/// A call with the same task is not stored again within this many seconds.
const FRESH: u64 = 10;

/// The last task that the image got, and the version of the host's state then.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct AssignedTask {
    task: Option<ScoutTask>,
    run: String,
}

impl AssignedTask {
    fn of(record: &HostRecord, task: Option<ScoutTask>) -> Self {
        Self { task, run: record.life.version.to_string() }
    }

    fn last(record: &HostRecord) -> Option<Self> {
        serde_json::from_value(record.finding(&record.host.id, FindingId::SCOUT_TOLD)?.value.clone()).ok()
    }
}

impl ForgeService {
    pub(super) async fn scout_control(
        &self,
        caller: &Caller,
        request: forge::ForgeAgentControlRequest,
    ) -> Result<forge::ForgeAgentControlResponse, Status> {
        let id = own_machine(caller, request.machine_id.as_ref())?;
        let now = Timestamp::now();
        let record = self.store.cached().await.map_err(from_store)?.current(&id);
        let record = record.ok_or_else(|| from_store(crate::store::StoreError::missing("host", &id)))?;
        let task = self.judge.scout_task(&record, &id);
        if id != record.host.id {
            return Ok(answer(task, &record));
        }
        let told = AssignedTask::of(&record, task);
        let news = AssignedTask::last(&record).as_ref() != Some(&told);
        let events = record.events.get(&id).into_iter().flatten();
        let seen = events.filter(|event| event.kind == EventKind::Seen).map(|event| event.at.micros()).max();
        if news || seen.is_none_or(|seen| now.micros().saturating_sub(seen) > FRESH * 1_000_000) {
            let value = serde_json::to_value(&told).map_err(|error| Status::internal(error.to_string()))?;
            let mut tx = self.store.write().await.map_err(from_store)?;
            tx.put_finding(&id, &Finding::new(FindingId::SCOUT_TOLD, value, now)).await.map_err(from_store)?;
            let seen = Event { kind: EventKind::Seen, at: now, arguments: BTreeMap::new() };
            self.record_event(tx, id, &record.host.id, seen).await?;
        }
        Ok(answer(task, &record))
    }

    pub(super) async fn scout_discovered(
        &self,
        caller: &Caller,
        request: forge::MachineDiscoveryCompletedRequest,
    ) -> Result<forge::MachineDiscoveryCompletedResponse, Status> {
        self.scout_event(caller, request.machine_id.as_ref(), EventKind::Discovered, BTreeMap::new()).await?;
        Ok(forge::MachineDiscoveryCompletedResponse {})
    }

    pub(super) async fn scout_rebooted(
        &self,
        caller: &Caller,
        request: forge::MachineRebootCompletedRequest,
    ) -> Result<forge::MachineRebootCompletedResponse, Status> {
        self.scout_event(caller, request.machine_id.as_ref(), EventKind::Rebooted, BTreeMap::new()).await?;
        Ok(forge::MachineRebootCompletedResponse {})
    }

    /// A cleanup with a failed step has failed, even if the image reports success.
    pub(super) async fn scout_cleaned(
        &self,
        caller: &Caller,
        request: forge::MachineCleanupInfo,
    ) -> Result<forge::MachineCleanupResult, Status> {
        let ok = CleanupResult::Ok as i32;
        let steps = [
            ("nvme", &request.nvme),
            ("ram", &request.ram),
            ("mem_overwrite", &request.mem_overwrite),
            ("ib", &request.ib),
            ("hdd", &request.hdd),
        ];
        let mut faults = BTreeMap::new();
        for (name, step) in steps {
            if let Some(step) = step.as_ref().filter(|step| step.result != ok) {
                description(name, &step.message)?;
                faults.insert(name.to_owned(), step.message.clone());
            }
        }
        if !faults.is_empty() || request.result != ok {
            faults.insert("failed".to_owned(), "true".to_owned());
        }
        self.scout_event(caller, request.machine_id.as_ref(), EventKind::Cleaned, faults).await?;
        Ok(forge::MachineCleanupResult {})
    }

    pub(super) async fn scout_validated(
        &self,
        caller: &Caller,
        request: forge::MachineValidationCompletedRequest,
    ) -> Result<forge::MachineValidationCompletedResponse, Status> {
        let mut faults = BTreeMap::new();
        if let Some(error) = request.machine_validation_error {
            description("machine_validation_error", &error)?;
            faults.extend([("failed".to_owned(), "true".to_owned()), ("error".to_owned(), error)]);
        }
        let (tx, record, id) = self.machine_of(caller, request.machine_id.as_ref()).await?;
        check_is_host(&record, &id)?;
        check_assigned(&record, ScoutTask::Validate)?;
        if request.validation_id != Some(validation_id(&record)) {
            return Err(Status::failed_precondition(format!(
                "validation_id: is not that of {}'s last",
                record.host.name
            )));
        }
        let validated = Event { kind: EventKind::Validated, at: Timestamp::now(), arguments: faults };
        self.record_event(tx, id, &record.host.id, validated).await?;
        Ok(forge::MachineValidationCompletedResponse {})
    }

    pub(super) async fn scout_error(
        &self,
        caller: &Caller,
        request: forge::ForgeScoutErrorReport,
    ) -> Result<forge::ForgeScoutErrorReportResult, Status> {
        description("error", &request.error)?;
        let error = BTreeMap::from([("error".to_owned(), request.error.clone())]);
        let host = self.scout_event(caller, request.machine_id.as_ref(), EventKind::ScoutError, error).await?;
        tracing::warn!(%host, error = %request.error.escape_debug(), "the discovery image reports a fault");
        Ok(forge::ForgeScoutErrorReportResult {})
    }

    /// Records an event that the image reports. Returns the host's name.
    async fn scout_event(
        &self,
        caller: &Caller,
        machine: Option<&common::MachineId>,
        kind: EventKind,
        arguments: BTreeMap<String, String>,
    ) -> Result<String, Status> {
        let (tx, record, id) = self.machine_of(caller, machine).await?;
        let kind = match kind {
            EventKind::Cleaned => {
                check_is_host(&record, &id)?;
                check_assigned(&record, ScoutTask::Clean)?;
                kind
            }
            EventKind::Rebooted if id != record.host.id => EventKind::Booted,
            kind => kind,
        };
        self.record_event(tx, id, &record.host.id, Event { kind, at: Timestamp::now(), arguments }).await?;
        Ok(record.host.name)
    }

    /// The machine that the caller reports for, its host's record, and an open transaction.
    async fn machine_of(
        &self,
        caller: &Caller,
        machine: Option<&common::MachineId>,
    ) -> Result<(Tx, HostRecord, MachineId), Status> {
        let id = own_machine(caller, machine)?;
        let mut tx = self.store.write().await.map_err(from_store)?;
        let record = tx.record_of_machine(&id).await.map_err(from_store)?;
        Ok((tx, record, id))
    }

    async fn record_event(&self, mut tx: Tx, machine: MachineId, host: &MachineId, event: Event) -> Result<(), Status> {
        tx.put_event(&machine, &event).await.map_err(from_store)?;
        tx.commit().await.map_err(from_store)?;
        self.dirty.mark(host.clone());
        Ok(())
    }
}

/// The machine that the caller reports for, if it may.
fn own_machine(caller: &Caller, machine: Option<&common::MachineId>) -> Result<MachineId, Status> {
    let id = machine_id("machine_id", machine)?;
    caller.speaks_of(&id)?;
    Ok(id)
}

/// Refuses DPUs: the image has nothing to clean or validate there.
fn check_is_host(record: &HostRecord, machine: &MachineId) -> Result<(), Status> {
    if *machine == record.host.id {
        return Ok(());
    }
    Err(invalid("machine_id", format_args!("`{machine}` is a DPU, not a host")))
}

/// Refuses a result whose task the image did not get in the host's current state, e.g. a late one.
fn check_assigned(record: &HostRecord, task: ScoutTask) -> Result<(), Status> {
    if AssignedTask::last(record) == Some(AssignedTask::of(record, Some(task))) {
        return Ok(());
    }
    let (name, life) = (&record.host.name, &record.life);
    let fault = format!("{name} was not told to {} since it is in {} ({})", task.name(), life.state, life.version);
    Err(Status::failed_precondition(fault))
}

/// Identifies a validation: one per stay of the host in a state.
fn validation_id(record: &HostRecord) -> common::MachineValidationId {
    let run = record.life.version;
    common::MachineValidationId { value: Uuid::from_u64_pair(run.micros(), run.number()).to_string() }
}

fn answer(task: Option<ScoutTask>, record: &HostRecord) -> forge::ForgeAgentControlResponse {
    use control::{Action, LegacyAction};
    let (legacy, action) = match task {
        None => (LegacyAction::Noop, Action::Noop(control::Noop {})),
        Some(ScoutTask::Discover) => (LegacyAction::Discovery, Action::Discovery(control::Discovery {})),
        Some(ScoutTask::Clean) => (LegacyAction::Reset, Action::Reset(control::Reset {})),
        Some(ScoutTask::Measure) => (LegacyAction::Measure, Action::Measure(control::Measure {})),
        Some(ScoutTask::Retry) => (LegacyAction::Retry, Action::Retry(control::Retry {})),
        Some(ScoutTask::Validate) => {
            let run = control::MachineValidation {
                is_enabled: true,
                validation_id: Some(validation_id(record)),
                ..Default::default()
            };
            (LegacyAction::MachineValidation, Action::MachineValidation(run))
        }
    };
    forge::ForgeAgentControlResponse { legacy_action: legacy.into(), data: None, action: Some(action) }
}
