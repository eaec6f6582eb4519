//! The writes to the chosen disk.

use std::{
    fs::{self, OpenOptions},
    os::unix::fs::FileExt,
};

use super::{
    drives::{Drive, State},
    failure::Failure,
    image::Image,
    job::MEBIBYTE,
    layout::CONFIG_DRIVE_LABEL,
    medium::Extent,
    workspace::{self, IMAGE},
};
use crate::machine::Machine;

/// Signatures are this close to the ends of a volume. The farthest is the second header of LUKS, at up to 4 MiB.
const EDGE_BYTES: u64 = 5 * MEBIBYTE;
/// At the end of a disk: DDF RAID's 32 MiB, the config drive, and the end of the root partition once it has grown.
const DISK_END_BYTES: u64 = 40 * MEBIBYTE;
/// The partition type of FAT file systems.
const BASIC_DATA: &str = "EBD0A0A2-B9E5-4433-87C0-68B6B72699C7";
/// The kernel is told once, at the end.
const SFDISK_OPTIONS: [&str; 3] = ["--quiet", "--no-reread", "--no-tell-kernel"];

pub(super) struct Target<'a> {
    machine: &'a Machine,
    drive: &'a Drive,
    pub(super) device: String,
}

impl<'a> Target<'a> {
    pub(super) fn new(machine: &'a Machine, drive: &'a Drive) -> Self {
        Self { machine, drive, device: machine.device(&drive.volume.name) }
    }

    /// What lies beyond the image would come to light when a partition grows over it, or a new one is made.
    pub(super) fn erase_signatures(&self) -> Result<(), Failure> {
        let Drive { volume, layout, state, .. } = self.drive;
        let discards = self.machine.text(format!("sys/block/{}/queue/discard_max_bytes", volume.name));
        if *state != State::Blank && !matches!(discards.as_str(), "" | "0") {
            self.machine.logged("discard the old data", self.machine.run("blkdiscard", &[&self.device]));
        }
        // The table goes last, so that the partitions are found again after a power cut.
        let whole = Extent::new(0, volume.bytes);
        let areas = layout.areas.iter().rev().map(|area| area.extent);
        let edges = areas.flat_map(|extent| [extent.tail(EDGE_BYTES), extent.head(EDGE_BYTES)]);
        edges.chain([whole.tail(DISK_END_BYTES), whole.head(EDGE_BYTES)]).try_for_each(|edge| self.zero(edge))
    }

    pub(super) fn write(&self, image: &Image) -> Result<(), Failure> {
        let file = self.machine.argument(IMAGE);
        let arguments = ["convert", "-n", "-t", "none", "-f", image.format, "-O", "raw", &file, &self.device];
        self.machine.run("qemu-img", &arguments).map_err(|error| {
            let is_read_error = error.to_string().contains("while reading");
            if is_read_error { Failure::invalid(error) } else { Failure::disk(error) }
        })?;
        fs::remove_file(file).map_err(Failure::other)
    }

    /// Moves the backup table from the end of the image to that of the disk. cloud-init then grows the root partition.
    pub(super) fn fit_table(&self, image: &Image) -> Result<(), Failure> {
        self.sfdisk(&["--relocate", "gpt-bak-std", &self.device])?;
        if image.backup_header.end() < self.drive.volume.bytes { self.zero(image.backup_header) } else { Ok(()) }
    }

    /// Adds a partition with this file system. It replaces a config drive that the image has brought.
    pub(super) fn add_config_drive(&self, image: &Image, place: Extent, file_system: &[u8]) -> Result<(), Failure> {
        for old in image.layout.areas.iter().filter(|area| area.is_config_drive()) {
            self.zero(old.extent.head(EDGE_BYTES))?;
            if let Some(partition) = &old.partition {
                self.sfdisk(&["--delete", &self.device, &partition.number.to_string()])?;
            }
        }
        let [start, size] = [place.start, place.bytes].map(|bytes| bytes / image.sector_bytes);
        let entry = format!("start={start}, size={size}, type={BASIC_DATA}, name={CONFIG_DRIVE_LABEL}\n");
        let entry = workspace::write(self.machine, "partition", &entry)?;
        let shell = ["-c", r#"exec sfdisk "$@" <"$0""#, &entry];
        let arguments = [&shell[..], &SFDISK_OPTIONS, &["--append", "--wipe=never", &self.device]].concat();
        self.machine.run("sh", &arguments).map_err(Failure::disk)?;
        self.put(place.start, file_system)
    }

    pub(super) fn finish(&self) -> Result<(), Failure> {
        self.machine.run("sync", &[&self.device]).map_err(Failure::disk)?;
        self.machine.logged("read the new partitions", self.machine.run("blockdev", &["--rereadpt", &self.device]));
        Ok(())
    }

    fn sfdisk(&self, arguments: &[&str]) -> Result<(), Failure> {
        self.machine.run("sfdisk", &[&SFDISK_OPTIONS, arguments].concat()).map(drop).map_err(Failure::disk)
    }

    fn zero(&self, extent: Extent) -> Result<(), Failure> {
        self.put(extent.start, &vec![0; usize::try_from(extent.bytes).map_err(Failure::other)?])
    }

    fn put(&self, offset: u64, bytes: &[u8]) -> Result<(), Failure> {
        let disk = OpenOptions::new().write(true).open(&self.device);
        // A device is flushed when it is closed, but only this tells of an error. A file stands in for one in tests.
        let flush = |disk: fs::File| if disk.metadata()?.is_file() { Ok(()) } else { disk.sync_all() };
        disk.and_then(|disk| disk.write_all_at(bytes, offset).and_then(|()| flush(disk)))
            .map_err(|error| Failure::disk(format_args!("cannot write {} at byte {offset}: {error}", self.drive)))
    }
}
