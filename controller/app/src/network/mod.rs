//! Allocates addresses and numbers, and changes VPCs, segments and security groups. All of it works in the caller's
//! transaction, so that nothing stays allocated if a request fails. The pure half is [`fleet::network`].

mod addresses;
mod adopt;
mod allocate;
mod dpu_addresses;
mod pools;
mod security;
mod segments;
mod vpc;
mod vpc_error;
mod vpc_holders;

pub use addresses::AddressError;
pub use adopt::{AdoptError, adopt_settings};
pub(crate) use adopt::{adopted_digest, check_settings, conflicts_with_vpc, digest_of, note_adopted};
pub use allocate::allocate_interfaces;
pub(crate) use allocate::{Wanted, allocate_sparing};
pub use dpu_addresses::give_dpu_addresses;
pub use pools::PoolError;
pub use security::{
    SecurityGroupError, attach_security_group, check_security_group, delete_security_group, put_security_group,
};
pub use segments::{create_segment, delete_segment};
pub(crate) use vpc::{OPERATOR, free_prefix};
pub use vpc::{create_vpc, delete_vpc, peer_vpcs, set_source_check};
pub use vpc_error::VpcError;
