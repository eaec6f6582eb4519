//! The UEFI boot entry of an installed system. It comes after the network's, so the site still decides what boots.

use anyhow::{Context, Result};

use super::system::Loader;
use crate::machine::Machine;

const LABEL: &str = "Rackgate instance";

/// Replaces the entry of an earlier installation.
pub(super) fn create(machine: &Machine, device: &str, loader: &Loader) -> Result<()> {
    for old in own_entries(&machine.run("efibootmgr", &[])?) {
        machine.run("efibootmgr", &["--bootnum", old, "--delete-bootnum"])?;
    }
    let Loader { partition, path, .. } = loader;
    let arguments = ["--create-only", "--disk", device, "--part", partition, "--loader", path, "--label", LABEL];
    let listing = machine.run("efibootmgr", &arguments)?;
    let order = boot_order(&listing).context("the firmware does not list the new boot entry")?;
    machine.run("efibootmgr", &["--bootorder", &order]).map(drop)
}

/// The numbers of this program's entries in the output of efibootmgr.
fn own_entries(listing: &str) -> Vec<&str> {
    let entries = listing.lines().filter_map(|line| line.strip_prefix("Boot")?.split_at_checked(4));
    let is_own = |rest: &str| rest.trim_start_matches(['*', ' ']).split('\t').next() == Some(LABEL);
    entries.filter(|(_, rest)| is_own(rest)).map(|(number, _)| number).collect()
}

/// The order with the own entry directly after the one that has booted this image, or else last.
fn boot_order(listing: &str) -> Option<String> {
    let value = |key: &str| listing.lines().find_map(|line| line.strip_prefix(key)).unwrap_or_default().trim();
    let own = own_entries(listing).pop()?;
    let mut order: Vec<&str> =
        value("BootOrder:").split(',').filter(|entry| !entry.is_empty() && *entry != own).collect();
    let network = order.iter().position(|entry| *entry == value("BootCurrent:"));
    order.insert(network.map_or(order.len(), |index| index + 1), own);
    Some(order.join(","))
}
