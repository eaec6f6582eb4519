//! What a BMC declares decides what is sent, and what is right already is not written.

use bmc::{Access, BmcClient, BmcError, ResetType};
use serde_json::{Value, json};
use testbed::VendorBmc;

use crate::{MAC, client, differences, restart, vendor};

const DELL: &str = "/redfish/v1/Systems/System.Embedded.1";
const IDRAC: &str = "/redfish/v1/Managers/iDRAC.Embedded.1";
const SYSTEM: &str = "/redfish/v1/Systems/1";

/// The attributes that a setup sends to a Dell.
async fn sent_to_dell(bmc: &VendorBmc, access: &Access) -> Value {
    client().set_up(access, MAC).await.unwrap();
    bmc.last_body(&format!("{DELL}/Bios/Settings")).unwrap()["Attributes"].clone()
}

async fn is_first(access: &Access) -> bool {
    client().settings(access, MAC).await.unwrap().boot_order_set.unwrap()
}

#[tokio::test]
async fn an_attribute_that_is_right_is_not_written() {
    let (bmc, access) = vendor("dell").await;
    bmc.set_property(&format!("{DELL}/Bios"), "/Attributes/BootMode", "Uefi");
    bmc.set_faults(|faults| faults.read_only = vec!["BootMode".into()]);
    client().set_up(&access, MAC).await.unwrap();
    restart(&client(), &access).await;
    assert_eq!((differences(&client(), &access).await, bmc.refused()), (vec![], vec![]));
    assert_eq!(sent_to_dell(&bmc, &access).await, json!({ "Tpm2Hierarchy": "Clear" }), "a command is no state");
}

#[tokio::test]
async fn a_bios_that_is_right_gets_no_request_unless_something_wrong_is_pending() {
    let (bmc, access) = vendor("grace").await;
    client().set_up(&access, MAC).await.unwrap();
    restart(&client(), &access).await;
    let before = bmc.changes();
    client().set_up(&access, MAC).await.unwrap();
    assert_eq!(bmc.changes(), before);
    let settings = "/redfish/v1/Systems/System_0/Bios/Settings";
    bmc.add(settings, &json!({ "Attributes": { "TPM": "Disabled" } }));
    client().set_up(&access, MAC).await.unwrap();
    assert_eq!(bmc.last_body(settings), Some(json!({ "Attributes": { "TPM": "Enabled" } })));
}

#[tokio::test]
async fn an_attribute_that_is_refused_as_read_only_does_not_block_the_others() {
    let (bmc, access) = vendor("dell").await;
    bmc.set_faults(|faults| faults.read_only = vec!["HttpDev1TlsMode".into(), "ConTermType".into()]);
    client().set_up(&access, MAC).await.unwrap();
    restart(&client(), &access).await;
    assert_eq!(differences(&client(), &access).await, ["ConTermType is Ansi, not Vt100Vt220"]);
}

async fn dell_with_registry(entries: &Value) -> (VendorBmc, Access) {
    let (bmc, access) = vendor("dell").await;
    let (file, registry) = ("/redfish/v1/Registries/BiosAttributeRegistry.v1_0_0", format!("{DELL}/Bios/BiosRegistry"));
    bmc.add(&format!("{DELL}/Bios"), &json!({ "AttributeRegistry": "BiosAttributeRegistry.v1_0_3" }));
    bmc.add("/redfish/v1/Registries", &json!({ "Members": [{ "@odata.id": file }] }));
    bmc.add(file, &json!({ "Location": [{ "Uri": registry }] }));
    bmc.add(&registry, &json!({ "RegistryEntries": entries }));
    (bmc, access)
}

#[tokio::test]
async fn the_attribute_registry_chooses_values_but_withholds_no_needed_one() {
    let entries = json!({
        "Attributes": [
            { "AttributeName": "HttpDev1TlsMode", "ReadOnly": true },
            { "AttributeName": "HttpDev1Interface", "ReadOnly": true },
            { "AttributeName": "SerialComm", "Value": [{ "ValueName": "Off" }, { "ValueName": "OnConRedirAuto" }] },
            { "AttributeName": "Tpm2Algorithm", "Value": [{ "ValueName": "SHA1" }] },
        ],
        "Dependencies": [{ "Dependency": { "MapToAttribute": "HttpDev1Interface", "MapToProperty": "ReadOnly" } }],
    });
    let (bmc, access) = dell_with_registry(&entries).await;
    let sent = sent_to_dell(&bmc, &access).await;
    let values =
        ["HttpDev1TlsMode", "HttpDev1Interface", "SerialComm", "Tpm2Algorithm"].map(|name| sent[name].as_str());
    assert_eq!(values, [None, Some("NIC.Slot.5-1"), Some("OnConRedirAuto"), Some("SHA256")]);
}

/// A recorded iDRAC in lockdown has this flag.
#[tokio::test]
async fn the_bmcs_answer_decides_about_a_needed_attribute_that_its_registry_calls_read_only() {
    let (name, wrong) = ("UefiVariableAccess", "UefiVariableAccess is Controlled, not Standard");
    for is_refused in [false, true] {
        let entries = json!({ "Attributes": [{ "AttributeName": name, "ReadOnly": true }] });
        let (bmc, access) = dell_with_registry(&entries).await;
        bmc.set_property(&format!("{DELL}/Bios"), "/Attributes/UefiVariableAccess", "Controlled");
        bmc.set_faults(|faults| faults.read_only = Vec::from_iter(is_refused.then(|| name.to_owned())));
        let setup = client().set_up_bios(&access, MAC).await.unwrap();
        assert_eq!(setup.refused.len(), usize::from(is_refused));
        assert!(setup.refused.iter().all(|(attribute, why)| attribute == name && why.contains("read only")));
        assert!(setup.job.is_some());
        restart(&client(), &access).await;
        assert_eq!(differences(&client(), &access).await, Vec::from_iter(is_refused.then_some(wrong)));
    }
}

#[tokio::test]
async fn a_refusal_is_not_final_while_other_changes_may_end_it() {
    let name = "HttpDev1Interface";
    let dependent = json!({
        "Attributes": [{ "AttributeName": name, "ReadOnly": true }],
        "Dependencies": [{ "Dependency": { "MapToAttribute": name, "MapToProperty": "ReadOnly" } }],
    });
    for entries in [dependent, json!({})] {
        let (bmc, access) = dell_with_registry(&entries).await;
        bmc.set_faults(|faults| faults.read_only = vec![name.into(), "HttpDev1TlsMode".into()]);
        assert_eq!(client().set_up_bios(&access, MAC).await.unwrap().refused, []);
        restart(&client(), &access).await;
        let refused = client().set_up_bios(&access, MAC).await.unwrap().refused;
        assert_eq!(Vec::from_iter(refused.iter().map(|(attribute, _)| attribute)), [name]);
    }
}

/// The flags are those of a recorded BlueField-3 with BMC 24.10.
#[tokio::test]
async fn a_dpu_is_restricted_although_it_calls_that_setting_immutable() {
    let (bmc, access) = vendor("bluefield").await;
    let file = "/redfish/v1/Registries/BiosAttributeRegistry";
    let registry = format!("{file}/BiosAttributeRegistry");
    bmc.add("/redfish/v1/Systems/Bluefield/Bios", &json!({ "AttributeRegistry": "BiosAttributeRegistry" }));
    bmc.add("/redfish/v1/Registries", &json!({ "Members": [{ "@odata.id": file }] }));
    bmc.add(file, &json!({ "Location": [{ "Uri": registry }] }));
    let entries = ["HostPrivilegeLevel", "InternalCPUModel"]
        .map(|name| json!({ "AttributeName": name, "Immutable": true, "ReadOnly": false }));
    bmc.add(&registry, &json!({ "RegistryEntries": { "Attributes": entries } }));
    assert_ne!(bmc.attributes()["HostPrivilegeLevel"], "Restricted");
    client().set_up(&access, MAC).await.unwrap();
    restart(&client(), &access).await;
    assert_eq!(bmc.attributes()["HostPrivilegeLevel"], "Restricted");
    assert_eq!(differences(&client(), &access).await, Vec::<String>::new());
}

#[tokio::test]
async fn the_boot_order_counts_and_not_the_list_of_options() {
    for name in ["lenovo", "supermicro", "dell"] {
        let (bmc, access) = vendor(name).await;
        let system = if name == "dell" { DELL } else { SYSTEM };
        client().boot_first(&access, MAC).await.unwrap();
        restart(&client(), &access).await;
        assert!(is_first(&access).await, "{name}");
        bmc.set_property(system, "/Boot/BootOrder", vec!["Boot0001", "Boot0002"]);
        assert!(!is_first(&access).await, "{name}");
        client().boot_first(&access, MAC).await.unwrap();
        restart(&client(), &access).await;
        assert_eq!(bmc.property(system, "/Boot/BootOrder/0"), Some(json!("Boot0002")), "{name}");
    }
}

#[tokio::test]
async fn a_lenovo_whose_order_begins_with_no_option_gets_the_network_first() {
    let (bmc, access) = vendor("lenovo").await;
    bmc.set_property(SYSTEM, "/Boot/BootOrder", vec!["Boot0000", "Boot0001", "Boot0002"]);
    assert!(!is_first(&access).await);
    client().boot_first(&access, MAC).await.unwrap();
    restart(&client(), &access).await;
    assert!(is_first(&access).await);
}

#[tokio::test]
async fn a_boot_option_that_is_disabled_is_enabled() {
    let (bmc, access) = vendor("dell").await;
    let option = format!("{DELL}/BootOptions/2");
    bmc.set_property(DELL, "/Boot/BootOrder", vec!["Boot0002"]);
    bmc.add(&option, &json!({ "BootOptionEnabled": false }));
    assert!(!is_first(&access).await);
    client().boot_first(&access, MAC).await.unwrap();
    assert_eq!((is_first(&access).await, bmc.changes()), (true, vec![format!("PATCH {option}")]));
}

#[tokio::test]
async fn a_lenovo_without_a_resource_for_its_nics_orders_them_in_its_bios() {
    let (bmc, access) = vendor("lenovo").await;
    bmc.remove(&format!("{SYSTEM}/Oem/Lenovo/BootSettings/BootOrder.NetworkBootOrder"), "");
    let names = ["BootOrder_NetworkPriority_1", "BootOrder_NetworkPriority_12"];
    let [pxe, http] =
        ["PXE", "HTTP"].map(|how| json!(format!("Slot5Port1{how}v4NvidiaNetworkAdapter_9C_63_C0_A1_B2_C3")));
    bmc.add(&format!("{SYSTEM}/Bios"), &json!({ "Attributes": { names[0]: pxe, names[1]: http } }));
    bmc.set_property(SYSTEM, "/Boot/BootOrder", vec!["Boot0002", "Boot0001"]);
    assert!(!is_first(&access).await);
    client().boot_first(&access, MAC).await.unwrap();
    assert_eq!(bmc.changes(), [format!("PATCH {SYSTEM}/Bios/Pending")]);
    restart(&client(), &access).await;
    assert_eq!(names.map(|name| bmc.attributes()[name].clone()), [http, pxe]);
    assert!(is_first(&access).await);
}

#[tokio::test]
async fn the_boot_volume_fits_the_drives() {
    let boss = format!("{DELL}/Storage/BOSS.SL.14-1");
    for (drives, supported, raid) in [
        (1, Value::Null, Some("RAID0")),
        (2, Value::Null, Some("RAID1")),
        (2, json!(["RAID0"]), Some("RAID0")),
        (1, json!(["RAID1"]), None),
        (0, Value::Null, None),
    ] {
        let (bmc, access) = vendor("dell").await;
        let links: Vec<_> = (0..drives).map(|id| json!({ "@odata.id": format!("{boss}/Drives/{id}") })).collect();
        bmc.add(&boss, &json!({ "Drives": links, "StorageControllers": [{ "SupportedRAIDTypes": supported }] }));
        let created = client().create_boot_volume(&access).await;
        let sent = bmc.last_body(&format!("{boss}/Volumes")).unwrap_or_default();
        assert_eq!((created.is_ok(), sent["RAIDType"].as_str()), (raid.is_some(), raid), "{drives}: {created:?}");
    }
}

#[tokio::test]
async fn a_factory_reset_that_would_keep_the_users_is_not_used() {
    let manager = "/redfish/v1/Managers/1";
    let standard = json!({ "ResetType@Redfish.AllowableValues": ["PreserveNetworkAndUsers", "PreserveNetwork"] });
    for (name, change) in [("supermicro", Some("Oem/SmcManagerConfig.Reset")), ("lenovo", None)] {
        let (bmc, access) = vendor(name).await;
        bmc.add(manager, &json!({ "Actions": { "#Manager.ResetToDefaults": standard } }));
        let reset = client().factory_reset_bmc(&access).await;
        assert_eq!(matches!(reset, Err(BmcError::Unsupported { .. })), change.is_none(), "{reset:?}");
        assert_eq!(bmc.changes(), Vec::from_iter(change.map(|action| format!("POST {manager}/Actions/{action}"))));
    }
}

#[tokio::test]
async fn a_dell_is_reset_to_a_login_that_is_known_or_not_at_all() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    bmc.set_faults(|faults| faults.password_on_label = true);
    redfish.factory_reset_bmc_to_default_login(&access).await.unwrap();
    assert_eq!(bmc.password(), "calvin");
    assert!(redfish.system(&access).await.unwrap().default_login);
    let allowed = "/Actions/Oem/#DellManager.ResetToDefaults/ResetType@Redfish.AllowableValues";
    bmc.set_property(IDRAC, allowed, vec!["All", "Default"]);
    assert!(!redfish.system(&access).await.unwrap().default_login);
    let refused = redfish.factory_reset_bmc_to_default_login(&access).await;
    assert!(matches!(refused, Err(BmcError::Unsupported { .. })), "{refused:?}");
    assert_eq!(bmc.password(), access.password);
}

#[tokio::test]
async fn a_machine_without_force_restart_is_restarted_by_another_type() {
    let reset = "/Actions/#ComputerSystem.Reset/ResetType@Redfish.AllowableValues";
    for other in ["PowerCycle", "GracefulRestart"] {
        let (bmc, access) = vendor("dell").await;
        bmc.set_property(DELL, reset, vec!["On", other]);
        client().reset(&access, ResetType::ForceRestart).await.unwrap();
        let sent = bmc.last_body(&format!("{DELL}/Actions/ComputerSystem.Reset"));
        assert_eq!((sent, bmc.boots()), (Some(json!({ "ResetType": other })), 1));
    }
}
