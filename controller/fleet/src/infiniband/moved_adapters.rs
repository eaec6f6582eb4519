//! [`MovedAdapters`] finds the adapters that one host is known to have, and that another host's BMC shows.
//!
//! # The failure that it prevents
//!
//! An adapter that moves together with its cable looks unchanged on the fabric, and keeps its former host's key. That host's
//! own BMC tells nothing of it while the host is off, or the BMC is dead.

use std::collections::HashMap;

use types::Timestamp;

use super::{cabling::Cabling, place::Doubt, port::Port, ports::HostPorts};

/// The serial numbers that are new in a host, each with the name of that host.
#[derive(Debug, Default)]
pub struct MovedAdapters(HashMap<String, String>);

impl MovedAdapters {
    /// Compares all hosts of a site, which come with their names. Some BMCs show the same text for every adapter, so a serial
    /// number that several other hosts are known to have says nothing.
    pub fn among<'a>(hosts: impl Iterator<Item = (&'a str, &'a HostPorts)> + Clone) -> Self {
        let mut moved = HashMap::new();
        for (name, host) in hosts.clone() {
            moved.extend(host.new_serials().into_iter().map(|serial| (serial, name.to_owned())));
        }
        if moved.is_empty() {
            return Self::default();
        }
        let mut former_hosts = HashMap::<String, Vec<&str>>::new();
        for (name, host) in hosts {
            for serial in
                host.listed_serials().into_iter().filter(|serial| moved.get(serial).is_some_and(|to| to != name))
            {
                former_hosts.entry(serial).or_default().push(name);
            }
        }
        // The adapters on one board share their serial number.
        let has_one_former_host = |names: &Vec<&str>| names.iter().all(|name| *name == names[0]);
        moved.retain(|serial, _| former_hosts.get(serial.as_str()).is_some_and(has_one_former_host));
        Self(moved)
    }

    /// Puts the ports that the fabric shows in doubt, if the host `name` has lost more adapters to other hosts than the fabric
    /// accounts for. A port that has left the fabric accounts for one only if the host `is_on`.
    pub fn doubt(
        &self,
        name: &str,
        host: &mut HostPorts,
        is_on: impl FnOnce() -> bool,
        cabling: &Cabling,
        now: Timestamp,
    ) {
        let mut elsewhere = if self.0.is_empty() { Vec::new() } else { host.listed_serials() };
        let serials = &mut host.serials;
        // A loss that the host's own BMC shows is judged by that reading.
        elsewhere
            .retain(|serial| self.0.get(serial).is_some_and(|to| to != name) && !serials.replaced.contains(serial));
        if serials.elsewhere != elsewhere {
            serials.is_elsewhere_refuted &=
                !elsewhere.is_empty() && elsewhere.iter().all(|one| serials.elsewhere.contains(one));
            serials.elsewhere.clone_from(&elsewhere);
        }
        let Some((serial, seen_in)) = elsewhere.first().and_then(|serial| self.0.get_key_value(serial)) else { return };
        let is_on = is_on();
        let has_left = |port: &Port| {
            let is_missing = is_on && port.was_linked() && !cabling.shows(port);
            is_missing || !port.is_own() || matches!(port.place.doubt, Some(Doubt::Cable { .. }))
        };
        if host.serials.is_elsewhere_refuted || host.adapters_where(has_left).len() >= elsewhere.len() {
            return;
        }
        for port in host.ports.iter_mut().filter(|port| port.is_own() && cabling.shows(port)) {
            port.place.doubt.get_or_insert_with(|| Doubt::Moved { serial: serial.clone(), seen_in: seen_in.clone() });
            port.want(None, now);
        }
    }
}
