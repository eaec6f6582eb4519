//! Draws the events of an episode, each from the world as it is by then. A trouble begins, and while it lasts, people ask
//! for things, and further troubles come and go. Each episode has a random subset of the kinds, as in swarm testing.

use std::ops::Range;

use anyhow::{Context as _, Result};
use fastrand::Rng;

use super::{
    events::Event,
    scene::{Kind, Request, Scene, Trouble},
    tenants,
    topic::Topic,
    topics::TOPICS,
};
use crate::{site::Site, world::tenants::Server};

/// The pauses between episodes, in hours. On average, 80 of them make a year.
const PAUSE_HOURS: Range<u32> = 4..214;
/// An episode has each kind of request in so many of a hundred cases.
const SWARM_PERCENT: u32 = 60;
/// So many requests come between two pauses.
const REQUESTS: Range<u32> = 1..6;
const MAX_TROUBLES: usize = 3;
/// After so many kinds that do not fit the world, nothing happens.
const TRIES: u32 = 10;

/// The topics from which events are drawn.
pub(super) struct Stream {
    topics: Vec<&'static dyn Topic>,
    /// The kinds of troubles that have not had their turn. Chance alone would leave many out for months.
    deck: Vec<&'static Kind<Trouble>>,
}

impl Stream {
    /// Takes the topics with these names, or all if there is no name.
    pub(super) fn of(names: &[String]) -> Result<Self> {
        let mut topics = if names.is_empty() { TOPICS.to_vec() } else { Vec::new() };
        for name in names {
            let known = TOPICS.map(|topic| topic.name());
            let topic = TOPICS.into_iter().find(|topic| topic.name() == name);
            topics.push(topic.with_context(|| format!("there is no topic `{name}`, only {}", known.join(", ")))?);
        }
        Ok(Self { topics, deck: Vec::new() })
    }

    pub(super) fn episode(&mut self, site: &Site, mut rng: Rng) -> Episode<'_> {
        if self.deck.len() < MAX_TROUBLES {
            self.deck = self.topics.iter().flat_map(|topic| topic.troubles()).collect();
        }
        let mut requests = Vec::from_iter(self.topics.iter().flat_map(|topic| topic.requests()));
        requests.retain(|_| rng.u32(..100) < SWARM_PERCENT);
        let focus = match rng.choice(&site.world.tenants.servers) {
            Some(server) if rng.u32(..100) < 70 => server.at,
            _ => rng.usize(..site.hosts.len()),
        };
        let beats = vec![Beat::Turn, Beat::Requests(rng.u32(..4)), Beat::Settle];
        Episode {
            rng,
            troubles: &mut self.deck,
            requests,
            focus,
            last_server: None,
            lasting: Vec::new(),
            begun: 0,
            beats,
        }
    }
}

/// What an episode does next.
#[derive(Debug, Clone, Copy)]
enum Beat {
    /// Tenants see to it that about half of the hosts are in use.
    Settle,
    /// A trouble begins or goes on, or the episode ends.
    Turn,
    Requests(u32),
    Pause,
    /// The site comes to rest, and the clock jumps.
    End,
}

pub(super) struct Episode<'s> {
    rng: Rng,
    troubles: &'s mut Vec<&'static Kind<Trouble>>,
    requests: Vec<&'static Kind<Request>>,
    focus: usize,
    last_server: Option<Server>,
    /// The stages that are left of each trouble.
    lasting: Vec<Trouble>,
    begun: usize,
    /// The next beat comes last.
    beats: Vec<Beat>,
}

impl Episode<'_> {
    /// Returns the next events, or `None` after the end.
    pub(super) fn next_events(&mut self, site: &Site) -> Option<Vec<Event>> {
        if site.controller.database.is_killed() {
            return Some(vec![Event::Wait(60)]);
        }
        if let Some(server) = site.world.tenants.on_host(self.focus) {
            self.last_server = Some(server.clone());
        }
        Some(match self.beats.pop()? {
            Beat::Settle => tenants::settle(&mut self.scene(site)),
            Beat::Turn => self.turn(site),
            Beat::Requests(0) => Vec::new(),
            Beat::Requests(count) => {
                self.beats.push(Beat::Requests(count - 1));
                let kinds = self.requests.clone();
                draw(&kinds, &mut self.scene(site)).map(|(_, request)| request).unwrap_or_default()
            }
            Beat::Pause => vec![Event::Wait(pause(&mut self.rng))],
            Beat::End => vec![Event::Rest, Event::Jump(self.rng.u32(PAUSE_HOURS) * 3_600)],
        })
    }

    fn scene<'a>(&'a mut self, site: &'a Site) -> Scene<'a> {
        Scene { site, rng: &mut self.rng, focus: self.focus, last_server: self.last_server.as_ref() }
    }

    fn turn(&mut self, site: &Site) -> Vec<Event> {
        if self.begun == 0 || (self.begun < MAX_TROUBLES && self.rng.u32(..100) < 55) {
            self.begin_trouble(site);
        } else {
            self.rng.shuffle(&mut self.lasting);
        }
        let stage = self.lasting.last_mut().map(|stages| stages.remove(0)).unwrap_or_default();
        self.lasting.retain(|stages| !stages.is_empty());
        if self.lasting.is_empty() {
            self.beats.push(Beat::End);
        } else {
            self.beats.extend([Beat::Turn, Beat::Requests(self.rng.u32(..3)), Beat::Pause]);
        }
        self.beats.push(Beat::Requests(self.rng.u32(REQUESTS)));
        // Half of the requests come before the site can have noticed anything.
        if self.rng.bool() {
            self.beats.push(Beat::Pause);
        }
        stage
    }

    fn begin_trouble(&mut self, site: &Site) {
        self.begun += 1;
        let kinds = self.troubles.clone();
        if let Some((place, stages)) = draw(&kinds, &mut self.scene(site)) {
            self.troubles.remove(place);
            self.lasting.push(stages);
        }
    }
}

/// Draws one of the kinds by their weights. Returns its place in the list, and what has come of it.
fn draw<T>(kinds: &[&Kind<T>], scene: &mut Scene<'_>) -> Option<(usize, T)> {
    let lots = Vec::from_iter(kinds.iter().enumerate().flat_map(|(place, kind)| vec![place; kind.weight]));
    (0..TRIES).find_map(|_| {
        let place = *scene.rng.choice(&lots)?;
        Some((place, (kinds[place].draw)(scene)?))
    })
}

/// Returns the seconds of a pause. A few outlast the times of the operator and the judge.
fn pause(rng: &mut Rng) -> u32 {
    match rng.u32(..100) {
        0..45 => rng.u32(10..60),
        45..85 => rng.u32(90..200),
        85..99 => rng.u32(400..480),
        _ => rng.u32(2_400..3_900),
    }
}
