//! The table `[management_dhcp]`: the networks of BMCs and DPUs' out-of-band ports, and the Kea server for them.

use std::{
    net::{IpAddr, Ipv4Addr},
    ops::RangeInclusive,
    path::{Path, PathBuf},
    time::Duration,
};

use ipnet::{IpNet, Ipv4Net};
use serde::{Deserialize, Deserializer, de::Error as _};
use types::{Address, Prefix, Seconds};

use crate::network::{Claim, Claims, Holder, SiteNetwork, overlap};

/// DHCP for BMCs and DPUs, by a Kea server on the controller's machine.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ManagementDhcp {
    /// Interfaces on which Kea listens, each as `NAME` or `NAME/ADDRESS`. At least one is required.
    pub interfaces: Vec<String>,
    /// The management networks, as tables with `prefix` and optionally `gateway`, `relays` and `range`. At least one is
    /// required.
    pub subnets: Vec<ManagementSubnet>,
    /// DNS servers for the clients, instead of the site file's `network.nameservers`.
    #[serde(deserialize_with = "addresses")]
    pub dns_servers: Vec<Ipv4Addr>,
    /// NTP servers for the clients, instead of the site file's `network.ntp_servers`.
    #[serde(deserialize_with = "addresses")]
    pub ntp_servers: Vec<Ipv4Addr>,
    /// What ARM machines load by UEFI HTTP boot, on a site that installs its DPUs with a boot server of its own.
    pub boot_url: Option<String>,
    /// The script for iPXE on those machines.
    pub ipxe_script_url: Option<String>,
    /// Lease time in seconds.
    #[serde(deserialize_with = "Seconds::number")]
    pub lease_secs: f64,
    /// Seconds between two polls of Kea.
    #[serde(deserialize_with = "Seconds::number")]
    pub poll_secs: f64,
    /// Kea's control socket.
    pub control_socket: PathBuf,
    /// File in which Kea stores its leases.
    pub lease_file: PathBuf,
    /// File to which Kea logs requests. The controller reads there which ones were refused.
    pub log_file: PathBuf,
    /// Directory of Kea's hook libraries; Debian's if absent.
    pub hooks_directory: Option<PathBuf>,
    /// Template of Kea's configuration, instead of the built-in one. It is read at the start.
    pub template: Option<PathBuf>,
}

/// One management network.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ManagementSubnet {
    /// Its IPv4 prefix.
    #[serde(deserialize_with = "prefix")]
    pub prefix: Ipv4Net,
    /// Default gateway of its clients.
    #[serde(default, deserialize_with = "optional_address")]
    pub gateway: Option<Ipv4Addr>,
    /// Addresses of its DHCP relays. Only those outside the prefix, and those besides the gateway, have to be listed.
    #[serde(default, deserialize_with = "addresses")]
    pub relays: Vec<Ipv4Addr>,
    /// The addresses for new clients, as `FIRST-LAST`; the whole prefix if absent.
    #[serde(default, deserialize_with = "range")]
    pub range: Option<RangeInclusive<Ipv4Addr>>,
}

impl Default for ManagementDhcp {
    fn default() -> Self {
        Self {
            interfaces: Vec::new(),
            subnets: Vec::new(),
            dns_servers: Vec::new(),
            ntp_servers: Vec::new(),
            boot_url: None,
            ipxe_script_url: None,
            lease_secs: 86_400.0,
            poll_secs: 2.0,
            control_socket: "/run/kea/kea4-ctrl-socket".into(),
            lease_file: "/var/lib/kea/kea-leases4.csv".into(),
            log_file: "/var/log/kea/kea-dhcp4.log".into(),
            hooks_directory: None,
            template: None,
        }
    }
}

impl ManagementDhcp {
    /// Time between two polls of Kea.
    #[must_use]
    pub fn poll_interval(&self) -> Duration {
        Duration::try_from_secs_f64(self.poll_secs).unwrap_or(Duration::MAX)
    }

    /// The management network that contains an address.
    #[must_use]
    pub fn subnet_of(&self, address: Ipv4Addr) -> Option<&ManagementSubnet> {
        self.subnets.iter().find(|subnet| subnet.prefix.contains(&address))
    }

    /// The management prefix that overlaps another prefix.
    #[must_use]
    pub fn overlapping(&self, other: IpNet) -> Option<Ipv4Net> {
        self.subnets.iter().map(|subnet| subnet.prefix).find(|own| overlap(&(*own).into(), &other))
    }

    /// Refuses prefixes from which the site assigns other addresses.
    ///
    /// # Errors
    /// The first overlap.
    pub fn check_pools(&self, site: &SiteNetwork) -> Result<(), String> {
        let subnets: Claims = self.subnet_claims().collect();
        for (field, pool) in site.address_pools() {
            if let Some(subnet) = subnets.rival_of(&Claim::new(pool, Holder::Pool { field })) {
                let own = subnet.resource;
                return Err(format!(
                    "management_dhcp.subnets: {own} overlaps network.{field} of the site file ({pool})"
                ));
            }
        }
        Ok(())
    }

    /// Returns the claims on the management networks.
    pub fn subnet_claims(&self) -> impl Iterator<Item = Claim> {
        self.subnets.iter().map(|subnet| Claim::new(IpNet::from(subnet.prefix), Holder::Management))
    }

    /// Kea has another working directory, so its paths become absolute.
    pub(super) fn resolve_paths(&mut self, base: &Path) {
        let required = [&mut self.control_socket, &mut self.lease_file, &mut self.log_file];
        for path in required.into_iter().chain(self.hooks_directory.as_mut()).chain(self.template.as_mut()) {
            let joined = base.join(&*path);
            *path = std::path::absolute(&joined).unwrap_or(joined);
        }
    }

    /// The error begins with the key, without the table's name.
    pub(super) fn check(&self) -> Result<(), String> {
        if self.interfaces.is_empty() || self.interfaces.iter().any(|name| name.trim().is_empty()) {
            return Err("interfaces: name those on which Kea listens, like [\"eth1\"]".to_owned());
        }
        if self.subnets.is_empty() {
            return Err("subnets: add a table [[management_dhcp.subnets]] with a `prefix`".to_owned());
        }
        if !(60.0..=31_536_000.0).contains(&self.lease_secs) {
            return Err(format!("lease_secs: {} is not within 60 seconds and a year", self.lease_secs));
        }
        if !(0.01..=60.0).contains(&self.poll_secs) {
            return Err(format!("poll_secs: {} is not within 0.01 and 60 seconds", self.poll_secs));
        }
        for (key, url) in [("boot_url", &self.boot_url), ("ipxe_script_url", &self.ipxe_script_url)] {
            let is_valid = |url: &str| url.len() <= 255 && bmc::Url::parse(url).is_ok_and(|url| url.has_host());
            if !url.as_deref().is_none_or(is_valid) {
                return Err(format!("{key}: expected a URL of at most 255 bytes"));
            }
        }
        for (index, subnet) in self.subnets.iter().enumerate() {
            subnet.check(&self.subnets[..index]).map_err(|fault| format!("subnets[{index}].{fault}"))?;
        }
        Ok(())
    }
}

impl ManagementSubnet {
    /// Whether a client can have this address: it is in the prefix, and is not its first or last one.
    #[must_use]
    pub fn has_host(&self, address: Ipv4Addr) -> bool {
        self.prefix.network() < address && address < self.prefix.broadcast()
    }

    fn check(&self, earlier: &[Self]) -> Result<(), String> {
        let prefix = self.prefix;
        let [first, ..] = prefix.network().octets();
        if !(8..=30).contains(&prefix.prefix_len()) {
            return Err(format!("prefix: the length of {prefix} is not within 8 and 30"));
        }
        if matches!(first, 0 | 224..) {
            return Err(format!("prefix: {prefix} has no unicast addresses"));
        }
        if let Some(other) = earlier.iter().find(|other| overlap(&other.prefix.into(), &prefix.into())) {
            return Err(format!("prefix: {prefix} overlaps {}", other.prefix));
        }
        let ends = self.range.iter().flat_map(|range| [("range", *range.start()), ("range", *range.end())]);
        let mut named = self.gateway.map(|gateway| ("gateway", gateway)).into_iter().chain(ends);
        if let Some((key, address)) = named.find(|(_, address)| !self.has_host(*address)) {
            return Err(format!("{key}: {address} is not a host address in {prefix}"));
        }
        let shared = |other: &Self| Some((*self.relays.iter().find(|it| other.relays.contains(it))?, other.prefix));
        earlier.iter().find_map(shared).map_or(Ok(()), |(relay, other)| {
            Err(format!("relays: {relay} is also a relay of {other}, so its requests would fit both"))
        })
    }
}

fn ipv4(text: &str) -> Result<Ipv4Addr, String> {
    match text.parse::<Address>().map_err(|error| error.about(text))? {
        Address(IpAddr::V4(address)) => Ok(address),
        Address(other) => Err(format!("{other} is not an IPv4 address")),
    }
}

fn addresses<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Ipv4Addr>, D::Error> {
    Vec::<String>::deserialize(from)?.iter().map(|text| ipv4(text).map_err(D::Error::custom)).collect()
}

fn optional_address<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Ipv4Addr>, D::Error> {
    ipv4(&String::deserialize(from)?).map(Some).map_err(D::Error::custom)
}

fn prefix<'de, D: Deserializer<'de>>(from: D) -> Result<Ipv4Net, D::Error> {
    let text = String::deserialize(from)?;
    match text.parse::<Prefix>().map_err(|error| D::Error::custom(error.about(&text)))?.net() {
        IpNet::V4(prefix) => Ok(prefix),
        other @ IpNet::V6(_) => Err(D::Error::custom(format_args!("{other} is not an IPv4 prefix"))),
    }
}

fn range<'de, D: Deserializer<'de>>(from: D) -> Result<Option<RangeInclusive<Ipv4Addr>>, D::Error> {
    let text = String::deserialize(from)?;
    let invalid = || D::Error::custom("expected the first and the last address, like \"10.0.0.100-10.0.0.199\"");
    let (first, last) = text.split_once(['-', '–']).ok_or_else(invalid)?;
    let range = ipv4(first).map_err(D::Error::custom)?..=ipv4(last).map_err(D::Error::custom)?;
    if range.is_empty() { Err(invalid()) } else { Ok(Some(range)) }
}

#[cfg(test)]
mod tests {
    use crate::Config;

    fn parse(subnet: &str) -> Result<Config, String> {
        let text = format!("[management_dhcp]\ninterfaces = ['eth1']\n[[management_dhcp.subnets]]\n{subnet}");
        Config::parse("c", &text).map_err(|error| error.to_string())
    }

    #[test]
    fn a_management_prefix_alone_is_enough() {
        let settings = parse("prefix = '10.1.0.0/22'").unwrap().management_dhcp.unwrap();
        assert!(settings.subnet_of([10, 1, 3, 7].into()).is_some());
        assert!(settings.subnet_of([10, 1, 4, 7].into()).is_none());
    }

    #[test]
    fn invalid_management_subnets_are_refused_with_their_key() {
        let next = "[[management_dhcp.subnets]]";
        for (subnet, fault) in [
            ("prefix = 'fd00::/64'", "subnets[0].prefix: fd00::/64 is not an IPv4 prefix"),
            ("prefix = '10.1.0.0/31'", "subnets[0].prefix: the length of 10.1.0.0/31 is not within 8 and 30"),
            ("prefix = '10.1.0.0/24'\ngateway = '10.1.1.1'", "gateway: 10.1.1.1 is not a host address in 10.1.0.0/24"),
            ("prefix = '10.1.0.0/24'\nrange = '10.1.0.9 - 10.1.0.255'", "range: 10.1.0.255 is not a host address"),
            ("prefix = '10.1.0.0/24'\nrange = '10.1.0.9-10.1.0.8'", "range: expected the first and the last address"),
            (format!("prefix = '10.1.2.0/24'\n{next}\nprefix = '10.1.0.0/16'").as_str(), "10.1.0.0/16 overlaps 10.1.2.0/24"),
            (
                format!("prefix = '10.1.0.0/24'\nrelays = ['10.9.9.9']\n{next}\nprefix = '10.2.0.0/24'\nrelays = ['10.9.9.9']").as_str(),
                "subnets[1].relays: 10.9.9.9 is also a relay of 10.1.0.0/24",
            ),
        ] {
            let error = parse(subnet).unwrap_err();
            assert!(error.contains(fault), "{error}");
        }
    }
}
