//! What a DPU can run. The controller admits nothing beyond these limits, and the agent refuses what exceeds them.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    ops::RangeInclusive,
};

use ipnet::IpNet;

/// Most rules of all access and prefix lists of one DPU. A thousand prefixes on each of sixteen ports, in two lists,
/// stay below it. A larger configuration does not fit into the memory that the agent's service may use.
pub const MAX_RULES: u32 = 35_000;
/// Most ACL rules that one security group, or the site's overrides, may expand to.
pub const MAX_EXPANDED: u64 = 10_000;
/// The highest VLAN id.
pub const MAX_VLAN: u32 = 4094;
/// The highest VNI, which has 24 bits.
pub const MAX_VNI: u32 = (1 << 24) - 1;
/// Most bytes of a network device's name in Linux.
pub const MAX_DEVICE_NAME: usize = 15;
/// Most bytes of one label of a host name.
pub const MAX_LABEL: usize = 63;
/// Most bytes of a BGP session's password (TCP MD5, as Linux and FRR have it).
pub const MAX_BGP_PASSWORD: usize = 80;
/// Most virtual functions of one DPU that instances can use, numbered from 0.
pub const MAX_VIRTUAL_FUNCTIONS: u32 = 16;
/// The virtual functions that HBN has ports for as it is installed: `pf0vf0_if` to `pf0vf13_if`.
pub const DEFAULT_VIRTUAL_FUNCTIONS: u32 = 14;

/// AS numbers that no router may have: 0 (RFC 7607), `AS_TRANS` (RFC 6793), and the last of each width (RFC 7300).
const RESERVED_ASNS: [u32; 4] = [0, 23_456, 65_535, u32::MAX];

/// The first reserved AS number in a range.
#[must_use]
pub fn reserved_asn(range: &RangeInclusive<u32>) -> Option<u32> {
    RESERVED_ASNS.into_iter().find(|asn| range.contains(asn))
}

/// Whether BGP can encode a route target. It has six bytes, so only one of the two numbers can have four.
#[must_use]
pub fn route_target_fits(asn: u32, number: u32) -> bool {
    asn.min(number) <= u32::from(u16::MAX)
}

/// The special-purpose range that a prefix overlaps with, in words: hosts and routers cannot have its addresses.
#[must_use]
pub fn special_purpose(prefix: IpNet) -> Option<&'static str> {
    let v4 = |first, second| IpAddr::from(Ipv4Addr::new(first, second, 0, 0));
    let v6 = |first| IpAddr::from(Ipv6Addr::new(first, 0, 0, 0, 0, 0, 0, 0));
    let ranges = [
        (v4(0, 0), 8, "it overlaps with 0.0.0.0/8, which is not routed"),
        (v4(127, 0), 8, "it overlaps with the loopback range 127.0.0.0/8"),
        (v4(169, 254), 16, "it overlaps with the link-local range 169.254.0.0/16"),
        (v4(224, 0), 4, "it overlaps with the multicast range 224.0.0.0/4"),
        (v4(240, 0), 4, "it overlaps with the reserved range 240.0.0.0/4"),
        (v6(0), 8, "it overlaps with the reserved range ::/8"),
        (v6(0xfe80), 10, "it overlaps with the link-local range fe80::/10"),
        (v6(0xff00), 8, "it overlaps with the multicast range ff00::/8"),
    ];
    ranges.into_iter().find_map(|(first, length, what)| {
        let range = IpNet::new(first, length).ok()?;
        (range.contains(&prefix) || prefix.contains(&range)).then_some(what)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_ranges_are_found_within_and_around_a_prefix() {
        for (prefix, range) in [
            ("169.254.169.0/24", Some("169.254.0.0/16")),
            ("168.0.0.0/7", Some("169.254.0.0/16")),
            ("255.255.255.0/24", Some("240.0.0.0/4")),
            ("::ffff:10.0.0.0/120", Some("::/8")),
            ("ff02::/64", Some("ff00::/8")),
            ("100.64.0.0/10", None),
            ("223.255.255.0/24", None),
            ("fd00::/8", None),
        ] {
            let found = special_purpose(prefix.parse().unwrap());
            assert_eq!(found.and_then(|what| what.rsplit(' ').next()), range, "{prefix}");
        }
    }

    #[test]
    fn a_route_target_has_at_most_one_wide_number() {
        let fits = [(65_535, u32::MAX), (u32::MAX, 65_535), (65_536, 65_536)].map(|(a, n)| route_target_fits(a, n));
        assert_eq!(fits, [true, true, false]);
    }
}
