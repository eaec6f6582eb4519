//! Runs the actions that arms name.
//!
//! An arm names an action; [`spec`] finds it in the one table of them. Work at a BMC is written to the journal before
//! it runs and after it ended; rows change in the very transaction that commits the decision. So a crash at any point
//! leaves either nothing, or a journal line that says what may have happened.

mod archive;
mod arguments;
mod backoff;
mod begun_work;
mod by_hand;
mod dictionary;
mod image;
mod journal;
mod journal_entry;
mod registry;
mod release_guard;
mod remote;
mod rows;
mod site_actions;
mod target;
mod work;

use bmc::BmcError;
use store::StoreError;
use types::Timestamp;

use crate::firmware::ImageError;

pub(crate) use archive::last_to_archive;
pub(crate) use begun_work::{FailedWork, failed_work};
pub(crate) use by_hand::done_by_hand;
pub use dictionary::{ActionEntry, action_dictionary};
pub(crate) use image::{ImagePlan, event_of_task, image_order, is_cleaning};
pub(crate) use journal::{Journal, PriorRun, await_results};
pub use journal_entry::{JournalEntry, Step};
pub(crate) use journal_entry::{RESTART_DPU, RESTART_HOST};
pub(crate) use registry::{
    ActionSpec, FIND_SKU_MATCH, Kind, PREPARE_SEGMENTS, REMOVE_SEGMENTS, SUPPRESS_BMC_DHCP, SUPPRESS_OOB_DHCP,
    is_latest_suppression, is_suppression, known_actions, spec_of_task,
};
pub use registry::{is_for_service, service_action_names, spec};
pub use remote::Progress;
pub(crate) use remote::{BmcContext, NewPasswords, Remote, relock_due_since};
pub(crate) use rows::{RULES, Rows};
pub(crate) use site_actions::{is_named_by_site, is_site_order, lasting, pass_line, passed_step};
pub(crate) use target::{is_of_dpu, machines};
pub(crate) use work::{
    MAX_LEASE_SECONDS, WorkFault, end_work_of, expire_work, withdraw_work, work_has_failed, work_is_done,
    work_is_refused,
};
pub use work::{check_report, lease, origin_of};

/// Why an action failed.
#[derive(Debug, thiserror::Error)]
pub enum ActionError {
    /// The rules name an action that this controller does not have. Loading a pack refuses that, so the pack is newer.
    #[error("there is no action `{0}` in this controller")]
    Unknown(String),
    /// The BMC refused it or failed.
    #[error(transparent)]
    Bmc(#[from] BmcError),
    /// The BMC failed before the action was requested.
    #[error(transparent)]
    NotSent(BmcError),
    /// The BMC does not support it or refuses the login, but a person can do it.
    #[error("{cause}: do it by hand, then say so with `sitectl host event {event}`")]
    ByHand {
        /// The BMC's error.
        cause: BmcError,
        /// Arguments of `sitectl host event` that report it as done.
        event: String,
    },
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The action is for a DPU that the host does not have.
    #[error("action `{action}` is for DPU `{dpu}`, which the host does not have")]
    NoSuchDpu {
        /// Name of the action in the rules.
        action: String,
        /// Machine id.
        dpu: String,
    },
    /// The action lacks an argument, or one of another type.
    #[error("action `{action}` needs the argument `{argument}`: {what}")]
    Argument {
        /// Name of the action in the rules.
        action: String,
        /// Name of the wrong argument.
        argument: &'static str,
        /// What it has to be.
        what: &'static str,
    },
    /// The instance or network update that the action is for does not exist.
    #[error("action `{action}` needs {what}")]
    Nothing {
        /// Name of the action in the rules.
        action: String,
        /// What is missing.
        what: &'static str,
    },
    /// It would free addresses that a DPU may still use.
    #[error("addresses cannot be released: DPU {dpu} {why}; rules have to wait for that")]
    Held {
        /// Name of the DPU.
        dpu: String,
        /// What it has not confirmed yet.
        why: String,
    },
    /// The configuration names no firmware for the host.
    #[error(
        "the controller has no firmware for the host: name a firmware catalogue in the configuration (`firmware.catalogue`)"
    )]
    NoFirmware,
    /// The configuration has no bundle for DPUs.
    #[error("the controller has no BFB image to install: its configuration lacks `[dpu_install]`")]
    NoBundle,
    /// The configuration has no platform certificate for DPUs.
    #[error("the configuration lacks `bmc.dpu_platform_certificate`")]
    NoPlatformCertificate,
    /// The firmware image that the host needs is unavailable.
    #[error(transparent)]
    Firmware(#[from] ImageError),
    /// The BMC is busy with another update: two at once can break the firmware.
    #[error("the BMC is busy with another firmware update ({task})")]
    Busy {
        /// Path of its task.
        task: String,
    },
    /// It is work for a service of the site, which has not reported it yet.
    #[error("Waiting for a service of the site to do `{action}`")]
    Awaited {
        /// Name of the action in the rules.
        action: String,
        /// It was offered to services just now, not earlier.
        began: bool,
    },
    /// The management DHCP server has not loaded the suppression yet.
    #[error("Waiting for Kea to block the MACs; `sitectl lease list` shows whether it has a fault")]
    AwaitedDhcp,
    /// A machine did not turn off in time, so the power cycle was aborted.
    #[error("the machine did not turn off within {seconds} s")]
    NotOff {
        /// The time limit that was exceeded.
        seconds: u64,
    },
    /// No new password could be made.
    #[error("no new password: {0}")]
    NewPassword(String),
    /// A new UEFI password is to be confirmed, but none was sent.
    #[error("the machine was given no UEFI password that could be confirmed")]
    NoNewUefiPassword,
    /// The job that sets a UEFI password has not completed.
    #[error("job {job} has not set the new UEFI password: {message}")]
    UefiJob {
        /// As the BMC names the job.
        job: String,
        /// What the BMC says.
        message: String,
    },
    /// It took too long.
    #[error("action `{action}` did not end within {seconds} s")]
    Late {
        /// Name of the action in the rules.
        action: String,
        /// The time limit that was exceeded.
        seconds: u64,
    },
    /// A BMC keeps refusing it.
    #[error("{error}; it is not sent again until `sitectl bmc retry {host}`")]
    GivenUp {
        /// The last refusal.
        error: String,
        /// Name of the host.
        host: String,
    },
    /// It failed, and will be tried again later.
    #[error("{error}; next try at {next}")]
    Resting {
        /// How it failed.
        error: String,
        /// When it is tried again.
        next: Timestamp,
        /// The next try may succeed without any change.
        may_pass: bool,
    },
}

impl ActionError {
    /// Whether the action may have happened anyway: it was requested, but its result is unknown.
    pub(crate) fn is_unclear(&self) -> bool {
        match self {
            Self::Late { .. } | Self::Bmc(BmcError::Late { .. } | BmcError::Unreachable { .. }) => true,
            Self::Bmc(BmcError::Unconfirmed { .. }) => true,
            // Of a server's errors, only these two say that it has not begun the work.
            Self::Bmc(BmcError::Refused { status, .. }) => *status >= 500 && !matches!(status, 501 | 503),
            _ => false,
        }
    }

    /// Whether the next try may succeed without any change: the BMC was busy or away.
    pub(crate) fn may_pass(&self) -> bool {
        match self {
            Self::Late { .. } => true,
            Self::Bmc(error) | Self::NotSent(error) => error.retryable(),
            Self::Resting { may_pass, .. } => *may_pass,
            _ => false,
        }
    }

    /// Whether the work was offered to services just now.
    pub fn began(&self) -> bool {
        matches!(self, Self::Awaited { began: true, .. })
    }

    /// When the action is tried again, if that is known.
    pub(crate) fn next_try(&self) -> Option<Timestamp> {
        match self {
            Self::Resting { next, .. } => Some(*next),
            _ => None,
        }
    }

    /// The error without the time of the next try, for callers that do not try again.
    pub fn cause(&self) -> String {
        match self {
            Self::Resting { error, .. } => error.clone(),
            error => error.to_string(),
        }
    }
}
