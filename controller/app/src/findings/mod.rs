//! Typed findings that the interlocks must be able to read, although their topics lie above them. Other typed findings
//! live with their topics; `interlocks/unreadable.rs` lists them all.

mod accounts;
mod decommission;
mod rollout;
mod sensors;
mod servers;

use attestation::Challenged;
use fleet::{HostRecord, TypedFinding};

pub(crate) use accounts::KnownAccounts;
pub(crate) use decommission::{DHCP_REPORTS, DhcpReport, DhcpReports, FACTORY_RESET, is_factory_reset};
pub(crate) use rollout::{DatedMark, Given, Reached};
pub(crate) use sensors::BootReading;
pub(crate) use servers::{KeyedRequest, OPERATOR_STOP};

/// The challenge that the host's next quote has to answer, whatever comes of that.
pub(crate) const CHALLENGED: TypedFinding<Challenged> = TypedFinding::named("boot.challenged");

/// Whether a host has to be cleaned before it gets a tenant.
pub(crate) fn is_cleaning_due(record: &HostRecord) -> bool {
    record.finding(&record.host.id, rules::Host::cleaning_due).is_some_and(|finding| finding.value == true)
}
