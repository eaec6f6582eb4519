//! Text for people and JSON for programs.

use std::{
    io::IsTerminal,
    sync::OnceLock,
    time::{Duration, SystemTime},
};

use comfy_table::{ColumnConstraint, Row, Table, Width, presets};
use jiff::tz::TimeZone;
use serde::Serialize;
use types::{one_line, printable};

use crate::{failure::Failure, terminal};

/// Space between columns.
pub(crate) const GAP: u16 = 2;
/// A column of sentences is not made narrower than this.
pub(crate) const NARROWEST_TEXT: u16 = 24;

/// How this run shows tables and times. Until it is set, they have their full width, and are in UTC.
static LOOK: OnceLock<Look> = OnceLock::new();

struct Look {
    fits_terminal: bool,
    zone: TimeZone,
}

/// Fits tables to the terminal unless they are to be wide, and shows times in the local zone unless in UTC.
pub(crate) fn set_look(format: Format, utc: bool) {
    let fits_terminal = format != Format::Wide;
    LOOK.get_or_init(|| Look { fits_terminal, zone: if utc { TimeZone::UTC } else { TimeZone::system() } });
}

/// The width that tables should keep to.
pub(crate) fn width() -> Option<u16> {
    LOOK.get().filter(|look| look.fits_terminal).and_then(|_| terminal::size()).map(|(width, _)| width)
}

/// Output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    /// Human-readable tables and text.
    Table,
    /// Tables with all columns, regardless of the terminal's width.
    Wide,
    /// One JSON document with the field names of the operator API.
    Json,
    /// The same document as YAML.
    Yaml,
    /// Comma-separated values, for `host list`, `host wipes` and `tenant usage`.
    Csv,
    /// One name per line, for `host list`.
    Name,
    /// An Ansible inventory in YAML, for `host list`.
    Ansible,
    /// Graphviz, for `rules graph` only.
    Dot,
    /// An SVG image, for `rules graph` only.
    Svg,
    /// Mermaid, for `rules graph` only.
    Mermaid,
    /// JUnit XML, for `rules test` only.
    Junit,
    /// SARIF 2.1.0, for `rules check` only.
    Sarif,
}

impl Format {
    /// `value` as JSON or YAML, or formatted by `text`.
    pub(crate) fn answer<T: Serialize>(self, value: &T, text: impl FnOnce(&T) -> String) -> Result<String, Failure> {
        match self {
            Self::Yaml => serde_yaml::to_string(value)
                .map(|text| text.trim_end().to_owned())
                .map_err(|error| Failure::Refused(format!("cannot write the answer as YAML: {error}"))),
            Self::Json => serde_json::to_string_pretty(value)
                .map_err(|error| Failure::Refused(format!("cannot write the answer as JSON: {error}"))),
            _ => Ok(text(value)),
        }
    }
}

/// Whether standard error is a terminal that shows colours.
pub(crate) fn colours() -> bool {
    std::io::stderr().is_terminal() && terminal::wants_colours()
}

/// An error without control characters, except for the colours of formatted rule errors.
pub(crate) fn shown_error(text: &str) -> String {
    if !colours() {
        return printable(text);
    }
    let mut parts = text.split("\u{1b}[");
    let first = parts.next().map(printable).unwrap_or_default();
    let coloured = parts.map(|part| {
        let end = part.bytes().position(|byte| !byte.is_ascii_digit() && byte != b';');
        match end.filter(|end| part.as_bytes().get(*end) == Some(&b'm')).and_then(|end| part.split_at_checked(end + 1))
        {
            Some((colour, rest)) => format!("\u{1b}[{colour}{}", printable(rest)),
            None => format!("\\u001b[{}", printable(part)),
        }
    });
    std::iter::once(first).chain(coloured).collect()
}

/// A table without borders; `none` if there are no rows.
pub(crate) fn table<const N: usize>(headers: [&str; N], rows: Vec<[String; N]>, none: &str) -> String {
    if rows.is_empty() {
        return none.to_owned();
    }
    grid(&headers, rows.into_iter().map(Vec::from).collect(), width(), Overflow::Wrap).join("\n")
}

/// What becomes of a text that is too long for its column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Overflow {
    Wrap,
    /// Each row stays one line.
    Cut,
}

/// The lines of a table. Only columns of sentences are made narrower to fit, so that ids can still be copied.
pub(crate) fn grid(headers: &[&str], rows: Vec<Vec<String>>, width: Option<u16>, overflow: Overflow) -> Vec<String> {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_truncation_indicator("…").set_header(headers);
    let mut words = vec![0; headers.len()];
    for cells in rows {
        words.iter_mut().zip(&cells).for_each(|(most, cell)| *most = cell.split(' ').count().max(*most));
        let mut row = Row::from(cells.iter().map(|cell| one_line(cell)));
        if overflow == Overflow::Cut {
            row.max_height(1);
        }
        table.add_row(row);
    }
    for column in table.column_iter_mut() {
        column.set_padding((0, GAP));
    }
    let full = table.column_max_content_widths();
    let mut widths = full.clone();
    let all: usize = widths.iter().map(|width| usize::from(*width) + usize::from(GAP)).sum();
    for _ in width.map_or(all, |width| usize::from(width) + usize::from(GAP))..all {
        let texts = widths.iter_mut().zip(&words).filter(|(width, words)| **words > 2 && **width > NARROWEST_TEXT);
        let Some((widest, _)) = texts.max_by_key(|(width, _)| **width) else { break };
        *widest -= 1;
    }
    for ((column, width), _) in table.column_iter_mut().zip(widths).zip(full).filter(|((_, width), full)| width < full)
    {
        column.set_constraint(ColumnConstraint::Absolute(Width::Fixed(width.saturating_add(GAP))));
    }
    table.lines().map(|line| line.trim_end().to_owned()).collect()
}

/// `name  value` lines, names padded to the longest; lines without a value are left out.
pub(crate) fn fields(lines: &[(&str, String)]) -> String {
    let shown = lines.iter().filter(|(_, value)| !value.is_empty());
    let width = shown.clone().map(|(name, _)| name.len()).max().unwrap_or_default();
    shown.map(|(name, value)| format!("{name:width$}  {}", one_line(value))).collect::<Vec<_>>().join("\n")
}

/// How long ago an RFC 3339 time was; empty if it is missing or invalid.
pub(crate) fn ago(time: &str, now: SystemTime) -> String {
    let Ok(stamp) = time.parse::<prost_types::Timestamp>() else { return String::new() };
    let Ok(then) = SystemTime::try_from(stamp) else { return String::new() };
    format!("{} ago", span(now.duration_since(then).unwrap_or_default()))
}

/// A duration in its two largest units: `2 h 5 min`.
pub(crate) fn span(time: Duration) -> String {
    let seconds = time.as_secs();
    let (days, hours, minutes) = (seconds / 86400, seconds / 3600 % 24, seconds / 60 % 60);
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{seconds} s"),
        (0, 0, _) => format!("{minutes} min {} s", seconds % 60),
        (0, ..) => format!("{hours} h {minutes} min"),
        _ => format!("{days} d {hours} h"),
    }
}

/// An RFC 3339 time, for sorting.
pub(crate) fn instant(time: &str) -> Option<jiff::Timestamp> {
    time.parse().ok()
}

/// A time to the second, without the `T`, in the operator's zone.
pub(crate) fn clock(time: &str) -> String {
    let Some(at) = instant(time) else { return time.to_owned() };
    let offset = LOOK.get().map_or(jiff::tz::Offset::UTC, |look| look.zone.to_offset(at));
    let format = if offset.seconds() == 0 { "%F %TZ" } else { "%F %T%:z" };
    at.to_zoned_datetime(TimeZone::fixed(offset)).strftime(format).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_are_said_in_their_two_largest_units() {
        for (seconds, text) in [(0, "0 s"), (59, "59 s"), (61, "1 min 1 s"), (7500, "2 h 5 min"), (90000, "1 d 1 h")] {
            assert_eq!(span(Duration::from_secs(seconds)), text);
        }
    }

    #[test]
    fn times_are_shown_to_the_second() {
        let now = SystemTime::UNIX_EPOCH + Duration::from_secs(1_733_950_583 + 130);
        assert_eq!(ago("2024-12-11T20:56:23.707475Z", now), "2 min 9 s ago");
        assert_eq!(clock("2024-12-11T20:56:23.707475Z"), "2024-12-11 20:56:23Z");
        assert_eq!((ago("", now), clock("never")), (String::new(), "never".to_owned()));
    }

    #[test]
    fn only_sentences_give_way_to_a_narrow_terminal() {
        let rows = || vec![vec!["host-1".to_owned(), "Waiting for the audit of this rack to end".to_owned()]];
        for (width, overflow, expected) in [
            (49, Overflow::Cut, &["host-1  Waiting for the audit of this rack to end"][..]),
            (38, Overflow::Wrap, &["host-1  Waiting for the audit of this", "        rack to end"]),
            (38, Overflow::Cut, &["host-1  Waiting for the audit of this…"]),
            (5, Overflow::Wrap, &["host-1  Waiting for the audit of", "        this rack to end"]),
        ] {
            assert_eq!(&grid(&["HOST", "REASON"], rows(), Some(width), overflow)[1..], expected);
        }
    }

    #[test]
    fn columns_align_and_an_empty_table_says_so() {
        let rows = vec![["host-1".to_owned(), "Ready".to_owned()], ["h".to_owned(), "Failed".to_owned()]];
        assert_eq!(table(["HOST", "STATE"], rows, "no hosts"), "HOST    STATE\nhost-1  Ready\nh       Failed");
        assert_eq!(table(["HOST"], vec![], "no hosts"), "no hosts");
        assert_eq!(fields(&[("a", "1".into()), ("long", "2".into()), ("x", String::new())]), "a     1\nlong  2");
    }
}
