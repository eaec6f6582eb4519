//! Traffic interception: a gateway on each DPU, with a tunnel endpoint of its own.

use std::net::IpAddr;

use ipnet::IpNet;
use proto::forge;
use serde::{Deserialize, Serialize};

/// The site's settings for it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrafficIntercept {
    /// Prefix of the gateways' tunnel endpoints, one for each DPU.
    pub vteps: IpNet,
    /// Network between HBN and the gateway, the same within each DPU.
    pub bridge_prefix: IpNet,
    /// Bridge of the host's physical function.
    pub host_bridge: String,
    /// The gateway's port on that bridge.
    pub host_bridge_port: String,
    /// Bridge of the virtual functions.
    pub vf_bridge: String,
    /// The gateway's port on that bridge.
    pub vf_bridge_port: String,
    /// HBN's port on the bridge of the virtual functions.
    pub vf_bridge_sf: String,
    /// Prefixes that gateways may announce.
    pub public_prefixes: Vec<IpNet>,
}

impl TrafficIntercept {
    /// The configuration of the DPU with this tunnel endpoint.
    pub(crate) fn on_the_wire(&self, vtep: IpAddr) -> forge::TrafficInterceptConfig {
        forge::TrafficInterceptConfig {
            additional_overlay_vtep_ip: Some(vtep.to_string()),
            bridging: Some(forge::TrafficInterceptBridging {
                internal_bridge_routing_prefix: self.bridge_prefix.to_string(),
                host_intercept_bridge_name: self.host_bridge.clone(),
                host_intercept_bridge_port: self.host_bridge_port.clone(),
                vf_intercept_bridge_name: self.vf_bridge.clone(),
                vf_intercept_bridge_port: self.vf_bridge_port.clone(),
                vf_intercept_bridge_sf: self.vf_bridge_sf.clone(),
            }),
            public_prefixes: self.public_prefixes.iter().map(ToString::to_string).collect(),
            secondary_vtep_aggregate_prefixes: vec![self.vteps.to_string()],
        }
    }
}
