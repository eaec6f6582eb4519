//! The first screen of `sitectl top`, and what its rows lead to. Pure.

use std::{cmp::Reverse, time::SystemTime};

use app::{Trouble, trouble::AttentionGroup};
use proto::site::HostSummary;

use crate::{
    host::{Column, Group, GroupBy, attention_groups, group, group_lines, host_lines},
    output::instant,
    terminal::Tone,
};

/// Lines that are no rows of a table: the totals, and an empty line, a title and a heading for each part.
const FRAME_LINES: usize = 10;

/// The columns of a list of hosts.
pub(super) const COLUMNS: [Column; 4] = [Column::Name, Column::State, Column::Since, Column::Reason];

/// What a row stands for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Target {
    Attention(AttentionGroup),
    State(String),
    /// By machine id.
    Host(String),
}

impl Target {
    pub(super) fn host(host: &HostSummary) -> Self {
        Self::Host(host.machine_id.clone())
    }

    pub(super) fn includes(&self, host: &HostSummary) -> bool {
        match self {
            Self::Attention(group) => AttentionGroup::of(host).as_ref() == Some(group),
            Self::State(state) => host.state == *state,
            Self::Host(id) => host.machine_id == *id,
        }
    }
}

pub(super) struct Overview {
    pub(super) lines: Vec<(Tone, String)>,
    /// The rows that can be opened, each with the index of its line.
    pub(super) targets: Vec<(usize, Target)>,
}

pub(super) fn overview(
    hosts: &[HostSummary],
    pause: &str,
    width: Option<u16>,
    height: u16,
    now: SystemTime,
) -> Overview {
    let count = |is: &dyn Fn(&HostSummary) -> bool, words: &str| match hosts.iter().filter(|host| is(host)).count() {
        0 => String::new(),
        count => format!(", {count} {words}"),
    };
    let mut totals =
        format!("{} hosts{}", hosts.len(), count(&|host| !host.instance_id.is_empty(), "with an instance"));
    totals.extend(Trouble::ALL.map(|trouble| count(&|host| trouble.applies_to(host), trouble.words())));
    totals += &count(&|host| !host.requests.is_empty(), "with pending requests");
    let mut lines = vec![(Tone::Heading, totals)];
    lines.extend((!pause.is_empty()).then(|| (Tone::Trouble, pause.to_owned())));
    let mut room = usize::from(height).saturating_sub(FRAME_LINES + lines.len() - 1);
    let mut targets = Vec::new();
    let attention = attention_groups(hosts);
    let states = group(hosts, GroupBy::State);
    for (title, groups, by, parts) in
        [("Need attention", attention, GroupBy::Reason, 3), ("States", states, GroupBy::State, 2)]
    {
        let shown = groups.len().min(room.div_ceil(parts));
        room -= shown;
        let title = match groups.len() - shown {
            _ if groups.is_empty() => format!("{title}: none"),
            0 => title.to_owned(),
            more => format!("{title} ({more} more lines in `sitectl host list --group-by reason`)"),
        };
        lines.extend([(Tone::Plain, String::new()), (Tone::Plain, title)]);
        if shown > 0 {
            let rows = (lines.len() + 1..).zip(&groups[..shown]);
            targets.extend(rows.filter_map(|(line, group)| Some((line, target_of(group, by, hosts)?))));
            lines.extend(group_lines(&groups[..shown], by, width, now));
        }
    }
    let mut moved = Vec::from_iter(hosts);
    moved.sort_by_cached_key(|host| Reverse(instant(&host.state_since)));
    moved.truncate(room);
    if !moved.is_empty() {
        lines.extend([(Tone::Plain, String::new()), (Tone::Plain, "Latest state changes".to_owned())]);
        targets.extend((lines.len() + 1..).zip(moved.iter().map(|host| Target::host(host))));
        lines.extend(host_lines(&moved, &COLUMNS, width, now));
    }
    lines.truncate(height.into());
    targets.retain(|(line, _)| *line < lines.len());
    Overview { lines, targets }
}

fn target_of(group: &Group, by: GroupBy, hosts: &[HostSummary]) -> Option<Target> {
    if by == GroupBy::State {
        return Some(Target::State(group.key.clone()));
    }
    let name = group.hosts.first()?;
    AttentionGroup::of(hosts.iter().find(|host| host.name == *name)?).map(Target::Attention)
}
