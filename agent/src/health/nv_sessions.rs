//! BGP sessions from NVUE's table of neighbors, for a DPU without `vtysh`. Pure.

use std::net::IpAddr;

use super::bgp::BgpReading;
use crate::{
    hbn::{CommandFault, CommandResult},
    parse::{BgpPeer, BgpSummary, BgpTable, Family, NvAnswer, NvNeighbor, PeerState, nv_answer, nv_bgp},
    render::Expectations,
};

/// The arguments of `nv` that print the table.
pub(crate) const NEIGHBORS: [&str; 6] = ["show", "vrf", "default", "router", "bgp", "neighbor"];

/// No source shows this table on HBN. So a refusal, or a table that is not understood, means that BGP is not checked,
/// not that it is down.
pub(super) fn reading(result: &CommandResult, expected: &Expectations) -> BgpReading {
    let not_checked =
        |why: String| BgpReading::NotChecked(format!("there is no `vtysh`, and `nv` shows no sessions: {why}"));
    let output = match result {
        Ok(output) => output,
        Err(fault @ CommandFault::Start { .. }) => return not_checked(fault.to_string()),
        Err(fault) => return BgpReading::Unreadable(fault.to_string()),
    };
    match nv_answer(&output.both()) {
        NvAnswer::Unreachable(why) => BgpReading::Unreadable(why),
        NvAnswer::Missing => BgpReading::Summary(BgpSummary::default()),
        _ if !output.success() => not_checked(output.ending()),
        NvAnswer::Refused(why) => not_checked(why),
        NvAnswer::Empty => BgpReading::Summary(BgpSummary::default()),
        NvAnswer::Data(_) => match nv_bgp(&output.stdout) {
            Ok(neighbors) => BgpReading::Summary(summary(&neighbors, expected)),
            Err(fault) => not_checked(fault.to_string()),
        },
    }
}

fn summary(neighbors: &[NvNeighbor], expected: &Expectations) -> BgpSummary {
    let table = |family: Family, name: &str| {
        // A row without families counts for those that its neighbor is configured with.
        let is_usual = |neighbor: &NvNeighbor| match neighbor.name.parse::<IpAddr>() {
            Ok(address) => expected.route_servers.contains(&address) == (family == Family::L2VpnEvpn),
            Err(_) => true,
        };
        let has_family = |neighbor: &&NvNeighbor| match neighbor.families.is_empty() {
            true => is_usual(neighbor),
            false => neighbor.families.iter().any(|it| it.name == name),
        };
        let peers = neighbors.iter().filter(has_family).map(peer).collect();
        BgpTable { vrf: "default".into(), family, local_as: None, peers, failed_peers: None, dynamic_peers: None }
    };
    let tables = vec![table(Family::Ipv4Unicast, "ipv4-unicast"), table(Family::L2VpnEvpn, "l2vpn-evpn")];
    BgpSummary { tables, ..BgpSummary::default() }
}

fn peer(neighbor: &NvNeighbor) -> BgpPeer {
    let is_up = neighbor.state == "established";
    BgpPeer {
        name: neighbor.name.clone(),
        hostname: neighbor.hostname.clone(),
        dynamic: false,
        remote_as: neighbor.remote_as,
        local_as: None,
        state: if is_up { PeerState::Established } else { PeerState::Down(neighbor.state.clone()) },
        received: None,
        sent: None,
        uptime_secs: neighbor.uptime_secs,
        uptime: String::new(),
        description: None,
    }
}
