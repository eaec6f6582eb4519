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
