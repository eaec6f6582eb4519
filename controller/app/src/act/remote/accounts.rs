//! Reads the accounts of a host's BMC, and compares them with those from before.

use bmc::{BmcClient, BmcError};
use fleet::{FindingId, HostRecord};

use crate::{
    act::{
        ActionError,
        target::{NewFinding, Target},
    },
    findings::KnownAccounts,
};

pub(super) async fn compare(
    bmc: &dyn BmcClient,
    record: &HostRecord,
    host: &Target<'_>,
) -> Result<Vec<NewFinding>, ActionError> {
    let reading = match bmc.accounts(host.bmc).await {
        Err(error) if is_about_whole_bmc(&error) => return Err(ActionError::NotSent(error)),
        reading => reading.map_err(|error| error.to_string()),
    };
    let before = KnownAccounts::FINDING.read(record).map_err(store::StoreError::from)?.map(|found| found.value);
    let mut findings = vec![NewFinding::new(host.id, FindingId::BMC_ACCOUNTS_DUE, false)];
    if let Some(known) = KnownAccounts::after(before, reading) {
        findings.push(NewFinding::new(host.id, KnownAccounts::FINDING.id(), KnownAccounts::FINDING.encode(&known)));
    }
    Ok(findings)
}

/// True if the BMC is away or busy, or refuses the login. Any other error may last, so it is left to an operator instead
/// of being tried for good.
fn is_about_whole_bmc(error: &BmcError) -> bool {
    let is_internal_error = matches!(error, BmcError::Refused { status: 500..=502, .. });
    error.is_about_login() || (error.retryable() && !is_internal_error)
}
