//! Sets of addresses of both families.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    ops::RangeInclusive,
};

use ipnet::{IpNet, Ipv4Net, Ipv6Net};
use rangemap::RangeInclusiveSet;

/// A set of addresses. Two are equal if they have the same addresses, whichever prefixes they were made of.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Addresses {
    v4: RangeInclusiveSet<u128>,
    v6: RangeInclusiveSet<u128>,
}

/// The prefix of all addresses of a family.
#[must_use]
pub fn any_address(ipv6: bool) -> IpNet {
    if ipv6 { Ipv6Net::default().into() } else { Ipv4Net::default().into() }
}

/// The first and the last address of a prefix, as numbers.
#[must_use]
pub fn bounds(prefix: IpNet) -> RangeInclusive<u128> {
    let number = |address| match address {
        IpAddr::V4(address) => u128::from(address.to_bits()),
        IpAddr::V6(address) => address.to_bits(),
    };
    number(prefix.network())..=number(prefix.broadcast())
}

/// The address with a number of [`bounds`].
#[must_use]
pub fn address_at(number: u128, ipv6: bool) -> IpAddr {
    match u32::try_from(number) {
        Ok(number) if !ipv6 => Ipv4Addr::from_bits(number).into(),
        _ => Ipv6Addr::from_bits(number).into(),
    }
}

impl Addresses {
    /// The addresses of one family, as numbers.
    #[must_use]
    pub fn ranges(&self, ipv6: bool) -> &RangeInclusiveSet<u128> {
        if ipv6 { &self.v6 } else { &self.v4 }
    }

    fn family_of(&mut self, prefix: IpNet) -> &mut RangeInclusiveSet<u128> {
        if prefix.addr().is_ipv6() { &mut self.v6 } else { &mut self.v4 }
    }

    /// With these prefixes, too.
    #[must_use]
    pub fn with(mut self, prefixes: impl IntoIterator<Item = IpNet>) -> Self {
        prefixes.into_iter().for_each(|prefix| self.family_of(prefix).insert(bounds(prefix)));
        self
    }

    /// Without these prefixes.
    #[must_use]
    pub fn without(mut self, prefixes: impl IntoIterator<Item = IpNet>) -> Self {
        prefixes.into_iter().for_each(|prefix| self.family_of(prefix).remove(bounds(prefix)));
        self
    }

    /// All addresses of both families but these.
    #[must_use]
    pub fn all_but(prefixes: impl IntoIterator<Item = IpNet>) -> Self {
        Self::default().with([false, true].map(any_address)).without(prefixes)
    }

    /// Whether it has an address of a prefix.
    #[must_use]
    pub fn overlaps(&self, prefix: IpNet) -> bool {
        self.ranges(prefix.addr().is_ipv6()).overlaps(&bounds(prefix))
    }

    /// The fewest prefixes that make up the set, in ascending order, IPv4 first.
    #[must_use]
    pub fn prefixes(&self) -> Vec<IpNet> {
        let mut prefixes = Vec::new();
        for (ipv6, bits) in [(false, 32), (true, 128)] {
            for range in self.ranges(ipv6).iter() {
                let (mut next, last) = (Some(*range.start()), *range.end());
                while let Some(first) = next.filter(|first| *first <= last) {
                    let fitting = (last - first).checked_add(1).map_or(128, u128::ilog2);
                    let host_bits = u8::try_from(first.trailing_zeros().min(fitting)).unwrap_or(bits);
                    let prefix = IpNet::new_assert(address_at(first, ipv6), bits - host_bits);
                    next = bounds(prefix).end().checked_add(1);
                    prefixes.push(prefix);
                }
            }
        }
        prefixes
    }
}

impl FromIterator<IpNet> for Addresses {
    fn from_iter<T: IntoIterator<Item = IpNet>>(prefixes: T) -> Self {
        Self::default().with(prefixes)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn nets(texts: &str) -> Vec<IpNet> {
        texts.split_whitespace().map(|text| text.parse().unwrap()).collect()
    }

    #[test]
    fn a_difference_has_the_fewest_prefixes() {
        for (all, holes, rest) in [
            ("10.0.0.0/22", "10.0.1.0/24", "10.0.0.0/24 10.0.2.0/23"),
            ("10.0.0.0/24 10.0.1.0/24", "", "10.0.0.0/23"),
            ("10.0.0.0/24", "10.0.0.0/8", ""),
            ("::/0 0.0.0.0/0", "", "0.0.0.0/0 ::/0"),
            ("::/0 0.0.0.0/0", "0.0.0.0/1 ::/1", "128.0.0.0/1 8000::/1"),
            ("255.255.255.254/31", "255.255.255.254/32 ::/0", "255.255.255.255/32"),
        ] {
            assert_eq!(Addresses::from_iter(nets(all)).without(nets(holes)).prefixes(), nets(rest), "{all} - {holes}");
        }
    }

    proptest! {
        #[test]
        fn prefixes_have_just_the_addresses_of_the_set(
            drawn in prop::collection::vec((any::<u8>(), 24..=32_u8, any::<bool>()), 0..12),
        ) {
            let of = |last: u8, length| IpNet::new_assert(IpAddr::from([192, 0, 2, last]), length).trunc();
            let pick = |hole| drawn.iter().filter(move |one| one.2 == hole).map(|one| of(one.0, one.1));
            let prefixes = pick(false).collect::<Addresses>().without(pick(true)).prefixes();
            for address in (0..=255).map(|last| of(last, 32)) {
                let has = |hole| pick(hole).any(|prefix| prefix.contains(&address));
                let found = prefixes.iter().filter(|prefix| prefix.contains(&address)).count();
                prop_assert_eq!(found, usize::from(has(false) && !has(true)));
            }
        }
    }
}
