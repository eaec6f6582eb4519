//! The course of one disk's wipe: preparation, then method after method, each between markers and their verification.

use anyhow::{Context, Result, bail, ensure};

use super::{
    ata,
    job::{Job, Stalled},
    method::{Method, names},
    nvme, nvme_format, opal,
    scsi::{self, NotOffered},
};
use crate::{
    blocks::{Blocks, Markers},
    disks::{Interface, Volume},
    machine::shortened,
};

/// Of one method's failure in a disk's error, which has room for those of all.
const MAX_FAILURE_BYTES: usize = 150;

/// Leaves the result in the job's record.
pub(super) fn wipe(job: &Job) {
    job.record.describe(job.disk.describe(&job.machine));
    let wiped = opal::check(job).and_then(|locking| match locking {
        Some(locking) => try_methods(job).context(locking),
        None => try_methods(job),
    });
    match wiped {
        Ok(verified_samples) => job.record.succeed(verified_samples),
        Err(error) => job.fail(&format!("{error:#}")),
    }
}

/// Returns the number of verified samples.
fn try_methods(job: &Job) -> Result<u32> {
    let mut offered = prepare(job)?;
    let mut failures = Vec::new();
    for method in job.order.choose(&offered)? {
        job.record.begin(method);
        job.say(format_args!("trying {method}"));
        match erase_and_verify(job, method) {
            Ok(verified_samples) => {
                blank_ends(job).context("is erased, but its ends cannot be blanked")?;
                job.record.describe(job.disk.describe(&job.machine));
                job.say(format_args!("wiped by {method}, {verified_samples} samples verified"));
                return Ok(verified_samples);
            }
            Err(error) if error.is::<Stalled>() => return Err(error.context(method)),
            Err(error) => {
                let reason = format!("{error:#}");
                job.say(format_args!("{method}: {reason}"));
                if !error.is::<NotOffered>() {
                    job.record.refuse(method, &reason);
                }
                failures.push(shortened(&format!("{method}: {reason}"), MAX_FAILURE_BYTES));
            }
        }
    }
    offered.retain(|method| !job.order.accepts(*method));
    if !offered.is_empty() {
        failures.insert(0, format!("no method is left, as the site does not accept {}", names(&offered)));
    }
    bail!("{}", failures.join("; "))
}

/// Undoes what an interrupted wipe or a tenant has left. Returns the methods that reach all data, the strongest first.
fn prepare(job: &Job) -> Result<Vec<Method>> {
    match job.disk.interface {
        Interface::Nvme => nvme::prepare(job),
        Interface::Sata => ata::prepare(job),
        Interface::Sas | Interface::Scsi => scsi::prepare(job),
        Interface::Virtio | Interface::Other => Ok(vec![Method::Overwrite]),
    }
}

fn erase_and_verify(job: &Job, method: Method) -> Result<u32> {
    let marked = match mark(job) {
        Ok(marked) => marked,
        Err(error) if method == Method::Overwrite => return Err(error),
        // After a failed sanitize, a drive refuses I/O until one succeeds. That one cannot be verified, so another follows.
        Err(error) => {
            erase(job, method).with_context(|| format!("{error:#}"))?;
            job.rescan()?;
            mark(job)?
        }
    };
    marked.iter().try_for_each(|(volume, markers)| check_other_paths(job, volume, markers))?;
    erase(job, method)?;
    if job.disk.interface == Interface::Sata {
        ata::check_no_password(job)?;
    }
    marked.iter().map(|(volume, markers)| open(job, volume, false)?.verify_erased(markers)).sum()
}

fn open(job: &Job, volume: &Volume, write: bool) -> Result<Blocks> {
    job.go_on()?;
    ensure!(!write || !job.is_read_only(), "is write-protected");
    Blocks::open(&job.machine, volume, write)
}

fn mark(job: &Job) -> Result<Vec<(Volume, Markers)>> {
    let volumes = job.volumes();
    ensure!(!volumes.is_empty(), "has no block device");
    volumes.into_iter().map(|volume| open(job, &volume, true)?.mark().map(|markers| (volume, markers))).collect()
}

/// Two drives that only claim the same identity must not pass for one. A path on standby cannot be read.
fn check_other_paths(job: &Job, volume: &Volume, markers: &Markers) -> Result<()> {
    for name in &job.disk.other_paths {
        let path = open(job, &Volume { name: name.clone(), ..volume.clone() }, false);
        let is_marked = job.tolerate("read its other path", path.and_then(|path| path.has(markers)))?;
        ensure!(is_marked != Some(false), "{name} has the same serial and WWID, but is another drive");
    }
    Ok(())
}

fn erase(job: &Job, method: Method) -> Result<()> {
    match method {
        Method::NvmeSanitize(kind) => nvme::sanitize(job, kind),
        Method::NvmeFormat { crypto } => nvme_format::format(job, crypto),
        Method::AtaSanitize(kind) => ata::sanitize(job, kind),
        Method::AtaSecureErase { enhanced } => ata::secure_erase(job, enhanced),
        Method::ScsiSanitize(kind) => scsi::sanitize(job, kind),
        Method::Overwrite => overwrite(job),
    }
}

fn overwrite(job: &Job) -> Result<()> {
    let volumes = job.volumes();
    let (total, mut done) = (volumes.iter().map(|volume| volume.bytes).sum::<u64>(), 0);
    volumes.iter().try_for_each(|volume| {
        open(job, volume, true)?.overwrite(|bytes| {
            done += bytes;
            job.record.set_percent((done * 100 / total).try_into().ok());
            job.go_on()
        })
    })
}

/// An erase can leave random bytes, which the installer would take for data.
fn blank_ends(job: &Job) -> Result<()> {
    job.volumes().iter().try_for_each(|volume| open(job, volume, true)?.blank_ends())
}
