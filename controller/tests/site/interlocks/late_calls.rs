//! A DPU's call that has waited behind an operator's acceptance does not undo it.

use proto::forge;

use super::accept;
use crate::support::{ManagedSite, dpu, healthy};

/// Waits until so many transactions wait for the database.
async fn until_queued(site: &ManagedSite, writers: usize) {
    while site.store.queued_writers() < writers {
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn a_report_that_waits_behind_an_acceptance_does_not_fence_the_dpu_again() {
    let site = ManagedSite::start(1, "Ready").await;
    let version = Some("V7-T1733950583707475".to_owned());
    let report = forge::DpuNetworkStatus { network_config_version: version, ..healthy(&dpu(1, 0)) };
    site.report(report.clone()).await.unwrap();
    assert!(site.config(&dpu(1, 0)).await.is_err(), "it is fenced");

    let slow_writer = site.store.write().await.unwrap();
    let late_report = async {
        until_queued(&site, 1).await;
        site.report(report).await
    };
    let end_of_slow_writer = async {
        until_queued(&site, 2).await;
        drop(slow_writer);
    };
    let (accepted, reported, ()) = tokio::join!(accept(&site), late_report, end_of_slow_writer);
    accepted.unwrap();
    reported.unwrap();
    let version = site.config(&dpu(1, 0)).await.unwrap().managed_host_config_version;
    assert!(version.starts_with("V8-T"), "{version}");
}

#[tokio::test]
async fn a_poll_that_waits_behind_an_acceptance_does_not_fence_the_dpu_again() {
    const RUNS: &str = "V7-T1733950583707475";
    let site = ManagedSite::start(1, "Ready").await;
    let operator = app::ops::Caller::new(app::ops::Role::Operator, None);
    let slow_writer = site.store.write().await.unwrap();
    let poll_after = async |writers| {
        until_queued(&site, writers).await;
        let mut poll = app::ops::ConfigPoll::default();
        poll.running.network = Some(RUNS.parse().unwrap());
        site.app.operations().dpu_config(&operator, &dpu(1, 0), poll).await
    };
    let acceptance = async {
        until_queued(&site, 1).await;
        accept(&site).await
    };
    let end_of_slow_writer = async {
        until_queued(&site, 3).await;
        drop(slow_writer);
    };
    let (first, accepted, late, ()) = tokio::join!(poll_after(0), acceptance, poll_after(2), end_of_slow_writer);
    accepted.unwrap();
    assert!(first.is_err() && late.is_err());
    let version = site.config(&dpu(1, 0)).await.unwrap().managed_host_config_version;
    assert!(version.starts_with("V8-T"), "{version}");
}
