//! Builds of the agent are uploaded in parts, and count only with their digest.

use data_encoding::HEXLOWER;
use proto::{
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use sha2::{Digest as _, Sha256};
use tonic::{Request, Status};

use super::{LINKS, Rolling};
use crate::support::{Database, acknowledgement, dpu};

on_each_database!(only_a_whole_build_is_rolled_out_and_only_to_dpus_that_take_it);

async fn only_a_whole_build_is_rolled_out_and_only_to_dpus_that_take_it(database: &Database) {
    let site = Rolling::in_database(database.shared(), 4, 240.0).await;
    let sha256 = HEXLOWER.encode(&Sha256::digest(b"\x7fELF\0\xff"));
    let upload = async |part, content: &[u8]| -> Result<(), Status> {
        let part = site::AgentBuildPart { sha256: sha256.clone(), part, parts: 2, content: content.into() };
        site.operators.upload_agent_build(Request::new(part)).await.map(drop)
    };
    let request = site::RolloutRequest { agent_sha256: Some(sha256.clone()), ..Default::default() };
    assert!(upload(1, b"\0\xff").await.unwrap_err().message().contains("part 0 of the build is missing"));
    upload(0, b"\x7fELF").await.unwrap();
    assert!(upload(1, b"\0\0").await.unwrap_err().message().contains("is not that of the parts"));
    assert!(site.apply(request.clone()).await.unwrap_err().message().contains("no such build"));
    upload(1, b"\0\xff").await.unwrap();
    upload(1, b"later").await.unwrap();

    assert!(site.apply(request.clone()).await.unwrap_err().message().contains("none could try this build"));

    // The agents of the other hosts are older.
    let report = async |software: forge::RunningSoftware| {
        for place in 0..2 {
            let status = acknowledgement(&dpu(4, place), &site.config(&dpu(4, place)).await.unwrap());
            site.report(forge::DpuNetworkStatus { software: Some(software.clone()), ..status }).await.unwrap();
        }
        site.advance().await
    };
    let installed = forge::RunningSoftware { takes_agent: true, is_installed: true, ..Default::default() };
    report(installed.clone()).await;
    let plan = site.operators.plan_rollout(Request::new(request.clone())).await.unwrap().into_inner();
    assert_eq!((plan.dpus, plan.self_managed_dpus), (2, 6));
    site.apply(request).await.unwrap();
    let mut poll = Request::new(forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(4, 0)).into()) });
    poll.metadata_mut().insert(proto::READS_WALLS, "1".parse().unwrap());
    let told = site.forge.get_managed_host_network_config(poll).await.unwrap().into_inner();
    assert_eq!(told.software.unwrap().agent_sha256, sha256);
    let part = forge::AgentBuildPartRequest { sha256: sha256.clone(), part: 1 };
    assert_eq!(site.forge.get_agent_build_part(Request::new(part)).await.unwrap().into_inner().content, b"\0\xff");

    report(installed.clone()).await;
    assert!(report(installed.clone()).await.waiting[0].contains("does not run its agent"));
    let new = forge::RunningSoftware { agent_sha256: sha256.clone(), is_installed: false, ..installed };
    let crashed = forge::RunningSoftware { has_crashed_on_probation: true, ..new.clone() };
    report(crashed.clone()).await;
    assert!(report(crashed).await.waiting[0].contains("start the new agent again"));
    report(new.clone()).await;
    assert_eq!(report(new).await.state, "done");
}

#[tokio::test]
async fn a_failed_build_counts_against_new_settings_only_if_it_fails_under_them() {
    for (has_failed_before, state) in [(true, "running"), (false, "rolled_back")] {
        let site = Rolling::start(4).await;
        let report_failure = async || {
            let agent_error = "build 7a800f140ae6: it has ended without a report".to_owned();
            let software = forge::RunningSoftware { takes_agent: true, agent_error, ..Default::default() };
            let status = acknowledgement(&dpu(3, 0), &site.config(&dpu(3, 0)).await.unwrap());
            site.report(forge::DpuNetworkStatus { software: Some(software), ..status }).await.unwrap();
        };
        if has_failed_before {
            report_failure().await;
        }
        site.apply(super::request(LINKS)).await.unwrap();
        assert!(site.reached().await.contains(&3));
        report_failure().await;

        let status = site.advance().await;
        assert_eq!(status.state, state);
        assert_eq!(status.good_dpus, u32::from(has_failed_before));
    }
}
