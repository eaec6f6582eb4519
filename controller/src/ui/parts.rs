//! Small pieces of HTML that several pages have. Pure.

use std::time::Duration;

use app::Trouble;
use maud::{Markup, PreEscaped, html};
use proto::site::HostSummary;
use types::Timestamp;

use super::route::{Filters, link};

/// Rows of a list on one page.
pub(super) const ROWS: usize = 100;

/// An RFC 3339 time; `None` if it is empty.
pub(super) fn timestamp(time: &str) -> Option<Timestamp> {
    time.parse::<prost_types::Timestamp>().ok().map(Timestamp::from)
}

/// A duration in its two largest units.
pub(super) fn span(time: Duration) -> String {
    let seconds = time.as_secs();
    let units = [(seconds / 86_400, "d"), (seconds / 3_600 % 24, "h"), (seconds / 60 % 60, "min"), (seconds % 60, "s")];
    let largest = units.into_iter().skip_while(|(number, unit)| *number == 0 && *unit != "s").take(2).enumerate();
    let parts = largest.filter(|(index, (number, _))| *index == 0 || *number > 0);
    parts.map(|(_, (number, unit))| format!("{number} {unit}")).collect::<Vec<_>>().join(" ")
}

pub(super) fn seconds(seconds: u64) -> String {
    span(Duration::from_secs(seconds))
}

/// An RFC 3339 time to the second.
pub(super) fn clock(time: &str) -> Markup {
    html! { time datetime=(time) { (time.get(..19).unwrap_or(time).replace('T', " ")) } }
}

/// How long ago an RFC 3339 time was.
pub(super) fn ago(time: &str, now: Timestamp) -> Markup {
    html! {
        @match timestamp(time) {
            Some(then) => { time datetime=(time) title=(time) { (span(now.since(then))) " ago" } }
            None => { "never" }
        }
    }
}

/// The beginning of a text of others, so that the size of a page does not depend on them.
pub(super) fn clipped(text: &str, max: usize) -> String {
    crate::listen::truncate(text, max, 0)
}

/// Returns the beginning of a message, in which what stands between two backticks is set as code.
pub(super) fn message(text: &str, max: usize) -> Markup {
    let text = clipped(text, max);
    let is_balanced = text.matches('`').count().is_multiple_of(2);
    if !is_balanced {
        return html! { (text) };
    }
    html! {
        @for (index, part) in text.split('`').enumerate() {
            @if index.is_multiple_of(2) { (part) } @else { code { (part) } }
        }
    }
}

/// Stands in place of a value that is not known.
pub(super) fn unknown() -> Markup {
    html! { span.muted { "unknown" } }
}

pub(super) fn hosts(number: u64) -> String {
    format!("{number} {}", if number == 1 { "host" } else { "hosts" })
}

pub(super) fn host_link(name: &str) -> Markup {
    html! { @if !name.is_empty() { a.name href={ "/hosts/" (name) } { (name) } } }
}

pub(super) fn rack_link(rack: &str) -> Markup {
    html! { @if !rack.is_empty() { a href=(link("/hosts", &[("rack", rack)])) { (clipped(rack, 64)) } } }
}

pub(super) fn tenant_link(tenant: &str) -> Markup {
    html! { @if !tenant.is_empty() { a href=(link("/instances", &[("tenant", tenant)])) { (clipped(tenant, 64)) } } }
}

pub(super) fn instance_link(id: &str, name: &str) -> Markup {
    html! { a href={ "/instances/" (id) } { (clipped(if name.is_empty() { id } else { name }, 64)) } }
}

pub(super) fn vpc_link(name: &str) -> Markup {
    named_link("/vpcs", name)
}

pub(super) fn group_link(name: &str) -> Markup {
    named_link("/security-groups", name)
}

/// A link to one item of a list. A name that a path cannot hold goes into the filter `show`.
fn named_link(list: &str, name: &str) -> Markup {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    let address = if is_plain { format!("{list}/{name}") } else { link(list, &[("show", name)]) };
    html! { @if !name.is_empty() { a href=(address) { (clipped(name, 64)) } } }
}

/// A link to a BMC's own web interface.
pub(super) fn bmc_link(url: &str) -> Markup {
    html! {
        @if url.starts_with("https://") || url.starts_with("http://") {
            a href=(url) target="_blank" rel="noopener noreferrer" { (url) }
        } @else {
            span.muted { "none" }
        }
    }
}

pub(super) fn state_link(state: &str) -> Markup {
    html! {
        a href=(link("/hosts", &[("state", state)])) {
            @for part in state.split_inclusive('/') { (part) @if part.ends_with('/') { wbr; } }
        }
    }
}

pub(super) fn pack_link(hash: &str) -> Markup {
    html! { a href=(link("/rules/source", &[("hash", hash)])) { code { (format!("{hash:.12}")) } } }
}

pub(super) fn badge(tone: &str, text: &str) -> Markup {
    html! { span class={ "badge " (tone) } { (text) } }
}

pub(super) fn trouble_title(trouble: Trouble) -> &'static str {
    match trouble {
        Trouble::NeedsOperator => "Needs an operator",
        Trouble::Error => "Error",
        Trouble::AboveLimit => "Over time limit",
        Trouble::Withheld => "Unallocatable",
        // The DPUs of some hosts in a group may not have confirmed it.
        Trouble::Quarantined => "Quarantine ordered",
        Trouble::Alerting => "Alerting",
    }
}

/// Shows all troubles of a host. A quarantine is pending until the host's DPUs have confirmed it.
pub(super) fn trouble_badges(host: &HostSummary) -> Markup {
    html! {
        @for trouble in Trouble::all_of(host) {
            @match trouble {
                Trouble::Quarantined if host.quarantine_waits_for.is_empty() => (badge(trouble.tone(), "Quarantined")),
                Trouble::Quarantined => (badge("bad", "Quarantine pending")),
                _ => (trouble_badge(trouble)),
            }
            " "
        }
    }
}

pub(super) fn trouble_badge(trouble: Trouble) -> Markup {
    badge(trouble.tone(), trouble_title(trouble))
}

/// A bar for `part` of `whole`, with a mark at a limit. The numbers have to be beside it.
pub(super) fn bar(tone: &str, part: u64, whole: u64, mark: Option<u64>) -> Markup {
    let percent = |number: u64| (number as f64 * 99.0 / whole.max(1) as f64).min(99.0);
    html! {
        svg class={ "bar " (tone) } aria-hidden="true" {
            @if part > 0 { rect width=(format!("{:.1}%", percent(part) + 1.0)) height="100%" {} }
            @if let Some(mark) = mark { rect.mark x=(format!("{:.1}%", percent(mark))) width="2" height="100%" {} }
        }
    }
}

/// A table, or what it means that it has no rows.
pub(super) fn table(heads: &[&str], rows: impl IntoIterator<Item = Markup>, none: &str) -> Markup {
    let rows: Vec<_> = rows.into_iter().collect();
    html! {
        @if rows.is_empty() {
            p.muted { (none) }
        } @else {
            div.scrolls { table {
                thead { tr { @for head in heads { th scope="col" { (head) } } } }
                tbody { @for row in rows { tr { (labelled(heads, row)) } } }
            } }
        }
    }
}

/// Gives each cell the name of its column, which a phone shows in place of the table's head. Text in the cells is
/// escaped, so only their tags match.
fn labelled(heads: &[&str], row: Markup) -> Markup {
    let row = row.into_string();
    let mut cells = row.split("<td");
    let mut labelled = cells.next().unwrap_or_default().to_owned();
    for (index, cell) in cells.enumerate() {
        let head = html! { (heads.get(index).copied().unwrap_or_default()) }.into_string();
        labelled.extend(["<td data-label=\"", head.as_str(), "\"", cell]);
    }
    PreEscaped(labelled)
}

/// A form that puts filters into the address: for each its name, its label and an example.
pub(super) fn filter_form(path: &str, filters: &Filters, fields: &[(&str, &str, &str)]) -> Markup {
    html! {
        form.filters action=(path) {
            @for (name, label, example) in fields {
                label { span { (label) } input name=(name) value=(filters.get(name)) placeholder=(example); }
            }
            @if !filters.get("sort").is_empty() { input type="hidden" name="sort" value=(filters.get("sort")); }
            button { "Filter" }
            @if fields.iter().any(|(name, ..)| !filters.get(name).is_empty()) { a href=(path) { "Clear" } }
        }
    }
}

/// Links to the first page of a list, and to the next if `from` says where that begins.
pub(super) fn next_page(path: &str, filters: &Filters, from: &str) -> Markup {
    let is_first = filters.get("from").is_empty();
    html! {
        @if !is_first || !from.is_empty() {
            p.pages {
                @if !is_first { a href=(filters.link(path, &[("from", "")])) { "First page" } }
                @if !from.is_empty() { a rel="next" href=(filters.link(path, &[("from", from)])) { "Next page" } }
            }
        }
    }
}

/// Where the page after the one at `from` begins, in a list of so many rows; empty if there is none.
pub(super) fn next_row(from: usize, rows: usize) -> String {
    Some(from.saturating_add(ROWS)).filter(|next| *next < rows).map(|next| next.to_string()).unwrap_or_default()
}

/// When a certificate expires, given in seconds since the epoch. DPUs renew theirs weeks before.
pub(super) fn expiry(end: i64, now: Timestamp) -> Markup {
    let end = Timestamp::from_micros(u64::try_from(end).unwrap_or_default().saturating_mul(1_000_000));
    match end.since(now) {
        Duration::ZERO => badge("bad", &format!("expired {} ago", span(now.since(end)))),
        left => badge(if left < EXPIRES_SOON { "late" } else { "good" }, &format!("expires in {}", span(left))),
    }
}

/// Time before the end of a certificate from which it is pointed out.
pub(super) const EXPIRES_SOON: Duration = Duration::from_secs(7 * 86_400);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_has_no_markup_but_code() {
        assert_eq!(message("run `a <b>` <i>", 80).into_string(), "run <code>a &lt;b&gt;</code> &lt;i&gt;");
        assert_eq!(message("it`s <b>", 80).into_string(), "it`s &lt;b&gt;");
    }

    #[test]
    fn a_quarantine_is_pending_until_the_dpus_have_confirmed_it() {
        let confirmed = HostSummary { trouble: Trouble::Quarantined.name().to_owned(), ..Default::default() };
        let waiting = HostSummary { quarantine_waits_for: "host-1-dpu0".to_owned(), ..confirmed.clone() };
        assert!(trouble_badges(&confirmed).into_string().contains(">Quarantined<"));
        let shown = trouble_badges(&waiting).into_string();
        assert!(shown.contains(">Quarantine pending<") && !shown.contains("Quarantined"), "{shown}");
    }

    #[test]
    fn durations_have_two_units_at_most() {
        for (time, text) in [(0, "0 s"), (61, "1 min 1 s"), (1_800, "30 min"), (3_601, "1 h"), (90_061, "1 d 1 h")] {
            assert_eq!(seconds(time), text);
        }
    }
}
