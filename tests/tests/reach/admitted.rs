//! Drawn site files and requests, many of them at the edge of what can work: whatever the controller admits, the agent's
//! renderer takes, and FRR takes its numbers.

use std::collections::BTreeSet;

use controller::Timestamp;
use fastrand::Rng;
use proto::{
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use testbed::{
    Tree,
    real::{Lab, Part, Router, require},
};
use tonic::{Code, Request, Status};

use super::{
    seeds::seeds,
    site::{HOSTS, Site, interface},
};

const REQUESTS: usize = 24;
/// Each kind of request that is admitted, a refused request and a refused site.
const OUTCOMES: usize = 9;
const NETWORKS: [&str; 3] = ["a", "b", "c"];

/// Mostly one of the `usual` values, otherwise one at an edge, on either side of it.
fn draw<'a>(rng: &mut Rng, usual: &[&'a str], edges: &[&'a str]) -> &'a str {
    let choices = if edges.is_empty() || rng.u8(..8) > 0 { usual } else { edges };
    choices[rng.usize(..choices.len())]
}

fn settings(rng: &mut Rng) -> String {
    let (longest, too_long) = ("p".repeat(80), "p".repeat(81));
    let mut one = |usual: &[&str], edges: &[&str]| draw(rng, usual, edges).to_owned();
    let targets = ["65535:4294967295", "4294967294:65535", "65536:65536", "0:0", "1:61"];
    let intercept = "{vtep_prefix: 10.180.64.0/24, bridge_prefix: 10.255.0.0/29, host_bridge: a, host_bridge_port: b, \
                     vf_bridge: c, vf_bridge_port: d, vf_bridge_sf: pf0dpu5, public_prefixes: [203.0.113.0/25]}";
    let domain = ["d".repeat(63), "d".repeat(63), "d".repeat(61)].join(".");
    let lines = [
        format!("asn: {}", one(&["1", "65534", "4294967294"], &["23456", "65535", "4294967295", "4200000001"])),
        format!("datacenter_asn: {}", one(&["0", "64512", "65535"], &["65536", "4294967294"])),
        format!("vni_pool: {}", one(&["{first: 100, last: 65535}", "{first: 16777000, last: 16777215}"], &[])),
        format!("vlan_pool: {}", one(&["{first: 1, last: 15}", "{first: 4080, last: 4094}"], &[])),
        format!("loopback_prefix: {}", one(&["10.180.62.0/24"], &["127.0.0.0/24", "224.0.0.0/24", "0.0.0.0/24"])),
        format!("virtualization: {}", one(&["etv", "fnn"], &[])),
        "admin: {prefix: 10.180.60.0/24, vlan: 16, vni: 60, vpc_vni: 61, svi: 10.180.60.254}".to_owned(),
        format!("route_servers: [{}]", one(&["", "10.180.61.5"], &["10.180.60.2", "10.20.0.2", "'2001:db8::5'"])),
        format!("vpc_isolation: {}", one(&["mutual", "open"], &[])),
        format!("anycast_site_prefixes: [{}]", one(&["", "203.0.113.0/24, '3fff::/20'"], &["0.0.0.0/0"])),
        format!("domain: {}", one(&["site.example", &domain], &[])),
        format!("traffic_intercept: {}", one(&["null", "null", intercept], &[])),
        "fnn:\n  vrf_loopback_prefix: 10.180.63.0/24".to_owned(),
        format!("  asn_pool: {}", one(&["{first: 4200000000, last: 4200000099}"], &["{first: 65533, last: 65540}"])),
        format!("  tenant_host_asn: {}", one(&["null", "65100", "4294967290"], &["4200000000", "4294967295"])),
        format!("  common_internal_route_target: '{}'", one(&["64512:200"], &targets)),
        format!("  leaf_session_password: '{}'", one(&["on", r#"a#"{%=b"#, &longest], &["a b", &too_long])),
        format!("  routing_profile:\n    route_target_imports: ['{}']", one(&["65000:7"], &targets)),
        format!("    allowed_anycast_prefixes: [{}]", one(&["", "198.51.100.0/24, '3fff::/20'"], &[])),
    ];
    lines.join("\n")
}

fn prefix(rng: &mut Rng) -> String {
    let n = rng.u8(..16);
    match draw(rng, &["v4", "v4", "v6"], &["169.254.169.0/24", "ff02::/64", "fe80::/64", "10.255.0.0/24", "::/0"]) {
        "v4" => format!("10.20.{n}.0/{}", draw(rng, &["24", "29", "30"], &["31", "32"])),
        "v6" => format!("2001:db8:{n}::/{}", draw(rng, &["64", "120"], &["126", "127", "128"])),
        special => special.to_owned(),
    }
}

fn rule(rng: &mut Rng) -> site::SecurityRule {
    let protocol = draw(rng, &["any", "tcp", "udp"], &["icmp", "icmp6"]);
    let mut ports = || {
        let ports = draw(rng, &["", "53", "1-16", "1024-65535"], &["0", "65535", "0-65535"]);
        if ["tcp", "udp"].contains(&protocol) { ports.to_owned() } else { String::new() }
    };
    let (source_ports, destination_ports) = (ports(), ports());
    site::SecurityRule {
        direction: draw(rng, &["ingress", "egress"], &[]).into(),
        action: draw(rng, &["permit", "deny"], &[]).into(),
        protocol: protocol.into(),
        ipv6: rng.bool(),
        source_ports,
        destination_ports,
        ..Default::default()
    }
}

async fn instance_config(rng: &mut Rng, site: &Site) -> forge::InstanceConfig {
    let vpcs = site.store.read().await.unwrap().vpcs().await.unwrap();
    let (count, function) = (rng.usize(1..=3), rng.u32(1..16));
    let mut interfaces = Vec::new();
    for function in [None, Some(0), Some(function)].into_iter().take(count).filter(|_| !vpcs.is_empty()) {
        let vpc = &vpcs[rng.usize(..vpcs.len())];
        let place = rng.usize(..vpc.prefixes.len());
        let net = vpc.prefixes[place].prefix;
        let named = (rng.u8(..6) == 0).then(|| if rng.bool() { net.network() } else { net.broadcast() }.to_string());
        interfaces.push(forge::InstanceInterfaceConfig { ip_address: named, ..interface(vpc, place, function) });
    }
    let hostname = Some(draw(rng, &["", "web", "0", &"h".repeat(63)], &["a.b", "-"]).to_owned());
    forge::InstanceConfig {
        tenant: Some(forge::TenantConfig { tenant_organization_id: "acme".into(), hostname, ..Default::default() }),
        network: Some(forge::InstanceNetworkConfig { interfaces, auto: false }),
        ..Default::default()
    }
}

/// Allocates a host or changes its instance, and does what the rules would.
async fn use_host(rng: &mut Rng, site: &Site) -> Result<&'static str, Status> {
    let (n, config) = (rng.usize(1..=HOSTS), Some(instance_config(rng, site).await));
    let host = testbed::host_id(n);
    let instance = site.store.read().await.unwrap().instance_on(&host).await.unwrap();
    let Some(instance) = instance else {
        let request =
            forge::InstanceAllocationRequest { machine_id: Some((&host).into()), config, ..Default::default() };
        site.forge.allocate_instance(Request::new(request)).await?;
        site.connect(n, false).await;
        return Ok("allocation");
    };
    if rng.u8(..8) == 0 {
        site.release(&forge::Instance { id: Some(instance.id.into()), ..Default::default() }).await;
        return Ok("release");
    }
    let instance_id = Some(instance.id.into());
    let request = forge::InstanceConfigUpdateRequest { instance_id, config, ..Default::default() };
    site.forge.update_instance_config(Request::new(request)).await?;
    // There is nothing to promote if it has replaced an update, or changed no interface.
    let _ = site.write(async |tx| tx.promote_network_update(instance.id, Timestamp::now()).await).await;
    Ok("update")
}

/// Makes one request, and returns its kind if it is admitted.
async fn request(rng: &mut Rng, site: &Site, step: usize) -> Result<&'static str, Status> {
    let (operators, tenant_organization_id) = (&site.operators, "acme".to_owned());
    let [name, other] = [(); 2].map(|()| draw(rng, &NETWORKS, &[]).to_owned());
    match if step < 4 { 0 } else { rng.u8(..10) } {
        0 => {
            let prefixes = (0..rng.usize(1..=3)).map(|_| prefix(rng)).collect();
            let virtualization = draw(rng, &["etv", "fnn"], &[]).into();
            let vpc =
                site::CreateVpcRequest { name, tenant_organization_id, prefixes, virtualization, ..Default::default() };
            operators.create_vpc(Request::new(vpc)).await.map(|_| "VPC")
        }
        1 => {
            let segment = site::CreateSegmentRequest { vpc: name, name: other, prefixes: vec![prefix(rng)] };
            operators.create_segment(Request::new(segment)).await.map(|_| "segment")
        }
        2 => {
            let peering = site::PeerVpcsRequest { vpc: name, peer: other, end: false };
            operators.peer_vpcs(Request::new(peering)).await.map(|_| "peering")
        }
        3 | 4 => {
            let (rules, stateful_egress) = ((0..rng.usize(..4)).map(|_| rule(rng)).collect(), rng.bool());
            let attached = site::AttachSecurityGroupRequest { vpc: other, group: name.clone() };
            let group =
                site::SecurityGroup { name, tenant_organization_id, rules, stateful_egress, ..Default::default() };
            operators.put_security_group(Request::new(group)).await?;
            operators.attach_security_group(Request::new(attached)).await.map(|_| "group")
        }
        _ => use_host(rng, site).await,
    }
}

/// NVUE's files for the DPUs of all drawn sites, after the requests that were admitted.
async fn rendered_files() -> BTreeSet<String> {
    let (mut files, mut seen) = (BTreeSet::new(), BTreeSet::new());
    for (seed, is_spare) in seeds(40) {
        if is_spare && seen.len() == OUTCOMES {
            break;
        }
        let rng = &mut Rng::with_seed(seed);
        let site = match Site::try_start(&settings(rng)).await {
            Ok(site) => site,
            Err(refusal) => {
                assert!(refusal.contains("network."), "seed {seed}: no field in {refusal}");
                seen.insert("refused site");
                continue;
            }
        };
        for step in 0..REQUESTS {
            let outcome = request(rng, &site, step).await.unwrap_or_else(|refusal| {
                assert_ne!(refusal.code(), Code::Internal, "seed {seed}: {refusal}");
                "refused request"
            });
            seen.insert(outcome);
            if step % 8 == 7 {
                for dpu in (1..=HOSTS).map(|n| (n, 0)).chain([(1, 1)]) {
                    let file = site.rendered(dpu).await;
                    files.insert(file.unwrap_or_else(|error| panic!("seed {seed}, step {step}, {dpu:?}: {error}")));
                }
            }
        }
    }
    assert_eq!(seen.len(), OUTCOMES, "some kind of request was never admitted, or none refused: {seen:?}");
    files
}

#[tokio::test]
async fn whatever_is_admitted_is_rendered() {
    let files = rendered_files().await;
    assert!(files.iter().any(|file| file.contains("p0005_")) && files.iter().any(|file| file.contains("vpc_")));
}

/// The numbers of one of NVUE's files, as commands of FRR: the AS number, and what follows `router bgp`.
fn frr_commands(file: &str) -> (String, Vec<String>) {
    let tree = Tree::parse(file).unwrap();
    let own = |key: &str| tree.text(&["router", "bgp", key]).unwrap().to_owned();
    let mut lines = vec![format!("bgp router-id {}", own("router-id")), "neighbor leaf peer-group".to_owned()];
    let password = tree.text(&["vrf", "default", "router", "bgp", "peer-group", "underlay", "password"]);
    lines.extend(password.map(|password| format!("neighbor leaf password {password}")));
    let (mut peers, mut targets) = (BTreeSet::new(), BTreeSet::new());
    for (_, vrf) in tree.entries(&["vrf"]) {
        let groups = vrf.entries(&["router", "bgp", "peer-group"]);
        peers.extend(groups.filter_map(|(_, group)| group.text(&["remote-as"])));
        for (verb, list, side) in [("import", "route-import", "from-evpn"), ("export", "route-export", "to-evpn")] {
            let path = ["router", "bgp", list, side, "route-target"];
            let listed = vrf.entries(&path).filter(|(target, _)| *target != "auto");
            targets.extend(listed.map(|(target, _)| format!("route-target {verb} {target}")));
        }
    }
    for (at, asn) in peers.into_iter().enumerate() {
        lines.extend([format!("neighbor g{at} peer-group"), format!("neighbor g{at} remote-as {asn}")]);
    }
    lines.push("address-family l2vpn evpn".to_owned());
    (own("autonomous-system"), lines.into_iter().chain(targets).collect())
}

#[tokio::test]
#[ignore = "needs root and FRR"]
async fn needs_frr_takes_the_numbers_of_whatever_is_admitted() {
    require(&[Part::Namespaces, Part::Frr]);
    let routers: BTreeSet<_> = rendered_files().await.iter().map(|file| frr_commands(file)).collect();
    let all = || routers.iter().flat_map(|(_, lines)| lines);
    assert!(all().any(|line| line.starts_with("route-target")) && all().any(|line| line.contains("password")));
    let lab = Lab::new(&["dpu"]);
    let frr = Router::start(&lab, "dpu", &[], "");
    for (at, (asn, lines)) in routers.iter().enumerate() {
        let router = format!("router bgp {asn} vrf v{at}");
        let commands: Vec<&str> =
            ["configure terminal", &router].into_iter().chain(lines.iter().map(String::as_str)).collect();
        assert_eq!(frr.vtysh(&commands).trim(), "", "{commands:?}");
    }
}
