//! Public addresses, and the DPUs that route them or may still do so.

use std::net::Ipv4Addr;

use proto::{ConfigVersion, MachineId};
use serde::{Deserialize, Serialize};
use types::Timestamp;

use super::{
    declaration::{End, Repair, Stored, Times},
    host_record::HostRecord,
    typed_finding::TypedFinding,
};
use crate::ids::InstanceId;

/// An address that a tenant has taken from a pool which the site's border routes.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PublicAddress {
    /// The address is unique in the site.
    pub address: Ipv4Addr,
    /// This tenant owns it.
    pub tenant: String,
    /// The name is unique among the tenant's addresses.
    pub name: String,
    /// It is attached to this instance, whose release has not been requested.
    pub instance: Option<InstanceId>,
    /// The tenant took it at this time.
    pub created_at: Timestamp,
}

impl PublicAddress {
    /// An instance can have so many.
    pub const MAX_OF_INSTANCE: usize = 16;

    /// Returns an address that is not attached.
    #[must_use]
    pub fn new(address: Ipv4Addr, tenant: String, name: String, created_at: Timestamp) -> Self {
        Self { address, tenant, name, instance: None, created_at }
    }
}

/// A DPU has yet to confirm that it no longer routes a public address. Until then, no other tenant gets the address.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct FormerRoute {
    /// The site may have forgotten this DPU.
    pub dpu: MachineId,
    /// The tenant may have given this address back.
    pub address: Ipv4Addr,
    /// The DPU has routed it for this tenant. The name is empty once the tenant is deleted.
    pub tenant: String,
}

impl FormerRoute {
    /// Returns the record of a route that is to end.
    #[must_use]
    pub fn new(dpu: MachineId, address: Ipv4Addr, tenant: String) -> Self {
        Self { dpu, address, tenant }
    }
}

/// A copy of an instance's public addresses in its host's record. A poll reads it together with the instance's version,
/// so a DPU never gets former addresses under a new version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AttachedAddresses {
    /// The copy counts for no other instance of the host.
    pub instance: InstanceId,
    /// The addresses are sorted.
    pub addresses: Vec<Ipv4Addr>,
    /// The instance's network versions from this one to `version` differ only by public addresses.
    pub alike_since: ConfigVersion,
    /// The instance's network got this version with the last change of the addresses.
    pub version: ConfigVersion,
}

impl AttachedAddresses {
    /// The host's finding that stores the copy.
    pub const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::named("network.public_addresses"),
        Repair::Discard("the public addresses have to be attached again"),
        Times::None,
        End::Instance,
    );

    /// Returns the copy that counts for a host's instance.
    pub(crate) fn of(record: &HostRecord) -> Option<Self> {
        let instance = record.instance.as_ref()?;
        let attached = Self::FINDING.of(record)?.value;
        if attached.instance == instance.id { Some(attached) } else { None }
    }

    /// Returns a copy without addresses, for an instance whose network has this version.
    #[must_use]
    pub fn none(instance: InstanceId, version: ConfigVersion) -> Self {
        Self { instance, addresses: Vec::new(), alike_since: version, version }
    }
}
