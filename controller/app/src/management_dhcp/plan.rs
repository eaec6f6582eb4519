//! Which MAC gets which address, which addresses are left for new clients, and which MACs get none. Pure.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr},
    ops::RangeInclusive,
};

use ahash::HashSet;
use fleet::{Lease, ManagementDhcp, ManagementSubnet, network::SiteServers};
use types::{MacAddress, Timestamp};

use super::machines::Port;
use crate::management::Leases;

/// Conflicts that are reported.
const MAX_CONFLICTS: usize = 100;

/// What Kea should do.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Plan {
    /// No MAC occurs twice.
    pub(super) reservations: BTreeMap<Ipv4Addr, Reservation>,
    /// Addresses that nobody gets.
    pub(super) excluded: BTreeSet<Ipv4Addr>,
    /// MACs that get no answer.
    pub(super) suppressed: BTreeSet<MacAddress>,
    /// MACs that are sent to the boot service. None of them is suppressed.
    pub(super) boot_ports: BTreeSet<MacAddress>,
    pub(super) dns_servers: Vec<Ipv4Addr>,
    pub(super) ntp_servers: Vec<Ipv4Addr>,
    /// Addresses that more than one device claims, for people.
    pub(super) conflicts: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Reservation {
    pub(super) mac: MacAddress,
    /// It is for a machine of the site, and does not expire. Any other only repeats a lease, in case that Kea has
    /// lost it.
    pub(super) is_permanent: bool,
}

impl Plan {
    pub(super) fn without_clients(settings: &ManagementDhcp) -> Self {
        Self { dns_servers: settings.dns_servers.clone(), ntp_servers: settings.ntp_servers.clone(), ..Self::default() }
    }

    /// The plan for these ports and leases. `local` are the addresses of the server's machine.
    pub(super) fn new(
        settings: &ManagementDhcp,
        local: &[Ipv4Addr],
        ports: &[Port],
        leases: &Leases,
        now: Timestamp,
    ) -> Self {
        let subnets: BTreeMap<_, _> = settings.subnets.iter().map(|it| (it.prefix.network(), it)).collect();
        let is_served =
            |address: &Ipv4Addr| subnets.range(..=*address).next_back().is_some_and(|(_, it)| it.has_host(*address));
        let mut plan = Self {
            excluded: infrastructure(settings).chain(local.iter().copied()).filter(is_served).collect(),
            suppressed: ports.iter().filter(|port| port.is_suppressed).filter_map(|port| port.mac).collect(),
            ..Self::without_clients(settings)
        };
        let boot_ports = ports.iter().filter(|port| port.is_boot_port).filter_map(|port| port.mac);
        plan.boot_ports = boot_ports.filter(|mac| !plan.suppressed.contains(mac)).collect();
        let known: HashSet<MacAddress> = ports.iter().filter_map(|port| port.mac).collect();
        let mut reserved = HashSet::<MacAddress>::default();

        let mut fixed: Vec<_> = ports.iter().filter_map(|it| Some((it.address.filter(is_served)?, it.mac))).collect();
        // For each address, those with a MAC come first.
        fixed.sort_unstable_by_key(|(address, mac)| (*address, mac.is_none(), *mac));
        fixed.dedup_by(|later, first| later.0 == first.0 && (later.1.is_none() || later.1 == first.1));
        for (address, mac) in fixed {
            // A BMC whose MAC is not known may have got its address from Kea.
            let is_its_own = |lease: &&Lease| lease.kind.may_be_bmc() && !known.contains(&lease.mac);
            let mac = mac.or_else(|| leases.of_address(address).filter(is_its_own).map(|lease| lease.mac));
            if plan.is_taken(address) {
                plan.conflict(format!("{address} is the address of a BMC, and also of a server, gateway or other BMC"));
            } else if let Some(mac) = mac.filter(|mac| reserved.insert(*mac)) {
                plan.reservations.insert(address, Reservation { mac, is_permanent: true });
            } else {
                plan.excluded.insert(address);
            }
        }

        for &Lease { address, mac, expires_at, .. } in leases.iter().filter(|lease| is_served(&lease.address)) {
            let (is_permanent, is_active) = (known.contains(&mac), expires_at > now);
            if plan.is_taken(address) {
                if is_active && !plan.reserves(address, mac) {
                    plan.conflict(format!("{address} is the fixed address of another device, but is leased to {mac}"));
                }
            } else if (is_permanent || is_active) && reserved.insert(mac) {
                plan.reservations.insert(address, Reservation { mac, is_permanent });
            } else if is_active {
                // The client moves to its fixed address when it next asks.
                plan.excluded.insert(address);
            }
        }
        plan
    }

    fn is_taken(&self, address: Ipv4Addr) -> bool {
        self.excluded.contains(&address) || self.reservations.contains_key(&address)
    }

    /// Whether the address is reserved for this MAC.
    pub(super) fn reserves(&self, address: Ipv4Addr, mac: MacAddress) -> bool {
        self.reservations.get(&address).is_some_and(|reservation| reservation.mac == mac)
    }

    fn conflict(&mut self, text: String) {
        if self.conflicts.len() < MAX_CONFLICTS {
            self.conflicts.push(text);
        }
    }

    /// Whether a Kea that has loaded `loaded` does what this plan says. Its own leases need no reservations.
    pub(super) fn is_met_by(&self, loaded: &Self) -> bool {
        let mut permanent = self.reservations.iter().filter(|(_, it)| it.is_permanent);
        (&self.excluded, &self.suppressed, &self.boot_ports)
            == (&loaded.excluded, &loaded.suppressed, &loaded.boot_ports)
            && self.dns_servers == loaded.dns_servers
            && self.ntp_servers == loaded.ntp_servers
            && permanent.all(|(address, it)| loaded.reserves(*address, it.mac))
            && loaded.reservations.iter().all(|(address, it)| self.reserves(*address, it.mac))
    }

    /// The ranges of a subnet for new clients. Kea itself skips the reserved addresses in them.
    pub(super) fn pools(&self, subnet: &ManagementSubnet) -> Vec<RangeInclusive<Ipv4Addr>> {
        let (mut first, last) = match &subnet.range {
            Some(range) => (range.start().to_bits(), range.end().to_bits()),
            None => (subnet.prefix.network().to_bits() + 1, subnet.prefix.broadcast().to_bits() - 1),
        };
        let gaps = self.excluded.range(Ipv4Addr::from_bits(first)..=Ipv4Addr::from_bits(last));
        let mut pools = Vec::new();
        for gap in gaps.map(|address| address.to_bits()).chain([last + 1]) {
            if first < gap {
                pools.push(Ipv4Addr::from_bits(first)..=Ipv4Addr::from_bits(gap - 1));
            }
            first = gap + 1;
        }
        pools
    }
}

/// Returns the settings with the site file's name servers and time servers, where they have none of their own.
pub(super) fn with_site_servers(settings: &ManagementDhcp, servers: &SiteServers) -> ManagementDhcp {
    let ipv4 = |server: &IpAddr| match server {
        IpAddr::V4(server) => Some(*server),
        IpAddr::V6(_) => None,
    };
    let mut settings = settings.clone();
    if settings.dns_servers.is_empty() {
        settings.dns_servers.extend(servers.nameservers.iter().filter_map(ipv4));
    }
    if settings.ntp_servers.is_empty() {
        settings.ntp_servers.extend(servers.ntp_servers.iter().filter_map(ipv4));
    }
    settings
}

/// The addresses that the settings name.
fn infrastructure(settings: &ManagementDhcp) -> impl Iterator<Item = Ipv4Addr> {
    let routers = settings.subnets.iter().flat_map(|subnet| subnet.gateway.iter().chain(&subnet.relays));
    let own = settings.interfaces.iter().filter_map(|name| name.split_once('/')?.1.parse::<Ipv4Addr>().ok());
    routers.chain(&settings.dns_servers).chain(&settings.ntp_servers).copied().chain(own)
}

#[cfg(test)]
mod tests {
    use fleet::ClientKind;

    use super::*;

    const NOW: u64 = 100;

    fn ip(last: u8) -> Ipv4Addr {
        Ipv4Addr::new(10, 9, 0, last)
    }

    fn mac(last: u8) -> MacAddress {
        format!("02:00:00:00:00:{last:02x}").parse().unwrap()
    }

    fn port(own: Option<u8>, address: Option<u8>) -> Port {
        Port { mac: own.map(mac), address: address.map(ip), is_suppressed: false, is_boot_port: false }
    }

    fn settings() -> ManagementDhcp {
        let prefix = "10.9.0.0/24".parse().unwrap();
        let subnets = vec![ManagementSubnet { prefix, gateway: Some(ip(1)), relays: vec![ip(254)], range: None }];
        ManagementDhcp { subnets, ntp_servers: vec![ip(5)], ..ManagementDhcp::default() }
    }

    /// Leases are a MAC, an address and an end.
    fn plan(ports: &[Port], leases: &[(u8, u8, u64)]) -> Plan {
        let lease = |&(own, address, end): &(u8, u8, u64)| Lease {
            address: ip(address),
            mac: mac(own),
            kind: ClientKind::Other,
            renewed_at: Timestamp::default(),
            expires_at: Timestamp::from_micros(end),
        };
        Plan::new(&settings(), &[ip(2)], ports, &leases.iter().map(lease).collect(), Timestamp::from_micros(NOW))
    }

    fn reserved(plan: &Plan) -> Vec<(u8, u8)> {
        plan.reservations.iter().map(|(address, it)| (it.mac.octets()[5], address.octets()[3])).collect()
    }

    #[test]
    fn the_site_files_servers_fill_only_empty_lists_and_their_change_reaches_kea() {
        let plan_with = |server: Ipv4Addr| {
            let mut servers = SiteServers::default();
            servers.nameservers.push(server.into());
            servers.ntp_servers.push(server.into());
            Plan::new(
                &with_site_servers(&settings(), &servers),
                &[],
                &[],
                &Leases::default(),
                Timestamp::from_micros(NOW),
            )
        };
        let inside = plan_with(ip(9));
        assert_eq!(inside.dns_servers, [ip(9)]);
        assert_eq!(inside.ntp_servers, [ip(5)]);
        assert!(inside.excluded.contains(&ip(9)));
        assert!(!plan_with(Ipv4Addr::new(203, 0, 113, 1)).is_met_by(&plan_with(Ipv4Addr::new(203, 0, 113, 2))));
    }

    #[test]
    fn dhcp_pools_leave_out_servers_gateways_and_static_bmcs() {
        let plan = plan(&[port(None, Some(20))], &[]);
        assert_eq!(plan.pools(&settings().subnets[0]), [ip(3)..=ip(4), ip(6)..=ip(19), ip(21)..=ip(253)]);
    }

    #[test]
    fn known_machines_keep_their_dhcp_addresses_after_their_leases_end() {
        let ports = [port(Some(1), Some(11)), port(Some(2), None), port(None, Some(13))];
        let plan = plan(&ports, &[(2, 12, 50), (3, 13, 50), (4, 14, 50), (5, 15, 150)]);
        assert_eq!(reserved(&plan), [(1, 11), (2, 12), (3, 13), (5, 15)]);
        assert!(plan.conflicts.is_empty(), "{plan:?}");
    }

    #[test]
    fn a_fixed_address_wins_over_a_dhcp_lease_and_the_conflict_is_named() {
        let plan = plan(&[port(Some(1), Some(11)), port(Some(3), Some(1))], &[(2, 11, 150), (1, 30, 150)]);
        assert_eq!(reserved(&plan), [(1, 11)]);
        assert!(plan.excluded.contains(&ip(30)), "the BMC still uses it");
        assert_eq!(
            plan.conflicts,
            [
                "10.9.0.1 is the address of a BMC, and also of a server, gateway or other BMC",
                "10.9.0.11 is the fixed address of another device, but is leased to 02:00:00:00:00:02"
            ]
        );
    }

    #[test]
    fn a_new_dhcp_lease_needs_no_new_configuration() {
        let (empty, leased) = (plan(&[], &[]), plan(&[], &[(1, 11, 150)]));
        assert!(leased.is_met_by(&empty));
        assert!(!empty.is_met_by(&leased), "an address that has become free is no longer reserved");
        assert!(!plan(&[port(Some(1), None)], &[(1, 11, 150)]).is_met_by(&empty));
        assert!(!plan(&[Port { is_suppressed: true, ..port(Some(1), None) }], &[]).is_met_by(&empty));
        assert!(!plan(&[Port { is_boot_port: true, ..port(Some(1), None) }], &[]).is_met_by(&empty));
    }
}
