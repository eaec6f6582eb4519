//! Prepares a written system for its first boot: the partition table, cloud-init, and its boot loader.

use std::{fs, path::Path};

use serde::Deserialize;
use types::{MacAddress, installer::PHONE_HOME_PATH};

use super::failure::Failure;
use crate::machine::Machine;

const MOUNT_POINT: &str = "run/target";
const ESP_TYPE: &str = "C12A7328-F81F-11D2-BA4B-00A0C93EC93B";
/// As in the names of UEFI programs.
const ARCH: &str = if cfg!(target_arch = "aarch64") { "aa64" } else { "x64" };

#[derive(Deserialize)]
struct Listing {
    partitiontable: Table,
}

#[derive(Deserialize)]
struct Table {
    #[serde(default)]
    partitions: Vec<Partition>,
}

#[derive(Deserialize)]
struct Partition {
    node: String,
    #[serde(rename = "type")]
    kind: String,
}

/// What the firmware has to start.
pub(super) struct Loader {
    pub(super) partition: String,
    /// With backslashes.
    pub(super) path: String,
    /// Whether the firmware also finds a loader without a boot entry.
    pub(super) has_fallback: bool,
}

pub(super) fn prepare(machine: &Machine, device: &str, metadata: &str, mac: MacAddress) -> Result<Loader, Failure> {
    // The image's backup table is at the end of the image, not of the disk. cloud-init then grows the root partition.
    machine.run("sfdisk", &["--relocate", "gpt-bak-std", device]).map_err(Failure::invalid)?;
    machine.run("blockdev", &["--rereadpt", device]).map_err(Failure::disk)?;
    let listing = machine.run("sfdisk", &["--json", device]).map_err(Failure::invalid)?;
    let listing: Listing = serde_json::from_str(&listing).map_err(Failure::other)?;
    let config = cloud_config(metadata, mac);
    let (mut loader, mut configured) = (None, false);
    for Partition { node, kind } in &listing.partitiontable.partitions {
        if !kind.eq_ignore_ascii_case(ESP_TYPE) {
            configured |= mounted(machine, node, "ext4,xfs,btrfs", |root| configure(root, &config))? == Some(true);
        } else if loader.is_none() {
            loader = mounted(machine, node, "vfat", |_| Ok(find_loader(machine, node)))?.flatten();
        }
    }
    let loader = loader.ok_or_else(|| {
        Failure::invalid(format_args!(
            "it has no EFI system partition with a boot loader for {}",
            std::env::consts::ARCH
        ))
    })?;
    if !configured {
        return Err(Failure::invalid("it has no cloud-init: no ext4, XFS or Btrfs partition has /etc/cloud"));
    }
    Ok(loader)
}

/// Runs `work` with a partition mounted; `None` if it has none of these file systems.
fn mounted<T>(
    machine: &Machine,
    node: &str,
    types: &str,
    work: impl FnOnce(&Path) -> Result<T, Failure>,
) -> Result<Option<T>, Failure> {
    let target = machine.argument(MOUNT_POINT);
    fs::create_dir_all(&target).map_err(Failure::other)?;
    // An absolute link in the image would lead out of it.
    if machine.run("mount", &["-t", types, "-o", "nodev,noexec,nosymfollow", node, &target]).is_err() {
        return Ok(None);
    }
    let result = work(Path::new(&target));
    machine.run("umount", &[&target]).map_err(Failure::disk)?;
    result.map(Some)
}

/// Writes cloud-init's settings, if this file system has cloud-init.
fn configure(file_system: &Path, config: &str) -> Result<bool, Failure> {
    // On Btrfs the root is often a subvolume.
    let mut candidates = ["", "root", "@"].into_iter().map(|root| file_system.join(root).join("etc/cloud"));
    let Some(directory) = candidates.find(|directory| directory.is_dir()) else { return Ok(false) };
    let directory = directory.join("cloud.cfg.d");
    fs::create_dir_all(&directory)
        .and_then(|()| fs::write(directory.join("99-rackgate.cfg"), config))
        .map_err(|error| Failure::invalid(format_args!("cannot write to its /etc/cloud/cloud.cfg.d: {error}")))?;
    Ok(true)
}

/// On bare metal cloud-init detects no cloud, and would configure the first port that it finds.
fn cloud_config(metadata: &str, mac: MacAddress) -> String {
    format!(
        r#"# Written when this system was installed.
datasource_list: [ Ec2 ]
datasource:
  Ec2:
    strict_id: false
    metadata_urls: ["{metadata}"]
    max_wait: 300
    timeout: 10
network:
  version: 2
  ethernets:
    boot0:
      match:
        macaddress: "{mac}"
      set-name: boot0
      dhcp4: true
phone_home:
  url: "{metadata}{PHONE_HOME_PATH}"
  post: [instance_id]
  tries: 100
"#
    )
}

/// Prefers the distribution's own loader: shim in the fallback path puts the disk first in the boot order.
fn find_loader(machine: &Machine, node: &str) -> Option<Loader> {
    let mut files = Vec::new();
    for top in machine.names(MOUNT_POINT).iter().filter(|name| name.eq_ignore_ascii_case("efi")) {
        for vendor in machine.names(format!("{MOUNT_POINT}/{top}")) {
            let names = machine.names(format!("{MOUNT_POINT}/{top}/{vendor}"));
            files.extend(names.iter().map(|name| format!("\\{top}\\{vendor}\\{name}")));
        }
    }
    let find = |name: &str, in_fallback: bool| {
        files.iter().find(|path| {
            let path = path.to_lowercase();
            path.ends_with(&format!("\\{name}{ARCH}.efi")) && path.starts_with("\\efi\\boot\\") == in_fallback
        })
    };
    let fallback = find("boot", true);
    let path = ["shim", "grub", "systemd-boot"].into_iter().find_map(|name| find(name, false)).or(fallback)?;
    let partition = node.rsplit(|letter: char| !letter.is_ascii_digit()).next()?.to_owned();
    Some(Loader { partition, path: path.clone(), has_fallback: fallback.is_some() })
}
