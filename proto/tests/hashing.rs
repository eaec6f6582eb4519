//! Messages that were released with `Eq` and `Hash` can still be kept in sets.

use std::{collections::HashSet, hash::Hash};

use proto::{
    forge::{DpuFilters, DpuHoldings},
    site::{CreateVpcRequest, UpdateVpcRequest},
};

fn size_of_set_with_two_defaults<T: Default + Eq + Hash>(message: T) -> usize {
    HashSet::from([T::default(), T::default(), message]).len()
}

#[test]
fn a_set_tells_messages_apart_by_the_field_that_their_hash_leaves_out() {
    let labels = || [("team".to_owned(), "blue".to_owned())].into();
    let holdings = DpuHoldings { filters: Some(DpuFilters::default()), ..Default::default() };
    assert_eq!(size_of_set_with_two_defaults(holdings), 2);
    assert_eq!(size_of_set_with_two_defaults(CreateVpcRequest { labels: labels(), ..Default::default() }), 2);
    assert_eq!(size_of_set_with_two_defaults(UpdateVpcRequest { labels: labels(), ..Default::default() }), 2);
}
