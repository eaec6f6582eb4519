//! Wipes one disk: it prepares the drive, and then tries method after method until one passes verification.

use anyhow::{Context, Result, bail, ensure};

use super::{
    answer::Answer,
    ata,
    capacity::{self, NO_METHOD, Offer},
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

/// Each method's failure is cut to this length, so that a disk's error has room for the failures of all methods.
const MAX_FAILURE_BYTES: usize = 150;

/// Wipes the job's disk, and leaves the result in the job's record.
pub(super) fn wipe(job: &Job) {
    job.record.describe(job.disk.describe(&job.machine));
    match check_locking_and_erase(job) {
        Ok(verified_samples) => job.record.succeed(verified_samples),
        Err(error) => job.fail(&format!("{error:#}")),
    }
}

/// Returns the number of verified samples. If the drive's TCG locking is turned on, any error says so.
fn check_locking_and_erase(job: &Job) -> Result<u32> {
    let first_locking = opal::read(job)?;
    opal::refuse_if_on(job, &first_locking)?;
    let prepared = prepare(job);
    // A drive does not answer while an earlier sanitize runs, which the preparation has waited for.
    let is_worth_asking_again = prepared.is_ok() && matches!(first_locking, Answer::Unknown(_));
    let locking = if is_worth_asking_again { opal::read(job)? } else { first_locking };
    let erased = prepared.and_then(|offer| {
        opal::refuse_unless_off(job, &locking)?;
        try_methods(job, offer)
    });
    match locking {
        Answer::Yes(advice) if !job.order.refuses_locking => erased.context(advice),
        _ => erased,
    }
}

/// Tries the accepted methods, the strongest first, until one passes. Returns the number of verified samples.
fn try_methods(job: &Job, Offer { methods: offered, suspicion }: Offer) -> Result<u32> {
    let mut failures = Vec::new();
    for method in job.order.choose(&offered)? {
        job.record.begin(method);
        job.say(format_args!("trying {method}"));
        match erase_and_verify(job, method) {
            Ok(verified_samples) => {
                blank_ends(job).context("is erased, but its ends cannot be blanked")?;
                job.record.describe(job.disk.describe_by_kernel(&job.machine));
                job.say(format_args!("wiped by {method}, {verified_samples} samples verified"));
                return Ok(verified_samples);
            }
            Err(error) if error.is::<Stalled>() => return Err(error.context(method)),
            Err(error) => failures.push(note_failure(job, method, &error)),
        }
    }
    let unaccepted: Vec<Method> = offered.into_iter().filter(|method| !job.order.accepts(*method)).collect();
    if !unaccepted.is_empty() {
        failures.insert(0, format!("no method is left, as the site does not accept {}", names(&unaccepted)));
    }
    if let Some(suspicion) = suspicion {
        failures.insert(0, format!("{suspicion}, {NO_METHOD}"));
    }
    bail!("{}", failures.join("; "))
}

/// Logs a method's failure, and records it as a refusal if the disk offers the method. Returns its text for the disk's
/// error.
fn note_failure(job: &Job, method: Method, error: &anyhow::Error) -> String {
    let reason = format!("{error:#}");
    job.say(format_args!("{method}: {reason}"));
    if !error.is::<NotOffered>() {
        job.record.refuse(method, &reason);
    }
    shortened(&format!("{method}: {reason}"), MAX_FAILURE_BYTES)
}

/// Undoes what an interrupted wipe or a tenant has left. Returns the methods that are enough for the drive, whether or
/// not the site accepts them.
fn prepare(job: &Job) -> Result<Offer> {
    let (methods, hidden) = match job.disk.interface {
        Interface::Nvme => nvme::prepare(job)?,
        Interface::Sata => ata::prepare(job)?,
        Interface::Sas | Interface::Scsi => scsi::prepare(job)?,
        Interface::Virtio | Interface::Other => (vec![Method::Overwrite], Answer::No),
    };
    capacity::covering(job, methods, hidden)
}

/// Writes markers, erases the disk, and checks that the markers are gone. Returns the number of verified samples.
fn erase_and_verify(job: &Job, method: Method) -> Result<u32> {
    let marked = mark_with_recovery(job, method)?;
    for (volume, markers) in &marked {
        check_other_paths(job, volume, markers)?;
    }
    erase(job, method)?;
    if matches!(method, Method::AtaSanitize(_) | Method::AtaSecureErase { .. }) {
        ata::check_no_password(job)?;
    }
    marked.iter().map(|(volume, markers)| open(job, volume, false)?.verify_erased(markers)).sum()
}

/// Writes the markers. If that fails and `method` is a command of the drive, it erases the disk and writes them again.
///
/// After a failed sanitize, a drive refuses I/O until a sanitize succeeds. The erase here has no markers and cannot be
/// verified, so the caller still has to erase the disk.
fn mark_with_recovery(job: &Job, method: Method) -> Result<Vec<(Volume, Markers)>> {
    match mark(job) {
        Ok(marked) => Ok(marked),
        Err(error) if method == Method::Overwrite => Err(error),
        Err(error) => {
            erase(job, method).with_context(|| format!("{error:#}"))?;
            job.rescan()?;
            mark(job)
        }
    }
}

/// Opens a volume, unless the wipe has been given up.
fn open(job: &Job, volume: &Volume, write: bool) -> Result<Blocks> {
    job.go_on()?;
    ensure!(!write || !job.is_read_only(), "is write-protected");
    Blocks::open(&job.machine, volume, write)
}

/// Writes markers to each volume. A disk without a volume fails, since no erase of it could be verified.
fn mark(job: &Job) -> Result<Vec<(Volume, Markers)>> {
    let volumes = job.volumes();
    ensure!(!volumes.is_empty(), "has no block device");
    volumes.into_iter().map(|volume| open(job, &volume, true)?.mark().map(|markers| (volume, markers))).collect()
}

/// Fails if another path to the disk lacks the markers: it leads to a second drive that only claims the same identity.
/// A path that cannot be read is only recorded, since it may be on standby.
fn check_other_paths(job: &Job, volume: &Volume, markers: &Markers) -> Result<()> {
    for name in &job.disk.other_paths {
        let path = open(job, &Volume { name: name.clone(), ..volume.clone() }, false);
        let is_marked = job.tolerate("read its other path", path.and_then(|blocks| blocks.has(markers)))?;
        match is_marked {
            Some(is_marked) => ensure!(is_marked, "{name} has the same serial and WWID, but is another drive"),
            None => job.note_unknown(&format!("whether {name} is the same drive"), "it cannot be read"),
        }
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

/// Writes zeros over every volume, and records the progress.
fn overwrite(job: &Job) -> Result<()> {
    let volumes = job.volumes();
    let total_bytes: u64 = volumes.iter().map(|volume| volume.bytes).sum();
    let mut written_bytes = 0;
    for volume in &volumes {
        open(job, volume, true)?.overwrite(|bytes| {
            written_bytes += bytes;
            job.record.set_percent((written_bytes * 100 / total_bytes).try_into().ok());
            job.go_on()
        })?;
    }
    Ok(())
}

/// Zeroes both ends of each volume. An erase can leave random bytes there, which the installer would take for data.
fn blank_ends(job: &Job) -> Result<()> {
    job.volumes().iter().try_for_each(|volume| open(job, volume, true)?.blank_ends())
}
