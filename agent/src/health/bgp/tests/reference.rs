//! What the summaries of real HBN in the reference fixtures come to.

use super::{BgpReading, alerts, bgp_json, expected, messages};

fn reading(name: &str) -> BgpReading {
    BgpReading::Summary(bgp_json(&testbed::reference_fixture(&format!("bgp/hbn_bgp_summary_{name}.json"))).unwrap())
}

#[test]
#[ignore = "needs SITE_TEST_FIXTURES"]
fn needs_fixtures_hbn_summaries_give_the_alerts_of_the_policy() {
    let both = ["BgpPeeringTor p0_if c", "BgpPeeringTor p1_if c"];
    for (name, route_servers, tenants, outcome) in [
        ("no_route_server_success", &[][..], &[][..], vec![]),
        ("no_route_server_failed_tor_peers", &[], &[], both.to_vec()),
        // p0 alone keeps new instances away.
        ("no_route_server_single_failed_tor_peer", &[], &[], vec!["BgpPeeringTor p0_if a"]),
        ("no_route_server_with_tenant_routes", &[], &["10.217.4.78"], vec![]),
        ("no_route_server_with_tenant_routes", &[], &[], vec!["UnexpectedBgpPeer 10.217.4.78 c"]),
        ("with_route_server_and_tenant_routes", &["10.217.126.67"], &["10.217.19.211"], vec![]),
        (
            "with_route_server_and_tenant_routes",
            &[],
            &["10.217.19.211"],
            [&both[..], &["UnexpectedBgpPeer 10.217.126.67 c"]].concat(),
        ),
        (
            "with_route_server_failed_all_peers",
            &["10.217.126.67"],
            &[],
            [&["BgpPeeringRouteServer 10.217.126.67 c"], &both[..]].concat(),
        ),
    ] {
        let reading = reading(name);
        assert_eq!(alerts(&reading, &expected(route_servers, tenants)), outcome, "{name} {route_servers:?}");
    }
}

#[test]
#[ignore = "needs SITE_TEST_FIXTURES"]
fn needs_fixtures_messages_name_the_session_and_what_is_wrong_once() {
    let idle = reading("no_route_server_single_failed_tor_peer");
    assert_eq!(messages(&idle, &expected(&[], &[])), ["Session p0_if is not Established, but in state Idle"]);
    let tenant = reading("no_route_server_with_tenant_routes");
    assert_eq!(
        messages(&tenant, &expected(&[], &[])),
        ["Unexpected BGP session referencing peer 10.217.4.78 was found in ipv4_unicast"]
    );
}
