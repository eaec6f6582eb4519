//! HBN may refuse what only Cumulus Linux is known to take: then another form follows, and the DPU fails closed.

use proto::forge::{DpuSafeguards, ManagedHostNetworkConfigResponse, VpcVirtualizationType};
use serde_json::{Value, json};
use testbed::{Fault, Refusal, Scenario, Step, Tree};

use crate::{
    answers::answer,
    sim::{Dpu, new_dpu},
    tenants::{quarantined, rented},
};

const ALL: [Refusal; 6] = [
    Refusal::LinkDown,
    Refusal::OutboundRanges,
    Refusal::NeighborDiscovery,
    Refusal::PrefixLimits,
    Refusal::Related,
    Refusal::Wildcards,
];

/// A stateful group that lets these TCP ports in, and everything out.
fn group(first: u16, last: u16) -> Value {
    let rule = |rule| json!({ "rule": rule, "src_prefixes": ["0.0.0.0/0"], "dst_prefixes": ["0.0.0.0/0"] });
    json!({ "id": "web", "stateful_egress": true, "rules": [
        rule(json!({ "direction": 1, "protocol": 4, "action": 2, "dst_port_start": first, "dst_port_end": last })),
        rule(json!({ "direction": 2, "protocol": 1, "action": 2 })),
    ]})
}

fn with_safeguards(config: ManagedHostNetworkConfigResponse) -> ManagedHostNetworkConfigResponse {
    let safeguards = DpuSafeguards { requires_policy: true, password_on_all_dpus: true, max_host_routes: 256 };
    ManagedHostNetworkConfigResponse { safeguards: Some(safeguards), ..config }
}

/// How often a key is in a configuration.
fn count(tree: &Tree, key: &str) -> usize {
    tree.entries(&[]).map(|(name, below)| usize::from(name == key) + count(below, key)).sum()
}

fn policy(dpu: &Dpu) -> String {
    dpu.dir.installed_policy().unwrap_or_default()
}

#[tokio::test]
async fn a_tenant_is_served_whatever_hbn_refuses() {
    let singles = ALL.map(|refusal| vec![refusal]);
    for refusals in singles.into_iter().chain([Vec::new(), ALL.to_vec()]) {
        let (controller, mut dpu) = new_dpu();
        dpu.configure(&json!({ "dhcp": { "ipv6": true } }));
        dpu.refuses(&refusals);
        let ipv6 = json!({ "ip": "2001:db8::5", "interface_prefix": "2001:db8::1/64" });
        let port = json!({ "network_security_group": group(30_000, 30_099), "ipv6_interface_config": ipv6 });
        controller.wants(with_safeguards(rented(1, &port)));
        let mut agent = dpu.agent();
        agent.pass().await;
        let (report, running) = (controller.last_report(), dpu.running());
        assert_eq!(report.network_config_version.as_deref(), Some("V1-T1"), "{refusals:?}: {:?}", dpu.status());

        let has = |key| count(&running, key) > 0;
        let takes = |refusal| !refusals.contains(&refusal);
        assert_eq!(
            (has("30000:30099"), !has("30042")),
            (takes(Refusal::OutboundRanges), takes(Refusal::OutboundRanges))
        );
        assert_eq!(has("neighbor-discovery"), takes(Refusal::NeighborDiscovery), "{refusals:?}");
        assert_eq!(has("frr.conf"), !takes(Refusal::NeighborDiscovery), "{refusals:?}");
        assert_eq!(has("prefix-limits"), takes(Refusal::PrefixLimits), "{refusals:?}");
        assert_eq!(has("related"), takes(Refusal::Related), "{refusals:?}");
        assert_eq!(policy(&dpu).contains("-i vlan+ -j DROP"), takes(Refusal::Wildcards), "{refusals:?}");
        assert!(policy(&dpu).contains("-i vlan100 -s 10.20.0.0/24 -p icmp -j ACCEPT\n-A INPUT -i vlan100 -j DROP"));

        // What is lost is said, and keeps no tenant away.
        let alerts = report.dpu_health.unwrap().alerts;
        let losses = [Refusal::PrefixLimits, Refusal::Related].into_iter().filter(|refusal| !takes(*refusal));
        assert_eq!(alerts.iter().flat_map(|alert| alert.message.lines()).count(), losses.count(), "{alerts:?}");
        assert!(alerts.iter().all(|alert| alert.classifications.is_empty()), "{alerts:?}");

        // The form is kept, also by the next agent.
        dpu.commands();
        agent.pass().await;
        assert!(!dpu.commands().iter().any(|command| command.starts_with("nv config apply")), "{refusals:?}");
        dpu.agent().pass().await;
        assert!(dpu.running() == running && dpu.status().error.is_none(), "{refusals:?}: {:?}", dpu.status());
    }
}

#[tokio::test]
async fn a_refused_rule_of_a_tenant_does_not_keep_an_ended_peering_open() {
    let (controller, dpu) = new_dpu();
    let mut agent = dpu.agent();
    let port =
        |peers: &[&str], port| json!({ "vpc_peer_prefixes": peers, "network_security_group": group(port, port) });
    controller.wants(rented(1, &port(&["10.21.7.0/24"], 443)));
    agent.pass().await;
    // The walls deny what is around the peer.
    let is_peer_open = || format!("{:?}", dpu.running()).contains("10.21.6.0/24");
    assert!(is_peer_open());

    refuse_port(&dpu);
    controller.wants(rented(2, &port(&[], 31_337)));
    agent.pass().await;
    let report = controller.last_report();
    assert!(!is_peer_open() && count(&dpu.running(), "443") == 1, "{report:?}");
    assert_ne!(report.instance_network_config_version.as_deref(), Some("V2-T2"));
    assert!(report.network_config_error().contains("isolation policy is up to date"), "{report:?}");
}

/// NVUE refuses the port 31337 of a group.
fn refuse_port(dpu: &Dpu) {
    let says = Some("Invalid config [rev_id: 2]".into());
    let refusal = Fault { given: Some("31337".into()), says, ..Fault::on(Step::Apply) };
    dpu.fails(Scenario { faults: vec![refusal], ..Scenario::default() });
}

#[tokio::test]
async fn a_refused_move_to_a_bridged_vpc_leaves_the_routed_one_as_it_was() {
    let (controller, dpu) = new_dpu();
    let mut agent = dpu.agent();
    let link = json!({ "is_l2_segment": false, "gateway": "10.20.0.2/31", "interface_prefix": "10.20.0.2/31" });
    let network_virtualization_type = Some(VpcVirtualizationType::Fnn.into());
    let routed = ManagedHostNetworkConfigResponse {
        network_virtualization_type,
        asn: 65_001,
        routing_profile: Some(Default::default()),
        datacenter_asn: 64_512,
        ..rented(1, &link)
    };
    controller.wants(routed.clone());
    agent.pass().await;
    assert_eq!(dpu.status().error, None);
    let before = dpu.running();

    refuse_port(&dpu);
    let bridged = rented(2, &json!({ "network_security_group": group(31_337, 31_337) }));
    controller.wants(ManagedHostNetworkConfigResponse {
        managed_host_config: routed.managed_host_config,
        datacenter_asn: 64_512,
        ..bridged
    });
    agent.pass().await;
    let report = controller.last_report();
    assert!(report.network_config_error().contains("isolation policy is up to date"), "{report:?}");
    assert!(dpu.running() == before, "{:?}", dpu.running());
}

#[tokio::test]
async fn a_network_that_was_given_up_in_quarantine_does_not_come_back() {
    let (controller, dpu) = new_dpu();
    let mut agent = dpu.agent();
    controller.wants(rented(1, &json!({ "vni": 10_777 })));
    agent.pass().await;
    assert_eq!(count(&dpu.running(), "10777"), 1);

    refuse_port(&dpu);
    let moved = rented(2, &json!({ "network_security_group": group(31_337, 31_337) }));
    controller.wants(quarantined(moved.clone()));
    agent.pass().await;
    assert_eq!(controller.last_report().instance_network_config_version(), "V2-T2");
    let cut_off = dpu.running();

    controller.wants(ManagedHostNetworkConfigResponse { managed_host_config_version: "V3-T3".into(), ..moved });
    agent.pass().await;
    let report = controller.last_report();
    assert!(dpu.running() == cut_off && report.network_config_error().contains("Invalid config"), "{report:?}");
}

#[tokio::test]
async fn without_its_policy_file_a_dpu_takes_no_tenant_where_the_site_says_so() {
    for is_required in [true, false] {
        let of_site = |config| if is_required { with_safeguards(config) } else { config };
        let (controller, dpu) = new_dpu();
        dpu.fails(Scenario { faults: vec![Fault::on(Step::Policy)], ..Scenario::default() });
        let mut agent = dpu.agent();
        controller.wants(of_site(answer(1)));
        agent.pass().await;
        let alerts = controller.last_report().dpu_health.unwrap().alerts;
        assert_eq!(alerts[0].id, "ControlPlanePolicy");
        assert_eq!(alerts[0].classifications.contains(&"PreventAllocations".into()), is_required);

        // As after `--allow-unhealthy`.
        controller.wants(of_site(rented(2, &json!({}))));
        agent.pass().await;
        assert_eq!(dpu.runs(2), !is_required, "{:?}", dpu.status());

        dpu.fails(Scenario::default());
        agent.retry_now();
        assert!(agent.pass().await.healthy && dpu.runs(2), "{:?}", dpu.status());
    }
}

#[tokio::test]
async fn a_bridged_dpu_has_the_password_where_the_site_says_so() {
    let (controller, dpu) = new_dpu();
    let mut agent = dpu.agent();
    let password = Some(testbed::marked_password("leaf"));
    let config = ManagedHostNetworkConfigResponse { bgp_leaf_session_password: password, ..answer(1) };
    for (config, has_it) in [(config.clone(), false), (with_safeguards(config), true)] {
        controller.wants(config);
        agent.pass().await;
        assert_eq!(count(&dpu.running(), "password") > 0, has_it, "{:?}", dpu.status());
    }
}
