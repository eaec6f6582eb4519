//! Translates NVUE's configuration to Linux devices, FRR's configuration and iptables rules. Pure.
//!
//! This is a model of HBN; `docs/lab.md` lists its assumptions. Each setting is offered to the parts of the model, and
//! one that none of them knows is an error, so nothing is left out in silence.

mod acl;
mod bgp;
mod links;
mod route_edits;
mod routing;
#[cfg(test)]
mod tests;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};
use testbed::Tree;

pub(crate) use acl::Filters;
pub(crate) use links::{Links, Mac, ROUTER_MAC_PREFIX, gateway_mac, mac_text, router_mac};
pub(crate) use routing::Routing;

/// Everything that a DPU's namespace runs.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Model {
    pub(crate) links: Links,
    pub(crate) routing: Routing,
    pub(crate) filters: Filters,
}

impl Model {
    /// The model of a configuration on the DPU with this number, from which its MAC addresses are made.
    pub(crate) fn of(tree: &Tree, dpu: u8) -> Result<Self> {
        let mut links = Links::default();
        let mut routing = routing::Builder::default();
        let mut lists = acl::Lists::default();
        for setting in settings(tree) {
            let plain = |word: &&str| !word.is_empty() && !word.contains(char::is_whitespace);
            // Each part is asked, because a VRF's VNI concerns two.
            let known = has_no_effect(&setting)
                || (setting.iter().all(plain)
                    && (links.take(&setting, tree, dpu)? | routing.take(&setting, tree)? | lists.take(&setting)));
            ensure!(known, "the lab cannot translate `{}`", setting.join(" "));
        }
        let filters = lists.filters(&links)?;
        Ok(Self { links, routing: routing.finish(), filters })
    }
}

/// Switches that other settings imply, and settings of services that the model lacks.
fn has_no_effect(setting: &[&str]) -> bool {
    matches!(
        setting,
        ["evpn", "enable", "on"]
            | ["nve", "vxlan", "enable", "on"]
            | ["router", "bgp" | "vrr", "enable", "on"]
            | ["system", "reflexive-acl", "enable", "on"]
            | ["system", "api", "listening-address", _]
            | ["interface", _, "description", _]
            | ["acl", _, "rule", _, "remark", _]
            | ["vrf", _, "evpn", "enable", "on"]
    )
}

/// Each leaf with its path, as the words of `nv set`.
fn settings(tree: &Tree) -> Vec<Vec<&str>> {
    match tree {
        Tree::Text(text) => vec![vec![text]],
        Tree::List(items) => items.iter().flat_map(settings).collect(),
        Tree::Map(map) => {
            let mut all = Vec::new();
            for (key, value) in map {
                let below = settings(value);
                if below.is_empty() {
                    all.push(vec![key.as_str()]);
                }
                all.extend(below.into_iter().map(|rest| [vec![key.as_str()], rest].concat()));
            }
            all
        }
    }
}
