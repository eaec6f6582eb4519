//! The protocol between the site's image on a tenant's network and the controller: JSON over HTTP, which the metadata
//! service of the host's DPU relays unread.
//!
//! A request that gets no response, 429 or a status from 500 on is repeated; every report may be sent twice. 409 means
//! that the report does not belong to the current task, so the image asks for its task again.

mod disk_choice;
mod setup;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use self::{
    disk_choice::{DiskChoice, DiskChoiceError},
    setup::{Checksum, Order, Port, Reported, Seed, Setup, SystemDisk},
};

/// `GET` returns the host's iPXE script.
pub const SCRIPT_PATH: &str = "/latest/ipxe";
/// `GET` returns a [`Task`], in an [`Order`].
pub const TASK_PATH: &str = "/latest/boot/task";
/// `POST` takes a [`Report`], in a [`Reported`].
pub const REPORT_PATH: &str = "/latest/boot/report";
/// `POST` says that the installed system is up.
pub const PHONE_HOME_PATH: &str = "/latest/meta-data/phone_home";

/// Target of a success of the probe `MetadataService`, by which a DPU's agent says that it relays this protocol.
pub const RELAY_TARGET: &str = "boot-relay";

/// What the image has to do now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "task", rename_all = "snake_case")]
pub enum Task {
    /// Write a disk image, report the result, and ask again.
    Install(Install),
    /// Send [`Report::Booted`], and ask again. The disks stay untouched.
    ReportBoot,
    /// Restart the host: its system is installed.
    Reboot,
    /// Ask again in a few seconds. Also stands for a task of a newer controller.
    #[serde(other)]
    Wait,
}

/// A disk image to write.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Install {
    /// Identifies this attempt in reports.
    pub attempt: u64,
    /// `http` or `https`. It can hold credentials, so it must not be logged.
    pub url: String,
    /// SHA-256 of the file as it is downloaded: 64 lowercase hex digits. Empty if the installation needs an image that
    /// reads [`Setup`]: any other then fails before it writes.
    pub sha256: String,
}

/// Omits the URL.
impl fmt::Debug for Install {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Install").field("attempt", &self.attempt).field("sha256", &self.sha256).finish_non_exhaustive()
    }
}

/// What the image reports.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "report", rename_all = "snake_case")]
pub enum Report {
    /// The image runs.
    Booted,
    /// How far an installation is. At most one every five seconds is useful.
    Progress {
        /// From [`Install`].
        attempt: u64,
        /// The current step.
        step: Step,
        /// Bytes that the step has done.
        #[serde(default)]
        done_bytes: u64,
        /// Bytes that it has to do, if that is known.
        #[serde(default)]
        total_bytes: Option<u64>,
    },
    /// The system is on the disk, and the disk is flushed.
    Installed {
        /// From [`Install`].
        attempt: u64,
    },
    /// The installation has failed for good.
    Failed {
        /// From [`Install`].
        attempt: u64,
        /// The kind of failure.
        cause: FailureCause,
        /// One line for the tenant, without the URL: for example the HTTP status, the actual checksum, or both sizes.
        #[serde(default)]
        detail: String,
    },
}

/// A step of an installation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// The image is being downloaded.
    Downloading,
    /// Its checksum is being verified.
    Verifying,
    /// It is being written to the disk.
    Writing,
    /// The written system is being prepared for its first boot. Also stands for a step of a newer image.
    #[serde(other)]
    Configuring,
}

/// Why an installation has failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureCause {
    /// The URL gives no file, or not all of it.
    Download,
    /// The file has another checksum.
    Checksum,
    /// The file is no disk image that can be installed.
    InvalidImage,
    /// The image does not fit on the disk.
    DiskTooSmall,
    /// The host has no disk, or the disk cannot be written.
    Disk,
    /// Anything else.
    #[serde(other)]
    Other,
}
