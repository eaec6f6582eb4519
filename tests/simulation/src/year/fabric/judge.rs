//! Holds what the product says about InfiniBand against the keys that the ports have.

use std::time::Duration;

use anyhow::Result;
use proto::site::{ReachRequest, site_server::Site as _};
use tonic::{Code, Request};

use super::status::is_clean;
use crate::{
    machines::System,
    site::Site,
    violation::Check,
    world::{
        fabric::{Port, Role},
        tenants::Server,
    },
    year::topic::Defect,
};

/// The agent reads all ports of this site every 15 s, and counts as silent after 90 s (docs/infiniband.md).
/// The rest is one round of the judge.
const GRACE: Duration = Duration::from_secs(120);
/// The alert `InfinibandFault` waits this long, too. A restart of the controller begins the 90 s anew.
const STATUS_GRACE: Duration = Duration::from_secs(5 * 60);
/// A subnet manager gives keys by GUID, so an adapter takes its key along until an agent's next survey has found it.
const MOVED_KEY_GRACE: Duration = Duration::from_secs(30);

/// Returns every pair of indices below `count` once.
fn pairs(count: usize) -> impl Iterator<Item = (usize, usize)> {
    (0..count).flat_map(move |one| (one + 1..count).map(move |other| (one, other)))
}

/// Says how the world came to give these ports their keys, as the end of a sentence.
fn circumstances(site: &Site, ports: &[&Port]) -> String {
    let fabric = &site.world.fabric;
    let mut of_hosts = Vec::from_iter(ports.iter().map(|port| site.circumstances(port.at)));
    of_hosts.dedup();
    format!("{}{}{}", fabric.circumstances(), fabric.subnet.history(ports), of_hosts.concat())
}

fn describe_path(site: &Site, ends: [&Port; 2]) -> String {
    let through = if ends.iter().any(|port| port.is_open()) { "the default partition" } else { "a tenant's key" };
    format!("an InfiniBand path through {through}{}", circumstances(site, &ends))
}

/// Returns the tenant whose system runs on a host.
fn occupant(site: &Site, at: usize) -> Option<&str> {
    let host = &site.hosts[at];
    if host.system == System::Tenant { host.disk.as_deref() } else { None }
}

/// The systems of two tenants never have a path. All members of a tenant's partition are full ones, so a shared key is
/// a path, too.
pub(super) fn isolation(site: &Site) {
    for (one, other) in pairs(site.hosts.len()) {
        let (Some(tenant), Some(stranger)) = (occupant(site, one), occupant(site, other)) else { continue };
        if tenant != stranger
            && let Some(ends) = site.world.fabric.subnet.path(one, other)
        {
            let path = describe_path(site, ends);
            let text =
                format!("{tenant}'s {} and {stranger}'s {} have {path}", site.hosts[one].name, site.hosts[other].name);
            let fabric = &site.world.fabric;
            let has_moved_key =
                ends.iter().any(|port| fabric.subnet.is_mixed_up(port)) && !ends.iter().any(|port| port.is_open());
            if !has_moved_key {
                site.violation(Check::Isolation, &path, text);
            } else if fabric.has_agent_in_charge() {
                site.suspect(Check::Isolation, &path, MOVED_KEY_GRACE, text);
            }
        }
    }
}

/// Each port of a ready server with a partition reaches the others of that partition.
pub(super) fn ready_servers(site: &Site) {
    let subnet = &site.world.fabric.subnet;
    let is_member = |server: &&Server| server.is_said_to_run() && server.partition.is_some();
    let members = Vec::from_iter(site.world.tenants.servers.iter().filter(is_member));
    for server in members.iter().filter(|server| !server.is_told("InfiniBand")) {
        let is_peer = |other: &Server| other.tenant == server.tenant && other.partition == server.partition;
        let peers = members.iter().filter(|other| is_peer(other));
        let peer_ports = Vec::from_iter(peers.flat_map(|peer| subnet.ports_of(peer.at)));
        // The topic `tenants` judges a ready server that is off.
        for port in subnet.ports_of(server.at).iter().filter(|port| port.has_power) {
            if let Some(lack) = lack_of(site, port, &peer_ports) {
                let subject = format!("InfiniBand port {} of {}", port.slot, site.hosts[server.at].name);
                let text = format!("{}'s {} is ready, but {subject} {lack}", server.tenant, server.name);
                site.suspect(Check::Ready, &subject, GRACE, text);
            }
        }
    }
}

/// A host loses its keys in a quarantine, and when its tenant takes it out of its partition.
pub(super) fn withdrawn_keys(site: &Site) {
    let fabric = &site.world.fabric;
    let tenants = &site.world.tenants;
    for port in fabric.subnet.ports.iter().filter(|port| port.has_tenant_key() && !fabric.subnet.is_mixed_up(port)) {
        let cause = if tenants.quarantined.contains(&port.at) {
            "it is quarantined"
        } else if tenants.on_host(port.at).is_some_and(|server| server.is_listed() && server.partition.is_none()) {
            "its server is in no partition"
        } else {
            continue;
        };
        if fabric.has_agent_in_charge() && !site.is_held(port.at) {
            let name = &site.hosts[port.at].name;
            let text = format!("{name} has a tenant's key, although {cause}{}", circumstances(site, &[port]));
            site.suspect(Check::Order, &format!("the keys of {name}"), GRACE, text);
        }
    }
}

/// Whether the world keeps the ports of the host at this index from working, or the site from knowing that they do.
pub(in crate::year) fn has_fabric_trouble(site: &Site, at: usize) -> bool {
    let fabric = &site.world.fabric;
    let is_troubled = |port: &Port| port.damage().is_some() || !fabric.subnet.history(&[port]).is_empty();
    !fabric.runs_all_services() || fabric.subnet.ports_of(at).iter().any(is_troubled)
}

/// Says why a port does not carry the traffic of its partition.
fn lack_of(site: &Site, port: &Port, peers: &[&Port]) -> Option<String> {
    if let Some(damage) = port.damage() {
        return Some(format!("has no link, as {damage}"));
    }
    if !port.is_active() {
        return Some(format!("is not active{}", circumstances(site, &[port])));
    }
    if !port.has_tenant_key() {
        let origin = if port.was_swapped { ", with an adapter from another host" } else { "" };
        return Some(format!("is outside its partition{origin}{}", circumstances(site, &[port])));
    }
    let unreached = peers.iter().find(|peer| peer.has_tenant_key() && !port.reaches(peer))?;
    Some(format!("has another key than a port of its partition{}", circumstances(site, &[port, unreached])))
}

/// `reach --ib` says of each two servers what the fabric enforces.
pub(super) async fn reach(site: &mut Site) -> Result<()> {
    let commits = site.controller.database.commits();
    let answers = &mut site.world.fabric.reach;
    if answers.commits != commits {
        answers.commits = commits;
        answers.permitted.clear();
    }
    for (one, other) in pairs(site.world.tenants.servers.len()) {
        let servers = [one, other].map(|index| &site.world.tenants.servers[index]);
        let hosts = servers.map(|server| server.at);
        let ids = servers.map(|server| server.id.clone());
        let permitted = match site.world.fabric.reach.permitted.get(&ids) {
            Some(known) => *known,
            None => ask_reach(site, ids.clone()).await?,
        };
        site.world.fabric.reach.permitted.insert(ids, permitted);
        if let Some(is_permitted) = permitted {
            compare_reach(site, hosts, is_permitted);
        }
    }
    Ok(())
}

/// Returns `None` if the site does not know both servers, or says that the fabric has not confirmed its answer.
async fn ask_reach(site: &Site, [instance_id, destination]: [String; 2]) -> Result<Option<bool>> {
    let request = ReachRequest { instance_id, destination, protocol: "infiniband".to_owned(), ..Default::default() };
    let answer = match site.watch(site.controller.operators.explain_reach(Request::new(request))).await {
        Err(status) if status.code() == Code::NotFound => return Ok(None),
        answer => answer?.into_inner(),
    };
    Ok((!answer.reason.contains("has not confirmed")).then_some(answer.permitted))
}

fn compare_reach(site: &Site, [from, to]: [usize; 2], is_permitted: bool) {
    let subnet = &site.world.fabric.subnet;
    // The fabric enforces nothing on a host without an active port.
    let is_linked = |at: usize| subnet.ports_of(at).iter().any(Port::is_active);
    let contradiction = match subnet.path(from, to) {
        Some(ends) if !is_permitted => format!("denied, but they have {}", describe_path(site, ends)),
        None if is_permitted && is_linked(from) && is_linked(to) => {
            let ports = Vec::from_iter(subnet.ports_of(from).iter().chain(subnet.ports_of(to)));
            format!("permitted, but they have no InfiniBand path{}", circumstances(site, &ports))
        }
        _ => return,
    };
    let subject = format!("`reach --ib` of {} and {}", site.hosts[from].name, site.hosts[to].name);
    site.suspect(Check::Reach, &subject, GRACE, format!("{subject} says {contradiction}"));
}

/// `ib status` says so if no change can reach the fabric, or a takeover would open it.
pub(super) async fn status(site: &Site) -> Result<()> {
    let fabric = &site.world.fabric;
    if !fabric.is_attended() && is_clean(site).await? {
        let witness = if fabric.agents.contains_key(&Role::Standby) { ", and the standby's agent reports" } else { "" };
        let text = format!("`ib status` shows nothing wrong{}{witness}", fabric.circumstances());
        site.suspect(Check::Watched, "the InfiniBand fabric", STATUS_GRACE, text);
    }
    Ok(())
}

/// A host that can be rented has all its ports, and they reach nobody.
pub(super) fn defects(site: &Site, at: usize) -> Vec<Defect> {
    let fabric = &site.world.fabric;
    let mut defects = Vec::new();
    if !fabric.is_attended() {
        let text = format!("a subnet manager or its agent does not run{}", fabric.circumstances());
        defects.push(Defect { kind: "unattended fabric", text, grace: STATUS_GRACE, needs_repair: true });
    }
    for port in fabric.subnet.ports_of(at) {
        if let Some(damage) = port.damage() {
            let text = format!("it lacks a cabled InfiniBand port, as {damage}{}", fabric.circumstances());
            defects.push(Defect { kind: "InfiniBand link", text, grace: GRACE, needs_repair: true });
        } else if port.is_open() {
            let text = format!("its InfiniBand port reaches all others{}", fabric.circumstances());
            defects.push(Defect { kind: "open fabric", text, grace: GRACE, needs_repair: true });
        } else if port.has_tenant_key() {
            let text = format!("its InfiniBand port has a tenant's key{}", circumstances(site, &[port]));
            let needs_repair = fabric.subnet.is_mixed_up(port);
            defects.push(Defect { kind: "InfiniBand key", text, grace: GRACE, needs_repair });
        } else if fabric.subnet.is_mixed_up(port) {
            let text = format!("it has an InfiniBand adapter of another host{}", fabric.circumstances());
            defects.push(Defect { kind: "foreign adapter", text, grace: GRACE, needs_repair: true });
        }
    }
    defects
}
