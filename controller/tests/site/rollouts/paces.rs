//! Stages can follow racks, and new tenants are kept out of them.

use proto::site::{self, site_server::Site as _};
use tonic::Request;

use super::{LINKS, Rolling, request};
use crate::support::{Database, allocation, host, interface, new_hosts, site_text};

#[tokio::test]
async fn each_named_rack_is_a_stage_and_then_the_rollout_waits_for_the_next() {
    let (site, _) = Rolling::open(Database::sqlite(), 4, &site_text(0), 240.0).await;
    let mut hosts = new_hosts(4);
    for (host, rack) in hosts.iter_mut().zip(["a", "b", "b", "c"]) {
        host.rack = Some(rack.to_owned());
    }
    site.add(&hosts).await;
    site.acknowledge_fleet().await;
    let in_racks = |racks: [&str; 2]| site::RolloutRequest { racks: racks.map(str::to_owned).into(), ..request(LINKS) };
    assert_eq!(site.apply(in_racks(["b", "d"])).await.unwrap_err().message(), "no host is in rack `d`");

    site.apply(in_racks(["b", "a"])).await.unwrap();
    assert_eq!(site.reached().await, [2, 3]);
    let (site, _) = site.restart(&site_text(0)).await;
    site.prove_stage().await;
    let status = site.prove_stage().await;
    assert!(status.state == "paused" && status.awaits_racks, "{status:?}");
    assert_eq!(site.reached().await, [1, 2, 3]);

    let last = site::SteerRolloutRequest { racks: vec!["c".to_owned()], at_once: false };
    site.operators.steer_rollout(Request::new(last)).await.unwrap();
    let status = site.prove_stage().await;
    assert_eq!((status.state.as_str(), status.stage, status.reached_dpus), ("done", 3, 8));
}

#[tokio::test]
async fn a_host_of_a_stage_is_allocated_only_if_no_other_is_free() {
    let site = Rolling::start(4).await;
    let vpc = site.vpc("green", &["10.20.0.0/24"]).await;
    site.apply(request(LINKS)).await.unwrap();
    site.acknowledge_fleet().await;
    assert_eq!(site.reached().await, [3]);
    for expected in [4, 3] {
        let mut any = allocation(1, vec![interface(&vpc.prefixes[0])]);
        any.machine_id.as_mut().unwrap().id = proto::ANY_HOST.into();
        assert_eq!(site.allocate(any).await.unwrap().machine_id, Some((&host(expected)).into()));
    }
}
