//! The scenario: what operators and tenants do, and who should reach whom after each step. See `scenario.yaml`.

use std::{
    collections::BTreeMap,
    fmt,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

use anyhow::{Context as _, Result, bail};
use ipnet::Ipv4Net;
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::topology::{Dpu, Machines, Port};

/// The kind of the VPCs in a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Kind {
    /// Bridged VPCs (etv)
    Bridged,
    /// Routed VPCs (fnn); in user-mode Linux if the kernel has no VRFs
    Routed,
}

impl Kind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Bridged => "bridged",
            Self::Routed => "routed",
        }
    }

    pub(crate) fn virtualization(self) -> &'static str {
        match self {
            Self::Bridged => "etv",
            Self::Routed => "fnn",
        }
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Scenario {
    #[serde(rename = "hosts")]
    pub(crate) machines: Machines,
    /// Changes to the networks of `site.example.yaml`.
    pub(crate) network: Value,
    /// Further tables of the controller's settings.
    #[serde(default)]
    pub(crate) controller: String,
    /// Changes to the agents' settings.
    #[serde(default)]
    pub(crate) agents: Map<String, Value>,
    /// Files of security groups.
    pub(crate) groups: BTreeMap<String, Value>,
    pub(crate) steps: Vec<Step>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Step {
    pub(crate) name: String,
    pub(crate) title: String,
    /// The step is left out for the other kind of VPC.
    pub(crate) only: Option<Kind>,
    /// Hosts whose discovery image does not report during this step.
    pub(crate) silent: Vec<String>,
    /// A DPU that loses power, with its host, when the step begins.
    pub(crate) power_cut: Option<String>,
    /// A DPU that has lost power and starts again in this step.
    pub(crate) power_back: Option<String>,
    /// A DPU, and a command of `sitectl` whose change it has on trial when the step begins.
    pub(crate) on_trial: Option<(String, String)>,
    /// A backup is made when the step begins.
    pub(crate) back_up: bool,
    /// That backup is restored, the instances on these hosts are adopted, and the site is resumed.
    pub(crate) restore_and_adopt: Vec<String>,
    pub(crate) sitectl: Vec<String>,
    /// Changes to the site's networks that are rolled out after these commands. Only the probes judge them.
    pub(crate) edit: Option<Value>,
    /// A command of `sitectl` that is then repeated until it succeeds.
    pub(crate) until: Option<String>,
    pub(crate) refused: Vec<Refusal>,
    /// Addresses that hosts announce by BGP from this step on.
    pub(crate) announces: BTreeMap<String, Vec<Ipv4Addr>>,
    pub(crate) rollout: Option<Rollout>,
    /// Probes that are sent all through the rollout, the move, the recovery or the start of a DPU, and of which none may be lost.
    pub(crate) steady: Vec<Probe>,
    /// States that hosts come to, and stay in until another step names them.
    pub(crate) states: BTreeMap<String, String>,
    /// DPUs that isolate their hosts.
    pub(crate) isolated: Vec<String>,
    /// Ports that ask for a lease, and the prefix that it has to be in.
    pub(crate) leases: BTreeMap<String, Ipv4Net>,
    /// Addresses that ports set themselves.
    pub(crate) ipv6: BTreeMap<String, Ipv6Addr>,
    /// Public addresses that hosts set themselves, whether they are attached or not.
    pub(crate) public: BTreeMap<String, Ipv4Addr>,
    /// A probe to a public address, which the step's commands move to its receiver. Within ten seconds it has to arrive,
    /// and all DPUs have to confirm. No agent gets a signal.
    pub(crate) moved: Option<Probe>,
    /// The lab removes the DPUs' filters during this step.
    pub(crate) unfiltered: bool,
    /// The DPUs run templates that lose ways, so `reach` is not asked.
    pub(crate) loses_ways: bool,
    /// A probe that is sent all through the step, in which no agent gets a signal. The lab prints when it last arrived.
    pub(crate) stops: Option<Probe>,
    /// Probes that are blocked when the step begins, and that its commands have to bring back within five seconds. No
    /// agent gets a signal.
    pub(crate) repaired: Vec<Probe>,
    pub(crate) arrives: Vec<Probe>,
    pub(crate) blocked: Vec<Probe>,
    /// What the lab cannot decide, for the table.
    pub(crate) not_run: Vec<String>,
}

/// A change that the site has to refuse: a command of `sitectl`, or a rollout of changes to its networks.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Refusal {
    pub(crate) sitectl: Option<String>,
    pub(crate) network: Option<Value>,
    /// A part of the complaint.
    pub(crate) because: String,
}

/// What a step rolls out.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Rollout {
    /// Changes to the site's networks.
    pub(crate) network: Option<Value>,
    /// A shipped template, a text in it, and what replaces that.
    pub(crate) template: Option<(String, String, String)>,
    pub(crate) agent: Option<Build>,
    /// Further arguments.
    #[serde(default)]
    pub(crate) with: String,
    /// A part of the reason for which it goes back in its first stage. Without one, it has to reach all DPUs.
    pub(crate) goes_back: Option<String>,
    /// A part of the complaint with which it has to be refused instead.
    pub(crate) refused: Option<String>,
}

#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Build {
    /// The real program, with another digest.
    Good,
    /// Only the start of it.
    Crashing,
}

/// A packet, and where it is looked for.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Probe {
    pub(crate) from: String,
    /// A port, a server, a DPU at its loopback address, or `gateway`: the sender's DPU at the gateway's address.
    pub(crate) to: String,
    /// The packet's destination, if that is not the receiver's own address.
    pub(crate) at: Option<IpAddr>,
    /// That destination, or `source`, is a public address.
    #[serde(default)]
    pub(crate) public: bool,
    pub(crate) send: Payload,
    #[serde(default)]
    pub(crate) ipv6: bool,
    /// A forged source address.
    pub(crate) source: Option<IpAddr>,
    /// A VLAN tag.
    pub(crate) tag: Option<u16>,
    /// The frame is addressed to the receiver's MAC address instead of the gateway's.
    #[serde(default)]
    pub(crate) direct: bool,
    pub(crate) vxlan: Option<Tunnel>,
    pub(crate) only: Option<Kind>,
    pub(crate) why: String,
}

/// Where a host sends a packet that it has wrapped in VXLAN itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Tunnel {
    /// To its own gateway, with its own VNI, for the DPU to route.
    Gateway,
    /// To the loopback address of the receiver's DPU, with the receiver's VNI.
    Loopback,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) enum Payload {
    Udp(u16),
    /// A SYN.
    Tcp(u16),
    /// A whole TCP handshake, so answers have to pass too.
    Connect(u16),
    /// An echo request.
    Icmp,
    /// An echo request of 9000 bytes.
    Jumbo,
    /// A neighbour solicitation.
    Solicitation,
    /// A broadcast request.
    Arp,
    /// A broadcast frame that is neither IP nor ARP.
    Frame,
}

impl TryFrom<String> for Payload {
    type Error = anyhow::Error;

    fn try_from(text: String) -> Result<Self> {
        Ok(match text.split_once('/').unwrap_or((&text, "")) {
            ("udp", port) => Self::Udp(port.parse()?),
            ("tcp", port) => Self::Tcp(port.parse()?),
            ("connect", port) => Self::Connect(port.parse()?),
            ("icmp", "") => Self::Icmp,
            ("jumbo", "") => Self::Jumbo,
            ("solicitation", "") => Self::Solicitation,
            ("arp", "") => Self::Arp,
            ("frame", "") => Self::Frame,
            _ => bail!("cannot send `{text}`"),
        })
    }
}

impl Payload {
    fn parts(self) -> (&'static str, Option<u16>) {
        match self {
            Self::Udp(port) => ("udp", Some(port)),
            Self::Tcp(port) => ("tcp", Some(port)),
            Self::Connect(port) => ("connect", Some(port)),
            Self::Icmp => ("icmp", None),
            Self::Jumbo => ("jumbo", None),
            Self::Solicitation => ("solicitation", None),
            Self::Arp => ("arp", None),
            Self::Frame => ("frame", None),
        }
    }
}

impl fmt::Display for Probe {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, port) = self.send.parts();
        let words = [
            Some(port.map_or_else(|| name.to_owned(), |port| format!("{name}/{port}"))),
            self.ipv6.then(|| "IPv6".into()),
            self.at.map(|address| address.to_string()),
            self.source.map(|source| if self.public { format!("from {source}") } else { "forged".into() }),
            self.tag.map(|tag| format!("tag {tag}")),
            self.direct.then(|| "to its MAC".into()),
            self.vxlan.map(|tunnel| match tunnel {
                Tunnel::Gateway => "in VXLAN to gateway".into(),
                Tunnel::Loopback => "in VXLAN to loopback".into(),
            }),
        ];
        out.write_str(&words.into_iter().flatten().collect::<Vec<_>>().join(" "))
    }
}

impl Probe {
    /// Whether it ends at a DPU, where it counts only once it has passed the filters.
    pub(crate) fn ends_at_dpu(&self) -> bool {
        self.to == "gateway" || Dpu::named(&self.to).is_ok()
    }

    /// Whether the two are made, sent and detected in the same way, so that one is a control for the other.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        let way = |it: &Self| (it.send.parts().0, it.ipv6, it.source.is_some(), it.tag, it.direct, it.vxlan);
        way(self) == way(other) && self.ends_at_dpu() == other.ends_at_dpu()
    }

    /// The host and the `--port` for `sitectl instance reach`, if that can be asked about this probe.
    pub(crate) fn reach_question(&self) -> Option<(&'static str, String)> {
        let host = Port::named(&self.from).ok()?.dpu.host;
        // It does not know which host has announced an address.
        if self.at.is_some() && !self.public && Port::named(&self.to).is_ok() {
            return None;
        }
        // It knows a port by its address, so it takes a forged packet for one of the first port.
        if self.tag.is_some() || self.direct || self.vxlan.is_some() || (self.source.is_some() && self.from != host) {
            return None;
        }
        match self.send {
            Payload::Udp(port) => Some((host, format!("udp/{port}"))),
            Payload::Tcp(port) | Payload::Connect(port) => Some((host, format!("tcp/{port}"))),
            Payload::Icmp | Payload::Jumbo => Some((host, "icmp".into())),
            Payload::Solicitation | Payload::Arp | Payload::Frame => None,
        }
    }
}

impl Scenario {
    /// The scenario for one kind of VPC.
    pub(crate) fn of(kind: Kind) -> Result<Self> {
        Self::parse(include_str!("../scenario.yaml"), kind)
    }

    /// The scenario of rollouts, which has bridged VPCs.
    pub(crate) fn of_rollouts() -> Result<Self> {
        Self::parse(include_str!("../rollouts.yaml"), Kind::Bridged)
    }

    /// The scenario of claims and walls, which has bridged VPCs.
    pub(crate) fn of_claims() -> Result<Self> {
        Self::parse(include_str!("../claims.yaml"), Kind::Bridged)
    }

    /// The scenario of public addresses, which has bridged VPCs.
    pub(crate) fn of_addresses() -> Result<Self> {
        Self::parse(include_str!("../addresses.yaml"), Kind::Bridged)
    }

    /// The scenario of a restore, which has bridged VPCs.
    pub(crate) fn of_recovery() -> Result<Self> {
        Self::parse(include_str!("../recovery.yaml"), Kind::Bridged)
    }

    fn parse(text: &str, kind: Kind) -> Result<Self> {
        let mut scenario: Self = serde_yaml::from_str(text).context("read the scenario")?;
        scenario.steps.retain(|step| step.only.is_none_or(|only| only == kind));
        for step in &mut scenario.steps {
            step.arrives.retain(|probe| probe.only.is_none_or(|only| only == kind));
            step.blocked.retain(|probe| probe.only.is_none_or(|only| only == kind));
        }
        scenario.check()?;
        Ok(scenario)
    }

    /// A probe that does not arrive proves something only if one like it does, and if it needs no answer.
    fn check(&self) -> Result<()> {
        for step in &self.steps {
            for probe in &step.blocked {
                let mut controls = self.steps.iter().flat_map(|step| &step.arrives);
                if matches!(probe.send, Payload::Connect(_)) {
                    bail!("step {}: a failed connection does not show that nothing arrived", step.name);
                } else if !controls.any(|control| control.is_like(probe)) {
                    bail!("step {}: no probe like `{probe}` to {} is expected to arrive", step.name, probe.to);
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(arrives: &str, blocked: &str) -> Option<String> {
        let probe = |rest| format!("[{{from: h1, why: test, {rest}}}]");
        let text = format!(
            "{{hosts: 4, network: {{}}, groups: {{}}, steps: [{{arrives: {}, blocked: {}}}]}}",
            probe(arrives),
            probe(blocked)
        );
        Scenario::parse(&text, Kind::Bridged).err().map(|error| error.to_string())
    }

    #[test]
    fn each_blocked_probe_of_the_scenario_has_a_control() {
        for kind in [Kind::Bridged, Kind::Routed] {
            assert!(Scenario::of(kind).unwrap().steps.iter().any(|step| !step.blocked.is_empty()));
        }
        assert!(Scenario::of_claims().unwrap().steps.iter().any(|step| !step.refused.is_empty()));
        assert!(Scenario::of_addresses().unwrap().steps.iter().any(|step| step.moved.is_some()));
        assert!(Scenario::of_recovery().unwrap().steps.iter().any(|step| !step.restore_and_adopt.is_empty()));
        assert!(Scenario::of_rollouts().unwrap().steps.iter().any(|step| !step.steady.is_empty()));
    }

    #[test]
    fn a_blocked_probe_without_a_control_is_refused() {
        let plain = "to: h2, send: udp/1";
        assert_eq!(refusal(plain, "to: h3, send: udp/2"), None);
        for blocked in ["to: h3, send: tcp/1", "to: d3, send: udp/1", "to: h3, send: udp/1, vxlan: gateway"] {
            assert!(refusal(plain, blocked).unwrap().contains("no probe like"), "{blocked}");
        }
        assert!(refusal("to: h2, send: udp/1, only: routed", plain).is_some());
    }

    #[test]
    fn a_failed_connection_is_no_proof() {
        assert!(refusal("to: h2, send: connect/1", "to: h3, send: connect/1").unwrap().contains("does not show"));
    }
}
