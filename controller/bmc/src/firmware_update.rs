//! Firmware updates: an image is uploaded to the BMC, or downloaded by it, and installed in a task. For [`crate::service`].

use std::{path::PathBuf, time::Duration};

use serde_json::{Value, json};
use types::Timestamp;

use crate::{
    BmcError, Class, TaskState,
    firmware::{members, service},
    machine::Machine,
    task::{self, Task},
    transport::{Answer, Call, id_of},
};

/// A firmware image for a component.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FirmwareImage {
    /// The component: `bmc`, `uefi`, or any other name.
    pub component: String,
    /// Pattern of the component's inventory ids; `*` stands for any text.
    pub inventory: String,
    /// Where the BMC gets it from.
    pub source: ImageSource,
}

/// Source of a firmware image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ImageSource {
    /// A file that is uploaded.
    File(PathBuf),
    /// A URL that the BMC downloads it from.
    Url(String),
}

/// Number of newest tasks to check.
const TASKS_READ: usize = 10;

/// How long after the start of its update a BMC may present a new TLS key.
const NEW_KEY_AFTER_UPDATE: Duration = Duration::from_secs(2 * 3600);

/// Whether an image is the BMC's own firmware.
fn is_for_bmc(image: &FirmwareImage) -> bool {
    let name = image.component.to_ascii_lowercase();
    name.contains("bmc") || ["idrac", "ilo", "xcc"].iter().any(|own| name.starts_with(own))
}

/// Returns true if the controller can send a file to a BMC with this update service.
pub(crate) fn takes_uploads(class: Class, service: &Value) -> bool {
    // The older endpoint of an iLO needs a session and a different form.
    service["MultipartHttpPushUri"].is_string() || service["HttpPushUri"].is_string() && class != Class::Hpe
}

/// Has the BMC install an image; returns the path of the update task.
pub(crate) async fn update(machine: &Machine<'_>, image: &FirmwareImage) -> Result<String, BmcError> {
    let began = Timestamp::now();
    let targets = targets(machine, image).await?;
    let answer = match &image.source {
        ImageSource::File(file) => {
            let service = service(machine).await?.body;
            match (service["MultipartHttpPushUri"].as_str(), service["HttpPushUri"].as_str()) {
                (Some(link), _) => {
                    let parameters = parameters(machine.class, &image.component, &targets);
                    machine.call.upload(link, file, Some(&parameters)).await?
                }
                (None, Some(link)) if takes_uploads(machine.class, &service) => {
                    machine.call.upload(link, file, None).await?
                }
                _ => return Err(machine.call.unsupported("being sent firmware: have it fetch the file by a URL")),
            }
        }
        ImageSource::Url(url) => fetch(machine, url, &targets).await?,
    };
    if is_for_bmc(image) {
        machine.call.expect_new_key(None, NEW_KEY_AFTER_UPDATE).await;
    }
    if let Some(task) = answer.task(&machine.call) {
        return Ok(task);
    }
    // iLO has no task; its update service shows the progress. Some BMCs accept an update without returning its task.
    let task = if machine.class == Class::Hpe {
        Some(machine.call.service("UpdateService").await?)
    } else {
        task_since(machine, Some(began)).await?
    };
    task.ok_or_else(|| machine.call.unexpected("no task to follow".into()))
}

/// Has the BMC download and install an image.
pub(crate) async fn fetch(machine: &Machine<'_>, url: &str, targets: &[String]) -> Result<Answer, BmcError> {
    let mut body = json!({ "ImageURI": url });
    let protocol = url.split_once("://").map(|(scheme, _)| scheme.to_ascii_uppercase());
    if !targets.is_empty() {
        body["Targets"] = json!(targets);
    }
    let path = machine.call.service("UpdateService").await?;
    let target = match machine.call.find(&path).await? {
        Some(service) => {
            let action = machine.action(&service, "UpdateService.SimpleUpdate").await?;
            if let Some(protocol) = &protocol
                && action.with("TransferProtocol", &[protocol]).is_none()
            {
                return Err(machine.call.unsupported(format!("fetching firmware by {protocol}")));
            }
            action.target
        }
        None => format!("{path}/Actions/UpdateService.SimpleUpdate"),
    };
    if let Some(protocol) = protocol {
        body["TransferProtocol"] = protocol.into();
    }
    machine.start(&target, &body).await
}

/// `Targets` of an update, for vendors whose BMCs do not take them from the image.
async fn targets(machine: &Machine<'_>, image: &FirmwareImage) -> Result<Vec<String>, BmcError> {
    let target = match (machine.class, &*image.component) {
        (Class::Dell | Class::Hpe | Class::LenovoXcc | Class::BlueField, _) => return Ok(Vec::new()),
        (Class::Supermicro, "bmc") => machine.manager().await?.path,
        (Class::Supermicro, "uefi") => machine.part_of_system("Bios").await?,
        (Class::Grace, "bmc") => machine.call.chassis("BMC_0").await?,
        (Class::Grace, _) => machine.call.chassis("HGX_Chassis_0").await?,
        _ => return members(machine, std::slice::from_ref(&image.inventory)).await,
    };
    Ok(vec![target])
}

/// `UpdateParameters` of the multipart form. Existing settings are preserved.
fn parameters(class: Class, component: &str, targets: &[String]) -> Value {
    let mut parameters = json!({ "Targets": targets });
    match (class, component) {
        (Class::Dell, _) => {
            parameters["@Redfish.OperationApplyTime"] = "Immediate".into();
            parameters["Oem"] = json!({});
        }
        (Class::LenovoXcc, _) => parameters["@Redfish.OperationApplyTime"] = "Immediate".into(),
        (Class::Supermicro, "bmc") => {
            let keep = json!({ "PreserveCfg": true, "PreserveSdr": true, "PreserveSsl": true });
            parameters["Oem"] = json!({ "Supermicro": { "BMC": keep } });
        }
        (Class::Supermicro, "uefi") => {
            let keep = json!({ "PreserveME": true, "PreserveNVRAM": true, "PreserveSMBIOS": true });
            parameters["Oem"] = json!({ "Supermicro": { "BIOS": keep } });
        }
        (Class::BlueField, _) => parameters = json!({}),
        (Class::Grace, _) => parameters["ForceUpdate"] = true.into(),
        _ => {}
    }
    parameters
}

/// Progress of an update. On iDRAC the task ends when a job takes over.
pub(crate) async fn progress(call: &Call<'_>, path: &str) -> Result<Task, BmcError> {
    if id_of(path) == "UpdateService" {
        return Ok(of_ilo(&call.get(path).await?.body));
    }
    // From one answer: if a second request for the job's name failed, a running update would count as completed.
    let (read, resource) = task::read_with_resource(call, path).await?;
    match job_of(&resource).filter(|_| read.state == TaskState::Completed) {
        Some(job) => task::read(call, &call.own_path(job)?).await,
        None => Ok(read),
    }
}

/// The job that took over from a task.
fn job_of(task: &Value) -> Option<&str> {
    let messages = task["Messages"].as_array()?;
    let over =
        |entry: &&Value| entry["MessageId"].as_str().is_some_and(|id| id.ends_with("OperationTransitionedToJob"));
    messages.iter().find(over)?["MessageArgs"][0].as_str()
}

/// Progress of iLO's current or last update, from its update service.
fn of_ilo(service: &Value) -> Task {
    let own = &service["Oem"]["Hpe"];
    let state = match own["State"].as_str() {
        Some("Uploading" | "Verifying" | "Writing" | "Updating") => TaskState::Running,
        Some("Idle" | "Complete") => TaskState::Completed,
        Some("Error") => TaskState::Exception,
        _ => TaskState::Other,
    };
    let percent = own["FlashProgressPercent"].as_u64().and_then(|percent| u8::try_from(percent).ok());
    let message = own["Result"]["MessageId"].as_str().unwrap_or_default().to_owned();
    Task { state, percent: percent.unwrap_or_default().min(100), message }
}

/// Path of the newest update task that is still running or started at `since` or later.
pub(crate) async fn task_since(machine: &Machine<'_>, since: Option<Timestamp>) -> Result<Option<String>, BmcError> {
    if machine.class == Class::Hpe {
        let service = service(machine).await?;
        return Ok((of_ilo(&service.body).state == TaskState::Running).then_some(service.path));
    }
    let tasks = machine.call.members_if_any(&machine.call.of_service("TaskService", "Tasks").await?).await?;
    // BMCs report whole seconds.
    let since = since.map(|since| Timestamp::from_micros(since.micros() / 1_000_000 * 1_000_000));
    for path in tasks.into_iter().rev().take(TASKS_READ) {
        let task = match machine.call.get(&path).await {
            // Deleted since it was listed.
            Err(BmcError::Refused { status: 404, .. }) => continue,
            task => task?.body,
        };
        let began = task["StartTime"].as_str().and_then(|at| at.parse::<prost_types::Timestamp>().ok());
        let is_late = began.zip(since).is_some_and(|(began, since)| Timestamp::from(began) >= since);
        let under_way = || async { Ok::<_, BmcError>(is_under_way(progress(&machine.call, &path).await?.state)) };
        if is_update(&task) && (is_late || under_way().await?) {
            return Ok(Some(path));
        }
    }
    Ok(None)
}

fn is_under_way(state: TaskState) -> bool {
    matches!(state, TaskState::New | TaskState::Scheduled | TaskState::Starting | TaskState::Running)
}

/// Update tasks are recognised by name, description, request or messages, depending on the vendor.
fn is_update(task: &Value) -> bool {
    let messages = task["Messages"].as_array().into_iter().flatten().map(|entry| &entry["MessageId"]);
    let places = [&task["Name"], &task["Description"], &task["Payload"]["TargetUri"]].into_iter().chain(messages);
    places.filter_map(Value::as_str).any(|text| text.to_ascii_lowercase().contains("update"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_update_is_known_by_any_of_its_words() {
        for (task, update) in [
            (json!({ "Name": "Firmware Update: BIOS" }), true),
            (
                json!({ "Name": "Task 7", "Payload": { "TargetUri": "/redfish/v1/UpdateService/update-multipart" } }),
                true,
            ),
            (json!({ "Name": "Task 7", "Messages": [{ "MessageId": "Update.1.0.TargetDetermined" }] }), true),
            (json!({ "Name": "Configure: BIOS.Setup.1-1" }), false),
            (json!({}), false),
        ] {
            assert_eq!(is_update(&task), update, "{task}");
        }
    }

    #[test]
    fn an_ilo_tells_at_its_service_how_far_it_is() {
        for (own, state, message) in [
            (json!({ "State": "Writing", "FlashProgressPercent": 40 }), TaskState::Running, ""),
            (json!({ "State": "Complete" }), TaskState::Completed, ""),
            (
                json!({ "State": "Error", "Result": { "MessageId": "iLO.2.24.FirmwareFlashFailed" } }),
                TaskState::Exception,
                "iLO.2.24.FirmwareFlashFailed",
            ),
            (json!({}), TaskState::Other, ""),
        ] {
            let task = of_ilo(&json!({ "Oem": { "Hpe": own } }));
            assert_eq!((task.state, task.message.as_str()), (state, message));
        }
    }
}
