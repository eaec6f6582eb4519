//! `public_pools` in the site file's `network`.

use fleet::network::{Claim, Claims, Holder, PublicPools, SiteNetwork, SiteServers, overlap};
use ipnet::{IpNet, Ipv4Net};
use traffic::limits::{MAX_LABEL, special_purpose};

use super::section::Section;

/// All pools together have at most so many prefixes.
const MAX_PREFIXES: usize = 256;

/// Reads the pools, which may overlap with nothing else of the file. Errors are recorded.
pub(super) fn read(section: &Section<'_>, network: Option<&SiteNetwork>, servers: &SiteServers) -> PublicPools {
    let mut pools = PublicPools::default();
    let Some(by_name) = section.section(PublicPools::KEY) else { return pools };
    let mut claims = network.map(SiteNetwork::claims).unwrap_or_default();
    claims.extend(servers.claims());
    for name in by_name.keys() {
        let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
        if !is_plain || name.is_empty() || name.len() > MAX_LABEL {
            section.fault(
                PublicPools::KEY,
                format_args!("a pool's name has 1 to {MAX_LABEL} letters, digits, `-` and `_`"),
            );
            continue;
        }
        if !by_name.has(name) {
            by_name.fault(name, "needs a prefix, such as 203.0.113.0/24");
            continue;
        }
        for text in by_name.one_or_more(name) {
            if pools.prefixes().count() >= MAX_PREFIXES {
                section.fault(PublicPools::KEY, format_args!("has more than {MAX_PREFIXES} prefixes"));
                return pools;
            }
            match parse(&text).and_then(|prefix| unless_taken(prefix, &pools, &claims, network)) {
                Ok(prefix) => pools.add(name, prefix),
                Err(fault) => by_name.fault(name, fault),
            }
        }
    }
    pools
}

fn parse(text: &str) -> Result<Ipv4Net, String> {
    let prefix = types::Prefix::with_host_bits(text).map_err(|error| error.about(text))?;
    if let Some(why) = special_purpose(prefix) {
        return Err(format!("{prefix} cannot be used: {why}"));
    }
    match prefix {
        IpNet::V6(_) => Err(format!("{prefix} is not IPv4")),
        IpNet::V4(_) if prefix.trunc() != prefix => Err(format!("{prefix} has bits beyond its length")),
        IpNet::V4(prefix) => Ok(prefix),
    }
}

fn unless_taken(
    prefix: Ipv4Net,
    pools: &PublicPools,
    claims: &Claims,
    network: Option<&SiteNetwork>,
) -> Result<Ipv4Net, String> {
    let wanted = IpNet::V4(prefix);
    if let Some((pool, other)) = pools.prefixes().find(|(_, other)| overlap(&wanted, &IpNet::V4(*other))) {
        return Err(format!("{prefix} overlaps with {other} of pool `{pool}`"));
    }
    if let Some(rival) = claims.rival_of(&Claim::new(wanted, Holder::PublicPool { name: String::new() })) {
        return Err(format!("{prefix} overlaps with {}", rival.as_obstacle()));
    }
    let Some(network) = network else { return Ok(prefix) };
    for (key, closed) in
        [("site_fabric_prefixes", &network.site_fabric_prefixes), ("deny_prefixes", &network.deny_prefixes)]
    {
        if let Some(other) = closed.iter().find(|other| overlap(&wanted, other)) {
            return Err(format!("{prefix} overlaps with {other} of `{key}`, which is closed to tenants"));
        }
    }
    Ok(prefix)
}
