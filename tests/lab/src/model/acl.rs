//! Access lists as iptables rules: one chain for each port and direction, in which `permit` returns.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, bail};
use serde::{Deserialize, Serialize};

use super::Links;

/// Input of `iptables-restore` and `ip6tables-restore`. Lists are in the table `mangle`, policy files in `filter`.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Filters {
    pub(crate) ipv4: String,
    pub(crate) ipv6: String,
}

impl Filters {
    /// Returns the input of `ebtables-restore` for policy files. HBN has one VXLAN device, and the lab one for each VNI.
    pub(crate) fn frame_rules(policy: &str) -> String {
        let mut rules = String::from("*filter\n");
        let mut section = "";
        for line in policy.lines().map(str::trim) {
            if line.starts_with('[') {
                section = line;
            } else if section == "[ebtables]" && line.starts_with("-A ") {
                rules.extend([&line.replace("vxlan48", "vni+"), "\n"]);
            }
        }
        rules
    }

    /// The rules of policy files of `cl-acltool`.
    pub(crate) fn of_policy(text: &str) -> Result<Self> {
        let (mut ipv4, mut ipv6, mut section) = (String::new(), String::new(), "");
        for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
            match (section, line.starts_with("-A ")) {
                _ if matches!(line, "[iptables]" | "[ip6tables]" | "[ebtables]") => section = line,
                // `Self::frame_rules` translates these.
                ("[ebtables]", true) => {}
                ("[iptables]", true) => ipv4.extend([line, "\n"]),
                ("[ip6tables]", true) => ipv6.extend([line, "\n"]),
                _ => bail!("the lab cannot translate `{line}` of a policy file"),
            }
        }
        let table = |rules| format!("*filter\n{rules}COMMIT\n");
        Ok(Self { ipv4: table(ipv4), ipv6: table(ipv6) })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Side {
    Inbound,
    ControlPlane,
    Outbound,
}

/// The lists of a configuration, and where they are attached.
#[derive(Default)]
pub(super) struct Lists<'a> {
    families: BTreeMap<&'a str, &'a str>,
    rules: BTreeMap<&'a str, BTreeMap<u32, Rule<'a>>>,
    /// Names of lists by port and side, in the order in which they are evaluated.
    attached: BTreeMap<&'a str, BTreeMap<Side, BTreeSet<&'a str>>>,
}

#[derive(Default)]
struct Rule<'a> {
    target: Option<&'static str>,
    protocol: Option<&'a str>,
    /// Options of iptables, each with its alternative values.
    matches: BTreeMap<&'static str, Vec<&'a str>>,
}

impl<'a> Lists<'a> {
    /// Takes a setting; false if it is not about lists, or unknown.
    pub(super) fn take(&mut self, setting: &[&'a str]) -> bool {
        match *setting {
            ["acl", name, "type", family @ ("ipv4" | "ipv6")] => drop(self.families.insert(name, family)),
            ["acl", name, "rule", number, ref rest @ ..] => {
                let Ok(number) = number.parse() else { return false };
                return self.rules.entry(name).or_default().entry(number).or_default().take(rest);
            }
            ["interface", port, "acl", name, ref side @ ..] => {
                let side = match side {
                    ["inbound"] => Side::Inbound,
                    ["inbound", "control-plane"] => Side::ControlPlane,
                    ["outbound"] => Side::Outbound,
                    _ => return false,
                };
                self.attached.entry(port).or_default().entry(side).or_default().insert(name);
            }
            _ => return false,
        }
        true
    }

    pub(super) fn filters(&self, links: &Links) -> Result<Filters> {
        Ok(Filters { ipv4: self.table("ipv4", links)?, ipv6: self.table("ipv6", links)? })
    }

    fn table(&self, family: &str, links: &Links) -> Result<String> {
        let mut chains = vec!["*mangle".to_owned()];
        // What comes out of a tunnel has not arrived on a port, even if the tunnel's packet has.
        let mut rules = vec!["-A PREROUTING -i l3br+ -j MARK --set-mark 0".to_owned()];
        for ((port, sides), mark) in self.attached.iter().zip(1..) {
            let (arrived, leaves) = if let Some(bridge) = links.bridge_of(port) {
                let bridged = format!("-m physdev --physdev-is-bridged --physdev-out {port}");
                let routed = format!("-o {bridge} -m physdev ! --physdev-is-bridged");
                (format!("-m physdev --physdev-in {port}"), vec![bridged, routed])
            } else {
                // After PREROUTING, `-i` is the port's VRF and no longer the port.
                rules.push(format!("-A PREROUTING -i {port} -j MARK --set-mark {mark}"));
                (format!("-m mark --mark {mark}"), vec![format!("-o {port}")])
            };
            for (side, names) in sides {
                let (chain, hook, conditions) = match side {
                    Side::Inbound => (format!("{port}-in"), "FORWARD", vec![arrived.clone()]),
                    Side::ControlPlane => (format!("{port}-control"), "INPUT", vec![arrived.clone()]),
                    Side::Outbound => (format!("{port}-out"), "FORWARD", leaves.clone()),
                };
                chains.push(format!(":{chain} -"));
                rules.extend(conditions.iter().map(|condition| format!("-A {hook} {condition} -j {chain}")));
                for name in names {
                    if *self.families.get(name).with_context(|| format!("list {name} has no type"))? == family {
                        rules.extend(self.lines(name, &chain)?);
                    }
                }
            }
        }
        Ok([chains, rules, vec!["COMMIT\n".into()]].concat().join("\n"))
    }

    fn lines(&self, name: &str, chain: &str) -> Result<Vec<String>> {
        let mut lines = Vec::new();
        for (number, rule) in self.rules.get(name).into_iter().flatten() {
            let target = rule.target.with_context(|| format!("rule {number} of list {name} has no action"))?;
            let line = |matches| format!("-A {chain}{matches} -m comment --comment {name}:{number} -j {target}");
            lines.extend(rule.alternatives().into_iter().map(line));
        }
        Ok(lines)
    }
}

impl<'a> Rule<'a> {
    fn take(&mut self, setting: &[&'a str]) -> bool {
        match *setting {
            ["action", "permit"] => self.target = Some("RETURN"),
            ["action", "deny"] => self.target = Some("DROP"),
            ["hw-offload", "on" | "off"] => {}
            ["match", "ip", "source-ip" | "dest-ip" | "source-port" | "dest-port", "ANY"] => {}
            ["match", "ip", "protocol", protocol] => self.protocol = Some(protocol),
            ["match", "conntrack", state] => self.matches.entry("-m conntrack --ctstate").or_default().push(state),
            ["match", "ip", key, value] => {
                let option = match key {
                    "source-ip" => "-s",
                    "dest-ip" => "-d",
                    "source-port" => "--sport",
                    "dest-port" => "--dport",
                    "icmp-type" => "--icmp-type",
                    "icmpv6-type" => "--icmpv6-type",
                    _ => return false,
                };
                self.matches.entry(option).or_default().push(value);
            }
            _ => return false,
        }
        true
    }

    /// The rule's conditions, once for each combination of values.
    fn alternatives(&self) -> Vec<String> {
        let protocol = self.protocol.map(|protocol| format!(" -p {protocol}")).unwrap_or_default();
        self.matches.iter().fold(vec![protocol], |starts, (option, values)| {
            starts
                .iter()
                .flat_map(|start| values.iter().map(move |value| format!("{start} {option} {value}")))
                .collect()
        })
    }
}
