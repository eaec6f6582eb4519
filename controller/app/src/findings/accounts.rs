//! Which accounts a host's BMC had before its tenants, and which it has got since. Pure.
//!
//! A tenant who has reached the BMC can leave an account there, and with it reach the next tenant's console and power.
//!
//! A host's firmware can get an account of its own at each start, under a random name. So an account counts as left
//! behind only if two readings show it, with a restart of the host between them.

use bmc::Account;
use fleet::{
    BMC_ACCOUNTS_DUE, HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// An alert names at most so many accounts.
const MAX_NAMED: usize = 8;

/// The result of the last comparison. A host has it once its BMC has shown its accounts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct KnownAccounts {
    /// These accounts were there before the first tenant, or an operator has accepted them.
    trusted: Vec<Account>,
    /// These accounts are new, or have more rights than before.
    suspect: Vec<Account>,
    /// Only the reading at this time, in microseconds, has shown the suspect accounts.
    unconfirmed_since: Option<u64>,
    /// The BMC has not shown its accounts at the last reading, for this reason.
    fault: Option<String>,
    /// An operator has accepted the suspect accounts, or the fault.
    is_accepted: bool,
}

impl KnownAccounts {
    pub(crate) const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::named("bmc_accounts.known"),
        Repair::Discard("whichever accounts the BMC has are trusted: check them before"),
        Times::Past(|known| known.unconfirmed_since.iter_mut().collect()),
        End::Machine,
    );

    /// Returns the record of a host whose BMC is known to have had these accounts before any tenant.
    pub(crate) fn trusting(trusted: Vec<Account>) -> Self {
        Self { trusted, ..Self::default() }
    }

    /// True if the accounts have to be compared before the host gets a tenant.
    pub(crate) fn is_due(record: &HostRecord) -> bool {
        BMC_ACCOUNTS_DUE.is_set(record) || Self::is_second_reading_due(record)
    }

    /// True if the host has started again since one reading has shown suspect accounts, and has had no tenant since.
    pub(crate) fn is_second_reading_due(record: &HostRecord) -> bool {
        let Some(since) = Self::FINDING.of(record).and_then(|found| found.value.unconfirmed_since) else {
            return false;
        };
        !BMC_ACCOUNTS_DUE.is_set(record) && record.booted_at().is_some_and(|boot| boot.micros() > since)
    }

    /// True if the last reading has not found the accounts as they should be, or if that is not known.
    pub(crate) fn has_changes(record: &HostRecord) -> bool {
        Self::FINDING.read_or_default(record).ok().is_none_or(|known| !known.changes().is_empty())
    }

    /// True if only one reading has shown the suspect accounts, so the host's firmware may have made them.
    pub(crate) fn is_unconfirmed(&self) -> bool {
        self.unconfirmed_since.is_some()
    }

    /// Returns what is known after a second reading. An account that only one of the two shows is the firmware's.
    pub(crate) fn after_restart(self, reading: Result<Vec<Account>, String>, now: Timestamp) -> Self {
        let first = self.suspect.clone();
        let mut after = self.after(reading, now);
        after.suspect.retain(|account| first.iter().any(|earlier| earlier.name == account.name));
        Self { unconfirmed_since: None, ..after }
    }

    /// Returns what is known after the first reading since a tenant or an acceptance.
    ///
    /// An acceptance covers only what the operator was shown, and only if the BMC still has it. So an account that the
    /// operator has deleted counts as new if a later tenant makes it again.
    pub(crate) fn after(self, reading: Result<Vec<Account>, String>, now: Timestamp) -> Self {
        let before = self;
        let shown = match reading {
            Ok(shown) => shown,
            Err(_) if before.is_accepted && before.fault.is_some() => {
                return Self::trusting(before.trusted);
            }
            Err(fault) => return Self { fault: Some(fault), is_accepted: false, unconfirmed_since: None, ..before },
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
        if !after.suspect.is_empty() {
            after.unconfirmed_since = Some(now.micros());
        }
        after
    }

    /// Notes an operator's acceptance, which takes effect with the next reading.
    pub(crate) fn accepted(self) -> Self {
        Self { is_accepted: true, ..self }
    }

    /// True if nothing has changed but accounts of these names.
    pub(crate) fn has_only(&self, names: &[String]) -> bool {
        self.fault.is_none() && self.suspect.iter().all(|account| names.contains(&account.name))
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
        before.after(Ok(shown), Timestamp::default())
    }

    #[test]
    fn only_an_account_that_outlasts_a_restart_counts_whatever_its_name() {
        let admin = |name: &str| Account::new(name, "Administrator");
        for (left, changes) in
            [(None, &[][..]), (Some("kQ3vZ8pLm2Xa9RtB"), &["`kQ3vZ8pLm2Xa9RtB` is new (Administrator)"])]
        {
            let reading = |firmware: &str| Ok(["root", firmware].into_iter().chain(left).map(admin).collect());
            let once = first().after(reading("Hn4cW7yUe1Ks5DfG"), Timestamp::default());
            assert!(once.is_unconfirmed());
            let twice = once.after_restart(reading("Jb6xT0oIq3Vz8MwC"), Timestamp::default());
            assert!(!twice.is_unconfirmed());
            assert_eq!(twice.changes(), changes);
        }
    }

    #[test]
    fn a_second_reading_that_fails_clears_nothing() {
        let once = after(first(), &[("eve", "Operator")]);
        let changes = once.after_restart(Err("403".to_owned()), Timestamp::default()).changes();
        assert_eq!(changes, ["`eve` is new (Operator)", "they can no longer be read (403)"]);
    }

    fn first() -> KnownAccounts {
        let shown = vec![Account::new("root", "Administrator"), Account::new("watch", "ReadOnly")];
        KnownAccounts::trusting(shown)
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
    fn a_bmc_that_no_longer_shows_its_accounts_is_suspect() {
        let refused = |before: KnownAccounts| before.after(Err("403".to_owned()), Timestamp::default());
        let hidden = refused(first());
        assert_eq!(hidden.changes(), ["they can no longer be read (403)"]);
        let accepted = refused(hidden.accepted());
        assert!(accepted.changes().is_empty());
        assert_eq!(after(accepted, &[("eve", "Operator")]).changes(), ["`eve` is new (Operator)"]);
    }
}
