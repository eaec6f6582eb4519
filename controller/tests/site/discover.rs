//! Discovery against simulated BMCs: pairing, the reasons for what is left over, and the limits of logins.

use std::sync::Arc;

use app::{
    explore::{Explorer, Lease, dpu_id, host_id},
    ops::{Caller, Role},
};
use controller::{Redfish, RedfishSettings, Site, store::Store};
use fleet::HostRecord;
use proto::site::{BmcSpec, DiscoverHostsRequest, DiscoveryReport, DpuSpec, HostSpec};
use serde_json::json;
use testbed::{BMC_PASSWORD, BMC_USER, DpuCard, VendorBmc, marked_password};

use crate::support::{Database, rule_settings, shipped_pack, site_network};

on_each_database!(
    hosts_of_every_vendor_are_paired_with_their_dpus,
    a_wrong_password_is_tried_once_even_after_a_restart
);

const DPU_OEM: &str = "/redfish/v1/Systems/Bluefield/Oem/Nvidia";

fn operator() -> Caller {
    Caller::new(Role::Operator, None)
}

fn bmc_mac(number: u16) -> String {
    format!("02:00:5e:00:01:{number:02x}")
}

/// The BMC of the host with serial `SN` and this number.
pub(crate) async fn host_bmc(vendor: &str, number: u16, dpus: &[u16]) -> VendorBmc {
    let bmc = VendorBmc::start(vendor).await.unwrap();
    let cards: Vec<_> = dpus.iter().copied().map(DpuCard::numbered).collect();
    bmc.describe_host(&format!("SN{number}"), &bmc_mac(number), &cards);
    bmc
}

pub(crate) async fn dpu_bmc(number: u16) -> VendorBmc {
    let bmc = VendorBmc::start("bluefield").await.unwrap();
    bmc.describe_dpu(&DpuCard::numbered(number));
    bmc.set_login("root", "0penBmc");
    bmc
}

/// A row of a sheet for [`host_bmc`].
fn row(number: u16, url: &str, password: &str) -> HostSpec {
    let bmc = BmcSpec { url: url.into(), username: BMC_USER.into(), password: password.into(), ..BmcSpec::default() };
    HostSpec { serial: format!("sn{number}"), bmc: Some(bmc), ..HostSpec::default() }
}

fn failed_logins(bmc: &VendorBmc) -> usize {
    bmc.refused().iter().filter(|refusal| refusal.contains("no valid session")).count()
}

/// A site without a reconciler, so that only discovery calls BMCs.
struct Delivery {
    site: Site,
    explorer: Explorer,
}

impl Delivery {
    async fn open(database: &Database) -> Self {
        let (store, rules) = (Store::open(&database.url).await.unwrap(), rules::load_pack(&shipped_pack()).unwrap());
        Self::of(Site::resume(store, Some(site_network()), rule_settings(), Arc::new(rules)))
    }

    /// With nothing in memory of earlier runs.
    fn of(site: Site) -> Self {
        Self { explorer: Explorer::new(&site, Redfish::new(&RedfishSettings::default()).unwrap()), site }
    }

    /// Numbers of added, changed and unchanged hosts.
    async fn list(&self, rows: &[HostSpec]) -> [u32; 3] {
        let counts = self.site.operations().add_hosts(&operator(), rows).await.unwrap();
        [counts.added, counts.changed, counts.unchanged]
    }

    async fn discover(&self, bmcs: &[&VendorBmc]) -> DiscoveryReport {
        let targets = bmcs.iter().map(|bmc| bmc.url().to_owned()).collect();
        let request = DiscoverHostsRequest { targets, ..Default::default() };
        self.explorer.discover(&operator(), &request, &|_: &str, _: usize, _: usize| {}).await.unwrap()
    }

    async fn host(&self, name: &str) -> HostRecord {
        self.site.operations().host_record(name).await.unwrap()
    }
}

#[track_caller]
fn assert_expected(report: &DiscoveryReport, name: &str, words: &str) {
    let host = report.expected.iter().find(|host| host.name == name);
    assert!(host.is_some_and(|host| host.reason.contains(words)), "{name}: {words}: {report:#?}");
}

#[track_caller]
fn assert_left_over(report: &DiscoveryReport, bmc: &VendorBmc, words: &str) {
    let found = report.left_over.iter().find(|left| left.url == bmc.url());
    assert!(found.is_some_and(|left| left.reason.contains(words)), "{}: {words}: {report:#?}", bmc.url());
}

async fn hosts_of_every_vendor_are_paired_with_their_dpus(database: &Database) {
    let site = Delivery::open(database).await;
    let (mut bmcs, mut rows) = (Vec::new(), Vec::new());
    for (number, vendor) in (1..).zip(VendorBmc::VENDORS) {
        // The DPU in the first slot has the higher serial.
        bmcs.extend([
            host_bmc(vendor, number, &[100 + number, number]).await,
            dpu_bmc(100 + number).await,
            dpu_bmc(number).await,
        ]);
        rows.push(row(number, "", BMC_PASSWORD));
    }
    assert_eq!(site.list(&rows).await, [8, 0, 0]);
    let report = site.discover(&Vec::from_iter(&bmcs)).await;
    assert_eq!((report.added.len(), report.left_over.len(), report.expected.len()), (8, 0, 0), "{report:#?}");
    for (number, [own, first, second]) in (1..).zip(bmcs.as_chunks::<3>().0) {
        let HostRecord { host, dpus, .. } = site.host(&format!("sn{number}")).await;
        let (serial, cards) = (format!("SN{number}"), [100 + number, number].map(DpuCard::numbered));
        assert_eq!((host.serial(), &host.id), (Some(serial.as_str()), &host_id(&serial).unwrap()));
        assert_eq!([&*host.mac, &host.bmc.url, &host.bmc.mac], [&*cards[0].base_mac, own.url(), &bmc_mac(number)]);
        assert_eq!(dpus.len(), 2);
        for ((dpu, card), bmc) in dpus.iter().zip(&cards).zip([first, second]) {
            assert_eq!(dpu.id, dpu_id(&card.serial).unwrap());
            assert_eq!([&*dpu.oob_mac, &dpu.bmc.mac, &dpu.bmc.url], [&*card.oob_mac, &card.bmc_mac, bmc.url()]);
            assert_eq!(dpu.bmc.password, "0penBmc");
        }
    }
    assert!(bmcs.iter().all(|bmc| failed_logins(bmc) == 0 && bmc.changes().is_empty()));

    let requests: usize = bmcs.iter().map(VendorBmc::requests).sum();
    assert_eq!(site.discover(&Vec::from_iter(&bmcs)).await.known, 24);
    assert_eq!(bmcs.iter().map(VendorBmc::requests).sum::<usize>(), requests, "the site's own BMCs are left alone");
    rows[0].rack = "r7".into();
    assert_eq!(site.list(&rows).await, [0, 1, 7], "the sheet can be read again");
    let changed = site.host("sn1").await;
    assert_eq!((changed.host.rack.as_deref(), changed.dpus.len()), (Some("r7"), 2));
}

async fn a_wrong_password_is_tried_once_even_after_a_restart(database: &Database) {
    let mut site = Delivery::open(database).await;
    let (host, dpu) = (host_bmc("dell", 1, &[1]).await, dpu_bmc(1).await);
    site.list(&[row(1, host.url(), &marked_password("wrong"))]).await;
    for _ in 0..3 {
        assert_expected(&site.discover(&[&dpu]).await, "sn1", "it has refused the credentials");
        site.explorer.discover_listed().await.unwrap();
        site = Delivery::of(site.site);
    }
    assert_eq!(failed_logins(&host), 1);
    assert_eq!(site.list(&[row(1, host.url(), BMC_PASSWORD)]).await, [0, 1, 0]);
    assert_eq!(site.discover(&[&dpu]).await.added.len(), 1, "a corrected password is tried at once");
}

#[tokio::test]
async fn no_sequence_of_wrong_sheets_makes_a_third_failure() {
    let database = Database::sqlite();
    let (site, host) = (Delivery::open(&database).await, host_bmc("supermicro", 1, &[]).await);
    for attempt in 0..4 {
        site.list(&[row(1, host.url(), &marked_password(&attempt.to_string()))]).await;
        site.discover(&[]).await;
        site.site.operations().remove_expected_host(&operator(), "SN1").await.unwrap();
    }
    assert_eq!(failed_logins(&host), 2);
}

#[tokio::test]
async fn a_password_is_not_sprayed_over_other_bmcs() {
    let database = Database::sqlite();
    let site = Delivery::open(&database).await;
    let mut others = Vec::new();
    for number in 10..22 {
        others.push(host_bmc("supermicro", number, &[]).await);
    }
    let (dell, dpu) = (host_bmc("dell", 30, &[]).await, dpu_bmc(1).await);
    let all: Vec<_> = others.iter().chain([&dell, &dpu]).collect();
    site.list(&[row(1, "", &marked_password("own"))]).await;
    site.discover(&all).await;
    let report = site.discover(&all).await;
    assert_eq!((others.iter().map(failed_logins).sum::<usize>(), report.left_over.len()), (8, 14), "{report:#?}");
    assert_eq!((dell.requests(), dpu.requests()), (2, 2), "only their service roots are read");
    assert_left_over(&report, &dell, "it belongs to no expected host");
    assert_expected(&report, "sn1", "its BMC was not identified at the 14 addresses");
}

#[tokio::test]
async fn leases_are_enough_for_a_sheet_with_macs_and_individual_passwords() {
    let database = Database::sqlite();
    let site = Delivery::open(&database).await;
    let (mut rows, mut leases, mut bmcs) = (Vec::new(), Vec::new(), Vec::new());
    for number in 1..=4 {
        let (host, dpu) = (host_bmc("hpe", number, &[number]).await, dpu_bmc(number).await);
        let password = marked_password(&number.to_string());
        host.set_login(BMC_USER, &password);
        let bmc = BmcSpec { mac: bmc_mac(number), password, ..BmcSpec::default() };
        rows.extend((number < 4).then(|| HostSpec { bmc: Some(bmc), ..HostSpec::default() }));
        for (mac, bmc) in [(bmc_mac(number), host), (DpuCard::numbered(number).bmc_mac, dpu)] {
            leases.push(Lease { mac: mac.parse().unwrap(), url: bmc.url().to_owned() });
            bmcs.push(bmc);
        }
    }
    site.list(&rows).await;
    site.explorer.set_leases(leases);
    let report = site.explorer.discover_listed().await.unwrap();
    assert_eq!(report.added.len(), 3, "{report:#?}");
    assert_eq!(site.host("host-02005e000102").await.host.serial(), Some("SN2"));
    assert!(bmcs.iter().all(|bmc| failed_logins(bmc) == 0));
    assert_left_over(&report, &bmcs[6], "it belongs to no expected host");
    assert_left_over(&report, &bmcs[7], "in none of the expected hosts");
    assert_eq!(site.list(&rows).await, [0, 0, 3]);
}

#[tokio::test]
async fn a_host_is_not_added_unless_all_of_it_is_found_as_listed() {
    let database = Database::sqlite();
    let site = Delivery::open(&database).await;
    let (mut hosts, mut dpus) = (Vec::new(), Vec::new());
    for (number, cards) in (1..).zip([&[1_u16, 11][..], &[], &[3], &[4], &[5], &[6], &[7], &[8, 9], &[]]) {
        hosts.push(host_bmc("lenovo", number, cards).await);
    }
    for number in 1..=10 {
        dpus.push(dpu_bmc(number).await);
    }
    let mut rows: Vec<_> = (1..).zip(&hosts).map(|(number, bmc)| row(number, bmc.url(), BMC_PASSWORD)).collect();
    dpus[2].set_property(DPU_OEM, "/Mode", "NicMode");
    dpus[3].remove(DPU_OEM, "/Mode");
    dpus[4].remove(DPU_OEM, "/BaseMAC");
    rows[5].serial = "SN66".into();
    rows[6].bmc.as_mut().unwrap().mac = bmc_mac(77);
    dpus[7].set_property(DPU_OEM, "/Mode", "NicMode");
    rows[8].dpus = vec![DpuSpec { serial: DpuCard::numbered(10).serial, ..DpuSpec::default() }];
    site.list(&rows).await;
    let report = site.discover(&Vec::from_iter(&dpus)).await;
    for (name, words) in [
        ("sn1", "the BMC of its DPU MT2400X00011 is not found"),
        ("sn2", "its BMC reports no DPU"),
        ("sn3", "all its BlueFields are in NIC mode"),
        ("sn4", "its DPU MT2400X00004 reports no mode"),
        ("sn5", "its DPU MT2400X00005 reports no base MAC"),
        ("sn66", "reports serial SN6, not SN66"),
        ("sn7", "has MAC address 02:00:5e:00:01:07, not 02:00:5e:00:01:4d"),
    ] {
        assert_expected(&report, name, words);
    }
    let added: Vec<_> = report.added.iter().map(|host| (&*host.name, host.dpus.len(), &*host.dpus[0].serial)).collect();
    assert_eq!(added, [("sn8", 1, "MT2400X00009"), ("sn9", 1, "MT2400X00010")]);
    assert_eq!(report.left_over.len(), hosts.len() + dpus.len() - 4);
    assert_left_over(&report, &dpus[0], "sn1 is not added");
    assert_left_over(&report, &dpus[7], "it is in NIC mode, in host sn8");
}

#[tokio::test]
async fn old_firmware_is_read_where_it_has_its_values() {
    let database = Database::sqlite();
    let site = Delivery::open(&database).await;
    let (host, dpu) = (host_bmc("generic", 1, &[]).await, dpu_bmc(1).await);
    let (system, link) = ("/redfish/v1/Systems/Bluefield", |path: &str| json!({ "@odata.id": path }));
    let adapters = "/redfish/v1/Chassis/1/NetworkAdapters";
    host.add("/redfish/v1/Chassis", &json!({ "Members": [link("/redfish/v1/Chassis/1")] }));
    host.add("/redfish/v1/Chassis/1", &json!({ "NetworkAdapters": link(adapters) }));
    host.add(adapters, &json!({ "Members": [link(&format!("{adapters}/1"))] }));
    host.add(&format!("{adapters}/1"), &json!({ "PartNumber": "MBF2H5", "SerialNumber": " mt2242xz00nx" }));
    dpu.remove(DPU_OEM, "");
    dpu.remove(system, "/SerialNumber");
    dpu.remove(system, "/EthernetInterfaces");
    dpu.add("/redfish/v1/Chassis/Card1", &json!({ "SerialNumber": "MT2242XZ00NX   " }));
    dpu.add("/redfish/v1/UpdateService/FirmwareInventory/DPU_SYS_IMAGE", &json!({ "Version": "02bf:0003:0011:2233" }));
    dpu.add(&format!("{system}/Bios"), &json!({ "Attributes": { "NicMode": "DpuMode" } }));
    let option = json!({ "DisplayName": "NET-OOB-IPV4", "UefiDevicePath": "MAC(02BF00112244,0x1)/IPv4(0.0.0.0)" });
    dpu.add(&format!("{system}/BootOptions/Boot0000"), &option);
    site.list(&[row(1, host.url(), BMC_PASSWORD)]).await;
    let report = site.discover(&[&dpu]).await;
    assert_eq!(report.added.len(), 1, "{report:#?}");
    let HostRecord { host, dpus, .. } = site.host("sn1").await;
    assert_eq!([&*host.mac, &dpus[0].oob_mac], ["02:bf:00:11:22:33", "02:bf:00:11:22:44"]);
    assert_eq!(dpus[0].id.as_str(), "fm100dsbiu5ckus880v8407u0mkcensa39cule26im5gnpvmuufckacguc0");
}

#[tokio::test]
async fn a_dpu_that_demands_a_new_password_gets_the_listed_one() {
    let database = Database::sqlite();
    let site = Delivery::open(&database).await;
    let (host, dpu) = (host_bmc("dell", 1, &[1]).await, dpu_bmc(1).await);
    dpu.set_faults(|faults| faults.wants_password = true);
    let mut listed = row(1, host.url(), BMC_PASSWORD);
    site.list(std::slice::from_ref(&listed)).await;
    assert_expected(&site.discover(&[&dpu]).await, "sn1", "until its password is changed");
    listed.dpu_bmc = Some(BmcSpec { password: marked_password("dpus"), ..BmcSpec::default() });
    site.list(&[listed]).await;
    let report = site.discover(&[&dpu]).await;
    assert_eq!(report.added.len(), 1, "{report:#?}");
    assert_eq!(
        [dpu.password(), site.host("sn1").await.dpus[0].bmc.password.clone()],
        [(); 2].map(|()| marked_password("dpus"))
    );
}

#[tokio::test]
async fn a_redirect_to_another_address_is_not_followed() {
    let database = Database::sqlite();
    let (site, other) = (Delivery::open(&database).await, host_bmc("dell", 1, &[]).await);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (url, target) = (format!("http://{}", listener.local_addr().unwrap()), format!("{}/redfish/v1/", other.url()));
    let redirect =
        axum::Router::new().fallback(move || std::future::ready(axum::response::Redirect::temporary(&target)));
    tokio::spawn(async move { axum::serve(listener, redirect).await });
    site.list(&[row(1, &url, BMC_PASSWORD)]).await;
    assert_expected(&site.discover(&[]).await, "sn1", "leads away from the BMC");
    assert_eq!(other.requests(), 0);
}

#[tokio::test]
async fn a_default_login_of_another_user_does_not_replace_the_one_that_a_dpu_accepts() {
    let database = Database::sqlite();
    let site = Delivery::open(&database).await;
    let (host, dpu) = (host_bmc("supermicro", 1, &[1]).await, dpu_bmc(1).await);
    host.set_login("ADMIN", BMC_PASSWORD);
    let text = format!("bmc: {{username: ADMIN, password: {BMC_PASSWORD}}}\nhosts: [{{serial: SN1}}]");
    let entries = controller::SiteFile::parse("site.yaml", &text).unwrap().hosts;
    site.list(&entries).await;
    assert_eq!(site.discover(&[&host, &dpu]).await.added.len(), 1);
    assert_eq!(site.list(&entries).await, [0, 0, 1]);
    assert_eq!(site.host("sn1").await.dpus[0].bmc.username, "root");
}

#[tokio::test]
async fn the_bmc_of_a_known_host_at_a_listed_address_keeps_its_password() {
    let database = Database::sqlite();
    let site = Delivery::open(&database).await;
    let bmc = host_bmc("dell", 1, &[]).await;
    bmc.set_login("root", "calvin");
    bmc.set_faults(|faults| faults.wants_password = true);
    let machine_id = Some((&host_id("SN1").unwrap()).into());
    let known = HostSpec { name: "known".into(), machine_id, ..row(1, "http://127.0.0.1:1", BMC_PASSWORD) };
    site.list(&[known]).await;
    let listed = row(2, bmc.url(), BMC_PASSWORD);
    let mut with_default = listed.clone();
    with_default.bmc.as_mut().unwrap().password = "calvin".into();
    // The factory's password is known to work, so that it does not wait for a refusal of the listed one.
    site.list(&[with_default]).await;
    site.discover(&[&bmc]).await;
    site.list(&[listed]).await;
    assert_expected(&site.discover(&[&bmc]).await, "sn2", "shows the serial or MAC address of host known");
    assert_eq!(bmc.password(), "calvin");
}

#[tokio::test]
async fn supernics_are_left_out_of_a_host_only_where_that_is_declared() {
    let database = Database::sqlite();
    let mut site = Delivery::open(&database).await;
    let (mut bmcs, mut rows) = (Vec::new(), Vec::new());
    for (number, instance_type) in [(1, "hgx"), (2, ""), (3, "strict"), (4, "")] {
        let host = host_bmc("supermicro", number, &[number, 10 + number, 20 + number]).await;
        for slot in (if number == 4 { 1 } else { 2 })..=3 {
            let path = format!("/redfish/v1/Chassis/Riser/PCIeDevices/Slot{slot}");
            host.set_property(&path, "/PartNumber", "900-9D3D4-00EN-HA0   ");
        }
        rows.push(HostSpec { instance_type: instance_type.into(), ..row(number, host.url(), BMC_PASSWORD) });
        bmcs.extend([host, dpu_bmc(number).await]);
    }
    bmcs.push(dpu_bmc(12).await);
    site.list(&rows).await;
    let mut discover = async |settings: &str| {
        let config = fleet::Config::parse("c", &format!("[discovery]\n{settings}")).unwrap();
        site.explorer = site.explorer.clone().with_settings(config.discovery);
        site.discover(&Vec::from_iter(&bmcs)).await
    };
    let added = |report: &DiscoveryReport| -> Vec<String> {
        report.added.iter().flat_map(|host| &host.dpus).map(|dpu| dpu.serial.clone()).collect()
    };

    let report = discover("").await;
    assert_expected(&report, "sn1", "the BMC of its SuperNIC MT2400X00011, MT2400X00021 is not found");
    assert_expected(&report, "sn1", "`discovery.unmanaged_cards = [\"900-9D3D4-00EN-HA0\"]`");
    assert_eq!(added(&discover("unmanaged_cards_by_type.hgx = ['900-9d3d4']").await), ["MT2400X00001"]);
    let report = discover("unmanaged_cards = ['900-9D3D4']\nunmanaged_cards_by_type.strict = []").await;
    assert_eq!(added(&report), ["MT2400X00002"]);
    assert_left_over(&report, &bmcs[8], "it is declared as not managed, in host sn2");
    assert_expected(&report, "sn3", "the BMC of its SuperNIC");
    assert_expected(&report, "sn4", "all its BlueFields are declared as not managed");

    rows[3].dpus = vec![DpuSpec { serial: DpuCard::numbered(4).serial, ..DpuSpec::default() }];
    site.list(&rows[3..]).await;
    assert_eq!(added(&site.discover(&Vec::from_iter(&bmcs)).await), ["MT2400X00004"], "a listed card is managed");
}

#[tokio::test]
async fn a_host_without_dpus_boots_from_its_first_port_with_a_link() {
    let database = Database::sqlite();
    let mut site = Delivery::open(&database).await;
    let mut settings = fleet::config::Discovery::default();
    settings.boots_without_dpus = true;
    site.explorer = site.explorer.clone().with_settings(settings);
    let (bmc, ports) = (host_bmc("hpe", 1, &[]).await, ["02:00:00:00:0a:01", "02:00:00:00:0a:02"]);
    site.list(&[HostSpec { without_dpus: true, ..row(1, bmc.url(), BMC_PASSWORD) }]).await;
    assert_expected(&site.discover(&[&bmc]).await, "sn1", "its BMC lists no network port");
    ports.iter().for_each(|mac| bmc.describe_port(mac, false));
    assert_expected(&site.discover(&[&bmc]).await, "sn1", &format!("boot port ({})", ports.join(", ")));
    bmc.describe_port(ports[1], true);
    site.discover(&[&bmc]).await;
    assert_eq!(site.host("sn1").await.host.mac, ports[1]);
}
