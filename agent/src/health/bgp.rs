//! Compares FRR's BGP sessions with the expected ones. Pure.

use std::{collections::BTreeSet, net::IpAddr};

use super::{
    findings::{Findings, Severity},
    probe::Probe,
    uplinks::{severity, watched},
};
use crate::{
    parse::{BgpPeer, BgpSummary, BgpTable, Family, PeerState},
    render::Expectations,
};

/// What is known about FRR's sessions.
#[derive(Debug, Clone)]
pub(crate) enum BgpReading {
    Summary(BgpSummary),
    /// FRR's output is missing or not understood: the sessions are unknown, not down.
    Unreadable(String),
    /// Nothing on this DPU shows the sessions.
    NotChecked(String),
}

/// For JSON that counts failed sessions without naming them: returns the text form, which names them, or, if that is
/// not usable, the JSON with a note that says why.
pub(crate) fn named(mut counted: BgpSummary, text: BgpReading) -> BgpReading {
    let why = match text {
        BgpReading::Summary(named) if !named.tables.is_empty() => return BgpReading::Summary(named),
        BgpReading::Summary(empty) => empty.notes.join("; "),
        BgpReading::Unreadable(why) | BgpReading::NotChecked(why) => why,
    };
    counted.notes.push(if why.is_empty() { "show bgp summary says nothing".to_owned() } else { why });
    BgpReading::Summary(counted)
}

/// Compares the sessions with what is expected.
pub(crate) fn judge(reading: &BgpReading, expected: &Expectations, findings: &mut Findings) {
    let summary = match reading {
        BgpReading::Summary(summary) => summary,
        BgpReading::Unreadable(why) => {
            findings.hbn_unreachable(Probe::BgpStats, format!("BGP sessions cannot be read: {why}"));
            return;
        }
        BgpReading::NotChecked(why) => {
            return findings.alert(Probe::BgpStats, None, Severity::Notice, format!("BGP is not checked: {why}"));
        }
    };
    let ipv4 = Sessions::of(summary, Family::Ipv4Unicast);
    let evpn = Sessions::of(summary, Family::L2VpnEvpn);
    links(expected, findings);
    uplinks(&ipv4, &evpn, expected, findings);
    let of_evpn = route_servers(&evpn, expected, findings);
    ipv4.report_unnamed(&summary.notes, Severity::Critical, findings);
    evpn.report_unnamed(&summary.notes, of_evpn, findings);
    unexpected(summary, expected, findings);
    unused_families(summary, findings);
    if summary.tables.is_empty() && !summary.notes.is_empty() {
        let message = format!("FRR shows no BGP sessions: {}", summary.notes.join("; "));
        findings.alert(Probe::BgpStats, None, Severity::Critical, message);
    }
    findings.success(Probe::BgpStats, None);
}

/// The sessions that connect a DPU to the site.
#[derive(Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct Peering {
    uplinks: BTreeSet<String>,
    /// An EVPN session is up. Any will do, since a change may replace the route servers.
    has_evpn: bool,
}

impl Peering {
    pub(super) fn of(reading: &BgpReading, uplinks: &[String]) -> Self {
        let BgpReading::Summary(summary) = reading else { return Self::default() };
        let evpn = Sessions::of(summary, Family::L2VpnEvpn);
        // An unknown session is one of several, of which some work.
        let works = |peer: &BgpPeer| !matches!(evpn.session(&peer.name), Session::Faulty(_));
        let has_evpn = evpn.table.is_some_and(|table| table.peers.iter().any(works));
        Self { uplinks: established(reading, uplinks), has_evpn }
    }

    /// Returns the sessions of a healthy DPU with these uplinks.
    pub(crate) fn complete(uplinks: &[String]) -> Self {
        Self { uplinks: uplinks.iter().cloned().collect(), has_evpn: true }
    }

    /// Says what keeps these sessions from connecting the DPU to its site, if anything does.
    pub(crate) fn lack(&self) -> Option<String> {
        if self.uplinks.is_empty() {
            return Some("no BGP session on any uplink".to_owned());
        }
        Self { has_evpn: true, ..Self::default() }.loss(self)
    }

    /// Counts the sessions of `other` too.
    pub(crate) fn add(&mut self, other: Self) {
        self.uplinks.extend(other.uplinks);
        self.has_evpn |= other.has_evpn;
    }

    /// What `later` lacks of this, if anything.
    pub(crate) fn loss(&self, later: &Self) -> Option<String> {
        let missing: Vec<&str> = self.uplinks.difference(&later.uplinks).map(String::as_str).collect();
        if !missing.is_empty() {
            return Some(format!("no BGP session on {}", missing.join(", ")));
        }
        (self.has_evpn && !later.has_evpn).then(|| "no EVPN session is left; check the route servers".to_owned())
    }
}

/// The uplinks whose IPv4 session is up.
fn established(reading: &BgpReading, uplinks: &[String]) -> BTreeSet<String> {
    let BgpReading::Summary(summary) = reading else { return BTreeSet::new() };
    let sessions = Sessions::of(summary, Family::Ipv4Unicast);
    uplinks.iter().filter(|uplink| matches!(sessions.session(uplink), Session::Up)).cloned().collect()
}

/// Checks that the DPU has at least as many uplinks as must work.
fn links(expected: &Expectations, findings: &mut Findings) {
    let (required, there) = (expected.min_links, expected.uplinks.len());
    if required > there {
        let message = format!("{required} working uplinks are required, but this DPU has {there}");
        findings.alert(Probe::BgpStats, None, Severity::Critical, message);
    }
}

fn uplinks(ipv4: &Sessions<'_>, evpn: &Sessions<'_>, expected: &Expectations, findings: &mut Findings) {
    let sessions = |uplink: &String| -> Vec<Session> {
        [ipv4.session(uplink)].into_iter().chain(expected.evpn_on_uplinks.then(|| evpn.session(uplink))).collect()
    };
    let watched: Vec<_> = watched(expected).iter().map(|uplink| (uplink, sessions(uplink))).collect();
    let faulty = |session: &Session| matches!(session, Session::Faulty(_));
    let down = watched.iter().filter(|(_, sessions)| sessions.iter().any(faulty)).count();
    for (index, (uplink, sessions)) in watched.into_iter().enumerate() {
        if sessions.iter().all(|session| matches!(session, Session::Up)) {
            findings.success(Probe::BgpPeeringTor, Some(uplink));
        }
        for session in sessions {
            if let (Session::Faulty(fault), Some(severity)) = (session, severity(index, down, expected)) {
                findings.alert(Probe::BgpPeeringTor, Some(uplink), severity, fault);
            }
        }
    }
}

/// Checks the session with each route server, and returns how grave the loss of one is. Each server has all routes, so
/// while one works, only redundancy is lost.
fn route_servers(evpn: &Sessions<'_>, expected: &Expectations, findings: &mut Findings) -> Severity {
    let servers: Vec<String> = expected.route_servers.iter().map(IpAddr::to_string).collect();
    let established = servers.iter().filter(|server| !matches!(evpn.session(server), Session::Faulty(_))).count();
    let (unnamed_failures, _) = evpn.failed();
    let severity = if established > unnamed_failures { Severity::Notice } else { Severity::Critical };
    for server in &servers {
        match evpn.session(server) {
            Session::Up => findings.success(Probe::BgpPeeringRouteServer, Some(server)),
            Session::Unknown => {}
            Session::Faulty(fault) => findings.alert(Probe::BgpPeeringRouteServer, Some(server), severity, fault),
        }
    }
    severity
}

fn unexpected(summary: &BgpSummary, expected: &Expectations, findings: &mut Findings) {
    for table in &summary.tables {
        let expected_peer = |peer: &BgpPeer| match peer.name.parse::<IpAddr>() {
            Ok(address) => match table.family {
                Family::L2VpnEvpn => expected.route_servers.contains(&address),
                // Sessions that the host may open, but does not have to.
                _ => expected.tenant_peers.iter().any(|tenant| tenant.address == address && tenant.vrf == table.vrf),
            },
            Err(_) => table.vrf == "default" && is_uplink(&peer.name, expected),
        };
        for peer in &table.peers {
            if peer.dynamic {
                let message = format!("Dynamic BGP peer {} was found, expected none", peer.name);
                findings.alert(Probe::BgpStats, None, Severity::Critical, message);
            }
            // Route servers may be listed as IPv4 peers, too, although no IPv4 routes are exchanged with them.
            let known = expected_peer(peer) || peer.name.parse().is_ok_and(|it| expected.route_servers.contains(&it));
            if !known {
                let family = table.family.name();
                let message = format!("Unexpected BGP session referencing peer {} was found in {family}", peer.name);
                findings.alert(Probe::UnexpectedBgpPeer, Some(&peer.name), Severity::Critical, message);
            }
        }
        let listed = u32::try_from(table.peers.iter().filter(|peer| peer.dynamic).count()).unwrap_or(u32::MAX);
        if let Some(count) = table.dynamic_peers.filter(|&count| count > listed) {
            let message = format!("{count} dynamic BGP peers were found in {}, expected 0", table.family.name());
            findings.alert(Probe::BgpStats, None, Severity::Critical, message);
        }
    }
}

/// IPv6 over the uplinks is optional: if the ToRs do not negotiate it, an alert says so and blocks nothing. In JSON it
/// shows only as more failed sessions than sessions that are down.
fn unused_families(summary: &BgpSummary, findings: &mut Findings) {
    let Some(table) = summary.default_vrf(&Family::Ipv6Unicast) else { return };
    let up = |peer: &&BgpPeer| matches!(peer.state, PeerState::NotNegotiated);
    let named: Vec<&str> = table.peers.iter().filter(up).map(|peer| peer.name.as_str()).collect();
    let unnamed = table.unnamed_failures();
    let family = table.family.name();
    if !named.is_empty() {
        let message = format!("{} did not negotiate {family}", named.join(", "));
        findings.alert(Probe::BgpStats, Some(family), Severity::Notice, message);
    } else if unnamed > 0 {
        let message = format!("{unnamed} peers that are Established did not negotiate {family}");
        findings.alert(Probe::BgpStats, Some(family), Severity::Notice, message);
    }
}

/// A name of this DPU's uplinks, or of an uplink under the other naming scheme.
fn is_uplink(name: &str, expected: &Expectations) -> bool {
    let scheme = || {
        let middle = name.strip_prefix('p')?;
        let digits = middle.strip_suffix("_if").or_else(|| middle.strip_suffix("_sf"))?;
        (!digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())).then_some(())
    };
    expected.uplinks.iter().any(|uplink| uplink == name) || scheme().is_some()
}

/// The state of one session.
enum Session {
    Up,
    /// Some of several failed, and FRR does not say which.
    Unknown,
    Faulty(String),
}

/// The sessions of one family in the default VRF.
struct Sessions<'a> {
    table: Option<&'a BgpTable>,
}

impl<'a> Sessions<'a> {
    fn of(summary: &'a BgpSummary, family: Family) -> Self {
        Self { table: summary.default_vrf(&family) }
    }

    /// The state of the session `name`. One without a policy counts as up, as in JSON.
    fn session(&self, name: &str) -> Session {
        let peer = self.table.and_then(|table| table.peers.iter().find(|peer| peer.name == name));
        let not_agreed = || {
            Session::Faulty(format!(
                "Session {name} is Established, but the peer did not negotiate this address family"
            ))
        };
        match peer.map(|peer| &peer.state) {
            None => Session::Faulty(format!("Expected session for {name} was not found in BGP peer data")),
            Some(PeerState::Established | PeerState::NoPolicy) => match self.failed() {
                (0, _) => Session::Up,
                (failed, up) if failed < up => Session::Unknown,
                _ => not_agreed(),
            },
            Some(PeerState::NotNegotiated) => not_agreed(),
            Some(PeerState::Down(state)) => {
                Session::Faulty(format!("Session {name} is not Established, but in state {state}"))
            }
        }
    }

    /// How many Established sessions failed in this family, and how many are Established.
    fn failed(&self) -> (usize, usize) {
        let up = |table: &BgpTable| table.peers.iter().filter(|peer| peer.state.is_established()).count();
        self.table.map_or((0, 0), |table| (table.unnamed_failures(), up(table)))
    }

    /// Raises an alert for failed sessions that FRR does not name.
    fn report_unnamed(&self, notes: &[String], severity: Severity, findings: &mut Findings) {
        let (Some(table), (failed @ 1.., up)) = (self.table, self.failed()) else { return };
        if failed < up {
            let (family, notes) = (table.family.name(), notes.join("; "));
            let message = format!(
                "{failed} of {up} sessions that are Established failed in {family}, which ones is not known: {notes}"
            );
            findings.alert(Probe::BgpStats, Some(family), severity, message);
        }
    }
}

#[cfg(test)]
mod tests;
