//! The host's ports as HBN sees them: MAC addresses for the report.

use super::command::ask;
use crate::{
    Settings,
    parse::{FdbEntry, Link, fdb, links},
};

/// What HBN's bridge and links say about the host's ports; empty where the commands for that are not configured.
#[derive(Default)]
pub(crate) struct HostPorts {
    fdb: Vec<FdbEntry>,
    links: Vec<Link>,
}

impl HostPorts {
    /// Asks HBN with the commands `bridge` and `ip`.
    pub(crate) async fn observe(settings: &Settings) -> Self {
        if settings.hbn.bridge.is_empty() || settings.hbn.ip.is_empty() {
            return Self::default();
        }
        let limit = settings.hbn.command_timeout;
        Self {
            fdb: known(ask(&settings.hbn.bridge, &["-j", "fdb", "show"], limit, fdb).await),
            links: known(ask(&settings.hbn.ip, &["-j", "address", "show"], limit, links).await),
        }
    }

    /// The host's MAC address on a VLAN.
    ///
    /// On the port of a VLAN two addresses are learned: the host's, and that of the port's other end on the DPU, which is
    /// the link `<port>_r`. If there is anything else, the host's address is unknown.
    pub(crate) fn host_mac(&self, vlan: u32) -> Option<&str> {
        let learned = |entry: &&FdbEntry| entry.is_learned() && entry.vlan.map(u32::from) == Some(vlan);
        let learned: Vec<&FdbEntry> = self.fdb.iter().filter(learned).collect();
        let [one, other] = learned.as_slice() else { return None };
        if one.ifname != other.ifname {
            return None;
        }
        let own =
            self.links.iter().find(|link| link.name.strip_suffix("_r") == Some(&one.ifname))?.address.as_deref()?;
        match (one.mac == own, other.mac == own) {
            (true, false) => Some(&other.mac),
            (false, true) => Some(&one.mac),
            _ => None,
        }
    }
}

/// Unknown values are not reported; the reason is logged for debugging.
fn known<T>(read: Result<Vec<T>, String>) -> Vec<T> {
    read.unwrap_or_else(|why| {
        tracing::debug!("MAC addresses of the host are not known: {why}");
        Vec::new()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fixture(name: &str) -> String {
        std::fs::read_to_string(format!("{}/../tests/fixtures/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
    }

    #[test]
    fn the_host_is_the_other_of_two() {
        let (entries, own) = (fixture("dpu/bridge-fdb.json"), fixture("dpu/ip-address.json"));
        check_host_mac(&entries, &own, (310, "02:00:5e:10:00:a2"), 320);
    }

    #[test]
    #[ignore = "needs SITE_TEST_FIXTURES"]
    fn needs_fixtures_the_host_of_a_real_dpu_is_the_other_of_two() {
        let entries = testbed::reference_fixture("bgp/hbn_bridge_fdb.json");
        let own = testbed::reference_fixture("commands/ip_j_address_show_pf0vf0_if_r.json");
        check_host_mac(&entries, &own, (21, "7e:f6:b2:b2:f0:97"), 49);
    }

    /// `vlan` is on `pf0vf0_if`, whose other end is in `own`; `other_vlan` is on another port.
    fn check_host_mac(entries: &str, own: &str, (vlan, host): (u16, &str), other_vlan: u32) {
        let mut ports = HostPorts { fdb: fdb(entries).unwrap(), links: links(own).unwrap() };
        assert_eq!(ports.host_mac(vlan.into()), Some(host));
        // The other end of this port is not known, so either address could be the host's.
        assert_eq!(ports.host_mac(other_vlan), None);
        assert_eq!(ports.host_mac(4000), None);
        // A third address on the port, or on another port, makes it a guess.
        for ifname in ["pf0vf0_if", "pf0vf1_if"] {
            let (mac, state) = ("02:00:5e:10:00:01".to_owned(), String::new());
            ports.fdb.push(FdbEntry { mac, ifname: ifname.into(), vlan: Some(vlan), state });
            assert_eq!(ports.host_mac(vlan.into()), None);
            ports.fdb.pop();
        }
        ports.links.clear();
        assert_eq!(ports.host_mac(vlan.into()), None);
    }
}
