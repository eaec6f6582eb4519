//! Facts about a host's firmware: what BMCs report, compared with the site's catalogue.

use bmc::Model;
use fleet::FindingId;
use rules::{FactId, Firmware, InstallMethod, UploadStatus};
use serde_json::Value;
use types::Timestamp;

use super::{
    answers::{Answers, BmcReader},
    words,
};
use crate::firmware::{Catalogue, Component, SentFiles, UpdateMethod, UpdateStep, Upload, VersionFault, target};

/// Facts that need an entry in the catalogue and the installed versions.
const COMPARED: [FactId; 5] = [
    Firmware::catalog_entry_found,
    Firmware::component,
    Firmware::method,
    Firmware::pre_update_reset,
    Firmware::file_available,
];

impl BmcReader<'_> {
    /// Finds the first outdated component, and how to update it.
    pub(super) async fn host_firmware(&mut self) -> Answers {
        let catalogue = self.firmware.catalogue();
        let Some(file) = &catalogue.file else {
            // A service of the site may report these facts instead.
            if self.machine.value(Firmware::endpoint_explored).is_none() {
                self.add(["the configuration names no catalogue of firmware (`firmware.catalogue`)".to_owned()]);
            }
            return Vec::new();
        };
        let unknown = || COMPARED.map(|fact| (fact.into(), Value::Null));
        let Some(read) = self.limited(self.bmc.model(self.access)).await else {
            return unknown().into_iter().chain([(Firmware::endpoint_explored.into(), Value::Null)]).collect();
        };
        let mut answers = vec![
            (Firmware::endpoint_explored.into(), true.into()),
            (FindingId::FIRMWARE_READ, self.machine.state_since.into()),
        ];
        self.add(catalogue.refused_change.clone());
        answers.extend(self.compare(&catalogue, file, read).await.unwrap_or_else(|| unknown().into()));
        answers
    }

    /// Compares the installed versions with the catalogue; none if that is not possible, for a reason that is recorded.
    async fn compare(&mut self, catalogue: &Catalogue, file: &str, read: Model) -> Option<Answers> {
        let Some(entry) = catalogue.host(read.class, &read.name) else {
            self.add([format!("{file} has no entry for `{}` of vendor {}", read.name, read.class.name())]);
            return None;
        };
        let reported = self.limited(self.bmc.firmware(self.access, &entry.inventory())).await?;
        let gap = entry.first_gap(&reported).map_err(|fault| self.add([fault.to_string()])).ok()?;
        let mut answers = vec![(Firmware::catalog_entry_found.into(), true.into())];
        // Components keep their order, so the update ends at the first that it may not install.
        let Some(gap) = gap.filter(|gap| self.machine.may_get(&target::of_host(gap.component))) else {
            answers.push((Firmware::component.into(), "".into()));
            return Some(answers);
        };
        let component = gap.component;
        self.add([format!("{} is {}, to be {}", component.name, gap.has, component.version)]);
        let step = UpdateStep {
            vendor: read.class,
            model: read.name,
            component: component.name.clone(),
            file: 0,
            began: 0,
            target: Some(target::of_host(component)),
        };
        answers.push((FindingId::FIRMWARE_STEP, UpdateStep::FINDING.encode(&step)));
        answers.extend(self.component_facts(component).await);
        Some(answers)
    }

    async fn component_facts(&mut self, component: &Component) -> Answers {
        let files = self.firmware.check_files(component).await;
        self.add(files.as_ref().err().map(ToString::to_string));
        vec![
            (Firmware::component.into(), component.name.clone().into()),
            (Firmware::component_type.into(), component.name.clone().into()),
            (Firmware::method.into(), method(&component.method).as_str().into()),
            (Firmware::pre_update_reset.into(), component.reset_before.into()),
            (Firmware::file_available.into(), files.is_ok().into()),
            (Firmware::power_drains_left.into(), component.power_drains.into()),
            (Firmware::more_files.into(), false.into()),
            (Firmware::upload_slot_free.into(), self.firmware.uploads.has_free_slot().into()),
        ]
    }

    fn step(&self) -> Option<UpdateStep> {
        self.machine.typed(&UpdateStep::FINDING)
    }

    /// State of the upload.
    pub(super) async fn host_upload(&mut self) -> Answers {
        let answer = |upload: UploadStatus| (Firmware::upload.into(), upload.as_str().into());
        match self.firmware.uploads.of(self.machine.id) {
            Some(Upload::Running) => vec![answer(UploadStatus::Running)],
            Some(Upload::Accepted(task)) => {
                vec![answer(UploadStatus::Accepted), (FindingId::FIRMWARE_TASK, task.into())]
            }
            Some(Upload::Failed(why)) => {
                self.failed.push((Firmware::upload, why));
                vec![answer(UploadStatus::Failed)]
            }
            // An earlier process or a service has already reported its result.
            None if self.machine.text(Firmware::upload) != Some(UploadStatus::Running.as_str()) => Vec::new(),
            None => self.earlier_upload().await,
        }
    }

    /// State of an upload that an earlier process of the controller started: the BMC may have received the whole file.
    async fn earlier_upload(&mut self) -> Answers {
        let Some(step) = self.step() else { return Vec::new() };
        let since = Timestamp::from_micros(step.began);
        let upload = Firmware::upload.into();
        let Some(task) = self.limited(self.bmc.firmware_task_since(self.access, Some(since))).await else {
            return vec![(upload, Value::Null)];
        };
        if task.is_none() {
            self.failed.push((Firmware::upload, "the controller ended before the BMC had the file".to_owned()));
            return vec![(upload, UploadStatus::Failed.as_str().into())];
        }
        vec![(upload, UploadStatus::Accepted.as_str().into()), (FindingId::FIRMWARE_TASK, task.into())]
    }

    /// State of the BMC's update task.
    pub(super) async fn host_firmware_task(&mut self) -> Answers {
        let Some(path) = self.machine.text(FindingId::FIRMWARE_TASK) else { return Vec::new() };
        let word = match self.try_read(self.bmc.firmware_task(self.access, path)).await {
            Ok(task) if task.state == bmc::TaskState::Completed && self.lacks_next_file() => {
                Some(rules::TaskState::Interrupted.as_str())
            }
            Ok(task) => {
                self.note(Firmware::task, &task);
                Some(words::firmware_task(task.state))
            }
            Err(cannot) => cannot.then(|| rules::TaskState::QueryError.as_str()),
        };
        vec![(Firmware::task.into(), word.into())]
    }

    /// True if the component needs another file, and the catalogue has replaced its files meanwhile.
    fn lacks_next_file(&self) -> bool {
        self.machine.value(Firmware::more_files) == Some(&Value::Bool(true))
            && self.step().is_some_and(|step| step.is_superseded(&self.firmware.catalogue()))
    }

    /// Returns the step that was carried out last. The stored one may be the next, whose file has not been sent.
    fn last_step(&self) -> Option<UpdateStep> {
        let step = self.step()?;
        let has_file = step.target.as_ref().is_some_and(|target| !target.file.is_empty());
        match self.machine.typed(&SentFiles::FINDING).and_then(|mut sent| sent.files.pop()) {
            Some(sent) if has_file && step.began == 0 => {
                Some(UpdateStep { component: sent.target.component.clone(), target: Some(sent.target), ..step })
            }
            _ => Some(step),
        }
    }

    /// Whether the component that was updated last has the version that it was given, or that the catalogue wants now.
    pub(super) async fn host_firmware_target(&mut self) -> Answers {
        // Without a step, a service does the update and reports this.
        let Some(step) = self.last_step() else { return Vec::new() };
        let catalogue = self.firmware.catalogue();
        let unknown = vec![(Firmware::at_target.into(), Value::Null)];
        let Some(mut component) = step.component(&catalogue).cloned() else {
            self.add([format!("the catalogue of firmware has no `{}` for this host any more", step.component)]);
            return vec![(Firmware::at_target.into(), true.into())];
        };
        let wanted = [component.inventory.clone()];
        let Some(reported) = self.limited(self.bmc.firmware(self.access, &wanted)).await else { return unknown };
        let is_current = component.older(&reported) == Ok(None);
        if !is_current && let Some(given) = step.target {
            component.version = given.version;
        }
        match component.older(&reported) {
            Ok(older) => {
                self.add(older.map(|has| format!("{} is {has}, to be {}", component.name, component.version)));
                vec![(Firmware::at_target.into(), older.is_none().into())]
            }
            // An update that ends with such a version has not brought the wanted one.
            Err(fault @ VersionFault::Unordered { .. }) => {
                self.add([fault.to_string()]);
                vec![(Firmware::at_target.into(), false.into())]
            }
            Err(fault) => {
                self.add([fault.to_string()]);
                unknown
            }
        }
    }
}

/// The method as rules know it.
fn method(method: &UpdateMethod) -> InstallMethod {
    match method {
        UpdateMethod::Upload(_) => InstallMethod::RedfishUpload,
        UpdateMethod::Script => InstallMethod::Script,
        UpdateMethod::Scout => InstallMethod::Scout,
        UpdateMethod::Manual => InstallMethod::Manual,
    }
}
