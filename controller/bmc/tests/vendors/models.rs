//! What some models and releases do differently from their vendor's profile.

use bmc::BmcClient;
use serde_json::json;

use crate::{MAC, client, restart, vendor};

#[tokio::test]
async fn a_host_with_an_unusual_name_is_known_by_its_bios() {
    let (bmc, access) = vendor("ami").await;
    let systems = ["/redfish/v1/Systems/HGX_Baseboard_0", "/redfish/v1/Systems/System_0"];
    let bios = json!({ "Bios": { "@odata.id": "/redfish/v1/Systems/Self/Bios" } });
    bmc.add("/redfish/v1/Systems", &json!({ "Members": systems.map(|path| json!({ "@odata.id": path })) }));
    bmc.add(systems[0], &json!({ "Model": "HGX" }));
    bmc.add(systems[1], &json!({ "Model": "GB300" }));
    bmc.add(systems[1], &bios);
    assert_eq!(client().model(&access).await.unwrap().name, "GB300");
    bmc.add(systems[0], &bios);
    let error = client().set_up(&access, MAC).await.unwrap_err().to_string();
    assert!(error.ends_with("/redfish/v1/Systems has no `Self`"), "{error}");
}

#[tokio::test]
async fn a_lenovo_that_would_hang_is_turned_off_and_on() {
    let (bmc, access) = vendor("lenovo").await;
    bmc.add("/redfish/v1/Systems/1", &json!({ "SKU": "7D9RCTOLWW" }));
    for (id, version, requests_and_boots) in [("UEFI", "QGE130C-7.10", (1, 1)), ("BMC-Primary", "QGX340J-9.10", (3, 2))]
    {
        bmc.set_property(&format!("/redfish/v1/UpdateService/FirmwareInventory/{id}"), "/Version", version);
        restart(&client(), &access).await;
        assert_eq!((bmc.changes().len(), bmc.boots()), requests_and_boots, "{id}");
    }
}

#[tokio::test]
async fn a_supermicro_without_boot_options_uses_its_fixed_order() {
    let ((bmc, access), redfish) = (vendor("supermicro").await, client());
    bmc.set_property("/redfish/v1/Systems/1", "/Boot", json!({}));
    assert_eq!(redfish.settings(&access, MAC).await.unwrap().boot_order_set, Some(false));
    redfish.boot_first(&access, MAC).await.unwrap();
    let kinds = bmc.property("/redfish/v1/Systems/1/Oem/Supermicro/FixedBootOrder", "/FixedBootOrder");
    assert_eq!(kinds, Some(json!(["UEFI Network", "UEFI Hard Disk"])));
    assert_eq!(redfish.settings(&access, MAC).await.unwrap().boot_order_set, Some(true));
}

#[tokio::test]
async fn a_host_that_always_boots_from_its_disk_no_longer_does() {
    let ((bmc, access), redfish) = (vendor("grace").await, client());
    let system = "/redfish/v1/Systems/System_0";
    let boot = json!({ "BootSourceOverrideEnabled": "Continuous", "BootSourceOverrideTarget": "Hdd" });
    bmc.add(system, &json!({ "Boot": boot }));
    redfish.set_up(&access, MAC).await.unwrap();
    restart(&redfish, &access).await;
    assert_eq!(bmc.property(system, "/Boot/BootSourceOverrideEnabled"), Some(json!("Disabled")));
    assert_eq!(redfish.nic_macs(&access).await.unwrap(), ["9c:63:c0:a1:b2:c3"]);
}

#[tokio::test]
async fn many_boot_options_are_read_with_few_requests() {
    let mut counted = Vec::new();
    for (name, id) in
        [("dell", "System.Embedded.1"), ("hpe", "1"), ("supermicro", "1"), ("viking", "DGX"), ("grace", "System_0")]
    {
        let (bmc, access) = vendor(name).await;
        let system = format!("/redfish/v1/Systems/{id}");
        let option = |number| {
            let path = format!("{system}/BootOptions/00{number}");
            bmc.add(&path, &json!({ "BootOptionReference": format!("Boot00{number}") }));
            json!({ "@odata.id": path })
        };
        bmc.set_property(&format!("{system}/BootOptions"), "/Members", (10..40).map(option).collect::<Vec<_>>());
        bmc.set_property(&system, "/Boot/BootOrder", vec!["Boot0039"]);
        assert_eq!(client().settings(&access, MAC).await.unwrap().boot_order_set, Some(false), "{name}");
        counted.push(bmc.requests());
    }
    assert_eq!(counted, [14, 8, 13, 6, 8]);
}

#[tokio::test]
async fn an_ilo_gets_nics_before_other_kinds_of_devices() {
    let (bmc, access) = vendor("hpe").await;
    let (boot, settings) = ("/redfish/v1/systems/1/bios/boot", "/redfish/v1/systems/1/bios/boot/settings");
    bmc.add("/redfish/v1/Systems/1/Bios", &json!({ "Oem": { "Hpe": { "Links": { "Boot": { "@odata.id": boot } } } } }));
    bmc.add(boot, &json!({ "PersistentBootConfigOrder": ["HD.Emb.1", "NIC.Slot.5", "CD.1", "NIC.LOM.1"] }));
    bmc.add(settings, &json!({ "@odata.id": settings }));
    client().set_up(&access, MAC).await.unwrap();
    let order = bmc.property(settings, "/PersistentBootConfigOrder");
    assert_eq!(order, Some(json!(["NIC.Slot.5", "NIC.LOM.1", "HD.Emb.1", "CD.1"])));
}

#[tokio::test]
async fn only_one_model_of_dell_boots_once_over_http() {
    let (bmc, access) = vendor("dell").await;
    let refused = client().boot_once_uefi_http(&access).await.unwrap_err().to_string();
    assert!(refused.ends_with("does not support a single boot over HTTP"), "{refused}");
    bmc.set_property("/redfish/v1/Systems/System.Embedded.1", "/Model", "PowerEdge XE9680");
    client().boot_once_uefi_http(&access).await.unwrap();
    let own = "/redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1";
    let read = |name| bmc.property(own, &format!("/Attributes/ServerBoot.1.{name}")).unwrap();
    assert_eq!(["FirstBootDevice", "BootOnce"].map(read), ["UefiHttp", "Enabled"]);
}
