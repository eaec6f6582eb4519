//! Proves that the policy file lets a host reach what it needs of the DPU itself, and no more.

use std::{
    collections::BTreeSet,
    net::{IpAddr, SocketAddrV4},
};

use ipnet::IpNet;

use crate::render::{
    config::{NetworkConfig, Prefix},
    host_interfaces::HostInterfaces,
    names::{BGP_PORT, dhcp_port, svi_name, vrf_name},
};

/// One of each kind of interface that faces a host.
const ANY_INTERFACES: [&str; 4] = ["vlan4094", "vpc_16777215", "pf0hpf_if", "pf0vf15_if"];
const DHCP: [u16; 2] = [dhcp_port(false), dhcp_port(true)];
const VXLAN: u16 = 4789;
/// This line drops only the ARP messages that the DPU itself would send into the overlay.
const OWN_ARP: &str = "-A OUTPUT -o vxlan48 -p ARP -j DROP";

/// A line of iptables, as far as it matters here.
#[derive(Default)]
struct Line<'a> {
    text: &'a str,
    interfaces: Option<&'a str>,
    source: Option<IpNet>,
    protocol: Option<&'a str>,
    port: Option<u16>,
    /// It matches less than all that arrives at its interfaces.
    is_narrow: bool,
    accepts: bool,
}

/// Checks a policy file for these interfaces, and with `wildcards` for all that could face the host.
pub(crate) fn policy_file(
    text: &str,
    interfaces: &HostInterfaces,
    metadata: &[SocketAddrV4],
    wildcards: bool,
) -> Result<(), String> {
    let others = ANY_INTERFACES.into_iter().filter(|_| wildcards).map(|name| (name, None));
    for (section, lines) in ["[iptables]", "[ip6tables]"].map(|section| (section, lines_of(text, section))) {
        let lines = lines?;
        if let Some(line) = lines.iter().find(|line| !wildcards && line.interfaces.is_some_and(|it| it.contains('+'))) {
            return Err(format!("`{}` has a wildcard, which `cl-acltool` has refused: ask for `wildcards`", line.text));
        }
        for (name, sources) in interfaces.iter().chain(others.clone()) {
            let met: Vec<_> = lines.iter().filter(|line| line.sees(name)).collect();
            let Some(end) = met.iter().position(|line| !line.accepts && !line.is_narrow) else {
                return Err(format!("{section} does not drop the rest of what a host sends to the DPU on {name}"));
            };
            for line in met.iter().take(end).filter(|line| line.accepts) {
                if let Some(what) = line.opens(sources, metadata) {
                    return Err(format!("on {name}, `{}` {what}", line.text));
                }
            }
        }
    }
    Ok(())
}

/// Something that a host has to be able to send to its DPU.
struct Need {
    name: &'static str,
    protocols: &'static [&'static str],
    port: Option<u16>,
    /// A host that asks for its address has none yet.
    source: Option<IpAddr>,
}

/// Returns one line for each way of the host that a proved policy file loses.
pub(crate) fn lost_by_policy_file(text: &str, config: &NetworkConfig, metadata: &[SocketAddrV4]) -> Vec<String> {
    let mut lost = Vec::new();
    let mut section = "";
    for line in text.lines().map(str::trim).filter(|line| !line.starts_with('#')) {
        if line.starts_with('[') {
            section = line;
        }
        let is_followed = section != "[ebtables]" && line.starts_with("-A INPUT ");
        // A routed VPC finds the hosts of a segment by ARP.
        let is_harmless = line == OWN_ARP && !config.is_fnn();
        if line.contains("-j DROP") && !is_followed && !is_harmless {
            lost.push(format!("permitted traffic: `{line}` of the policy file may drop it"));
        }
    }
    for port in &config.ports {
        let interface = if config.is_fnn() { vrf_name(port) } else { svi_name(port.vlan.unwrap_or_default()) };
        for host in port.addresses().filter(|host| !port.walls.sources.overlaps((*host).into())) {
            let lines = lines_of(text, if host.is_ipv6() { "[ip6tables]" } else { "[iptables]" }).unwrap_or_default();
            for need in needs_of(host, metadata) {
                let deciding = lines.iter().find(|line| line.sees(&interface) && line.matches(&need));
                if let Some(line) = deciding.filter(|line| !line.accepts) {
                    lost.push(format!(
                        "{} from {host} to its DPU: `{}` of the policy file drops it",
                        need.name, line.text
                    ));
                }
            }
        }
    }
    lost
}

fn needs_of(host: IpAddr, metadata: &[SocketAddrV4]) -> Vec<Need> {
    let source = Some(host);
    let icmp: &[&str] = if host.is_ipv6() { &["ipv6-icmp", "icmpv6"] } else { &["icmp"] };
    let mut needs = vec![
        Need { name: "DHCP", protocols: &["udp"], port: Some(dhcp_port(host.is_ipv6())), source: None },
        Need { name: "BGP", protocols: &["tcp"], port: Some(BGP_PORT), source },
        Need { name: "ICMP", protocols: icmp, port: None, source },
    ];
    if host.is_ipv4() {
        for listener in metadata {
            needs.push(Need { name: "metadata", protocols: &["tcp"], port: Some(listener.port()), source });
        }
    }
    needs
}

/// The lines of a section that accept or drop what arrives for the DPU.
fn lines_of<'a>(text: &'a str, section: &str) -> Result<Vec<Line<'a>>, String> {
    let (mut current, mut lines) = ("", Vec::new());
    for text in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if text.starts_with('[') {
            current = text;
        } else if current == section {
            lines.extend(Line::read(text).ok_or_else(|| format!("the proof does not follow `{text}`"))?);
        } else if !["[iptables]", "[ip6tables]"].contains(&current) && !text.ends_with("-j DROP") {
            return Err(format!("the proof does not follow `{text}`"));
        }
    }
    Ok(lines)
}

impl<'a> Line<'a> {
    /// `None` if it is not understood, and `Some(None)` if it lets nothing more arrive or pass.
    fn read(text: &'a str) -> Option<Option<Self>> {
        let (mut line, mut chains, mut target) = (Self { text, ..Self::default() }, "", "");
        let mut words = text.split_whitespace();
        while let Some(word) = words.next() {
            line.is_narrow |= !["-A", "-i", "--in-interface", "-j"].contains(&word);
            match word {
                "-A" => chains = words.next()?,
                "-i" | "--in-interface" => line.interfaces = words.next(),
                "-s" | "--source" => line.source = Some(words.next()?.parse::<Prefix>().ok()?.net()),
                "-p" | "--protocol" => line.protocol = words.next(),
                "--dport" | "--destination-port" => line.port = words.next()?.parse().ok(),
                "-j" => target = words.next()?,
                _ if ["-t", "--table", "-g", "--goto"].contains(&word) || word.contains(['!', '$']) => return None,
                _ => (),
            }
        }
        line.accepts = target == "ACCEPT";
        match target {
            "ACCEPT" if chains == "INPUT" => Some(Some(line)),
            "DROP" => Some(chains.split(',').any(|chain| chain == "INPUT").then_some(line)),
            "LOG" => Some(None),
            _ => None,
        }
    }

    fn sees(&self, interface: &str) -> bool {
        let fits = |name: &str| name.strip_suffix('+').map_or(name == interface, |start| interface.starts_with(start));
        self.interfaces.is_none_or(|names| names.split(',').any(fits))
    }

    fn matches(&self, need: &Need) -> bool {
        let has_source = |prefix: IpNet| match need.source {
            Some(source) => prefix.contains(&source),
            None => traffic::unrouted_sources().into_iter().any(|unrouted| prefix.contains(&unrouted.addr())),
        };
        self.protocol.is_none_or(|protocol| need.protocols.contains(&protocol))
            && self.port.is_none_or(|port| need.port == Some(port))
            && self.source.is_none_or(has_source)
    }

    /// What it accepts wrongly. A site may open single UDP ports, such as that of a time server.
    fn opens(&self, sources: Option<&BTreeSet<IpNet>>, metadata: &[SocketAddrV4]) -> Option<&'static str> {
        let is_needed = match (self.protocol, self.port) {
            (Some("udp"), Some(port)) if DHCP.contains(&port) => return None,
            (Some("udp"), Some(port)) => port != VXLAN,
            (Some("tcp"), Some(port)) => port == BGP_PORT || metadata.iter().any(|listener| listener.port() == port),
            (protocol, _) => matches!(protocol, Some("icmp" | "icmpv6" | "ipv6-icmp")),
        };
        let is_own =
            |own: &BTreeSet<IpNet>| self.source.is_some_and(|source| own.iter().any(|own| own.contains(&source)));
        if is_needed {
            (!sources.is_none_or(is_own)).then_some("accepts foreign sources: use those of `host_interfaces`")
        } else {
            Some("accepts more than DHCP, BGP, ICMP, metadata and single UDP ports other than VXLAN's")
        }
    }
}
