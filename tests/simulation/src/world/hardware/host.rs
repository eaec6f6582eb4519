//! What is wrong with one host, and what its BMC has told of that.

use std::{collections::BTreeMap, num::NonZeroU64, time::Instant};

use bmc::InProcessReply;
use types::steady_now;

use super::{
    parts::{Failure, Maker, Part},
    service::{NOT_FOUND, Service},
    tree::{Branch, Content, Tree, View},
};

/// What an operator has seen of the alert for one fault.
#[derive(Debug, Default)]
pub(crate) struct AlertHistory {
    pub(crate) is_open: bool,
    /// This says how the BMC has stopped showing the fault while its alert was open.
    pub(crate) hidden_by: Option<&'static str>,
}

#[derive(Debug)]
pub(crate) struct Leak {
    pub(crate) since: Instant,
    /// A leak that drips leaves its detector wet and dry in turn, each for so many seconds.
    pub(crate) drip_secs: Option<NonZeroU64>,
    pub(crate) alert: AlertHistory,
}

impl Leak {
    pub(crate) fn wets_detector(&self) -> bool {
        let age = (steady_now() - self.since).as_secs();
        self.drip_secs.is_none_or(|secs| (age / secs).is_multiple_of(2))
    }
}

#[derive(Debug)]
pub(crate) struct PartFault {
    pub(crate) failure: Failure,
    pub(crate) since: Instant,
    /// The host had booted so often when the part failed.
    pub(crate) boots: u32,
    /// At this time, the BMC has last given an answer that shows the failure.
    pub(crate) told_at: Option<Instant>,
    pub(crate) alert: AlertHistory,
}

#[derive(Debug)]
pub(crate) struct HostHardware {
    maker: Maker,
    sums_up: bool,
    pub(crate) leak: Option<Leak>,
    pub(crate) faults: BTreeMap<Part, PartFault>,
    pub(crate) service: Service,
    /// The tree is built again when the BMC's view changes.
    tree: Tree,
}

impl HostHardware {
    pub(super) fn new(maker: Maker, sums_up: bool) -> Self {
        let tree = Tree::of(View { maker, sums_up, is_on: true, is_wet: false, failures: BTreeMap::new() });
        Self { maker, sums_up, leak: None, faults: BTreeMap::new(), service: Service::new(), tree }
    }

    pub(crate) fn failure_of(&self, part: Part) -> Option<Failure> {
        self.faults.get(&part).map(|fault| fault.failure)
    }

    /// Whether the system's health shows what is wrong with a part.
    pub(crate) fn rolls_up(&self, part: Part) -> bool {
        self.sums_up && self.failure_of(part).is_some_and(|failure| self.maker.rolls_up(part, failure))
    }

    /// Whether the BMC has yet to find its parts. That it calls the system well until then is a guess.
    pub(crate) fn lacks_parts(&self) -> bool {
        self.service.error_of(Branch::Parts) == Some(NOT_FOUND)
    }

    fn view(&self, is_on: bool) -> View {
        let mut failures = BTreeMap::new();
        for (part, fault) in &self.faults {
            if *part == Part::Detector || !self.lacks_parts() {
                failures.insert(*part, fault.failure);
            }
        }
        View {
            maker: self.maker,
            sums_up: self.sums_up,
            is_on,
            is_wet: self.leak.as_ref().is_some_and(Leak::wets_detector),
            failures,
        }
    }

    /// Answers a GET, and notes what the answer tells.
    pub(crate) fn answer(&mut self, path: &str, is_on: bool) -> InProcessReply {
        let view = self.view(is_on);
        if view != self.tree.view {
            self.tree = Tree::of(view);
        }
        let Some(resource) = self.tree.get(path) else { return InProcessReply::Status(NOT_FOUND) };
        if let Some(status) = resource.branch.and_then(|branch| self.service.error_of(branch)) {
            if status == NOT_FOUND && resource.contents.contains(&Content::WayToDetectors) {
                self.service.has_denied_detection = true;
            }
            return InProcessReply::Status(status);
        }
        let body = resource.body.clone();
        for content in resource.contents.clone() {
            self.note_told(content);
        }
        InProcessReply::Resource(body)
    }

    fn note_told(&mut self, content: Content) {
        let now = steady_now();
        match content {
            Content::SystemHealth => self.service.health_read_at = now,
            Content::WayToDetectors => self.service.has_shown_way = true,
            Content::Part(Part::Detector) => {
                if self.failure_of(Part::Detector).is_none() {
                    self.service.detector_read_at = now;
                    self.service.last_obstacle = "";
                }
                if !self.service.has_shown_way {
                    self.service.has_denied_detection = false;
                }
                self.service.has_shown_way = false;
            }
            Content::Part(part) => {
                if let Some(fault) = self.faults.get_mut(&part) {
                    fault.told_at = Some(now);
                }
            }
        }
    }
}
