//! Sets up, locks and gives a password to each vendor's BMC, and checks the simulation's real state.
#![allow(clippy::unwrap_used, clippy::panic, reason = "helpers of one test program")]

mod booting;
mod check;
mod declared;
mod health;
mod links;
mod locks;
mod models;
mod monitors;
mod protocol;
mod site_tables;
mod uefi_passwords;
mod verdicts;

use std::{collections::BTreeMap, time::Duration};

use bmc::{
    Access, BmcClient, BmcError, Class, Lockdown, PowerState, Redfish, RedfishSettings, ResetType, Secret, TaskState,
};
use serde_json::{Value, json};
use testbed::{BMC_PASSWORD, BMC_USER, VendorBmc};

const MAC: Option<&str> = Some("9c:63:c0:a1:b2:c3");

fn client() -> Redfish {
    let settings = RedfishSettings { uefi_password: Some(Secret::new("site-secret")), ..RedfishSettings::default() };
    Redfish::new(&settings).unwrap()
}

async fn vendor(name: &str) -> (VendorBmc, Access) {
    let bmc = VendorBmc::start(name).await.unwrap();
    let access =
        Access { url: bmc.url().into(), username: BMC_USER.into(), password: BMC_PASSWORD.into(), ..Access::default() };
    (bmc, access)
}

async fn restart(redfish: &Redfish, access: &Access) {
    redfish.reset(access, ResetType::ForceRestart).await.unwrap();
}

/// BIOS settings that are not as they should be.
async fn differences(redfish: &Redfish, access: &Access) -> Vec<String> {
    let settings = redfish.settings(access, MAC).await.unwrap();
    assert_eq!(settings.faults, [], "{}", access.url);
    settings.differences.unwrap().iter().map(ToString::to_string).collect()
}

#[tokio::test]
async fn a_bios_is_set_up_by_a_boot_and_not_before() {
    for (name, class, jobs) in [
        ("dell", Class::Dell, true),
        ("hpe", Class::Hpe, false),
        ("lenovo", Class::LenovoXcc, false),
        ("lenovo-ami", Class::LenovoAmi, false),
        ("ami", Class::Ami, false),
        ("supermicro", Class::Supermicro, false),
        ("viking", Class::Viking, false),
        ("grace", Class::Grace, false),
        ("bluefield", Class::BlueField, false),
    ] {
        let ((bmc, access), redfish) = (vendor(name).await, client());
        assert_eq!(redfish.system(&access).await.unwrap().class, class);
        assert!(!differences(&redfish, &access).await.is_empty(), "{name}: nothing was to be done");
        let job = redfish.set_up(&access, MAC).await.unwrap();
        assert_eq!(job.is_some(), jobs, "{name}");
        assert!(!differences(&redfish, &access).await.is_empty(), "{name}: what was asked for is not in effect yet");
        if let Some(job) = &job {
            assert_eq!(redfish.job(&access, job).await.unwrap().state, TaskState::Scheduled, "{name}");
        }
        restart(&redfish, &access).await;
        assert_eq!(differences(&redfish, &access).await, Vec::<String>::new(), "{name}");
        if let Some(job) = &job {
            assert_eq!(redfish.job(&access, job).await.unwrap().state, TaskState::Completed, "{name}");
        }
        assert_eq!(bmc.boots(), 1, "{name}");
    }
}

/// Attributes that have to be active on each vendor's machines, with the accepted values.
fn expected() -> BTreeMap<String, BTreeMap<String, Vec<Value>>> {
    serde_yaml::from_str(include_str!("in_effect.yaml")).unwrap()
}

/// Attributes that are missing or have none of the accepted values.
fn wrong(bmc: &VendorBmc, expected: &BTreeMap<String, Vec<Value>>) -> Vec<String> {
    let attributes = bmc.attributes();
    let holds = |(name, values): &(&String, &Vec<Value>)| {
        let named = |known: &String| name.strip_suffix('*').map_or(known == *name, |start| known.starts_with(start));
        let own: Vec<_> = attributes.iter().filter(|(known, _)| named(known)).collect();
        !own.is_empty() && own.iter().all(|(_, is)| values.contains(is))
    };
    expected.iter().filter(|it| !holds(it)).map(|(name, _)| name.clone()).collect()
}

#[tokio::test]
async fn what_a_vendors_machine_needs_is_really_set() {
    for (name, expected) in expected() {
        let ((bmc, access), redfish) = (vendor(&name).await, client());
        assert_eq!(wrong(&bmc, &expected).len(), expected.len(), "{name}: a profile that has nothing to do");
        redfish.set_up(&access, MAC).await.unwrap();
        restart(&redfish, &access).await;
        assert_eq!(wrong(&bmc, &expected), Vec::<String>::new(), "{name}");
        assert_eq!(differences(&redfish, &access).await, Vec::<String>::new(), "{name}");
    }
}

#[tokio::test]
async fn settings_that_took_effect_by_halves_are_missed() {
    for (name, _) in expected() {
        let ((bmc, access), redfish) = (vendor(&name).await, client());
        bmc.set_faults(|faults| faults.halves_attributes = true);
        redfish.set_up(&access, MAC).await.unwrap();
        restart(&redfish, &access).await;
        assert!(!differences(&redfish, &access).await.is_empty(), "{name}");
    }
}

#[tokio::test]
async fn of_a_vendor_that_nobody_knows_nothing_is_known() {
    let ((bmc, access), redfish) = (vendor("generic").await, client());
    let read = redfish.settings(&access, MAC).await.unwrap();
    assert_eq!((read.lockdown, read.differences, read.boot_order_set), (None, None, None));
    assert_eq!(read.faults.len(), 1, "it is said once: {:?}", read.faults);
    assert!(read.faults[0].to_string().contains("host update HOST --bmc-vendor"), "{}", read.faults[0]);
    for refused in [redfish.set_up(&access, MAC).await.map(drop), redfish.set_lockdown(&access, true).await] {
        assert!(matches!(refused, Err(BmcError::UnknownVendor { .. })), "{refused:?}");
    }
    assert_eq!(bmc.changes(), Vec::<String>::new());
    // The operator manages these settings, and has configured that.
    let by_hand = Access { vendor: Some(Class::Generic), ..access };
    let read = redfish.settings(&by_hand, MAC).await.unwrap();
    let all_well = (Some(Lockdown::Unsupported), Some(Vec::new()), Some(true));
    assert_eq!((read.lockdown, read.differences, read.boot_order_set), all_well, "{:?}", read.faults);
}

#[tokio::test]
async fn a_vendor_that_is_said_counts_more_than_the_root() {
    let ((_bmc, access), redfish) = (vendor("hpe").await, client());
    let said = Access { vendor: Some(Class::Supermicro), ..access };
    assert_eq!(redfish.system(&said).await.unwrap().class, Class::Supermicro);
}

/// A fault, and the expected error of reading the power state.
#[tokio::test]
async fn faults_are_told_apart_and_survived_where_possible() {
    for (fault, words) in [
        ("drops: 1", None),
        ("drops: 2", Some("is unreachable while reading the power state")),
        ("slow_secs: 0.05", None),
        ("slow_secs: 20", Some("did not answer within 1 s")),
        ("errors: 1", Some("answered 500 while reading the power state: The service failed.")),
        ("down: true", Some("answered 503 while reading the power state: Try again later.")),
        ("garbled: /Systems", Some("/redfish/v1/Systems is not valid JSON")),
        ("wants_password: true", Some("wants its password changed")),
    ] {
        let (bmc, access) = vendor("supermicro").await;
        let timeout = Duration::from_secs(if fault == "slow_secs: 20" { 1 } else { 30 });
        let settings = RedfishSettings { timeout, ..RedfishSettings::default() };
        let redfish = Redfish::new(&settings).unwrap();
        bmc.set_faults(|faults| *faults = serde_yaml::from_str(fault).unwrap());
        match (redfish.system(&access).await, words) {
            (Ok(system), None) => assert_eq!(system.power, Some(PowerState::On), "{fault}"),
            (Err(error), Some(words)) => assert!(error.to_string().contains(words), "{fault}: {error}"),
            (read, _) => panic!("{fault}: {read:?}"),
        }
    }
}

#[tokio::test]
async fn the_vendors_password_is_changed_before_all_else() {
    for (name, user, factory, account) in [
        ("dell", "root", "calvin", "2"),
        ("lenovo", "USERID", "PASSW0RD", "1"),
        ("viking", "admin", "admin", "2"),
        ("grace", "root", "0penBmc", "root"),
        ("bluefield", "root", "0penBmc", "root"),
    ] {
        let ((bmc, access), redfish) = (vendor(name).await, client());
        let access = Access { username: user.into(), ..access };
        bmc.set_login(user, factory);
        // An iDRAC does not require the change.
        bmc.set_faults(|faults| faults.wants_password = name != "dell");
        redfish.system(&access).await.unwrap();
        redfish.system(&access).await.unwrap();
        assert_eq!(bmc.password(), BMC_PASSWORD, "{name}");
        assert_eq!(bmc.changes(), [format!("PATCH /redfish/v1/AccountService/Accounts/{account}")], "{name}");
    }
}

#[tokio::test]
async fn a_password_that_is_wrong_is_not_tried_over_and_over() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    bmc.set_login(BMC_USER, "another");
    let refused = || bmc.refused().iter().filter(|line| line.contains("valid session")).count();
    let error = redfish.system(&access).await.unwrap_err().to_string();
    assert!(error.contains("refused the user name or password") && error.contains("no valid session"), "{error}");
    // The site's password and the default one.
    assert_eq!(refused(), 2);
    for _ in 0..5 {
        assert_eq!(redfish.system(&access).await.unwrap_err().to_string(), error);
    }
    assert_eq!(refused(), 2);
    let right = Access { password: "another".into(), ..access };
    redfish.system(&right).await.unwrap();
}

#[tokio::test]
async fn a_bios_goes_back_to_its_defaults_in_each_vendors_way() {
    for (name, change) in [
        ("dell", "POST /redfish/v1/Systems/System.Embedded.1/Bios/Actions/Bios.ResetBios"),
        ("hpe", "POST /redfish/v1/systems/1/bios/settings/Actions/Bios.ResetBios"),
        ("lenovo-ami", "PATCH /redfish/v1/Systems/Self/Bios/SD"),
        ("ami", "PATCH /redfish/v1/Systems/Self/Bios/SD"),
        ("viking", "POST /redfish/v1/UpdateService/Actions/Oem/NvidiaUpdateService.ClearNVRAM"),
        ("bluefield", "PATCH /redfish/v1/Systems/Bluefield/Bios/Settings"),
    ] {
        let ((bmc, access), redfish) = (vendor(name).await, client());
        redfish.reset_bios(&access).await.unwrap();
        assert_eq!(bmc.changes(), [change], "{name}");
    }
}

#[tokio::test]
async fn a_bmc_goes_back_to_factory_settings_in_each_vendors_way() {
    for (name, change) in [
        ("dell", Some("/redfish/v1/Managers/iDRAC.Embedded.1/Actions/Oem/DellManager.ResetToDefaults")),
        ("hpe", Some("/redfish/v1/Managers/1/Actions/Oem/Hpe/HpeiLO.ResetToFactoryDefaults")),
        ("bluefield", Some("/redfish/v1/Managers/Bluefield_BMC/Actions/Manager.ResetToDefaults")),
        ("ami", None),
    ] {
        let ((bmc, access), redfish) = (vendor(name).await, client());
        match redfish.factory_reset_bmc(&access).await {
            Ok(()) => {}
            Err(error) => assert!(error.to_string().ends_with("does not support Manager.ResetToDefaults"), "{error}"),
        }
        assert_eq!(bmc.changes(), change.map(|path| format!("POST {path}")).into_iter().collect::<Vec<_>>(), "{name}");
    }
}

#[tokio::test]
async fn mains_power_is_taken_in_each_vendors_way() {
    for (name, change) in [
        ("dell", Some("PATCH /redfish/v1/Systems/System.Embedded.1/Bios/Settings")),
        ("hpe", Some("POST /redfish/v1/Systems/1/Actions/Oem/Hpe/HpeComputerSystemExt.SystemReset")),
        ("lenovo", Some("POST /redfish/v1/Systems/1/Actions/Oem/LenovoComputerSystem.SystemReset")),
        ("supermicro", Some("POST /redfish/v1/Systems/1/Actions/Oem/OemSystemExtensions.Reset")),
        ("grace", Some("POST /redfish/v1/Chassis/BMC_0/Actions/Oem/NvidiaChassis.AuxPowerReset")),
        ("viking", None),
        ("ami", None),
    ] {
        let ((bmc, access), redfish) = (vendor(name).await, client());
        let done = redfish.cycle_ac_power(&access).await;
        assert_eq!(done.is_ok(), change.is_some(), "{name}: {done:?}");
        assert_eq!(bmc.changes(), change.into_iter().collect::<Vec<_>>(), "{name}");
    }
}

#[tokio::test]
async fn a_bmc_that_goes_with_mains_power_has_taken_it() {
    let settings = RedfishSettings { timeout: Duration::from_secs(4), ..RedfishSettings::default() };
    for (fault, taken) in [("goes_with: SystemReset", true), ("lost_answer: SystemReset", false)] {
        let ((bmc, access), redfish) = (vendor("hpe").await, Redfish::new(&settings).unwrap());
        bmc.set_faults(|faults| *faults = serde_yaml::from_str(fault).unwrap());
        let done = redfish.cycle_ac_power(&access).await;
        assert_eq!((done.is_ok(), bmc.changes().len()), (taken, 1), "{fault}: {done:?}");
    }
}

#[tokio::test]
async fn the_boot_order_holds_once_it_is_read_back() {
    for name in VendorBmc::VENDORS {
        let job = name == "dell";
        let ((_bmc, access), redfish) = (vendor(name).await, client());
        let is_first = async || redfish.settings(&access, MAC).await.unwrap().boot_order_set;
        // The NIC appears only with the right BIOS settings.
        redfish.set_up(&access, MAC).await.unwrap();
        restart(&redfish, &access).await;
        assert_eq!(is_first().await, Some(false), "{name}");
        let started = redfish.boot_first(&access, MAC).await.unwrap();
        assert_eq!(started.is_some(), job, "{name}");
        restart(&redfish, &access).await;
        assert_eq!(is_first().await, Some(true), "{name}");
        assert_eq!(redfish.boot_first(&access, MAC).await.unwrap(), None, "{name}: nothing is to be done twice");
    }
}

#[tokio::test]
async fn the_next_boot_is_set_where_each_vendor_takes_it() {
    for (name, path) in [
        ("hpe", "/redfish/v1/Systems/1"),
        ("lenovo", "/redfish/v1/Systems/1"),
        ("lenovo-ami", "/redfish/v1/Systems/Self"),
        ("ami", "/redfish/v1/Systems/Self"),
        ("supermicro", "/redfish/v1/Systems/1"),
        ("viking", "/redfish/v1/Systems/DGX/SD"),
        ("grace", "/redfish/v1/Systems/System_0/Settings"),
        ("bluefield", "/redfish/v1/Systems/Bluefield/Settings"),
    ] {
        let ((bmc, access), redfish) = (vendor(name).await, client());
        redfish.boot_once_uefi_http(&access).await.unwrap();
        assert_eq!(bmc.changes(), [format!("PATCH {path}")], "{name}");
    }
}

#[tokio::test]
async fn a_boot_order_that_the_system_refuses_goes_to_its_settings() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    bmc.set_faults(|faults| faults.boots_by_settings = true);
    assert!(redfish.boot_first(&access, MAC).await.unwrap().is_some());
    let system = "/redfish/v1/Systems/System.Embedded.1";
    assert_eq!(bmc.changes(), [format!("PATCH {system}"), format!("PATCH {system}/Settings")]);
    restart(&redfish, &access).await;
    assert_eq!(bmc.property(system, "/Boot/BootOrder"), Some(json!(["Boot0002"])));
}

#[tokio::test]
async fn a_nic_that_the_bios_hides_is_missed_by_name() {
    let ((_bmc, access), redfish) = (vendor("grace").await, client());
    let error = redfish.boot_first(&access, MAC).await.unwrap_err().to_string();
    assert!(error.contains("9c:63:c0:a1:b2:c3"), "{error}");
}

#[tokio::test]
async fn a_lockdown_is_read_part_by_part() {
    for (name, unlocked) in [
        ("dell", Lockdown::Disabled),
        ("hpe", Lockdown::Disabled),
        ("lenovo", Lockdown::Disabled),
        ("lenovo-ami", Lockdown::Disabled),
        ("ami", Lockdown::Disabled),
        ("supermicro", Lockdown::Disabled),
        ("viking", Lockdown::Disabled),
        ("grace", Lockdown::Unsupported),
    ] {
        let ((_bmc, access), redfish) = (vendor(name).await, client());
        let read = async || redfish.settings(&access, MAC).await.unwrap().lockdown;
        assert_eq!(read().await, Some(unlocked), "{name}");
        redfish.set_lockdown(&access, true).await.unwrap();
        let at_once = read().await;
        restart(&redfish, &access).await;
        let locked = if unlocked == Lockdown::Unsupported { unlocked } else { Lockdown::Enabled };
        assert_eq!(read().await, Some(locked), "{name}");
        if matches!(name, "hpe" | "ami") {
            assert_eq!(at_once, Some(Lockdown::Partial), "{name}: the BIOS's parts need a boot");
        }
        redfish.set_lockdown(&access, false).await.unwrap();
        restart(&redfish, &access).await;
        assert_eq!(read().await, Some(unlocked), "{name}");
    }
}

#[tokio::test]
async fn what_is_locked_takes_no_settings() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    redfish.set_lockdown(&access, true).await.unwrap();
    let before = bmc.changes().len();
    let error = redfish.set_up(&access, MAC).await.unwrap_err().to_string();
    assert!(error.contains("locked"), "{error}");
    assert_eq!(bmc.changes().len(), before, "it is not even tried");
}

#[tokio::test]
async fn a_dpu_is_closed_to_its_host() {
    let ((bmc, access), redfish) = (vendor("bluefield").await, client());
    let differs = async || differences(&redfish, &access).await.contains(&"HostRshim is Enabled, not Disabled".into());
    assert!(differs().await);
    redfish.set_up(&access, None).await.unwrap();
    restart(&redfish, &access).await;
    assert!(!differs().await);
    assert_eq!(bmc.uefi_password(), "site-secret", "the default one is known to all");
}

#[tokio::test]
async fn an_old_etag_is_read_again_once() {
    let ((bmc, access), redfish) = (vendor("hpe").await, client());
    bmc.set_faults(|faults| faults.stale_etags = 1);
    redfish.set_up(&access, MAC).await.unwrap();
    bmc.set_faults(|faults| faults.stale_etags = 9);
    let error = redfish.set_up(&access, MAC).await.unwrap_err().to_string();
    assert!(error.contains("412"), "{error}");
}

#[tokio::test]
async fn every_change_carries_the_etag_that_a_bmc_wants() {
    for name in ["hpe", "ami"] {
        let ((bmc, access), redfish) = (vendor(name).await, client());
        bmc.set_faults(|faults| faults.posts_want_etag = true);
        redfish.set_up(&access, MAC).await.unwrap();
        restart(&redfish, &access).await;
        redfish.boot_once_uefi_http(&access).await.unwrap();
        redfish.boot_first(&access, MAC).await.unwrap();
        redfish.set_secure_boot(&access, true).await.unwrap();
        redfish.reset_bmc(&access).await.unwrap();
        let refused = bmc.refused();
        assert!(refused.iter().all(|line| line.starts_with("POST ") && line.ends_with("If-Match None")), "{refused:?}");
        assert_eq!((refused.len(), bmc.boots()), (2, 1), "{name}: asked once without, and once with");
    }
}

#[tokio::test]
async fn boot_storage_is_erased_and_made_again() {
    let ((_bmc, access), redfish) = (vendor("dell").await, client());
    assert_eq!(redfish.boot_storage(&access).await.unwrap().as_deref(), Some("BOSS.SL.14-1"));
    for job in [redfish.erase_boot_storage(&access).await, redfish.create_boot_volume(&access).await] {
        let job = redfish.job(&access, &job.unwrap()).await.unwrap();
        assert_eq!(job.state, TaskState::Completed);
    }
    let (_bmc, other) = vendor("hpe").await;
    assert_eq!(redfish.boot_storage(&other).await.unwrap(), None);
}

#[tokio::test]
async fn ipmi_is_open_when_it_reads_open() {
    for name in ["dell", "hpe", "lenovo", "ami", "grace"] {
        let ((bmc, access), redfish) = (vendor(name).await, client());
        redfish.enable_ipmi(&access).await.unwrap();
        let protocol = match name {
            "dell" => "/redfish/v1/Managers/iDRAC.Embedded.1/NetworkProtocol",
            "ami" => "/redfish/v1/Managers/Self/NetworkProtocol",
            "grace" => "/redfish/v1/Managers/BMC_0/NetworkProtocol",
            _ => "/redfish/v1/Managers/1/NetworkProtocol",
        };
        assert_eq!(bmc.property(protocol, "/IPMI/ProtocolEnabled"), Some(json!(true)), "{name}");
    }
}

#[tokio::test]
async fn a_job_that_failed_says_why() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    bmc.set_faults(|faults| faults.failing_jobs = 1);
    let job = redfish.set_up(&access, MAC).await.unwrap().unwrap();
    restart(&redfish, &access).await;
    let job = redfish.job(&access, &job).await.unwrap();
    assert_eq!((job.state, job.message.as_str()), (TaskState::Exception, "Unable to apply the configuration."));
    assert!(!differences(&redfish, &access).await.is_empty());
    let gone = redfish.job(&access, "JID_999").await.unwrap();
    assert_eq!(gone.state, TaskState::Missing);
}
