//! Networks: allocates addresses and numbers, manages VPCs, and computes each DPU's desired configuration.
//!
//! [`desired`] is pure: rows in, the agent's configuration out. So is [`reach()`], which says who may reach whom. The rest allocates in the caller's transaction, so that
//! nothing stays allocated if the request fails.

mod addresses;
mod admission;
mod adopt;
mod allocate;
mod convergence;
mod desired;
mod dpu_addresses;
mod extension_services;
mod intercept;
mod link;
mod older_agents;
mod pool_use;
mod pools;
mod reach;
mod security;
mod security_rules;
mod segments;
mod settings;
mod vpc;
mod vpc_holders;
mod walls;

pub use addresses::AddressError;
pub use addresses::{is_host_address, overlap};
pub use admission::{DesiredInterface, InterfaceFault, desired_interfaces, requested_prefixes};
pub use adopt::{AdoptError, adopt_settings};
pub use allocate::allocate_interfaces;
pub use convergence::{
    NetworkVersions, Unconfirmed, first_unconverged, runs_instance, runs_instance_network, runs_its_part,
    unconfirmed_network, unconverged,
};
pub use desired::{DesiredInput, desired_config};
pub use dpu_addresses::give_dpu_addresses;
pub use extension_services::{DesiredService, desired_services};
pub use intercept::TrafficIntercept;
pub use link::{changing_links, host_sides};
pub use older_agents::close_walls_by_overrides;
pub use pool_use::{PoolUse, capacities, pool_uses};
pub use pools::PoolError;
pub use reach::{Destination, HostPort, Layer, Verdict, reach, reach_back};
pub use security::{
    SecurityGroupError, attach_security_group, check_security_group, delete_security_group, put_security_group,
};
pub use security_rules::{parse_rule, parse_rules};
pub use segments::{create_segment, delete_segment};
pub use settings::EXPOSED;
pub use settings::{AdminSegment, Isolation, RouteTarget, RoutedVpcs, RoutingProfile, SiteNetwork};
pub use vpc::OPERATOR;
pub use vpc::{VpcError, create_vpc, delete_vpc, peer_vpcs, set_source_check};
