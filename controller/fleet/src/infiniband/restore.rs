//! Brings back the doubts that a restored database lacks, as far as the keys on the fabric show them.

use types::{
    Timestamp,
    infiniband::{Guid, PKey},
};

use super::{place::Doubt, ports::HostPorts};

impl HostPorts {
    /// Puts a port in doubt that lacks a key which the other ports of its host have.
    pub fn doubt_after_restore(&mut self, guid: Guid, lacked: PKey, now: Timestamp) {
        self.raise_doubt(guid, Doubt::Restored { lacked }, now);
    }

    /// Puts a port in doubt whose adapter may have changed places with such a port of `host`.
    pub fn doubt_as_partner(&mut self, guid: Guid, host: &str, now: Timestamp) {
        self.raise_doubt(guid, Doubt::Partner { partner_of: host.to_owned() }, now);
    }

    fn raise_doubt(&mut self, guid: Guid, doubt: Doubt, now: Timestamp) {
        if let Some(port) = self.ports.iter_mut().find(|port| port.guid == guid && port.is_own()) {
            port.place.doubt.get_or_insert(doubt);
            port.want(None, now);
        }
    }

    pub(super) fn has_doubt_from_restore(&self) -> bool {
        self.ports.iter().any(|port| matches!(port.place.doubt, Some(Doubt::Restored { .. })))
    }

    /// Ends the doubts of the possible partners. The witnesses of the other hosts have named the real ones, unless another
    /// GUID has come onto a port's cable meanwhile.
    pub(super) fn clear_partners(&mut self) {
        for place in self.ports.iter_mut().map(|port| &mut port.place) {
            if matches!(place.doubt, Some(Doubt::Partner { .. })) && place.stranger.is_none() {
                place.doubt = None;
            }
        }
    }
}
