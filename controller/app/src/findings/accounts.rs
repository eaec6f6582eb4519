//! Which accounts a host's BMC had before its tenants, and which it has got since. Pure.
//!
//! A tenant who has reached the BMC can leave an account there, and with it reach the next tenant's console and power.

use bmc::Account;
use fleet::{
    BMC_ACCOUNTS_DUE, HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use serde::{Deserialize, Serialize};

/// An alert names at most so many accounts.
const MAX_NAMED: usize = 8;

/// The result of the last comparison. A host has it once its BMC has shown its accounts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct KnownAccounts {
    /// These accounts were in the first reading, or an operator has accepted them.
    trusted: Vec<Account>,
    /// These accounts are new, or have more rights than before.
    suspect: Vec<Account>,
    /// The BMC has not shown its accounts at the last reading, for this reason.
    fault: Option<String>,
    /// An operator has accepted the suspect accounts, or the fault.
    is_accepted: bool,
}

impl KnownAccounts {
    pub(crate) const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::named("bmc_accounts.known"),
        Repair::Discard("whichever accounts the BMC has are trusted: check them before"),
        Times::None,
        End::Machine,
    );

    /// True if the accounts have to be compared before the host gets a tenant.
    pub(crate) fn is_due(record: &HostRecord) -> bool {
        BMC_ACCOUNTS_DUE.is_set(record)
    }

    /// Returns what is known after a reading, or `None` if the BMC has never shown its accounts.
    ///
    /// An acceptance covers only what the operator was shown, and only if the BMC still has it. So an account that the
    /// operator has deleted counts as new if a later tenant makes it again.
    pub(crate) fn after(before: Option<Self>, reading: Result<Vec<Account>, String>) -> Option<Self> {
        let Some(before) = before else {
            return reading.ok().map(|trusted| Self { trusted, ..Self::default() });
        };
        let shown = match reading {
            Ok(shown) => shown,
            Err(_) if before.is_accepted && before.fault.is_some() => {
                return Some(Self { trusted: before.trusted, ..Self::default() });
            }
            Err(fault) => return Some(Self { fault: Some(fault), is_accepted: false, ..before }),
        };
        let mut after = Self::default();
        for account in shown {
            let is_included = |known: &[Account]| known.iter().any(|known| known.includes(&account));
            if is_included(&before.trusted) || (before.is_accepted && is_included(&before.suspect)) {
                after.trusted.push(account);
            } else {
                // Its former rights stay trusted, for the case that an operator takes the new ones away.
                after.trusted.extend(before.trusted.iter().filter(|known| known.name == account.name).cloned());
                after.suspect.push(account);
            }
        }
        Some(after)
    }

    /// Notes an operator's acceptance, which takes effect with the next reading.
    pub(crate) fn accepted(self) -> Self {
        Self { is_accepted: true, ..self }
    }

    /// Describes what an operator has to look at.
    pub(crate) fn changes(&self) -> Vec<String> {
        let mut changes: Vec<_> = self.suspect.iter().take(MAX_NAMED).map(|account| self.describe(account)).collect();
        if self.suspect.len() > MAX_NAMED {
            changes.push(format!("and {} more", self.suspect.len() - MAX_NAMED));
        }
        changes.extend(self.fault.iter().map(|fault| format!("they can no longer be read ({fault})")));
        changes
    }

    fn describe(&self, account: &Account) -> String {
        let name = harmless(&account.name);
        let role = if account.role.is_empty() { "no role".to_owned() } else { harmless(&account.role) };
        let Some(before) = self.trusted.iter().find(|known| known.name == account.name) else {
            return format!("`{name}` is new ({role})");
        };
        let mut gains: Vec<_> = account.rights.difference(&before.rights).map(|right| harmless(right)).collect();
        if account.role != before.role {
            gains.insert(0, role);
        }
        format!("`{name}` has more rights ({})", gains.join(", "))
    }
}

/// Makes a text that a tenant may have chosen short and printable.
fn harmless(text: &str) -> String {
    types::excerpt(text).escape_default().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(before: KnownAccounts, accounts: &[(&str, &str)]) -> KnownAccounts {
        let shown = accounts.iter().map(|(name, role)| Account::new(name, role)).collect();
        KnownAccounts::after(Some(before), Ok(shown)).unwrap()
    }

    fn first() -> KnownAccounts {
        let shown = vec![Account::new("root", "Administrator"), Account::new("watch", "ReadOnly")];
        KnownAccounts::after(None, Ok(shown)).unwrap()
    }

    #[test]
    fn new_and_raised_accounts_stay_suspect_until_they_are_accepted() {
        assert!(first().changes().is_empty());
        let shown = [("root", "Operator"), ("watch", "Administrator"), ("eve\n", "ReadOnly")];
        let known = after(after(first(), &shown), &shown);
        assert_eq!(known.changes(), ["`watch` has more rights (Administrator)", "`eve\\n` is new (ReadOnly)"]);
        assert!(after(after(known.accepted(), &shown), &shown).changes().is_empty());
    }

    #[test]
    fn an_acceptance_covers_neither_a_deleted_account_nor_one_that_nobody_was_shown() {
        let with_eve = [("root", "Administrator"), ("eve", "Operator")];
        let cleaned = after(after(first(), &with_eve).accepted(), &[("root", "Administrator")]);
        assert!(cleaned.changes().is_empty());
        assert_eq!(after(cleaned, &with_eve).changes(), ["`eve` is new (Operator)"]);
        let replaced = after(after(first(), &with_eve).accepted(), &[("mallory", "Operator")]);
        assert_eq!(replaced.changes(), ["`mallory` is new (Operator)"]);
    }

    #[test]
    fn a_bmc_that_no_longer_shows_its_accounts_is_suspect_and_one_that_never_did_is_not() {
        let refused = |before| KnownAccounts::after(before, Err("403".to_owned()));
        assert_eq!(refused(None), None);
        let hidden = refused(Some(first())).unwrap();
        assert_eq!(hidden.changes(), ["they can no longer be read (403)"]);
        let accepted = refused(Some(hidden.accepted())).unwrap();
        assert!(accepted.changes().is_empty());
        assert_eq!(after(accepted, &[("eve", "Operator")]).changes(), ["`eve` is new (Operator)"]);
    }
}
