//! A host that goes round in a circle gets an alert, and one that repeats states for a reason does not.

use proto::site;

use crate::support::{Database, ManagedSite, copy_pack, host, settings};

/// Evaluates a host so often with these arms in a state of the site's own, and returns its alerts of circles.
async fn alerts_after(evaluations: usize, arms: &str, before_each: impl AsyncFn(&ManagedSite)) -> Vec<site::Alert> {
    let directory = tempfile::tempdir().unwrap();
    let pack = directory.path().join("rules");
    copy_pack(&pack);
    let own = format!(
        r#"state("There").entry().no_sla(){arms}.wait("there");
        state("Back").no_sla().go("There");
        counter("tries").kept_in(["There", "Back"]);"#
    );
    std::fs::write(pack.join("own.rhai"), own).unwrap();
    let site = ManagedSite::of_pack(Database::sqlite(), pack, 1, "There", 0).await;
    let reconciler = site.reconciler(settings());
    for _ in 0..evaluations {
        before_each(&site).await;
        reconciler.evaluate(&host(1)).await.unwrap();
    }
    assert!(site.path(1).await.len() >= evaluations, "each evaluation moves the host");

    let explained = site.explain(1).await;
    assert_eq!(explained.undeclared, [""; 0]);
    let alerts: Vec<_> = explained.alerts.into_iter().filter(|alert| alert.probe == "StateCircle").collect();
    assert_eq!(reconciler.counters().host_gauges().in_circles, alerts.len() as u64);
    assert_eq!(site.record(1).await.next_report_expiry().is_some(), !alerts.is_empty());
    alerts
}

#[tokio::test]
async fn the_alert_names_the_states_and_the_lines() {
    let alerts = alerts_after(12, r#".go("Back").unless(|h| h.instance.present)"#, async |_| ()).await;
    assert_eq!(alerts[0].message, "The host goes round in a circle: Back → There (own.rhai:2) → Back (own.rhai:1)");
}

#[tokio::test]
async fn counted_retries_are_a_circle_only_if_they_do_not_end() {
    let arms = r#".go("Back").unless(|h| h.instance.present).count("tries")"#;
    assert_eq!(alerts_after(40, arms, async |_| ()).await, []);
    assert_eq!(alerts_after(64, arms, async |_| ()).await.len(), 1);
}

#[tokio::test]
async fn turns_that_are_each_asked_for_are_no_circle() {
    let arms = r#".go("Back").when(|h| h.requests.maintenance).does("db.clear_request", #{ kind: "maintenance" })"#;
    let ask = async |site: &ManagedSite| {
        if site.state(1).await == "There" {
            site.request("maintenance", &[("operation", "power_on")]).await.unwrap();
        }
    };
    assert_eq!(alerts_after(20, arms, ask).await, []);
}
