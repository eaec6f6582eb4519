//! Text for people and JSON for programs.

use std::{
    collections::HashSet,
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
    /// Times stay in RFC 3339, because a program reads them.
    has_exact_times: bool,
    zone: TimeZone,
}

/// Fits tables to the terminal unless they are to be wide, and shows times in the local zone unless in UTC.
pub(crate) fn set_look(format: Format, utc: bool) {
    let fits_terminal = format != Format::Wide;
    let has_exact_times = format == Format::Csv;
    let zone = if utc { TimeZone::UTC } else { TimeZone::system() };
    LOOK.get_or_init(|| Look { fits_terminal, has_exact_times, zone });
}

fn has_exact_times() -> bool {
    LOOK.get().is_some_and(|look| look.has_exact_times)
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
    /// Comma-separated values, for every `list`, `host wipes`, `tenant usage`, `instance types` and `capacity`.
    Csv,
    /// One name per line, for every `list`.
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

    /// Writes the answer of a `list`: JSON and YAML from `value`, and all other formats from `listing`.
    pub(crate) fn list<T: Serialize>(self, value: &T, listing: Listing) -> Result<String, Failure> {
        match self {
            Self::Name => Ok(listing.names()),
            Self::Csv => listing.csv(),
            _ => self.answer(value, |_| listing.table()),
        }
    }
}

/// The rows of a list, from which its table, its CSV and its names are written.
pub(crate) struct Listing {
    headers: Vec<&'static str>,
    rows: Vec<Vec<String>>,
    names: Vec<String>,
    /// This text takes the place of a table without rows.
    none: String,
    notes: String,
}

impl Listing {
    /// Creates a listing whose first column has the names.
    pub(crate) fn new<const N: usize>(headers: [&'static str; N], rows: Vec<[String; N]>, none: &str) -> Self {
        Self {
            headers: headers.into(),
            names: rows.iter().filter_map(|row| row.first().cloned()).collect(),
            rows: rows.into_iter().map(Vec::from).collect(),
            none: none.to_owned(),
            notes: String::new(),
        }
    }

    /// Sets what `--output name` prints in place of the first column.
    pub(crate) fn named(self, names: Vec<String>) -> Self {
        Self { names, ..self }
    }

    /// Leaves a column out.
    pub(crate) fn without(mut self, header: &str) -> Self {
        if let Some(place) = self.headers.iter().position(|own| *own == header) {
            self.headers.remove(place);
            self.rows.iter_mut().for_each(|row| drop(row.remove(place)));
        }
        self
    }

    /// Adds a text on a new line below the table. The formats for programs leave it out.
    pub(crate) fn note(&mut self, text: &str) {
        self.notes.push('\n');
        self.notes.push_str(text);
    }

    /// Returns the text for people.
    pub(crate) fn table(self) -> String {
        let table = if self.rows.is_empty() {
            self.none
        } else {
            grid(&self.headers, self.rows, width(), Overflow::Wrap).join("\n")
        };
        table + self.notes.as_str()
    }

    /// Returns each name once, although a thing can have several rows.
    fn names(&self) -> String {
        let mut seen = HashSet::new();
        let mut lines = Vec::new();
        for name in &self.names {
            if !name.is_empty() && seen.insert(name) {
                lines.push(one_line(name));
            }
        }
        lines.join("\n")
    }

    fn csv(self) -> Result<String, Failure> {
        let header = self.headers.iter().map(|header| header.to_lowercase().replace([' ', '-'], "_")).collect();
        csv(std::iter::once(header).chain(self.rows))
    }
}

/// Writes rows as comma-separated values.
pub(crate) fn csv(rows: impl IntoIterator<Item = Vec<String>>) -> Result<String, Failure> {
    // A spreadsheet would run what looks like a formula.
    let harmless = |cell: &String| {
        let quote = if cell.starts_with(['=', '+', '-', '@']) { "'" } else { "" };
        format!("{quote}{}", one_line(cell))
    };
    let mut text = Vec::new();
    let mut writer = csv::Writer::from_writer(&mut text);
    rows.into_iter()
        .try_for_each(|row| writer.write_record(row.iter().map(harmless)))
        .map_err(|error| Failure::Refused(format!("cannot write the answer as CSV: {error}")))?;
    drop(writer);
    Ok(String::from_utf8_lossy(&text).trim_end().to_owned())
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
    if has_exact_times() {
        return time.to_owned();
    }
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
    if has_exact_times() {
        return time.to_owned();
    }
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
    fn one_listing_gives_every_format() {
        for (format, expected) in [
            (Format::Table, "GROUP  LAST RULE\nweb    a,b\nweb    =c\na note"),
            (Format::Name, "web"),
            (Format::Csv, "group,last_rule\nweb,\"a,b\"\nweb,'=c"),
            (Format::Yaml, "- 1"),
        ] {
            let rows = [["web", "a,b"], ["web", "=c"]].map(|row| row.map(str::to_owned));
            let mut listing = Listing::new(["GROUP", "LAST RULE"], rows.into(), "no groups");
            listing.note("a note");
            assert_eq!(format.list(&[1], listing).unwrap(), expected);
        }
        for (format, expected) in [(Format::Table, "no groups"), (Format::Name, ""), (Format::Csv, "group")] {
            assert_eq!(format.list(&(), Listing::new(["GROUP"], Vec::new(), "no groups")).unwrap(), expected);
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
