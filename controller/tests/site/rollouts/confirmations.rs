//! A DPU counts only by its own report, and those that lag behind are named.

use proto::{
    ConfigVersion, forge,
    site::{self, site_server::Site as _},
};
use tonic::Request;

use super::{LINKS, Rolling, request};
use crate::support::{acknowledgement, alert, dpu, host};

async fn running_config(site: &Rolling, id: &proto::MachineId) -> Option<u32> {
    let record = site.store.cached().await.unwrap().current(id).unwrap();
    site.app.operations().running_fleet_config_of(&record, record.dpu(id).unwrap())
}

#[tokio::test]
async fn a_finished_rollout_names_a_failing_dpu_until_it_confirms() {
    let site = Rolling::start(3).await;
    let failing = dpu(3, 1);
    let failure = site.failure_of(&failing).await;
    for edit in [LINKS, ("site.example", "other.example")] {
        site.apply_at_once(edit).await;
        site.report(failure.clone()).await.unwrap();
        let status = site.status().await;
        assert_eq!((status.reached_dpus, status.confirmed_dpus, status.dpus), (5, Some(5), 6));
        assert!(status.unconfirmed[0].starts_with("host-3") && status.unconfirmed[0].ends_with("no session"));
        assert_eq!(running_config(&site, &failing).await, Some(1));
    }
    site.acknowledge(&failing).await;
    // A later change of the host alone takes no confirmation away.
    site.use_admin_network(&host(1), true).await;
    let status = site.status().await;
    assert_eq!((status.reached_dpus, status.unconfirmed_dpus), (6, 0));
    assert_eq!(running_config(&site, &failing).await, Some(3));
}

#[tokio::test]
async fn a_dpu_has_not_gone_back_while_it_is_silent_or_runs_another_build() {
    let site = Rolling::start(3).await;
    site.apply(request(LINKS)).await.unwrap();
    site.acknowledge(&dpu(3, 0)).await;
    assert_eq!(site.status().await.confirmed_dpus, Some(1));
    assert_eq!(site.roll_back(None, false).await.unwrap().reached_dpus, 2);
    assert_eq!(running_config(&site, &dpu(3, 0)).await, Some(2));
    assert_eq!(running_config(&site, &dpu(3, 1)).await, None, "it may have been cut off by the change");

    site.acknowledge(&dpu(3, 1)).await;
    let mut report = acknowledgement(&dpu(3, 0), &site.config(&dpu(3, 0)).await.unwrap());
    report.software = Some(forge::RunningSoftware { takes_agent: true, is_installed: false, ..Default::default() });
    site.report(report).await.unwrap();
    let status = site.status().await;
    assert_eq!(status.reached_dpus, 1);
    assert!(status.unconfirmed[0].contains("has not gone back: it does not run the agent"), "{status:?}");
    site.acknowledge(&dpu(3, 0)).await;
    assert_eq!(site.status().await.reached_dpus, 0);
}

#[tokio::test]
async fn a_rollout_that_only_fenced_dpus_could_try_waits() {
    let site = Rolling::start(2).await;
    for id in [dpu(1, 0), dpu(1, 1), dpu(2, 0), dpu(2, 1)] {
        let mut config = site.config(&id).await.unwrap();
        let given: ConfigVersion = config.managed_host_config_version.parse().unwrap();
        config.managed_host_config_version = given.next(given.micros() + 1).to_string();
        site.report(acknowledgement(&id, &config)).await.unwrap();
    }
    site.apply(request(LINKS)).await.unwrap();
    let status = site.advance().await;
    assert_eq!((status.state.as_str(), status.stage, status.reached_dpus), ("running", 0, 0));
    assert!(status.reason.starts_with("no DPU can try it"), "{status:?}");

    let hurry = site::SteerRolloutRequest { at_once: true, ..Default::default() };
    let status = site.operators.steer_rollout(Request::new(hurry)).await.unwrap().into_inner();
    assert_eq!((status.state.as_str(), status.reached_dpus, status.overdue_dpus), ("done", 0, 4));
}

#[tokio::test]
async fn a_notice_counts_against_a_rollout_only_if_it_is_about_a_new_route_server() {
    let site = Rolling::start(3).await;
    let second = request(("[10.180.61.5]", "[10.180.61.5, 10.180.61.6]"));
    site.apply(site::RolloutRequest { allow_openings: true, ..second }).await.unwrap();
    for (server, good_dpus) in [("10.180.61.5", 1), ("10.180.61.6", 0)] {
        let mut report = acknowledgement(&dpu(3, 0), &site.config(&dpu(3, 0)).await.unwrap());
        report.dpu_health.as_mut().unwrap().alerts = vec![alert("BgpPeeringRouteServer", server, &[])];
        site.report(report).await.unwrap();
        assert_eq!(site.advance().await.good_dpus, good_dpus, "{server}");
    }
}
