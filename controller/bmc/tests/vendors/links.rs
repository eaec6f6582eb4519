//! Resources are found by the links that a BMC has to them.

use bmc::BmcClient;
use serde_json::json;

use crate::{client, vendor};

#[tokio::test]
async fn of_several_managers_that_of_the_system_is_restarted() {
    let (bmc, access) = vendor("generic").await;
    let managers = ["Enclosure", "BMC"].map(|id| json!({ "@odata.id": format!("/redfish/v1/Managers/{id}") }));
    bmc.set_property("/redfish/v1/Managers", "/Members", managers.to_vec());
    client().reset_bmc(&access).await.unwrap();
    assert_eq!(bmc.changes(), ["POST /redfish/v1/Managers/BMC/Actions/Manager.Reset"]);
}
