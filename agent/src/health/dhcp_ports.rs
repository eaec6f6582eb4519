//! Whether the DHCP server has a socket on each port of the host. A server that runs may have none: Kea in a VRF, or
//! any server outside HBN's network namespace. Pure.

use std::collections::BTreeSet;

use super::{
    findings::{Findings, Severity},
    probe::Probe,
};
use crate::{
    parse::{Link, Socket},
    render::DhcpServer,
};

/// Those of `wanted` on which a server can listen: one without carrier, as while the host is off, is left out.
pub(super) fn with_carrier<'l>(links: &'l [Link], wanted: &BTreeSet<String>) -> Vec<&'l Link> {
    links.iter().filter(|link| wanted.contains(&link.name) && link.is("LOWER_UP")).collect()
}

pub(super) fn judge(ports: &[&Link], sockets: &[Socket], server: DhcpServer, findings: &mut Findings) {
    // The kernel cuts names to 15 bytes.
    let program = match server {
        DhcpServer::Builtin => "dhcp-server",
        DhcpServer::Kea => "kea-dhcp4",
        DhcpServer::Dhcpd => "dhcpd",
        DhcpServer::Nico | DhcpServer::None => "forge-dhcp",
    };
    // Other daemons have packet sockets on ports, too. One whose process cannot be seen may be the server's.
    let is_servers = |socket: &Socket| match socket.port {
        Some(port) => port == 67,
        None => socket.processes.is_empty() || socket.processes.iter().any(|name| name.starts_with(program)),
    };
    for Link { name, master, .. } in ports {
        if sockets.iter().any(|socket| socket.interface.as_ref() == Some(name) && is_servers(socket)) {
            findings.success(Probe::DhcpServer, Some(name));
            continue;
        }
        let in_vrf = if server == DhcpServer::Kea && master.is_some() { IN_VRF } else { "" };
        let message = format!(
            "The DHCP server has no socket on {name}, so the host gets no address: it has to run in HBN's network \
             namespace{in_vrf}"
        );
        findings.alert(Probe::DhcpServer, Some(name), Severity::PreventsAllocations, message);
    }
}

const IN_VRF: &str = ", with net.ipv4.ip_nonlocal_bind = 1 for a port in a VRF";
