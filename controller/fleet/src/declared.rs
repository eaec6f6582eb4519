//! The findings that this crate declares, and the words of a declaration.
//!
//! The list decides which unreadable values hold a host, which times move when the clock has been set back, and which
//! findings a release or a wipe removes. Each finding is declared with its topic, by [`TypedFinding::declare`].
//!
//! [`TypedFinding::declare`]: crate::TypedFinding::declare

pub use crate::records::{Declaration, End, Repair, Stored, Times};
use crate::{boot, hardware, infiniband, records, validation};

/// All declarations of this crate.
pub const ALL: &[Declaration] = &[
    Declaration::of(&records::RUNS_QUARANTINE),
    Declaration::of(&records::CLEANING_DUE),
    Declaration::of(&records::IS_NEW),
    Declaration::of(&records::FORMER_TENANT),
    Declaration::of(&records::LAST_TENANT),
    Declaration::of(&records::NEVER_OFFERED),
    Declaration::of(&records::TENANT_SYSTEM),
    Declaration::of(&records::BMC_ACCOUNTS_DUE),
    Declaration::of(&records::BMC_EXPOSED),
    Declaration::of(&records::WITHDRAWN_LEASE),
    Declaration::of(&records::DPU_FORGOTTEN),
    Declaration::of(&records::DPU_AWAITS_SETUP),
    Declaration::of(&records::LOGINS_DELETED),
    Declaration::of(&records::DatabaseTrust::FINDING),
    Declaration::of(&records::Installation::FINDING),
    Declaration::of(&records::SYSTEM_DISK),
    Declaration::of(&records::SYSTEM_DISK_LOST),
    Declaration::of(&records::INSTALLED_SYSTEM),
    Declaration::of(&records::WAS_READY),
    Declaration::of(&records::NO_SYSTEM_YET),
    Declaration::of(&records::AttachedAddresses::FINDING),
    Declaration::of(&infiniband::HostPorts::FINDING),
    Declaration::of(&hardware::HardwareSummary::FINDING),
    Declaration::of(&hardware::KnownFaults::FINDING),
    Declaration::of(&hardware::KnownDetectors::FINDING),
    Declaration::of(&hardware::GpuSerials::FINDING),
    Declaration::of(&hardware::KnownParts::FINDING),
    Declaration::of(&hardware::MissingParts::FINDING),
    Declaration::of(&hardware::Standing::FINDING),
    Declaration::of(&hardware::Standing::EXCUSED),
    Declaration::of(&boot::TOKEN),
    Declaration::of(&boot::IMAGE_CERTIFICATE),
    Declaration::of(&boot::OFFERED),
    Declaration::of(&boot::RUNNING),
    Declaration::of(&boot::EVIDENCE),
    Declaration::of(&boot::PINNED),
    Declaration::of(&boot::FIRMWARE_RESTART),
    Declaration::of(&validation::RUN),
    Declaration::of(&validation::REQUESTED),
    Declaration::of(&validation::WAIVERS),
];
