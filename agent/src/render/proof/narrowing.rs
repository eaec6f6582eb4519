//! Proves that a port's access lists pass no packet that a quarantine, the site's overrides or its security group deny.

use traffic::{Effect, Match, PortLists, any_address};

use super::{
    keys::{below, value},
    lists::{Attached, MAX_STEPS, regions},
    region::{Region, TooComplex},
};
use crate::lint::Node;

/// What a rendered rule does to a set of packets.
struct Rendered<'a> {
    packets: Region,
    effect: Effect,
    /// It matches all of them, and every one meets it.
    is_certain: bool,
    list: &'a str,
    number: &'a str,
}

/// Checks the lists of one direction against the `wanted` ones. The error has a packet that would pass.
pub(super) fn deny_as_wanted(root: &Node, lists: &[Attached<'_>], wanted: &PortLists) -> Result<(), String> {
    for (ipv6, family) in [(false, "ipv4"), (true, "ipv6")] {
        let all = Region::from(Match::to(any_address(ipv6)));
        let lists = || lists.iter().filter(|list| value(root, &["acl", list.name, "type"]) == Some(family));
        let rendered = || lists().flat_map(|list| rules_of(root, list, all));
        let wanted = || {
            let rules = wanted.iter().flat_map(|(_, rules)| rules).filter(|(packets, _)| packets.is_ipv6() == ipv6);
            rules.flat_map(|(packets, effect)| parts(*packets).map(|part| (Region::from(part), *effect)))
        };
        if only_adds_denies(rendered(), wanted()) {
            continue;
        }
        let end = Rendered { packets: all, effect: Effect::Permit, is_certain: true, list: "", number: "" };
        let (rendered, wanted): (Vec<_>, Vec<_>) = (rendered().chain([end]).collect(), wanted().collect());
        for is_reply in [false, true] {
            let too_complex =
                |TooComplex| "its lists differ too much from `acls` for a proof: keep those rules in order";
            if let Some((rule, hole)) = hole(&rendered, &wanted, is_reply).map_err(too_complex)? {
                let Rendered { list, number, .. } = rule;
                let by = if list.is_empty() {
                    "the end of the lists".into()
                } else {
                    format!("rule {number} of list `{list}`")
                };
                let packet = hole.example(ipv6, None);
                return Err(format!(
                    "{by} passes a packet that a quarantine, an override or the group denies: {packet}"
                ));
            }
        }
    }
    Ok(())
}

/// Splits packets as their rule is rendered, by ranges of ports.
pub(super) fn parts(packets: Match) -> impl Iterator<Item = Match> {
    packets.source_ports.parts().into_iter().flat_map(move |source_ports| {
        let part = move |destination_ports| Match { source_ports, destination_ports, ..packets };
        packets.destination_ports.parts().into_iter().map(part)
    })
}

fn rules_of<'a>(root: &'a Node, list: &Attached<'a>, all: Region) -> impl Iterator<Item = Rendered<'a>> + use<'a> {
    let Attached { name, sees_all } = *list;
    let rules = below(root, &["acl", name, "rule"]);
    rules.filter(|(_, rule)| below(rule, &["action"]).any(|(action, _)| action != "log")).flat_map(
        move |(number, rule)| {
            let states = || below(rule, &["match", "conntrack"]).map(|(state, _)| state);
            let effect = match states().next() {
                _ if rule.get(["action", "deny"]).is_some() && rule.get(["action", "permit"]).is_none() => Effect::Deny,
                None => Effect::Permit,
                Some(_) if states().all(|state| ["established", "related"].contains(&state)) => Effect::PermitReplies,
                Some(_) => Effect::Track,
            };
            let (regions, is_exact) = regions(rule, all);
            let is_certain = is_exact && sees_all;
            regions.into_iter().map(move |packets| Rendered { packets, effect, is_certain, list: name, number })
        },
    )
}

/// The quick case: the wanted rules in their order, and no others that permit.
fn only_adds_denies<'a>(
    mut rendered: impl Iterator<Item = Rendered<'a>>,
    wanted: impl Iterator<Item = (Region, Effect)>,
) -> bool {
    let mut wanted = wanted.peekable();
    let follows = rendered.all(|rule| {
        let counts = rule.is_certain || rule.effect != Effect::Deny;
        (counts && wanted.next_if_eq(&(rule.packets, rule.effect)).is_some()) || rule.effect == Effect::Deny
    });
    follows && wanted.all(|(_, effect)| effect != Effect::Deny)
}

/// A rule with packets that it may pass and that are to be denied, among first packets or among replies.
fn hole<'r, 'a>(
    rendered: &'r [Rendered<'a>],
    wanted: &[(Region, Effect)],
    is_reply: bool,
) -> Result<Option<(&'r Rendered<'a>, Region)>, TooComplex> {
    let applies = |effect: Effect| is_reply || effect != Effect::PermitReplies;
    let (mut denied, mut steps) = (Vec::new(), MAX_STEPS);
    for rule in rendered.iter().filter(|rule| applies(rule.effect)) {
        if rule.effect == Effect::Deny {
            denied.extend(rule.is_certain.then_some(rule.packets));
            continue;
        }
        steps = steps.checked_sub(u32::try_from(denied.len() + wanted.len()).unwrap_or(u32::MAX)).ok_or(TooComplex)?;
        // What has been denied, or is rightly permitted.
        let mut harmless: Vec<Region> = denied.iter().filter_map(|one| one.intersection(&rule.packets)).collect();
        for (packets, effect) in wanted.iter().filter(|(_, effect)| applies(*effect)) {
            let Some(both) = packets.intersection(&rule.packets) else { continue };
            if *effect != Effect::Deny {
                harmless.push(both);
            } else if let Some(hole) = both.uncovered(&harmless, &mut steps)? {
                return Ok(Some((rule, hole)));
            }
        }
    }
    Ok(None)
}
