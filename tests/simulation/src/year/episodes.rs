//! Draws the episodes of a seed. Every poll of a year would take hours, so the clock jumps from one to the next.

use std::ops::Range;

use anyhow::{Context as _, Result};
use fastrand::Rng;

use super::{events::Event, topic::Topic, topics::TOPICS};
use crate::site::Site;

/// The pauses between episodes, in hours. On average, 200 of them make a year.
const PAUSE_HOURS: Range<u32> = 4..84;
/// The share of episodes that overlap with one of another topic.
const OVERLAP_PERCENT: u32 = 15;

/// The topics from which episodes are drawn, each as often as its weight says.
pub(super) struct Episodes(Vec<&'static dyn Topic>);

impl Episodes {
    /// Takes the topics with these names, or all if there is no name.
    pub(super) fn of(names: &[String]) -> Result<Self> {
        let mut topics = if names.is_empty() { TOPICS.to_vec() } else { Vec::new() };
        for name in names {
            let known = TOPICS.map(|topic| topic.name());
            let topic = TOPICS.into_iter().find(|topic| topic.name() == name);
            topics.push(topic.with_context(|| format!("there is no topic `{name}`, only {}", known.join(", ")))?);
        }
        Ok(Self(topics.into_iter().flat_map(|topic| vec![topic; topic.weight()]).collect()))
    }

    /// Draws the events of the next episode, after which the site comes to rest and the clock jumps.
    pub(super) fn draw(&self, site: &mut Site) -> Vec<Event> {
        let topic = self.0[site.rng.usize(..self.0.len())];
        let other = self.0[site.rng.usize(..self.0.len())];
        let mut events = topic.draw(site);
        if other.name() != topic.name() && site.chance(OVERLAP_PERCENT) {
            let overlapping = other.draw(site);
            events = interleave(events, overlapping, &mut site.rng);
            site.count("episodes with two topics");
        }
        events.push(Event::Rest);
        events.push(Event::Jump(site.rng.u32(PAUSE_HOURS) * 3_600));
        events
    }
}

/// Mixes two lists, each of which keeps its order.
fn interleave(one: Vec<Event>, other: Vec<Event>, rng: &mut Rng) -> Vec<Event> {
    let mut one = one.into_iter();
    let mut other = other.into_iter();
    let mut mixed = Vec::new();
    while one.len() + other.len() > 0 {
        let takes_first = rng.usize(..one.len() + other.len()) < one.len();
        mixed.extend(if takes_first { one.next() } else { other.next() });
    }
    mixed
}
