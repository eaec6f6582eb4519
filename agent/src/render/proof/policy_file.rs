//! Proves that the policy file lets a host reach no more of the DPU itself than it needs.

use std::{collections::BTreeSet, net::SocketAddrV4};

use ipnet::IpNet;

use crate::render::{config::Prefix, host_interfaces::HostInterfaces};

/// One of each kind of interface that faces a host.
const ANY_INTERFACES: [&str; 4] = ["vlan4094", "vpc_16777215", "pf0hpf_if", "pf0vf15_if"];
const BGP: u16 = 179;
const DHCP: [u16; 2] = [67, 547];
const VXLAN: u16 = 4789;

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

    /// What it accepts wrongly. A site may open single UDP ports, such as that of a time server.
    fn opens(&self, sources: Option<&BTreeSet<IpNet>>, metadata: &[SocketAddrV4]) -> Option<&'static str> {
        let is_needed = match (self.protocol, self.port) {
            (Some("udp"), Some(port)) if DHCP.contains(&port) => return None,
            (Some("udp"), Some(port)) => port != VXLAN,
            (Some("tcp"), Some(port)) => port == BGP || metadata.iter().any(|listener| listener.port() == port),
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
