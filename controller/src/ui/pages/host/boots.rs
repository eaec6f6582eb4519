//! A host's last cycles, and the end of its image's log.

use maud::{Markup, html};
use proto::site::{Cycle, ImageLogLine};

use crate::ui::parts::{clipped, clock, seconds, table};

/// Lines of the log that are shown.
pub(super) const MAX_LINES: usize = 60;

pub(super) fn html(host: &str, cycles: &[Cycle], log: &[ImageLogLine]) -> Markup {
    html! {
        @if !cycles.is_empty() {
            section id="cycles" {
                h2 { "Ways to a tenant" }
                (table(&["From", "Began", "Ended", "Restarts", "Phases"], cycles.iter().map(cycle), ""))
            }
        }
        @if !log.is_empty() {
            section id="image-log" {
                h2 { "Log of the image" }
                (table(&["At", "Source", "Line"], log.iter().map(line), ""))
                p { "All lines: " code { "sitectl host image-log " (host) } }
            }
        }
    }
}

fn cycle(cycle: &Cycle) -> Markup {
    html! {
        td { (cycle.kind) }
        td { (clock(&cycle.started_at)) }
        td { @if !cycle.ended_at.is_empty() { (clock(&cycle.ended_at)) } }
        td { (cycle.restarts) }
        td.text {
            @for (at, phase) in cycle.phases.iter().enumerate() {
                @if at > 0 { ", " }
                (phase.name) " " (seconds(phase.seconds))
            }
        }
    }
}

fn line(line: &ImageLogLine) -> Markup {
    html! {
        td { (clock(&line.at)) }
        td { (line.source) }
        td.text { code { (clipped(&line.text, 500)) } }
    }
}
