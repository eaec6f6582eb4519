//! An operator switches the power of a host that is in the middle of some work.

use fleet::HostRecord;
use tonic::Status;

use crate::support::{ManagedSite, dpu, healthy, host, settings};

async fn ask(site: &ManagedSite, operation: &str, more: &[(&str, &str)]) -> Result<(), Status> {
    site.request("maintenance", &[&[("operation", operation), ("immediate", "true")], more].concat()).await
}

fn is_resting(record: &HostRecord) -> bool {
    record.life.outcome.reason.contains("An operator has turned the host off")
}

#[tokio::test]
async fn each_state_takes_the_request_or_says_what_is_missing() {
    let site = ManagedSite::start(1, "Ready").await;
    let rules = site.packs.rules().current();
    let mut without_login = Vec::new();
    let mut fragile = Vec::new();
    for state in rules.states() {
        site.put_in_state(&host(1), state.as_str()).await;
        let Err(refused) = ask(&site, "power_cycle", &[]).await else { continue };
        if refused.message().contains("--risk-damage") {
            ask(&site, "power_on", &[]).await.unwrap();
            ask(&site, "power_cycle", &[("risk_damage", "true")]).await.unwrap();
            fragile.push(state.as_str());
        } else {
            assert!(refused.message().contains("use its BMC at http"), "{refused}");
            without_login.push(state.as_str());
        }
    }
    without_login.sort_unstable();
    assert_eq!(
        without_login,
        [
            "Decommissioning/Decommissioned",
            "Decommissioning/DeletingManagedCredentials",
            "Decommissioning/WaitingForBmcDhcpAcknowledgement",
            "ForceDeletion"
        ]
    );
    for state in ["HostReprovision/WaitingForFirmwareUpgrade", "DPUInit/InstallDpuOs/WaitForInstallComplete"] {
        assert!(fragile.contains(&state), "{fragile:?}");
    }
}

#[tokio::test]
async fn a_host_stays_off_and_in_its_state_until_it_is_turned_on() {
    let site = ManagedSite::start(1, "HostInit/WaitingForDiscovery").await;
    ask(&site, "power_off", &[]).await.unwrap();
    let running = site.reconcile(settings());
    site.until(1, "its rest", is_resting).await;
    running.kill().await;

    let site = site.reopen().await;
    site.event("discovered", &[]).await.unwrap();
    site.evaluate(settings()).await;
    assert!(is_resting(&site.record(1).await));
    assert_eq!(site.bmc(1).resets(), ["ForceOff"]);

    let running = site.reconcile(settings());
    ask(&site, "power_on", &[]).await.unwrap();
    site.until(1, "the next state", |record| record.life.state.as_str() != "HostInit/WaitingForDiscovery").await;
    assert_eq!(site.bmc(1).resets()[..2], ["ForceOff", "On"]);
    running.stop().await;
}

#[tokio::test]
async fn a_host_with_a_tenants_disks_is_cut_off_from_a_power_cycle_until_a_restart_with_its_dpu_up() {
    let site = ManagedSite::start(1, "Ready").await;
    let vpc = site.create_vpc().await;
    let instance = site.create_instance(1, &vpc).await;
    site.drop_instance(&instance).await;
    let running = site.reconcile(settings());
    site.until_state(1, "WaitingForCleanup/HostCleanup").await;

    ask(&site, "power_cycle", &[]).await.unwrap();
    site.until(1, "the quarantine", |record| record.is_quarantined()).await;
    assert_eq!(site.bmc(1).resets(), ["PowerCycle"]);

    site.report(healthy(&dpu(1, 0))).await.unwrap();
    site.acknowledge_all(1).await;
    site.until(1, "the end of the quarantine", |record| !record.is_quarantined()).await;
    assert_eq!(site.bmc(1).resets(), ["PowerCycle", "ForceRestart"]);
    assert_eq!(site.state(1).await, "WaitingForCleanup/HostCleanup");
    running.stop().await;
}
