//! Firmware updates of a vendor's BMC: a task installs an uploaded or downloaded file, whose version appears only after
//! the restart that the component needs.

use std::time::SystemTime;

use axum::{
    Json,
    http::{StatusCode, header},
    response::{IntoResponse, Response},
};
use serde_json::{Value, json};

use super::{
    new_firmware::{NewFirmware, UpdateRefusal, refused},
    vendor::{Vendor, VendorState},
};

const UPDATE: &str = "/redfish/v1/UpdateService";
const TASKS: &str = "/redfish/v1/TaskService/Tasks";

fn inventory(component: &str) -> String {
    format!("{UPDATE}/FirmwareInventory/{component}")
}

/// The parts of a form by name, each only with its first line.
fn parts(body: &[u8]) -> Vec<(String, String)> {
    let text = String::from_utf8_lossy(body);
    let Some((boundary, _)) = text.split_once("\r\n") else { return Vec::new() };
    let part = |part: &str| {
        let (head, content) = part.split_once("\r\n\r\n")?;
        let name = head.split_once("name=\"")?.1.split('"').next()?;
        Some((name.to_owned(), content.lines().next().unwrap_or_default().to_owned()))
    };
    text.split(boundary).filter_map(part).collect()
}

impl Vendor {
    pub(super) fn takes_files_at(&self, path: &str) -> bool {
        self.profile.updates.as_ref().is_some_and(|updates| updates.push.as_deref() == Some(path))
    }

    /// Accepts a file as the whole body, or in a form with the parameters that the component needs.
    pub(super) fn take_file(&self, body: &[u8]) -> Result<Response, UpdateRefusal> {
        let wanted = self.profile.updates.iter().flat_map(|updates| &updates.parameters).collect::<Vec<_>>();
        if wanted.is_empty() {
            let line = String::from_utf8_lossy(body);
            return self.install(NewFirmware::read(line.lines().next().unwrap_or_default(), ' ')?);
        }
        let parts = parts(body);
        let [(first, parameters), (second, file)] = parts.as_slice() else { return Err(refused("Two parts, please.")) };
        if (first.as_str(), second.as_str()) != ("UpdateParameters", "UpdateFile") {
            return Err(refused("The parts are UpdateParameters and UpdateFile."));
        }
        let firmware = NewFirmware::read(file, ' ')?;
        let parameters: Value = serde_json::from_str(parameters).unwrap_or_default();
        match wanted.iter().find(|(component, _)| **component == firmware.component) {
            Some((_, wanted)) if **wanted != parameters => Err(refused(format!("Not with {parameters}."))),
            _ => self.install(firmware),
        }
    }

    /// Downloads a file, of which only the URL matters.
    pub(super) fn fetch(&self, body: &Value) -> Result<Response, UpdateRefusal> {
        if body["TransferProtocol"].as_str().is_none() {
            return Err(refused("There is no TransferProtocol."));
        }
        let file = body["ImageURI"].as_str().and_then(|uri| uri.rsplit('/').next()).unwrap_or_default();
        self.install(NewFirmware::read(file, '@')?)
    }

    fn install(&self, firmware: NewFirmware) -> Result<Response, UpdateRefusal> {
        self.with(|state| {
            if !state.resources.contains_key(&inventory(&firmware.component)) {
                return Err(refused("The image is not for this machine."));
            }
            // An iLO has no tasks for that.
            if let Some(own) = state.resources.get_mut(UPDATE).and_then(|service| service.pointer_mut("/Oem/Hpe/State"))
            {
                *own = "Updating".into();
                state.updates.insert(UPDATE.to_owned(), firmware);
                return Ok(Json(json!({ "error": { "code": "iLO.0.10.ExtendedInfo" } })).into_response());
            }
            let path = begin_task(state, self.profile.jobs.as_deref());
            let hidden = state.faults.hides_tasks;
            let task = state.resources.get(&path).cloned().unwrap_or_default();
            // If a job took over from the task, the job has the progress.
            let told = task["Messages"][0]["MessageArgs"][0].as_str().unwrap_or(&path).to_owned();
            state.updates.insert(told, firmware);
            Ok(match hidden {
                true => StatusCode::ACCEPTED.into_response(),
                false => (StatusCode::ACCEPTED, [(header::LOCATION, path)], Json(task)).into_response(),
            })
        })
    }

    /// A request for the progress of an update completes it, unless a fault keeps it running.
    pub(super) fn look_at_update(&self, path: &str) {
        self.with(|state| {
            if state.faults.forgets_tasks {
                for forgotten in std::mem::take(&mut state.updates).into_keys() {
                    state.resources.remove(&forgotten);
                }
            }
            if state.faults.holds_updates {
                return;
            }
            let Some(firmware) = state.updates.remove(path) else { return };
            let why = state.faults.failing_work.clone();
            let Some(task) = state.resources.get_mut(path) else { return };
            if let Some(own) = task.pointer_mut("/Oem/Hpe/State") {
                *own = if why.is_some() { "Error" } else { "Complete" }.into();
            } else {
                let word = if task["JobState"].is_null() { "TaskState" } else { "JobState" };
                task[word] = match (&why, word) {
                    (None, _) => "Completed",
                    (Some(_), "JobState") => "Failed",
                    (Some(_), _) => "Exception",
                }
                .into();
                if let Some(why) = &why {
                    task["Messages"] = json!([{ "MessageId": "Update.1.0.ApplyFailed", "Message": why }]);
                }
            }
            if why.is_none() {
                state.staged.push(firmware);
            }
        });
    }

    /// A restart of the BMC or the system activates the firmware that needs it.
    pub(super) fn take_firmware(&self, of_bmc: bool) {
        let Some(updates) = &self.profile.updates else { return };
        self.with(|state| {
            let (taken, rest) = std::mem::take(&mut state.staged)
                .into_iter()
                .partition(|firmware: &NewFirmware| (firmware.component == updates.bmc) == of_bmc);
            state.staged = rest;
            for NewFirmware { component, version } in taken {
                if of_bmc {
                    for own in state.resources.values_mut().filter_map(|manager| manager.get_mut("FirmwareVersion")) {
                        *own = version.clone().into();
                    }
                }
                if let Some(member) = state.resources.get_mut(&inventory(&component)) {
                    member["Version"] = version.into();
                }
            }
        });
    }
}

/// Creates a task, and the job that takes over from it if the BMC has jobs. Returns the task's path.
fn begin_task(state: &mut VendorState, jobs: Option<&str>) -> String {
    state.jobs += 1;
    let start = prost_types::Timestamp { nanos: 0, ..SystemTime::now().into() }.to_string();
    let id = if jobs.is_some() { format!("JID_{:012}", state.jobs) } else { state.jobs.to_string() };
    let path = format!("{TASKS}/{id}");
    let mut task = json!({
        "@odata.id": path, "@odata.type": "#Task.v1_7_4.Task", "Id": id, "Name": "Firmware Update",
        "TaskState": "Running", "TaskStatus": "OK", "StartTime": start,
    });
    if let Some(jobs) = jobs {
        let job = format!("{jobs}/{id}");
        let over = json!([{ "MessageId": "Update.1.0.OperationTransitionedToJob", "MessageArgs": [job] }]);
        (task["TaskState"], task["Messages"]) = ("Completed".into(), over);
        let running = json!({ "@odata.id": job, "Id": id, "Name": "Firmware Update", "JobState": "Running" });
        state.resources.insert(job, running);
    }
    state.resources.insert(path.clone(), task);
    let tasks = state.resources.entry(TASKS.to_owned()).or_insert_with(|| json!({ "Members": [] }));
    if let Some(members) = tasks["Members"].as_array_mut() {
        members.push(json!({ "@odata.id": path }));
    }
    path
}
