//! A rollout reaches a few DPUs first, and goes on or back by what they report.

use proto::{
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use tonic::{Code, Request};

use super::{LINKS, Rolling, request};
use crate::support::{Database, acknowledgement, alert, dpu, eventually, host, site_text};

on_each_database!(stages_grow_from_free_hosts_to_tenants_and_outlast_a_restart);

async fn stages_grow_from_free_hosts_to_tenants_and_outlast_a_restart(database: &Database) {
    let mut site = Rolling::in_database(database.shared(), 8, 240.0).await;
    let begun = site.apply(request(LINKS)).await.unwrap();
    assert_eq!((begun.state.as_str(), begun.stage, begun.reached_dpus, begun.dpus), ("running", 1, 4, 16));
    let waiting = site.advance().await;
    assert_eq!((waiting.stage, waiting.waiting.len()), (1, 4), "nothing goes on without the DPUs' word");
    assert_eq!(site.apply(request(("asn: 65001", "asn: 65002"))).await.unwrap_err().code(), Code::FailedPrecondition);

    let mut stages = vec![site.reached().await];
    while site.prove_stage().await.state == "running" && stages.len() < 10 {
        (site, _) = site.restart(&site_text(0)).await;
        stages.push(site.reached().await);
    }
    assert_eq!(stages, [vec![3, 4], vec![1, 3, 4, 5, 6, 7, 8], Vec::from_iter(1..=8)]);
    let done = site.status().await;
    assert_eq!((done.state.as_str(), done.active.unwrap().number), ("done", 2));
    let (site, _) = site.restart(&site_text(0)).await;
    assert_eq!(site.reached().await.len(), 8, "a site file that nobody has edited undoes nothing");
}

#[tokio::test]
async fn it_goes_back_if_a_dpu_refuses_gets_worse_or_falls_silent() {
    for why in ["has not applied it: no session", "has BgpPeeringTor p0_if", "has not reported since"] {
        let site = Rolling::in_database(Database::sqlite(), 4, if why.contains("applied") { 240.0 } else { 1.0 }).await;
        let (first, tenant) = (dpu(3, 0), site.config(&dpu(1, 0)).await.unwrap());
        let before = site.config(&first).await.unwrap();
        site.apply(request(LINKS)).await.unwrap();
        let mut report = acknowledgement(&first, &site.config(&first).await.unwrap());
        if why.contains("applied") {
            report = acknowledgement(&first, &before);
            report.network_config_error = Some("no session".into());
        }
        if why.contains("Bgp") {
            report.dpu_health.as_mut().unwrap().alerts = vec![alert("BgpPeeringTor", "p0_if", &["PreventAllocations"])];
        }
        eventually(why, async || {
            if !why.contains("reported") {
                site.report(report.clone()).await.unwrap();
            }
            site.acknowledge(&dpu(3, 1)).await;
            site.advance().await.state == "rolled_back"
        })
        .await;
        let (status, after) = (site.status().await, site.config(&first).await.unwrap());
        assert!(status.reason.contains(why) && status.stage == 1, "{status:?}");
        assert!(
            site.reached().await.is_empty() && after.managed_host_config_version != before.managed_host_config_version
        );
        assert_eq!(site.config(&dpu(1, 0)).await.unwrap(), tenant, "a tenant's DPU has heard nothing of it");
    }
}

#[tokio::test]
async fn a_dpu_that_was_unhealthy_or_silent_before_holds_nothing_up() {
    let site = Rolling::start(3).await;
    site.add(&crate::support::new_hosts(4)).await;
    let ailing = async || {
        site.acknowledge_fleet().await;
        let mut report = acknowledgement(&dpu(3, 0), &site.config(&dpu(3, 0)).await.unwrap());
        report.dpu_health.as_mut().unwrap().alerts = vec![alert("BgpPeeringTor", "p0_if", &["PreventAllocations"])];
        site.report(report).await.unwrap();
    };
    ailing().await;
    site.apply(request(LINKS)).await.unwrap();
    for _ in 0..8 {
        ailing().await;
        site.advance().await;
    }
    assert_eq!(site.status().await.state, "done");
    assert_eq!(site.config(&dpu(4, 0)).await.unwrap().min_dpu_functioning_links, Some(1));
}

#[tokio::test]
async fn a_working_dpu_is_watched_although_each_host_has_one_in_error() {
    let site = Rolling::start(3).await;
    let fail = async |dpu: &proto::MachineId, config: &forge::ManagedHostNetworkConfigResponse| {
        let network_config_error = Some("no session".into());
        site.report(forge::DpuNetworkStatus { network_config_error, ..acknowledgement(dpu, config) }).await.unwrap();
    };
    for n in 1..=3 {
        fail(&dpu(n, 0), &site.config(&dpu(n, 0)).await.unwrap()).await;
    }
    let before = site.config(&dpu(3, 1)).await.unwrap();
    let begun = site.apply(request(LINKS)).await.unwrap();
    assert_eq!((begun.state.as_str(), site.reached().await), ("running", vec![3]));
    fail(&dpu(3, 1), &before).await;
    let status = site.advance().await;
    assert!(status.state == "rolled_back" && status.reason.starts_with("1 of 1 DPUs"), "{status:?}");
}

#[tokio::test]
async fn operators_pause_resume_and_roll_back_and_a_quarantine_waits_for_none_of_it() {
    let site = Rolling::start(4).await;
    let revert = async || site.operators.revert_rollout(Request::new(site::RevertRolloutRequest::default())).await;
    assert_eq!(revert().await.unwrap_err().message(), "there is no former configuration");
    site.apply(request(LINKS)).await.unwrap();
    site.operators.pause_rollout(Request::new(site::PauseRolloutRequest {})).await.unwrap();
    assert_eq!((site.prove_stage().await.state.as_str(), site.reached().await), ("paused", vec![3]));

    let quarantine_state = Some(forge::ManagedHostQuarantineState::default());
    let order = forge::SetManagedHostQuarantineStateRequest { machine_id: Some((&host(2)).into()), quarantine_state };
    site.forge.set_managed_host_quarantine_state(Request::new(order)).await.unwrap();
    assert!(site.config(&dpu(2, 0)).await.unwrap().managed_host_config.unwrap().quarantine_state.is_some());
    assert_eq!(site.reached().await, [3]);

    site.operators.resume_rollout(Request::new(site::ResumeRolloutRequest {})).await.unwrap();
    assert_eq!(site.advance().await.stage, 2);
    assert_eq!(revert().await.unwrap().into_inner().state, "rolled_back");
    assert!(site.reached().await.is_empty());

    assert!(revert().await.unwrap_err().message().contains("has gone back already"));

    // After one that is done, the way back has stages, too.
    site.acknowledge_fleet().await;
    site.apply(request(LINKS)).await.unwrap();
    site.finish().await;
    assert_eq!(revert().await.unwrap().into_inner().state, "running");
    assert_eq!(site.reached().await, [1, 2, 4]);
    site.finish().await;
    assert!(site.reached().await.is_empty());
}
