//! Further accounts of a simulated BMC, in the form of DMTF's schema. None of them can log in.

use serde_json::json;

use super::{firmware_accounts, vendor_bmc::VendorBmc};

const ACCOUNTS: &str = "/redfish/v1/AccountService/Accounts";
const INTRUDER: &str = "/redfish/v1/AccountService/Accounts/16";

impl VendorBmc {
    /// Adds the administrator `intruder` to the BMC's accounts, or deletes it.
    pub fn set_intruder(&self, is_present: bool) {
        self.set_administrator(INTRUDER, "intruder", is_present);
    }

    /// Gives the BMC two administrators that it replaces at each boot of its host, or deletes them.
    pub fn set_firmware_accounts(&self, are_present: bool) {
        self.vendor.with(|state| state.has_firmware_accounts = are_present);
        for path in firmware_accounts::PATHS {
            self.set_administrator(path, "", are_present);
        }
        self.vendor.with(|state| firmware_accounts::rename(&mut state.resources, state.boots));
    }

    fn set_administrator(&self, path: &str, name: &str, is_present: bool) {
        let link = json!({ "@odata.id": path });
        let mut members =
            self.property(ACCOUNTS, "/Members").and_then(|all| all.as_array().cloned()).unwrap_or_default();
        members.retain(|member| *member != link);
        if is_present {
            self.add(path, &json!({ "UserName": name, "RoleId": "Administrator", "AccountTypes": ["Redfish"] }));
            members.push(link);
        }
        self.add(ACCOUNTS, &json!({ "Members": members }));
    }
}
