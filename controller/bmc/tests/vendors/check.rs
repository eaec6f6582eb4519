//! A check changes nothing, announces what a setup then does, and records what gives the same report again.

use std::{collections::BTreeMap, process::Command, sync::Arc};

use bmc::{
    Access, BmcClient as _, BmcError,
    check::{CheckReport, Checked, FirstKey},
};
use serde_json::{Value, json};
use testbed::{DpuCard, RecordedBmc, TlsFront, VendorBmc};

use super::{MAC, client, restart, vendor};

fn hosts() -> impl Iterator<Item = &'static str> {
    VendorBmc::VENDORS.into_iter().chain(["lenovo-gb300", "supermicro-gb300"])
}

async fn check(access: &Access) -> Checked {
    client().check(access, MAC.map(|mac| mac.parse().unwrap())).await.unwrap()
}

/// Each value of a machine by its resource and JSON pointer.
type Values = BTreeMap<(String, String), Value>;

fn values(bmc: &VendorBmc) -> Values {
    fn add(all: &mut Values, path: &str, pointer: String, value: &Value) {
        match value.as_object() {
            Some(children) => children.iter().for_each(|(name, it)| add(all, path, format!("{pointer}/{name}"), it)),
            None => drop(all.insert((path.to_owned(), pointer), value.clone())),
        }
    }
    let mut all = Values::new();
    for (path, resource) in bmc.resources() {
        add(&mut all, &path, String::new(), &resource);
    }
    // These follow from a restart, and nobody writes them.
    let effects = ["/Members", "/LastResetTime", "/SecureBootCurrentBoot"];
    all.retain(|(_, pointer), _| !effects.contains(&pointer.as_str()));
    all
}

/// Checks a host, then sets it up, and compares every value that it had with what was announced.
async fn check_and_set_up(name: &str, bmc: &VendorBmc, access: &Access) -> CheckReport {
    let mut announced = values(bmc);
    let earlier_changes = bmc.changes();
    let report = check(access).await.report;
    assert!(report.would_work, "{name}: {:?}", report.missing);
    assert_eq!(bmc.changes(), earlier_changes, "{name}");
    for (_, change) in report.setup.changes() {
        // A BIOS forgets the order to clear its TPM once it has done so.
        let is_order = change.becomes.as_str().is_some_and(|value| value.ends_with("Clear"));
        let place = (change.resource.clone(), change.pointer.clone());
        if is_order {
            announced.remove(&place);
        } else if !change.pointer.is_empty() {
            let before = announced.insert(place, change.becomes.clone());
            assert_eq!(before.unwrap_or_default(), change.is, "{name}: {change:?}");
        }
    }

    let redfish = client();
    redfish.set_lockdown(access, false).await.unwrap();
    redfish.enable_ipmi(access).await.unwrap();
    redfish.set_up(access, MAC).await.unwrap();
    restart(&redfish, access).await;
    if report.setup.boot_order.is_some() {
        redfish.boot_first(access, MAC).await.unwrap();
        restart(&redfish, access).await;
    }
    redfish.set_lockdown(access, true).await.unwrap();
    restart(&redfish, access).await;

    let real = values(bmc);
    announced.retain(|place, value| real.get(place) != Some(value));
    assert_eq!(announced, Values::new(), "{name}: the setup has left other values");
    report
}

#[tokio::test]
async fn what_is_announced_is_what_a_setup_then_changes() {
    for name in hosts() {
        let (bmc, access) = vendor(name).await;
        let new = check_and_set_up(name, &bmc, &access).await;
        assert!(!new.setup.bios.unwrap().is_empty(), "{name}");
        // Now the host is locked, and has the boot option that its new settings bring.
        let locked = check_and_set_up(name, &bmc, &access).await;
        assert!(locked.setup.boot_order.is_some(), "{name}: {:?}", locked.not_checked);
        assert_eq!(Some(locked.setup.unlock.is_some()), locked.has_lockdown, "{name}");
        assert!(bmc.refused().iter().all(|request| request.starts_with("GET")), "{name}: {:?}", bmc.refused());
    }
}

#[tokio::test]
async fn what_would_stop_the_controller_is_named() {
    const SYSTEM: &str = "/redfish/v1/Systems/1";
    type Damage = fn(&VendorBmc);
    let cases: [(&str, Damage, &str); 7] = [
        ("generic", |_| {}, "vendor: the BMC does not tell a vendor"),
        ("hpe", |bmc| bmc.add(&format!("{SYSTEM}/SecureBoot"), &json!({ "SecureBootEnable": true })), "Secure Boot"),
        ("lenovo", |bmc| bmc.remove(&format!("{SYSTEM}/Bios"), "/Actions"), "UEFI password"),
        ("lenovo", |bmc| bmc.remove("/redfish/v1/Managers/1", "/Oem/Lenovo/KCSEnabled"), "lockdown"),
        ("supermicro", |bmc| bmc.remove(&format!("{SYSTEM}/Bios"), "/Attributes"), "BIOS"),
        ("supermicro", |bmc| bmc.remove(SYSTEM, "/Actions/#ComputerSystem.Reset"), "power"),
        ("dell", |bmc| bmc.set_leak(true), "sensors: leak_detector ColdPlate has found a leak"),
    ];
    for (name, damage, words) in cases {
        let (bmc, access) = vendor(name).await;
        bmc.describe_parts();
        damage(&bmc);
        let report = check(&access).await.report;
        let is_named = matches!(report.missing.as_slice(), [only] if only.starts_with(words));
        assert!(is_named && !report.would_work, "{words}: {:?}", report.missing);
    }
}

#[tokio::test]
async fn a_setting_is_not_found_only_if_the_bios_has_none_of_its_spellings() {
    let (bmc, access) = vendor("supermicro").await;
    bmc.remove("/redfish/v1/Systems/1/Bios", "/Attributes/TXTSupport_0005");
    assert_eq!(check(&access).await.report.setup.not_found, ["TXTSupport"]);
}

#[tokio::test]
async fn a_wrong_password_is_tried_once_and_the_factorys_never() {
    let (bmc, access) = vendor("dell").await;
    bmc.set_login("root", "calvin");
    assert!(matches!(client().check(&access, None).await, Err(BmcError::Unauthorized { .. })));
    assert_eq!(bmc.refused().len(), 1);
    assert!(check(&Access { password: "calvin".into(), ..access }).await.report.has_factory_login);
    assert_eq!(bmc.password(), "calvin");
}

#[tokio::test]
async fn no_password_goes_to_another_key_than_the_one_shown() {
    let (bmc, access) = vendor("dell").await;
    let front = TlsFront::start(bmc.url(), false).await.unwrap();
    let redfish = client().with_key_store(Arc::new(FirstKey::default()));
    redfish.probe(front.url()).await.unwrap();
    front.change_key().unwrap();
    let error = redfish.check(&Access { url: front.url().into(), ..access }, None).await.err().unwrap();
    assert!(error.to_string().contains("its TLS key has changed"), "{error}");
    assert_eq!(bmc.requests(), 1);
}

async fn check_recorded(resources: BTreeMap<String, Value>, mac: Option<&str>) -> Checked {
    let url = RecordedBmc::start(resources).await.unwrap().url().to_owned();
    let access = Access { url, username: "root".into(), password: "not-checked".into(), ..Access::default() };
    client().check(&access, mac.map(|mac| mac.parse().unwrap())).await.unwrap()
}

/// Asserts that the recording has none of the private values, and gives its own report again.
async fn assert_recorded(name: &str, checked: Checked, private: &[String]) {
    let recording = checked.into_recording();
    let text = json!([recording.resources, recording.report]).to_string().to_lowercase();
    for value in private.iter().map(|value| value.to_lowercase()) {
        assert!(!text.contains(&value) && !text.contains(&value.replace(':', "")), "{name}: {value}");
    }
    let again = json!(check_recorded(recording.resources, recording.report["boot_mac"].as_str()).await.report);
    for (field, recorded) in recording.report.as_object().unwrap() {
        if field == "not_checked" {
            // These lines list addresses in their order, and quote errors, whose texts are not recorded.
            assert_eq!(again[field].as_array().map(Vec::len), recorded.as_array().map(Vec::len), "{name}");
        } else {
            assert_eq!(&again[field], recorded, "{name}: {field}");
        }
    }
}

#[tokio::test]
async fn a_recording_has_nothing_private_and_gives_the_same_report() {
    let card = DpuCard::numbered(7);
    for name in hosts().chain(["generic", "bluefield"]) {
        let (bmc, access) = vendor(name).await;
        if name == "bluefield" {
            bmc.describe_dpu(&card);
        } else {
            bmc.describe_host("7XK4Q93", &card.bmc_mac, std::slice::from_ref(&card));
        }
        let checked = check(&access).await;
        assert_eq!(checked.report.would_work, name != "generic", "{name}: {:?}", checked.report.missing);
        assert_eq!(bmc.changes(), [""; 0], "{name}");
        let private =
            ["7XK4Q93", "127.0.0.1", MAC.unwrap(), &card.serial, &card.base_mac, &card.bmc_mac, &access.password];
        assert_recorded(name, checked, &private.map(str::to_owned)).await;
    }
}

#[tokio::test]
#[ignore = "needs the reference fixtures"]
async fn needs_fixtures_real_machines_are_recognised_and_recorded() {
    for (name, vendor, model, dpus, faults) in [
        ("dell", "dell", "PowerEdge R750", 1, 0),
        ("dell_multi_dpu", "dell", "PowerEdge R750", 2, 1),
        ("hpe", "hpe", "ProLiant DL385 Gen10 Plus v2", 1, 1),
        ("lenovo", "lenovo", "ThinkSystem SR670 V2", 1, 0),
        ("nvidia_gb200", "grace", "GB200 NVL", 2, 3),
        ("nvidia_gh200", "grace", "P3809", 0, 0),
        ("nvidia_gbswitch", "grace", "N5110_LD", 0, 0),
    ] {
        let file = testbed::reference_fixtures().join(format!("redfish_health/{name}.json.gz"));
        let json = Command::new("gzip").arg("-dc").arg(file).output().unwrap().stdout;
        let resources: BTreeMap<String, Value> = serde_json::from_slice(&json).unwrap();
        let mut private = Vec::new();
        for resource in resources.values() {
            let own = ["/SerialNumber", "/MACAddress", "/UUID", "/IPv4Addresses/0/Address"];
            let texts = own.iter().filter_map(|pointer| resource.pointer(pointer)?.as_str());
            private.extend(texts.map(|text| text.trim().to_owned()));
        }
        private.retain(|text| text.len() > 6 && text.contains(|digit| ('1'..='9').contains(&digit)));
        private.sort();
        private.dedup();

        let checked = check_recorded(resources, None).await;
        let report = &checked.report;
        assert_eq!([&report.vendor, &report.model], [vendor, model]);
        assert_eq!(report.dpus.as_ref().map(BTreeMap::len), Some(dpus), "{name}");
        assert_eq!(report.sensors.as_ref().unwrap().faults.len(), faults, "{name}");
        // These recordings leave the BIOS out.
        assert!(!report.would_work && report.missing.iter().any(|why| why.starts_with("BIOS")), "{name}");
        assert_recorded(name, checked, &private).await;
    }
}
