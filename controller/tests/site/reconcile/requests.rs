//! A request is carried out, or refused with the reason, or says what it waits for.

use std::collections::BTreeMap;

use controller::{
    Timestamp,
    store::{FailureRecord, Transition},
};
use fleet::{Request, RequestKind, UpdateSlot};
use proto::site::{self, site_server::Site as _};
use tonic::Code;

use crate::support::{Database, ManagedSite, eventually, host, settings, shipped_pack};

const POWER_CYCLE: (&str, &str) = ("operation", "power_cycle");

const KINDS: [&str; 12] = [
    "decommission",
    "host_reprovision",
    "dpu_reprovision",
    "dpu_reprovision_restart",
    "machine_validation",
    "bom_validation",
    "maintenance",
    "reset",
    "retry",
    "boot_configuration",
    "manual_upgrade_done",
    "custom_ipxe",
];

async fn refusal(site: &ManagedSite, kind: &str, arguments: &[(&str, &str)]) -> String {
    let status = site.request(kind, arguments).await.unwrap_err();
    assert_eq!(status.code(), Code::FailedPrecondition, "{status}");
    status.message().to_owned()
}

async fn withdraw(site: &ManagedSite, n: usize, kind: &str) {
    let request =
        site::HostRequest { host: format!("host-{n}"), kind: kind.into(), withdraw: true, ..Default::default() };
    site.operators.request_host(tonic::Request::new(request)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenants_host_is_power_cycled_once_and_only_if_that_is_approved() {
    let database = Database::sqlite();
    let site = ManagedSite::ready(&database).await;
    let running = site.reconcile(settings());
    site.instance_in_use().await;
    assert!(refusal(&site, "maintenance", &[POWER_CYCLE]).await.contains("sitectl host power host-1 … --force"));
    site.request("maintenance", &[POWER_CYCLE, ("approved", "true")]).await.unwrap();
    site.until(1, "the end of the request", |record| record.requests.is_empty()).await;
    let record = site.record(1).await;
    assert_eq!(record.actions.iter().filter(|action| action.name == "redfish.ac_power_cycle").count(), 1);
    assert_eq!((record.life.state.as_str(), record.instance.is_some()), ("Assigned/Ready", true));

    for kind in ["decommission", "host_reprovision"] {
        site.request(kind, &[]).await.unwrap();
    }
    let pending = site.list_hosts().await.remove(0).requests;
    assert_eq!(pending.iter().filter(|one| one.waits_for.starts_with("the release of")).count(), 2, "{pending:?}");
    running.stop().await;

    // The rules have not seen these yet.
    withdraw(&site, 1, "host_reprovision").await;
    for (kind, arguments) in [("host_reprovision", &[("approved", "true")][..]), ("force_delete", &[][..])] {
        site.request(kind, arguments).await.unwrap();
        let pending = site.list_hosts().await.remove(0).requests.into_iter().find(|one| one.kind == kind).unwrap();
        assert_eq!(pending.waits_for, "the next evaluation of the rules (the host is in Assigned/Ready)");
    }
}

#[tokio::test]
async fn what_the_rules_would_not_do_is_refused_with_the_reason() {
    let site = ManagedSite::start(1, "HostInit/WaitingForDiscovery").await;
    for (kind, arguments, words) in [
        ("machine_validation", vec![], "`machine_validation = true` in [site]"),
        ("bom_validation", vec![], "`bom_validation = true` in [site]"),
        ("dpu_reprovision_restart", vec![], "`dpu_reprovision` starts one"),
    ] {
        let why = refusal(&site, kind, &arguments).await;
        assert!(why.contains(words), "{kind}: {why}");
    }
    assert!(site.event("upgrade_failed", &[]).await.unwrap_err().message().contains("waits for no firmware update"));
    let failure = FailureRecord { cause: "UnhandledState".into(), dpu: None, at: Timestamp::now() };
    let to = Transition { to: "Failed".into(), failure: Some(failure), ..Transition::default() };
    site.go(&host(1), to, Timestamp::now()).await;
    let why = refusal(&site, "retry", &[]).await;
    assert!(why.contains("cannot retry after UnhandledState") && why.contains("reset the host"), "{why}");
    assert_eq!(site.record(1).await.requests, []);
}

#[tokio::test]
async fn in_every_state_a_request_is_refused_or_has_a_state_that_reads_it_and_says_what_it_waits_for() {
    let site = ManagedSite::of_pack(Database::sqlite(), shipped_pack(), 1, "Ready", 0).await;
    let rules = site.packs.rules().current();
    for state in rules.states() {
        site.put_in_state(&host(1), state.as_str()).await;
        for kind in KINDS {
            let arguments = if kind == "maintenance" { vec![POWER_CYCLE] } else { Vec::new() };
            if let Err(refused) = site.request(kind, &arguments).await {
                assert!(refused.message().starts_with("host-1 "), "{kind} in {state}: {refused}");
                continue;
            }
            assert!(!rules.is_ending(state), "{kind} is accepted in {state}, from where no rule reads it");
            let pending = site.list_hosts().await.remove(0).requests;
            assert!(pending[0].waits_for.contains(state.as_str()), "{kind} in {state}: {pending:?}");
            withdraw(&site, 1, kind).await;
        }
    }
}

#[tokio::test]
async fn requests_that_no_rule_can_read_any_more_end() {
    let site = ManagedSite::start(1, "Ready").await;
    for kind in
        [RequestKind::Retry, RequestKind::CustomIpxe, RequestKind::DpuReprovisionRestart, RequestKind::BomValidation]
    {
        let request =
            Request { kind, at: Timestamp::from_micros(1), author: String::new(), arguments: BTreeMap::new() };
        site.write(async |tx| tx.put_request(&host(1), &request).await.unwrap()).await;
    }
    site.evaluate(settings()).await;
    assert_eq!((site.record(1).await.requests, site.state(1).await), (vec![], "Ready".to_owned()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_more_hosts_are_updated_at_once_than_the_limit_allows() {
    const HOSTS: usize = 13;
    let site = ManagedSite::start(HOSTS, "Ready").await;
    // Only a free slot has a queued host evaluated again.
    let running =
        site.reconcile(controller::ReconcileSettings { sweep: std::time::Duration::from_secs(3_600), ..settings() });
    for n in 1..=HOSTS {
        site.request_of(n, "host_reprovision", &[("rack", "true")]).await.unwrap();
    }
    let numbers = async |is: fn(&site::HostSummary) -> bool| -> Vec<usize> {
        let hosts = site.list_hosts().await.into_iter().filter(is);
        hosts.map(|host| host.name.trim_start_matches("host-").parse().unwrap()).collect()
    };
    let updating = async || numbers(|host| host.state.starts_with("HostReprovision")).await;
    let queued = async || numbers(|host| host.reason.contains("max_concurrent_updates")).await;
    eventually("ten updates", async || (updating().await.len(), queued().await.len()) == (10, 3)).await;
    assert_eq!(site.record(queued().await[0]).await.update_slot(), Some(UpdateSlot::Queued));

    let done = updating().await[0];
    site.event_of(done, "firmware.rack_upgrade", &[("value", "ok")]).await.unwrap();
    eventually("the next update", async || (updating().await.len(), queued().await.len()) == (10, 2)).await;
    site.until(done, "the end of the update's alert", |record| {
        record.life.state.as_str() == "Ready" && record.health.get(&record.host.id).is_none_or(Vec::is_empty)
    })
    .await;
    running.stop().await;
}
