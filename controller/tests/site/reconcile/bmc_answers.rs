//! What BMCs have told can be read, and asked again.

use proto::site::{BiosDifference, BmcAnswers, HostBmcsRequest, site_server::Site as _};
use serde_json::json;
use tonic::Request;

use crate::support::{ManagedSite, Running, eventually, host, settings};

async fn answers(site: &ManagedSite, running: &Running, ask: bool) -> BmcAnswers {
    let operators = site.operators.clone().asking(running.bmc_query.clone());
    let request = HostBmcsRequest { host: "host-1".into(), ask };
    operators.get_host_bmcs(Request::new(request)).await.unwrap().into_inner().bmcs.remove(0)
}

fn value<'a>(bmc: &'a BmcAnswers, name: &str) -> Option<&'a str> {
    bmc.answers.iter().find(|answer| answer.name == name).map(|answer| answer.value.as_str())
}

#[tokio::test]
async fn a_bmc_is_asked_for_everything_when_people_want_it() {
    let site = ManagedSite::of_vendor("dell", false, "Ready").await;
    let running = site.reconcile(settings());
    let known = answers(&site, &running, false).await;
    assert_eq!((value(&known, "bmc.lockdown"), known.bios_differences.len()), (None, 0), "no rule wanted to know it");

    let told = answers(&site, &running, true).await;
    for (name, right) in [
        ("bmc.power", "on"),
        ("bmc.vendor", "dell"),
        ("bmc.lockdown", "disabled"),
        ("bmc.bios_setup", "no"),
        ("bmc.boot_order_set", "no"),
        ("bmc.boss_controller", "BOSS.SL.14-1"),
        ("secure_boot", "disabled"),
        // Its clock was never set.
        ("last_reset", ""),
    ] {
        assert_eq!(value(&told, name), Some(right), "{name}: {told:#?}");
    }
    let difference = BiosDifference { attribute: "TpmSecurity".into(), is: "Off".into(), should_be: "On".into() };
    assert!(told.bios_differences.contains(&difference), "{:#?}", told.bios_differences);
    // A setting with a wrong value is an answer, and so no part of the fault.
    assert_eq!(told.fault, "the configuration names no catalogue of firmware (`firmware.catalogue`)");
    assert_eq!(site.vendor().changes(), Vec::<String>::new());

    site.vendor().set_faults(|faults| faults.down = true);
    let told = answers(&site, &running, true).await;
    assert_eq!((value(&told, "bmc.power"), value(&told, "bmc.lockdown")), (Some(""), None));
    assert!(
        told.fault.ends_with(
            "answered 503 while reading the power state: Try again later. [Base.1.16.ServiceTemporarilyUnavailable]"
        ),
        "{}",
        told.fault
    );
    running.stop().await;
}

#[tokio::test]
async fn what_rules_asked_for_stays_to_be_read() {
    let site = ManagedSite::of_vendor("dell", false, "HostInit/WaitingForPlatformConfiguration").await;
    site.vendor().set_faults(|faults| faults.failing_jobs = 100);
    let running = site.reconcile(settings());
    site.until_state(1, "Failed").await;
    // The rules look at the BIOS again, in case somebody has set it right.
    eventually("the BIOS to be read after the last restart", async || {
        let known = answers(&site, &running, false).await;
        let read = ["bmc.bios_job_state", "bmc.bios_setup"].map(|name| value(&known, name));
        read == [Some("failed"), Some("no")] && !known.bios_differences.is_empty()
    })
    .await;
    let known = answers(&site, &running, false).await;
    assert!(known.answers.iter().all(|answer| !answer.learned_at.is_empty()));
    let job = known.answers.iter().find(|answer| answer.name == "bmc.bios_job_state").unwrap();
    let last = site.record(1).await.actions.into_iter().find(|line| line.name == "redfish.machine_setup").unwrap();
    let (number, stay) = (last.number, last.state_version.number());
    assert_eq!(
        job.belongs_to,
        format!("redfish.machine_setup #{number} in HostInit/WaitingForPlatformConfiguration (V{stay})")
    );
    running.stop().await;
}

#[tokio::test]
async fn a_platform_key_is_ordered_only_for_a_dpu_without_one() {
    const KEYS: &str = "/redfish/v1/Systems/Bluefield/SecureBoot/SecureBootDatabases/PK/Certificates";
    let key = json!({ "@odata.id": format!("{KEYS}/1") });
    for (keys, action) in [(vec![], "redfish.upload_platform_certificate"), (vec![key], "redfish.enable_secure_boot")] {
        let site = ManagedSite::with_bluefield("DpuDiscoveringState/EnableSecureBoot/SetSecureBoot").await;
        site.vendor().set_property(KEYS, "/Members", keys);
        let running = site.reconcile(settings());
        site.until_intended(1, action).await;
        running.stop().await;
    }
}

#[tokio::test]
async fn secure_boot_is_enabled_only_when_the_dpu_shows_the_uploaded_platform_key() {
    const KEYS: &str = "/redfish/v1/Systems/Bluefield/SecureBoot/SecureBootDatabases/PK/Certificates";
    let site = ManagedSite::with_bluefield("DpuDiscoveringState/EnableSecureBoot/SetSecureBoot").await;
    let mut settings = settings();
    (settings.site.dpu_platform_key, settings.platform_certificate) = (true, Some("the PEM".to_owned()));
    let running = site.reconcile(settings);
    site.until_intended(1, "redfish.restart_dpu").await;
    let actions =
        site.record(1).await.actions.iter().map(|line| format!("{} {}", line.name, line.status)).collect::<Vec<_>>();
    assert!(actions.contains(&"redfish.add_platform_key done".to_owned()), "{actions:?}");
    assert!(!actions.iter().any(|line| line.contains("enable_secure_boot")), "{actions:?}");
    site.vendor().set_property(KEYS, "/Members", vec![json!({ "@odata.id": format!("{KEYS}/1") })]);
    site.until_intended(1, "redfish.enable_secure_boot").await;
    running.stop().await;
}

#[tokio::test]
async fn a_setup_that_is_refused_or_changes_nothing_is_known_as_such() {
    const REFUSAL: &str = "the BMC refuses to change UefiVariableAccess: ";
    let site = ManagedSite::of_vendor("dell", false, "HostInit/WaitingForPlatformConfiguration").await;
    let bios = "/redfish/v1/Systems/System.Embedded.1/Bios";
    site.vendor().set_property(bios, "/Attributes/UefiVariableAccess", "Controlled");
    // These would take effect at once.
    let own = json!({
        "WebServer.1.HostHeaderCheck": "Disabled", "IPMILan.1.Enable": "Enabled", "OS-BMC.1.AdminState": "Disabled",
    });
    let idrac = "/redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1";
    site.vendor().add(idrac, &json!({ "Attributes": own }));
    let (file, registry) = ("/redfish/v1/Registries/Bios", format!("{bios}/BiosRegistry"));
    let entries = json!({ "Attributes": [{ "AttributeName": "UefiVariableAccess", "ReadOnly": true }] });
    site.vendor().add(bios, &json!({ "AttributeRegistry": "Bios" }));
    site.vendor().add("/redfish/v1/Registries", &json!({ "Members": [{ "@odata.id": file }] }));
    site.vendor().add(file, &json!({ "Location": [{ "Uri": registry }] }));
    site.vendor().add(&registry, &json!({ "RegistryEntries": entries }));
    site.vendor().set_faults(|faults| {
        faults.read_only = vec!["UefiVariableAccess".into()];
        faults.failing_jobs = 100;
    });
    let running = site.reconcile(settings());
    eventually("the refusal", async || {
        value(&answers(&site, &running, false).await, "bmc.bios_refusal").is_some_and(|why| why.starts_with(REFUSAL))
    })
    .await;
    running.stop().await;

    site.put_in_state(&host(1), "Ready").await;
    let running = site.reconcile(settings());
    let told = answers(&site, &running, true).await;
    assert_eq!(value(&told, "bmc.bios_unchanged"), Some("true"));
    assert!(told.fault.contains(REFUSAL), "{}", told.fault);
    site.vendor().set_property(bios, "/Attributes/UefiVariableAccess", "Standard");
    let told = answers(&site, &running, true).await;
    assert_eq!(value(&told, "bmc.bios_unchanged"), Some("false"));
    assert!(!told.fault.contains(REFUSAL), "{}", told.fault);
    running.stop().await;
}

#[tokio::test]
async fn a_host_that_does_not_boot_with_secure_boot_on_says_so() {
    let site = ManagedSite::of_vendor("hpe", false, "HostInit/WaitingForPlatformConfiguration").await;
    let on = json!({ "SecureBootEnable": true, "SecureBootCurrentBoot": "Enabled" });
    site.vendor().add("/redfish/v1/Systems/1/SecureBoot", &on);
    let mut settings = settings();
    settings.site.boot_service = true;
    let running = site.reconcile(settings);
    eventually("its reason to name Secure Boot", async || {
        site.record(1).await.life.outcome.reason.contains("Secure Boot on")
    })
    .await;
    running.stop().await;
}
