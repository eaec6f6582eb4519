//! Starts the upload of the next firmware image of a host or DPU. The facts show its progress.

use bmc::BmcClient;
use fleet::{FindingId, HostRecord, hardware::FirmwareTarget};
use rules::{Firmware, UpdatePhase, UploadStatus};
use serde_json::Value;
use types::Timestamp;

use crate::{
    act::{
        ActionError,
        target::{NewFinding, Target},
    },
    firmware::{DpuUpdate, FirmwareUpdates, SentFiles, UpdateStep},
};

/// The next step: the component's next file if it needs more, else its first.
fn next_step(record: &HostRecord, target: &Target<'_>) -> Option<UpdateStep> {
    let step = UpdateStep::FINDING.read_for(record, target.id).ok()??.value;
    let more = record.finding(target.id, Firmware::more_files).is_some_and(|more| more.value == Value::Bool(true));
    Some(UpdateStep { file: if more { step.file + 1 } else { 0 }, ..step })
}

/// Adds a file to those that the machine was sent. A step of release 0.4.0 names none.
fn sent(record: &HostRecord, target: &Target<'_>, file: Option<&FirmwareTarget>) -> Option<NewFinding> {
    let mut sent = SentFiles::of(record, target.id);
    sent.add(file?.clone(), Timestamp::now().micros());
    Some(NewFinding::new(target.id, FindingId::FIRMWARE_SENT, SentFiles::FINDING.encode(&sent)))
}

/// Returns the findings of a reset that activates new firmware, of the BMC or else of the host.
pub(super) fn reset_findings(record: &HostRecord, target: &Target<'_>, is_for_bmc: bool) -> Vec<NewFinding> {
    let mut findings = vec![NewFinding::new(target.id, FindingId::COMPONENT_RESET, true)];
    if !is_for_bmc {
        findings.push(NewFinding::new(target.id, FindingId::FIRMWARE_RESTART, installed_names(record)));
    }
    findings
}

/// Names what the host's present update has installed, such as `bmc 7.20, uefi 2.8.0`.
fn installed_names(record: &HostRecord) -> String {
    let sent = SentFiles::of(record, &record.host.id);
    let mut installed = Vec::new();
    // Only the readings of a site that compares firmware tell one update from the one before.
    if sent.reading > 0 {
        installed.extend(sent.files.into_iter().map(|file| file.target));
    }
    installed.extend(UpdateStep::FINDING.of(record).and_then(|step| step.value.target));
    installed.dedup();
    let names: Vec<_> = installed.iter().map(|one| format!("{} {}", one.component, one.version)).collect();
    if names.is_empty() { "firmware".to_owned() } else { names.join(", ") }
}

/// Findings of a step that has started, with its task if the BMC has accepted the image.
fn findings(
    record: &HostRecord,
    target: &Target<'_>,
    step: &UpdateStep,
    more: bool,
    task: Option<String>,
) -> Vec<NewFinding> {
    let upload = if task.is_some() { UploadStatus::Accepted } else { UploadStatus::Running };
    let mut findings = vec![
        NewFinding::new(target.id, FindingId::FIRMWARE_STEP, UpdateStep::FINDING.encode(step)),
        NewFinding::new(target.id, FindingId::FIRMWARE_TASK, task),
        NewFinding::new(target.id, Firmware::more_files, more),
        NewFinding::new(target.id, Firmware::upload, upload.as_str()),
    ];
    findings.extend(sent(record, target, step.target.as_ref()));
    findings
}

/// Starts the upload, unless the BMC is already installing firmware.
pub(super) async fn start(
    updates: &FirmwareUpdates,
    bmc: &dyn BmcClient,
    record: &HostRecord,
    target: &Target<'_>,
) -> Result<Vec<NewFinding>, ActionError> {
    let step = next_step(record, target).ok_or(ActionError::NoFirmware)?;
    let step = UpdateStep { began: Timestamp::now().micros(), ..step };
    let (image, more) = updates.image(&step).await?;
    check_idle(bmc, target).await?;
    updates.uploads.start(&record.host.id, target.id, target.bmc, image);
    Ok(findings(record, target, &step, more, None))
}

/// Findings of a step that may have started at `since`, if the BMC has an update task from then.
pub(super) async fn begun(
    updates: &FirmwareUpdates,
    bmc: &dyn BmcClient,
    record: &HostRecord,
    target: &Target<'_>,
    since: Timestamp,
) -> Result<Option<Vec<NewFinding>>, ActionError> {
    let Some(task) = bmc.firmware_task_since(target.bmc, Some(since)).await? else { return Ok(None) };
    let step = next_step(record, target).ok_or(ActionError::NoFirmware)?;
    if step.is_superseded(&updates.catalogue()) {
        return Ok(Some(findings(record, target, &step, false, Some(task))));
    }
    let (_, more) = updates.image(&step).await?;
    Ok(Some(findings(record, target, &step, more, Some(task))))
}

async fn check_idle(bmc: &dyn BmcClient, target: &Target<'_>) -> Result<(), ActionError> {
    bmc.firmware_task_since(target.bmc, None).await?.map_or(Ok(()), |task| Err(ActionError::Busy { task }))
}

fn dpu_update(record: &HostRecord, target: &Target<'_>) -> Result<DpuUpdate, ActionError> {
    let stored = DpuUpdate::FINDING.read_for(record, target.id).map_err(|error| ActionError::Store(error.into()))?;
    stored.and_then(|update| update.value).ok_or(ActionError::NoFirmware)
}

fn dpu_findings(target: &Target<'_>, update: &DpuUpdate) -> Vec<NewFinding> {
    vec![
        NewFinding::new(target.id, FindingId::FIRMWARE_STEP, DpuUpdate::FINDING.encode(&Some(update.clone()))),
        NewFinding::new(target.id, rules::Dpu::firmware_update, update.phase.as_str()),
    ]
}

/// Starts the upload to a DPU, unless its BMC is already installing firmware.
pub(super) async fn start_on_dpu(
    updates: &FirmwareUpdates,
    bmc: &dyn BmcClient,
    record: &HostRecord,
    target: &Target<'_>,
) -> Result<Vec<NewFinding>, ActionError> {
    let update = dpu_update(record, target)?;
    let image = updates.dpu_image(&update).await?;
    check_idle(bmc, target).await?;
    let began = Timestamp::now().micros();
    updates.uploads.start(&record.host.id, target.id, target.bmc, image);
    let update = DpuUpdate { phase: UpdatePhase::Running, began, task: None, ..update };
    let mut findings = dpu_findings(target, &update);
    findings.extend(sent(record, target, update.target.as_ref()));
    Ok(findings)
}

/// Restarts the component of a DPU that has got new firmware.
pub(super) async fn activate_on_dpu(
    bmc: &dyn BmcClient,
    record: &HostRecord,
    target: &Target<'_>,
) -> Result<Vec<NewFinding>, ActionError> {
    let update = dpu_update(record, target)?;
    match update.component.as_str() {
        "cec" => bmc.reset_root_of_trust(target.bmc).await?,
        _ => bmc.reset_bmc(target.bmc).await?,
    }
    Ok(dpu_findings(target, &DpuUpdate { phase: UpdatePhase::Activated, ..update }))
}
