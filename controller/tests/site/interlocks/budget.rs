//! Rules interrupt only a few tenants that nobody has asked them to, and then none until an operator resumes.

use controller::ReconcileSettings;
use proto::{
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use tonic::{Code, Request};

use super::{RENTED, activate, activate_changed, hold, overview, pass, rent, settle_with};
use crate::support::{Database, ManagedSite, host, settings, shipped_pack};

on_each_database!(restarts_stop_at_the_budget_until_an_operator_resumes);

fn budget(interruptions: u16) -> ReconcileSettings {
    let mut settings = settings();
    settings.interlocks.max_interruptions = interruptions;
    settings
}

/// A rule that does an action once to each tenant's host.
fn once(name: &str, action: &str) -> String {
    format!(
        r#"any_state("{name}").within("Assigned/Ready")
            .wait("It is time").when({RENTED} && !h.done("{action}")).does("{action}");"#
    )
}

/// How often each of the first hosts was reset since it was handed over.
fn interruptions(site: &ManagedSite, hosts: usize) -> Vec<usize> {
    (1..=hosts).map(|n| site.bmc(n).resets().len() - 1).collect()
}

async fn restarts_stop_at_the_budget_until_an_operator_resumes(database: &Database) {
    let site = ManagedSite::of_pack(database.shared(), shipped_pack(), 5, "Ready", 0).await;
    rent(&site, 5).await;
    activate(&site, &once("window", "redfish.force_restart")).await;
    let reconciler = site.reconciler(budget(2));
    let ids = [1, 2, 3, 4, 5].map(host);
    let [a, b, c, d, e] = ids.each_ref().map(|id| reconciler.evaluate(id));
    tokio::try_join!(a, b, c, d, e).unwrap();
    assert_eq!(interruptions(&site, 5).iter().sum::<usize>(), 2);
    let stopped = overview(&site).await;
    assert_eq!((stopped.interruptions, stopped.held_hosts), (2, 3));
    assert_ne!(stopped.stopped_at, "");
    let mut page_token = String::new();
    for expected in stopped.hosts.chunks(2) {
        let request = site::ListHeldHostsRequest { page_size: 2, page_token };
        let page = site.operators.list_held_hosts(Request::new(request)).await.unwrap().into_inner();
        assert_eq!(page.hosts, expected);
        page_token = page.next_page_token;
    }
    assert_eq!(page_token, "");

    let restarted = ::store::Store::open(&site.database.url).await.unwrap();
    restarted.load_pause().await.unwrap();
    assert_eq!(restarted.interruptions(), site.store.interruptions());
    restarted.close().await;

    let held: Vec<usize> = (1..=5).filter(|n| interruptions(&site, 5)[n - 1] == 0).collect();
    // A higher limit does not resume them.
    settle_with(&site, held[0], budget(9)).await;
    assert_eq!(hold(&site, held[0]).await.as_deref(), Some("budget: redfish.force_restart"));
    pass(&site, held[0], "budget").await.unwrap();
    for n in &held {
        settle_with(&site, *n, budget(2)).await;
    }
    assert_eq!(interruptions(&site, 5).iter().sum::<usize>(), 3);

    let resume = || site.operators.resume_interruptions(Request::new(site::ResumeInterruptionsRequest {}));
    resume().await.unwrap();
    assert_eq!(resume().await.unwrap_err().code(), Code::FailedPrecondition);
    for n in held {
        settle_with(&site, n, budget(2)).await;
    }
    assert_eq!((interruptions(&site, 5), overview(&site).await.held_hosts), (vec![1; 5], 0));
}

#[tokio::test]
async fn a_rule_that_keeps_restarting_one_host_uses_the_budget_up() {
    for verb in [r#"wait("Again")"#, r#"go("Assigned/Ready")"#] {
        let site = ManagedSite::start(1, "Ready").await;
        rent(&site, 1).await;
        let arm = format!(r#".{verb}.when({RENTED}).does("redfish.power_off")"#);
        activate(&site, &format!(r#"any_state("loop").within("Assigned/Ready"){arm};"#)).await;
        for _ in 0..5 {
            site.bmc(1).reset("On");
            site.evaluate(budget(2)).await;
        }
        let offs = site.bmc(1).resets().iter().filter(|reset| *reset == "ForceOff").count();
        assert_eq!((offs, hold(&site, 1).await.as_deref()), (2, Some("budget: redfish.power_off")), "{verb}");
    }
}

#[tokio::test]
async fn a_request_for_a_restart_is_good_for_one() {
    let site = ManagedSite::start(1, "Ready").await;
    let instance_id = rent(&site, 1).await.pop();
    activate_changed(&site, |files| {
        let assigned = files.iter_mut().find(|file| file.path == "assigned.rhai").unwrap();
        assigned.text = assigned.text.replace(r#".does("instance.clear_reboot_request")"#, "");
    })
    .await;
    let restart = forge::InstancePowerRequest { instance_id, ..Default::default() };
    site.forge.invoke_instance_power(Request::new(restart)).await.unwrap();
    settle_with(&site, 1, budget(0)).await;
    assert_eq!(interruptions(&site, 1), [1]);
    assert_eq!(hold(&site, 1).await.as_deref(), Some("budget: redfish.force_restart"));
}

#[tokio::test]
async fn a_wrong_rule_does_not_cost_a_tenant_its_requested_restart() {
    let site = ManagedSite::start(1, "Ready").await;
    let restart = forge::InstancePowerRequest { instance_id: rent(&site, 1).await.pop(), ..Default::default() };
    activate(&site, &once("stray", "redfish.ac_power_cycle")).await;
    site.forge.invoke_instance_power(Request::new(restart)).await.unwrap();
    settle_with(&site, 1, budget(0)).await;
    assert_eq!(interruptions(&site, 1), [1]);
    settle_with(&site, 1, budget(0)).await;
    assert_eq!((interruptions(&site, 1), site.record(1).await.requests), (vec![2], Vec::new()));
    assert_eq!(site.bmc(1).resets().last().unwrap(), "ForceRestart");
    assert_eq!(hold(&site, 1).await.as_deref(), Some("budget: redfish.ac_power_cycle"));
}

#[tokio::test]
async fn a_restart_and_a_power_cycle_that_are_requested_together_are_both_free() {
    let site = ManagedSite::start(1, "Ready").await;
    let restart = forge::InstancePowerRequest { instance_id: rent(&site, 1).await.pop(), ..Default::default() };
    site.forge.invoke_instance_power(Request::new(restart)).await.unwrap();
    site.request("maintenance", &[("operation", "power_cycle"), ("approved", "true")]).await.unwrap();
    settle_with(&site, 1, budget(0)).await;
    assert_eq!((site.record(1).await.requests, hold(&site, 1).await), (Vec::new(), None));
    assert_eq!(site.bmc(1).resets().last().unwrap(), "ForceRestart");
}

#[tokio::test]
async fn a_tenant_cannot_use_the_budget_up_by_asking_for_restarts() {
    let site = ManagedSite::start(1, "Ready").await;
    let restart = forge::InstancePowerRequest { instance_id: rent(&site, 1).await.pop(), ..Default::default() };
    let reconciler = site.reconciler(budget(0));
    for _ in 0..25 {
        site.forge.invoke_instance_power(Request::new(restart.clone())).await.unwrap();
        reconciler.evaluate(&host(1)).await.unwrap();
    }
    assert_eq!((interruptions(&site, 1), hold(&site, 1).await), (vec![25], None));
}

#[tokio::test]
async fn a_reinstallation_does_not_allow_restarts_without_end() {
    let site = ManagedSite::start(1, "Ready").await;
    rent(&site, 1).await;
    site.request("custom_ipxe", &[]).await.unwrap();
    activate(&site, &format!(r#"any_state("loop").wait("Again").when({RENTED}).does("redfish.force_restart");"#)).await;
    let reconciler = site.reconciler(budget(1));
    for _ in 0..25 {
        reconciler.evaluate(&host(1)).await.unwrap();
    }
    assert_eq!(hold(&site, 1).await.as_deref(), Some("budget: redfish.force_restart"));
    let acts =
        site.operators.list_acts(Request::new(site::ListActsRequest::default())).await.unwrap().into_inner().acts;
    assert!(
        acts[0].what.starts_with("stopped interruptions")
            && acts[1].what.starts_with("interrupted the tenant of host-1")
    );
}

#[tokio::test]
async fn an_exempt_rule_interrupts_beyond_the_budget_and_destroys_nothing() {
    let site = ManagedSite::start(2, "Ready").await;
    rent(&site, 2).await;
    let exempting = |name: &str| {
        let mut settings = budget(0);
        settings.interlocks.exempt_rules = vec![name.to_owned()];
        settings
    };
    activate(&site, &once("leak", "redfish.power_off")).await;
    settle_with(&site, 1, exempting("another")).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("budget: redfish.power_off"));
    for n in [1, 2] {
        settle_with(&site, n, exempting("leak")).await;
        assert!(site.bmc(n).is_off());
    }
    activate(&site, &once("leak", "redfish.boss_secure_erase")).await;
    settle_with(&site, 1, exempting("leak")).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("tenant: redfish.boss_secure_erase"));
}
