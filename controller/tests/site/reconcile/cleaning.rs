//! A tenant's data does not outlive the tenant's time on a host, whichever way the host becomes free.

use std::time::Duration;

use tokio::time::sleep;
use tonic::Code;

use crate::support::{DPUS, ManagedSite, allocation, dpu, healthy, host, interface, new_hosts, settings};

/// The host goes to be cleaned, nobody gets it before it is, and a cleaning that failed is none.
async fn is_cleaned_before_the_next_tenant(site: &ManagedSite) {
    let vpc = site.vpc("green", &["10.30.0.0/24"]).await;
    let wanted = || allocation(1, vec![interface(&vpc.prefixes[0])]);
    let refused = site.allocate(wanted()).await.unwrap_err();
    assert_eq!(refused.code(), Code::FailedPrecondition, "{refused:?}");
    assert!(refused.message().contains("it has not been cleaned since its last tenant"), "{refused:?}");

    let running = site.reconcile(settings());
    site.until_state(1, "WaitingForCleanup/HostCleanup").await;
    site.event("cleaned", &[("failed", "true")]).await.unwrap();
    site.until_state(1, "Failed").await;
    sleep(Duration::from_millis(300)).await;
    site.put_in_state(&host(1), "Ready").await;
    site.until_state(1, "WaitingForCleanup/HostCleanup").await;
    site.event("cleaned", &[]).await.unwrap();
    site.until(1, "a clean host", |record| !record.life.state.as_str().starts_with("WaitingForCleanup")).await;
    running.stop().await;
    site.put_in_state(&host(1), "Ready").await;
    for place in 0..DPUS {
        site.report(healthy(&dpu(1, place))).await.unwrap();
    }
    site.allocate(wanted()).await.unwrap();
}

#[tokio::test]
async fn a_host_that_was_reset_is_cleaned_first() {
    let site = ManagedSite::start(1, "Ready").await;
    let vpc = site.create_vpc().await;
    let instance = site.create_instance(1, &vpc).await;
    // Between its release and its cleaning it was reset, and came as far as this.
    site.drop_instance(&instance).await;
    is_cleaned_before_the_next_tenant(&site).await;
}

#[tokio::test]
async fn a_result_that_nobody_waits_for_cleans_nothing() {
    let site = ManagedSite::start(1, "Ready").await;
    let instance = site.create_instance(1, &site.create_vpc().await).await;
    site.drop_instance(&instance).await;
    for state in ["Failed", "PostAssignedMeasuring/WaitingForMeasurements", "Ready"] {
        site.put_in_state(&host(1), state).await;
        for kind in ["cleaned", "validated"] {
            let refused = site.event(kind, &[]).await.unwrap_err();
            assert_eq!(refused.message(), format!("host-1 has no open work order whose result is `{kind}`"), "{state}");
        }
    }
    is_cleaned_before_the_next_tenant(&site).await;
}

#[tokio::test]
async fn a_deleted_host_that_comes_back_is_cleaned_first() {
    let site = ManagedSite::start(1, "Ready").await;
    let vpc = site.create_vpc().await;
    site.create_instance(1, &vpc).await;
    let mut known = new_hosts(1);
    known[0].bmc = site.record(1).await.host.bmc;
    site.forget_host(1).await;
    site.write(async |tx| tx.restore_host("host-1").await.unwrap()).await;
    site.add(&known).await;
    is_cleaned_before_the_next_tenant(&site).await;
}

#[tokio::test]
async fn a_host_is_reset_only_where_the_rules_do_it() {
    let site = ManagedSite::start(1, "Ready").await;
    site.request("reset", &[]).await.unwrap();
    // Asked again before the rules have looked.
    site.request("reset", &[]).await.unwrap();
    for state in ["Decommissioning/Decommissioned", "Decommissioning/SuppressingBmcDhcp", "ForceDeletion"] {
        site.put_in_state(&host(1), state).await;
        let refused = site.request("reset", &[]).await.unwrap_err();
        assert_eq!(refused.code(), Code::FailedPrecondition);
        let told = format!("host-1 cannot be reset: the rules do not do that in state {state}");
        assert_eq!(refused.message(), told);
    }

    let site = ManagedSite::start(1, "Ready").await;
    for (kind, arguments, told) in [
        ("manual_upgrade_done", vec![], "host-1 waits for no upgrade by hand: the rules do not do that in state Ready"),
        (
            "dpu_reprovision",
            vec![("dpus", "host-1-dpu0,host-1-dpu7")],
            "host-1 has no DPU `host-1-dpu7`, did you mean `host-1-dpu0`?",
        ),
    ] {
        let refused = site.request(kind, &arguments).await.unwrap_err();
        assert_eq!((refused.code(), refused.message()), (Code::FailedPrecondition, told));
    }
    let refused = site.event("dhcp_suppressed", &[("mac", "02:00:00:00:99:99")]).await.unwrap_err();
    assert_eq!(refused.message(), "host-1 has no MAC address `02:00:00:00:99:99`");
    let vpc = site.create_vpc().await;
    site.create_instance(1, &vpc).await;
    let refused = site.request("reset", &[]).await.unwrap_err();
    assert!(refused.message().ends_with("in state Ready with an instance"), "{refused:?}");
}
