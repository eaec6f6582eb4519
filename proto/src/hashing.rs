//! `Eq` and `Hash` for messages that were released with them, and have since got a field for which prost derives neither.
//!
//! No such field holds a float. A hash leaves it out, which is allowed because equal messages still hash alike.

use std::hash::{Hash, Hasher};

use crate::{
    forge::DpuHoldings,
    site::{CreateVpcRequest, UpdateVpcRequest},
};

impl Eq for DpuHoldings {}

impl Hash for DpuHoldings {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.addresses, self.asn, &self.tenant, &self.vnis, &self.prefixes).hash(state);
        (&self.peer_vnis, &self.peer_prefixes, &self.unchanged_since, &self.public_addresses).hash(state);
    }
}

impl Eq for CreateVpcRequest {}

impl Hash for CreateVpcRequest {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.name, &self.tenant_organization_id, &self.prefixes, &self.virtualization).hash(state);
        (&self.routing_profile, self.no_source_check, &self.nameservers, &self.domain).hash(state);
    }
}

impl Eq for UpdateVpcRequest {}

impl Hash for UpdateVpcRequest {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.vpc, &self.nameservers, self.clear_nameservers, &self.domain, &self.add_prefixes).hash(state);
    }
}
