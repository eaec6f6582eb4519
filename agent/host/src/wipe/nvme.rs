//! Erases NVMe drives with nvme-cli.

use anyhow::{Context, Result, ensure};

use super::{
    job::{Background, Job},
    method::{Method, Sanitize},
    namespaces,
};
use crate::nvme::{BINARY, Identity, Namespace, SanitizeLog, SanitizeStatus};

/// A format tells no progress. Even one that writes every block is faster than this.
const FORMAT_MEGABYTES_PER_SEC: u64 = 200;
/// So that the kernel ends a command that is overdue before its program is killed.
const ABORT_SECS: u64 = 60;

pub(super) fn prepare(job: &Job) -> Result<Vec<Method>> {
    let identity = identify(job)?;
    let mut methods = methods(identity);
    job.order.choose(&methods)?;
    // A sanitize goes on after a power cut, and until it has ended well the drive refuses nearly all commands.
    if identity.sanitize_actions().contains(&true) {
        let earlier = job.tolerate("get its sanitize status", await_sanitize(job)).context("an earlier sanitize")?;
        if earlier == Some(SanitizeStatus::Failed) {
            leave_failed_sanitize(job, identity)?;
        }
    }
    if let Some(hidden) = namespaces::restore(job, identity)? {
        job.say(&hidden);
        methods.retain(|method| matches!(method, Method::NvmeSanitize(_)));
        ensure!(!methods.is_empty(), "{hidden}, and no method that erases it");
    }
    Ok(methods)
}

pub(super) fn identify(job: &Job) -> Result<Identity> {
    Identity::parse(&job.bytes("nvme", &["id-ctrl", &job.device, BINARY])?)
}

fn methods(identity: Identity) -> Vec<Method> {
    let sanitize = Sanitize::offered(identity.sanitize_actions()).map(Method::NvmeSanitize);
    let crypto = identity.can_format_cryptographically().then_some(Method::NvmeFormat { crypto: true });
    let user_data = identity.can_format().then_some(Method::NvmeFormat { crypto: false });
    sanitize.chain(crypto).chain(user_data).chain([Method::Overwrite]).collect()
}

/// A sanitize that succeeds always ends that state. Exit Failure Mode does if the failed one has allowed it.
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

/// Erases each namespace, and keeps its sector size.
pub(super) fn format(job: &Job, crypto: bool) -> Result<()> {
    for volume in job.volumes() {
        let device = job.machine.device(&volume.name);
        let namespace = Namespace::parse(&job.bytes("nvme", &["id-ns", &device, BINARY])?)?;
        // Without `--lbaf`, nvme-cli takes the first format on a drive that formats all its namespaces together.
        let settings = [device.as_str(), if crypto { "--ses=2" } else { "--ses=1" }];
        run_format(job, &settings, namespace.format.index, volume.bytes)?;
    }
    Ok(())
}

/// Formats a namespace of so many `bytes` to the LBA format `index`, without protection information.
pub(super) fn run_format(job: &Job, settings: &[&str], index: usize, bytes: u64) -> Result<()> {
    let secs = job.order.limit_by_size(bytes, FORMAT_MEGABYTES_PER_SEC);
    let (format, timeout) = (format!("--lbaf={index}"), format!("--timeout={}", (secs * 1000).min(u32::MAX.into())));
    let arguments = [&["format"][..], settings, &[&format, "--force", &timeout]].concat();
    job.output_within(secs + ABORT_SECS, "nvme", &arguments)?.success("nvme").map(drop)
}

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

/// The status of the last sanitize, once none is in progress.
fn await_sanitize(job: &Job) -> Result<SanitizeStatus> {
    job.follow(|| {
        let log = SanitizeLog::parse(&job.bytes("nvme", &["sanitize-log", &job.device, BINARY])?)?;
        if log.status != SanitizeStatus::InProgress {
            return Ok(Background::Ended(log.status));
        }
        if log.awaits_verification {
            job.run("nvme", &["sanitize", &job.device, "--sanact=5"])?;
        }
        Ok(Background::Busy(Some(log.progress.into())))
    })
}
