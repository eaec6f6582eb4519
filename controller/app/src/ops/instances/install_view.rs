//! An installation in words for its tenant. Pure.

use fleet::{HostRecord, InstallStage, Installation};
use types::installer::{FailureCause, Step};

use super::os::NO_RELAY;
use crate::facts;

/// How far the installation is, or why it has failed; `None` if the rules' words say all.
pub(super) fn installation_details(record: &HostRecord) -> Option<String> {
    match record.installation()?.stage {
        InstallStage::Pending => {
            (!record.dpus.is_empty() && !facts::agent_relays_boots(record)).then(|| NO_RELAY.to_owned())
        }
        InstallStage::Running { step, done_bytes, total_bytes } => Some(progress(step, done_bytes, total_bytes)),
        InstallStage::Done => None,
        InstallStage::Failed { cause, detail } => Some(failure(cause, &detail)),
    }
}

fn progress(step: Step, done_bytes: u64, total_bytes: Option<u64>) -> String {
    let doing = match step {
        Step::Downloading => "downloading the image",
        Step::Verifying => "verifying the image's checksum",
        Step::Writing => "writing the image to the disk",
        Step::Configuring => "preparing the system for its first boot",
    };
    match (done_bytes >> 20, total_bytes.map(|total| total >> 20)) {
        (done, Some(total @ 1..)) => format!("{doing}: {done} of {total} MiB"),
        (0, _) => doing.to_owned(),
        (done, _) => format!("{doing}: {done} MiB"),
    }
}

/// Why an installation has failed.
pub(in crate::ops) fn failure(cause: FailureCause, detail: &str) -> String {
    if detail == Installation::LOST_IN_RESTORE {
        return format!(
            "the installation may have finished, but {detail}. If the new system runs, keep it by calling home from it \
             again, as metadata.md in the manual shows"
        );
    }
    let what = match cause {
        FailureCause::Download => "the image cannot be downloaded from its URL",
        FailureCause::Checksum => "the image does not have the given checksum",
        FailureCause::InvalidImage => "the file is not a disk image that can be installed",
        FailureCause::DiskTooSmall => "the host's disk is too small for the image",
        FailureCause::Disk => "the host's disk cannot be written",
        FailureCause::Other => "the installation has failed",
    };
    if detail.is_empty() { what.to_owned() } else { format!("{what}: {detail}") }
}
