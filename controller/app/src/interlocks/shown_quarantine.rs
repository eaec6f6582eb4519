//! Says what lists and tenants are told of a quarantine while a host has a fenced DPU. Rules and operations go by the database,
//! but such a DPU keeps what it runs, with or without a quarantine.

use fleet::{
    Dpu, HELD_SOURCE, HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};

use super::{served::Served, unknown_tenant::is_quarantine_for_fenced};

/// A fenced DPU has reported that it runs a quarantine.
pub(crate) const RUNS_QUARANTINE: TypedFinding<bool> =
    TypedFinding::declare(Stored::named("interlock.runs_quarantine"), Repair::READ_AGAIN, Times::None, End::Machine);

/// Returns true if the database has a host in quarantine, or a fenced DPU of it keeps one that the database has lost or ended.
#[must_use]
pub fn shows_quarantine(record: &HostRecord) -> bool {
    record.is_quarantined() || fenced_dpus(record).any(|dpu| keeps_quarantine(record, dpu))
}

/// Says what the database's quarantine of a host waits for, if a fenced DPU is not known to run it and will not get it.
#[must_use]
pub fn quarantine_wait_for_fenced(record: &HostRecord) -> Option<String> {
    if !record.is_quarantined() || is_quarantine_for_fenced(record) {
        return None;
    }
    let dpu = fenced_dpus(record).find(|dpu| !keeps_quarantine(record, dpu))?;
    Some(format!(
        "`sitectl dpu quarantine {}` to be repeated, since {} is fenced without it",
        record.host.name, dpu.name
    ))
}

/// Returns the fenced DPUs with an alert. One without differs from the backup only by rollouts, so it has the backup's quarantine.
fn fenced_dpus(record: &HostRecord) -> impl Iterator<Item = &Dpu> {
    record.dpus.iter().filter(|dpu| {
        let mut reports = record.health.get(&dpu.id).into_iter().flatten();
        record.numbers_of(&dpu.id).held.is_some() && reports.any(|entry| entry.report.source == HELD_SOURCE)
    })
}

fn keeps_quarantine(record: &HostRecord, dpu: &Dpu) -> bool {
    record.finding(&dpu.id, RUNS_QUARANTINE.id()).is_some() || Served::before_quarantine(record, &dpu.id).is_some()
}
