//! What new settings change between public addresses and the clients outside the site. Pure.
//!
//! Unlike the ways between instances, these are compared with the tenants' own groups. Every public address has one, and
//! an override that bypasses it opens the instance to the world.

use std::{collections::BTreeMap, net::IpAddr};

use traffic::{Addresses, Match, Packet, any_address, limits::special_purpose};

use super::{
    changed_ways::areas,
    comparison::{Change, ChangedWays, Difference},
    public_addresses::{public_addresses, public_port},
    reach::{Destination, HostPort, Layer, reach, reach_from_outside},
    samples::samples,
    settings::SiteNetwork,
};
use crate::{cache::Networks, records::HostRecord};

/// The public addresses that both settings treat alike.
struct Kind<'a> {
    example: IpAddr,
    tenant: &'a str,
    before: HostPort<'a>,
    after: HostPort<'a>,
    others: usize,
}

/// Compares the ways to and from the public addresses of the instances on `records`.
#[must_use]
pub fn changed_ways_outside<'a>(
    old: &'a SiteNetwork,
    new: &'a SiteNetwork,
    records: impl Iterator<Item = &'a HostRecord>,
    networks: &'a Networks,
) -> ChangedWays {
    let areas: Vec<Addresses> = areas(old).chain(areas(new)).collect();
    let is_outside = |address: IpAddr| {
        special_purpose(address.into()).is_none()
            && !new.site_fabric_prefixes.iter().any(|prefix| prefix.contains(&address))
    };
    let mut ways = ChangedWays::default();
    for Kind { example, tenant, before, after, others } in kinds(old, new, records, networks) {
        let more = if others > 0 { format!(" and {others} more") } else { String::new() };
        let public = format!("public address {example}{more} of tenant `{tenant}`");
        let rules: Vec<Match> = before.rules().chain(after.rules()).collect();
        let inward = samples(any_address(false), example.into(), &rules, &areas);
        let outward = samples(example.into(), any_address(false), &rules, &areas);
        let Some((mut inward, mut outward)) = inward.zip(outward) else {
            ways.openings.push(format!("{public}: there are too many rules to compare all paths"));
            continue;
        };
        inward.retain(|packet| is_outside(packet.source));
        outward.retain(|packet| is_outside(packet.destination));

        let receives = |port: &HostPort<'_>, packet: &Packet| reach_from_outside(Destination::Port(port), packet);
        Difference::of(&inward, |packet| receives(&before, packet), |packet| receives(&after, packet))
            .add_to(&mut ways, &format!("outside → {public}"));
        let sends = |port: &HostPort<'_>, packet: &Packet| reach(port, Destination::Elsewhere, packet);
        let mut sent = Difference::of(&outward, |packet| sends(&before, packet), |packet| sends(&after, packet));
        sent.gained.retain(|change| !is_wall_of_site(change));
        sent.lost.retain(|change| !is_wall_of_site(change));
        sent.add_to(&mut ways, &format!("{public} → outside"));
    }
    ways
}

/// A wall round the site's own networks is the same for every address of an instance, and the plan names it once.
fn is_wall_of_site(change: &Change) -> bool {
    change.denial.layer == Layer::Walls && matches!(change.packet.destination, IpAddr::V4(to) if to.is_private())
}

fn kinds<'a>(
    old: &'a SiteNetwork,
    new: &'a SiteNetwork,
    records: impl Iterator<Item = &'a HostRecord>,
    networks: &'a Networks,
) -> Vec<Kind<'a>> {
    let mut kinds = BTreeMap::<_, Kind<'a>>::new();
    for record in records {
        let Some(instance) = &record.instance else { continue };
        let Some(interface) = public_port(&instance.interfaces) else { continue };
        for address in public_addresses(record).into_iter().map(IpAddr::from) {
            let (vpcs, groups) = networks.of(instance);
            let port = |site| {
                let ports = HostPort::all_of(site, record, &vpcs, &groups);
                ports.into_iter().find(|port| port.has_public_address(address)).map(HostPort::connected)
            };
            let Some((before, after)) = port(old).zip(port(new)) else { continue };
            let named = |rule: Match| (rule.source.contains(&address), rule.destination.contains(&address));
            let signature = Vec::from_iter(before.rules().chain(after.rules()).map(named));
            kinds
                .entry((interface.vpc, instance.own_group(), signature))
                .and_modify(|kind| kind.others += 1)
                .or_insert(Kind { example: address, tenant: &instance.tenant, before, after, others: 0 });
        }
    }
    kinds.into_values().collect()
}
