//! Judges what the site refuses, so that a request that never gets through fails a year.
//!
//! Events are drawn without asking whether they fit, so the site may refuse one for good. But if it says to try again
//! later, the event is repeated at rest and has to be accepted. A step of a runbook is what the manual prescribes, so it
//! has to be accepted at once. Whatever else is always refused shows in the year's report.

use std::{collections::BTreeMap, fmt};

use app::ops::Reason;
use tonic::Code;

use super::events::Event;
use crate::{
    collected_answers::{Answers, Refusal},
    site::Site,
    violation::Check,
};

/// An event of which the site has told some requests to try again later.
#[derive(Debug)]
pub(super) struct Deferred {
    pub(super) event: Event,
    /// Those requests, in the words of the story.
    requests: Vec<String>,
}

/// What has become of one kind of event, or of the steps of one runbook.
#[derive(Debug, Clone, Default)]
struct Tally {
    was_accepted: bool,
    refusals: u32,
    last_refusal: String,
}

/// The tallies by their kinds. It is displayed as a line for each kind that was never accepted.
#[derive(Debug, Clone, Default)]
pub(super) struct Tallies(BTreeMap<String, Tally>);

impl fmt::Display for Tallies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (kind, tally) in self.0.iter().filter(|(_, tally)| !tally.was_accepted) {
            write!(f, "\nNever accepted: {kind} ({}×). {}", tally.refusals, tally.last_refusal)?;
        }
        Ok(())
    }
}

/// Each `judge_` method takes the answers that the site has collected since [`listen`].
#[derive(Debug, Default)]
pub(super) struct Refusals {
    pub(super) tallies: Tallies,
    /// A paused site has turned these away without looking at them, so each counts as new when it is repeated.
    pub(super) after_pause: Vec<Event>,
    pub(super) deferred: Vec<Deferred>,
}

/// Begins to collect answers. The calls of machines are not collected, since they happen between events and runbooks.
pub(super) fn listen(site: &Site) {
    site.answers.replace(Some(Answers::default()));
}

impl Refusals {
    /// Judges the steps of a runbook. During a pause they may be told to wait, and the operator comes back to them.
    pub(super) fn judge_steps(&mut self, site: &Site, runbook: &str) {
        for refusal in self.take(site, runbook) {
            let waits_for_pause = is_paused(site) && refusal.is_because(Reason::TryAgain);
            if !waits_for_pause {
                let text = format!("a step of {runbook} is refused. {}", describe(site, &refusal));
                site.violation(Check::Step, &refusal.what, text);
            }
        }
    }

    /// Keeps an event for the next rest if the site has told it to try again.
    pub(super) fn judge_event(&mut self, site: &Site, event: &Event) {
        let mut refusals = self.take(site, &event.kind());
        refusals.retain(|refusal| refusal.is_because(Reason::TryAgain));
        if refusals.is_empty() {
            return;
        }
        if is_paused(site) {
            self.after_pause.push(event.clone());
        } else {
            let requests = refusals.into_iter().map(|refusal| refusal.what).collect();
            self.deferred.push(Deferred { event: event.clone(), requests });
        }
    }

    /// Judges the repetition of an event at rest.
    pub(super) fn judge_repetition(&mut self, site: &Site, deferred: &Deferred) {
        site.count("requests repeated at rest");
        for refusal in self.take(site, &deferred.event.kind()) {
            if deferred.requests.contains(&refusal.what) && !is_outdated(&refusal) {
                let text = format!("a request that had to wait is refused at rest. {}", describe(site, &refusal));
                site.violation(Check::TryAgain, &refusal.what, text);
            }
        }
    }

    /// Tallies the answers, and returns the refusals that nobody has expected.
    fn take(&mut self, site: &Site, kind: &str) -> Vec<Refusal> {
        let Answers { has_acceptance, mut refusals } = site.answers.take().unwrap_or_default();
        if site.controller.database.is_killed() || (!has_acceptance && refusals.is_empty()) {
            return Vec::new();
        }
        let tally = self.tallies.0.entry(kind.to_owned()).or_default();
        if let Some(last) = refusals.last() {
            tally.refusals += 1;
            tally.last_refusal = format!("{}: {}", last.what, last.status.message());
        }
        refusals.retain(|refusal| !refusal.is_expected);
        tally.was_accepted |= has_acceptance && refusals.is_empty();
        refusals
    }
}

fn is_paused(site: &Site) -> bool {
    site.controller.store.paused_since().is_some()
}

/// Whether later events have removed what a request names, or have taken what it asks for.
fn is_outdated(refusal: &Refusal) -> bool {
    let reasons = [Reason::UnknownName, Reason::InUse, Reason::LimitReached];
    matches!(refusal.status.code(), Code::NotFound | Code::AlreadyExists)
        || reasons.into_iter().any(|reason| refusal.is_because(reason))
}

/// Describes a refusal with the host that its request names, so that a known fault explains only its own refusals.
fn describe(site: &Site, refusal: &Refusal) -> String {
    let host = site.hosts.iter().position(|host| refusal.what.contains(&host.name));
    let whereabouts = host.map(|at| site.whereabouts(at) + site.circumstances(at).as_str()).unwrap_or_default();
    format!("{}: {}{whereabouts}", refusal.what, refusal.status.message())
}
