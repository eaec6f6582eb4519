//! Identifies and formats NVMe drives with nvme-cli.

use anyhow::Result;

use super::job::Job;
use crate::nvme::{BINARY, Identity, Namespace};

/// A format reports no progress, so its timeout assumes this speed. Even a format that writes every block is faster.
const FORMAT_MEGABYTES_PER_SEC: u64 = 200;
/// nvme-cli gets this much more time than its command, so that the kernel aborts an overdue command before the program
/// is killed.
const ABORT_SECS: u64 = 60;

pub(super) fn identify(job: &Job) -> Result<Identity> {
    Identity::parse(&job.bytes("nvme", &["id-ctrl", &job.device, BINARY])?)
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
    let format = format!("--lbaf={index}");
    let timeout = format!("--timeout={}", (secs * 1000).min(u32::MAX.into()));
    let arguments = [&["format"][..], settings, &[&format, "--force", &timeout]].concat();
    job.output_within(secs + ABORT_SECS, "nvme", &arguments)?.success("nvme").map(drop)
}
