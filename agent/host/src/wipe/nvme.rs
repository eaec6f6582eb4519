//! Erases NVMe drives with nvme-cli.

use anyhow::{Context, Result, ensure};

use super::{
    answer::Answer,
    job::{Background, Job},
    method::{Method, Sanitize},
    namespaces,
    nvme_format::identify,
};
use crate::nvme::{BINARY, Identity, SanitizeLog, SanitizeStatus};

/// Waits for an earlier sanitize, and restores the drive's namespace. Returns the drive's methods, the strongest first,
/// and whether it still hides capacity.
pub(super) fn prepare(job: &Job) -> Result<(Vec<Method>, Answer)> {
    let identity = identify(job)?;
    let methods = methods(identity);
    // A drive that offers no accepted method fails here, before anything on it is changed.
    job.order.choose(&methods)?;
    // A sanitize goes on after a power cut, and until it has ended well the drive refuses nearly all commands.
    if identity.sanitize_actions().contains(&true) {
        let earlier = job.tolerate("get its sanitize status", await_sanitize(job)).context("an earlier sanitize")?;
        if earlier == Some(SanitizeStatus::Failed) {
            leave_failed_sanitize(job, identity)?;
        }
    }
    Ok((methods, namespaces::restore(job, identity)?))
}

/// Returns the methods that a drive offers, the strongest first.
fn methods(identity: Identity) -> Vec<Method> {
    let mut methods: Vec<Method> = Sanitize::offered(identity.sanitize_actions()).map(Method::NvmeSanitize).collect();
    if identity.can_format_cryptographically() {
        methods.push(Method::NvmeFormat { crypto: true });
    }
    if identity.can_format() {
        methods.push(Method::NvmeFormat { crypto: false });
    }
    methods.push(Method::Overwrite);
    methods
}

/// Tries to get a drive out of the failure mode that a failed sanitize leaves. A successful sanitize always ends that
/// mode. The action Exit Failure Mode comes last, since it works only if the failed sanitize has allowed it.
fn leave_failed_sanitize(job: &Job, identity: Identity) -> Result<()> {
    job.say("an earlier sanitize has failed");
    for kind in Sanitize::offered(identity.sanitize_actions()) {
        let method = Method::NvmeSanitize(kind);
        if job.order.accepts(method)
            && job.tolerate(format_args!("recover by {method}"), sanitize(job, kind))?.is_some()
        {
            return job.rescan();
        }
    }
    job.tolerate("leave the failure mode", job.run("nvme", &["sanitize", &job.device, "--sanact=1"]))?;
    job.rescan()
}

/// Starts a sanitize and waits for its end. It fails unless the drive reports success.
pub(super) fn sanitize(job: &Job, kind: Sanitize) -> Result<()> {
    let action: &[&str] = match kind {
        Sanitize::Crypto => &["--sanact=4"],
        Sanitize::Block => &["--sanact=2"],
        // Zero passes would mean sixteen.
        Sanitize::Overwrite => &["--sanact=3", "--owpass=1"],
    };
    job.run("nvme", &[&["sanitize", &job.device][..], action].concat())?;
    let status = await_sanitize(job)?;
    ensure!(status != SanitizeStatus::Failed, "the drive reports that the sanitize has failed");
    ensure!(status == SanitizeStatus::Completed, "the drive reports no completed sanitize");
    Ok(())
}

/// Waits until no sanitize is in progress, and returns the status of the last one.
fn await_sanitize(job: &Job) -> Result<SanitizeStatus> {
    job.follow(|| {
        let log = SanitizeLog::parse(&job.bytes("nvme", &["sanitize-log", &job.device, BINARY])?)?;
        if log.status != SanitizeStatus::InProgress {
            return Ok(Background::Ended(log.status));
        }
        if log.awaits_verification {
            // The drive stays in the state Media Verification until this action ends it.
            job.run("nvme", &["sanitize", &job.device, "--sanact=5"])?;
        }
        Ok(Background::Busy(Some(log.progress.into())))
    })
}
