//! Whether the health of a host's parts has been read since its last boot. Pure.
//!
//! A fault can appear with a boot, for example under new firmware. Only a full pass that began afterwards can show it.

use bmc::sensors::{EverRead, Reading};
use fleet::{
    FindingId, HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// The resources that the host's BMC has handed out. One of them that it refuses is a loss, and any other only a gap.
pub(crate) const EVER_READ: TypedFinding<EverRead> =
    TypedFinding::declare(Stored::named("hardware_health.ever_read"), Repair::READ_AGAIN, Times::None, End::Machine);

/// Returns those resources, or none if an operator has since asked for all parts to be read anew.
pub(crate) fn ever_read(record: &HostRecord) -> EverRead {
    let retried_at = record.finding(&record.host.id, FindingId::BMC_RETRY).map(|retry| retry.at);
    EVER_READ.of(record).filter(|found| Some(found.at) > retried_at).map(|found| found.value).unwrap_or_default()
}

/// The last full pass that has counted as the reading after a boot.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BootReading {
    /// The host had last booted at this time, in microseconds, when the pass began. It is 0 if no boot was known.
    boot: u64,
}

impl BootReading {
    pub(crate) const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::named("hardware_health.boot_reading"),
        Repair::READ_AGAIN,
        Times::Past(|reading| vec![&mut reading.boot]),
        End::Machine,
    );

    /// Returns when the host has last booted. A power-on counts too, since a repair can have come before it.
    pub(crate) fn last_boot(record: &HostRecord) -> Option<Timestamp> {
        record.booted_at().max(crate::power::powered_on_at(record))
    }

    /// Returns the time of the host's last boot if its parts have not been read since.
    pub(crate) fn unread_boot(record: &HostRecord) -> Option<Timestamp> {
        let boot = Self::last_boot(record)?;
        let is_read = Self::FINDING.of(record).is_some_and(|found| found.value.boot >= boot.micros());
        if is_read { None } else { Some(boot) }
    }

    /// Returns what to store after a full pass that began when `boot` was the last one, or `None` if the pass changes nothing.
    pub(crate) fn after(record: &HostRecord, boot: Timestamp, reading: &Reading) -> Option<Self> {
        let Ok(former) = Self::FINDING.read(record) else { return None };
        let is_known = former.is_some_and(|former| former.value.boot == boot.micros());
        if reading.shows_all_parts() && !is_known { Some(Self { boot: boot.micros() }) } else { None }
    }
}
