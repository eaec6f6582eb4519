//! Views that a pack declares beside decisions: what tenants see, what hosts boot, what the discovery image should
//! do, and what alerts prevent.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ir::{diagnostic::Place, guard::Guard};

/// What alerts can prevent beside state changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Prevented {
    /// Allocating the host to a tenant.
    Allocation,
    /// Releasing the host.
    Release,
    /// Showing the host's configuration as applied.
    Readiness,
}

impl Prevented {
    pub(crate) const ALL: [Self; 3] = [Self::Allocation, Self::Release, Self::Readiness];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Allocation => "allocation",
            Self::Release => "release",
            Self::Readiness => "readiness",
        }
    }
}

/// State of an instance as its tenant sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TenantState {
    /// The host is being prepared for the instance.
    Provisioning,
    /// The tenant can use it.
    Ready,
    /// Its configuration is being changed.
    Configuring,
    /// It is being released.
    Terminating,
    /// It was released.
    Terminated,
    /// An operator has to help.
    Failed,
    /// Firmware or the DPUs' system is being changed.
    Updating,
    /// The host is being repaired.
    Repairing,
    /// The host is in a state where no instance should be.
    Invalid,
}

impl TenantState {
    pub(crate) const ALL: [Self; 9] = [
        Self::Provisioning,
        Self::Ready,
        Self::Configuring,
        Self::Terminating,
        Self::Terminated,
        Self::Failed,
        Self::Updating,
        Self::Repairing,
        Self::Invalid,
    ];

    /// The name that rules use.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Provisioning => "Provisioning",
            Self::Ready => "Ready",
            Self::Configuring => "Configuring",
            Self::Terminating => "Terminating",
            Self::Terminated => "Terminated",
            Self::Failed => "Failed",
            Self::Updating => "Updating",
            Self::Repairing => "Repairing",
            Self::Invalid => "Invalid",
        }
    }
}

/// What the discovery image on a host can be told to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ScoutTask {
    /// Report the hardware.
    Discover,
    /// Clean disks and memory after a tenant.
    Clean,
    /// Measure the boot.
    Measure,
    /// Test the machine.
    Validate,
    /// Ask again soon.
    Retry,
}

impl ScoutTask {
    pub(crate) const ALL: [Self; 5] = [Self::Discover, Self::Clean, Self::Measure, Self::Validate, Self::Retry];

    /// The name of its work order.
    pub(crate) fn action(self) -> String {
        format!("scout.{}", self.name())
    }

    /// The name that rules use.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Discover => "discover",
            Self::Clean => "clean",
            Self::Measure => "measure",
            Self::Validate => "validate",
            Self::Retry => "retry",
        }
    }
}

/// What a host that asks the boot service is told to boot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BootTarget {
    /// The discovery image.
    Discovery,
    /// The tenant's iPXE script, or the installer of the tenant's disk image.
    Installer,
    /// Its own disk.
    Disk,
}

impl BootTarget {
    pub(crate) const ALL: [Self; 3] = [Self::Discovery, Self::Installer, Self::Disk];

    /// The name that rules use.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Discovery => "discovery",
            Self::Installer => "installer",
            Self::Disk => "disk",
        }
    }
}

/// What a host boots, with the line that chose it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BootChoice {
    /// What it boots.
    pub target: BootTarget,
    /// The place of the `boots` line.
    pub at: Place,
}

/// What rules can allow for a host's serial console.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConsoleUse {
    /// The controller records it.
    Recorded,
    /// The host's tenant may attach to it.
    Tenant,
}

impl ConsoleUse {
    pub(crate) const ALL: [Self; 2] = [Self::Recorded, Self::Tenant];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Recorded => "recorded",
            Self::Tenant => "tenant",
        }
    }
}

/// One `boots` line.
#[derive(Debug, PartialEq)]
pub(crate) struct BootView {
    pub(crate) target: BootTarget,
    pub(crate) guard: Guard,
}

/// One `scout_task` line.
#[derive(Debug, PartialEq)]
pub(crate) struct ScoutView {
    pub(crate) task: ScoutTask,
    pub(crate) guard: Guard,
}

/// One `tenant_sees` line.
#[derive(Debug, PartialEq)]
pub(crate) struct TenantView {
    pub(crate) state: TenantState,
    pub(crate) guard: Guard,
    pub(crate) detail: Arc<str>,
}

/// What a pack declares beside decisions.
#[derive(Debug, Default)]
pub(crate) struct Views {
    /// The first line whose guard holds applies.
    pub(crate) tenant: Vec<TenantView>,
    /// The first line whose guard holds applies.
    pub(crate) scout: Vec<ScoutView>,
    /// The first line whose guard holds applies.
    pub(crate) boots: Vec<BootView>,
    /// Any line whose guard holds allows its use.
    pub(crate) consoles: Vec<(ConsoleUse, Guard)>,
    /// Any line whose guard holds makes a host a member.
    pub(crate) infiniband_members: Vec<Guard>,
    /// Any line whose guard holds keeps automatic updates from a host.
    pub(crate) pins: Vec<Guard>,
    pub(crate) prevents: Vec<(Prevented, Arc<str>)>,
    /// Number of the report whose alerts count for `prevents`.
    pub(crate) judged_by: Option<usize>,
}
