//! A claim says who holds a prefix, an address, a VNI, a route target or a partition key. [`Claim::excludes`] is the one
//! place that decides which holders cannot share.

use std::{fmt, net::IpAddr};

use ipnet::IpNet;

use super::{prefixes::overlap, settings::RouteTarget};

/// Something that is to have one holder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Resource {
    /// A prefix, or a single address.
    Addresses(IpNet),
    /// The number of a segment or a VRF in VXLAN.
    Vni(u32),
    /// The label by which VRFs exchange routes.
    RouteTarget(RouteTarget),
    /// The key of an InfiniBand partition, without its membership bit.
    PartitionKey(u16),
}

/// Who holds a resource. An overlap is told from the side of the holder that comes first here.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Holder {
    /// Tenants' hosts may announce these addresses to the whole site.
    Anycast {
        /// The setting.
        field: String,
    },
    /// The same for a routing profile that leaks nothing to the underlay, so that only VRFs can learn the routes.
    VrfAnycast {
        /// The setting.
        field: String,
    },
    /// A server that a setting names by its address.
    Server {
        /// The setting.
        field: String,
        /// The port at which hosts need it, if they do.
        port: Option<u16>,
    },
    /// A service that is open to all tenants.
    Service {
        /// Its name in the site file.
        name: String,
    },
    /// The site gives these addresses to its hosts and DPUs.
    Pool {
        /// The setting.
        field: &'static str,
    },
    /// Tenants take their public addresses from here.
    PublicPool {
        /// Its name in the site file.
        name: String,
    },
    /// The site uses this VNI itself.
    SiteVni {
        /// The setting.
        field: &'static str,
    },
    /// VPCs export their routes to this target.
    Export {
        /// The setting.
        field: String,
    },
    /// VPCs import the routes of this target.
    Import {
        /// The setting.
        field: String,
    },
    /// The management DHCP gives these addresses to BMCs and DPUs.
    Management,
    /// The BMC of a host or DPU, which may still be expected.
    Bmc {
        /// The machine's name.
        machine: String,
    },
    /// The controller has closed these addresses to tenants, because machines of the site are among them.
    Wall,
    /// A tenant's VPCs get their prefixes from here.
    Block {
        /// The tenant's name.
        tenant: String,
    },
    /// A VPC.
    Vpc {
        /// Its name.
        name: String,
        /// Its tenant's name.
        tenant: String,
        /// It has a VRF of its own.
        is_routed: bool,
    },
    /// An InfiniBand partition.
    Partition {
        /// Its name.
        name: String,
    },
    /// A fenced or silent DPU may still run this, and no record of the site explains it.
    Dpu {
        /// Its name.
        name: String,
    },
    /// The InfiniBand fabric has this key, and no partition of the site explains it.
    Fabric,
}

/// A resource with its holder.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Claim {
    /// What is held.
    pub resource: Resource,
    /// Who holds it.
    pub holder: Holder,
}

impl Claim {
    /// Makes a claim on a resource, which can be given as a prefix or an address.
    pub fn new(resource: impl Into<Resource>, holder: Holder) -> Self {
        Self { resource: resource.into(), holder }
    }

    /// Returns the addresses, unless the claim is on a number.
    #[must_use]
    pub fn prefix(&self) -> Option<IpNet> {
        match self.resource {
            Resource::Addresses(prefix) => Some(prefix),
            _ => None,
        }
    }

    /// Returns true if the two claims cannot both be granted. Their order does not matter.
    #[must_use]
    pub fn excludes(&self, other: &Self) -> bool {
        let first = (&self.holder).min(&other.holder);
        let second = (&self.holder).max(&other.holder);
        let is_same_resource = match (self.resource, other.resource) {
            (Resource::Addresses(one), Resource::Addresses(other)) => overlap(&one, &other),
            // A VRF imports its own number by itself, with any AS number.
            (Resource::RouteTarget(one), Resource::RouteTarget(other)) if matches!(first, Holder::Export { .. }) => {
                one.vni == other.vni
            }
            (one, other) => one == other,
        };
        is_same_resource && !can_share(first, second)
    }

    /// Names this claim to somebody who has asked for a prefix that overlaps it.
    #[must_use]
    pub fn as_obstacle(&self) -> String {
        match &self.holder {
            Holder::Pool { field: "loopback_prefix" } => "the site's loopbacks".to_owned(),
            Holder::Pool { field: "admin.prefix" } => "the admin segment".to_owned(),
            Holder::Pool { field: "fnn.vrf_loopback_prefix" } => "the loopbacks within VPCs".to_owned(),
            Holder::Service { .. } => "a service of the site".to_owned(),
            Holder::Anycast { .. } | Holder::VrfAnycast { .. } => {
                format!("{self}, which any tenant's host may announce")
            }
            Holder::Bmc { .. } => self.holder.to_string(),
            Holder::Vpc { .. } => format!("prefix {self}"),
            _ => self.to_string(),
        }
    }
}

/// Lists the holders that can share a resource, each pair in the order of [`Holder`]. All others exclude each other.
fn can_share(first: &Holder, second: &Holder) -> bool {
    use Holder::{
        Anycast, Block, Bmc, Dpu, Export, Fabric, Import, Management, Pool, PublicPool, Server, Service, Vpc,
        VrfAnycast, Wall,
    };
    match (first, second) {
        (Anycast { .. }, Anycast { .. } | VrfAnycast { .. }) => true,
        // These holders use no route of a tenant's VRF.
        (VrfAnycast { .. }, Pool { .. } | VrfAnycast { .. } | Block { .. } | Vpc { is_routed: false, .. }) => true,
        // One machine can have several roles, and can be on the management network.
        (
            Server { .. } | Service { .. } | Management | Bmc { .. } | Wall,
            Server { .. } | Service { .. } | Management | Bmc { .. } | Wall,
        ) => true,
        (Pool { .. } | PublicPool { .. }, Wall) => true,
        (PublicPool { .. }, Dpu { .. }) => false,
        (Export { .. } | Import { .. }, Export { .. } | Import { .. }) => true,
        (Block { tenant }, Vpc { tenant: of_vpc, .. }) => tenant == of_vpc,
        // After a restore, an operator enters the lost pools and blocks again while DPUs still run them.
        (other, Dpu { .. }) => {
            !matches!(other, Anycast { .. } | Vpc { .. } | Server { .. } | Service { .. } | Management | Bmc { .. })
        }
        (Fabric, Fabric) => true,
        _ => false,
    }
}

impl Resource {
    /// Returns the word for this kind of resource in the API.
    #[must_use]
    pub fn kind(self) -> &'static str {
        match self {
            Self::Addresses(prefix) if is_single(prefix) => "address",
            Self::Addresses(_) => "prefix",
            Self::Vni(_) => "vni",
            Self::RouteTarget(_) => "route_target",
            Self::PartitionKey(_) => "partition_key",
        }
    }
}

/// Returns true if a prefix has only one address.
pub(super) fn is_single(prefix: IpNet) -> bool {
    prefix.prefix_len() == prefix.max_prefix_len()
}

impl From<IpNet> for Resource {
    fn from(prefix: IpNet) -> Self {
        Self::Addresses(prefix)
    }
}

impl From<IpAddr> for Resource {
    fn from(address: IpAddr) -> Self {
        Self::Addresses(address.to_canonical().into())
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Addresses(prefix) if is_single(*prefix) => write!(f, "{}", prefix.addr()),
            Self::Addresses(prefix) => write!(f, "{prefix}"),
            Self::Vni(vni) => write!(f, "{vni}"),
            Self::RouteTarget(target) => write!(f, "{target}"),
            Self::PartitionKey(key) => write!(f, "{key:#06x}"),
        }
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Anycast { field }
            | Self::VrfAnycast { field }
            | Self::Server { field, .. }
            | Self::Export { field }
            | Self::Import { field } => f.write_str(field),
            Self::Pool { field } | Self::SiteVni { field } => f.write_str(field),
            Self::Service { name } => write!(f, "service `{name}`"),
            Self::PublicPool { name } => write!(f, "public_pools.{name}"),
            Self::Management => f.write_str("management_dhcp.subnets"),
            Self::Bmc { machine } => write!(f, "the BMC of {machine}"),
            Self::Wall => f.write_str("the wall round the site's machines"),
            Self::Block { tenant } => write!(f, "a block of tenant `{tenant}`"),
            Self::Vpc { name, .. } => write!(f, "VPC `{name}`"),
            Self::Partition { name } => write!(f, "partition `{name}`"),
            Self::Dpu { name } => write!(f, "a network that DPU {name} may still run"),
            Self::Fabric => f.write_str("the InfiniBand fabric"),
        }
    }
}

impl fmt::Display for Claim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let resource = self.resource;
        match &self.holder {
            Holder::Pool { field } => write!(f, "{field} {resource}"),
            Holder::Management => write!(f, "the management network {resource}"),
            Holder::Block { tenant } => write!(f, "the block {resource} of tenant `{tenant}`"),
            holder => write!(f, "{resource} of {holder}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_machine_of_the_site_gets_an_address_in_a_lost_tenants_network() {
        let lost = Claim::new("10.23.0.0/24".parse::<IpNet>().unwrap(), Holder::Dpu { name: "dpu".into() });
        let inside = |holder| Claim::new("10.23.0.2".parse::<IpAddr>().unwrap(), holder);
        assert!(inside(Holder::Server { field: "nameservers".into(), port: None }).excludes(&lost));
        for url in ["https://10.23.0.2", "10.23.0.2", "10.23.0.2:8443"] {
            assert!(Claim::of_bmc("host-1", url).unwrap().excludes(&lost), "{url}");
        }
        assert!(!inside(Holder::Block { tenant: "acme".into() }).excludes(&lost));
    }
}
