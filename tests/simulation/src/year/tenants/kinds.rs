//! What tenants ask for, rightly or not, and the quarantines of operators.

use std::ops::RangeInclusive;

use crate::{
    world::tenants::Server,
    year::{
        events::{
            Event,
            tenants::{FIRST_VPC, GroupRule, TenantEvent},
        },
        scene::{Kind, Request, Scene, Trouble, from_to, just},
    },
};

pub(super) const TROUBLES: &[Kind<Trouble>] = &[Kind::new(7, quarantine), Kind::new(5, server_off)];

pub(super) const REQUESTS: &[Kind<Request>] = &[
    Kind::new(9, arrival),
    Kind::new(5, departure),
    Kind::new(1, growth),
    Kind::new(4, restart),
    Kind::new(3, reinstallation),
    Kind::new(2, stop_or_start),
    Kind::new(3, new_group),
    Kind::new(4, edit_of_group),
    Kind::new(2, group_of_vpc),
    Kind::new(4, peering),
    Kind::new(2, change_of_vpc),
    Kind::new(5, public_address),
    Kind::new(2, tidying),
    Kind::new(3, tokens),
    Kind::new(2, housekeeping),
    Kind::new(3, mistakes),
    Kind::new(2, short_quarantine),
    Kind::new(2, reservation),
];

/// So many hosts are mostly rented.
const RENTED: RangeInclusive<usize> = 4..=5;
const BRIDGED_VPCS: [&str; 2] = [FIRST_VPC, "bridged"];
const ROUTED_VPCS: [&str; 2] = ["routed", "routed2"];
const GROUPS: [&str; 2] = ["front", "back"];
const PUBLIC_ADDRESSES: [&str; 2] = ["login", "www"];
/// The topic of the fabric gives each tenant this partition.
const PARTITION: &str = "train";

/// Returns a server's tenant and name.
fn names(server: &Server) -> (String, String) {
    (server.tenant.clone(), server.name.clone())
}

/// Tenants give failed servers back, start stopped ones, and rent hosts if few are in use.
pub(in crate::year) fn settle(scene: &mut Scene<'_>) -> Vec<Event> {
    let servers = &scene.site.world.tenants.servers;
    let mut events = Vec::new();
    for server in servers {
        let (tenant, name) = names(server);
        if server.shown.state == "failed" {
            events.push(TenantEvent::GiveBack { tenant, name, broken: false }.into());
        } else if server.is_stopped {
            events.push(TenantEvent::Start { tenant, name }.into());
        }
    }
    for _ in servers.len()..*RENTED.start() {
        events.extend(creation(scene, None));
    }
    if !events.is_empty() && scene.chance(70) {
        events.push(Event::Wait(240));
    }
    events
}

fn quarantine(scene: &mut Scene<'_>) -> Option<Trouble> {
    // Operators mostly quarantine a host for what its tenant does.
    let host = if scene.chance(80) { scene.server()?.at + 1 } else { scene.host() };
    let beginning = vec![TenantEvent::Quarantine { host }.into(), Event::Wait(scene.one_of(&[0, 180, 180]))];
    Some(vec![beginning, vec![TenantEvent::EndQuarantine { host }.into()]])
}

/// An operator suspects a tenant, and soon finds nothing wrong.
fn short_quarantine(scene: &mut Scene<'_>) -> Option<Request> {
    let quarantined = &scene.site.world.tenants.quarantined;
    let host = scene.server_where(|server| !quarantined.contains(&server.at))?.at + 1;
    Some(vec![TenantEvent::Quarantine { host }.into(), Event::Wait(180), TenantEvent::EndQuarantine { host }.into()])
}

/// A tenant gets a reservation, and gives a server back while tenants ask for hosts.
fn reservation(scene: &mut Scene<'_>) -> Option<Request> {
    let (tenant, name) = names(scene.server()?);
    let rack_of = if scene.chance(50) { Some(scene.host()) } else { None };
    let mut events =
        vec![TenantEvent::Reserve { tenant: tenant.clone(), count: scene.one_of(&[2, 3, 5]), rack_of }.into()];
    if scene.chance(50) {
        events.push(TenantEvent::GiveBack { tenant: tenant.clone(), name, broken: false }.into());
    }
    events.extend(creation(scene, None));
    events.push(Event::Wait(scene.one_of(&[30, 240])));
    events.extend(creation(scene, None));
    events.push(TenantEvent::EndReservation { tenant }.into());
    Some(events)
}

fn server_off(scene: &mut Scene<'_>) -> Option<Trouble> {
    let (tenant, name) = names(scene.server()?);
    let start = TenantEvent::Start { tenant: tenant.clone(), name: name.clone() };
    let graceful = scene.chance(40);
    from_to(
        if scene.chance(70) {
            TenantEvent::Stop { tenant, name, graceful }
        } else {
            TenantEvent::ShutDown { tenant, name }
        },
        start,
    )
}

/// The site takes the first free host, so the episode's host needs an operator's help.
fn arrival(scene: &mut Scene<'_>) -> Option<Request> {
    if scene.site.world.tenants.servers.len() >= *RENTED.end() {
        return None;
    }
    let host = if scene.chance(70) { scene.free_host() } else { None };
    Some(creation(scene, host))
}

/// A tenant creates a server, often beside one that it has: in the same VPC, or in one of the same kind.
pub(in crate::year) fn creation(scene: &mut Scene<'_>, host: Option<usize>) -> Vec<Event> {
    let (tenant, vpc) = match scene.server() {
        Some(neighbour) if scene.chance(30) => (neighbour.tenant.clone(), neighbour.vpc.clone()),
        Some(neighbour) if scene.chance(35) => (neighbour.tenant.clone(), sibling(&neighbour.vpc).to_owned()),
        _ => {
            let usual = scene.tenant();
            (scene.other_tenant(&usual), scene.word(&[BRIDGED_VPCS, ROUTED_VPCS].concat()))
        }
    };
    let mut events = Vec::from_iter(vpc_creation(scene, &tenant, &vpc));
    let group = scene.chance(50).then(|| scene.word(&GROUPS));
    events.extend(group.as_ref().map(|group| group_writing(scene, &tenant, group)));
    let name = format!("job{}", scene.rng.u32(..1_000_000));
    let count = if host.is_none() && scene.chance(15) { 2 } else { 1 };
    let partition = scene.chance(70).then(|| PARTITION.to_owned());
    let image = scene.chance(55);
    events.push(TenantEvent::CreateServer { tenant, name, count, vpc, partition, group, image, host }.into());
    events
}

/// Returns the other VPC of the same kind.
fn sibling(vpc: &str) -> &'static str {
    let [one, other] = if ROUTED_VPCS.contains(&vpc) { ROUTED_VPCS } else { BRIDGED_VPCS };
    if vpc == one { other } else { one }
}

fn vpc_creation(scene: &Scene<'_>, tenant: &str, vpc: &str) -> Option<Event> {
    let is_in_use = scene.site.world.tenants.servers.iter().any(|server| server.tenant == tenant && server.vpc == vpc);
    let creation =
        TenantEvent::CreateVpc { tenant: tenant.into(), name: vpc.into(), routed: ROUTED_VPCS.contains(&vpc) };
    (!is_in_use).then(|| creation.into())
}

fn departure(scene: &mut Scene<'_>) -> Option<Request> {
    let (tenant, name) = names(scene.server()?);
    let mut events = vec![TenantEvent::GiveBack { tenant, name, broken: scene.chance(12) }.into()];
    if scene.chance(40) {
        events.extend(tidying(scene)?);
    }
    Some(events)
}

/// A tenant deletes what its last server had. The site has to refuse that while it is in use.
fn tidying(scene: &mut Scene<'_>) -> Option<Request> {
    let tenant = scene.tenant();
    let vpc = match scene.last_server {
        Some(server) if server.tenant == tenant => server.vpc.clone(),
        _ => scene.word(&[BRIDGED_VPCS, ROUTED_VPCS].concat()),
    };
    let peer = sibling(&vpc).to_owned();
    let mut events = Vec::new();
    if scene.chance(50) {
        events.push(TenantEvent::Peer { tenant: tenant.clone(), vpc: vpc.clone(), peer, end: true });
    }
    events.push(TenantEvent::DeleteVpc { tenant: tenant.clone(), name: vpc });
    events.push(TenantEvent::DeleteGroup { tenant: tenant.clone(), name: scene.word(&GROUPS) });
    events.push(TenantEvent::DeleteAddress { tenant, name: scene.word(&PUBLIC_ADDRESSES) });
    Some(events.into_iter().map(Event::from).collect())
}

fn growth(scene: &mut Scene<'_>) -> Option<Request> {
    let (tenant, name) = names(scene.server()?);
    let has_room = scene.site.world.tenants.servers.len() < *RENTED.end();
    if has_room { just(TenantEvent::Grow { tenant, name, count: 2 }) } else { None }
}

/// A plain restart must not bring the updates that are pending.
fn restart(scene: &mut Scene<'_>) -> Option<Request> {
    let outdated = scene.server_where(|server| !server.shown.pending_updates.is_empty());
    let (tenant, name) = names(outdated.or_else(|| scene.server())?);
    just(TenantEvent::Restart { tenant, name, as_in_nico: scene.chance(50) })
}

fn reinstallation(scene: &mut Scene<'_>) -> Option<Request> {
    let (tenant, name) = names(scene.server_where(|server| !server.shown.image.is_empty())?);
    just(TenantEvent::Reinstall { tenant, name })
}

fn stop_or_start(scene: &mut Scene<'_>) -> Option<Request> {
    let stopped = scene.server_where(|server| server.is_stopped);
    let (tenant, name) = names(stopped.or_else(|| scene.server())?);
    just(if stopped.is_some() {
        TenantEvent::Start { tenant, name }
    } else {
        TenantEvent::Stop { tenant, name, graceful: false }
    })
}

fn group_writing(scene: &mut Scene<'_>, tenant: &str, name: &str) -> Event {
    let rules = (0..scene.rng.u32(3..=4)).map(|_| some_rule(scene)).collect();
    TenantEvent::PutGroup { tenant: tenant.to_owned(), name: name.to_owned(), stateful: scene.chance(75), rules }.into()
}

fn new_group(scene: &mut Scene<'_>) -> Option<Request> {
    let (tenant, name) = names(scene.server()?);
    let group = scene.chance(70).then(|| scene.word(&GROUPS));
    let mut events = Vec::from_iter(group.as_ref().map(|group| group_writing(scene, &tenant, group)));
    events.push(TenantEvent::SetGroup { tenant, name, group }.into());
    Some(events)
}

/// A tenant changes a group that is in use, as a whole or in one rule.
fn edit_of_group(scene: &mut Scene<'_>) -> Option<Request> {
    let tenants = &scene.site.world.tenants;
    let server = scene.server_where(|server| tenants.group_of(server).is_some())?;
    let name = tenants.group_name_of(server)?.to_owned();
    if scene.chance(50) {
        return just(group_writing(scene, &server.tenant, &name));
    }
    let rule = scene.chance(70).then(|| some_rule(scene));
    just(TenantEvent::ChangeRule { tenant: server.tenant.clone(), name, place: scene.rng.u32(1..=3), rule })
}

fn group_of_vpc(scene: &mut Scene<'_>) -> Option<Request> {
    let server = scene.server()?;
    let group = scene.chance(60).then(|| scene.word(&GROUPS));
    let mut events = Vec::from_iter(group.as_ref().map(|group| group_writing(scene, &server.tenant, group)));
    events.push(TenantEvent::SetVpcGroup { tenant: server.tenant.clone(), vpc: server.vpc.clone(), group }.into());
    Some(events)
}

/// A peering begins or ends, if possible between VPCs that both have servers.
fn peering(scene: &mut Scene<'_>) -> Option<Request> {
    let tenants = &scene.site.world.tenants;
    let has_neighbour = |server: &Server| {
        tenants.servers.iter().any(|other| other.tenant == server.tenant && other.vpc == sibling(&server.vpc))
    };
    let server = scene.server_where(has_neighbour).or_else(|| scene.server())?;
    let peer = sibling(&server.vpc).to_owned();
    let end = tenants.are_peers(&server.tenant, &server.vpc, &peer);
    let mut events = Vec::from_iter(vpc_creation(scene, &server.tenant, &peer));
    events.push(TenantEvent::Peer { tenant: server.tenant.clone(), vpc: server.vpc.clone(), peer, end }.into());
    Some(events)
}

fn change_of_vpc(scene: &mut Scene<'_>) -> Option<Request> {
    let Server { tenant, vpc, .. } = scene.server()?.clone();
    if scene.chance(60) {
        let address = format!("198.51.100.{}", scene.rng.u8(53..=55));
        return just(TenantEvent::SetNameserver { tenant, vpc, address });
    }
    just(TenantEvent::GrowVpc { tenant, vpc, part: scene.rng.usize(..3) })
}

/// A tenant attaches an address, and often moves it on. Without a group on the server, the site has to refuse.
fn public_address(scene: &mut Scene<'_>) -> Option<Request> {
    let first = scene.server()?;
    let second = scene.server_where(|server| server.tenant == first.tenant && server.id != first.id);
    let name = scene.word(&PUBLIC_ADDRESSES);
    let mut events = Vec::new();
    for server in [first].into_iter().chain(second) {
        let (tenant, server_name) = names(server);
        if scene.site.world.tenants.group_of(server).is_none() && scene.chance(85) {
            let group = scene.word(&GROUPS);
            events.push(group_writing(scene, &tenant, &group));
            events.push(
                TenantEvent::SetGroup { tenant: tenant.clone(), name: server_name.clone(), group: Some(group) }.into(),
            );
        }
        events.push(TenantEvent::AttachAddress { tenant, name: name.clone(), server: server_name }.into());
        events.push(Event::Wait(10));
    }
    Some(events)
}

fn tokens(scene: &mut Scene<'_>) -> Option<Request> {
    let tenant = scene.tenant();
    let mut events = vec![TenantEvent::RenewToken { tenant: tenant.clone() }.into(); scene.rng.usize(1..=3)];
    if scene.chance(70) {
        events.push(TenantEvent::RevokeToken { tenant, generations: scene.rng.usize(1..=3) }.into());
    }
    Some(events)
}

fn housekeeping(scene: &mut Scene<'_>) -> Option<Request> {
    let (tenant, name) = names(scene.server()?);
    if scene.chance(50) {
        return just(TenantEvent::SlipWhileProtected { tenant, name });
    }
    just(TenantEvent::Label { tenant, name, job: scene.rng.u8(..).to_string() })
}

fn mistakes(scene: &mut Scene<'_>) -> Option<Request> {
    let server = scene.server()?;
    let (tenant, name) = names(server);
    let trespass = TenantEvent::Trespass { tenant: scene.other_tenant(&tenant), host: server.at + 1 };
    let overreach = TenantEvent::Overreach { host: server.at + 1 };
    Some(vec![trespass.into(), overreach.into(), TenantEvent::ReuseNames { tenant, name }.into()])
}

fn some_rule(scene: &mut Scene<'_>) -> GroupRule {
    let protocol = scene.word(&["any", "any", "tcp", "tcp", "udp", "icmp"]);
    let ports = match protocol.as_str() {
        "tcp" => scene.word(&["", "22", "443", "20-22", "22-23", "23-442"]),
        "udp" => scene.word(&["", "5000", "5001-5003", "4990-5000"]),
        _ => String::new(),
    };
    GroupRule {
        direction: scene.word(&["ingress", "egress"]),
        action: scene.word(&["permit", "permit", "permit", "deny"]),
        protocol,
        ports,
        remote: scene.word(&["", "", "10.20.0.0/16", "203.0.113.0/24"]),
    }
}
