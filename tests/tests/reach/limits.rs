//! What exceeds a DPU's limits is refused when it is asked for, whichever request adds the last rule.

use controller::{Timestamp, network::adopt_settings, store::Vpc};
use proto::site::{self, site_server::Site as _};
use tonic::{Code, Request, Status};

use super::site::{Site, example_network, interface};

/// Rules that become so many ACL rules.
fn rules(entries: usize) -> Vec<site::SecurityRule> {
    let rule = |priority: usize, source_ports: &str, destination_ports: &str| site::SecurityRule {
        direction: "ingress".into(),
        action: "permit".into(),
        protocol: "udp".into(),
        source_ports: source_ports.into(),
        destination_ports: destination_ports.into(),
        priority: priority.try_into().unwrap(),
        ..Default::default()
    };
    let hundreds = (0..entries / 100).map(|at| rule(at, "10-19", "20-29"));
    hundreds.chain((0..entries % 100).map(|at| rule(at, "", "80"))).collect()
}

async fn put_group(site: &Site, name: &str, entries: usize) -> Result<(), Status> {
    let (name, tenant_organization_id) = (name.to_owned(), "acme".to_owned());
    let group = site::SecurityGroup { name, tenant_organization_id, rules: rules(entries), ..Default::default() };
    site.operators.put_security_group(Request::new(group)).await.map(drop)
}

async fn attach(site: &Site, vpc: &Vpc, group: &str) -> Result<(), Status> {
    let request = site::AttachSecurityGroupRequest { vpc: vpc.name.clone(), group: group.into() };
    site.operators.attach_security_group(Request::new(request)).await.map(drop)
}

/// Four routed VPCs, each with a group of its name and of so many rules, and an interface in each.
async fn four_vpcs(site: &Site, entries: [usize; 4]) -> (Vec<Vpc>, Vec<proto::forge::InstanceInterfaceConfig>) {
    let mut vpcs = Vec::new();
    for (n, entries) in (20..).zip(entries) {
        let vpc = site.vpc(&format!("vpc-{n}"), "acme", true, &format!("10.{n}.0.0/24")).await;
        put_group(site, &vpc.name, entries).await.unwrap();
        attach(site, &vpc, &vpc.name).await.unwrap();
        vpcs.push(vpc);
    }
    let interfaces =
        vpcs.iter().zip([None, Some(0), Some(1), Some(2)]).map(|(vpc, at)| interface(vpc, 0, at)).collect();
    (vpcs, interfaces)
}

fn assert_refused(refusal: &Status, code: Code, field: &str) {
    let message = refusal.message();
    assert!(message.starts_with(&format!("{field}: a DPU ")) && message.contains("; a DPU takes "), "{refusal}");
    assert_eq!(refusal.code(), code);
}

#[tokio::test]
async fn groups_that_fit_one_by_one_are_refused_together() {
    let site = Site::start("{}").await;
    let (_, interfaces) = four_vpcs(&site, [9_000; 4]).await;
    let refusal = site.rent(1, "acme", interfaces.clone()).await.unwrap_err();
    assert_refused(&refusal, Code::InvalidArgument, "config.network.interfaces");

    let instance = site.rent(1, "acme", interfaces[..3].to_vec()).await.unwrap();
    let mut config = instance.config.unwrap();
    config.network.as_mut().unwrap().interfaces = interfaces;
    let (instance_id, config) = (instance.id, Some(config));
    let update = proto::forge::InstanceConfigUpdateRequest { instance_id, config, ..Default::default() };
    let updated = proto::forge::forge_server::Forge::update_instance_config(&site.forge, Request::new(update)).await;
    assert_refused(&updated.unwrap_err(), Code::InvalidArgument, "config.network.interfaces");
}

#[tokio::test]
async fn later_changes_cannot_push_a_dpu_past_its_limit() {
    let site = Site::start("{}").await;
    let (vpcs, interfaces) = four_vpcs(&site, [9_000, 9_000, 9_000, 0]).await;
    let instance = site.rent(1, "acme", interfaces).await.unwrap();
    let (mut fits, mut exceeds) = (0, 9_000);
    while fits + 1 < exceeds {
        let entries = usize::midpoint(fits, exceeds);
        match put_group(&site, "vpc-23", entries).await {
            Ok(()) => fits = entries,
            Err(refusal) => {
                assert_refused(&refusal, Code::FailedPrecondition, "rules");
                exceeds = entries;
            }
        }
    }
    assert!(fits > 7_000, "{fits}");

    put_group(&site, "large", 9_000).await.unwrap();
    assert_refused(&attach(&site, &vpcs[3], "large").await.unwrap_err(), Code::FailedPrecondition, "group");
    site.vpc("far", "acme", true, "10.23.129.0/24").await;
    let peering = site::PeerVpcsRequest { vpc: "vpc-20".into(), peer: "far".into(), end: false };
    let refusal = site.operators.peer_vpcs(Request::new(peering)).await.unwrap_err();
    assert_refused(&refusal, Code::FailedPrecondition, "peer");
    let prefixes = vec!["10.23.65.0/24".into()];
    let segment = site::CreateSegmentRequest { vpc: "vpc-20".into(), name: "more".into(), prefixes };
    let refusal = site.operators.create_segment(Request::new(segment)).await.unwrap_err();
    assert_refused(&refusal, Code::FailedPrecondition, "prefixes");
    let overridden = example_network("policy_overrides: [{direction: ingress, action: deny, protocol: tcp}]").unwrap();
    let refusal = adopt_settings(&site.store, &overridden, Timestamp::now()).await.unwrap_err().to_string();
    assert!(refusal.contains("a DPU of instance") && refusal.ends_with("a DPU takes 35000"), "{refusal}");

    // A release adds rules for the site's services.
    site.release(&instance).await;
    site.rendered((1, 0)).await.unwrap();
}

#[tokio::test]
async fn a_group_is_counted_before_its_turn_and_again_if_its_dpu_has_changed_meanwhile() {
    let site = Site::start("{}").await;
    let (_, interfaces) = four_vpcs(&site, [9_000, 9_000, 0, 0]).await;
    site.rent(1, "acme", interfaces).await.unwrap();

    // Each of the two fits alone, and both are counted before either has its turn.
    let writer = site.store.write().await.unwrap();
    let (one, other, ()) =
        tokio::join!(put_group(&site, "vpc-22", 9_000), put_group(&site, "vpc-23", 9_000), async { drop(writer) });
    assert_ne!(one.is_ok(), other.is_ok());
    assert_refused(&one.and(other).unwrap_err(), Code::FailedPrecondition, "rules");

    let _writer = site.store.write().await.unwrap();
    assert_refused(&put_group(&site, "vpc-20", 10_000).await.unwrap_err(), Code::FailedPrecondition, "rules");
}

#[tokio::test]
async fn a_group_leaves_room_for_the_rules_of_a_release() {
    let site = Site::start("{}").await;
    let (_, interfaces) = four_vpcs(&site, [10_000, 0, 0, 0]).await;
    let refusal = site.rent(1, "acme", interfaces).await.unwrap_err();
    assert_refused(&refusal, Code::InvalidArgument, "config.network.interfaces");
    assert!(refusal.message().contains("security group `vpc-20`"), "{refusal}");
}

#[tokio::test]
async fn special_purpose_prefixes_are_refused_for_vpcs() {
    let site = Site::start("vpc_isolation: open").await;
    let routed = ["169.254.169.0/24", "127.0.0.0/24", "224.0.0.0/24", "0.0.0.0/24", "255.255.255.0/24"];
    for prefix in routed.into_iter().chain(["fe80::/64", "ff02::/64", "::/64", "::ffff:10.0.0.0/120"]) {
        for is_routed in [false, true] {
            let refusal = site.try_vpc("special", "acme", is_routed, prefix).await.unwrap_err();
            assert!(refusal.starts_with(&format!("prefix {prefix}: it overlaps with")), "{refusal}");
        }
    }
}
