//! Networks: allocates addresses and numbers, manages VPCs, and computes each DPU's desired configuration.
//!
//! [`desired`] is pure: rows in, the agent's configuration out. So is [`reach()`], which says who may reach whom. The rest allocates in the caller's transaction, so that
//! nothing stays allocated if the request fails.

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
pub use allocate::allocate_interfaces;
pub use dpu_addresses::give_dpu_addresses;
pub use fleet::network::{
    AdminSegment, DesiredInput, DesiredInterface, DesiredService, Destination, EXPOSED, HostPort, InterfaceFault,
    Isolation, Layer, NetworkVersions, PoolUse, RouteTarget, RoutedVpcs, RoutingProfile, SiteNetwork, TrafficIntercept,
    Unconfirmed, Verdict, capacities, changing_links, close_walls_by_overrides, desired_config, desired_interfaces,
    desired_services, first_unconverged, host_sides, is_host_address, overlap, parse_rule, parse_rules, pool_uses,
    reach, reach_back, requested_prefixes, runs_instance, runs_instance_network, runs_its_part, unconfirmed_network,
    unconverged,
};
pub use pools::PoolError;
pub use security::{
    SecurityGroupError, attach_security_group, check_security_group, delete_security_group, put_security_group,
};
pub use segments::{create_segment, delete_segment};
pub use vpc::{OPERATOR, create_vpc, delete_vpc, peer_vpcs, set_source_check};
pub use vpc_error::VpcError;
