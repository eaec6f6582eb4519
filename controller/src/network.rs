//! Networks, for users of this crate. They are defined in the crates `fleet` and `app`.

pub use app::network::{
    AddressError, AdoptError, PoolError, SecurityGroupError, VpcError, adopt_settings, allocate_interfaces,
    attach_security_group, check_security_group, create_vpc, delete_security_group, delete_vpc, give_dpu_addresses,
    peer_vpcs, put_security_group, set_source_check,
};
pub use fleet::network::{
    AdminSegment, DesiredInput, DesiredInterface, Destination, HostPort, InterfaceFault, Isolation, Layer, RouteTarget,
    RoutedVpcs, RoutingProfile, SiteNetwork, TrafficIntercept, Verdict, desired_config, desired_interfaces, reach,
    reach_back, requested_prefixes,
};
