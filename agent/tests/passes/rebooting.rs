//! What a DPU runs after a change that has cut it off, and after a reboot.

use std::{fs, time::SystemTime};

use proto::forge::ManagedHostNetworkConfigResponse;
use serde_json::json;
use testbed::Scenario;
use tonic::Code;

use crate::{
    answers::answer,
    sim::{Dpu, new_dpu},
    tenants::rented,
};

/// Nobody answers at its route server.
fn mistyped(number: u8) -> ManagedHostNetworkConfigResponse {
    ManagedHostNetworkConfigResponse { route_servers: vec!["192.0.2.55".into()], ..answer(number) }
}

fn has_no_such_route_server(dpu: &Dpu) {
    dpu.fails(serde_json::from_value::<Scenario>(json!({ "bgp": { "peers": { "192.0.2.55": "Connect" } } })).unwrap());
}

fn applies(dpu: &Dpu) -> usize {
    dpu.commands().iter().filter(|command| command.starts_with("nv config replace")).count()
}

/// HBN comes up empty, and its DHCP server does not run.
fn reboot(dpu: &Dpu) {
    dpu.write("empty.yaml", "- set: {system: {hostname: dpu}}\n");
    dpu.nv("nv config replace {dpu}/empty.yaml");
    dpu.nv("nv config apply -y");
    dpu.remove("kea-dhcp4.running");
    dpu.remove("services.json");
}

#[tokio::test]
async fn a_change_that_has_cut_the_dpu_off_is_not_tried_again_soon() {
    let (controller, dpu) = new_dpu();
    let mut agent = dpu.agent();
    agent.pass().await;
    has_no_such_route_server(&dpu);
    controller.wants(mistyped(2));
    agent.pass().await;
    assert!(applies(&dpu) > 1 && dpu.runs(1));

    for _ in 0..3 {
        agent.pass().await;
    }
    assert_eq!(applies(&dpu), 0);
    let mut agent = dpu.agent();
    agent.pass().await;
    let report = controller.last_report();
    assert!(!dpu.commands().iter().any(|command| command.contains("--confirm ")) && dpu.runs(1));
    assert!(report.network_config_error().contains("no EVPN session is left"), "{report:?}");

    // Once the route server is there, an operator asks for it.
    dpu.fails(Scenario::default());
    agent.retry_now();
    assert!(agent.pass().await.healthy && dpu.runs(2), "{:?}", dpu.status());
}

#[tokio::test]
async fn after_a_reboot_the_last_good_configuration_runs_and_stays() {
    for case in ["no controller", "a change that fails", "broken templates"] {
        let (controller, mut dpu) = new_dpu();
        let mut agent = dpu.agent();
        agent.pass().await;
        let served = dpu.served();
        has_no_such_route_server(&dpu);
        controller.wants(mistyped(2));
        if case == "no controller" {
            agent.pass().await;
            controller.fails(Code::Unavailable);
        } else if case == "broken templates" {
            dpu.write("templates/nvue/etv.nv.j2", "{% if %}");
            dpu.configure(&json!({ "templates": { "dir": "{dpu}/templates" } }));
        }
        reboot(&dpu);
        let mut agent = dpu.agent();
        for pass in 1..=3 {
            agent.pass().await;
            assert!(dpu.runs(1) && dpu.served() == served, "{case}, pass {pass}: {:?}", dpu.status());
        }
    }
}

#[tokio::test]
async fn a_public_address_that_has_left_is_not_announced_after_a_reboot() {
    const ADDRESS: &str = "203.0.113.7";
    for fails in [false, true] {
        let (controller, dpu) = new_dpu();
        let mut moved = rented(1, &json!({ "network_security_group": { "id": "web" } }));
        let mut before = moved.clone();
        before.tenant_interfaces[0].public_addresses = vec![ADDRESS.to_owned()];
        controller.wants(before);
        dpu.agent().pass().await;
        let is_routed =
            || dpu.running().at(&["vrf", "default", "router", "static", &format!("{ADDRESS}/32")]).is_some();
        assert!(is_routed());

        moved.instance_network_config_version = "V2-T2".into();
        if fails {
            // The DPU then stays on what it has brought back.
            has_no_such_route_server(&dpu);
            moved.route_servers = vec!["192.0.2.55".into()];
        }
        controller.wants(moved);
        reboot(&dpu);
        dpu.agent().pass().await;
        assert!(dpu.runs(1) && !is_routed(), "{fails}: {:?}", dpu.status());
        assert_eq!(controller.last_report().instance_network_config_version() == "V2-T2", !fails);
    }
}

#[tokio::test]
async fn a_saved_configuration_is_removed_unless_it_is_the_running_one() {
    const STARTUP: &str = "hbn/etc/nvue.d/startup.yaml";
    let (controller, mut dpu) = new_dpu();
    dpu.configure(&json!({ "hbn": { "root_dir": "{dpu}/hbn" } }));
    // The stand-ins have no root of their own.
    let inside = dpu.path().join("hbn").join(dpu.path().strip_prefix("/").unwrap());
    fs::create_dir_all(inside.parent().unwrap()).unwrap();
    std::os::unix::fs::symlink(dpu.path(), inside).unwrap();
    let mut agent = dpu.agent();
    agent.pass().await;
    dpu.write(STARTUP, "saved by NVUE");
    dpu.agent().pass().await;
    assert!(dpu.read(STARTUP).is_some());

    fs::File::options().write(true).open(dpu.dir.join(STARTUP)).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
    controller.wants(answer(2));
    agent.pass().await;
    assert!(dpu.runs(2) && dpu.read(STARTUP).is_none(), "{:?}", dpu.status());
}
