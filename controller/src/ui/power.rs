//! What is known of a host's power. Pure.

use std::time::Duration;

use app::reconcile::BmcOverview;
use fleet::HostRecord;
use maud::{Markup, html};
use serde::Serialize;
use types::Timestamp;

use super::parts::{ago, badge, unknown};

/// An older reading is shown as a thing of the past.
const MAX_AGE: Duration = Duration::from_secs(300);

/// The newest reading of a host's power. Both texts are empty if there is none.
#[derive(Default, Serialize)]
pub(super) struct Power {
    #[serde(rename = "power")]
    state: String,
    #[serde(rename = "power_read_at")]
    read_at: String,
    /// This is false if the reading is old, or if a power command or a failed read has followed it.
    #[serde(rename = "power_is_current")]
    is_current: bool,
    /// The sensors have repeated the reading ever since, so its time says nothing about its age.
    #[serde(skip)]
    is_repeated: bool,
}

/// Something that tells a host's power, or that puts an earlier reading in doubt.
#[derive(Clone, Copy)]
struct Evidence<'a> {
    at: Timestamp,
    /// This is empty for a power command and for a failed read.
    state: &'a str,
}

impl Power {
    /// Takes the reading that the sensors keep current, or else combines the stored one with what the pages have `read`.
    pub(super) fn of(record: &HostRecord, read: Option<&BmcOverview>, now: Timestamp) -> Self {
        let commanded_at = record.finding(&record.host.id, rules::Bmc::last_power_request).map(|command| command.at);
        let stored = record.finding(&record.host.id, rules::Bmc::power);
        let stored = stored.map(|stored| Evidence { at: stored.at, state: stored.value.as_str().unwrap_or_default() });
        let watched = stored.filter(|stored| {
            app::power::is_watched(record) && Some(stored.at) > commanded_at && !stored.state.is_empty()
        });
        if let Some(watched) = watched {
            return Self { is_current: true, is_repeated: true, ..Self::from_evidence(&[watched], now) };
        }
        let command = commanded_at.map(|at| Evidence { at, state: "" });
        let read = read.map(|read| Evidence { at: read.at, state: &read.power });
        Self::from_evidence(&Vec::from_iter([command, stored, read].into_iter().flatten()), now)
    }

    fn from_evidence(evidence: &[Evidence<'_>], now: Timestamp) -> Self {
        let readings = evidence.iter().filter(|one| !one.state.is_empty());
        let Some(newest) = readings.max_by_key(|one| one.at) else { return Self::default() };
        let is_in_doubt = evidence.iter().any(|one| one.at > newest.at);
        Self {
            state: newest.state.replace('_', " "),
            read_at: newest.at.to_string(),
            is_current: !is_in_doubt && now.since(newest.at) < MAX_AGE,
            is_repeated: false,
        }
    }

    /// Returns the power in a word or two, for a list.
    pub(super) fn brief(&self) -> Markup {
        html! {
            @if self.state.is_empty() {
                (unknown())
            } @else if self.is_current {
                (badge(if self.state == "on" { "good" } else { "late" }, &self.state))
            } @else {
                time.muted datetime=(self.read_at) title=(self.read_at) { "was " (self.state) }
            }
        }
    }

    pub(super) fn with_age(&self, now: Timestamp) -> Markup {
        html! {
            (self.brief())
            @if !self.state.is_empty() && !self.is_repeated { span.muted { " when read " (ago(&self.read_at, now)) } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_recent_reading_that_nothing_has_followed_is_shown_as_the_present() {
        let now = Timestamp::from_micros(1_000_000_000_000);
        let seen = |state, seconds_ago| Evidence { at: now.before(Duration::from_secs(seconds_ago)), state };
        for (evidence, expected) in [
            (vec![], ">unknown<"),
            (vec![seen("", 1)], ">unknown<"),
            (vec![seen("on", 10), seen("", 20)], "good\">on<"),
            (vec![seen("off", 10), seen("on", 20)], "late\">off<"),
            (vec![seen("on", 3_600)], ">was on<"),
            (vec![seen("on", 10), seen("", 5)], ">was on<"),
        ] {
            let shown = Power::from_evidence(&evidence, now).brief().into_string();
            assert!(shown.contains(expected), "{shown} lacks {expected}");
        }
    }
}
