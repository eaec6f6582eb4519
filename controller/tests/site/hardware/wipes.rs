//! The controller judges each cleaning by the disks that it knows, and keeps the records.

use proto::{
    forge::{
        self,
        forge_agent_control_response::{Action, LegacyAction},
        forge_server::Forge as _,
    },
    hardware::{DiskWipe, ImageStatus, RefusedMethod, WipeProgress},
    site::{self, site_server::Site as _},
};
use tonic::{Code, Request, Status};

use super::{asking, cleaning, inventory, wiped};
use crate::support::{Database, ManagedSite, TENANT, allocation, eventually, host, interface, settings};

const CLEANING: &str = "WaitingForCleanup/HostCleanup";

on_each_database!(
    records_name_the_tenant_and_outlive_the_host,
    a_wipes_progress_shows_with_its_order_and_the_log_is_bounded
);

async fn report(site: &ManagedSite, disks: &[&str]) -> Result<(), Status> {
    site.forge.discover_machine(Request::new(inventory(1, disks, 8))).await.map(drop)
}

async fn is_told_to_clean(site: &ManagedSite) -> bool {
    let answer = site.forge.forge_agent_control(Request::new(asking(1))).await.unwrap();
    answer.get_ref().legacy_action() == LegacyAction::Reset
}

/// Has the first host cleaned. Returns why that has failed; empty if it has not.
async fn clean(site: &ManagedSite, disks: Option<Vec<DiskWipe>>) -> String {
    site.put_in_state(&host(1), CLEANING).await;
    site.evaluate(settings()).await;
    let order = site.offered("scout.clean", "host-1").await;
    assert!(is_told_to_clean(site).await);
    site.forge.cleanup_machine_completed(Request::new(cleaning(disks))).await.unwrap();
    let order = site.order(&order).await;
    assert_eq!(order.status == "done", order.reason.is_empty(), "{order:?}");
    order.reason
}

async fn records(site: &ManagedSite, request: site::ListWipesRequest) -> site::Wipes {
    site.operators.list_wipes(Request::new(request)).await.unwrap().into_inner()
}

fn of_first_host() -> site::ListWipesRequest {
    site::ListWipesRequest { host: "host-1".into(), ..Default::default() }
}

async fn forget(site: &ManagedSite, disk: &str) -> Result<(), Status> {
    let request = site::ForgetDiskRequest { host: "host-1".into(), disk: disk.into() };
    site.operators.forget_disk(Request::new(request)).await.map(drop)
}

#[tokio::test]
async fn a_disk_that_has_lost_capacity_withholds_its_host_until_a_wipe_finds_it_whole_or_an_operator_accepts() {
    let site = ManagedSite::start(1, "Ready").await;
    let sized = |size_bytes| {
        let disk = Some(proto::hardware::Disk { size_bytes, ..super::disk("A") });
        Some(vec![DiskWipe { disk, unknown: vec!["whether it hides capacity (no answer)".into()], ..wiped("A") }])
    };
    let lost = async || {
        let alerts = site.explain(1).await.alerts;
        String::from_iter(alerts.into_iter().filter(|alert| alert.probe == "PartMissing").map(|alert| alert.message))
    };
    report(&site, &["A"]).await.unwrap();
    for (bytes, is_lost) in [(3_810_000_000_000, false), (960_000_000_000, true), (3_840_000_000_000, false)] {
        assert_eq!(clean(&site, sized(bytes)).await, "");
        // An inventory also counts the capacity outside the namespaces.
        report(&site, &["A"]).await.unwrap();
        assert_eq!(lost().await.contains("capacity of disk A (960 GB of 3841 GB left)"), is_lost);
        let record = records(&site, of_first_host()).await.wipes.remove(0);
        assert_eq!(
            (record.size_bytes, record.detail.as_str()),
            (bytes, "not known: whether it hides capacity (no answer)")
        );
    }

    clean(&site, sized(960_000_000_000)).await;
    let request = site::AcceptPartsRequest { host: "host-1".into(), missing: true, ..Default::default() };
    site.operators.accept_parts(Request::new(request)).await.unwrap();
    report(&site, &["A"]).await.unwrap();
    clean(&site, sized(960_000_000_000)).await;
    assert_eq!(lost().await, "");
    let overwritten = DiskWipe { method: "overwrite".into(), ..sized(960_000_000_000).unwrap().remove(0) };
    assert_eq!(clean(&site, Some(vec![overwritten])).await, "");
    let detail = records(&site, of_first_host()).await.wipes.remove(0).detail;
    assert!(detail.ends_with("the rest of its 3841 GB, which the site has exempted"), "{detail}");
}

#[tokio::test]
async fn an_overwrite_of_a_part_of_a_disk_is_no_wipe() {
    let site = ManagedSite::start(1, "Ready").await;
    report(&site, &["A"]).await.unwrap();
    for (size_bytes, share) in [(960_000_000_000, "960 GB"), (0, "nothing")] {
        let disk = Some(proto::hardware::Disk { size_bytes, ..super::disk("A") });
        let reason = clean(&site, Some(vec![DiskWipe { disk, method: "overwrite".into(), ..wiped("A") }])).await;
        assert_eq!(reason, format!("disk A was not wiped: `overwrite` has reached only {share} of 3841 GB"));
    }
}

#[tokio::test]
async fn capacity_that_comes_back_to_a_free_host_is_wiped() {
    for (is_namespace, is_accepted) in [(false, false), (false, true), (true, false), (true, true)] {
        let site = ManagedSite::start(1, "Ready").await;
        report(&site, &["A"]).await.unwrap();
        let mut small = inventory(1, &["A"], 8);
        let Some(forge::machine_discovery_info::DiscoveryData::Info(info)) = &mut small.discovery_data else {
            unreachable!()
        };
        let disk = &mut info.inventory.as_mut().unwrap().disks[0];
        if is_namespace {
            disk.unallocated_bytes = disk.size_bytes / 2;
        } else {
            disk.size_bytes /= 4;
        }
        site.forge.discover_machine(Request::new(small)).await.unwrap();
        if is_accepted {
            let request = site::AcceptPartsRequest { host: "host-1".into(), missing: true, ..Default::default() };
            let accepted = site.operators.accept_parts(Request::new(request)).await;
            assert!(accepted.is_ok() || is_namespace, "only a wipe finds a namespace too small");
        }
        assert_eq!(site.record(1).await.is_cleaning_due(), is_namespace, "a wipe may make a namespace whole");
        site.write(async |tx| tx.remove_finding(&host(1), fleet::CLEANING_DUE.id()).await.unwrap()).await;
        report(&site, &["A"]).await.unwrap();
        assert!(site.record(1).await.is_cleaning_due(), "{is_namespace} {is_accepted}");
    }
}

#[tokio::test]
async fn a_cleaning_has_to_account_for_every_disk() {
    let failed = DiskWipe { error: "sanitize failed\0".into(), ..wiped("B") };
    let unverified = DiskWipe { verified_samples: 0, ..wiped("B") };
    let untouched = DiskWipe { method: String::new(), ..wiped("B") };
    let two = Some(&["A", "B"][..]);
    for (known, reported, reason) in [
        (two, Some(vec![wiped("B"), wiped(" A \0")]), ""),
        (two, Some(vec![wiped("A"), wiped("B"), wiped("C")]), ""),
        (two, Some(vec![wiped("A"), failed]), "disk B was not wiped: sanitize failed"),
        (two, Some(vec![wiped("A"), unverified]), "disk B was not wiped: no sample was read back"),
        (two, Some(vec![wiped("A"), untouched]), "disk B was not wiped: the report names no method"),
        (two, Some(vec![wiped("A"), wiped("A")]), "disk B is missing"),
        (two, Some(vec![]), "disk A is missing; disk B is missing"),
        (Some(&["A"][..]), None, "the report says nothing of disk A"),
        (Some(&["", ""][..]), Some(vec![wiped("")]), "disk without a serial (model `PM9A3`) is missing"),
        (Some(&[][..]), Some(vec![]), ""),
        (None, Some(vec![]), "no disk was found, and no inventory says that the host has none"),
        (None, None, ""),
    ] {
        let site = ManagedSite::start(1, "Ready").await;
        if let Some(known) = known {
            report(&site, known).await.unwrap();
        }
        assert_eq!(clean(&site, reported).await, reason, "{known:?}");
        let is_due = site.record(1).await.finding(&host(1), rules::Host::cleaning_due).is_some();
        assert_eq!(is_due, !reason.is_empty(), "{reason}");
    }
}

#[tokio::test]
async fn a_replaced_disk_fails_the_cleaning_until_an_operator_forgets_it() {
    let site = ManagedSite::start(1, CLEANING).await;
    for disks in [["A", "B"], ["A", "C"], ["A", "C"]] {
        report(&site, &disks).await.unwrap();
    }
    let running = site.reconcile(settings());
    let wipe = async || {
        eventually("the order to clean", async || is_told_to_clean(&site).await).await;
        let report = cleaning(Some(vec![wiped("A"), wiped("C")]));
        site.forge.cleanup_machine_completed(Request::new(report)).await.unwrap();
    };
    wipe().await;
    site.until_state(1, "Failed").await;
    wipe().await;
    let reason = "An operator is needed: repair the disk, or use `host forget-disk` or `wipe.known_limits`, then `retry`; the last cleaning failed: disk B is missing";
    site.until(1, "an operator to be needed", |record| record.life.outcome.reason == reason).await;
    assert_eq!(site.explain(1).await.reason, reason);
    assert!(!is_told_to_clean(&site).await, "the other disks are not wiped again and again");

    let refused = forget(&site, "D").await.unwrap_err();
    assert_eq!(refused.message(), "host-1 has no disk `D`; known are: disk B, disk C, disk A");
    forget(&site, "b").await.unwrap();
    site.request("retry", &[]).await.unwrap();
    site.until_state(1, CLEANING).await;
    wipe().await;
    site.until_state(1, "BomValidating/UpdatingInventory").await;
    running.stop().await;
    let of_disk = records(&site, site::ListWipesRequest { serial: "b".into(), ..Default::default() }).await.wipes;
    assert_eq!(of_disk.iter().map(|wipe| wipe.result.as_str()).collect::<Vec<_>>(), ["removed", "missing", "missing"]);
}

#[tokio::test]
async fn a_disk_that_appears_is_wiped_before_a_tenant_gets_it() {
    let site = ManagedSite::start(1, "Ready").await;
    let vpc = site.create_vpc().await;
    let allocate = async || site.allocate(allocation(1, vec![interface(&vpc.prefixes[0])])).await;
    for _ in 0..2 {
        report(&site, &["A"]).await.unwrap();
    }
    assert_eq!(
        site.explain(1).await.outcome,
        "wait",
        "a host that was taken over is not wiped for its first inventory"
    );

    report(&site, &["A", "B"]).await.unwrap();
    assert_eq!(allocate().await.unwrap_err().code(), Code::FailedPrecondition);
    assert_eq!(site.explain(1).await.next_state, "WaitingForCleanup/Init");
    assert_eq!(clean(&site, Some(vec![wiped("A"), wiped("B")])).await, "");
    report(&site, &["B", "A"]).await.unwrap();
    site.put_in_state(&host(1), "Ready").await;
    allocate().await.unwrap();

    site.use_admin_network(&host(1), false).await;
    let refused = report(&site, &["A"]).await.unwrap_err();
    assert_eq!(refused.message(), "host-1 is on a tenant's network: its inventory is not taken");
}

#[tokio::test]
async fn the_volume_of_dells_boot_storage_may_come_and_go() {
    let site = ManagedSite::start(1, "Ready").await;
    let with_volume = async |serial: &str| {
        let mut request = inventory(1, &["A", serial], 0);
        let proto::forge::machine_discovery_info::DiscoveryData::Info(info) = request.discovery_data.as_mut().unwrap();
        info.inventory.as_mut().unwrap().disks[1].model = "Dell BOSS-N1".into();
        site.forge.discover_machine(Request::new(request)).await.unwrap();
    };
    with_volume("V1").await;
    assert_eq!(clean(&site, Some(vec![wiped("A")])).await, "");
    with_volume("V2").await;
    assert_eq!(site.record(1).await.finding(&host(1), rules::Host::cleaning_due), None);
}

#[tokio::test]
async fn a_report_beyond_the_limits_is_refused_and_changes_nothing() {
    let site = ManagedSite::start(1, "Ready").await;
    report(&site, &["A"]).await.unwrap();
    let long = "x".repeat(257);
    for (disks, error) in [
        (vec!["A", long.as_str()], "inventory.disks[1].serial: is longer than 256 bytes"),
        (vec!["A"; 1_025], "inventory.disks: has more than 1024 entries"),
    ] {
        assert_eq!(report(&site, &disks).await.unwrap_err().message(), error);
    }
    assert_eq!(clean(&site, Some(vec![wiped("A")])).await, "");
}

async fn records_name_the_tenant_and_outlive_the_host(database: &Database) {
    let site = ManagedSite::ready(database).await;
    report(&site, &["A", "B"]).await.unwrap();
    let both = || Some(vec![wiped("A"), wiped("B")]);
    assert_eq!(clean(&site, both()).await, "");
    site.put_in_state(&host(1), "Ready").await;
    let id = site.create_instance(1, &site.create_vpc().await).await;
    let instance = site.record(1).await.instance.unwrap();
    let now = controller::Timestamp::now();
    site.write(async |tx| tx.note_instance(&instance, "released", "the rules", now).await.unwrap()).await;
    site.drop_instance(&id).await;
    assert_eq!(clean(&site, both()).await, "");
    site.forget_host(1).await;

    let all = records(&site, of_first_host()).await.wipes;
    let seen: Vec<_> = all.iter().map(|wipe| (wipe.serial.as_str(), wipe.tenant.as_str())).collect();
    assert_eq!(seen, [("A", TENANT), ("B", TENANT), ("A", ""), ("B", "")]);
    let newest = &all[0];
    assert_eq!((newest.result.as_str(), newest.method.as_str()), ("wiped", "nvme-sanitize-crypto"));
    assert_eq!((newest.size_bytes, newest.verified_samples, &newest.instance_id), (3_840_755_982_336, 64, &id.value));
    let of_instance = site::ListWipesRequest { instance_id: id.value, host: host(1).to_string(), ..Default::default() };
    assert_eq!(records(&site, of_instance).await.wipes, all[..2]);

    let first = records(&site, site::ListWipesRequest { page_size: 3, ..of_first_host() }).await;
    let rest = records(&site, site::ListWipesRequest { page_token: first.next_page_token, ..of_first_host() }).await;
    // The plain token of an earlier release, which is the number of a record.
    let oldest = records(&site, site::ListWipesRequest { page_token: "2".into(), ..Default::default() }).await;
    assert_eq!(oldest.wipes.len(), 1);
    assert_eq!(([first.wipes, rest.wipes].concat(), rest.next_page_token), (all, String::new()));
    assert_eq!(site.store.read().await.unwrap().hardware(&host(1)).await.unwrap(), None);
    let unknown = site::ListWipesRequest { host: "host-9".into(), ..Default::default() };
    assert_eq!(site.operators.list_wipes(Request::new(unknown)).await.unwrap_err().code(), Code::NotFound);
}

#[tokio::test]
async fn a_search_finds_a_host_by_the_serial_that_it_reports() {
    let site = ManagedSite::start(1, "Ready").await;
    report(&site, &["A"]).await.unwrap();
    // The GPUs' model is in the same cached text as the serial.
    for (query, expected) in [("sn1", "host-1"), ("sn", ""), ("h100", "")] {
        let request = Request::new(proto::site::SearchHostsRequest { query: query.into(), limit: 0 });
        assert_eq!(site.operators.search_hosts(request).await.unwrap().into_inner().host, expected, "{query}");
    }
}

#[tokio::test]
async fn a_record_names_the_refused_methods_and_the_site_says_which_are_enough() {
    let refused =
        vec![RefusedMethod { method: "nvme-sanitize-crypto".into(), reason: "Access Denied\n(0x4286)".into() }];
    let overwritten =
        || Some(vec![wiped("A"), DiskWipe { method: "overwrite".into(), refused: refused.clone(), ..wiped("B") }]);
    let site = ManagedSite::start(1, CLEANING).await;
    assert_eq!(clean(&site, overwritten()).await, "");
    let record = records(&site, of_first_host()).await.wipes.remove(1);
    let detail = fleet::hardware::wipe_detail(&record.detail, &record.refused);
    assert!(detail.starts_with("refused nvme-sanitize-crypto: Access Denied") && !detail.contains('\n'), "{detail}");
    let error = detail.strip_prefix("refused ").unwrap();
    assert_eq!(fleet::hardware::wipe_detail(error, &record.refused), error);
    let facts = app::facts::snapshot(&site.record(1).await, &settings().site, types::Timestamp::now()).hardware;
    assert_eq!(facts.wipe_methods, ["nvme-sanitize-crypto", "overwrite"]);
    assert_eq!(facts.refused_wipe_methods, ["nvme-sanitize-crypto"]);

    let site = site.with_wipe("accepted_methods = ['nvme-sanitize']\nstall_secs = 60");
    site.put_in_state(&host(1), CLEANING).await;
    site.evaluate(settings()).await;
    let task = site.forge.forge_agent_control(Request::new(asking(1))).await.unwrap().into_inner().action;
    let Some(Action::Reset(reset)) = task else { panic!("{task:?}") };
    assert_eq!(
        reset.order.map(|order| (order.accepted_methods, order.stall_secs)),
        Some((vec!["nvme-sanitize".into()], 60))
    );
    assert_eq!(
        clean(&site, overwritten()).await,
        "disk B was not wiped: `overwrite` is not in `wipe.accepted_methods`"
    );
    assert!(clean(&site, None).await.contains("names no methods"));
}

async fn a_wipes_progress_shows_with_its_order_and_the_log_is_bounded(database: &Database) {
    let site = ManagedSite::ready(database).await;
    site.put_in_state(&host(1), CLEANING).await;
    site.evaluate(settings()).await;
    assert!(is_told_to_clean(&site).await);
    for batch in 0..7 {
        let wiping = [("A", Some(batch)), ("B", None)];
        let wiping =
            wiping.map(|(serial, percent)| WipeProgress { disk: wiped(serial).disk, method: "m".into(), percent });
        let log = (0..200).map(|line| format!("{batch}.{line}\0\n{}", "x".repeat(600))).collect();
        let (machine_id, status) = (Some((&host(1)).into()), Some(ImageStatus { wiping: wiping.into(), log }));
        site.forge.report_image_status(Request::new(forge::ImageStatusRequest { machine_id, status })).await.unwrap();
    }
    assert_eq!(site.explain(1).await.work[0].progress, "disk A: m 6 %; disk B: m");
    let log = site
        .operators
        .get_image_log(Request::new(site::HostRef { host: "host-1".into() }))
        .await
        .unwrap()
        .into_inner()
        .lines;
    assert_eq!(
        (log.len(), &log[0].text[..3], &log[999].text[..5], log[0].text.chars().count()),
        (1_000, "2.0", "6.199", 500)
    );
}
