//! Changes a host's ports on an operator's word, without an inventory.
//!
//! The word says which adapter is in a slot. Its port then belongs on the cable on which its GUID was last seen. If that
//! is out of date, the next report raises the doubt again.

use std::{collections::BTreeSet, mem};

use types::{
    Timestamp,
    infiniband::{Guid, PKey},
};

use super::{
    place::{Cable, Stranger},
    port::{Link, Port},
    ports::HostPorts,
};

/// Why a GUID cannot be put into a slot.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum WrongSlot {
    /// The host has only these slots.
    #[error("it has no such slot, only {0}; the next inventory finds a slot that was empty")]
    Unknown(String),
    /// The host has the GUID in this other slot.
    #[error("it has that GUID in {0}; if adapters have changed slots, name them all in one command")]
    Other(String),
}

impl HostPorts {
    /// Describes each port that may be in another machine: it is in doubt, or it is still active while another GUID
    /// is on its cable.
    #[must_use]
    pub fn mix_up(&self) -> Option<String> {
        let is_mixed_up = |port: &&Port| {
            port.place.is_in_doubt() || (port.place.stranger.is_some() && matches!(port.link, Link::Active(_)))
        };
        let (by_serial, others): (Vec<_>, Vec<_>) =
            self.ports.iter().filter(is_mixed_up).partition(|port| port.place.is_doubted_only_by_serial());
        let mut all = Vec::from_iter(by_serial.first().map(|port| port.describe_for_all()));
        all.extend(others.into_iter().map(Port::describe_conflicts));
        if all.is_empty() { None } else { Some(all.join("; ")) }
    }

    /// Takes the word that some of the host's own adapters have changed slots, and says so. A port that does not work takes
    /// the slot that has become empty. Nothing changes if a working port would be left without a slot.
    pub fn exchange_slots(&mut self, found: &[(String, Guid)]) -> Vec<String> {
        let new_slot = |port: &Port| {
            let (slot, _) = found.iter().find(|(slot, guid)| *guid == port.guid && *slot != port.slot)?;
            port.is_own().then(|| slot.clone())
        };
        let mut moves = Vec::from_iter(self.ports.iter().filter_map(|port| Some((port.guid, new_slot(port)?))));
        let left =
            BTreeSet::from_iter(self.ports.iter().filter(|port| new_slot(port).is_some()).map(|port| &port.slot));
        let entered = BTreeSet::from_iter(moves.iter().map(|(_, slot)| slot));
        let mut said = Vec::from_iter(moves.iter().map(|(guid, slot)| format!("{guid} is the port in {slot}")));
        let mut displaced = Vec::new();
        for (taken, empty) in entered.difference(&left).zip(left.difference(&entered)) {
            let Some(port) = self.in_slot(taken).filter(|port| !port.works()) else {
                return Vec::new();
            };
            displaced.push((port.guid, (*empty).clone()));
            said.push(format!("{} has left {taken}, and is listed in {empty} until that has an adapter", port.guid));
        }
        moves.extend(displaced);
        for port in &mut self.ports {
            if let Some((_, slot)) = moves.iter().find(|(guid, _)| *guid == port.guid) {
                port.slot.clone_from(slot);
            }
        }
        self.sort();
        said
    }

    /// Returns the port that is listed in a slot.
    #[must_use]
    pub fn in_slot(&self, slot: &str) -> Option<&Port> {
        self.ports.iter().find(|port| port.slot == slot && !port.is_gone)
    }

    /// Returns the GUIDs that are on the host's cables, or were when a doubt began, and are not its own.
    #[must_use]
    pub fn strangers(&self) -> Vec<Guid> {
        self.strangers_by_slot().into_iter().map(|(_, guid)| guid).collect()
    }

    /// Returns the [strangers](Self::strangers), each with the slot that it seems to be in. The fabric is not
    /// believed where it contradicts an operator, an inventory or itself.
    #[must_use]
    pub fn strangers_by_slot(&self) -> Vec<(String, Guid)> {
        let found = self.ports.iter().filter_map(|port| Some((port, port.place.stranger?.guid)));
        let believed = found.filter(|(port, guid)| match port.taken_by {
            _ if port.place.is_stranger_unsure => false,
            None => true,
            Some(_) if port.is_given_up => port.guid != *guid,
            Some(_) => port.guid == *guid,
        });
        believed.map(|(port, guid)| (port.slot.clone(), guid)).collect()
    }

    /// Takes the word that the host has the adapters that are listed for it. Returns a sentence for each doubt that ends, and
    /// for each new GUID on its cables, which is thus no replacement.
    ///
    /// The word does not cover a port that a BMC has put in doubt while it is down. Its slot may be empty, and the adapter would
    /// get the key as soon as its link comes up in another host.
    pub fn confirm_adapters(&mut self) -> Vec<String> {
        let unsettled = self.unsettled_adapters();
        let left_out = self.ports.iter().filter(|port| port.place.is_doubted_by_bmc() && self.may_be_absent(port));
        let left_out = BTreeSet::from_iter(left_out.map(|port| port.guid));
        let covered = self.ports.iter_mut().filter(|port| !left_out.contains(&port.guid));
        let mut said = Vec::from_iter(covered.filter_map(confirm));
        if !said.is_empty() {
            self.serials.confirm(unsettled);
        }
        for port in self.ports.iter().filter(|port| port.is_own() && port.place.is_in_doubt()) {
            said.push(format!(
                "{} is down, so it stays in doubt: if its label shows it in this host, give `--port {}={}`",
                port.name(),
                port.slot,
                port.guid
            ));
        }
        for port in self.ports.iter_mut().filter(|port| port.is_own() && !port.place.is_stranger_unsure) {
            if let Some(Stranger { guid, cable }) = port.place.stranger {
                port.place.is_stranger_unsure = true;
                said.push(format!("{guid} is not in this host, so check where the cable {cable} leads"));
            }
        }
        said
    }

    /// Returns true if a port is down, unless it has never had a link and another port of its adapter is active.
    fn may_be_absent(&self, port: &Port) -> bool {
        let active = self.adapters_where(|port| matches!(port.link, Link::Active(_)));
        port.has_lost_link() || (port.is_down() && !active.contains(port.adapter()))
    }

    /// Takes the word that the port with this GUID is in a slot of this host, whose name is `name`. The host that has had
    /// the GUID so far loses it. Returns a sentence if that changes anything.
    ///
    /// # Errors
    /// Fails if the host has no such slot, or has the GUID in another one.
    pub fn put_in_slot(
        &mut self,
        slot: &str,
        guid: Guid,
        name: &str,
        former_host: Option<&mut Self>,
        now: Timestamp,
    ) -> Result<Option<String>, WrongSlot> {
        let Some(old) = self.in_slot(slot).cloned() else {
            let present = self.ports.iter().filter(|port| !port.is_gone);
            return Err(WrongSlot::Unknown(Vec::from_iter(present.map(|port| port.slot.as_str())).join(", ")));
        };
        let unsettled = self.unsettled_adapters();
        if let Some(own) = self.ports.iter_mut().find(|port| port.guid == guid && port.is_own()) {
            if own.slot != slot {
                return Err(WrongSlot::Other(own.slot.clone()));
            }
            let said = confirm(own);
            if said.is_some() {
                self.serials.confirm(unsettled);
            }
            return Ok(said);
        }
        let old = self.make_way(old, guid)?;
        let mut cable = self.cable_of(guid);
        let mut keys = BTreeSet::new();
        if let Some(former_host) = former_host {
            cable = former_host.cable_of(guid).or(cable);
            keys = former_host.give_up(guid, name, now);
            self.serials.await_from(&former_host.serials);
            // The displaced adapter may have gone the other way, and this host may forget its GUID before it is named there.
            former_host.serials.await_from(&self.serials);
            former_host.exchange_cable(guid, cable, &old);
        }
        self.note_replacement(&old, guid);
        Ok(self.replace(slot, guid, cable, keys, now))
    }

    /// Returns the port that `guid` replaces in the slot of `old`. Another slot can still list `guid` as given to another host,
    /// and must not be left without a port, since it could then not be named any more.
    fn make_way(&mut self, old: Port, guid: Guid) -> Result<Port, WrongSlot> {
        let Some(listed) = self.ports.iter().find(|port| port.guid == guid && !port.is_gone && port.slot != old.slot)
        else {
            return Ok(old);
        };
        if old.is_own() {
            return Err(WrongSlot::Other(listed.slot.clone()));
        }
        let (other_slot, listed) = (listed.slot.clone(), Port { slot: old.slot.clone(), ..listed.clone() });
        for port in self.ports.iter_mut().filter(|port| !port.is_gone) {
            if port.guid == guid {
                port.slot.clone_from(&old.slot);
            } else if port.guid == old.guid {
                port.slot.clone_from(&other_slot);
            }
        }
        Ok(listed)
    }

    /// Returns true if a slot of the host lists this GUID, even as another host's.
    #[must_use]
    pub fn lists(&self, guid: Guid) -> bool {
        self.ports.iter().any(|port| port.guid == guid && !port.is_gone)
    }

    /// Returns true if the host has this GUID, and nothing suggests that its adapter has left. A link that is down does not.
    #[must_use]
    pub fn has_in_place(&self, guid: Guid) -> bool {
        self.ports.iter().any(|port| port.guid == guid && port.is_in_place())
    }

    /// Returns the cable on which this host has last seen a GUID.
    fn cable_of(&self, guid: Guid) -> Option<Cable> {
        if let Some(own) = self.ports.iter().find(|port| port.guid == guid && port.is_own()) {
            // An adapter whose host is off can have been moved since.
            return if own.link == Link::Down { None } else { own.place.seen_cable() };
        }
        let mut strangers = self.ports.iter().filter_map(|port| port.place.stranger);
        strangers.find(|stranger| stranger.guid == guid).map(|stranger| stranger.cable)
    }

    /// Gives the slot that has lost `guid` the cable of the port that it has `displaced`, if `guid` has taken its own
    /// `cable` along. The displaced adapter is then recognised there.
    fn exchange_cable(&mut self, guid: Guid, cable: Option<Cable>, displaced: &Port) {
        let Some(vacant) = self.ports.iter_mut().find(|port| port.guid == guid) else { return };
        if cable.is_none() || vacant.place.last_cable() != cable {
            return;
        }
        let other_cable = displaced.place.seen_cable().filter(|other| Some(*other) != cable);
        vacant.place = vacant.place.moved_to(other_cable);
        if displaced.is_own() {
            vacant.place.stranger = other_cable.map(|cable| Stranger { guid: displaced.guid, cable });
        } else {
            vacant.place.stranger = displaced.place.stranger.filter(|seen| Some(seen.cable) == other_cable);
            vacant.place.is_stranger_unsure = displaced.place.is_stranger_unsure;
        }
    }

    /// Replaces the port in a slot, and says so. The new one may have `keys` from another host. It takes the old one's
    /// model, by which an instance names it.
    fn replace(
        &mut self,
        slot: &str,
        guid: Guid,
        cable: Option<Cable>,
        keys: BTreeSet<PKey>,
        now: Timestamp,
    ) -> Option<String> {
        let old = self.ports.iter_mut().find(|port| port.slot == slot && !port.is_gone)?;
        let mut new = Port::new(guid, old.slot.clone(), old.vendor.clone(), old.device.clone(), now);
        let replaced =
            if old.usable_lid().is_some() { format!(", in place of the working {}", old.guid) } else { String::new() };
        let old_place = mem::take(&mut old.place);
        // A slot that has lost its adapter to another host has lost its cable too, if a third GUID is on that.
        let has_lost_cable = old.is_given_up && old_place.stranger.is_some();
        let expected_cable = if has_lost_cable { None } else { old_place.last_cable() };
        new.place = old_place.moved_to(cable.or(expected_cable));
        new.surplus = keys;
        old.is_gone = true;
        old.want(None, now);

        for former in self.ports.extract_if(.., |port| port.guid == guid) {
            new.surplus.extend(former.keys());
        }
        self.ports.push(new);
        self.drop_gone();
        self.sort();
        Some(format!("{guid} is the port in {slot}{replaced}"))
    }

    /// Leaves a GUID to the host that its adapter is in now. Returns the keys that the port may have.
    pub fn give_up(&mut self, guid: Guid, new_host: &str, now: Timestamp) -> BTreeSet<PKey> {
        let Some(port) = self.ports.iter_mut().find(|port| port.guid == guid) else { return BTreeSet::new() };
        let keys = port.keys().collect();
        // The slot keeps its cable, on which the next adapter is recognised.
        port.place.doubt = None;
        *port = Port {
            taken_by: Some(new_host.to_owned()),
            is_given_up: true,
            is_gone: port.is_gone,
            place: mem::take(&mut port.place),
            ..Port::new(guid, port.slot.clone(), port.vendor.clone(), port.device.clone(), now)
        };
        self.drop_gone();
        keys
    }

    /// Makes each new cable its port's only known one, and says so.
    pub fn confirm_new_cables(&mut self) -> Vec<String> {
        let mut said = Vec::new();
        for port in self.ports.iter_mut().filter(|port| !port.place.is_in_doubt()) {
            if let Some(cable) = port.place.new_cable {
                port.place.settle_on(cable);
                said.push(format!("{} is on the cable {cable}", port.name()));
            }
        }
        if said.is_empty() {
            return said;
        }
        for port in &self.ports {
            if let Some(cable) = port.place.freed_cable {
                said.push(format!("give {cable} to no other host while {} is down, as it may lead there", port.name()));
            }
        }
        said
    }

    /// Lets one of the [strangers](Self::strangers) replace the port whose cable it is on, and says so.
    #[deprecated = "use `put_in_slot`"]
    pub fn take_in(&mut self, guid: Guid, keys: BTreeSet<PKey>, now: Timestamp) -> Option<String> {
        let (slot, _) = self.strangers_by_slot().into_iter().find(|(_, stranger)| *stranger == guid)?;
        self.replace(&slot, guid, self.cable_of(guid), keys, now)
    }

    /// Leaves to `new_host` the cable on which it has found the GUID.
    #[deprecated = "use `put_in_slot`"]
    pub fn give_up_cable(&mut self, guid: Guid, new_host: &Self) {
        if let Some(cable) = new_host.cable_of(guid) {
            self.ports.iter_mut().for_each(|port| port.place.disown(cable));
        }
    }

    /// Counts the other hosts' cables that its ports are on as its own.
    #[deprecated = "use `confirm_adapters`"]
    pub fn adopt_foreign_cables(&mut self) {
        self.confirm_adapters();
    }
}

/// Ends a port's doubt, and says so.
fn confirm(port: &mut Port) -> Option<String> {
    if !port.place.is_in_doubt() {
        return None;
    }
    let cable = port.place.seen_cable();
    port.place = port.place.moved_to(cable);
    let on_cable = cable.map(|cable| format!(", on the cable {cable}")).unwrap_or_default();
    Some(format!("{} is in this host{on_cable}", port.name()))
}
