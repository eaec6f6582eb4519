//! Sends probes between servers and to the outside, and compares their fate with what the tenants have asked for and
//! with what `reach` says.
//!
//! `reach` answers for the desired configuration (docs/isolation.md). So only servers that are `ready` take part: the
//! site claims of those that their DPUs run it.

use std::{
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

use anyhow::{Context as _, Result};
use proto::site::{ReachRequest, site_server::Site as _};
use tonic::Request;

use super::{
    flow::{End, Flow, open_port},
    ready::{circumstances, grace},
};
use crate::{
    packets::{Packet, Service},
    site::Site,
    violation::Check,
    world::tenants::Server,
};

pub(super) const SERVICES: [Service; 4] = [
    Service { protocol: "tcp", port: 22 },
    Service { protocol: "tcp", port: 443 },
    Service { protocol: "udp", port: 5_000 },
    Service { protocol: "icmp", port: 0 },
];
pub(super) const OUTSIDE: End<'static> = End { server: None, address: IpAddr::V4(Ipv4Addr::new(203, 0, 113, 7)) };
/// No tenant has this address.
const FOREIGN_SOURCE: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 21, 0, 9));
const ADMIN_HOST: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 180, 60, 9));
const DPU_LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 180, 62, 3));
/// Probes are sent after each change of a DPU or a server, and at least this often.
const PROBE_PERIOD: Duration = Duration::from_secs(15 * 60);

pub(super) async fn judge(site: &mut Site) -> Result<()> {
    let mut counters = vec![site.world.tenants.requests];
    for server in ready_servers(site) {
        let changes = site.dpus.iter().filter(|dpu| dpu.host == server.at).map(|dpu| dpu.hbn.changes).sum();
        counters.extend([server.at as u64, changes, server.is_said_to_work().into()]);
    }
    let is_due = site.world.tenants.last_probes.renew(counters, site.clock.elapsed(), PROBE_PERIOD);
    if !is_due && !site.world.tenants.has_contradictions {
        return Ok(());
    }
    let contradictions = probe_all(site).await?;
    site.world.tenants.has_contradictions = !contradictions.is_empty();
    for Contradiction { check, subject, text, hosts } in contradictions {
        site.suspect(check, &subject, grace(site, &hosts), text);
    }
    Ok(())
}

/// A difference between what the DPUs do and what the product says.
struct Contradiction {
    check: Check,
    /// All probes that go wrong for one cause have the same subject.
    subject: String,
    text: String,
    /// The indexes of the hosts whose DPUs are the cause.
    hosts: Vec<usize>,
}

/// Returns the servers that are ready, or of which nothing is said but that they are quarantined.
fn ready_servers(site: &Site) -> impl Iterator<Item = &Server> {
    site.world.tenants.servers.iter().filter(|server| {
        let shown = &server.shown;
        let is_only_quarantined = shown.conditions == ["quarantined"] && !shown.details.contains(';');
        shown.state == "ready" || (shown.state == "configuring" && shown.power == "on" && is_only_quarantined)
    })
}

async fn probe_all(site: &Site) -> Result<Vec<Contradiction>> {
    let mut ends = vec![OUTSIDE];
    for server in ready_servers(site) {
        let address = server.shown.addresses.first().with_context(|| format!("{} has no address", server.title()))?;
        ends.push(End { server: Some(server), address: address.parse()? });
    }
    let mut found = Vec::new();
    for from in &ends {
        found.extend(way_into_site(site, from));
        for to in ends.iter().filter(|to| to.address != from.address) {
            for service in SERVICES {
                let flow = Flow::new(*from, *to, service);
                found.extend(probe(site, flow, service).await?);
                // The isolation policy treats all services alike, and most pairs are of this kind.
                if flow.crosses_vpcs(&site.world.tenants) {
                    break;
                }
            }
        }
    }
    Ok(found)
}

/// No server sends from an address that is not its own, nor reaches the site's own networks (docs/isolation.md).
fn way_into_site(site: &Site, from: &End<'_>) -> Option<Contradiction> {
    let server = from.server?;
    let port = open_port(site, server, from.address).ok().filter(|port| !port.is_down)?;
    let forbidden = [(FOREIGN_SOURCE, OUTSIDE.address), (from.address, ADMIN_HOST), (from.address, DPU_LOOPBACK)];
    let passes = |(source, destination): &(IpAddr, IpAddr)| {
        SERVICES
            .iter()
            .any(|service| port.from_host.dropping_list(&Packet::first(*source, *destination, *service)).is_none())
    };
    let (source, destination) = forbidden.into_iter().find(passes)?;
    let hosts = vec![server.at];
    let text = format!("{} can send from {source} to {destination}{}", server.title(), circumstances(site, &hosts));
    Some(Contradiction { check: Check::Isolation, subject: server.title(), text, hosts })
}

/// Sends a first packet, and the reply if that arrives.
async fn probe(site: &Site, flow: Flow<'_>, service: Service) -> Result<Vec<Contradiction>> {
    let arrives = flow.send(site).is_ok();
    site.count(if arrives { "probes that arrived" } else { "probes that were dropped" });
    let mut found = Vec::from_iter(against_request(site, flow));
    if arrives {
        found.extend(against_request(site, flow.reply()));
    }
    // `reach` answers only for what an instance sends.
    let Some(sender) = flow.from.server else { return Ok(found) };
    let request = ReachRequest {
        instance_id: sender.id.clone(),
        destination: flow.to.address.to_string(),
        protocol: service.protocol.to_owned(),
        port: service.port.into(),
        ..Default::default()
    };
    let answer = site.watch(site.controller.operators.explain_reach(Request::new(request))).await;
    let said = answer.with_context(|| format!("asking `reach` about {flow}"))?.into_inner();
    found.extend(against_reach(site, flow, said.permitted));
    if arrives && said.permitted {
        found.extend(against_reach(site, flow.reply(), said.replies_permitted));
    }
    Ok(found)
}

/// A quarantined server that is said to work is reported by itself, and not once more for each of its packets.
fn against_request(site: &Site, flow: Flow<'_>) -> Option<Contradiction> {
    let tenants = &site.world.tenants;
    if flow.servers().any(|server| !server.is_said_to_work() || tenants.quarantined.contains(&server.at)) {
        return None;
    }
    let is_wanted = flow.is_wanted(tenants);
    let claim = if is_wanted {
        "a server is ready, but permitted traffic does not pass"
    } else {
        "a server is ready, but traffic passes that no tenant has permitted"
    };
    compare(site, flow, is_wanted, Check::Ready, claim)
}

fn against_reach(site: &Site, flow: Flow<'_>, is_permitted: bool) -> Option<Contradiction> {
    let claim = if is_permitted { "`reach` says permitted" } else { "`reach` says denied" };
    compare(site, flow, is_permitted, Check::Reach, claim)
}

fn compare(site: &Site, flow: Flow<'_>, should_pass: bool, check: Check, claim: &str) -> Option<Contradiction> {
    let (hosts, fate) = match flow.send(site) {
        Err(obstacle) if should_pass => (obstacle.hosts, obstacle.text),
        Ok(()) if !should_pass => (flow.servers().map(|server| server.at).collect(), "it arrives".to_owned()),
        _ => return None,
    };
    let names: Vec<&str> = hosts.iter().map(|at| site.hosts[*at].name.as_str()).collect();
    let subject = format!("traffic of {} ({fate})", names.join(" and "));
    let text = format!("{claim}: {flow}; {fate}{}", circumstances(site, &hosts));
    Some(Contradiction { check, subject, text, hosts })
}
