//! Resources are found by the links that a BMC has to them.

use bmc::{Access, BmcClient, Lockdown, TaskState};
use serde_json::json;
use testbed::{BMC_PASSWORD, VendorBmc};
use types::Timestamp;

use crate::{MAC, client, restart, vendor};

#[tokio::test]
async fn of_several_managers_that_of_the_system_is_restarted() {
    let (bmc, access) = vendor("generic").await;
    let managers = ["Enclosure", "BMC"].map(|id| json!({ "@odata.id": format!("/redfish/v1/Managers/{id}") }));
    bmc.set_property("/redfish/v1/Managers", "/Members", managers.to_vec());
    client().reset_bmc(&access).await.unwrap();
    assert_eq!(bmc.changes(), ["POST /redfish/v1/Managers/BMC/Actions/Manager.Reset"]);
}

async fn moved(name: &str) -> (VendorBmc, Access) {
    let (bmc, access) = vendor(name).await;
    bmc.set_faults(|faults| faults.moved = true);
    (bmc, access)
}

#[tokio::test]
async fn a_host_is_set_up_wherever_its_resources_are() {
    for name in VendorBmc::VENDORS {
        let ((bmc, access), redfish) = (moved(name).await, client());
        redfish.enable_ipmi(&access).await.unwrap();
        redfish.set_up(&access, MAC).await.unwrap();
        restart(&redfish, &access).await;
        redfish.boot_first(&access, MAC).await.unwrap();
        redfish.set_uefi_password(&access).await.unwrap();
        redfish.set_lockdown(&access, true).await.unwrap();
        restart(&redfish, &access).await;
        let read = redfish.settings(&access, MAC).await.unwrap();
        let locked = if name == "grace" { Lockdown::Unsupported } else { Lockdown::Enabled };
        assert_eq!(
            (read.lockdown, read.differences, read.boot_order_set),
            (Some(locked), Some(vec![]), Some(true)),
            "{name}"
        );
        assert_eq!(bmc.uefi_password(), "site-secret", "{name}");
        redfish.set_lockdown(&access, false).await.unwrap();
        redfish.logged_restart(&access).await.unwrap();
        redfish.reset_bios(&access).await.unwrap();
        redfish.reset_bmc(&access).await.unwrap();
        if !matches!(name, "ami" | "lenovo-ami" | "viking") {
            redfish.cycle_ac_power(&access).await.unwrap();
            redfish.factory_reset_bmc(&access).await.unwrap();
        }
        assert_eq!(bmc.refused(), Vec::<String>::new(), "{name}");
    }
}

#[tokio::test]
async fn a_dpu_is_set_up_wherever_its_resources_are() {
    let ((bmc, access), redfish) = (moved("bluefield").await, client());
    redfish.enable_rshim(&access).await.unwrap();
    assert!(!redfish.has_platform_key(&access).await.unwrap());
    redfish.set_up(&access, None).await.unwrap();
    redfish.simple_update(&access, "http://images/dpu.bfb").await.unwrap();
    redfish.reset_root_of_trust(&access).await.unwrap();
    redfish.change_password(&access, "another").await.unwrap();
    assert_eq!(bmc.property("/redfish/v1/Systems/Bluefield/Oem/Nvidia", "/HostRshim"), Some(json!("Disabled")));
    assert_eq!((bmc.password().as_str(), bmc.refused()), ("another", vec![]));
    let usual = redfish.task(&Access { password: "another".into(), ..access }, "/redfish/v1/Systems").await.unwrap();
    assert_eq!(usual.state, TaskState::Missing, "nothing is at its usual path");
}

#[tokio::test]
async fn boot_storage_and_jobs_are_found_wherever_they_are() {
    let ((bmc, access), redfish) = (moved("dell").await, client());
    assert_eq!(redfish.erase_boot_storage(&access).await.unwrap(), "JID_000000000001");
    let job = redfish.create_boot_volume(&access).await.unwrap();
    assert_eq!(redfish.job(&access, &job).await.unwrap().state, TaskState::Completed);
    assert_eq!(redfish.boot_storage_job(&access, Timestamp::from_micros(0)).await.unwrap(), Some(job));
    assert_eq!(bmc.refused(), Vec::<String>::new());
}

#[tokio::test]
async fn a_forced_password_change_goes_to_the_named_account() {
    for (name, user, factory) in
        [("dell", "root", "calvin"), ("lenovo", "USERID", "PASSW0RD"), ("grace", "root", "0penBmc")]
    {
        let (bmc, access) = moved(name).await;
        bmc.set_login(user, factory);
        bmc.set_faults(|faults| faults.wants_password = true);
        client().system(&Access { username: user.into(), ..access }).await.unwrap();
        assert_eq!((bmc.password().as_str(), bmc.changes().len()), (BMC_PASSWORD, 1), "{name}");
    }
}

#[tokio::test]
async fn a_member_is_found_on_a_later_page() {
    let (bmc, access) = vendor("dell").await;
    let storage = "/redfish/v1/Systems/System.Embedded.1/Storage";
    let member = |id: &str| json!([{ "@odata.id": format!("{storage}/{id}") }]);
    // The last page names itself as the next one.
    for (page, id) in [(storage, "CPU.1"), ("/redfish/v1/More", "BOSS.SL.14-1")] {
        bmc.add(page, &json!({ "Members": member(id), "Members@odata.nextLink": "/redfish/v1/More" }));
    }
    assert_eq!(client().boot_storage(&access).await.unwrap().as_deref(), Some("BOSS.SL.14-1"));
}

#[tokio::test]
async fn a_collection_with_too_many_members_is_refused() {
    let (bmc, access) = vendor("dell").await;
    let members: Vec<_> = (0..=10_000).map(|n| json!({ "@odata.id": format!("/redfish/v1/{n}") })).collect();
    bmc.add("/redfish/v1/Systems/System.Embedded.1/Storage", &json!({ "Members": members }));
    let error = client().boot_storage(&access).await.unwrap_err().to_string();
    assert!(error.contains("has more than 10000 members"), "{error}");
}
