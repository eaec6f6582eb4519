//! Typed findings that the interlocks must be able to read, although their topics lie above them. Other typed findings
//! live with their topics; `interlocks/declared.rs` lists them all.

mod accounts;
mod decommission;
mod rollout;
mod sensors;
mod servers;
mod steps;

use attestation::Challenged;
use fleet::{
    FindingId, TypedFinding,
    declared::{End, Repair, Stored, Times},
};

pub(crate) use accounts::KnownAccounts;
pub(crate) use decommission::{DHCP_REPORTS, DhcpReport, DhcpReports, FACTORY_RESET, is_factory_reset};
pub(crate) use rollout::{DatedMark, Given, Reached};
pub(crate) use sensors::{BootReading, EVER_READ, ever_read};
pub(crate) use servers::KeyedRequest;
pub(crate) use steps::{COUNT_TIMES, ERROR_SINCE, INSTANCE_REFUSAL, LAST_RUNS, REFUSALS, RefusedOrder};

/// The challenge that the host's next quote has to answer, whatever comes of that.
pub(crate) const CHALLENGED: TypedFinding<Challenged> =
    TypedFinding::declare(Stored::named("boot.challenged"), Repair::BOOT_AGAIN, Times::None, End::Machine);

/// The host's lockdown may have been opened for an action, and has to be restored.
pub(crate) const RELOCK: TypedFinding<bool> =
    TypedFinding::declare(Stored::plain(FindingId::RELOCK), Repair::SetFlag, Times::None, End::Machine);

/// The system that the installation with this `attempt` has written has no cloud-init, and never calls home.
pub(crate) const SILENT_SYSTEM: TypedFinding<u64> = TypedFinding::declare(
    Stored::plain(FindingId::SILENT_SYSTEM),
    Repair::Discard("the installed system is expected to call home"),
    Times::None,
    End::Instance,
);

/// An operator has last read the login of this machine's BMC.
pub(crate) const LOGIN_SHOWN: TypedFinding<String> = TypedFinding::declare(
    Stored::named("logins.shown"),
    Repair::Discard("only the audit log says which login was read"),
    Times::None,
    End::Machine,
);
