//! An account that a tenant has left on a simulated BMC, in the form of DMTF's schema.

use serde_json::json;

use super::vendor_bmc::VendorBmc;

const ACCOUNTS: &str = "/redfish/v1/AccountService/Accounts";
const ADDED: &str = "/redfish/v1/AccountService/Accounts/16";

impl VendorBmc {
    /// Adds the administrator `intruder` to the BMC's accounts, or deletes it. It cannot log in.
    pub fn set_intruder(&self, is_present: bool) {
        let link = json!({ "@odata.id": ADDED });
        let mut members =
            self.property(ACCOUNTS, "/Members").and_then(|all| all.as_array().cloned()).unwrap_or_default();
        members.retain(|member| *member != link);
        if is_present {
            self.add(ADDED, &json!({ "UserName": "intruder", "RoleId": "Administrator", "AccountTypes": ["Redfish"] }));
            members.push(link);
        }
        self.add(ACCOUNTS, &json!({ "Members": members }));
    }
}
