//! Hosts that have the same reason, state or rack, counted. Pure.

use std::{cmp::Reverse, collections::BTreeMap, time::SystemTime};

use proto::site::HostSummary;
use serde::Serialize;

use super::columns::tone;
use crate::{
    output::{Overflow, ago, grid, instant},
    terminal::Tone,
};

/// Names that a line has as examples.
const EXAMPLES: usize = 2;

/// What the hosts of a group have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum GroupBy {
    Reason,
    State,
    Rack,
}

/// Hosts that have something in common.
#[derive(Debug, Serialize)]
pub(crate) struct Group {
    pub(super) key: String,
    pub(super) count: usize,
    pub(super) above_limit: usize,
    pub(super) withheld: usize,
    /// When the one that is longest in its state entered that.
    pub(super) longest_since: String,
    pub(super) hosts: Vec<String>,
    #[serde(skip)]
    tone: Tone,
}

impl GroupBy {
    pub(super) fn header(self) -> &'static str {
        match self {
            Self::Reason => "REASON",
            Self::State => "STATE",
            Self::Rack => "RACK",
        }
    }

    fn key(self, host: &HostSummary) -> String {
        match self {
            Self::Reason => host.gist.clone(),
            Self::State => host.state.clone(),
            Self::Rack => host.rack.clone(),
        }
    }
}

/// The largest group first.
pub(crate) fn group<'a>(hosts: impl IntoIterator<Item = &'a HostSummary>, by: GroupBy) -> Vec<Group> {
    let mut members: BTreeMap<String, Vec<&HostSummary>> = BTreeMap::new();
    for host in hosts {
        members.entry(by.key(host)).or_default().push(host);
    }
    let sum = |(key, hosts): (String, Vec<&HostSummary>)| Group {
        key,
        count: hosts.len(),
        above_limit: hosts.iter().filter(|host| host.above_sla).count(),
        withheld: hosts.iter().filter(|host| !host.withheld.is_empty()).count(),
        longest_since: hosts
            .iter()
            .map(|host| &host.state_since)
            .min_by_key(|at| instant(at))
            .cloned()
            .unwrap_or_default(),
        hosts: hosts.iter().map(|host| host.name.clone()).collect(),
        tone: [Tone::Trouble, Tone::Warning]
            .into_iter()
            .find(|worst| hosts.iter().any(|host| tone(host) == *worst))
            .unwrap_or(Tone::Plain),
    };
    let mut groups: Vec<_> = members.into_iter().map(sum).collect();
    groups.sort_by_key(|group| Reverse(group.count));
    groups
}

/// A heading, and one line for each group.
pub(crate) fn group_lines(groups: &[Group], by: GroupBy, width: Option<u16>, now: SystemTime) -> Vec<(Tone, String)> {
    let some = |count: usize| if count == 0 { String::new() } else { count.to_string() };
    let row = |group: &Group| {
        let more = if group.count > EXAMPLES { ",…" } else { "" };
        vec![
            group.count.to_string(),
            some(group.above_limit),
            some(group.withheld),
            ago(&group.longest_since, now).trim_end_matches(" ago").to_owned(),
            group.hosts[..group.count.min(EXAMPLES)].join(",") + more,
            if group.key.is_empty() { "(none)".to_owned() } else { group.key.clone() },
        ]
    };
    let headers = ["HOSTS", "LATE", "WITHHELD", "LONGEST", "NAMES", by.header()];
    let tones = std::iter::once(Tone::Heading).chain(groups.iter().map(|group| group.tone));
    tones.zip(grid(&headers, groups.iter().map(row).collect(), width, Overflow::Cut)).collect()
}
