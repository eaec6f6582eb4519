//! Allocates addresses and numbers, and changes VPCs, segments and security groups. All of it works in the caller's
//! transaction, so that nothing stays allocated if a request fails. The pure half is [`fleet::network`].

mod addresses;
mod adopt;
mod allocate;
mod claims;
mod dpu_addresses;
mod holdings;
mod pools;
mod prefix_choice;
mod security;
mod segments;
mod site_image;
mod vpc;
mod vpc_error;
mod vpc_holders;

pub use addresses::AddressError;
pub use adopt::{AdoptError, adopt_settings, check_configured_claims, note_configured_claims};
pub(crate) use adopt::{adopted_digest, check_settings, conflicts_with_vpc, digest_of, note_adopted};
pub use allocate::allocate_interfaces;
pub(crate) use allocate::{Wanted, allocate_sparing};
pub(crate) use claims::{SiteClaims, claims_of_expected_hosts};
pub use dpu_addresses::give_dpu_addresses;
pub(crate) use holdings::{dpu_name, rivals_of_vpc};
pub use pools::PoolError;
pub(crate) use prefix_choice::{choose_prefix_with_room, count_free_addresses};
pub(crate) use security::rename_security_group;
pub use security::{
    SecurityGroupError, attach_security_group, check_security_group, delete_security_group, put_security_group,
};
pub(crate) use segments::{add_prefixes, renew_with_peers};
pub use segments::{create_segment, delete_segment};
pub(crate) use site_image::renew_for_site_image;
pub(crate) use vpc::{OPERATOR, check_free_of_records, free_prefix, number_prefixes, plan_vpc, set_dns};
pub use vpc::{create_vpc, delete_vpc, peer_vpcs, set_source_check};
pub use vpc_error::VpcError;
