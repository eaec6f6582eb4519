//! The addresses that discovery queries.

use std::net::{IpAddr, SocketAddr};

use bmc::Url;
use ipnet::IpNet;
use proto::site::DiscoverHostsRequest;
use types::{Address, MacAddress, Prefix};

use crate::{
    ops::{OpError, invalid},
    site_file::canonical_bmc_url,
};

/// Limit for the addresses of one request.
const MAX_ADDRESSES: usize = 1 << 16;

/// A lease of the management DHCP that may be a BMC's.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Lease {
    /// The client.
    pub mac: MacAddress,
    /// Where its Redfish service would be, such as `https://192.0.2.7`.
    pub url: String,
}

/// The URLs of a request's targets.
pub(super) fn urls_of(request: &DiscoverHostsRequest) -> Result<Vec<String>, OpError> {
    let port = u16::try_from(request.port).map_err(|_| invalid("port", "is above 65535"))?;
    let scheme = if request.http { "http" } else { "https" };
    let url = |address: IpAddr| {
        let with_port = SocketAddr::new(address, port).to_string();
        format!("{scheme}://{}", with_port.strip_suffix(":0").unwrap_or(&with_port))
    };
    let mut urls = Vec::new();
    for target in &request.targets {
        let refuse = |cause: &str| invalid(&format!("`{}`", target.escape_default()), cause);
        if target.contains('@') {
            return Err(invalid("targets", "a URL must not carry a user"));
        }
        if target.contains("://") || target.parse::<SocketAddr>().is_ok() {
            let whole = if target.contains("://") { target.clone() } else { format!("{scheme}://{target}") };
            let parsed =
                Url::parse(&canonical_bmc_url(&whole)).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
            urls.push(parsed.ok_or_else(|| refuse("is not the URL of a BMC"))?.origin().ascii_serialization());
        } else {
            let prefix = match target.parse::<Address>() {
                Ok(Address(address)) => IpNet::from(address),
                Err(_) => Prefix::with_host_bits(target).map_err(|_| refuse("is not a prefix, an address or a URL"))?,
            };
            if prefix.trunc() != prefix {
                return Err(refuse(&format!("has bits beyond its length: did you mean {}?", prefix.trunc())));
            }
            if prefix.addr().is_multicast() || prefix.addr().is_unspecified() {
                return Err(refuse("is multicast or unspecified, which no BMC's address is"));
            }
            urls.extend(prefix.hosts().take(MAX_ADDRESSES + 1).map(url));
        }
        if urls.len() > MAX_ADDRESSES {
            return Err(refuse(&format!("makes more than {MAX_ADDRESSES} addresses: give smaller prefixes")));
        }
    }
    Ok(urls)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn urls(target: &str, port: u32) -> Result<Vec<String>, String> {
        let request = DiscoverHostsRequest { targets: vec![target.to_owned()], port, http: false };
        urls_of(&request).map_err(|error| error.to_string())
    }

    #[test]
    fn targets_are_exactly_the_addresses_given() {
        assert_eq!(urls("192.0.2.4/30", 0).unwrap(), ["https://192.0.2.5", "https://192.0.2.6"]);
        assert_eq!(urls("192.000.002.010", 8443).unwrap(), ["https://192.0.2.10:8443"]);
        assert_eq!(urls("2001:db8::", 0).unwrap(), ["https://[2001:db8::]"]);
        assert_eq!(urls("http://192.0.2.1:81/redfish/v1", 9).unwrap(), ["http://192.0.2.1:81"]);
        assert_eq!(urls("192.0.2.1:81", 0).unwrap(), ["https://192.0.2.1:81"]);
        for (target, cause) in [
            ("192.0.2.4/24", "did you mean 192.0.2.0/24?"),
            ("10.0.0.0/8", "more than 65536 addresses"),
            ("2001:db8::/64", "more than 65536 addresses"),
            ("224.0.0.0/24", "multicast"),
            ("ftp://192.0.2.1", "is not the URL of a BMC"),
            ("https://root:Zq9@192.0.2.1", "must not carry a user"),
            ("rack 7", "is not a prefix"),
        ] {
            let error = urls(target, 0).unwrap_err();
            assert!(error.contains(cause) && !error.contains("Zq9"), "{error}");
        }
    }
}
