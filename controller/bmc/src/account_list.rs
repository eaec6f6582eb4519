//! Reads which accounts can log in to a BMC, and with which rights.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{BmcError, machine::Machine};

/// The roles that Redfish defines, and the one that BMCs use for none. Each has the rights of those before it.
const STANDARD_ROLES: [&str; 4] = ["NoAccess", "ReadOnly", "Operator", "Administrator"];

/// An enabled account of a BMC. Its texts may have been chosen by a tenant.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Account {
    /// The name with which it logs in.
    pub name: String,
    /// Its role, or an empty text if the BMC shows none.
    pub role: String,
    /// The services that it may use, such as `IPMI`, and the privileges that an iLO gives beside a role.
    pub rights: BTreeSet<String>,
}

impl Account {
    /// Makes an account that has no rights beside its role.
    #[must_use]
    pub fn new(name: &str, role: &str) -> Self {
        Self { name: name.to_owned(), role: role.to_owned(), rights: BTreeSet::new() }
    }

    /// True if this account has the other's name and at least its rights. A role of the vendor or the site includes only
    /// itself, because its rights are not known.
    #[must_use]
    pub fn includes(&self, other: &Self) -> bool {
        let rank = |role: &str| STANDARD_ROLES.iter().position(|standard| *standard == role);
        let includes_role = match (rank(&self.role), rank(&other.role)) {
            (Some(own), Some(others)) => own >= others,
            _ => self.role == other.role,
        };
        self.name == other.name && includes_role && self.rights.is_superset(&other.rights)
    }

    /// Returns `None` for an empty slot, and for an account that is turned off.
    fn of(resource: &Value) -> Option<Self> {
        let name = resource["UserName"].as_str().filter(|name| !name.is_empty())?;
        if resource["Enabled"] == false {
            return None;
        }
        let mut account = Self::new(name, resource["RoleId"].as_str().unwrap_or_default());
        for list in ["AccountTypes", "OEMAccountTypes"] {
            let services = resource[list].as_array().into_iter().flatten().filter_map(Value::as_str);
            account.rights.extend(services.map(str::to_owned));
        }
        for (privilege, is_given) in resource["Oem"]["Hpe"]["Privileges"].as_object().into_iter().flatten() {
            if *is_given == true {
                account.rights.insert(privilege.clone());
            }
        }
        Some(account)
    }
}

/// Returns the paths of all accounts and empty slots.
pub(crate) async fn paths(machine: &Machine<'_>) -> Result<Vec<String>, BmcError> {
    machine.call.members(&machine.call.of_service("AccountService", "Accounts").await?).await
}

/// Fails unless each slot can be read, because the one that cannot may be the one that matters.
pub(crate) async fn read(machine: &Machine<'_>) -> Result<Vec<Account>, BmcError> {
    let mut accounts = Vec::new();
    for path in paths(machine).await? {
        accounts.extend(Account::of(&machine.call.get(&path).await?.body));
    }
    Ok(accounts)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn empty_slots_and_disabled_accounts_are_left_out() {
        assert_eq!(Account::of(&json!({ "UserName": "", "Enabled": true })), None);
        assert_eq!(Account::of(&json!({ "UserName": "spare", "Enabled": false })), None);
        assert_eq!(Account::of(&json!({ "UserName": "root" })), Some(Account::new("root", "")));
    }

    #[test]
    fn a_higher_or_unknown_role_a_further_service_and_a_further_privilege_are_more_rights() {
        let account = |role: &str, service: &str, may_add_users: bool| {
            let oem = json!({ "Hpe": { "Privileges": { "UserConfigPriv": may_add_users } } });
            Account::of(&json!({ "UserName": "a", "RoleId": role, "AccountTypes": [service], "Oem": oem })).unwrap()
        };
        let before = account("Operator", "Redfish", false);
        assert!(before.includes(&before));
        assert!(before.includes(&account("ReadOnly", "Redfish", false)));
        assert!(!before.includes(&account("Administrator", "Redfish", false)));
        assert!(!before.includes(&account("CustomRole4", "Redfish", false)));
        assert!(!before.includes(&account("Operator", "IPMI", false)));
        assert!(!before.includes(&account("Operator", "Redfish", true)));
        assert!(!before.includes(&Account::new("b", "ReadOnly")));
    }
}
