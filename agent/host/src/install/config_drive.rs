//! The place and the file system of the config drive. It is at the end of the disk, so the root partition can grow up to it.

use std::fs;

use super::{
    failure::Failure,
    image::Image,
    job::Job,
    layout::CONFIG_DRIVE_LABEL,
    medium::Extent,
    workspace::{self, DIRECTORY},
};
use crate::machine::Machine;

/// Its size, in [`Job::unit_bytes`]. One more is left after it for the backup table.
const UNITS: u64 = 8;

pub(super) fn place(disk_bytes: u64, unit: u64) -> Extent {
    Extent::new((disk_bytes / unit).saturating_sub(UNITS + 1) * unit, UNITS * unit)
}

/// The size of the smallest disk that holds an image and a config drive.
pub(super) fn disk_bytes(image: &Image, unit: u64) -> Result<u64, Failure> {
    if image.layout.areas.iter().any(|area| area.is_esp() && area.is_config_drive()) {
        return Err(Failure::invalid("its EFI system partition has the label of the config drive"));
    }
    let kept = image.layout.areas.iter().filter(|area| area.partition.is_some() && !area.is_config_drive());
    if kept.clone().count() as u64 >= image.entries {
        return Err(Failure::invalid("its partition table has no free entry for the config drive"));
    }
    let end = kept.map(|area| area.extent.end()).max().unwrap_or(0);
    Ok(image.bytes.max((end.div_ceil(unit) + UNITS + 1).saturating_mul(unit)))
}

/// A FAT file system with these files.
pub(super) fn build(
    machine: &Machine,
    job: &Job<'_>,
    files: &[(&str, String)],
    sector_bytes: u64,
) -> Result<Vec<u8>, Failure> {
    let failure = |error: anyhow::Error| Failure::other(error.context("cannot make the config drive"));
    let drive = machine.argument(format!("{DIRECTORY}/config-drive"));
    let (sector, kibibytes) = (sector_bytes.to_string(), ((UNITS * job.unit_bytes) >> 10).to_string());
    machine.run("mkfs.fat", &["-C", "-S", &sector, "-n", CONFIG_DRIVE_LABEL, &drive, &kibibytes]).map_err(failure)?;
    let paths = files.iter().map(|(name, content)| workspace::write(machine, name, content));
    let paths = paths.collect::<Result<Vec<_>, _>>()?;
    let arguments: Vec<&str> =
        ["-i", &drive].into_iter().chain(paths.iter().map(String::as_str)).chain(["::"]).collect();
    machine.run("mcopy", &arguments).map_err(failure)?;
    fs::read(&drive).and_then(|bytes| fs::remove_file(&drive).map(|()| bytes)).map_err(Failure::other)
}
