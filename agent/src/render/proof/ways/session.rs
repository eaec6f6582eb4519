//! A [`Session`] is a BGP neighbor of the rendered configuration, with the settings that it takes from its group.

use std::net::IpAddr;

use super::{losses::Losses, route_policy::Route};
use crate::lint::Node;

pub(super) struct Session<'a> {
    peer: String,
    own: &'a Node,
    group: Option<&'a Node>,
}

impl<'a> Session<'a> {
    /// Returns the session with a peer, which is an address or an interface, if it is configured.
    pub(super) fn find(losses: &Losses<'a>, vrf: &str, peer: &str) -> Option<Self> {
        let bgp = losses.root.get(["vrf", vrf, "router", "bgp"])?;
        let own = bgp.get(["neighbor", peer])?;
        let group = own.get(["peer-group"]).and_then(Node::value).and_then(|name| bgp.get(["peer-group", name]));
        Some(Self { peer: peer.to_owned(), own, group })
    }

    /// Finds a session, and notes a loss if it is missing or cannot come up.
    pub(super) fn require(losses: &mut Losses<'a>, vrf: &str, peer: &str) -> Option<Self> {
        losses.need(&format!("vrf {vrf} router bgp neighbor"), peer);
        let session = Self::find(losses, vrf, peer)?;
        session.need(losses, "type", if peer.parse::<IpAddr>().is_ok() { "numbered" } else { "unnumbered" });
        if matches!(session.setting("remote-as"), None | Some("internal")) {
            session.need(losses, "remote-as", "external");
        }
        session.forbid(losses, "enable", "off");
        session.forbid(losses, "shutdown", "on");
        Some(session)
    }

    /// Returns the neighbor's own setting, or else its group's.
    pub(super) fn setting(&self, key: &str) -> Option<&'a str> {
        self.own.get(key.split(' ')).or_else(|| self.group?.get(key.split(' ')))?.value()
    }

    pub(super) fn need(&self, losses: &mut Losses<'a>, key: &str, wanted: &str) {
        if self.setting(key) != Some(wanted) {
            losses.lose(&format!("the BGP session with {} lacks `{key} = {wanted}`", self.peer));
        }
    }

    pub(super) fn forbid(&self, losses: &mut Losses<'a>, key: &str, harmful: &str) {
        if self.setting(key) == Some(harmful) {
            losses.lose(&format!("the BGP session with {} has `{key} = {harmful}`", self.peer));
        }
    }

    /// Notes a loss unless the DPU takes the route from the peer. Returns the route as the policy leaves it.
    pub(super) fn receives(&self, losses: &mut Losses<'a>, route: Route<'a>) -> Route<'a> {
        self.carries(losses, "inbound", route)
    }

    /// Notes a loss unless the DPU announces the route to the peer.
    pub(super) fn sends(&self, losses: &mut Losses<'a>, route: Route<'a>) {
        self.carries(losses, "outbound", route);
    }

    fn carries(&self, losses: &mut Losses<'a>, side: &str, mut route: Route<'a>) -> Route<'a> {
        let family = route.family();
        let enable = format!("address-family {family} enable");
        // Only IPv4 is on by default.
        if family == "ipv4-unicast" {
            self.forbid(losses, &enable, "off");
        } else {
            self.need(losses, &enable, "on");
        }
        let policy = |kind: &str| self.setting(&format!("address-family {family} policy {side} {kind}"));
        route.pass_list(losses, policy("prefix-list"));
        route.pass_map(losses, policy("route-map"));
        route
    }
}
