//! [`MovedAdapters`] compares the last readings of all BMCs, and finds the adapters that one host is known to have while another
//! shows them.
//!
//! # Invariant
//!
//! While another host's last reading shows an adapter, its former host's own BMC cannot end the doubt. That BMC may show what the
//! host had at its last boot.
//!
//! # The failure that it prevents
//!
//! An adapter that moves together with its cable looks unchanged on the fabric, and keeps its former host's key. That host's
//! own BMC tells nothing of it while the host is off, or the BMC is dead.

use std::{
    collections::{BTreeSet, HashMap},
    mem, slice,
};

use types::Timestamp;

use super::{cabling::Cabling, known_serials::AdapterSerials, place::Doubt, ports::HostPorts};

/// Some BMCs show the same text for every adapter, so a serial number that more hosts are known to have says nothing. Two can
/// know a real one, if an operator has answered for its new host and not yet for its former one.
const MAX_OWNERS: usize = 2;
/// Nor does one that more BMCs show. A few can show a real one, since a host that is off keeps its last reading.
const MAX_SHOWING: usize = 4;

/// The hosts of each serial number that is new or lost in some host, or that a host in doubt is known to have.
#[derive(Debug, Default)]
pub struct MovedAdapters(HashMap<String, Holders>);

/// The names of the hosts that have to do with one serial number.
#[derive(Debug, Default)]
struct Holders {
    /// These are known to have it.
    owners: BTreeSet<String>,
    /// It has just been accepted in these of them.
    claimants: BTreeSet<String>,
    /// These were known to have it until an operator's answer.
    former_owners: BTreeSet<String>,
    /// The last readings of these show it.
    shown_by: BTreeSet<String>,
    /// It is new in these of them.
    new_in: BTreeSet<String>,
}

impl MovedAdapters {
    /// Compares all hosts of a site, which come with their names.
    pub fn among<'a>(hosts: impl Iterator<Item = (&'a str, &'a HostPorts)> + Clone) -> Self {
        let mut all = HashMap::<String, Holders>::new();
        for (_, host) in hosts.clone() {
            let disputed = if host.has_doubt() { &host.serials.known } else { &host.serials.lost };
            let serials = &host.serials;
            let unsettled = [&serials.new, &serials.awaited, &serials.uncompared, &serials.claimed, disputed];
            all.extend(unsettled.into_iter().flatten().map(|serial| (serial.clone(), Holders::default())));
        }
        if all.is_empty() {
            return Self::default();
        }
        for (name, host) in hosts {
            let serials = &host.serials;
            for serial in serials.known.iter().chain(&serials.new).chain(&serials.former) {
                let Some(holders) = all.get_mut(serial) else { continue };
                let is_known = serials.known.contains(serial);
                let is_new = serials.new.contains(serial);
                let roles = [
                    (is_known, &mut holders.owners),
                    (serials.claimed.contains(serial), &mut holders.claimants),
                    (serials.former.contains(serial), &mut holders.former_owners),
                    (is_new || (is_known && !serials.lost.contains(serial)), &mut holders.shown_by),
                    (is_new, &mut holders.new_in),
                ];
                for (_, names) in roles.into_iter().filter(|(has_role, _)| *has_role) {
                    names.insert(name.to_owned());
                }
            }
        }
        all.retain(|_, holders| holders.owners.len() <= MAX_OWNERS && holders.shown_by.len() <= MAX_SHOWING);
        Self(all)
    }

    /// Raises and ends the doubts of the host `name`, and lets it keep the new adapters that no other host misses.
    pub fn judge(&self, name: &str, host: &mut HostPorts, cabling: &Cabling, now: Timestamp) {
        self.settle_owners(name, &mut host.serials);
        let mut missed = self.in_other_hosts(name, &host.serials.known, |holders| &holders.new_in);
        // The other host may still be known to have an adapter that has returned to it.
        let unshown = [&host.serials.lost[..], &host.serials.awaited].concat();
        let lost = self.in_other_hosts(name, &unshown, |holders| &holders.shown_by);
        missed.extend(Vec::from_iter(lost.into_iter().filter(|one| missed.iter().all(|other| other.0 != one.0))));
        host.serials.vouched.retain(|vouched, outweighed| {
            let before = mem::replace(outweighed, self.count_other_showing(name, vouched));
            *outweighed <= before && missed.iter().any(|(serial, _)| *serial == vouched)
        });
        if self.in_other_hosts(name, &host.serials.known, |holders| &holders.shown_by).is_empty() {
            host.end_doubts_of_returned_adapters();
        }
        missed.retain(|(serial, _)| !host.serials.vouched.contains_key(*serial));
        if let Some(&(serial, other)) = missed.first()
            && !host.does_fabric_explain(missed.len())
        {
            let doubt = Doubt::Moved { serial: serial.clone(), seen_in: other.clone() };
            host.serials.is_outdated |= host.doubt_cabled_ports(&doubt, cabling, now);
        }

        let mut received = self.in_other_hosts(name, &host.serials.new, |holders| &holders.owners);
        let is_missed_elsewhere = !received.is_empty();
        if !is_missed_elsewhere {
            received = self.in_other_hosts(name, &host.serials.new, |holders| &holders.former_owners);
        }
        if !received.is_empty() {
            host.doubt_unless_cable_shows_replacement(cabling, now);
        }
        // Such an adapter may have taken the place of one whose loss no BMC can show.
        if let Some(&(serial, other)) = received.first()
            && !host.has_serials()
        {
            if !host.does_fabric_explain(received.len()) {
                host.doubt_cabled_ports(
                    &Doubt::Received { received: serial.clone(), from: other.clone() },
                    cabling,
                    now,
                );
            }
        } else if !is_missed_elsewhere
            && !host.serials.new.is_empty()
            && host.serials.lost.is_empty()
            && !host.has_doubt()
        {
            host.accept_serials();
        }
        if host.serials.shows_named_replacements() {
            host.accept_serials();
        }
        host.forget_settled_adapters();
        self.follow_further_moves(name, host);
    }

    /// Leaves each serial number with one owner: the host in which it was accepted last, or else the one that showed it first.
    /// It is then new in any other host that shows it, even in one whose BMC has never shown that it was away.
    fn settle_owners(&self, name: &str, serials: &mut AdapterSerials) {
        let only_serials =
            |found: Vec<(&String, &String)>| Vec::from_iter(found.into_iter().map(|(serial, _)| serial.clone()));
        let foreign = self.in_other_hosts(name, &serials.uncompared, |holders| &holders.owners);
        serials.end_first_comparison(&only_serials(foreign));
        let claimed_elsewhere = self.in_other_hosts(name, &serials.known, |holders| &holders.claimants);
        serials.give_up(&only_serials(claimed_elsewhere));
        serials.claimed = only_serials(self.in_other_hosts(name, &serials.claimed, |holders| &holders.owners));
    }

    /// Counts the hosts other than `name` whose last readings show a serial number.
    fn count_other_showing(&self, name: &str, serial: &str) -> usize {
        self.0.get(serial).map_or(0, |holders| holders.shown_by.iter().filter(|other| *other != name).count())
    }

    /// Returns those of the serial numbers that have another host than `name` in a role, each with such a host.
    fn in_other_hosts(
        &self,
        name: &str,
        serials: &[String],
        role: impl Fn(&Holders) -> &BTreeSet<String>,
    ) -> Vec<(&String, &String)> {
        let found = serials.iter().filter_map(|serial| self.0.get_key_value(serial));
        found
            .filter_map(|(serial, holders)| Some((serial, role(holders).iter().find(|other| *other != name)?)))
            .collect()
    }

    /// Has each doubt name the host that shows its adapter now.
    fn follow_further_moves(&self, name: &str, host: &mut HostPorts) {
        for port in &mut host.ports {
            if let Some(Doubt::Moved { serial, seen_in }) = &mut port.place.doubt
                && let [(_, other)] =
                    self.in_other_hosts(name, slice::from_ref(serial), |holders| &holders.shown_by)[..]
            {
                seen_in.clone_from(other);
            }
        }
    }
}

impl HostPorts {
    /// Returns true if the fabric shows so many adapters in other hosts. A link that is down explains nothing here, since it
    /// may have failed on another adapter than the one that has moved.
    fn does_fabric_explain(&self, adapters: usize) -> bool {
        self.adapters_where(|port| self.is_seen_in_other_host(port)).len() >= adapters
    }

    /// Puts all ports in doubt if another host's adapter has replaced one of this host's, and no new GUID on a cable shows which.
    /// The link that is down may be another adapter's, while the replaced one has gone to that host with its cable.
    fn doubt_unless_cable_shows_replacement(&mut self, cabling: &Cabling, now: Timestamp) {
        self.doubt_replaced_adapters(|port| cabling.shows(port) || !port.place.has_stranger());
        for port in self.ports.iter_mut().filter(|port| port.place.is_in_doubt()) {
            port.want(None, now);
        }
    }

    /// Puts the ports in doubt that have a cable or a key, even while they are down. Returns true if one was in none before.
    fn doubt_cabled_ports(&mut self, doubt: &Doubt, cabling: &Cabling, now: Timestamp) -> bool {
        let mut is_news = false;
        for port in self.ports.iter_mut().filter(|port| port.is_own()) {
            let is_in_use = cabling.shows(port) || port.was_linked() || port.wanted.is_some();
            if is_in_use && !port.place.is_in_doubt() {
                port.place.doubt = Some(doubt.clone());
                port.want(None, now);
                is_news = true;
            }
        }
        is_news
    }

    /// Ends the doubts whose adapter the host's own BMC has shown again.
    fn end_doubts_of_returned_adapters(&mut self) {
        if !self.serials.can_witness() || self.serials.is_outdated || !self.serials.lost.is_empty() || !self.has_doubt()
        {
            return;
        }
        // Where the fabric has shown a change too, only a serial number for each adapter outweighs that.
        let is_complete = self.has_serials();
        for place in self.ports.iter_mut().map(|port| &mut port.place) {
            let is_back = place.doubted_serial().is_some_and(|serial| self.serials.known.contains(serial));
            if is_back && (is_complete || !place.has_stranger()) {
                place.witness();
            }
        }
    }
}
