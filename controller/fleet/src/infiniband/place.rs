//! A [`Place`] records the cable that a host's port belongs on, and how the fabric differs from that.

use std::{fmt, ops::Not};

use serde::{Deserialize, Serialize};
use types::infiniband::Guid;

/// A cable is known by the switch port that it is plugged into.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Cable {
    pub(super) switch: u64,
    pub(super) port: u32,
}

impl fmt::Display for Cable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#018x}/{}", self.switch, self.port)
    }
}

/// A known cable of another host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ForeignCable {
    pub(super) cable: Cable,
    pub(super) host: String,
}

/// A GUID that a host does not have, on one of that host's cables.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Stranger {
    pub(super) guid: Guid,
    pub(super) cable: Cable,
}

/// Where a port belongs, and where it was seen.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Place {
    /// The port was first seen on this cable, or an inventory or an operator has confirmed it there.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) cable: Option<Cable>,
    /// The port was on this cable before `cable`. It does not count as its host's, unless [the move is
    /// undone](Self::disown).
    #[serde(skip_serializing_if = "Option::is_none")]
    former_cable: Option<Cable>,
    /// The port has since been seen on this cable, which was no other host's. Both cables count as its host's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) new_cable: Option<Cable>,
    /// The port was last seen on this cable. That outlasts the link, and whatever becomes of the other host.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) foreign: Option<ForeignCable>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) stranger: Option<Stranger>,
    /// An inventory has just shown the adapter in its host, so the cable of its next reading is the right one.
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) is_vouched: bool,
}

impl Place {
    pub(super) fn on(cable: Option<Cable>) -> Self {
        Self { cable, ..Self::default() }
    }

    /// Makes `cable` the port's only known one, and forgets how the fabric differed.
    pub(super) fn settle_on(&mut self, cable: Cable) {
        let former_cable = if self.cable == Some(cable) { self.former_cable } else { self.cable };
        *self = Self { former_cable, ..Self::on(Some(cable)) };
    }

    /// Stops counting `cable` as its host's. If the port had settled on it, its former cable is its own again.
    pub(super) fn disown(&mut self, cable: Cable) {
        if self.new_cable == Some(cable) {
            self.new_cable = None;
        }
        if self.cable == Some(cable) {
            self.cable = self.former_cable.take();
        }
        self.stranger.take_if(|stranger| stranger.cable == cable);
    }

    /// Returns the host's own cable on which the port was last seen.
    #[must_use]
    pub fn last_cable(&self) -> Option<Cable> {
        self.new_cable.or(self.cable)
    }

    pub(super) fn known_cables(&self) -> impl Iterator<Item = Cable> {
        self.new_cable.into_iter().chain(self.cable)
    }

    /// Returns true if the port is on another host's cable, and so must have no key.
    #[must_use]
    pub fn is_misplaced(&self) -> bool {
        self.foreign.is_some()
    }

    /// Says how the port is mixed up with another. Each text goes on from the port's name.
    #[must_use]
    pub fn conflicts(&self) -> Vec<String> {
        let mut conflicts = Vec::new();
        if let Some(ForeignCable { cable, host }) = &self.foreign {
            conflicts.push(format!("is on the cable {cable} of {host}"));
        }
        if let Some(Stranger { guid, cable }) = self.stranger {
            conflicts.push(format!("has the GUID {guid} on its cable {cable}"));
        }
        conflicts
    }

    /// Says which new cable the port is on. The text goes on from the port's name.
    #[must_use]
    pub fn recabling(&self) -> Option<String> {
        Some(format!("has moved from {} to {}", self.cable?, self.new_cable?))
    }
}
