//! Sets of packets as boxes in the space of headers.

use std::ops::RangeInclusive;

use traffic::{Match, Packet, Ports, Protocol, address_at, bounds};

pub(super) const SOURCE: usize = 0;
pub(super) const DESTINATION: usize = 1;
pub(super) const PROTOCOL: usize = 2;
pub(super) const SOURCE_PORT: usize = 3;
pub(super) const DESTINATION_PORT: usize = 4;

/// The packets of one family whose fields are each between a first and a last value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Region([(u128, u128); 5]);

/// The search has used up its steps.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct TooComplex;

impl From<Match> for Region {
    fn from(packets: Match) -> Self {
        let ports =
            |ports: Ports| ports.range().map_or((0, u16::MAX.into()), |(first, last)| (first.into(), last.into()));
        Self([
            bounds(packets.source).into_inner(),
            bounds(packets.destination).into_inner(),
            packets.protocol.map_or((0, u8::MAX.into()), |Protocol(number)| (number.into(), number.into())),
            ports(packets.source_ports),
            ports(packets.destination_ports),
        ])
    }
}

impl Region {
    pub(super) fn range(&self, field: usize) -> RangeInclusive<u128> {
        self.0[field].0..=self.0[field].1
    }

    /// Those of its packets whose field is in a range, if there are any.
    pub(super) fn within(mut self, field: usize, range: RangeInclusive<u128>) -> Option<Self> {
        let (first, last) = &mut self.0[field];
        (*first, *last) = ((*first).max(*range.start()), (*last).min(*range.end()));
        (first <= last).then_some(self)
    }

    pub(super) fn intersection(self, other: &Self) -> Option<Self> {
        (0..5).try_fold(self, |both, field| both.within(field, other.range(field)))
    }

    /// Whether it differs from `other` in one field at most.
    pub(super) fn equals_but_for(&self, field: usize, other: &Self) -> bool {
        (0..5).all(|each| each == field || self.0[each] == other.0[each])
    }

    /// A part of it that none of `covers` has, if there is one. Each comparison takes one of `steps`.
    pub(super) fn uncovered(self, covers: &[Self], steps: &mut u32) -> Result<Option<Self>, TooComplex> {
        let mut open = vec![(self, covers)];
        while let Some((mut part, mut covers)) = open.pop() {
            let covered = loop {
                let Some((cover, rest)) = covers.split_first() else { return Ok(Some(part)) };
                *steps = steps.checked_sub(1).ok_or(TooComplex)?;
                covers = rest;
                if let Some(both) = part.intersection(cover) {
                    break both;
                }
            };
            // What is left of the part lies before or after the covered box in one field, and within it in those before.
            for (field, (first, last)) in covered.0.into_iter().enumerate() {
                let before = first.checked_sub(1).and_then(|end| part.within(field, 0..=end));
                let after = last.checked_add(1).and_then(|start| part.within(field, start..=u128::MAX));
                open.extend(before.into_iter().chain(after).map(|rest| (rest, covers)));
                part.0[field] = (first, last);
            }
        }
        Ok(None)
    }

    /// One of its packets, as ordinary as possible: from `host`, to the first address after a network's own.
    pub(super) fn example(&self, ipv6: bool, host: Option<u128>) -> Packet {
        let pick = |field: usize, wanted: Option<u128>| {
            let (first, last) = self.0[field];
            wanted.filter(|wanted| (first..=last).contains(wanted)).unwrap_or(first.saturating_add(1).min(last))
        };
        let port = |field, wanted| u16::try_from(pick(field, Some(wanted))).unwrap_or_default();
        Packet {
            source: address_at(pick(SOURCE, host), ipv6),
            destination: address_at(pick(DESTINATION, None), ipv6),
            protocol: Protocol(u8::try_from(pick(PROTOCOL, Some(Protocol::TCP.0.into()))).unwrap_or_default()),
            source_port: port(SOURCE_PORT, 49152),
            destination_port: port(DESTINATION_PORT, 22),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn region() -> impl Strategy<Value = Region> {
        let range = || (0..3_u128, 0..3_u128).prop_map(|(one, other)| (one.min(other), one.max(other)));
        [range(), range(), range(), range(), range()].prop_map(Region)
    }

    fn points(region: Region) -> impl Iterator<Item = Region> {
        let point = |number: u128| Region([1, 3, 9, 27, 81].map(|step| (number / step % 3, number / step % 3)));
        (0..243).map(point).filter(move |point| point.intersection(&region).is_some())
    }

    proptest! {
        #[test]
        fn a_hole_is_found_just_if_there_is_one(all in region(), covers in prop::collection::vec(region(), 0..40)) {
            let is_free = |point: Region| covers.iter().all(|cover| point.intersection(cover).is_none());
            match all.uncovered(&covers, &mut { u32::MAX }).unwrap() {
                Some(hole) => prop_assert!(hole.intersection(&all) == Some(hole) && points(hole).all(is_free)),
                None => prop_assert!(!points(all).any(is_free)),
            }
        }
    }

    #[test]
    fn the_search_ends_with_its_steps() {
        let all = Region([(0, 9); 5]);
        let covers: Vec<_> = (0..10).filter_map(|value| all.within(SOURCE, value..=value)).collect();
        assert_eq!((all.uncovered(&covers, &mut 10), all.uncovered(&covers, &mut 9)), (Ok(None), Err(TooComplex)));
    }
}
