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

use std::collections::{BTreeSet, HashMap};

use types::Timestamp;

use super::{cabling::Cabling, place::Doubt, port::Port, ports::HostPorts};

/// The adapters that seem to have moved between hosts, by their serial numbers.
#[derive(Debug, Default)]
pub struct MovedAdapters(HashMap<String, Move>);

/// The names of the host that is known to have an adapter, and of the one that shows it.
#[derive(Debug)]
struct Move {
    from: String,
    to: String,
}

impl MovedAdapters {
    /// Compares all hosts of a site, which come with their names. Some BMCs show the same text for every adapter, so a serial
    /// number that several hosts are known to have says nothing.
    pub fn among<'a>(hosts: impl Iterator<Item = (&'a str, &'a HostPorts)> + Clone) -> Self {
        let mut shown_by = HashMap::new();
        for (name, host) in hosts.clone() {
            shown_by.extend(host.serials.new.iter().map(|serial| (serial, name)));
        }
        if shown_by.is_empty() {
            return Self::default();
        }
        let mut owners = HashMap::<&String, BTreeSet<&str>>::new();
        for (name, host) in hosts {
            for serial in host.serials.known.iter().filter(|serial| shown_by.contains_key(serial)) {
                owners.entry(serial).or_default().insert(name);
            }
        }
        let mut moves = HashMap::new();
        for (serial, to) in shown_by {
            if let [from] = Vec::from_iter(owners.remove(serial).unwrap_or_default())[..]
                && from != to
            {
                moves.insert(serial.clone(), Move { from: from.to_owned(), to: to.to_owned() });
            }
        }
        Self(moves)
    }

    /// Raises and ends the doubts of the host `name`, and lets it keep the new adapters that no other host misses.
    pub fn judge(&self, name: &str, host: &mut HostPorts, is_on: impl Fn() -> bool, cabling: &Cabling, now: Timestamp) {
        let moved_away = self.moves_of(&host.serials.known, |one| one.from == name);
        host.serials.vouched.retain(|vouched| moved_away.iter().any(|(serial, _)| *serial == vouched));
        let mut missed = moved_away;
        missed.retain(|(serial, _)| !host.serials.vouched.contains(serial));
        if missed.is_empty() {
            host.end_doubts_of_returned_adapters();
        }
        // A loss that the host's own BMC shows with a replacement is judged by that reading.
        missed.retain(|(serial, _)| !host.serials.replaced().contains(serial));
        if let Some((serial, one)) = missed.first()
            && !host.does_fabric_explain(missed.len(), is_on(), cabling)
        {
            let doubt = Doubt::Moved { serial: (*serial).clone(), seen_in: one.to.clone() };
            host.serials.is_outdated |= host.doubt_shown_ports(&doubt, cabling, now);
        }

        let received = self.moves_of(&host.serials.new, |one| one.to == name);
        if let Some((serial, one)) = received.first() {
            // The adapter may have changed places with one whose loss no BMC can show.
            if !host.has_serials() && !host.does_fabric_explain(received.len(), is_on(), cabling) {
                let doubt = Doubt::Received { received: (*serial).clone(), from: one.from.clone() };
                host.doubt_shown_ports(&doubt, cabling, now);
            }
        } else if !host.serials.new.is_empty() && host.serials.lost.is_empty() && !host.has_doubt() {
            host.serials.accept_reading();
        }
        self.follow_further_moves(host);
    }

    /// Returns the wanted moves of these serial numbers.
    fn moves_of(&self, serials: &[String], is_wanted: impl Fn(&Move) -> bool) -> Vec<(&String, &Move)> {
        let moves = serials.iter().filter_map(|serial| self.0.get_key_value(serial));
        moves.filter(|(_, one)| is_wanted(one)).collect()
    }

    /// Has each doubt name the host that shows its adapter now.
    fn follow_further_moves(&self, host: &mut HostPorts) {
        for port in &mut host.ports {
            if let Some(Doubt::Moved { serial, seen_in }) = &mut port.place.doubt
                && let Some(one) = self.0.get(serial)
            {
                seen_in.clone_from(&one.to);
            }
        }
    }
}

impl HostPorts {
    /// Returns true if the fabric shows that so many adapters have left. A port that is off the fabric counts only if the host
    /// `is_on`.
    fn does_fabric_explain(&self, adapters: usize, is_on: bool, cabling: &Cabling) -> bool {
        let has_left = |port: &Port| {
            let is_missing = is_on && port.was_linked() && !cabling.shows(port);
            is_missing || !port.is_own() || matches!(port.place.doubt, Some(Doubt::Cable { .. }))
        };
        self.adapters_where(has_left).len() >= adapters
    }

    /// Puts the ports that the fabric shows in doubt. Returns true if one was in none before.
    fn doubt_shown_ports(&mut self, doubt: &Doubt, cabling: &Cabling, now: Timestamp) -> bool {
        let mut is_news = false;
        for port in self.ports.iter_mut().filter(|port| port.is_own() && cabling.shows(port)) {
            if !port.place.is_in_doubt() {
                port.place.doubt = Some(doubt.clone());
                port.want(None, now);
                is_news = true;
            }
        }
        is_news
    }

    /// Ends the doubts whose adapter the host's own BMC has shown again. An operator's word on another port may have made a
    /// reading the norm that lacks the adapter, so it is not enough that nothing is lost.
    fn end_doubts_of_returned_adapters(&mut self) {
        if self.serials.is_outdated || !self.serials.lost.is_empty() || !self.has_doubt() {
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
