//! Hosts that have the same reason, state or rack, counted. Pure.

use std::{cmp::Reverse, collections::BTreeMap, time::SystemTime};

use app::trouble::{AttentionGroup, is_in_emergency};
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
    pub(crate) key: String,
    pub(super) count: usize,
    pub(super) above_limit: usize,
    pub(super) withheld: usize,
    /// When the one that is longest in its state entered that.
    pub(super) longest_since: String,
    pub(crate) hosts: Vec<String>,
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
    let mut groups: Vec<_> = members.into_iter().map(|(key, hosts)| summarize(key, &hosts)).collect();
    groups.sort_by_key(|group| Reverse(group.count));
    groups
}

/// The hosts that need attention, grouped and sorted as on the page.
pub(crate) fn attention_groups(hosts: &[HostSummary]) -> Vec<Group> {
    let mut members: BTreeMap<AttentionGroup, Vec<&HostSummary>> = BTreeMap::new();
    for (group, host) in hosts.iter().filter_map(|host| Some((AttentionGroup::of(host)?, host))) {
        members.entry(group).or_default().push(host);
    }
    let mut members = Vec::from_iter(members);
    members.sort_by_key(|(group, hosts)| (!hosts.iter().any(|host| is_in_emergency(host)), group.rank(hosts.len())));
    members.into_iter().map(|(group, hosts)| summarize(group.reason, &hosts)).collect()
}

fn summarize(key: String, hosts: &[&HostSummary]) -> Group {
    Group {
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
    }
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
    let headers = ["HOSTS", "OVER TIME LIMIT", "UNALLOCATABLE", "LONGEST", "NAMES", by.header()];
    // On a terminal, the reason gets the room of counts that are zero or that it implies.
    let has_late = width.is_none() || groups.iter().any(|group| group.above_limit > 0);
    let has_withheld = width.is_none() || (by != GroupBy::Reason && groups.iter().any(|group| group.withheld > 0));
    let shown = [true, has_late, has_withheld, true, true, true];
    let rows = groups.iter().map(|group| only(row(group), shown)).collect();
    let tones = std::iter::once(Tone::Heading).chain(groups.iter().map(|group| group.tone));
    tones.zip(grid(&only(headers.to_vec(), shown), rows, width, Overflow::Cut)).collect()
}

fn only<T>(cells: Vec<T>, shown: [bool; 6]) -> Vec<T> {
    cells.into_iter().zip(shown).filter_map(|(cell, is_shown)| is_shown.then_some(cell)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_narrow_terminal_has_room_for_the_reason() {
        let gist = "Waiting for the primary DPU p0 BGP session";
        let hosts = [HostSummary { name: "host-1".into(), gist: gist.into(), above_sla: true, ..Default::default() }];
        let lines = group_lines(&group(&hosts, GroupBy::Reason), GroupBy::Reason, Some(90), SystemTime::now());
        assert!(lines[0].1.contains("OVER TIME LIMIT") && lines[1].1.contains(gist), "{lines:?}");
    }

    #[test]
    fn hosts_that_need_attention_are_grouped_by_trouble_and_reason_the_worst_first() {
        let host = |(trouble, gist): (&str, &str)| HostSummary {
            state: "Failed".into(),
            trouble: trouble.into(),
            gist: gist.into(),
            ..Default::default()
        };
        let late = ("above_limit", "no power");
        let hosts = [late, late, ("error", "no power"), ("needs_operator", ""), ("", "no power")].map(host);
        let groups = attention_groups(&hosts);
        let found: Vec<_> = groups.iter().map(|group| (group.key.as_str(), group.count)).collect();
        assert_eq!(found, [("Failed", 1), ("no power", 1), ("no power", 2)]);
    }
}
