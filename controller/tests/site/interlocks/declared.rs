//! Each finding is declared once, and the declaration decides when it ends and how its times move.

use std::{collections::BTreeSet, path::Path, time::Duration};

use controller::Timestamp;
use fleet::{FindingId, WITHDRAWN_LEASE, declared::End};

use super::{hold, rent, settle};
use crate::support::{DAMAGED, ManagedSite, allocation, host, interface, repair_finding};

const HOUR: Duration = Duration::from_secs(3600);

fn count_in_sources(dir: &Path, text: &str) -> usize {
    let count_in = |path: &Path| {
        if path.is_dir() {
            return count_in_sources(path, text);
        }
        std::fs::read_to_string(path).unwrap().matches(text).count()
    };
    std::fs::read_dir(dir).unwrap().map(|entry| count_in(&entry.unwrap().path())).sum()
}

fn names_with(site: &ManagedSite, end: End) -> BTreeSet<&'static str> {
    let declared = site.store.declared_findings().into_iter();
    declared.filter(|declared| declared.end() == end).map(|declared| declared.id().name()).collect()
}

async fn stored_names(site: &ManagedSite) -> BTreeSet<String> {
    site.record(1).await.findings[&host(1)].iter().map(|finding| finding.name.clone()).collect()
}

#[tokio::test]
async fn every_declaration_is_in_the_list_of_its_crate() {
    let site = ManagedSite::start(1, "Ready").await;
    let crates =
        ["app/src", "fleet/src", "src", "store/src"].map(|dir| testbed::workspace().join("controller").join(dir));
    let in_sources: usize = crates.iter().map(|dir| count_in_sources(dir, "TypedFinding::declare(")).sum();
    let declared = site.store.declared_findings();
    assert_eq!(declared.len(), in_sources);
    let names = BTreeSet::from_iter(declared.iter().map(|declared| declared.id().name()));
    assert_eq!(names.len() + 1, declared.len(), "only hosts' and DPUs' firmware steps share a name");
}

#[tokio::test]
async fn the_next_tenant_inherits_no_finding_of_an_instance() {
    let site = ManagedSite::start(1, "Ready").await;
    let instance = rent(&site, 1).await.remove(0);
    let of_instance = names_with(&site, End::Instance);
    for name in ["interlock.tenancy", "interlock.pass", "interlock.lost_hand_over", "boot.token", "boot.system_disk"] {
        assert!(of_instance.contains(name), "{name}");
    }
    for name in &of_instance {
        site.put_raw_finding(&host(1), name, DAMAGED).await;
    }
    site.drop_instance(&instance).await;
    let stored = stored_names(&site).await;
    assert_eq!(Vec::from_iter(stored.iter().filter(|name| of_instance.contains(name.as_str()))), [""; 0]);
    assert!(stored.contains(FindingId::TENANT_SYSTEM.name()), "the tenant's system outlasts its instance");
}

#[tokio::test]
async fn a_wipe_ends_what_the_former_tenant_has_left() {
    let site = ManagedSite::start(1, "Ready").await;
    site.acknowledge_all(1).await;
    let instance = super::rent(&site, 1).await.remove(0);
    site.drop_instance(&instance).await;
    site.put_raw_finding(&host(1), "host.is_new", true).await;
    let before = stored_names(&site).await;
    site.clean(1).await;
    let after = stored_names(&site).await;
    let ended = Vec::from_iter(before.difference(&after));
    assert_eq!(ended, ["host.cleaning_due", "host.is_new", "tenancy.former_tenant"]);
}

#[tokio::test]
async fn a_withdrawn_lease_keeps_its_length_when_the_clock_goes_back_and_is_removed_after_it() {
    let site = ManagedSite::start(1, "Ready").await;
    let withdrawn_at = Timestamp::now().after(24 * HOUR);
    let lease = WITHDRAWN_LEASE.finding(&withdrawn_at.after(HOUR).micros(), withdrawn_at);
    site.write(async |tx| tx.put_finding(&host(1), &lease).await.unwrap()).await;
    settle(&site, 1).await;
    let corrected = WITHDRAWN_LEASE.of(&site.record(1).await).unwrap();
    assert!(corrected.at <= Timestamp::now());
    assert_eq!(corrected.value, corrected.at.after(HOUR).micros());

    site.put_raw_finding(&host(1), WITHDRAWN_LEASE.id().name(), Timestamp::now().micros()).await;
    settle(&site, 1).await;
    assert_eq!(WITHDRAWN_LEASE.read(&site.record(1).await), Ok(None));
}

#[tokio::test]
async fn an_unreadable_lease_keeps_its_host_from_tenants() {
    let site = ManagedSite::start(1, "Ready").await;
    let vpc = site.create_vpc().await;
    site.acknowledge_all(1).await;
    site.put_raw_finding(&host(1), "work.withdrawn_lease", "soon").await;
    let request = allocation(1, vec![interface(&vpc.prefixes[0])]);
    let refusal = site.allocate(request.clone()).await.unwrap_err();
    assert!(refusal.message().contains("work.withdrawn_lease"), "{refusal}");
    settle(&site, 1).await;
    repair_finding(&site.app, 1).await.unwrap();
    site.allocate(request).await.unwrap();
}

#[tokio::test]
async fn the_repair_of_a_lost_hand_over_keeps_the_question_open() {
    let site = ManagedSite::start(1, "Ready").await;
    rent(&site, 1).await;
    site.put_raw_finding(&host(1), "interlock.lost_hand_over", DAMAGED).await;
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("database: decisions"));
    repair_finding(&site.app, 1).await.unwrap();
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("database: hand-over"));
}
