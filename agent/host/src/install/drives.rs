//! The volumes that a system could go to, and what they hold. They are only read.

use std::fmt;

use anyhow::Result;
use types::installer::{Setup, SystemDisk};

use super::{
    job::MEBIBYTE,
    layout::{Area, Layout},
    medium::{Extent, Medium},
    mounts::{self, Access},
    system,
};
use crate::{
    disks::{self, Volume},
    machine::{Machine, shortened},
};

pub(super) struct Drive {
    pub(super) volume: Volume,
    pub(super) disk: SystemDisk,
    /// The size that the inventory shows, which can be more than the volume's.
    pub(super) capacity: u64,
    pub(super) state: State,
    pub(super) layout: Layout,
    /// Whether it has a system that was installed without a config drive. Only looked for if that matters.
    pub(super) has_earlier_system: bool,
}

/// In the order of preference.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    Blank,
    HasData,
    Unreadable,
}

impl fmt::Display for Drive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.disk.serial.as_str() {
            "" => write!(f, "the disk {} without a serial", self.volume.name),
            serial => write!(f, "the disk {}", shortened(serial, 64)),
        }
    }
}

/// All volumes, by the serials of their disks: the kernel's names can change between boots.
pub(super) fn list(machine: &Machine, setup: Option<&Setup>) -> Vec<Drive> {
    let seeks_earlier_system = setup.is_some_and(|setup| setup.system_disk.is_none() && !setup.is_first);
    let (mut disks, mut drives) = (disks::list(machine), Vec::new());
    disks.sort_by(|a, b| a.serial.cmp(&b.serial));
    for disk in disks {
        let described = disk.describe(machine);
        for volume in disk.volumes(machine).into_iter().filter(|volume| volume.bytes > 0) {
            let medium = Medium { machine, path: machine.device(&volume.name), qcow2: None };
            let mut layout = Layout::default();
            let state = examine(&medium, volume.bytes, &mut layout);
            let bytes = machine.nominal_bytes(volume.bytes);
            drives.push(Drive {
                disk: SystemDisk::new(described.serial.clone(), described.model.clone(), bytes),
                capacity: described.size_bytes,
                state: machine.logged(format_args!("examine {}", volume.name), state).unwrap_or(State::Unreadable),
                has_earlier_system: seeks_earlier_system && has_earlier_system(&medium, &layout),
                layout,
                volume,
            });
        }
    }
    drives
}

fn examine(medium: &Medium<'_>, bytes: u64, layout: &mut Layout) -> Result<State> {
    if layout.add_disk(medium, bytes)? {
        return Ok(State::HasData);
    }
    let whole = Extent::new(0, bytes);
    for end in [whole.head(MEBIBYTE), whole.tail(MEBIBYTE)] {
        let content = medium.read(end)?;
        if content != vec![0; content.len()] {
            return Ok(State::HasData);
        }
    }
    Ok(State::Blank)
}

/// A copy of such a system's files on a data disk does not count, as it has no EFI system partition.
fn has_earlier_system(medium: &Medium<'_>, layout: &Layout) -> bool {
    let has_settings = |area: &Area| {
        let look = |top: &_| Ok(system::uses_metadata_service(top));
        let found = mounts::with(medium.machine, &medium.path, area, Access::Read, look);
        found.inspect_err(|failure| medium.machine.log(&failure.detail)).is_ok_and(|found| found == Some(true))
    };
    layout.areas.iter().any(Area::is_esp) && layout.areas.iter().any(has_settings)
}
