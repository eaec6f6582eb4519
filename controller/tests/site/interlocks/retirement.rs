//! Rules decommission, delete or reset only one host a day unasked.

use proto::site::{self, site_server::Site as _};
use tonic::Request;

use super::{activate, hold, overview, pass, settle_with};
use crate::support::{Database, ManagedSite, host, settings, shipped_pack};

on_each_database!(retirements_stop_at_the_budget_and_the_held_hosts_stay_on_offer);

async fn free_hosts(site: &ManagedSite) -> Vec<usize> {
    let mut free = Vec::new();
    for n in 1..=5 {
        if site.state(n).await == "Ready" {
            free.push(n);
        }
    }
    free
}

async fn retirements_stop_at_the_budget_and_the_held_hosts_stay_on_offer(database: &Database) {
    let site = ManagedSite::of_pack(database.shared(), shipped_pack(), 5, "Ready", 0).await;
    let rule = r#"any_state("retire").within("Ready").go("Decommissioning/SuppressingSiteExplorer")
        .when(|h| !h.instance.present);"#;
    activate(&site, rule).await;
    let evaluate_all = async || {
        let reconciler = site.reconciler(settings());
        let ids = [1, 2, 3, 4, 5].map(host);
        let [a, b, c, d, e] = ids.each_ref().map(|id| Box::pin(reconciler.evaluate(id)));
        tokio::try_join!(a, b, c, d, e).unwrap();
    };
    evaluate_all().await;
    let held = free_hosts(&site).await;
    let stopped = overview(&site).await;
    assert_eq!((held.len(), stopped.held_hosts, stopped.retirements), (4, 4, 1));
    assert_ne!(stopped.retirements_stopped_at, "");
    assert_eq!(hold(&site, held[0]).await.as_deref(), Some("fleet: decommission"));

    let restarted = ::store::Store::open(&site.database.url).await.unwrap();
    restarted.load_pause().await.unwrap();
    assert_eq!(restarted.retirements(), site.store.retirements());
    restarted.close().await;

    pass(&site, held[0], "fleet").await.unwrap();
    evaluate_all().await;
    assert_eq!(free_hosts(&site).await, held[1..]);

    site.operators.resume_interruptions(Request::new(site::ResumeInterruptionsRequest {})).await.unwrap();
    evaluate_all().await;
    let held = free_hosts(&site).await;
    assert_eq!(held.len(), 2);

    site.acknowledge_all(held[0]).await;
    site.create_instance(held[0], &site.create_vpc().await).await;
    evaluate_all().await;
    assert!(site.state(held[0]).await.starts_with("Assigned/"));
}

#[tokio::test]
async fn each_way_to_retire_a_host_is_held_where_it_begins_unless_it_is_requested() {
    let site = ManagedSite::start(8, "Ready").await;
    let rules = r#"
        any_state("retire").within("Ready")
            .go("ForceDeletion").when(|h| h.host.name == "host-1")
            .delete().when(|h| h.host.name == "host-2").does("db.delete_host")
            .go("Scrapping").when(|h| h.host.name == "host-3")
            .wait("Resetting").when(|h| h.host.name == "host-4").does("redfish.host_bmc_factory_reset")
            .go("Reset").when(|h| h.host.name == "host-5")
            .go("Decommissioning/FactoryResettingBmcs").when(|h| h.host.name == "host-6");
        state("Scrapping").sla(minutes(5)).go("Scrapped").does("secrets.delete_device_credentials");
        state("Scrapped").terminal().no_sla().wait("It is scrapped");"#;
    activate(&site, rules).await;
    let mut no_budget = settings();
    no_budget.interlocks.max_retirements = 0;
    let steps = [
        "delete",
        "delete",
        "secrets.delete_device_credentials",
        "redfish.host_bmc_factory_reset",
        "reset",
        "decommission",
    ];
    for (n, step) in (1..).zip(steps) {
        settle_with(&site, n, no_budget.clone()).await;
        assert_eq!(hold(&site, n).await, Some(format!("fleet: {step}")));
        assert_eq!(site.state(n).await, "Ready");
    }

    pass(&site, 3, "fleet").await.unwrap();
    settle_with(&site, 3, no_budget.clone()).await;
    assert_eq!(site.state(3).await, "Scrapped");

    site.request_of(7, "reset", &[]).await.unwrap();
    settle_with(&site, 7, no_budget.clone()).await;
    assert!(site.path(7).await.iter().any(|state| state == "DpuDiscoveringState/Initializing"));
    site.request_of(8, "force_delete", &[]).await.unwrap();
    settle_with(&site, 8, no_budget).await;
    assert_eq!(site.list_hosts().await.len(), 7);
    assert_eq!(overview(&site).await.retirements, 0);
}
