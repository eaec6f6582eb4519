//! A check's verdict is what the controller would do, and its report says what stays open or cannot be seen.

use std::{collections::BTreeMap, process::Command};

use bmc::{Access, BmcClient as _, Identity, Lockdown, Redfish, VendorTables, check::CheckReport};
use serde_json::{Value, json};
use testbed::RecordedBmc;

use super::{MAC, client, restart, vendor};

type Resources = BTreeMap<String, Value>;

async fn check(redfish: &Redfish, access: &Access, mac: Option<&str>) -> CheckReport {
    redfish.check(access, mac.map(|mac| mac.parse().unwrap())).await.unwrap().report
}

fn with_tables(file: &str) -> Redfish {
    client().with_vendor_tables(VendorTables::parse(file).unwrap())
}

async fn serve(resources: Resources) -> Access {
    let url = RecordedBmc::start(resources).await.unwrap().url().to_owned();
    Access { url, username: "root".into(), password: "not-checked".into(), ..Access::default() }
}

/// Asserts that there is one line for each of these texts, in their order.
#[track_caller]
fn assert_lines(lines: &[String], texts: &[&str]) {
    let fits = lines.len() == texts.len() && lines.iter().zip(texts).all(|(line, text)| line.contains(text));
    assert!(fits, "{lines:#?} should be {texts:#?}");
}

#[track_caller]
fn assert_not_checked(report: &CheckReport, text: &str) {
    assert!(report.not_checked.iter().any(|line| line.contains(text)), "{text}: {:#?}", report.not_checked);
}

#[tokio::test]
async fn the_report_names_what_each_vendor_leaves_open() {
    const IPMI: &str = "IPMI commands to its BMC without a login";
    const NETWORK: &str = "host interface";
    for (name, never_lock, open) in [
        ("dell", false, &["`Lockdown.1.SystemLockdown` restricts"][..]),
        ("dell", true, &[IPMI, "racadm"]),
        ("hpe", false, &["(CHIF), but need a login"]),
        ("hpe", true, &[IPMI, NETWORK, "without a login (CHIF)", "USB"]),
        ("lenovo", false, &[]),
        ("lenovo-ami", false, &["`LockoutHostControl` restricts", NETWORK]),
        ("lenovo-gb300", false, &[IPMI]),
        ("ami", false, &[]),
        ("supermicro", false, &["`Privilege` restricts"]),
        ("viking", false, &[NETWORK]),
        ("grace", false, &[IPMI, NETWORK]),
    ] {
        let (_bmc, access) = vendor(name).await;
        let report = check(&client(), &Access { never_lock, ..access }, MAC).await;
        assert_lines(report.stays_open.as_ref().unwrap(), open);
        assert_not_checked(&report, "no leak detector was found");
        assert_not_checked(&report, "no GPU was found");
    }
    for (version, open) in [("iLO 5 v1.20", &[IPMI, "without a login (CHIF)"][..]), ("iLO 7 v1.14", &[])] {
        let (bmc, access) = vendor("hpe").await;
        bmc.set_property("/redfish/v1/Managers/1", "/FirmwareVersion", version);
        bmc.remove("/redfish/v1/Managers/1", "/Oem/Hpe/RequireHostAuthentication");
        assert_lines(&check(&client(), &access, MAC).await.stays_open.unwrap(), open);
    }
}

#[tokio::test]
async fn one_check_names_all_missing_parts_and_an_entry_that_keeps_the_others() {
    let (bmc, access) = vendor("ami").await;
    for name in ["KCSACP", "USB000"] {
        bmc.remove("/redfish/v1/Systems/Self/Bios", &format!("/Attributes/{name}"));
    }
    let report = check(&client(), &access, MAC).await;
    assert_lines(&report.missing, &["`KCSACP`, without which the host can send IPMI", "`USB000`, without which"]);
    for file in [report.lockdown_entry.as_deref().unwrap(), "use: [plain-ami]"] {
        let redfish = with_tables(file);
        let report = check(&redfish, &access, MAC).await;
        assert_lines(&report.missing, &[]);
        assert_lines(&report.stays_open.unwrap(), &["IPMI", "USB"]);
        redfish.set_lockdown(&access, true).await.unwrap();
        assert_eq!(redfish.settings(&access, MAC).await.unwrap().lockdown, Some(Lockdown::Enabled));
        let interface = bmc.property("/redfish/v1/Managers/Self/HostInterfaces/Self", "/InterfaceEnabled");
        assert_eq!(interface, Some(json!(false)));
    }

    let (bmc, access) = vendor("lenovo").await;
    bmc.remove("/redfish/v1/Systems/1", "/Oem/Lenovo/FrontPanelUSB");
    bmc.remove("/redfish/v1/Managers/1/EthernetInterfaces/ToHost", "");
    let report = check(&client(), &access, MAC).await;
    assert_lines(&report.missing, &["FPMode", "InterfaceEnabled"]);
    assert_lines(&check(&with_tables(&report.lockdown_entry.unwrap()), &access, MAC).await.missing, &[]);
}

#[tokio::test]
async fn the_entry_for_plain_ami_still_locks_what_a_machine_has() {
    for (name, attribute, locked) in [("ami", "KCSACP", "Deny All"), ("lenovo-gb300", "USB000", "USB000Disabled")] {
        let (bmc, access) = vendor(name).await;
        let redfish = with_tables("use: [plain-ami]");
        redfish.set_lockdown(&access, true).await.unwrap();
        restart(&redfish, &access).await;
        assert_eq!(bmc.attributes()[attribute], locked);
    }
    for (file, cause) in [("use: [plain]", "`use` takes plain-ami"), ("use: []", "needs `models` or `use`")] {
        let error = VendorTables::parse(file).unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[tokio::test]
async fn a_link_to_the_bmc_is_never_the_boot_port() {
    const PORTS: &str = "/redfish/v1/Systems/1/EthernetInterfaces";
    const OF_LINK: &str = "7e:8a:e1:00:00:77";
    let to_interface = json!({ "HostInterface": { "@odata.id": "/redfish/v1/Managers/1/HostInterfaces/1" } });
    for (id, links) in [("1", to_interface), ("VirtualEthernetInterface2", json!({}))] {
        let (bmc, access) = vendor("lenovo").await;
        let paths = [id, "NIC1"].map(|id| format!("{PORTS}/{id}"));
        bmc.add("/redfish/v1/Systems/1", &json!({ "EthernetInterfaces": { "@odata.id": PORTS } }));
        bmc.add(PORTS, &json!({ "Members": paths.each_ref().map(|path| json!({ "@odata.id": path })) }));
        bmc.add(&paths[0], &json!({ "MACAddress": OF_LINK, "LinkStatus": "LinkUp", "Links": links }));
        bmc.add(&paths[1], &json!({ "MACAddress": MAC }));
        let Ok(Identity::Host(host)) = client().identify(&access).await else { panic!("{id}") };
        assert_eq!(host.boot_port().map(|mac| mac.to_string()).as_deref(), MAC);
        assert_lines(&check(&client(), &access, Some(OF_LINK)).await.missing, &["belongs to the BMC"]);
    }
    let (_bmc, access) = vendor("hpe").await;
    assert_not_checked(&check(&client(), &access, Some("9c:63:c0:a1:b2:ff")).await, "--mac may be mistyped");
    assert!(!check(&client(), &access, MAC).await.not_checked.concat().contains("mistyped"));
}

#[tokio::test]
async fn what_the_bmc_withholds_is_no_verdict_on_the_host() {
    const SYSTEM: &str = "/redfish/v1/Systems/DGX";
    let (bmc, access) = vendor("viking").await;
    let recording = client().check(&access, None).await.unwrap().into_recording();
    let with = |name: &str, status: u16, power: &str| {
        let mut resources = recording.resources.clone();
        let system = resources.get_mut(SYSTEM).unwrap();
        system[name] = json!({ "@odata.id": format!("{SYSTEM}/{name}") });
        system["PowerState"] = power.into();
        resources.insert(format!("{SYSTEM}/{name}"), status.into());
        serve(resources)
    };
    assert_eq!(bmc.changes(), [""; 0]);

    let unlicensed = check(&client(), &with("Storage", 403, "On").await, None).await;
    assert_lines(&unlicensed.missing, &[]);
    assert_not_checked(&unlicensed, "can be rented, and has the alert SensorsUnread");
    let off = check(&client(), &with("PCIeDevices", 503, "Off").await, None).await;
    assert_lines(&off.missing, &["turn the host on, and check again"]);
    assert!(off.needs_power_on && !off.would_work);
    let on = check(&client(), &with("PCIeDevices", 503, "On").await, None).await;
    assert_lines(&on.missing, &["identity"]);
}

#[tokio::test]
async fn the_report_says_how_a_hosts_firmware_reaches_its_bmc() {
    const MANAGER: &str = "/redfish/v1/Managers/BMC_0";
    for (addresses, makes_accounts) in [(json!([]), true), (json!([{ "Address": "10.0.1.1" }]), false)] {
        let (bmc, access) = vendor("grace").await;
        let logins = json!({ "CredentialBootstrapping": { "EnableAfterReset": makes_accounts } });
        let interface = json!({ "IPv4StaticAddresses": addresses });
        for (collection, id, body) in [("HostInterfaces", "1", logins), ("EthernetInterfaces", "hostusb0", interface)] {
            let path = format!("{MANAGER}/{collection}/{id}");
            bmc.add(&format!("{MANAGER}/{collection}"), &json!({ "Members": [{ "@odata.id": path }] }));
            bmc.add(&path, &body);
        }
        let report = check(&client(), &access, None).await;
        assert_eq!(report.makes_firmware_accounts, Some(makes_accounts));
        assert_eq!(report.not_checked.iter().any(|line| line.contains("hostusb0")), addresses == json!([]));
    }
}

#[tokio::test]
async fn the_entry_that_a_check_names_finds_a_supermicros_gpus() {
    const DEVICES: &str = "/redfish/v1/Chassis/1/PCIeDevices";
    let (bmc, access) = vendor("supermicro").await;
    let paths = ["GPU1", "GPU2", "NIC9"].map(|id| format!("{DEVICES}/{id}"));
    bmc.add(DEVICES, &json!({ "Members": paths.clone().map(|path| json!({ "@odata.id": path })) }));
    paths.iter().for_each(|path| bmc.add(path, &json!({ "Status": { "Health": "OK" } })));
    assert_not_checked(&check(&client(), &access, None).await, "`use: [supermicro-gpus]`");
    assert_eq!(check(&with_tables("use: [supermicro-gpus]"), &access, None).await.sensors.unwrap().gpus, 2);
}

#[tokio::test]
async fn a_bios_is_unknown_only_if_it_shows_attributes() {
    for (attributes, words) in
        [(json!({ "EGM": true }), "not one that the vendor tables know"), (json!({}), "not ready")]
    {
        let (bmc, access) = vendor("supermicro-gb300").await;
        bmc.set_property("/redfish/v1/Systems/System_0/Bios", "/Attributes", attributes);
        assert_lines(&check(&client(), &access, None).await.missing, &[words]);
    }
}

async fn whole_recording(name: &str) -> Access {
    let file = testbed::reference_fixtures().join(format!("redfish_whole/{name}.json.gz"));
    let json = Command::new("gzip").arg("-dc").arg(file).output().unwrap().stdout;
    let mut resources: Resources = serde_json::from_slice(&json).unwrap();
    // An iLO ignores the case of a path, and links to its BIOS in lower case.
    for (path, resource) in resources.clone() {
        if path.contains("/bios") {
            resources.entry(path.to_lowercase()).or_insert(resource);
        }
    }
    serve(resources).await
}

#[tokio::test]
#[ignore = "needs the reference fixtures"]
async fn needs_fixtures_whole_recordings_get_their_verdicts() {
    let hpe = check(&client(), &whole_recording("hpe_dl380a").await, None).await;
    assert_lines(&hpe.missing, &[]);
    assert!(
        hpe.setup.lockdown.unwrap().iter().any(|it| it.name() == "RequireHostAuthentication" && it.becomes == true)
    );
    assert_eq!(hpe.sensors.unwrap().gpus, 2);

    let access = whole_recording("gigabyte_h262").await;
    let gigabyte = check(&client(), &access, None).await;
    assert_lines(&gigabyte.missing, &["KCSACP", "USB000"]);
    let accepted = check(&with_tables(&gigabyte.lockdown_entry.unwrap()), &access, Some("b4:2e:99:ba:de:15")).await;
    assert_lines(&accepted.missing, &[]);
    assert!(accepted.setup.lockdown.unwrap().iter().any(|change| change.name() == "InterfaceEnabled"));

    let lenovo = check(&client(), &whole_recording("lenovo_sr670").await, None).await;
    assert_eq!(lenovo.boot_mac, None);
    assert_not_checked(&lenovo, "give it with --mac; the BMC lists 08:c0:eb:53:c9:f0");

    let dell = check(&client(), &whole_recording("dell_locked").await, None).await;
    assert_lines(&dell.missing, &[]);
    assert_not_checked(&dell, "UefiVariableAccess is Controlled");

    let gb300 = check(&client(), &whole_recording("supermicro_gb300").await, None).await;
    assert_lines(&gb300.missing, &["not one that the vendor tables know", "no way to boot over HTTP"]);
    assert_lines(&gb300.stays_open.unwrap(), &["IPMI", "CredentialBootstrapping"]);
}
