//! Follows one route through prefix lists and route maps, as FRR does: the first rule that matches decides, and a route
//! that matches none is denied.

use ipnet::IpNet;

use super::losses::Losses;
use crate::{
    lint::Node,
    render::{
        config::Prefix,
        proof::keys::{below, value},
    },
};

/// A route, with the attributes that policies are known to ask for.
#[derive(Clone, Copy)]
pub(super) struct Route<'a> {
    pub(super) prefix: IpNet,
    /// The route comes from a peer, so its AS path is not empty.
    pub(super) is_learned: bool,
    pub(super) community: Option<&'a str>,
    pub(super) evpn_type: Option<&'a str>,
    pub(super) tag: Option<&'a str>,
}

impl<'a> Route<'a> {
    /// Returns a route that begins on this DPU.
    pub(super) fn own(prefix: IpNet) -> Self {
        Self { prefix, is_learned: false, community: None, evpn_type: None, tag: None }
    }

    pub(super) fn learned(prefix: IpNet) -> Self {
        Self { is_learned: true, ..Self::own(prefix) }
    }

    /// Returns NVUE's name of the address family that carries the route.
    pub(super) fn family(&self) -> &'static str {
        match (self.evpn_type, self.prefix) {
            (Some(_), _) => "l2vpn-evpn",
            (None, IpNet::V4(_)) => "ipv4-unicast",
            (None, IpNet::V6(_)) => "ipv6-unicast",
        }
    }

    /// Notes a loss unless the prefix list of this name, if there is one, permits the route.
    pub(super) fn pass_list(&self, losses: &mut Losses<'a>, name: Option<&str>) {
        if let Some(name) = name.filter(|name| *name != "none")
            && !self.is_in_prefix_list(losses.root, name)
        {
            losses.lose(&format!("prefix list `{name}` does not permit {}", self.prefix));
        }
    }

    /// Notes a loss unless the route map of this name, if there is one, permits the route. The map may change the route.
    pub(super) fn pass_map(&mut self, losses: &mut Losses<'a>, name: Option<&str>) {
        let Some(name) = name.filter(|name| *name != "none") else { return };
        let mut is_permitted = false;
        for (_, rule) in below(losses.root, &["router", "policy", "route-map", name, "rule"]) {
            let permits = rule.get(["action", "permit"]).is_some() && rule.get(["action", "deny"]).is_none();
            let holds = |(key, wanted): (&str, &Node)| self.meets(losses.root, rule, key, wanted).unwrap_or(!permits);
            if !below(rule, &["match"]).all(holds) {
                continue;
            }
            is_permitted = permits;
            self.tag = value(rule, &["set", "tag"]).or(self.tag);
            if rule.get(["set", "community", "none"]).is_some() {
                self.community = None;
            }
            if rule.get(["action", "permit", "exit-policy"]).is_none() {
                break;
            }
        }
        if !is_permitted {
            losses.lose(&format!("route map `{name}` does not permit {}", self.prefix));
        }
    }

    /// Returns whether a condition of a route map's rule holds, or `None` if that is not known.
    fn meets(&self, root: &Node, rule: &Node, key: &str, wanted: &Node) -> Option<bool> {
        let wanted = wanted.value()?;
        match key {
            // The type only says of which family the rule's prefix list is.
            "type" => Some(true),
            "ip-prefix-list" => {
                Some(self.is_of_type(value(rule, &["match", "type"])) && self.is_in_prefix_list(root, wanted))
            }
            "tag" => Some(self.tag == Some(wanted)),
            "evpn-route-type" => Some(self.evpn_type == Some(wanted)),
            // Only a redistributed route has an interface. Of those, bridged hosts need none.
            "interface" if wanted.starts_with("vlan") => Some(false),
            "community-list" | "as-path-list" => self.is_in_list(root, key, wanted),
            _ => None,
        }
    }

    fn is_of_type(&self, family: Option<&str>) -> bool {
        (family == Some("ipv6")) == self.prefix.addr().is_ipv6()
    }

    fn is_in_list(&self, root: &Node, kind: &str, name: &str) -> Option<bool> {
        for (_, rule) in below(root, &["router", "policy", kind, name, "rule"]) {
            let matches = match value(rule, &["aspath-exp"]) {
                None => self.community.is_some_and(|community| rule.get(["community", community]).is_some()),
                Some("^.+$" | ".+") => self.is_learned,
                Some("^$") => !self.is_learned,
                Some(_) => return None,
            };
            if matches {
                return Some(value(rule, &["action"]) == Some("permit"));
            }
        }
        Some(false)
    }

    fn is_in_prefix_list(&self, root: &Node, name: &str) -> bool {
        let Some(list) = root.get(["router", "policy", "prefix-list", name]) else { return false };
        if !self.is_of_type(value(list, &["type"])) {
            return false;
        }
        for (_, rule) in below(list, &["rule"]) {
            if below(rule, &["match"]).any(|(prefix, lengths)| self.is_within(prefix, lengths)) {
                return value(rule, &["action"]) == Some("permit");
            }
        }
        false
    }

    fn is_within(&self, prefix: &str, lengths: &Node) -> bool {
        let Ok(prefix) = prefix.parse::<Prefix>().map(|prefix| prefix.net()) else { return prefix == "any" };
        if !prefix.contains(&self.prefix) {
            return false;
        }
        let length = |key| value(lengths, &[key])?.parse::<u8>().ok();
        match (length("min-prefix-len"), length("max-prefix-len")) {
            (None, None) => prefix == self.prefix,
            (least, most) => (least.unwrap_or(0)..=most.unwrap_or(u8::MAX)).contains(&self.prefix.prefix_len()),
        }
    }
}
