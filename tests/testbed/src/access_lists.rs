//! Evaluates the access lists of an NVUE file for one packet, as the lab's DPU does: a port's lists in the order of their
//! names, their rules by number; the first match decides, and what matches nothing passes. It shares no code with the
//! agent or the controller, so that it can judge both.
#![allow(clippy::expect_used, clippy::panic, reason = "a harness fails the test that it works for")]

use std::{collections::BTreeMap, net::IpAddr};

use ipnet::IpNet;
use serde_yaml::Value;

/// A packet, as access lists see it.
#[derive(Debug, Clone, Copy)]
pub struct Probe {
    /// Source address.
    pub source: IpAddr,
    /// Destination address.
    pub destination: IpAddr,
    /// As NVUE names it, or its number.
    pub protocol: &'static str,
    /// Source port.
    pub source_port: u16,
    /// Destination port, or ICMPv6 type.
    pub destination_port: u16,
    /// Whether it belongs to a tracked connection.
    pub established: bool,
}

impl Probe {
    /// The first packet of a TCP connection.
    ///
    /// # Panics
    /// If an address is invalid.
    #[must_use]
    pub fn tcp(source: &str, destination: &str, destination_port: u16) -> Self {
        let [source, destination] = [source, destination].map(|text| text.parse().expect("an address"));
        Self { source, destination, protocol: "tcp", source_port: 49152, destination_port, established: false }
    }
}

/// The settings of an NVUE file.
#[derive(Debug)]
pub struct AccessLists(Value);

fn entries(value: &Value) -> impl Iterator<Item = (String, &Value)> {
    value.as_mapping().into_iter().flatten().map(|(key, value)| (text(key), value))
}

fn text(value: &Value) -> String {
    value.as_str().map(str::to_owned).or_else(|| Some(value.as_u64()?.to_string())).expect("a name or a number")
}

impl AccessLists {
    /// Reads a file for `nv config replace`.
    ///
    /// # Panics
    /// If it is not one.
    #[must_use]
    pub fn of(nvue: &str) -> Self {
        Self(serde_yaml::from_str::<Value>(nvue).expect("YAML")[1]["set"].clone())
    }

    /// Whether a packet from the host passes a port.
    #[must_use]
    pub fn sends(&self, port: &str, probe: Probe) -> bool {
        self.decision(port, "inbound", probe).is_none_or(|rule| rule["action"].get("permit").is_some())
    }

    /// Whether a packet to the host passes a port.
    #[must_use]
    pub fn receives(&self, port: &str, probe: Probe) -> bool {
        self.decision(port, "outbound", probe).is_none_or(|rule| rule["action"].get("permit").is_some())
    }

    /// Whether the rule that permits a packet from the host tracks its connection.
    #[must_use]
    pub fn tracks(&self, port: &str, probe: Probe) -> bool {
        self.decision(port, "inbound", probe).is_some_and(|rule| rule["match"]["conntrack"].get("new").is_some())
    }

    fn decision(&self, port: &str, side: &str, probe: Probe) -> Option<&Value> {
        let port = self.0["interface"].get(port).unwrap_or_else(|| panic!("no port {port}"));
        let family = if probe.source.is_ipv4() { "ipv4" } else { "ipv6" };
        let attached: BTreeMap<String, &Value> = entries(&port["acl"]).collect();
        let lists =
            attached.iter().filter(|(_, sides)| sides.get(side).is_some()).map(|(name, _)| &self.0["acl"][name]);
        lists.filter(|list| list["type"] == family).find_map(|list| {
            let matching = entries(&list["rule"]).filter(|(_, rule)| matches(&rule["match"], probe));
            matching.min_by_key(|(number, _)| number.parse::<u32>().expect("a number")).map(|(_, rule)| rule)
        })
    }
}

fn matches(conditions: &Value, probe: Probe) -> bool {
    let has = |prefix: &Value, address: IpAddr| match text(prefix).parse::<IpNet>() {
        Ok(prefix) => prefix.contains(&address),
        Err(_) => text(prefix).parse() == Ok(address),
    };
    let has_port = |ports: &Value, port: u16| {
        entries(ports).any(|(ports, _)| {
            let (first, last) = ports.split_once(':').unwrap_or((&ports, &ports));
            (first.parse().expect("a port")..=last.parse().expect("a port")).contains(&port)
        })
    };
    let state = if probe.established { "established" } else { "new" };
    conditions.get("conntrack").is_none_or(|states| states.get(state).is_some())
        && entries(&conditions["ip"]).all(|(key, value)| match key.as_str() {
            "source-ip" => has(value, probe.source),
            "dest-ip" => has(value, probe.destination),
            "protocol" => text(value) == probe.protocol,
            "source-port" => has_port(value, probe.source_port),
            "dest-port" => has_port(value, probe.destination_port),
            "icmpv6-type" => {
                let kinds =
                    ["router-solicitation", "router-advertisement", "neighbor-solicitation", "neighbor-advertisement"];
                (133..).zip(kinds).any(|(kind, name)| kind == probe.destination_port && text(value) == name)
            }
            other => panic!("`{other}` is not modelled"),
        })
}
