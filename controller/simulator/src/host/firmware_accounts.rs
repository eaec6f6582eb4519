//! The accounts that a host's firmware gets on a simulated BMC.

use std::collections::BTreeMap;

use serde_json::Value;

/// The recordings of a GB200 and a GH200 have two accounts of their firmware, with random names of 16 characters.
pub(super) const PATHS: [&str; 2] =
    ["/redfish/v1/AccountService/Accounts/14", "/redfish/v1/AccountService/Accounts/15"];

/// Gives them the names of a boot.
pub(super) fn rename(resources: &mut BTreeMap<String, Value>, boot: u32) {
    for (index, path) in PATHS.into_iter().enumerate() {
        if let Some(account) = resources.get_mut(path) {
            account["UserName"] = format!("hQ7v{index}Zp2{boot:08x}").into();
        }
    }
}
