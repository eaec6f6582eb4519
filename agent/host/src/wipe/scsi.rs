//! Erases SAS drives and other SCSI disks with sg3_utils.

use std::fmt;

use anyhow::{Context, Result};

use super::{
    answer::Answer,
    capacity::{QUESTION, beyond_kernel},
    job::{Background, Job, WHOLE, answer_of},
    method::{Method, Sanitize},
};
use crate::disks::Interface;

/// The programs of sg3_utils exit with this status if the device does not know a command.
pub(super) const INVALID_OPCODE: i32 = 9;

/// The disk does not know the command, so the method is not recorded as refused.
#[derive(Debug)]
pub(super) struct NotOffered;

impl fmt::Display for NotOffered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("not offered")
    }
}

/// Waits until the disk is ready, and tries to undo a tenant's settings. Returns all SCSI methods, the strongest first,
/// and whether the disk still hides capacity.
pub(super) fn prepare(job: &Job) -> Result<(Vec<Method>, Answer)> {
    // Every method is tried, since many disks cannot list their commands, and a disk refuses an unknown one at once.
    let methods: Vec<_> = Sanitize::offered([true; 3]).map(Method::ScsiSanitize).chain([Method::Overwrite]).collect();
    // If the site accepts none of them, the disk fails here, before anything on it is changed.
    job.order.choose(&methods)?;
    job.tolerate("see it ready", await_ready(job)).context("an earlier sanitize or format")?;
    if job.is_read_only() {
        job.tolerate("remove its write protection", job.run("sdparm", &["--clear=SWP", "--save", &job.device]))?;
    }
    // Only SAS drives are reset. A RAID controller's volumes keep the size and sectors that the operator has chosen.
    if job.disk.interface != Interface::Sas {
        job.note_unknown(QUESTION, "only the storage controller reaches the drives of its volume");
        job.rescan()?;
        return Ok((methods, Answer::No));
    }
    job.tolerate("clear its reservations", clear_reservations(job))?;
    let mut hidden = answer_of(restore_capacity(job))?;
    job.tolerate("give it plain sectors", make_plain(job))?;
    if hidden != Answer::No {
        // A drive can refuse this until it is formatted.
        hidden = answer_of(restore_capacity(job))?;
    }
    job.rescan()?;
    Ok((methods, hidden.or_worse(answer_of(compare_with_kernel(job))?)))
}

/// Asks the drive for its size, and returns whether the kernel shows less.
fn compare_with_kernel(job: &Job) -> Result<Answer> {
    let ask = |arguments: &[&str]| drive_bytes(&job.run("sg_readcap", arguments)?).context("sg_readcap shows no size");
    // A drive may answer only one of the command's two forms.
    let bytes = match job.tolerate("read its size", ask(&[&job.device]))? {
        Some(bytes) => bytes,
        None => ask(&["--long", &job.device])?,
    };
    beyond_kernel(job, bytes)
}

/// Parses the drive's size from the output of `sg_readcap`.
fn drive_bytes(capacity: &str) -> Option<u64> {
    let number_after = |label: &str| capacity.split_once(label)?.1.split_whitespace().next()?.parse::<u64>().ok();
    number_after("Number of logical blocks=")?.checked_mul(number_after("Logical block length=")?)
}

/// Sets the drive's size to its largest. A drive that refuses this may still have the size that a tenant has set.
fn restore_capacity(job: &Job) -> Result<Answer> {
    let output = job.output("sg_format", &["--resize", "--count=-1", &job.device])?;
    // Without the command, nobody can have made the drive smaller.
    if output.status != Some(INVALID_OPCODE) {
        output.success("sg_format")?;
    }
    Ok(Answer::No)
}

/// Clears persistent reservations, which can outlast a power cycle. It registers a key first, since only a registrant
/// may clear them.
fn clear_reservations(job: &Job) -> Result<()> {
    if job.run("sg_persist", &["--no-inquiry", "--in", "--read-keys", &job.device])?.contains("follow") {
        job.run("sg_persist", &["--no-inquiry", "--out", "--register-ignore", "--param-sark=1", &job.device])?;
        job.run("sg_persist", &["--no-inquiry", "--out", "--clear", "--param-rk=1", &job.device])?;
    }
    Ok(())
}

/// Formats a drive to sectors of 512 bytes, or else 4096, without protection information, unless it has them already.
fn make_plain(job: &Job) -> Result<()> {
    let output = job.output("sg_readcap", &["--long", &job.device])?;
    // A drive reports a corrupted format if a power cut has interrupted its formatting.
    let sizes = if output.stderr.contains("format corrupted") {
        &[512, 4096]
    } else {
        plainer_sizes(&String::from_utf8_lossy(&output.success("sg_readcap")?))
    };
    for size in sizes {
        job.say(format_args!("formatting it to plain sectors of {size} bytes"));
        let size = format!("--size={size}");
        let begun = job.run("sg_format", &["--format", &size, "--fmtpinfo=0", "--quick", "--early", &job.device]);
        if job.tolerate("format it", begun)?.is_some() {
            return await_ready(job);
        }
    }
    Ok(())
}

/// Returns the sector sizes to try, the best first, given the output of `sg_readcap --long`.
fn plainer_sizes(capacity: &str) -> &'static [u32] {
    let length = capacity.split_once("Logical block length=").and_then(|(_, rest)| rest.split(' ').next());
    match (length, capacity.contains("prot_en=1")) {
        (None, _) | (Some("512"), false) => &[],
        (Some("4096"), false) => &[512],
        _ => &[512, 4096],
    }
}

/// Starts a sanitize and waits for its end. It fails with [`NotOffered`] if the disk does not know the command.
pub(super) fn sanitize(job: &Job, kind: Sanitize) -> Result<()> {
    let action: &[&str] = match kind {
        Sanitize::Crypto => &["--crypto"],
        Sanitize::Block => &["--block"],
        Sanitize::Overwrite => &["--overwrite", "--zero"],
    };
    let output = job.output("sg_sanitize", &[&["--quick"][..], action, &["--early", &job.device]].concat())?;
    if output.status == Some(INVALID_OPCODE) {
        return output.success("sg_sanitize").map(drop).context(NotOffered);
    }
    output.success("sg_sanitize")?;
    await_ready(job)
}

/// Waits for the end of a sanitize, a format or a spin-up.
fn await_ready(job: &Job) -> Result<()> {
    job.follow(|| {
        let output = job.output("sg_turs", &["--progress", &job.device])?;
        let done = progress(&String::from_utf8_lossy(&output.stdout));
        if done.is_some() || ["in progress", "becoming ready"].iter().any(|words| output.stderr.contains(words)) {
            return Ok(Background::Busy(done));
        }
        output.success("sg_turs").map(|_| Background::Ended(()))
    })
}

/// Parses "Progress indication: 12.34% done" into progress out of [`WHOLE`].
fn progress(text: &str) -> Option<u32> {
    let percent = text.split_once("Progress indication: ")?.1.split_once('%')?.0;
    let hundredths: u16 = percent.replace('.', "").parse().ok()?;
    Some(u32::from(hundredths) * WHOLE / 10_000)
}
