//! Addresses that have to be unique among machines. If two machines had the same MAC address or BMC, requests for one
//! would reach the other.

use std::{fmt, net::IpAddr};

use bmc::{Access as Bmc, Url};

use super::{dpu::Dpu, host::Host};

/// An address of a machine, normalised for comparison.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum MachineAddress {
    /// MAC address, in lower case with colons.
    Mac(String),
    /// BMC address: its URL without scheme and default port.
    Bmc(String),
}

impl MachineAddress {
    /// `None` if the text is empty.
    pub(crate) fn of_mac(mac: &str) -> Option<Self> {
        (!mac.is_empty()).then(|| Self::Mac(mac.to_owned()))
    }

    /// `None` if the text is empty or not a URL.
    pub(crate) fn of_bmc(url: &str) -> Option<Self> {
        let url = Url::parse(url).ok()?;
        let host = url.host_str()?.trim_end_matches('.');
        let port = url.port().filter(|port| !matches!(port, 80 | 443)).map(|port| format!(":{port}"));
        Some(Self::Bmc(format!("{host}{}{}", port.unwrap_or_default(), url.path().trim_end_matches('/'))))
    }

    /// The IP address of a BMC, unless it is called by a name.
    #[must_use]
    pub fn ip(&self) -> Option<IpAddr> {
        let Self::Bmc(bmc) = self else { return None };
        let host = match bmc.strip_prefix('[') {
            Some(ipv6) => ipv6.split(']').next(),
            None => bmc.split([':', '/']).next(),
        };
        host?.parse().ok()
    }
}

impl fmt::Display for MachineAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Mac(mac) => write!(f, "MAC address `{mac}`"),
            Self::Bmc(bmc) => write!(f, "BMC address `{bmc}`"),
        }
    }
}

/// Addresses of a machine, each with its field.
pub fn addresses_of<'m>(
    ports: impl IntoIterator<Item = (&'static str, &'m str)>,
    bmc: &Bmc,
) -> Vec<(&'static str, MachineAddress)> {
    let ports = ports.into_iter().map(|(field, mac)| (field, MachineAddress::of_mac(mac)));
    let bmc = [("bmc.url", MachineAddress::of_bmc(&bmc.url)), ("bmc.mac", MachineAddress::of_mac(&bmc.mac))];
    ports.chain(bmc).filter_map(|(field, address)| Some((field, address?))).collect()
}

/// Addresses of a host, without its DPUs.
pub fn addresses_of_host<'m>(
    mac: &'m str,
    oob_macs: Option<&'m Vec<String>>,
    bmc: &Bmc,
) -> Vec<(&'static str, MachineAddress)> {
    let ports = oob_macs.into_iter().flatten().map(|mac| (OOB_MACS, mac.as_str()));
    addresses_of([(HOST_MAC, mac)].into_iter().chain(ports), bmc)
}

impl Host {
    /// The addresses that no other machine may have, each with the name of its field.
    pub fn addresses(&self) -> Vec<(&'static str, MachineAddress)> {
        addresses_of_host(&self.mac, self.oob_macs.as_ref(), &self.bmc)
    }
}

impl Dpu {
    /// The addresses that no other machine may have, each with the name of its field.
    pub fn addresses(&self) -> Vec<(&'static str, MachineAddress)> {
        addresses_of([(DPU_MAC, self.oob_mac.as_str())], &self.bmc)
    }
}

/// Fields with MAC addresses in the description of a host and of a DPU.
pub const HOST_MAC: &str = "mac";
/// Name of the field with a host's out-of-band MACs.
pub const OOB_MACS: &str = "oob_macs";
/// Name of the field with a DPU's out-of-band MAC.
pub const DPU_MAC: &str = "oob_mac";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_bmc_has_one_form_however_it_is_written() {
        for (url, form) in [
            ("https://BMC-1.example./", Some("bmc-1.example")),
            ("http://bmc-1.example:80", Some("bmc-1.example")),
            ("https://bmc-1.example:443/", Some("bmc-1.example")),
            ("https://bmc-1.example:8443", Some("bmc-1.example:8443")),
            ("https://[2001:DB8:0::1]", Some("[2001:db8::1]")),
            ("https://192.0.2.1/rack/7/", Some("192.0.2.1/rack/7")),
            ("", None),
        ] {
            assert_eq!(MachineAddress::of_bmc(url), form.map(|form| MachineAddress::Bmc(form.into())), "{url}");
        }
    }
}
