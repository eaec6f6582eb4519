//! The temporary directory of a development site, with the files that a real site has.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    path::Path,
};

use anyhow::{Context as _, Result};
use data_encoding::HEXLOWER;
use fleet::Config;
use sha2::{Digest as _, Sha256};
use tempfile::TempDir;

use super::{
    machines::{Host, Machines, UPLINK_DOWN},
    measured_boot::delivered_bundle,
    prepare::{BMC_PASSWORD, BMC_USER, UEFI_PASSWORD},
};

/// Directory with a file for each InfiniBand port that is down.
pub(super) const IB_DOWN: &str = "ib-down";
/// A simulated BMC reads the component and its new version from the first line of an image.
const UEFI_IMAGE: &str = "Installed-159-2.1.5__BIOS.Setup.1-1 2.7.5\n";
/// It refuses one for a component that it does not have.
const BAD_IMAGE: &str = "Installed-0-0__Other.Model.1-1 2.8.0\n";

/// Creates the directory, for this user alone.
pub(super) fn create_directory() -> Result<TempDir> {
    let mut builder = tempfile::Builder::new();
    builder.prefix("site-controller-dev-").permissions(Permissions::from_mode(0o700));
    builder.tempdir().context("cannot create a temporary directory; TMPDIR chooses its place")
}

/// Writes a file of the directory.
pub(super) fn write(path: &Path, text: &str) -> Result<()> {
    fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}

/// Writes the files of a site with these machines.
pub(super) fn write_site(directory: &Path, machines: &Machines, free_state: &str, external_fabric: bool) -> Result<()> {
    for name in ["boot", "firmware", IB_DOWN, UPLINK_DOWN] {
        fs::create_dir(directory.join(name)).with_context(|| format!("cannot write to {}", directory.display()))?;
    }
    let network = include_str!("files/network.yaml").replace("ROUTE_SERVER", simulator::ROUTE_SERVER);
    let network = network.replace("WAIVED", if external_fabric { "enforcement" } else { "" });
    let network = network.replace("BUNDLE", &delivered_bundle());
    let catalogue = |version: &str, image: &str| {
        let text = include_str!("files/firmware.yaml").replace("VERSION", version);
        text.replace("SHA256", &HEXLOWER.encode(&Sha256::digest(image)))
    };
    let installed = UEFI_IMAGE.replace(" 2.7.5", " 2.1.5");
    for (name, text) in [
        ("README.txt", include_str!("files/README.txt")),
        ("site-controller.toml", include_str!("files/site-controller.toml")),
        ("site.yaml", (network + hosts(&machines.hosts, free_state).as_str()).as_str()),
        ("spare-host.yaml", hosts(std::slice::from_ref(&machines.spare_host), free_state).as_str()),
        ("delivery.csv", machines.sheet().as_str()),
        ("spare-dpu.yaml", hosts(std::slice::from_ref(&machines.with_spare_dpu), free_state).as_str()),
        ("firmware.yaml", catalogue("2.1.5", &installed).as_str()),
        ("firmware-newer.yaml", catalogue("2.7.5", UEFI_IMAGE).as_str()),
        ("firmware-bad.yaml", catalogue("2.8.0", BAD_IMAGE).as_str()),
        ("firmware/uefi-2.1.5.bin", installed.as_str()),
        ("firmware/uefi-2.8.0.bin", BAD_IMAGE),
        ("firmware/uefi-2.7.5.bin", UEFI_IMAGE),
        ("uefi-password", UEFI_PASSWORD),
        ("pid", format!("{}\n", std::process::id()).as_str()),
    ] {
        write(&directory.join(name), text)?;
    }
    write(&machines.stuck().uplink_down(directory), "")
}

pub(super) fn read_config(directory: &Path) -> Result<Config> {
    Ok(Config::read(&directory.join("site-controller.toml"))?)
}

/// The part of a site file that describes hosts.
fn hosts(hosts: &[Host], free_state: &str) -> String {
    let entries: String = hosts.iter().map(|host| host.entry(free_state)).collect();
    format!("bmc: {{username: {BMC_USER}, password: {BMC_PASSWORD}}}\nhosts:\n{entries}")
}
