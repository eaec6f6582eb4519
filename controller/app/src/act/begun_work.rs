//! Work that a BMC accepted and that failed later. The journal had the action as done; it is changed to failed, with
//! the BMC's message, which the host's reason also shows.

use fleet::{Action, ActionStatus, HostRecord};
use proto::MachineId;
use rules::FactId;
use store::{StoreError, Tx};
use types::Timestamp;

use super::{
    journal_entry::JournalEntry,
    registry::{Kind, spec},
};

/// Facts that show the progress of such work on a host.
const HOST_WORK: [FactId; 6] = [
    rules::Bmc::bios_job_state,
    rules::Bmc::boot_order_job_state,
    rules::Bmc::uefi_password_job_state,
    rules::Bmc::boss_job_state,
    rules::Firmware::upload,
    rules::Firmware::task,
];

/// The same on a DPU.
const DPU_WORK: [FactId; 2] = [rules::Dpu::install_task, rules::Dpu::firmware_update];

/// Work that failed, as its BMC reports it.
#[derive(Debug, Clone)]
pub(crate) struct FailedWork {
    /// The machine that it was for.
    pub machine: MachineId,
    /// The fact that shows its progress.
    pub fact: FactId,
    /// The BMC's reason.
    pub why: String,
}

/// Index in the record of the newest journal line whose action began the work that `fact` shows the progress of.
fn begun(record: &HostRecord, machine: &MachineId, fact: FactId) -> Option<usize> {
    let begins = |line: &Action| {
        spec(&line.name).is_some_and(|spec| matches!(spec.kind, Kind::Bmc(_)) && spec.stales.contains(&fact))
    };
    let is_for = |line: &Action| match JournalEntry::of(line).dpus.as_slice() {
        [] => *machine == record.host.id,
        dpus => dpus.iter().any(|id| id == machine.as_str()),
    };
    record.actions.iter().position(|line| begins(line) && is_for(line))
}

impl FailedWork {
    /// Whether the journal still has the action as done.
    pub(crate) fn is_news(&self, record: &HostRecord) -> bool {
        let line = begun(record, &self.machine, self.fact).map(|place| &record.actions[place]);
        line.is_some_and(|line| line.status == ActionStatus::Done)
    }

    /// Marks the journal line as failed, in the database and in the record.
    pub(crate) async fn tell(&self, tx: &mut Tx, record: &mut HostRecord, now: Timestamp) -> Result<(), StoreError> {
        let Some(place) = begun(record, &self.machine, self.fact) else { return Ok(()) };
        let (host, version) = (record.host.id.clone(), record.life.version);
        let line = &mut record.actions[place];
        line.arguments = JournalEntry { ended: Some(version.number()), ..JournalEntry::of(line) }.stored()?;
        (line.status, line.finished_at) = (ActionStatus::Failed, Some(now));
        line.error.clone_from(&self.why);
        tx.finish_action(&host, line.number, line.status, &line.error, now).await?;
        tx.put_action_arguments(&host, line.number, &line.arguments).await
    }
}

/// BMCs' messages about failed work: for a host from its current state or the one before, for a DPU until the work is
/// begun again.
pub(crate) fn failed_work(record: &HostRecord) -> Vec<String> {
    let of_host = HOST_WORK.iter().map(|fact| (&record.host.id, &record.host.name, *fact));
    let of_dpus = record.dpus.iter().flat_map(|dpu| DPU_WORK.map(|fact| (&dpu.id, &dpu.name, fact)));
    let told = |(id, name, fact): (&MachineId, &String, FactId)| {
        let known = record.finding(id, fact)?;
        let line = &record.actions[begun(record, id, fact)?];
        let lately = |ended: u64| record.life.version.number() <= ended + 1;
        let counts = *id != record.host.id || JournalEntry::of(line).ended.is_some_and(lately);
        let failed =
            matches!(known.value.as_str(), Some("failed" | "exception")) && line.status == ActionStatus::Failed;
        (failed && counts).then(|| format!("{} failed on {name}: {}", line.name, line.error))
    };
    of_host.chain(of_dpus).filter_map(told).collect()
}
