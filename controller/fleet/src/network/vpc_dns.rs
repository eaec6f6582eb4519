//! Checks a VPC's own name servers and domain, and puts them into a DPU's configuration. Pure.

use std::net::IpAddr;

use proto::forge::ManagedHostNetworkConfigResponse;
use traffic::limits::{MAX_LABEL, special_purpose};

use super::{boot_access::image_being_installed, port_group::admits_site_image};
use crate::{
    ids::VpcId,
    records::{HostRecord, Instance, PortFunction, VpcDns},
};

/// The resolvers of glibc and musl use no more.
const MAX_NAMESERVERS: usize = 3;
/// A whole name has at most 253 bytes, of which a host's label and its dot may take 64.
const MAX_DOMAIN: usize = 253 - MAX_LABEL - 1;

/// Parses a VPC's name servers.
///
/// # Errors
/// The text says what is wrong with the list.
pub fn parse_nameservers(texts: &[String]) -> Result<Vec<IpAddr>, String> {
    if texts.len() > MAX_NAMESERVERS {
        return Err(format!("more than {MAX_NAMESERVERS} addresses"));
    }
    let mut servers = Vec::new();
    for text in texts {
        let server = text.parse::<types::Address>().map_err(|error| error.about(text))?.0;
        if let Some(why) = special_purpose(server.into()) {
            return Err(format!("{server} cannot be a name server: {why}"));
        }
        if servers.contains(&server) {
            return Err(format!("{server} is there twice"));
        }
        servers.push(server);
    }
    Ok(servers)
}

/// Returns a domain in lower case and without a final dot, or `None` for an empty text.
///
/// # Errors
/// The text says what a domain looks like.
pub fn parse_domain(text: &str) -> Result<Option<String>, String> {
    let text = text.trim();
    if text.is_empty() {
        return Ok(None);
    }
    let domain = text.strip_suffix('.').unwrap_or(text);
    let is_label = |label: &str| label.trim() == label && label.parse::<types::HostName>().is_ok();
    // Otherwise a host's name could be read as a number or an address.
    let ends_in_word = domain.rsplit('.').next().is_some_and(|last| last.starts_with(char::is_alphabetic));
    if domain.len() > MAX_DOMAIN || !domain.split('.').all(is_label) || !ends_in_word {
        return Err(format!(
            "must be a name such as `acme.example`, of at most {MAX_DOMAIN} letters, digits, hyphens and dots"
        ));
    }
    Ok(Some(domain.to_ascii_lowercase()))
}

/// Returns the VPC whose name servers and domain an instance gets on all its ports, since a host has one resolver. It is
/// that of the first physical port.
#[must_use]
pub fn dns_vpc(instance: &Instance) -> Option<VpcId> {
    let first = instance.interfaces.iter().min_by_key(|one| (one.function != PortFunction::Physical, one.dpu_position));
    first.map(|interface| interface.vpc)
}

impl VpcDns {
    /// Returns a host's name, which is in the site's domain, in the VPC's.
    #[must_use]
    pub fn rename(&self, fqdn: &str) -> String {
        match (&self.domain, fqdn.split_once('.')) {
            (Some(domain), Some((host, _))) => format!("{host}.{domain}"),
            _ => fqdn.to_owned(),
        }
    }
}

/// Adds the settings of the instance's [`dns_vpc`] to a DPU's configuration. The site's image keeps the site's, so that a
/// tenant's name server can neither prevent nor redirect a wipe, an update or an installation.
pub fn add_vpc_dns(response: &mut ManagedHostNetworkConfigResponse, record: &HostRecord, dns: &VpcDns) {
    let Some(instance) = &record.instance else { return };
    if response.use_admin_network
        || admits_site_image(instance, &record.requests)
        || image_being_installed(record).is_some()
    {
        return;
    }
    for port in &mut response.tenant_interfaces {
        port.fqdn = dns.rename(&port.fqdn);
    }
    if !dns.nameservers.is_empty() {
        response.servers.get_or_insert_default().vpc_nameservers =
            dns.nameservers.iter().map(IpAddr::to_string).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_domain_is_only_a_name() {
        assert_eq!(parse_domain(" Lab-1.Example. "), Ok(Some("lab-1.example".to_owned())));
        assert_eq!(parse_domain(""), Ok(None));
        let too_long = "a.".repeat(94) + "bc";
        for text in
            [".", "a..b", "a. b", "a\n.b", "-a.b", "a\";b", "{{ a }}", "a_b", "bücher.example", "0.0.1", &too_long]
        {
            assert!(parse_domain(text).is_err(), "{text}");
        }
    }

    #[test]
    fn name_servers_are_a_few_distinct_addresses_of_hosts() {
        let parse = |line: &str| parse_nameservers(&Vec::from_iter(line.split(' ').map(str::to_owned)));
        assert_eq!(parse("192.0.2.1 2001:db8::1").unwrap().len(), 2);
        for line in
            ["", "dns.example", "127.0.0.1", "0.0.0.0", "192.0.2.1 192.0.2.1", "fd00::1 fd00::2 fd00::3 fd00::4"]
        {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}
