//! Which disk an instance's system is to go to, and which it has gone to.

use types::installer::{DiskChoice, SystemDisk};

use super::{
    declaration::{End, Repair, Stored, Times},
    finding::FindingId,
    host::Host,
    host_record::HostRecord,
    typed_finding::TypedFinding,
};
use crate::ids::InstanceId;

/// The disk that an installation has last begun to write.
pub const SYSTEM_DISK: TypedFinding<SystemDisk> = TypedFinding::declare(
    Stored::text(FindingId::SYSTEM_DISK),
    Repair::Discard("the site no longer knows which disk has the tenant's system"),
    Times::None,
    End::Instance,
);

/// The instance is newer than a restored database, so nobody knows which disk has its system until an installation has written one.
pub const SYSTEM_DISK_LOST: TypedFinding<bool> =
    TypedFinding::declare(Stored::named("boot.system_disk_lost"), Repair::SetFlag, Times::None, End::Instance);

/// No system of this instance has been installed or started yet.
pub const NO_SYSTEM_YET: TypedFinding<InstanceId> = TypedFinding::declare(
    Stored::plain(FindingId::NO_SYSTEM_YET),
    Repair::Discard("the host's disks then count as having the tenant's data"),
    Times::None,
    End::Instance,
);

/// The disk that a host's labels name for systems: `system-disk.serial`, else `.model`, else `.size`.
///
/// # Errors
/// If the label's value cannot be read.
pub fn disk_label_choice(host: &Host) -> Result<Option<DiskChoice>, String> {
    let named = |key: &str| {
        let text = format!("{key}={}", host.value_of(&format!("system-disk.{key}"))?);
        Some(text.parse().map_err(|error| format!("the host's label `system-disk.{key}` {error}")))
    };
    ["serial", "model", "size"].into_iter().find_map(named).transpose()
}

impl HostRecord {
    /// The disk that an installation of the host's instance has last begun to write.
    #[must_use]
    pub fn system_disk(&self) -> Option<SystemDisk> {
        let instance = self.instance.as_ref()?;
        let found = SYSTEM_DISK.of(self)?;
        (found.at >= instance.created_at).then_some(found.value)
    }

    /// Whether no disk can hold data of the host's instance yet.
    #[must_use]
    pub fn has_no_system_yet(&self) -> bool {
        let Some(instance) = &self.instance else { return false };
        NO_SYSTEM_YET.of(self).is_some_and(|found| found.value == instance.id)
    }
}
