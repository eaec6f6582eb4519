//! Whether the health of a host's parts has been read since its last boot. Pure.
//!
//! A fault can appear with a boot, for example under new firmware. Only a full pass that began afterwards can show it.

use std::collections::BTreeMap;

use bmc::sensors::{PartKind, Reading};
use fleet::{
    HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// The last full pass that has counted as the reading after a boot.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BootReading {
    /// The host had last booted at this time, in microseconds, when the pass began. It is 0 if no boot was known.
    boot: u64,
    /// The pass has read so many parts of each kind.
    parts: BTreeMap<String, usize>,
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
    ///
    /// An incomplete pass counts if it has read as many parts of each kind as the last one that counted. So a resource that
    /// was never readable holds no host, and one that a boot has made unreadable does. Parts are counted and not named,
    /// because new firmware can rename them. Unlike [`Reading::lost`], the counts outlast a restart of the controller.
    pub(crate) fn after(former: Option<&Self>, boot: Timestamp, reading: &Reading) -> Option<Self> {
        if reading.parts.is_empty() || reading.is_off || former.is_some_and(|former| former.boot == boot.micros()) {
            return None;
        }
        let mut parts = BTreeMap::<String, usize>::new();
        for part in reading.parts.iter().filter(|part| part.kind != PartKind::Event) {
            *parts.entry(part.kind.name().to_owned()).or_default() += 1;
        }
        let is_lost = |(kind, count): (&String, &usize)| parts.get(kind).is_none_or(|read| read < count);
        let has_loss = !reading.lost.is_empty() || former.is_some_and(|former| former.parts.iter().any(is_lost));
        if !reading.is_complete() && has_loss {
            return None;
        }
        Some(Self { boot: boot.micros(), parts })
    }
}
