//! Further accounts of a simulated BMC, in the form of DMTF's schema. None of them can log in.

use serde_json::json;

use super::{vendor::VendorState, vendor_bmc::VendorBmc};

const ACCOUNTS: &str = "/redfish/v1/AccountService/Accounts";
const INTRUDER: &str = "/redfish/v1/AccountService/Accounts/16";
/// The recordings of a GB200 and a GH200 have two accounts of their firmware, with random names of 16 characters.
const OF_FIRMWARE: [&str; 2] = ["/redfish/v1/AccountService/Accounts/14", "/redfish/v1/AccountService/Accounts/15"];

impl VendorBmc {
    /// Adds the administrator `intruder` to the BMC's accounts, or deletes it.
    pub fn set_intruder(&self, is_present: bool) {
        self.set_administrator(INTRUDER, "intruder", is_present);
    }

    /// Gives the BMC two administrators that it replaces at each boot of its host, or deletes them.
    pub fn set_firmware_accounts(&self, are_present: bool) {
        self.vendor.with(|state| state.has_firmware_accounts = are_present);
        for path in OF_FIRMWARE {
            self.set_administrator(path, "", are_present);
        }
        self.vendor.with(replace_firmware_accounts);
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

/// Gives the firmware's accounts the names of the present boot.
pub(super) fn replace_firmware_accounts(state: &mut VendorState) {
    if !state.has_firmware_accounts {
        return;
    }
    for (index, path) in OF_FIRMWARE.into_iter().enumerate() {
        if let Some(account) = state.resources.get_mut(path) {
            account["UserName"] = format!("hQ7v{index}Zp2{:08x}", state.boots).into();
        }
    }
}
