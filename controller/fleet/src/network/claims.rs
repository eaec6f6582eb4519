//! The table of claims. Whatever enters a site asks it for a rival, and a site's findings are the overlaps within it.

use std::{collections::BTreeMap, fmt, mem::discriminant};

use ipnet::IpNet;

use super::claim::{Claim, Holder, Resource, is_single};

/// Claims, indexed by what they hold. The table also takes claims that exclude each other, as a site can have stored
/// them.
#[derive(Debug, Clone, Default)]
pub struct Claims(BTreeMap<Key, Vec<Claim>>);

/// In this order, the prefixes within a prefix follow it directly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Prefix(IpNet),
    Vni(u32),
    /// The AS number is left out, because targets can collide by their second number alone.
    RouteTarget(u32),
    Partition(u16),
}

impl Key {
    fn of(resource: Resource) -> Self {
        match resource {
            Resource::Addresses(prefix) => Self::Prefix(prefix.trunc()),
            Resource::Vni(vni) => Self::Vni(vni),
            Resource::RouteTarget(target) => Self::RouteTarget(target.vni),
            Resource::PartitionKey(key) => Self::Partition(key),
        }
    }

    fn wider(&self) -> Option<Self> {
        match self {
            Self::Prefix(prefix) => prefix.supernet().map(Self::Prefix),
            _ => None,
        }
    }

    fn last_within(self) -> Self {
        match self {
            Self::Prefix(prefix) => Self::Prefix(prefix.broadcast().into()),
            number => number,
        }
    }
}

impl Claims {
    /// Adds a claim, unless the table has the same one.
    pub fn insert(&mut self, claim: Claim) {
        let claims = self.0.entry(Key::of(claim.resource)).or_default();
        if !claims.contains(&claim) {
            claims.push(claim);
        }
    }

    /// Returns all claims, in the order of their resources.
    pub fn iter(&self) -> impl Iterator<Item = &Claim> {
        self.0.values().flatten()
    }

    /// Returns the claims on any part of a resource.
    pub fn on(&self, resource: Resource) -> impl Iterator<Item = &Claim> {
        let key = Key::of(resource);
        let around = std::iter::successors(key.wider(), Key::wider).filter_map(|wider| self.0.get(&wider));
        self.within(key).chain(around.flatten())
    }

    fn within(&self, key: Key) -> impl Iterator<Item = &Claim> {
        self.0.range(key..=key.last_within()).flat_map(|(_, claims)| claims)
    }

    /// Returns a claim that excludes the wanted one, or `None` if that can be granted.
    #[must_use]
    pub fn rival_of(&self, wanted: &Claim) -> Option<&Claim> {
        self.on(wanted.resource).find(|held| held.excludes(wanted))
    }

    /// Returns the overlaps that these claims would have with the table's.
    #[must_use]
    pub fn overlaps_with(&self, wanted: &[Claim]) -> Vec<Overlap> {
        let mut overlaps = Vec::new();
        for claim in wanted {
            overlaps.extend(self.on(claim.resource).filter_map(|held| Overlap::of(claim, held)));
        }
        overlaps
    }

    /// Returns each pair of the table's claims that exclude each other.
    #[must_use]
    pub fn overlaps(&self) -> Vec<Overlap> {
        let mut overlaps = Vec::new();
        for (key, claims) in &self.0 {
            for (place, claim) in claims.iter().enumerate() {
                let later = self.within(*key).skip(place + 1);
                overlaps.extend(later.filter_map(|other| Overlap::of(claim, other)));
            }
        }
        overlaps
    }

    /// Returns the overlaps that `former` did not have. One that has only become smaller is not new, so that it can be
    /// mended in steps.
    #[must_use]
    pub fn overlaps_since(&self, former: &Self) -> Vec<Overlap> {
        let mut overlaps = self.overlaps();
        overlaps.retain(|overlap| {
            let shared = overlap.shared();
            let around: Self = former.on(shared).cloned().collect();
            !around.overlaps().iter().any(|known| known.covers(overlap))
        });
        overlaps
    }
}

impl Extend<Claim> for Claims {
    fn extend<I: IntoIterator<Item = Claim>>(&mut self, claims: I) {
        for claim in claims {
            self.insert(claim);
        }
    }
}

impl FromIterator<Claim> for Claims {
    fn from_iter<I: IntoIterator<Item = Claim>>(claims: I) -> Self {
        let mut table = Self::default();
        table.extend(claims);
        table
    }
}

/// Two claims that exclude each other, in the order of their holders. It is printed as `holder: cause`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Overlap {
    first: Claim,
    second: Claim,
}

impl Overlap {
    fn of(one: &Claim, other: &Claim) -> Option<Self> {
        if !one.excludes(other) {
            return None;
        }
        let mut overlap = Self { first: one.clone(), second: other.clone() };
        if one.holder > other.holder {
            std::mem::swap(&mut overlap.first, &mut overlap.second);
        }
        Some(overlap)
    }

    /// Returns true if a setting takes what a VPC has, in a way that no release has accepted. No site has stored such
    /// an overlap, so none is tolerated.
    #[must_use]
    pub fn displaces_vpc(&self) -> bool {
        matches!(self.first.holder, Holder::Pool { .. } | Holder::Service { .. } | Holder::SiteVni { .. })
            && matches!(self.second.holder, Holder::Vpc { .. })
    }

    /// Returns true if the claim from whose side this is told is among these.
    #[must_use]
    pub fn begins_with_one_of(&self, claims: &Claims) -> bool {
        claims.on(self.first.resource).any(|claim| *claim == self.first)
    }

    /// Returns the part that both hold.
    fn shared(&self) -> Resource {
        match (self.first.prefix(), self.second.prefix()) {
            (Some(first), Some(second)) if first.contains(&second) => self.second.resource,
            _ => self.first.resource,
        }
    }

    /// Returns true if `other` is between the same kinds of holders, about nothing more.
    fn covers(&self, other: &Self) -> bool {
        let kinds = |overlap: &Self| [discriminant(&overlap.first.holder), discriminant(&overlap.second.holder)];
        match (self.shared(), other.shared()) {
            (Resource::Addresses(own), Resource::Addresses(part)) => own.contains(&part) && kinds(self) == kinds(other),
            _ => self == other,
        }
    }
}

impl fmt::Display for Overlap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Claim { resource, holder } = &self.first;
        let second = &self.second;
        match holder {
            Holder::Service { .. } => f.write_str("services: ")?,
            _ => write!(f, "{holder}: ")?,
        }
        match (holder, resource) {
            (Holder::Anycast { .. } | Holder::VrfAnycast { .. }, _) => {
                write!(f, "{resource} would let hosts announce {second}")
            }
            (Holder::Export { .. }, Resource::RouteTarget(target)) => {
                write!(f, "{} is the VNI of {}, which would import the routes of other VPCs", target.vni, second.holder)
            }
            (_, Resource::Addresses(prefix)) if is_single(*prefix) => write!(f, "{resource} is in {second}"),
            (_, Resource::Addresses(_)) => write!(f, "{resource} overlaps with {second}"),
            _ => write!(f, "{resource} is that of {}", second.holder),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_index_finds_what_a_comparison_of_all_pairs_finds() {
        let prefixes = "0.0.0.0/0 10.0.0.0/8 10.0.0.0/24 10.0.0.0/32 10.0.0.255/32 10.0.1.0/24 11.0.0.0/8 ::/0 a00::/8";
        let holders = [Holder::Wall, Holder::Management, Holder::Block { tenant: "acme".to_owned() }];
        let mut all = Vec::new();
        for prefix in prefixes.split(' ') {
            all.extend(holders.clone().map(|holder| Claim::new(prefix.parse::<IpNet>().unwrap(), holder)));
        }
        let mut table = Claims::default();
        let mut pairs = 0;
        for claim in all.iter().step_by(2).chain(all.iter().skip(1).step_by(2)) {
            let rivals = table.iter().filter(|held| claim.excludes(held)).count();
            assert_eq!(table.overlaps_with(std::slice::from_ref(claim)).len(), rivals, "{claim}");
            pairs += rivals;
            table.insert(claim.clone());
        }
        assert!(pairs > all.len());
        assert_eq!(table.overlaps().len(), pairs);
    }
}
