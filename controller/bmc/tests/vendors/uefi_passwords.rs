//! UEFI passwords of each vendor's machines.

use bmc::{BmcClient as _, BmcError, Redfish, RedfishSettings, TaskState, UefiPasswords};
use testbed::VendorBmc;

use crate::{client, restart, vendor};

#[tokio::test]
async fn a_uefi_password_is_in_effect_after_its_boot() {
    for name in VendorBmc::VENDORS {
        let ((bmc, access), redfish) = (vendor(name).await, client());
        let job = redfish.set_uefi_password(&access).await.unwrap();
        assert_eq!((job.is_some(), bmc.uefi_password().as_str()), (name == "dell", ""), "{name}");
        restart(&redfish, &access).await;
        assert_eq!(bmc.uefi_password(), "site-secret", "{name}");
        // A host that was deleted by force still has it.
        redfish.set_uefi_password(&access).await.unwrap();
        restart(&redfish, &access).await;
        assert_eq!(bmc.uefi_password(), "site-secret", "{name}");
        redfish.clear_uefi_password(&access, 0).await.unwrap();
        restart(&redfish, &access).await;
        assert_eq!(bmc.uefi_password(), "", "{name}");
    }
    let (_bmc, access) = vendor("hpe").await;
    let bare = Redfish::new(&RedfishSettings::default()).unwrap();
    let missing = bare.set_uefi_password(&access).await.unwrap_err();
    assert_eq!(missing, BmcError::NotConfigured { what: "bmc.uefi_password_file" });
}

#[tokio::test]
async fn a_uefi_password_is_changed_from_whichever_is_set() {
    for name in VendorBmc::VENDORS.into_iter().chain(["bluefield"]) {
        let ((bmc, mut access), redfish) = (vendor(name).await, client());
        redfish.set_uefi_password(&access).await.unwrap();
        restart(&redfish, &access).await;
        for (new, known, tries) in [
            ("first-Own-1", UefiPasswords::default(), 0),
            ("second-Own-2", UefiPasswords { current: Some("first-Own-1".into()), next: None }, 0),
            // An earlier try has changed it, and nobody heard of that. An iDRAC does not say which one it wants.
            ("second-Own-2", UefiPasswords { current: Some("first-Own-1".into()), next: None }, 2),
        ] {
            access.uefi = known;
            let before = bmc.uefi_password();
            let job = redfish.change_uefi_password(&access, new, tries).await.unwrap();
            if let Some(job) = job {
                assert_eq!(redfish.job(&access, &job).await.unwrap().state, TaskState::Completed, "{name}: {new}");
            } else {
                let early = redfish.check_uefi_password(&access, new).await;
                assert_eq!(early.is_ok(), before == new, "{name}: {new} is in effect with the next boot");
                restart(&redfish, &access).await;
                redfish.check_uefi_password(&access, new).await.unwrap();
            }
            assert_eq!(bmc.uefi_password(), new, "{name}");
        }
        access.uefi = UefiPasswords { current: Some("second-Own-2".into()), next: None };
        redfish.clear_uefi_password(&access, 0).await.unwrap();
        restart(&redfish, &access).await;
        assert_eq!(bmc.uefi_password(), if name == "bluefield" { "bluefield" } else { "" }, "{name}");
    }
}

#[tokio::test]
async fn a_wrong_uefi_password_fails_in_an_idracs_job() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    bmc.set_uefi_password("another");
    let job = redfish.change_uefi_password(&access, "new-1", 0).await.unwrap().unwrap();
    assert_eq!(redfish.job(&access, &job).await.unwrap().state, TaskState::Exception);
    assert_eq!(bmc.uefi_password(), "another");
}

#[tokio::test]
async fn a_machine_without_a_uefi_password_is_named() {
    let ((bmc, access), redfish) = (vendor("generic").await, client());
    let refused = redfish.change_uefi_password(&access, "new-1", 0).await.unwrap_err().to_string();
    assert_eq!(refused, format!("BMC {} does not support a UEFI password", bmc.url()));
}

#[tokio::test]
async fn a_job_does_not_tell_the_password() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    let job = redfish.set_uefi_password(&access).await.unwrap().unwrap();
    let path = format!("/redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/Jobs/{job}");
    bmc.add(&path, &serde_json::json!({ "Message": "site-secret is too short." }));
    assert_eq!(redfish.job(&access, &job).await.unwrap().message, "*** is too short.");
}
