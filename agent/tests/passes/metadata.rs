//! The metadata service: what the host is told, when it is told nothing, and what it cannot do to the agent.

use std::{net::Ipv4Addr, time::Duration};

use agent::Agent;
use proto::forge::{FlatInterfaceConfig, ManagedHostNetworkConfigResponse};
use serde_json::json;
use testbed::{Fault, MetadataClient, Scenario, Step, real::ScriptedController};
use tonic::Code;

use crate::{
    answers::answer,
    notifications::{is_woken, stays_idle},
    sim::{Dpu, new_dpu},
};

const USER_DATA: &str = "GET /latest/user-data";
const PHONE_HOME: &str = "POST /latest/meta-data/phone_home";

/// The instance `i-1`, `i-2`, …; all have the same address.
fn tenant(number: u8) -> ManagedHostNetworkConfigResponse {
    let instance = json!({
        "id": { "value": format!("i-{number}") },
        "config": { "os": { "user_data": format!("secret {number}") }, "tenant": { "hostname": "web" } },
    });
    let port = json!({ "vlan_id": 100, "gateway": "127.20.0.1/24", "ip": "127.20.0.9" });
    ManagedHostNetworkConfigResponse {
        use_admin_network: false,
        tenant_interfaces: vec![serde_json::from_value::<FlatInterfaceConfig>(port).unwrap()],
        instance_network_config_version: "V1-T1".into(),
        instance: Some(serde_json::from_value(instance).unwrap()),
        ..answer(number)
    }
}

async fn serving() -> (ScriptedController, Dpu, Agent, MetadataClient) {
    let (controller, mut dpu) = new_dpu();
    let host = MetadataClient::new(Ipv4Addr::new(127, 20, 0, 9)).unwrap();
    dpu.configure(&json!({ "metadata": { "listen": [host.service], "site_name": "pdx01" } }));
    controller.wants(tenant(1));
    let mut agent = dpu.agent();
    agent.pass().await;
    assert_eq!(host.ask(USER_DATA).await, "200 secret 1");
    (controller, dpu, agent, host)
}

/// Ends an agent, and waits until its port is closed.
async fn end(agent: Agent, host: &MetadataClient) {
    drop(agent);
    while host.connect().await.is_ok() {}
}

#[tokio::test]
async fn only_the_host_is_told_about_its_instance() {
    let (_controller, _dpu, _agent, host) = serving().await;
    for (request, response) in [
        ("GET /latest/meta-data/", "200 asn\nhostname\ninstance-id\nlocal-hostname\npublic-ipv4\nsitename"),
        ("GET /2009-04-04/meta-data/instance-id", "200 i-1"),
        ("GET /latest/meta-data/hostname", "200 web"),
        ("GET /latest/meta-data/public-ipv4", "200 127.20.0.9"),
        ("GET /latest/meta-data/sitename?x", "200 pdx01"),
        ("GET /latest/ipxe", "404"),
        ("GET /latest/../intent.pb", "404"),
        ("GET /latest/meta-data/phone_home", "404"),
        ("PUT /latest/user-data", "405"),
        ("\0", "400"),
    ] {
        assert_eq!(host.ask(request).await, response, "{request}");
    }
    let neighbour = MetadataClient { host: Ipv4Addr::new(127, 20, 0, 10), ..host };
    assert_eq!(neighbour.ask(USER_DATA).await, "");
}

#[tokio::test]
async fn data_goes_with_the_tenant_even_if_the_network_stays() {
    let mut quarantined = tenant(1);
    quarantined.managed_host_config.as_mut().unwrap().quarantine_state = Some(Default::default());
    for (case, next, told) in [
        ("admin network", Ok(ManagedHostNetworkConfigResponse { use_admin_network: true, ..tenant(1) }), ""),
        ("unusable", Ok(ManagedHostNetworkConfigResponse { asn: 0, ..answer(2) }), ""),
        ("next tenant", Ok(tenant(2)), ""),
        ("quarantine", Ok(quarantined), ""),
        ("forgotten", Err(Code::NotFound), ""),
        ("no controller", Err(Code::Unavailable), "200 secret 1"),
        ("no change", Ok(tenant(1)), "200 secret 1"),
    ] {
        let (controller, dpu, mut agent, host) = serving().await;
        let early = host.connect().await.unwrap();
        // Connections are accepted in order, so the early one is open after this.
        host.ask(USER_DATA).await;
        let refused = Fault { says: Some("Error: no".into()), ..Fault::on(Step::Replace) };
        dpu.fails(Scenario { faults: vec![refused], ..Scenario::default() });
        controller.script().answer = next.map(Box::new);
        agent.pass().await;
        assert_eq!(MetadataClient::send(early, &format!("{USER_DATA} HTTP/1.1\r\n\r\n")).await, told, "{case}");
        assert_eq!(host.ask(USER_DATA).await, told, "{case}");
    }
}

#[tokio::test]
async fn a_call_home_arrives_once_and_only_for_its_instance() {
    let (controller, dpu, mut agent, host) = serving().await;
    controller.fails(Code::Internal);
    for _ in 0..3 {
        assert_eq!(host.ask(PHONE_HOME).await, "200");
    }
    agent.pass().await;
    end(agent, &host).await;
    let mut agent = dpu.agent();
    agent.pass().await;
    assert_eq!(host.ask(USER_DATA).await, "", "nothing is served from disk");
    controller.wants(tenant(1));
    agent.pass().await;
    agent.pass().await;
    assert_eq!(controller.script().phoned_home, ["i-1"]);

    assert_eq!(host.ask(PHONE_HOME).await, "200");
    controller.wants(tenant(2));
    agent.pass().await;
    assert_eq!(host.ask(USER_DATA).await, "200 secret 2");
    assert_eq!(controller.script().phoned_home, ["i-1"]);
}

#[tokio::test]
async fn ssh_keys_are_where_cloud_init_reads_them() {
    let (controller, _dpu, mut agent, host) = serving().await;
    let mut config = tenant(1);
    let os = config.instance.as_mut().unwrap().config.as_mut().unwrap().os.as_mut().unwrap();
    os.ssh_keys = Some(proto::common::StringList { items: vec!["ssh-rsa A".into(), "ssh-rsa B b".into()] });
    controller.wants(config);
    agent.pass().await;
    for (path, response) in [
        ("", "200 asn\nhostname\ninstance-id\nlocal-hostname\npublic-ipv4\npublic-keys/\nsitename"),
        ("public-keys/", "200 0=key-0\n1=key-1"),
        ("public-keys/0/", "200 openssh-key"),
        ("public-keys/1/openssh-key", "200 ssh-rsa B b\n"),
        ("public-keys/2/openssh-key", "404"),
    ] {
        assert_eq!(host.ask(&format!("GET /2009-04-04/meta-data/{path}")).await, response, "{path}");
    }
}

#[tokio::test]
async fn boot_requests_are_relayed_for_a_site_with_a_boot_service() {
    let (controller, _dpu, mut agent, host) = serving().await;
    assert_eq!(host.ask("GET /latest/boot/task").await, "404");
    let successes = controller.last_report().dpu_health.unwrap().successes;
    assert!(successes.iter().any(|success| success.target() == types::installer::RELAY_TARGET));
    controller.wants(ManagedHostNetworkConfigResponse { relay_boot: true, ..tenant(1) });
    agent.pass().await;
    let report = "POST /latest/boot/report HTTP/1.1\r\ncontent-length: 2\r\n\r\n{}";
    assert_eq!(MetadataClient::send(host.connect().await.unwrap(), report).await, "200 RESOURCE_REPORT");
    assert_eq!(host.ask("GET /latest/ipxe?a=b").await, "200 RESOURCE_SCRIPT");
    assert_eq!(host.ask("HEAD /latest/ipxe").await, "405");
    assert_eq!(host.ask("GET /latest/boot/task").await, "200 RESOURCE_TASK");
    let relayed = controller.script().relayed.clone();
    assert_eq!((relayed.len(), relayed[0].content.as_slice()), (3, b"{}".as_slice()));
    assert_eq!(relayed[0].instance_id.as_ref().unwrap().value, "i-1");
    for (code, status) in [(Code::Aborted, "409"), (Code::Internal, "503")] {
        controller.fails(code);
        assert_eq!(host.ask("GET /latest/ipxe").await, status);
    }
}

#[tokio::test]
async fn a_hostile_host_blocks_only_itself() {
    let (controller, _dpu, mut agent, host) = serving().await;
    let long = "x".repeat(40_000);
    for (request, response) in [
        (format!("{USER_DATA} HTTP/1.1\r\nx: {long}\r\n\r\n"), "431"),
        (format!("{PHONE_HOME} HTTP/1.1\r\ncontent-length: 99999999999\r\n\r\n{long}"), "413"),
    ] {
        assert_eq!(MetadataClient::send(host.connect().await.unwrap(), &request).await, response);
    }
    let mut silent = Vec::new();
    for _ in 0..16 {
        silent.push(host.connect().await.unwrap());
    }
    assert_eq!(host.ask(USER_DATA).await, "");
    assert!(agent.pass().await.healthy);
    assert_eq!(controller.script().reports.len(), 2);
    for stream in silent {
        let closed = tokio::time::timeout(Duration::from_secs(30), MetadataClient::send(stream, "GET /"));
        assert_eq!(closed.await.unwrap(), "");
    }
    assert_eq!(host.ask(USER_DATA).await, "200 secret 1");
}

#[tokio::test]
async fn a_taken_port_is_an_alert_until_it_is_free() {
    let (controller, dpu, first, host) = serving().await;
    let mut agent = dpu.agent();
    agent.pass().await;
    let report = controller.last_report();
    assert_eq!(report.network_config_version(), "V1-T1");
    let alerts: Vec<String> = report.dpu_health.unwrap().alerts.into_iter().map(|alert| alert.id).collect();
    assert_eq!(alerts, ["MetadataService"]);
    end(first, &host).await;
    assert!(agent.pass().await.healthy);
    assert_eq!(host.ask(USER_DATA).await, "200 secret 1");
}

#[tokio::test(flavor = "current_thread")]
async fn a_call_home_causes_a_pass_but_only_one_in_a_period() {
    let (controller, mut dpu, agent, host) = serving().await;
    end(agent, &host).await;
    dpu.configure(&json!({ "period": { "loop_secs": 3600, "longest_backoff_secs": 3600 } }));
    let mut agent = dpu.agent();
    agent.pass().await;
    assert_eq!(host.ask(PHONE_HOME).await, "200");
    assert!(is_woken(&mut agent).await);
    agent.pass().await;
    assert_eq!(controller.script().phoned_home, ["i-1"]);
    assert_eq!(host.ask(PHONE_HOME).await, "200");
    assert!(stays_idle(&mut agent).await);
}
