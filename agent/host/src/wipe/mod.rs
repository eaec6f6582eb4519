//! Wipes disks: each by the strongest method that it offers and that passes verification.

mod ata;
mod method;
mod nvme;
#[cfg(test)]
mod tests;

use std::thread;

use anyhow::{Context, Result, ensure};
use proto::hardware::DiskWipe;

use self::method::{Method, Sanitize};
use crate::{
    blocks::{Blocks, Markers},
    disks::{self, Disk, Interface, Volume},
    machine::{Machine, shortened},
};

/// The controller's limit for a disk's error.
const MAX_ERROR_BYTES: usize = 1024;

/// Wipes all disks at once.
pub(crate) fn all(machine: &Machine) -> Vec<DiskWipe> {
    let disks = disks::list(machine);
    thread::scope(|scope| {
        let threads: Vec<_> = disks.iter().map(|disk| scope.spawn(move || wipe(machine, disk))).collect();
        let crashed = |disk: &Disk| DiskWipe {
            disk: Some(disk.describe(machine)),
            error: "the wipe has crashed".to_owned(),
            ..Default::default()
        };
        threads.into_iter().zip(&disks).map(|(thread, disk)| thread.join().unwrap_or_else(|_| crashed(disk))).collect()
    })
}

fn wipe(machine: &Machine, disk: &Disk) -> DiskWipe {
    let mut result = DiskWipe { disk: Some(disk.describe(machine)), ..Default::default() };
    let mut errors = Vec::new();
    let say = |message: &str| machine.log(format_args!("disk {} ({}): {message}", disk.serial, disk.name));
    let methods = prepare(machine, disk).unwrap_or_else(|error| {
        errors.push(format!("{error:#}"));
        say(&format!("{error:#}"));
        Vec::new()
    });
    for method in methods {
        result.method = method.to_string();
        say(&format!("trying {method}"));
        match erase_and_verify(machine, disk, method) {
            Ok(verified_samples) => {
                say(&format!("wiped by {method}, {verified_samples} samples verified"));
                return DiskWipe { verified_samples, ..result };
            }
            Err(error) => {
                say(&format!("{method}: {error:#}"));
                errors.push(shortened(&format!("{method}: {error:#}"), 200));
            }
        }
    }
    DiskWipe { error: shortened(&errors.join("; "), MAX_ERROR_BYTES), ..result }
}

/// Undoes what an interrupted wipe or a tenant has left. Returns the methods to try, at least one, the strongest first.
fn prepare(machine: &Machine, disk: &Disk) -> Result<Vec<Method>> {
    match disk.interface {
        Interface::Nvme => nvme::prepare(machine, disk),
        Interface::Sata => ata::prepare(machine, &machine.device(&disk.name)),
        // A SCSI disk refuses at once what it does not offer, while many cannot list their commands.
        Interface::Sas | Interface::Scsi => {
            Ok(Sanitize::offered([true; 3]).map(Method::ScsiSanitize).chain([Method::Overwrite]).collect())
        }
        Interface::Virtio | Interface::Other => Ok(vec![Method::Overwrite]),
    }
}

/// Returns the number of verified samples.
fn erase_and_verify(machine: &Machine, disk: &Disk, method: Method) -> Result<u32> {
    let marked = match mark(machine, disk) {
        Ok(marked) => marked,
        // After a failed sanitize, a drive refuses I/O until one succeeds. That one cannot be verified, so another follows.
        Err(error) => {
            erase(machine, disk, method).with_context(|| format!("{error:#}"))?;
            rescan(machine, disk);
            mark(machine, disk)?
        }
    };
    erase(machine, disk, method)?;
    if disk.interface == Interface::Sata {
        ata::check_no_password(machine, &machine.device(&disk.name))?;
    }
    let verify = |(volume, markers): &(Volume, Markers)| Blocks::open(machine, volume, false)?.verify_erased(markers);
    marked.iter().map(verify).sum()
}

fn mark(machine: &Machine, disk: &Disk) -> Result<Vec<(Volume, Markers)>> {
    let volumes = disk.volumes(machine);
    ensure!(!volumes.is_empty(), "has no block device");
    let mark = |volume: Volume| -> Result<(Volume, Markers)> {
        let markers = Blocks::open(machine, &volume, true)?.mark()?;
        Ok((volume, markers))
    };
    volumes.into_iter().map(mark).collect()
}

/// Has the kernel read the capacity again, which is zero for a disk that was unusable at boot.
fn rescan(machine: &Machine, disk: &Disk) {
    let file = match disk.interface {
        Interface::Nvme => format!("sys/class/nvme/{}/rescan_controller", disk.name),
        _ => format!("sys/block/{}/device/rescan", disk.name),
    };
    if std::fs::write(machine.path(file), "1").is_ok() {
        machine.pause(2);
    }
}

fn erase(machine: &Machine, disk: &Disk, method: Method) -> Result<()> {
    let device = machine.device(&disk.name);
    match method {
        Method::NvmeSanitize(kind) => nvme::sanitize(machine, &device, kind),
        Method::NvmeFormat { crypto } => nvme::format(machine, disk, crypto),
        Method::AtaSanitize(kind) => ata::sanitize(machine, &device, kind),
        Method::AtaSecureErase { enhanced } => ata::secure_erase(machine, &device, enhanced),
        Method::ScsiSanitize(kind) => {
            let action: &[&str] = match kind {
                Sanitize::Crypto => &["--crypto"],
                Sanitize::Block => &["--block"],
                Sanitize::Overwrite => &["--overwrite", "--zero"],
            };
            // It returns when the drive has finished.
            machine.run("sg_sanitize", &[&["--quick"][..], action, &[device.as_str()][..]].concat()).map(drop)
        }
        Method::Overwrite => {
            disk.volumes(machine).iter().try_for_each(|volume| Blocks::open(machine, volume, true)?.overwrite())
        }
    }
}
