//! Networks, as pure functions of the records: which interfaces a request may have, each DPU's desired configuration,
//! whether the DPUs run it, and who may reach whom.

mod acceptance;
mod admission;
mod boot_access;
mod changed_settings;
mod changed_ways;
mod claim;
mod claims;
mod comparison;
mod convergence;
mod desired;
mod exposure;
mod extension_services;
mod holders;
mod intercept;
mod link;
mod narrowing;
mod older_agents;
mod outside;
mod pool_use;
mod port_group;
mod prefixes;
mod public_addresses;
mod public_pools;
mod reach;
mod safeguards;
mod samples;
mod security_rules;
mod settings;
mod site_servers;
mod size;
mod unworkable;
mod vpc_dns;
mod walls;

pub use acceptance::changes_by_accepting;
pub use admission::{
    DesiredInterface, InterfaceFault, desired_interfaces, missing_functions, requested_addresses, requested_prefixes,
    shared_vnis,
};
pub use boot_access::{boot_rules, relay_boots};
pub use changed_settings::{changed_settings, listed_settings};
pub use changed_ways::changed_ways;
pub use claim::{Claim, Holder, Resource};
pub use claims::{Claims, Overlap};
pub use comparison::ChangedWays;
pub use convergence::{
    NetworkVersions, Unconfirmed, is_being_handed_over, runs_instance, runs_instance_network, runs_its_part,
    settles_for_tenant, unconfirmed_network, unconverged,
};
pub use desired::{DesiredInput, desired_config, tenant_fqdn};
pub use exposure::{Exposure, Remedy, walls_for};
pub use extension_services::{DesiredService, desired_services};
pub use holders::bmc_claims;
pub use intercept::TrafficIntercept;
pub use link::{Attachment, changing_links, generated_links, host_sides};
pub use narrowing::widening;
pub use older_agents::close_walls_by_overrides;
pub use outside::changed_ways_outside;
pub use pool_use::{PoolUse, capacities, pool_uses};
pub use port_group::{RELEASED_GROUP, admits_site_image, is_released_group, rule_from_wire};
pub use prefixes::{Usable, after, gateway_of, is_host_address, overlap};
pub use public_addresses::{
    PublicObstacle, awaits_only_public_addresses, public_addresses, public_dpu, public_port, route_public_addresses,
};
pub use public_pools::PublicPools;
pub use reach::{BGP, Destination, HostPort, Layer, Verdict, blocked_server, reach, reach_back, reach_from_outside};
pub use safeguards::Safeguards;
pub use security_rules::{parse_rule, parse_rules};
pub use settings::{AdminSegment, EXPOSED, Isolation, RouteTarget, RoutedVpcs, RoutingProfile, SiteNetwork};
pub use site_servers::{NoControllerAddress, SiteServers};
pub use size::{Excess, NetworkSizes};
pub use vpc_dns::{add_vpc_dns, dns_vpc, parse_domain, parse_nameservers};
pub use walls::address_in;
