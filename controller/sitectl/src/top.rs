//! `sitectl top`: the site on one screen.

use std::{
    cmp::Reverse,
    io::{self, Write as _},
    time::{Duration, SystemTime},
};

use app::Trouble;
use proto::site::HostSummary;
use tokio::sync::mpsc;

use crate::{
    connect::Controller,
    failure::Failure,
    host::{Column, FilterArgs, GroupBy, Watch, attention_groups, group, group_lines, host_lines},
    output::{Format, instant},
    terminal::{self, Tone},
};

/// Lines of a screen where there is no terminal.
const USUAL_HEIGHT: u16 = 40;

/// Lines that are no rows of a table: the totals, and an empty line, a title and a heading for each part.
const FRAME_LINES: usize = 10;

/// Draws again after each change, and each second for the times. Without a terminal, it prints one screen.
pub(crate) async fn run(filter: FilterArgs, mut controller: Controller, format: Format) -> Result<String, Failure> {
    if !matches!(format, Format::Table | Format::Wide) {
        return Err(Failure::Usage("`top` is for people; programs have `host list --watch`".to_owned()));
    }
    let mut watch = Watch::new(controller.clone(), filter.into());
    watch.next().await?;
    let (mut hosts, mut pause) = (by_name(&watch), controller.terms().await.pause);
    if terminal::size().is_none() {
        return terminal::show(&screen(&hosts, &pause, None, USUAL_HEIGHT, SystemTime::now())).map(|_| String::new());
    }
    let (sender, mut lists) = mpsc::channel(1);
    // Beside the drawing, whose timer must not interrupt it in the middle of a change.
    let receive = async {
        loop {
            watch.next().await?;
            let _ = sender.send(by_name(&watch)).await;
        }
    };
    let draw = async {
        while let Some((width, height)) = terminal::size() {
            // Erasing the rest of a full line would take its last letter.
            let lines =
                terminal::painted(&screen(&hosts, &pause, Some(width.saturating_sub(1)), height, SystemTime::now()));
            // From the top, over the last screen, without wrapping. No mode stays set, so Ctrl-C needs no tidying up.
            let text = format!("\u{1b}[H\u{1b}[?7l{}\u{1b}[K\u{1b}[J\u{1b}[?7h", lines.join("\u{1b}[K\n"));
            if io::stdout().write_all(text.as_bytes()).and_then(|()| io::stdout().flush()).is_err() {
                break;
            }
            if let Ok(Some(newer)) = tokio::time::timeout(Duration::from_secs(1), lists.recv()).await {
                hosts = newer;
            }
            if !pause.is_empty() {
                pause = controller.terms().await.pause;
            }
        }
    };
    tokio::select! {
        failed = receive => failed,
        () = draw => Ok(String::new()),
    }
}

fn by_name(watch: &Watch) -> Vec<HostSummary> {
    let mut hosts: Vec<_> = watch.hosts.values().cloned().collect();
    hosts.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    hosts
}

fn screen(hosts: &[HostSummary], pause: &str, width: Option<u16>, height: u16, now: SystemTime) -> Vec<(Tone, String)> {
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
            more => format!("{title} ({more} more lines in `sitectl host list --group-by`)"),
        };
        lines.extend([(Tone::Plain, String::new()), (Tone::Plain, title)]);
        if shown > 0 {
            lines.extend(group_lines(&groups[..shown], by, width, now));
        }
    }
    let mut moved = Vec::from_iter(hosts);
    moved.sort_by_cached_key(|host| Reverse(instant(&host.state_since)));
    moved.truncate(room);
    if !moved.is_empty() {
        lines.extend([(Tone::Plain, String::new()), (Tone::Plain, "Latest state changes".to_owned())]);
        lines.extend(host_lines(&moved, &[Column::Name, Column::State, Column::Since, Column::Reason], width, now));
    }
    lines.truncate(height.into());
    lines
}
