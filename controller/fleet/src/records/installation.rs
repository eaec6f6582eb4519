//! How far the boot service has come with an instance's operating system.
//!
//! It is a finding of the host, from the allocation or a request to reinstall until the release. An instance without one
//! is never installed, so turning the boot service on does not touch the disks of running instances.

use proto::forge::{self, instance_operating_system_config::Variant};
use serde::{Deserialize, Serialize};
use types::{
    Timestamp,
    installer::{FailureCause, Step},
};

use super::{
    declaration::{End, Repair, Stored, Times},
    finding::{Finding, FindingId},
    host_record::HostRecord,
    instance::Instance,
    typed_finding::TypedFinding,
};

/// The last installation of an instance's operating system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Installation {
    /// When it began, in microseconds. The installer's reports name it.
    pub attempt: u64,
    /// What it installs.
    pub source: InstallSource,
    /// Whether the tenant has asked for it. Otherwise it repeats at a boot, on the host's word alone.
    pub requested: bool,
    /// How far it is.
    pub stage: InstallStage,
}

/// What the boot service can install.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InstallSource {
    /// A disk image, which the site's installer writes.
    Image,
    /// The tenant's iPXE script.
    Script,
}

/// How far an installation is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InstallStage {
    /// The installer has not reported yet.
    Pending,
    /// The installer works.
    Running {
        /// Its current step.
        step: Step,
        /// Bytes that the step has done.
        done_bytes: u64,
        /// Bytes that it has to do, if known.
        total_bytes: Option<u64>,
    },
    /// The image is written, or the script was handed out.
    Done,
    /// It is not repeated until the tenant asks.
    Failed {
        /// The kind of failure.
        cause: FailureCause,
        /// One line for the tenant.
        detail: String,
    },
}

impl InstallSource {
    /// What a config asks to be installed.
    #[must_use]
    pub fn of(config: &forge::InstanceConfig) -> Option<Self> {
        match config.os.as_ref()?.variant.as_ref()? {
            Variant::Image(_) => Some(Self::Image),
            Variant::Ipxe(script) => (!script.ipxe_script.is_empty()).then_some(Self::Script),
            Variant::OsImageId(_) | Variant::OperatingSystemId(_) => None,
        }
    }
}

impl Installation {
    /// The finding that stores a host's last installation. The installer knows it by `attempt`, so that time never moves.
    pub const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::plain(FindingId::OS_INSTALLATION),
        Repair::EndInstallation,
        Times::None,
        End::Instance,
    );

    /// A new installation that the tenant has asked for; `None` if the instance has nothing to install.
    #[must_use]
    pub fn requested(instance: &Instance, now: Timestamp) -> Option<Self> {
        let (source, attempt) = (InstallSource::of(&instance.config)?, now.max(instance.created_at).micros());
        Some(Self { attempt, source, requested: true, stage: InstallStage::Pending })
    }

    /// The tenant reads this of an installation that a restore has interrupted.
    pub const LOST_IN_RESTORE: &str = "the site was restored from a backup that does not have its result";

    /// Returns the failed installation of an image that the database does not know, because it began after the backup.
    #[must_use]
    pub fn lost_in_restore(attempt: u64) -> Self {
        let stage = InstallStage::Failed { cause: FailureCause::Other, detail: Self::LOST_IN_RESTORE.to_owned() };
        Self { attempt, source: InstallSource::Image, requested: true, stage }
    }

    /// Returns true if it counts as failed only because a restore has lost its result.
    #[must_use]
    pub fn is_lost_in_restore(&self) -> bool {
        matches!(&self.stage, InstallStage::Failed { detail, .. } if detail == Self::LOST_IN_RESTORE)
    }

    /// Reads a stored one.
    #[must_use]
    pub fn read(finding: &Finding) -> Option<Self> {
        Self::FINDING.decode(finding).ok()
    }

    /// As it is stored.
    #[must_use]
    pub fn finding(&self, now: Timestamp) -> Finding {
        Self::FINDING.finding(self, now)
    }

    /// Whether it has neither succeeded nor failed.
    #[must_use]
    pub fn is_unfinished(&self) -> bool {
        matches!(self.stage, InstallStage::Pending | InstallStage::Running { .. })
    }
}

impl Instance {
    /// Its disk image, if its operating system is one.
    #[must_use]
    pub fn image(&self) -> Option<&forge::DiskImage> {
        match self.config.os.as_ref()?.variant.as_ref()? {
            Variant::Image(image) => Some(image),
            _ => None,
        }
    }
}

impl HostRecord {
    /// The last installation of the host's instance.
    #[must_use]
    pub fn installation(&self) -> Option<Installation> {
        let instance = self.instance.as_ref()?;
        let installation = Installation::FINDING.of(self)?.value;
        (installation.attempt >= instance.created_at.micros()).then_some(installation)
    }

    /// When the controller last restarted the host, or switched its power.
    #[must_use]
    pub fn started_at(&self) -> Option<Timestamp> {
        let at = |id: FindingId| self.finding(&self.host.id, id).map(|finding| finding.at);
        at(FindingId::RESTART).max(at(rules::Bmc::last_power_request.into()))
    }

    /// When that installation began or last changed.
    #[must_use]
    pub fn installation_changed_at(&self) -> Option<Timestamp> {
        self.finding(&self.host.id, FindingId::OS_INSTALLATION).map(|finding| finding.at)
    }
}
