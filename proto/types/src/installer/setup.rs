//! What travels beside an installer's task and reports. Older images and controllers skip these keys.

use std::{fmt, net::Ipv4Addr};

use serde::{Deserialize, Serialize};

use super::disk_choice::DiskChoice;
use crate::MacAddress;

/// A task, with its [`Setup`] if it is an installation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Order<T> {
    /// The task.
    #[serde(flatten)]
    pub task: T,
    /// An older controller sends none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setup: Option<Setup>,
}

impl<T> Order<T> {
    /// An order of its parts.
    pub fn new(task: T, setup: Option<Setup>) -> Self {
        Self { task, setup }
    }
}

/// Where an image goes, and what its system is told.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Setup {
    /// Of the file as it is downloaded. It replaces the task's SHA-256.
    pub checksum: Option<Checksum>,
    /// CAs that the image's server may have beside the public ones, as PEM.
    pub ca_pem: Option<String>,
    /// The disks that may be written, as the tenant or else the operator names them.
    pub disk: Option<DiskChoice>,
    /// Whether the tenant has named [`Self::disk`] by its serial, so that it may be written whatever it holds.
    pub may_overwrite: bool,
    /// The disk that an installation of this instance has last begun to write.
    pub system_disk: Option<SystemDisk>,
    /// Whether no system of this instance has ever been started, so that no disk can hold its tenant's data.
    pub is_first: bool,
    /// The content of the config drive.
    pub seed: Seed,
}

/// A file's digest, in lowercase hex.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Checksum {
    /// 64 digits.
    Sha256(String),
    /// 128 digits.
    Sha512(String),
}

/// What an installed system learns of its instance without any service.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Seed {
    /// The instance's id.
    pub instance_id: String,
    /// As the metadata service tells it; empty for none.
    pub hostname: String,
    /// Public keys, one OpenSSH line each.
    pub ssh_keys: Vec<String>,
    /// The tenant's, unchanged. It can hold secrets.
    pub user_data: Option<String>,
    /// The instance's physical ports. The one that the host has booted from is configured for IPv4 in any case.
    pub ports: Vec<Port>,
    /// The port that the host has booted from gets these beside its lease.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub public_addresses: Vec<Ipv4Addr>,
}

/// Omits the user data.
impl fmt::Debug for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Seed")
            .field("instance_id", &self.instance_id)
            .field("ports", &self.ports)
            .finish_non_exhaustive()
    }
}

/// A port that gets its addresses by DHCP.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Port {
    /// As the host sees it.
    pub mac: MacAddress,
    /// Whether it has an IPv4 address.
    pub ipv4: bool,
    /// Whether it has an IPv6 address.
    pub ipv6: bool,
}

impl Port {
    /// A port with these families.
    #[must_use]
    pub fn new(mac: MacAddress, ipv4: bool, ipv6: bool) -> Self {
        Self { mac, ipv4, ipv6 }
    }
}

/// The disk that a system is written to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct SystemDisk {
    /// Empty if the disk does not tell.
    pub serial: String,
    /// Its model.
    pub model: String,
    /// The size of the volume that is written.
    pub bytes: u64,
}

impl SystemDisk {
    /// A disk as the inventory has it.
    #[must_use]
    pub fn new(serial: String, model: String, bytes: u64) -> Self {
        Self { serial, model, bytes }
    }
}

/// A report with what the image adds to it. A DPU relays at most 16 KiB.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Reported<R> {
    /// The report.
    #[serde(flatten)]
    pub report: R,
    /// The chosen disk. The image writes only after a report with it has been accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<SystemDisk>,
    /// The console's lines since the last accepted report. They never have the image's URL.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub log: Vec<String>,
    /// With the report `installed`: the system has no cloud-init and will not call home, so nothing may wait for that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_silent: bool,
}

impl<R> Reported<R> {
    /// A report alone.
    pub fn new(report: R) -> Self {
        Self { report, disk: None, log: Vec::new(), is_silent: false }
    }
}
