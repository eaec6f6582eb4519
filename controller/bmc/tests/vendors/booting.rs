//! A machine that boots hides its BIOS and refuses changes: that is neither an answer nor a success.

use bmc::{Access, BmcClient};
use testbed::VendorBmc;

use crate::{MAC, client, restart, vendor};

async fn booting(name: &str) -> (VendorBmc, Access) {
    let (bmc, access) = vendor(name).await;
    bmc.set_faults(|faults| faults.boot_secs = 3600.0);
    restart(&client(), &access).await;
    (bmc, access)
}

#[tokio::test]
async fn a_boot_is_seen_while_it_lasts() {
    for name in ["dell", "hpe", "lenovo", "supermicro", "grace", "bluefield"] {
        let (bmc, access) = booting(name).await;
        assert!(client().system(&access).await.unwrap().booting, "{name}");
        bmc.set_faults(|faults| faults.boot_secs = 0.0);
        assert!(!client().system(&access).await.unwrap().booting, "{name}");
    }
}

#[tokio::test]
async fn a_hidden_bios_is_neither_locked_nor_unlocked_nor_set_up() {
    for name in ["hpe", "ami", "viking"] {
        let ((bmc, access), redfish) = (booting(name).await, client());
        let read = redfish.settings(&access, MAC).await.unwrap();
        assert_eq!((read.lockdown, read.differences), (None, None), "{name}");
        assert!(redfish.set_lockdown(&access, true).await.unwrap_err().retryable(), "{name}");
        assert!(redfish.set_up(&access, MAC).await.unwrap_err().retryable(), "{name}");
        assert_eq!(bmc.changes().len(), 1, "{name}: only the restart");
    }
}

#[tokio::test]
async fn a_password_that_comes_too_early_is_not_taken_for_a_wrong_one() {
    for name in ["hpe", "bluefield"] {
        let (_bmc, access) = booting(name).await;
        let error = client().clear_uefi_password(&access, 0).await.unwrap_err().to_string();
        assert!(error.contains("is not ready for clearing the UEFI password"), "{error}");
    }
}

#[tokio::test]
async fn boot_storage_is_not_erased_before_the_idrac_is_ready() {
    let (bmc, access) = booting("dell").await;
    let error = client().erase_boot_storage(&access).await.unwrap_err().to_string();
    assert!(error.ends_with("is not ready for erasing the boot storage: its Lifecycle Controller is InUse"), "{error}");
    assert_eq!(bmc.refused(), Vec::<String>::new());
}

#[tokio::test]
async fn a_restart_is_found_in_each_vendors_words() {
    for (name, words) in [
        ("dell", "System CPU Resetting."),
        ("hpe", "Server reset."),
        ("lenovo", "restarted by chassis control command."),
        ("grace", "'ForceWarmReboot'"),
        ("bluefield", "DPU Warm Reset"),
    ] {
        let (_bmc, access) = booting(name).await;
        let logged = client().logged_restart(&access).await.unwrap().unwrap();
        assert!(logged.starts_with("entry 1 of ") && logged.contains(words), "{name}: {logged}");
    }
}

#[tokio::test]
async fn an_idrac_that_is_not_ready_has_not_listed_its_storage() {
    for members in [serde_json::json!([]), serde_json::Value::Null] {
        let (bmc, access) = booting("dell").await;
        bmc.set_property("/redfish/v1/Systems/System.Embedded.1/Storage", "/Members", members);
        assert!(client().boot_storage(&access).await.unwrap_err().retryable());
        bmc.set_faults(|faults| faults.boot_secs = 0.0);
        assert_eq!(client().boot_storage(&access).await, Ok(None));
    }
}
