//! Chooses the methods for a drive that may keep some of its capacity out of the host's reach.

use anyhow::{Result, ensure};

use super::{answer::Answer, job::Job, method::Method};

pub(super) const QUESTION: &str = "whether it hides capacity";
/// This follows the description of a drive whose hidden capacity cannot be erased.
pub(super) const NO_METHOD: &str = "and no method erases hidden capacity";

/// The methods that are enough for a drive, the strongest first.
pub(super) struct Offer {
    pub(super) methods: Vec<Method>,
    /// The weaker methods are left out because of this, as in "has a host protected area".
    pub(super) suspicion: Option<String>,
}

/// Returns 99 % of a size. Drives round their sizes by less than the rest.
pub(super) fn nearly(bytes: u64) -> u64 {
    bytes - bytes / 100
}

/// Compares the size that the drive itself reports with the kernel's. The kernel can keep a drive's former size until the host
/// restarts, so a drive that an earlier try has made whole may still be out of reach.
pub(super) fn beyond_kernel(job: &Job, drive_bytes: u64) -> Result<Answer> {
    let missing_bytes = || drive_bytes.saturating_sub(job.volume_bytes());
    if missing_bytes() > 0 {
        job.rescan()?;
    }
    Ok(match missing_bytes() {
        0 => Answer::No,
        bytes => Answer::Yes(format!("has {bytes} bytes that the kernel does not show")),
    })
}

/// Drops the methods that erase only what the host can address, unless the drive hides nothing. It fails if none is left.
pub(super) fn covering(job: &Job, mut methods: Vec<Method>, hidden: Answer) -> Result<Offer> {
    let usable_bytes = job.known_limit.usable_bytes;
    if matches!(hidden, Answer::Yes(_)) && usable_bytes > 0 && job.addressable_bytes() >= nearly(usable_bytes) {
        return Ok(Offer { methods, suspicion: None });
    }
    if let Some(suspicion) = job.suspicion(QUESTION, hidden) {
        methods.retain(|method| reaches_hidden_capacity(*method));
        ensure!(!methods.is_empty(), "{suspicion}, {NO_METHOD}");
        return Ok(Offer { methods, suspicion: Some(suspicion) });
    }
    Ok(Offer { methods, suspicion: None })
}

fn reaches_hidden_capacity(method: Method) -> bool {
    match method {
        Method::NvmeSanitize(_) | Method::AtaSanitize(_) | Method::ScsiSanitize(_) => true,
        Method::AtaSecureErase { enhanced } => enhanced,
        Method::NvmeFormat { .. } | Method::Overwrite => false,
    }
}
