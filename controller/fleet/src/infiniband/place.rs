//! A [`Place`] records the cable that a host's port belongs on, and how the fabric differs from that.

use std::{fmt, ops::Not};

use serde::{Deserialize, Serialize};
use types::infiniband::{Guid, PKey};

/// A tenant can show ever new GUIDs on its cable, so no more are remembered.
const MAX_EARLIER_STRANGERS: usize = 8;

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

/// Why a port's adapter may be in another machine. The port has no key until a witness of its host ends the doubt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Doubt {
    /// The port's GUID has been seen on this cable of that host.
    Cable {
        cable: Cable,
        host: String,
        /// The GUID has since been seen on a cable that is no other host's.
        #[serde(default, skip_serializing_if = "Not::not")]
        has_left: bool,
    },
    /// This other host's GUID has been on the port's cable.
    Displaced { by: Guid, host: String },
    /// The host's BMC shows another adapter in place of the one with this serial number.
    Serial { replaced: String },
    /// The BMC of that other host shows the adapter with this serial number, which was this host's.
    Moved { serial: String, seen_in: String },
    /// The host's BMC has shown this serial number of that other host, while one of its own adapters has none.
    Received { received: String, from: String },
    /// After a restore, the port lacked this key while other ports of its host had it. The backup may lack a doubt.
    Restored { lacked: PKey },
    /// The port may be the other half of that host's mix-up. This also ends once no doubt from a restore is left.
    Partner { partner_of: String },
}

/// A GUID that a host does not have, with the cable on which it was last seen.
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
    /// The port has since been seen on this cable, which was no other host's. Both cables count as its host's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) new_cable: Option<Cable>,
    /// An operator's word has moved the port away from these cables, which may now lead to the other host of the mix-up.
    /// They count as that host's until one is known to have them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) left_cables: Vec<Cable>,
    /// While the port was off the fabric, another port of its host has taken its cable and left this one. It may be unplugged
    /// or lead to this port, so it counts as the host's, but a GUID on it is not taken for the adapter in this slot.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) freed_cable: Option<Cable>,
    /// The doubt outlasts the link, the GUID's return, and whatever becomes of the other host.
    #[serde(alias = "foreign", skip_serializing_if = "Option::is_none")]
    pub(super) doubt: Option<Doubt>,
    /// This GUID is on the port's cable. A port that is away or in doubt keeps the last one, which may be the adapter in its slot.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) stranger: Option<Stranger>,
    /// These strangers came before it. One of them that appears on another cable may still be in this host.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) earlier_strangers: Vec<Stranger>,
    /// The stranger may not be the adapter in its slot, as when its cable has had two other GUIDs, or the host was off.
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) is_stranger_unsure: bool,
    /// An inventory has just shown the adapter in its host, so the cable of its next reading is the right one, unless
    /// that is another host's.
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) is_vouched: bool,
}

impl Place {
    pub(super) fn on(cable: Option<Cable>) -> Self {
        Self { cable, ..Self::default() }
    }

    /// Makes `cable` the port's only known one.
    pub(super) fn settle_on(&mut self, cable: Cable) {
        self.cable = Some(cable);
        self.new_cable = None;
    }

    /// Returns the place that an operator's word gives a port: it is on `cable`, and nothing is in doubt.
    pub(super) fn moved_to(&self, cable: Option<Cable>) -> Self {
        let mut left_cables = Vec::new();
        for left in self.known_cables().chain(self.left_cables.iter().copied()) {
            if Some(left) != cable && !left_cables.contains(&left) {
                left_cables.push(left);
            }
        }
        let freed_cable = self.freed_cable.filter(|freed| Some(*freed) != cable);
        Self { left_cables, freed_cable, ..Self::on(cable) }
    }

    /// Stops counting `cable` as its host's.
    pub(super) fn disown(&mut self, cable: Cable) {
        if self.freed_cable == Some(cable) {
            self.freed_cable = None;
        }
        if self.new_cable == Some(cable) {
            self.new_cable = None;
        }
        if self.cable == Some(cable) {
            self.cable = self.new_cable.take();
        }
    }

    /// Ends the doubt, because an inventory or the BMC shows the adapter in its host. That is not enough while the GUID is
    /// on another host's cable, where a tenant may have forged it.
    pub(super) fn witness(&mut self) {
        if self.foreign_cable().is_none() && self.doubt.take().is_some() {
            self.start_over_with(None);
        }
    }

    /// Forgets which GUIDs have been on the port's cable, except the one that is there now.
    pub(super) fn start_over_with(&mut self, stranger: Option<Stranger>) {
        self.stranger = stranger;
        self.earlier_strangers.clear();
        self.is_stranger_unsure = false;
    }

    /// Notes a GUID on the port's cable. After a second one, the fabric no longer tells which adapter is in the slot.
    pub(super) fn meet(&mut self, stranger: Stranger) {
        self.is_stranger_unsure |= self.freed_cable == Some(stranger.cable);
        let Some(former) = self.stranger.replace(stranger).filter(|former| former.guid != stranger.guid) else {
            return;
        };
        self.is_stranger_unsure = true;
        if self.earlier_strangers.len() < MAX_EARLIER_STRANGERS && !self.earlier_strangers.contains(&former) {
            self.earlier_strangers.push(former);
        }
    }

    /// Returns the other host's cable that the port is still on.
    pub(super) fn foreign_cable(&self) -> Option<Cable> {
        match self.doubt {
            Some(Doubt::Cable { cable, has_left: false, .. }) => Some(cable),
            _ => None,
        }
    }

    /// Returns the cable on which the port was last seen, whoever's it is.
    pub(super) fn seen_cable(&self) -> Option<Cable> {
        self.foreign_cable().or(self.last_cable())
    }

    /// Returns the host's own cable on which the port was last seen.
    #[must_use]
    pub fn last_cable(&self) -> Option<Cable> {
        self.new_cable.or(self.cable)
    }

    pub(super) fn known_cables(&self) -> impl Iterator<Item = Cable> {
        self.new_cable.into_iter().chain(self.cable)
    }

    /// Returns the port's own cables, and the one that may lead to it.
    pub(super) fn guarded_cables(&self) -> impl Iterator<Item = Cable> {
        self.known_cables().chain(self.freed_cable)
    }

    /// Returns true if the port's adapter may be in another machine, so that the port must have no key.
    #[must_use]
    pub fn is_in_doubt(&self) -> bool {
        self.doubt.is_some()
    }

    /// Returns true if a GUID that is not the host's is on the port's cable, or was when the doubt began.
    #[must_use]
    pub fn has_stranger(&self) -> bool {
        self.stranger.is_some()
    }

    /// Returns the serial number whose loss has raised the doubt, if a BMC has raised it.
    pub(super) fn doubted_serial(&self) -> Option<&String> {
        match &self.doubt {
            Some(Doubt::Serial { replaced: serial } | Doubt::Moved { serial, .. }) => Some(serial),
            _ => None,
        }
    }

    pub(super) fn is_doubted_by_bmc(&self) -> bool {
        matches!(self.doubt, Some(Doubt::Serial { .. } | Doubt::Moved { .. } | Doubt::Received { .. }))
    }

    pub(super) fn is_doubted_only_by_serial(&self) -> bool {
        self.is_doubted_by_bmc() && self.stranger.is_none()
    }

    /// Returns true if an operator's word has moved the port off a cable that no host is known to have yet. The mix-up is
    /// then not over, so its present cable may lead to the other host again.
    #[must_use]
    pub fn has_open_mix_up(&self) -> bool {
        !self.left_cables.is_empty()
    }

    /// Returns true if the port must have no key.
    #[deprecated = "use `is_in_doubt`"]
    #[must_use]
    pub fn is_misplaced(&self) -> bool {
        self.is_in_doubt()
    }

    /// Says how the port is mixed up with another. Each text goes on from the port's name.
    #[must_use]
    pub fn conflicts(&self) -> Vec<String> {
        let mut conflicts = Vec::from_iter(self.doubt.iter().map(|doubt| match doubt {
            Doubt::Cable { cable, host, has_left: false } => format!("is on the cable {cable} of {host}"),
            Doubt::Cable { cable, host, has_left: true } => {
                format!("was on the cable {cable} of {host}, so its adapter may be in that machine")
            }
            Doubt::Displaced { host, .. } => format!("may be in {host}, whose adapter has taken its place"),
            Doubt::Serial { replaced } => {
                format!("may be in another machine, as the BMC no longer shows all of the host's adapters, such as {replaced}")
            }
            Doubt::Moved { serial, seen_in } => {
                format!("may be in {seen_in}, whose BMC has shown this host's adapter {serial}")
            }
            Doubt::Received { received, from } => {
                format!("may be in another machine, as the BMC has shown the adapter {received} of {from}, and not which one it replaces")
            }
            Doubt::Restored { lacked } => {
                format!("may be in another machine, as it had lost the key {lacked} before the site was restored")
            }
            Doubt::Partner { partner_of } => {
                format!("may be in {partner_of}, whose doubt a restore has lost: look into that host first")
            }
        }));
        match self.stranger {
            Some(Stranger { guid, cable }) if self.known_cables().any(|own| own == cable) => {
                conflicts.push(format!("has had the GUID {guid} on its cable {cable}"));
            }
            Some(Stranger { guid, cable }) if self.freed_cable == Some(cable) => {
                conflicts.push(format!("may be cabled to {cable}, which has had the GUID {guid}"));
            }
            Some(Stranger { guid, .. }) => conflicts.push(format!("had the GUID {guid} on its cable")),
            None => {}
        }
        conflicts
    }

    /// Says which new cable the port is on. The text goes on from the port's name.
    #[must_use]
    pub fn recabling(&self) -> Option<String> {
        Some(format!("has moved from {} to {}", self.cable?, self.new_cable?))
    }
}
