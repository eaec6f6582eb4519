//! VPCs and security groups: a list of each, and a page for each one.

pub(super) mod group;
pub(super) mod groups;
pub(super) mod vpc;
pub(super) mod vpcs;
