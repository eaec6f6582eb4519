//! Tells which new servers of one run compete for the same hosts and addresses.

use serde_json::{Map, Value as Json};

use crate::object::Object;

/// These decide which hosts a server can get.
pub(super) const PLACED_BY: [&str; 4] = ["type", "placement_group", "placement_group_size", "same"];

/// What a new server asks of the site.
pub(super) struct Demand {
    placement: Map<String, Json>,
    vpc: Json,
}

impl Demand {
    pub(super) fn of(server: &Object) -> Self {
        Self { placement: server.body(&PLACED_BY), vpc: server.get("vpc").clone() }
    }

    /// Returns the attributes from which [`Self::of`] makes this again.
    pub(super) fn attributes(&self) -> Map<String, Json> {
        let mut attributes = self.placement.clone();
        attributes.insert("vpc".to_owned(), self.vpc.clone());
        attributes
    }

    pub(super) fn has_placement_of(&self, other: &Self) -> bool {
        self.placement == other.placement
    }

    /// A type can be left out only on a site that has one.
    pub(super) fn has_type_of(&self, other: &Self) -> bool {
        let types = self.placement.get("type").zip(other.placement.get("type"));
        types.is_none_or(|(own, others)| own == others)
    }

    /// A VPC can be left out only by a tenant that has one.
    pub(super) fn shares_vpc_with(&self, other: &Self) -> bool {
        self.vpc.is_null() || other.vpc.is_null() || self.vpc == other.vpc
    }

    /// Writes into the site's check of this server how many of `others` compete with it.
    pub(super) fn count_rivals<'a>(&self, others: impl Iterator<Item = &'a Self> + Clone, check: &mut Json) {
        let of_its_type = others.clone().filter(|other| other.has_type_of(self));
        let (beside, elsewhere): (Vec<_>, Vec<_>) = of_its_type.partition(|other| other.has_placement_of(self));
        check["others"] = beside.len().into();
        check["others_elsewhere"] = elsewhere.len().into();
        check["others_in_vpc"] = others.filter(|other| other.shares_vpc_with(self)).count().into();
    }
}
