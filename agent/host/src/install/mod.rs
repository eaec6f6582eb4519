//! Installs a tenant's disk image. No step depends on an earlier attempt, so after a power cut it starts afresh.

mod boot_entry;
mod download;
mod failure;
mod image;
mod system;
#[cfg(test)]
mod tests;

use std::fs;

use types::{
    MacAddress,
    installer::{FailureCause, Install, Step},
};

pub(crate) use self::{download::downloaded, failure::Failure};
use self::{failure::mebibytes, image::Image};
use crate::{
    disks::{self, Volume},
    machine::Machine,
};

/// Awaits `announce` at the start of each step. `metadata` and `mac` are for the installed system's cloud-init.
pub(crate) async fn run<F: Future<Output = ()>>(
    machine: &Machine,
    task: &Install,
    metadata: &str,
    mac: MacAddress,
    announce: impl Fn(Step) -> F,
) -> Result<(), Failure> {
    let begin = |step: Step| {
        machine.log(format_args!("installation: {step:?}"));
        announce(step)
    };
    let directory = machine.path(download::DIRECTORY);
    if directory.exists() {
        fs::remove_dir_all(&directory).map_err(Failure::other)?;
    }
    fs::create_dir(&directory).map_err(Failure::other)?;
    begin(Step::Downloading).await;
    download::fetch(machine, &task.url)?;

    begin(Step::Verifying).await;
    download::verify(machine, &task.sha256)?;
    let image = Image::inspect(machine)?;
    let device = machine.device(&choose(volumes(machine), &image)?.name);

    begin(Step::Writing).await;
    let file = machine.argument(download::FILE);
    let arguments = ["convert", "-n", "-t", "none", "-f", image.format, "-O", "raw", &file, &device];
    machine.run("qemu-img", &arguments).map_err(|error| {
        let is_read_error = error.to_string().contains("while reading");
        if is_read_error { Failure::invalid(error) } else { Failure::disk(error) }
    })?;
    fs::remove_dir_all(&directory).map_err(Failure::other)?;

    begin(Step::Configuring).await;
    let loader = system::prepare(machine, &device, metadata, mac)?;
    machine.run("sync", &[&device]).map_err(Failure::disk)?;
    match boot_entry::create(machine, &device, &loader) {
        Err(error) if loader.has_fallback => {
            machine.log(format_args!("the disk has to boot without a boot entry: {error:#}"))
        }
        result => result.map_err(|error| Failure::other(format_args!("cannot create a UEFI boot entry: {error:#}")))?,
    }
    Ok(())
}

/// All volumes, by the serials of their disks: the kernel's names can change between boots.
fn volumes(machine: &Machine) -> Vec<Volume> {
    let mut disks = disks::list(machine);
    disks.sort_by(|a, b| a.serial.cmp(&b.serial));
    disks.iter().flat_map(|disk| disk.volumes(machine)).filter(|volume| volume.bytes > 0).collect()
}

/// The first of the smallest volumes that can hold the image, which leaves the large ones for data.
fn choose(mut volumes: Vec<Volume>, image: &Image) -> Result<Volume, Failure> {
    if volumes.is_empty() {
        return Err(Failure::disk("the host has no disk"));
    }
    volumes.retain(|volume| volume.sector_bytes == image.sector_bytes);
    let Some(largest) = volumes.iter().map(|volume| volume.bytes).max() else {
        let sector = image.sector_bytes;
        return Err(Failure::invalid(format_args!(
            "it is made for sectors of {sector} bytes, which no disk of the host has"
        )));
    };
    volumes.into_iter().filter(|volume| volume.bytes >= image.bytes).min_by_key(|volume| volume.bytes).ok_or_else(
        || {
            let (needed, largest) = (mebibytes(image.bytes), largest >> 20);
            Failure::new(
                FailureCause::DiskTooSmall,
                format_args!("the image needs {needed}, and the largest disk has {largest} MiB"),
            )
        },
    )
}
