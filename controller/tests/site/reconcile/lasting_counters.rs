//! A counter that is kept for good lasts until an operator resets it.

use std::fs;

use app::ops::{Caller, OpError, Role};
use fleet::FailureRecord;
use proto::site::{self, site_server::Site as _};
use tonic::Request;
use types::Timestamp;

use crate::support::{Database, ManagedSite, host, settings};

const COUNTER: &str = "failed_validations";

/// Evaluates the host until it stays in its state.
async fn settle(site: &ManagedSite) {
    let reconciler = site.reconciler(settings());
    for _ in 0..8 {
        reconciler.evaluate(&host(1)).await.unwrap();
    }
}

/// Puts the host into a state with its lasting counters, as the steps of a validation would.
async fn arrive(site: &ManagedSite, state: &str, cause: Option<&str>) {
    let mut life = site.record(1).await.life;
    life.counters.retain(|name, _| !rules::is_step_progress(name));
    let now = Timestamp::now();
    let failure = cause.map(|cause| FailureRecord { cause: cause.to_owned(), dpu: None, at: now });
    let transition = fleet::Transition { to: state.into(), counters: life.counters, failure, ..Default::default() };
    let mut tx = site.store.write().await.unwrap();
    tx.commit_transition(&host(1), life.version, &transition, now).await.unwrap();
    tx.commit().await.unwrap();
    settle(site).await;
}

async fn pass_through_maintenance(site: &ManagedSite) {
    site.request("maintenance", &[("operation", "power_on")]).await.unwrap();
    settle(site).await;
    assert!(site.path(1).await.contains(&"Maintenance".to_owned()));
}

async fn reset(site: &ManagedSite, counter: &str) -> Result<(), OpError> {
    let request = site::ResetCounterRequest { host: "host-1".into(), counter: counter.into() };
    let author = store::Author { name: "ops".into(), ..Default::default() };
    site.app.operations().reset_counter(&Caller::new(Role::Operator, Some(author)), &request).await
}

#[tokio::test]
async fn the_manuals_rule_withholds_a_host_after_three_failed_validations_until_a_reset() {
    let page = fs::read_to_string(testbed::workspace().join("docs/site-rules.md")).unwrap();
    let example = page.split("```").find(|block| block.starts_with("rhai") && block.contains(".kept_for(")).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let pack = directory.path().join("rules");
    fs::create_dir(&pack).unwrap();
    fs::write(pack.join("main.rhai"), concat!("extends(\"", env!("CARGO_PKG_VERSION"), "\");")).unwrap();
    fs::write(pack.join("unreliable.rhai"), example.split_once('\n').unwrap().1).unwrap();
    let site = ManagedSite::of_pack(Database::sqlite(), pack, 1, "Ready", 0).await;
    site.acknowledge_all(1).await;

    for failures in 1..=3 {
        assert_eq!(site.explain(1).await.withheld, "");
        arrive(&site, "Failed", Some("MachineValidation")).await;
        arrive(&site, "Ready", None).await;
        assert_eq!(site.explain(1).await.lasting_counters[COUNTER], failures);
    }
    let withheld = site.explain(1).await.withheld;
    assert!(withheld.contains("failed three validations"), "{withheld}");

    for (counter, words) in [("failed_validation", "did you mean"), ("boot_repairs", "keep no counter")] {
        let refusal = reset(&site, counter).await.unwrap_err();
        assert!(refusal.to_string().contains(words), "{refusal}");
    }
    reset(&site, COUNTER).await.unwrap();
    assert_eq!(site.explain(1).await.withheld, "");
    let request = site::HostHistoryRequest { host: "host-1".into(), ..Default::default() };
    let acts = site.operators.get_host_history(Request::new(request)).await.unwrap().into_inner().acts;
    assert!(acts.iter().any(|act| act.what == "reset the counter failed_validations, which was 3"), "{acts:?}");
    // A client can repeat the call.
    reset(&site, COUNTER).await.unwrap();
}

#[tokio::test]
async fn a_counter_outlasts_rules_that_do_not_declare_it() {
    let site = ManagedSite::start(1, "Ready").await;
    let mut life = site.record(1).await.life;
    life.counters = [(COUNTER.to_owned(), 2), ("boot_repairs".to_owned(), 1)].into();
    let mut tx = site.store.write().await.unwrap();
    tx.store_stay(&host(1), &life).await.unwrap();
    tx.commit().await.unwrap();

    pass_through_maintenance(&site).await;
    assert_eq!(site.record(1).await.life.counters, [(COUNTER.to_owned(), 2)].into());
    reset(&site, COUNTER).await.unwrap();
    assert!(site.record(1).await.life.counters.is_empty());
}
