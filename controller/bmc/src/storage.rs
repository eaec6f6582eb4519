//! Finds and erases the boot storage of Dell hosts (BOSS), and creates its volume. For [`crate::service`].

use serde_json::{Value, json};
use types::Timestamp;

use crate::{BmcError, Class, TaskState, boot::job_id, idrac, machine::Machine, task};

/// Number of newest jobs to check.
const JOBS_READ: usize = 10;

/// Id of the boot storage controller, if there is one.
pub(crate) async fn controller(machine: &Machine<'_>) -> Result<Option<String>, BmcError> {
    if machine.class != Class::Dell {
        return Ok(None);
    }
    if let Some(id) = listed(machine).await? {
        return Ok(Some(id));
    }
    // While the iDRAC takes its inventory, the list is empty or incomplete.
    match idrac::check_ready(machine).await {
        // A locked one may refuse the question, and a host without boot storage is never unlocked for it.
        Ok(()) | Err(BmcError::Refused { status: 400..=428, .. }) => listed(machine).await,
        Err(error) => Err(error),
    }
}

async fn listed(machine: &Machine<'_>) -> Result<Option<String>, BmcError> {
    let members = machine.call.members(&machine.part_of_system("Storage").await?).await?;
    Ok(members.iter().map(|path| job_id(path)).find(|id| id.contains("BOSS")))
}

async fn path(machine: &Machine<'_>) -> Result<String, BmcError> {
    let id = controller(machine).await?.ok_or_else(|| machine.call.unsupported("boot storage"))?;
    machine.call.member(&machine.part_of_system("Storage").await?, &id).await
}

/// The newest job for the boot storage that is still running or started at `since` or later.
pub(crate) async fn job_since(machine: &Machine<'_>, since: Timestamp) -> Result<Option<String>, BmcError> {
    let Some(controller) = controller(machine).await? else { return Ok(None) };
    let manager = machine.manager().await?;
    let offset = manager.body["DateTimeLocalOffset"].as_str().unwrap_or("Z");
    let [jobs, other] = idrac::jobs(machine).await?;
    let jobs = match machine.call.members(&jobs).await {
        Err(BmcError::Refused { status: 404, .. }) => machine.call.members(&other).await?,
        jobs => jobs?,
    };
    // Jobs are listed oldest first.
    for path in jobs.into_iter().rev().take(JOBS_READ) {
        let Some(job) = machine.call.find(&path).await?.map(|job| job.body) else { continue };
        if is_of(&job, &controller) && (began(&job, offset) >= Some(since) || is_under_way(&job)) {
            return Ok(Some(job_id(&path)));
        }
    }
    Ok(None)
}

/// Jobs name their controller: `Configure: BOSS.SL.14-1`.
fn is_of(job: &Value, controller: &str) -> bool {
    ["Name", "Description"].iter().any(|name| job[name].as_str().is_some_and(|text| text.contains(controller)))
}

fn is_under_way(job: &Value) -> bool {
    let state = task::of(job).state;
    matches!(state, TaskState::New | TaskState::Scheduled | TaskState::Starting | TaskState::Running)
}

/// An iDRAC gives its own local time, without the offset, and `TIME_NOW` for a job that did not wait.
fn began(job: &Value, offset: &str) -> Option<Timestamp> {
    let times = ["ActualRunningStartTime", "StartTime", "CompletionTime"].iter().filter_map(|name| job[name].as_str());
    let parse = |text: &str| {
        let whole = format!("{text}{offset}");
        whole.parse().or_else(|_| text.parse()).ok().map(|at: prost_types::Timestamp| at.into())
    };
    times.filter_map(parse).next()
}

/// Erases the drives. Returns the job.
pub(crate) async fn erase(machine: &Machine<'_>) -> Result<String, BmcError> {
    let path = path(machine).await?;
    idrac::check_ready(machine).await?;
    let target = machine.target(&path, "Oem/DellStorage.ControllerDrivesDecommission").await?;
    let answer = machine.start(&target, &json!({ "@Redfish.OperationApplyTime": "Immediate" })).await?;
    let job = answer.task(&machine.call).map(|path| job_id(&path));
    job.ok_or_else(|| machine.call.unexpected("the iDRAC named no job for erasing the boot storage".into()))
}

/// A mirror, if the controller has the drives for one and supports it.
fn raid_type(storage: &Value) -> Result<&'static str, &'static str> {
    let possible: &[&'static str] = match storage["Drives"].as_array().map_or(0, Vec::len) {
        0 => return Err("lists no drives"),
        1 => &["RAID0"],
        _ => &["RAID1", "RAID0"],
    };
    let declared = storage["StorageControllers"][0]["SupportedRAIDTypes"].as_array().filter(|types| !types.is_empty());
    let is_supported = |raid: &&str| declared.is_none_or(|types| types.contains(&Value::from(*raid)));
    possible.iter().copied().find(is_supported).ok_or("supports no RAID type that fits its drives")
}

/// Creates one volume of all drives. Returns the job.
pub(crate) async fn create_volume(machine: &Machine<'_>) -> Result<String, BmcError> {
    let path = path(machine).await?;
    idrac::check_ready(machine).await?;
    let storage = machine.call.get(&path).await?;
    let raid = raid_type(&storage.body).map_err(|why| machine.call.unexpected(format!("{path} {why}")))?;
    let body = json!({ "Name": "VD_0", "RAIDType": raid, "Drives": storage.body["Drives"] });
    let answer = machine.start(&storage.below("Volumes"), &body).await?;
    let job = answer.task(&machine.call).map(|path| job_id(&path));
    job.ok_or_else(|| machine.call.unexpected("the iDRAC named no job for the boot volume".into()))
}
