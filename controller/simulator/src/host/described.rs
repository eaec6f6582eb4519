//! Adds path, type, id and name to Redfish resources, which profiles leave out. For [`super::vendor_service`].

use std::collections::BTreeMap;

use serde_json::{Value, json};

const ROOT: &str = "/redfish/v1";

/// Types by path below the root; `*` stands for one name.
const TYPES: &[(&str, &str)] = &[
    ("", "ServiceRoot.v1_17_0.ServiceRoot"),
    ("/AccountService", "AccountService.v1_15_0.AccountService"),
    ("/AccountService/Accounts", "ManagerAccountCollection.ManagerAccountCollection"),
    ("/AccountService/Accounts/*", "ManagerAccount.v1_12_0.ManagerAccount"),
    ("/Chassis", "ChassisCollection.ChassisCollection"),
    ("/Chassis/*", "Chassis.v1_25_0.Chassis"),
    ("/Chassis/*/NetworkAdapters", "NetworkAdapterCollection.NetworkAdapterCollection"),
    ("/Chassis/*/NetworkAdapters/*", "NetworkAdapter.v1_11_0.NetworkAdapter"),
    (
        "/Chassis/*/NetworkAdapters/*/NetworkDeviceFunctions",
        "NetworkDeviceFunctionCollection.NetworkDeviceFunctionCollection",
    ),
    ("/Chassis/*/NetworkAdapters/*/NetworkDeviceFunctions/*", "NetworkDeviceFunction.v1_9_0.NetworkDeviceFunction"),
    ("/Chassis/*/PCIeDevices/*", "PCIeDevice.v1_11_0.PCIeDevice"),
    ("/Managers", "ManagerCollection.ManagerCollection"),
    ("/Managers/*", "Manager.v1_19_0.Manager"),
    ("/Managers/*/EthernetInterfaces", "EthernetInterfaceCollection.EthernetInterfaceCollection"),
    ("/Managers/*/EthernetInterfaces/*", "EthernetInterface.v1_12_0.EthernetInterface"),
    ("/Managers/*/HostInterfaces", "HostInterfaceCollection.HostInterfaceCollection"),
    ("/Managers/*/HostInterfaces/*", "HostInterface.v1_3_0.HostInterface"),
    ("/*/*/LogServices", "LogServiceCollection.LogServiceCollection"),
    ("/*/*/LogServices/*", "LogService.v1_5_0.LogService"),
    ("/*/*/LogServices/*/Entries", "LogEntryCollection.LogEntryCollection"),
    ("/*/*/LogServices/*/Entries/*", "LogEntry.v1_15_0.LogEntry"),
    ("/Managers/*/NetworkProtocol", "ManagerNetworkProtocol.v1_10_0.ManagerNetworkProtocol"),
    ("/SessionService", "SessionService.v1_1_8.SessionService"),
    ("/SessionService/Sessions", "SessionCollection.SessionCollection"),
    ("/Systems", "ComputerSystemCollection.ComputerSystemCollection"),
    ("/Systems/*", "ComputerSystem.v1_22_0.ComputerSystem"),
    ("/Systems/*/Bios", "Bios.v1_2_0.Bios"),
    ("/Systems/*/Bios/*", "Bios.v1_2_0.Bios"),
    ("/Systems/*/BootOptions", "BootOptionCollection.BootOptionCollection"),
    ("/Systems/*/BootOptions/*", "BootOption.v1_0_4.BootOption"),
    ("/Systems/*/ResetActionInfo", "ActionInfo.v1_4_0.ActionInfo"),
    ("/Systems/*/SecureBoot", "SecureBoot.v1_1_0.SecureBoot"),
    ("/Systems/*/SecureBoot/SecureBootDatabases", "SecureBootDatabaseCollection.SecureBootDatabaseCollection"),
    ("/Systems/*/SecureBoot/SecureBootDatabases/*", "SecureBootDatabase.v1_0_1.SecureBootDatabase"),
    ("/Systems/*/SecureBoot/SecureBootDatabases/*/Certificates", "CertificateCollection.CertificateCollection"),
    ("/Systems/*/Storage", "StorageCollection.StorageCollection"),
    ("/Systems/*/Storage/*", "Storage.v1_17_0.Storage"),
    ("/Systems/*/Storage/*/Drives/*", "Drive.v1_18_0.Drive"),
    ("/Systems/*/Storage/*/Volumes", "VolumeCollection.VolumeCollection"),
    // Anything else below a system is its settings, which have the same type.
    ("/Systems/*/*", "ComputerSystem.v1_22_0.ComputerSystem"),
    ("/TaskService", "TaskService.v1_2_0.TaskService"),
    ("/TaskService/Tasks", "TaskCollection.TaskCollection"),
    ("/UpdateService", "UpdateService.v1_14_0.UpdateService"),
    ("/UpdateService/FirmwareInventory", "SoftwareInventoryCollection.SoftwareInventoryCollection"),
    ("/UpdateService/FirmwareInventory/*", "SoftwareInventory.v1_10_0.SoftwareInventory"),
];

fn fits(pattern: &str, path: &str) -> bool {
    let same = |(wanted, name): (&str, &str)| wanted == "*" || wanted.eq_ignore_ascii_case(name);
    pattern.split('/').count() == path.split('/').count() && pattern.split('/').zip(path.split('/')).all(same)
}

/// Names of a resource's links to its children.
const LINKS: &[&str] = &[
    "Accounts",
    "Certificates",
    "EthernetInterfaces",
    "FirmwareInventory",
    "HostInterfaces",
    "LogServices",
    "NetworkAdapters",
    "SecureBoot",
    "SecureBootDatabases",
    "Sessions",
    "Storage",
    "Tasks",
    "Volumes",
];

/// Adds links from resources to their children, and from the root to empty lists of sessions and tasks.
pub(super) fn link(resources: &mut BTreeMap<String, Value>) {
    let sessions = "/redfish/v1/SessionService/Sessions";
    resources.insert("/redfish/v1/SessionService".to_owned(), json!({}));
    resources.insert(sessions.to_owned(), json!({ "Members": [] }));
    resources.insert("/redfish/v1/TaskService".to_owned(), json!({}));
    resources.insert("/redfish/v1/TaskService/Tasks".to_owned(), json!({ "Members": [] }));
    let paths: Vec<String> = resources.keys().cloned().collect();
    for path in paths {
        let Some((parent, name)) = path.rsplit_once('/') else { continue };
        if let Some(parent) = resources.get_mut(parent).filter(|_| parent == ROOT || LINKS.contains(&name)) {
            parent[if name == "TaskService" { "Tasks" } else { name }] = json!({ "@odata.id": path });
        }
    }
    if let Some(root) = resources.get_mut(ROOT) {
        root["Links"] = json!({ "Sessions": { "@odata.id": sessions } });
    }
}

/// The resource at this path, with its path, type, id and name.
pub(super) fn described(path: &str, resource: &Value) -> Value {
    let below = path.strip_prefix(ROOT).unwrap_or(path);
    let Some((_, kind)) = TYPES.iter().find(|(pattern, _)| fits(pattern, below)) else { return resource.clone() };
    let name = below.rsplit('/').next().filter(|name| !name.is_empty()).unwrap_or("RootService");
    let mut whole = json!({ "@odata.id": path, "@odata.type": format!("#{kind}"), "Name": name });
    match resource["Members"].as_array() {
        Some(members) => whole["Members@odata.count"] = members.len().into(),
        None => whole["Id"] = name.into(),
    }
    merge(&mut whole, resource);
    whole
}

/// Objects are merged, everything else is replaced.
pub(super) fn merge(into: &mut Value, change: &Value) {
    match (into, change) {
        (Value::Object(into), Value::Object(change)) => {
            for (name, value) in change {
                merge(into.entry(name.clone()).or_insert(Value::Null), value);
            }
        }
        (into, change) => *into = change.clone(),
    }
}
