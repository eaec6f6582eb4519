//! What an event is drawn from: the world as it is now, and the host and the tenant that the episode is about.

use fastrand::Rng;

use super::events::Event;
use crate::{site::Site, tenants::TENANTS, world::tenants::Server};

/// So many of a hundred events concern the episode's own host or tenant.
const FOCUS_PERCENT: u32 = 65;

/// A kind of request or trouble.
pub(super) struct Kind<T> {
    /// Its share of the draws, against the other kinds. Each kind of trouble gets its turn, and a heavy one sooner.
    pub(super) weight: usize,
    /// It returns `None` if nothing of this kind can happen now.
    pub(super) draw: fn(&mut Scene<'_>) -> Option<T>,
}

impl<T> Kind<T> {
    pub(super) const fn new(weight: usize, draw: fn(&mut Scene<'_>) -> Option<T>) -> Self {
        Self { weight, draw }
    }
}

/// Somebody asks for one thing, with these events.
pub(super) type Request = Vec<Event>;

/// A trouble goes through stages, between which anything else can happen. The first begins it, and the last ends it.
pub(super) type Trouble = Vec<Vec<Event>>;

/// Returns a trouble that one event begins, and another ends.
pub(super) fn from_to(beginning: impl Into<Event>, end: impl Into<Event>) -> Option<Trouble> {
    Some(vec![vec![beginning.into()], vec![end.into()]])
}

/// Returns a request of one event.
pub(super) fn just(event: impl Into<Event>) -> Option<Request> {
    Some(vec![event.into()])
}

pub(super) struct Scene<'a> {
    pub(super) site: &'a Site,
    pub(super) rng: &'a mut Rng,
    /// The index of the episode's host.
    pub(super) focus: usize,
    /// This is the server that the episode's host has, or had last.
    pub(super) last_server: Option<&'a Server>,
}

impl<'a> Scene<'a> {
    pub(super) fn chance(&mut self, percent: u32) -> bool {
        self.rng.u32(..100) < percent
    }

    pub(super) fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.rng.usize(..choices.len())]
    }

    pub(super) fn word(&mut self, choices: &[&str]) -> String {
        self.one_of(choices).to_owned()
    }

    /// Returns the number of a host, which is mostly the episode's.
    pub(super) fn host(&mut self) -> usize {
        if self.chance(FOCUS_PERCENT) { self.focus + 1 } else { self.rng.usize(1..=self.site.hosts.len()) }
    }

    /// Returns the number of another host, which is mostly a rented one.
    pub(super) fn other_host(&mut self, host: usize) -> usize {
        match self.server_where(|server| server.at + 1 != host) {
            Some(server) if self.chance(70) => server.at + 1,
            _ => host % self.site.hosts.len() + 1,
        }
    }

    /// Returns the number of a host that nobody rents.
    pub(super) fn free_host(&mut self) -> Option<usize> {
        let site = self.site;
        let free = Vec::from_iter((0..site.hosts.len()).filter(|at| site.world.tenants.on_host(*at).is_none()));
        if free.contains(&self.focus) && self.chance(FOCUS_PERCENT) {
            return Some(self.focus + 1);
        }
        self.rng.choice(free).map(|at| at + 1)
    }

    pub(super) fn tenant(&mut self) -> String {
        let is_focused = self.chance(FOCUS_PERCENT);
        match self.last_server {
            Some(server) if is_focused => server.tenant.clone(),
            _ => self.word(&TENANTS),
        }
    }

    pub(super) fn other_tenant(&mut self, tenant: &str) -> String {
        self.word(&Vec::from_iter(TENANTS.into_iter().filter(|other| *other != tenant)))
    }

    /// Returns a server, which is mostly on the episode's host, or else of the same tenant.
    pub(super) fn server(&mut self) -> Option<&'a Server> {
        self.server_where(|_| true)
    }

    pub(super) fn server_where(&mut self, fits: impl Fn(&Server) -> bool) -> Option<&'a Server> {
        let servers = Vec::from_iter(self.site.world.tenants.servers.iter().filter(|server| fits(server)));
        if let Some(own) = servers.iter().find(|server| server.at == self.focus)
            && self.chance(FOCUS_PERCENT)
        {
            return Some(own);
        }
        let tenant = self.tenant();
        let of_tenant = Vec::from_iter(servers.iter().copied().filter(|server| server.tenant == tenant));
        self.rng.choice(if of_tenant.is_empty() { servers } else { of_tenant })
    }
}
