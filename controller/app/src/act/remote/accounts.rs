//! Reads the accounts of a host's BMC, and compares them with those from before.

use std::collections::BTreeMap;

use bmc::{Account, BmcClient, BmcError};
use fleet::{BMC_EXPOSED, FindingId, HostRecord, LAST_TENANT};
use types::Timestamp;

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
    own_accounts: &BTreeMap<String, String>,
) -> Result<Vec<NewFinding>, ActionError> {
    let mut reading = match bmc.accounts(host.bmc).await {
        Err(error) if is_about_whole_bmc(&error) => return Err(ActionError::NotSent(error)),
        reading => reading.map_err(|error| error.to_string()),
    };
    if let Ok(shown) = &mut reading {
        shown.retain(|account| !is_own(account, own_accounts));
    }
    let before = KnownAccounts::FINDING.read(record).map_err(store::StoreError::from)?.map(|found| found.value);
    let mut findings = vec![NewFinding::new(host.id, FindingId::BMC_ACCOUNTS_DUE, false)];
    if let Some(known) = known_after(before, reading, record, &host.bmc.username) {
        findings.push(NewFinding::new(host.id, KnownAccounts::FINDING.id(), KnownAccounts::FINDING.encode(&known)));
    }
    Ok(findings)
}

/// Returns what is known after a reading, or `None` if the BMC has never shown its accounts.
fn known_after(
    before: Option<KnownAccounts>,
    reading: Result<Vec<Account>, String>,
    record: &HostRecord,
    login: &str,
) -> Option<KnownAccounts> {
    let now = Timestamp::now();
    match before {
        Some(before) if KnownAccounts::is_second_reading_due(record) => Some(before.after_restart(reading, now)),
        Some(before) => Some(before.after(reading, now)),
        None if LAST_TENANT.of(record).is_none() && !BMC_EXPOSED.is_set(record) => {
            reading.ok().map(KnownAccounts::trusting)
        }
        None => {
            // A tenant has come before the first reading, so only the controller's own account is known to be older.
            let shown = reading.ok()?;
            let own = shown.iter().filter(|account| account.name == login).cloned().collect();
            Some(KnownAccounts::trusting(own).after(Ok(shown), now))
        }
    }
}

/// True if the site names the account as its own, with this role or a higher one.
fn is_own(account: &Account, own_accounts: &BTreeMap<String, String>) -> bool {
    let Some(role) = own_accounts.get(&account.name) else { return false };
    Account::new(&account.name, role).includes(&Account::new(&account.name, &account.role))
}

/// True if the BMC is away or busy, or refuses the login. Any other error may last, so it is left to an operator instead
/// of being tried for good.
fn is_about_whole_bmc(error: &BmcError) -> bool {
    let is_internal_error = matches!(error, BmcError::Refused { status: 500..=502, .. });
    error.is_about_login() || (error.retryable() && !is_internal_error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_is_the_sites_own_only_up_to_its_named_role() {
        let own_accounts = BTreeMap::from([("monitor".to_owned(), "Operator".to_owned())]);
        for (name, role, expected) in [
            ("monitor", "Operator", true),
            ("monitor", "ReadOnly", true),
            ("monitor", "Administrator", false),
            ("monitor2", "ReadOnly", false),
        ] {
            assert_eq!(is_own(&Account::new(name, role), &own_accounts), expected, "{name} {role}");
        }
    }
}
