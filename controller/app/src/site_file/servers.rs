//! `nameservers`, `ntp_servers`, `controller_address` and `controllers` in the site file's `network`.

use std::net::IpAddr;

use bmc::Url;
use fleet::network::{SiteNetwork, SiteServers, address_in};
use traffic::limits::special_purpose;
use types::Address;

use super::section::Section;

/// Each server becomes rules on every port, or a call that a DPU has to wait for during an outage.
const MAX_SERVERS: usize = 8;

/// Reads the servers, and adds those that hosts use to the services of `network`. Errors are recorded.
///
/// A site without a list of services gets none, as the list also closes the walls round the admin network.
pub(super) fn read(
    section: &Section<'_>,
    network: Option<&mut SiteNetwork>,
    controller_address: Option<IpAddr>,
) -> SiteServers {
    let mut servers = SiteServers::default();
    servers.nameservers = entries(section, "nameservers", |text| address(text, network.as_deref()));
    servers.ntp_servers = entries(section, "ntp_servers", |text| address(text, network.as_deref()));
    servers.controller_address = controller_address;
    if let Some(Err(fault)) = controller_address.map(|address| check_callable(address, network.as_deref())) {
        section.fault(SiteServers::CONTROLLER_ADDRESS, fault);
    }
    servers.controllers = entries(section, "controllers", |text| {
        let url = servers.fill_in(text).map_err(|error| error.to_string())?;
        controller(&url, network.as_deref())
    });
    let with_tls = servers.controllers.iter().filter(|url| url.starts_with("https:")).count();
    if with_tls > 0 && with_tls < servers.controllers.len() {
        section.fault("controllers", "has both http:// and https://");
    }
    if let Some(services) = network.and_then(|network| network.services.as_mut()) {
        for rule in servers.services() {
            if !services.iter().any(|listed| listed.packets() == rule.packets()) {
                services.push(rule);
            }
        }
    }
    servers
}

/// Returns the distinct entries of a list, or the single value in its place.
fn entries<T: PartialEq>(section: &Section<'_>, key: &str, parse: impl Fn(&str) -> Result<T, String>) -> Vec<T> {
    let texts: Vec<String> = if section.is_list(key) { section.list(key) } else { section.one_or_more(key) };
    let mut entries = Vec::new();
    if texts.len() > MAX_SERVERS {
        section.fault(key, format_args!("has {} entries, more than {MAX_SERVERS}", texts.len()));
        return entries;
    }
    for text in texts {
        match parse(text.trim()) {
            Ok(entry) if entries.contains(&entry) => (),
            Ok(entry) => entries.push(entry),
            Err(fault) => section.fault(key, fault),
        }
    }
    entries
}

fn address(text: &str, network: Option<&SiteNetwork>) -> Result<IpAddr, String> {
    let Ok(Address(address)) = text.parse::<Address>() else {
        return Err(format!(
            "`{}` is not an IP address, and DHCP hands out no names",
            types::excerpt(text).escape_default()
        ));
    };
    if let Some(why) = special_purpose(address.into()) {
        return Err(format!("{address} cannot be used: {why}"));
    }
    check_pools(address, network)?;
    Ok(address)
}

/// Returns the URL in its usual spelling. An error does not quote the text, which may have a password.
fn controller(text: &str, network: Option<&SiteNetwork>) -> Result<String, String> {
    const EXPECTED: &str = "expected a URL of only a host and a port, such as https://controller.example.net:1079";
    let url = Url::parse(text).map_err(|_| EXPECTED)?;
    let origin = url.origin().ascii_serialization();
    let is_bare = url.as_str().trim_end_matches('/') == origin;
    let is_name = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
    if !is_bare
        || !["http", "https"].contains(&url.scheme())
        || url.port() == Some(0)
        || !url.domain().is_none_or(is_name)
    {
        return Err(EXPECTED.to_owned());
    }
    if let Some(address) = address_in(&origin) {
        check_callable(address, network)?;
    }
    Ok(origin)
}

fn check_callable(address: IpAddr, network: Option<&SiteNetwork>) -> Result<(), String> {
    if address.is_unspecified() || address.is_multicast() {
        return Err(format!("{address} is not an address that DPUs can call"));
    }
    check_pools(address, network)
}

fn check_pools(address: IpAddr, network: Option<&SiteNetwork>) -> Result<(), String> {
    let pools = network.map(SiteNetwork::address_pools).unwrap_or_default();
    match pools.iter().find(|(_, pool)| pool.contains(&address)) {
        Some((key, pool)) => Err(format!("{address} is in {key} {pool}, so a host or DPU would get it, too")),
        None => Ok(()),
    }
}
