//! Facts about a DPU's firmware: whether it is that of the site's catalogue, and how far an update is.

use bmc::{Class, TaskState};
use fleet::FindingId;
use rules::{Dpu, UpdatePhase};
use serde_json::Value;
use types::Timestamp;

use super::answers::{Answers, BmcReader};
use crate::firmware::{DpuUpdate, Upload, target};

const NO_TARGET: &str =
    "the configuration names no firmware for DPUs: set `firmware.dpu_bmc`, or `dpus` in `firmware.catalogue`";
const NO_FILE: &str = ": give its file under `dpus` in `firmware.catalogue`, or update it by hand";

/// A DPU's firmware compared with the catalogue.
struct Comparison {
    matches: bool,
    /// For the first component that differs and has a file.
    update: Option<DpuUpdate>,
}

impl BmcReader<'_> {
    pub(super) async fn dpu_firmware(&mut self) -> Answers {
        let version = self.limited(self.bmc.firmware_version(self.access)).await.flatten();
        // Without a target version the result is unknown, not "yes".
        let compared = match &version {
            Some(version) => self.compare_dpu(version).await,
            None => None,
        };
        let matches = compared.as_ref().map(|compared| compared.matches);
        let mut answers =
            vec![(Dpu::firmware_matches.into(), matches.into()), (Dpu::bmc_firmware.into(), version.into())];
        let stored = self.machine.typed(&DpuUpdate::FINDING).flatten();
        let unknown = (Dpu::firmware_update.into(), Value::Null);
        match compared.map(|compared| compared.update) {
            Some(Some(due)) => {
                let begun = stored.filter(|stored| stored.component == due.component && stored.version == due.version);
                let mut update = begun.map_or_else(
                    || due.clone(),
                    |begun| DpuUpdate { model: due.model.clone(), target: due.target.clone(), ..begun },
                );
                if update.phase == UpdatePhase::Running {
                    update.phase = self.follow(&mut update).await.unwrap_or(UpdatePhase::Running);
                }
                answers.push((Dpu::firmware_update.into(), update.phase.as_str().into()));
                answers.push((FindingId::FIRMWARE_STEP, DpuUpdate::FINDING.encode(&Some(update))));
            }
            _ if stored.is_none() => {}
            Some(None) => answers.extend([unknown, (FindingId::FIRMWARE_STEP, Value::Null)]),
            // The update goes on when the BMC is back.
            None => answers.push(unknown),
        }
        answers
    }

    /// How a running update has ended; `None` if it has not, or the BMC does not tell.
    async fn follow(&mut self, update: &mut DpuUpdate) -> Option<UpdatePhase> {
        if update.task.is_none() {
            update.task = match self.firmware.uploads.of(self.machine.id) {
                Some(Upload::Running) => return None,
                Some(Upload::Accepted(task)) => Some(task),
                Some(Upload::Failed(why)) => return Some(self.update_failed(&why)),
                None => {
                    let since = Timestamp::from_micros(update.began);
                    self.limited(self.bmc.firmware_task_since(self.access, Some(since))).await?
                }
            };
        }
        let Some(path) = &update.task else {
            return Some(self.update_failed("the controller ended before the BMC had the file"));
        };
        let task = self.limited(self.bmc.firmware_task(self.access, path)).await?;
        self.note(Dpu::firmware_update, &task);
        match task.state {
            TaskState::Completed => Some(UpdatePhase::Installed),
            TaskState::Exception | TaskState::Interrupted => Some(UpdatePhase::Failed),
            TaskState::Missing => Some(self.update_failed(&format!("the BMC has forgotten the task {path}"))),
            _ => None,
        }
    }

    fn update_failed(&mut self, why: &str) -> UpdatePhase {
        self.failed.push((Dpu::firmware_update, why.to_owned()));
        UpdatePhase::Failed
    }

    async fn compare_dpu(&mut self, version_of_bmc: &str) -> Option<Comparison> {
        let catalogue = self.firmware.catalogue();
        let entries = &catalogue.dpus;
        let tells_model = entries.iter().any(|entry| !entry.models.is_empty());
        let model = match tells_model {
            true => self.limited(self.bmc.model(self.access)).await?.name,
            false => String::new(),
        };
        let Some(entry) = catalogue.dpu(&model) else {
            self.add(catalogue.refused_change.clone());
            self.add([match entries.is_empty() {
                true => NO_TARGET.to_owned(),
                false => format!("the catalogue of firmware has no entry for DPUs `{model}`"),
            }]);
            return None;
        };
        let mut compared = Comparison { matches: true, update: None };
        for (name, wanted) in &entry.versions {
            let has = if name == "bmc" { version_of_bmc.to_owned() } else { self.version_of(name).await? };
            let target = target::of_dpu(name, wanted, entry.file(name));
            if has != *wanted && self.machine.may_get(&target) {
                let lacks_file = matches!(name.as_str(), "bmc" | "cec") && entry.file(name).is_none();
                self.add([format!("{name} is {has}, to be {wanted}{}", if lacks_file { NO_FILE } else { "" })]);
                compared.matches = false;
                if compared.update.is_none() && entry.file(name).is_some() {
                    let (model, component, version) = (model.clone(), name.clone(), wanted.clone());
                    compared.update = Some(DpuUpdate {
                        model,
                        component,
                        version,
                        phase: UpdatePhase::Due,
                        began: 0,
                        task: None,
                        target: Some(target),
                    });
                }
            }
        }
        Some(compared)
    }

    async fn version_of(&mut self, component: &str) -> Option<String> {
        let pattern = bmc::inventory_of(Class::BlueField, component)?.to_owned();
        let reported = self.limited(self.bmc.firmware(self.access, std::slice::from_ref(&pattern))).await?;
        let version = reported.into_iter().next().map(|member| member.version);
        if version.is_none() {
            self.add([format!("the firmware inventory has no `{pattern}`")]);
        }
        version
    }
}
