//! Lockdowns of machines that do not come fully unlocked, or have other parts than most.

use bmc::{Access, BmcClient, Lockdown};
use serde_json::json;

use crate::{MAC, client, restart, vendor};

const MANAGER: &str = "/redfish/v1/Managers/1";

#[tokio::test]
async fn a_lockdown_that_is_in_its_own_way_is_completed() {
    let ((bmc, access), redfish) = (vendor("supermicro").await, client());
    bmc.set_property(&format!("{MANAGER}/Oem/Supermicro/SysLockdown"), "/SysLockdownEnabled", true);
    redfish.set_lockdown(&access, true).await.unwrap();
    assert_eq!(redfish.settings(&access, MAC).await.unwrap().lockdown, Some(Lockdown::Enabled));
}

#[tokio::test]
async fn a_host_that_comes_locked_gets_ipmi_and_stays_locked() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    redfish.set_lockdown(&access, true).await.unwrap();
    redfish.enable_ipmi(&access).await.unwrap();
    let protocols = "/redfish/v1/Managers/iDRAC.Embedded.1/NetworkProtocol";
    assert_eq!(bmc.property(protocols, "/IPMI/ProtocolEnabled"), Some(json!(true)));
    assert_eq!(redfish.settings(&access, MAC).await.unwrap().lockdown, Some(Lockdown::Enabled));
}

#[tokio::test]
async fn every_interface_to_the_host_is_closed_unless_the_model_keeps_it() {
    for (model, open) in [("SYS-821GE-TNHR", false), ("ARS-121L-DNR", true)] {
        let (bmc, access) = vendor("supermicro").await;
        let paths = [1, 2].map(|id| format!("{MANAGER}/HostInterfaces/{id}"));
        let links: Vec<_> = paths.iter().map(|path| json!({ "@odata.id": path })).collect();
        bmc.add(&paths[1], &json!({ "InterfaceEnabled": true }));
        bmc.set_property(&format!("{MANAGER}/HostInterfaces"), "/Members", links);
        bmc.set_property("/redfish/v1/Systems/1", "/Model", model);
        client().set_lockdown(&access, true).await.unwrap();
        assert_eq!(paths.map(|path| bmc.property(&path, "/InterfaceEnabled").unwrap()), [open, open], "{model}");
    }
}

#[tokio::test]
async fn kcs_is_closed_where_an_ilo_can_do_that() {
    for (version, open) in [("iLO 5 v2.72", true), ("iLO 6 v1.30", true), ("iLO 6 v1.40", false), ("1.14.00", false)] {
        let (bmc, access) = vendor("hpe").await;
        bmc.set_property(MANAGER, "/FirmwareVersion", version);
        client().set_lockdown(&access, true).await.unwrap();
        let kcs = bmc.property(&format!("{MANAGER}/NetworkProtocol"), "/Oem/Hpe/KcsEnabled");
        assert_eq!(kcs, Some(json!(open)), "{version}");
    }
}

#[tokio::test]
async fn a_lenovos_front_port_goes_to_the_server() {
    let (bmc, access) = vendor("lenovo").await;
    client().set_lockdown(&access, true).await.unwrap();
    let port = bmc.property("/redfish/v1/Systems/1", "/Oem/Lenovo/FrontPanelUSB");
    assert_eq!(port, Some(json!({ "FPMode": "Server", "PortSwitchingTo": "Server" })));
}

#[tokio::test]
async fn a_dgx_is_locked_by_kcs() {
    for (name, value, read) in
        [("KcsInterfaceDisable", "Deny All", Lockdown::Enabled), ("RedfishEnable", "Disabled", Lockdown::Partial)]
    {
        let (bmc, access) = vendor("viking").await;
        bmc.set_property("/redfish/v1/Systems/DGX/Bios", &format!("/Attributes/{name}"), value);
        assert_eq!(client().settings(&access, MAC).await.unwrap().lockdown, Some(read), "{name}");
    }
}

#[tokio::test]
async fn a_machine_that_lacks_a_needed_part_is_not_locked() {
    let idrac = "Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1";
    for (name, path, pointer, missing) in [
        ("dell", idrac, "/Attributes/Lockdown.1.SystemLockdown", Some("SystemLockdown")),
        ("hpe", "Systems/1/Bios", "/Attributes/UsbBoot", Some("UsbBoot")),
        ("hpe", "Managers/1/NetworkProtocol", "/Oem", None),
        ("lenovo", "Managers/1/EthernetInterfaces/ToHost", "", Some("InterfaceEnabled")),
        ("lenovo", "Systems/1", "/Oem/Lenovo/FrontPanelUSB", Some("FPMode")),
        ("ami", "Managers/Self/HostInterfaces", "", Some("InterfaceEnabled")),
        ("supermicro", "Managers/1/Oem/Supermicro/SysLockdown", "", Some("SysLockdownEnabled")),
        ("supermicro", "Managers/1/Oem/Supermicro/KCSInterface", "", None),
        ("viking", "Systems/DGX/Bios", "/Attributes/KcsInterfaceDisable", Some("KcsInterfaceDisable")),
    ] {
        let ((bmc, access), redfish) = (vendor(name).await, client());
        redfish.set_lockdown(&access, true).await.unwrap();
        restart(&redfish, &access).await;
        bmc.remove(&format!("/redfish/v1/{path}"), pointer);
        let read = redfish.settings(&access, MAC).await.unwrap().lockdown;
        assert_eq!(read, missing.is_none().then_some(Lockdown::Enabled), "{name}: {path}");
        let refusal = redfish.set_lockdown(&access, true).await.err().map(|error| error.to_string());
        let names = |part| refusal.as_ref().is_some_and(|refusal| refusal.contains(part));
        assert!(missing.map_or(refusal.is_none(), names), "{name}: {refusal:?}");
        redfish.set_lockdown(&access, false).await.unwrap();
    }
}

#[tokio::test]
async fn a_lockdown_is_opened_for_a_request_and_closed_again() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    redfish.set_lockdown(&access, true).await.unwrap();
    redfish.reset_bmc(&access).await.unwrap();
    assert!(bmc.changes().iter().any(|change| change.ends_with("/Manager.Reset")));
    assert_eq!(redfish.blocks_changes(&access).await, Ok(true));
    redfish.change_password(&access, "another").await.unwrap();
    let access = Access { password: "another".into(), ..access };
    assert_eq!(redfish.settings(&access, MAC).await.unwrap().lockdown, Some(Lockdown::Enabled));
    redfish.factory_reset_bmc(&access).await.unwrap();
    assert_eq!(bmc.password(), "calvin");
}

#[tokio::test]
async fn a_lockdown_is_closed_again_after_a_request_that_fails() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    redfish.set_lockdown(&access, true).await.unwrap();
    bmc.set_faults(|faults| faults.read_only = vec!["PowerCycleRequest".into()]);
    let error = redfish.cycle_ac_power(&access).await.unwrap_err().to_string();
    assert!(error.contains("read only"), "{error}");
    assert_eq!(redfish.blocks_changes(&access).await, Ok(true));
}

#[tokio::test]
async fn a_locked_host_with_the_default_password_gets_the_sites() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    redfish.set_lockdown(&access, true).await.unwrap();
    bmc.set_login("root", "calvin");
    assert_eq!(client().blocks_changes(&access).await, Ok(true));
    assert_eq!(bmc.password(), access.password);
}

#[tokio::test]
async fn the_open_parts_of_a_lockdown_are_named() {
    let ((_bmc, access), redfish) = (vendor("hpe").await, client());
    redfish.set_lockdown(&access, true).await.unwrap();
    let open = redfish.open_lockdown_parts(&access).await.unwrap();
    assert_eq!(open.iter().map(ToString::to_string).collect::<Vec<_>>(), ["UsbBoot is Enabled, not Disabled"]);
}

#[tokio::test]
async fn an_ilo_wants_a_login_from_its_host_with_the_next_lockdown() {
    const PROPERTY: &str = "/Oem/Hpe/RequireHostAuthentication";
    let (bmc, access) = vendor("hpe").await;
    let redfish = client();
    redfish.set_lockdown(&access, true).await.unwrap();
    restart(&redfish, &access).await;
    // The host is now one that was locked without this part.
    bmc.set_property(MANAGER, PROPERTY, false);
    assert_eq!(redfish.settings(&access, MAC).await.unwrap().lockdown, Some(Lockdown::Enabled));
    redfish.set_lockdown(&access, true).await.unwrap();
    assert_eq!(bmc.property(MANAGER, PROPERTY), Some(json!(true)));

    bmc.set_faults(|faults| faults.read_only = vec!["RequireHostAuthentication".into()]);
    redfish.set_lockdown(&access, false).await.unwrap();
    assert_eq!(bmc.property(MANAGER, "/Oem/Hpe/VirtualNICEnabled"), Some(json!(true)));
    bmc.set_property(MANAGER, PROPERTY, false);
    redfish.set_lockdown(&access, true).await.unwrap_err();
    assert_eq!(redfish.settings(&access, MAC).await.unwrap().lockdown, Some(Lockdown::Partial));
}
