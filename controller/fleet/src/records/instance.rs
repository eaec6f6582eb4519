//! An instance: a tenant's use of one host, with its interfaces.

use std::net::IpAddr;

use ipnet::IpNet;
use proto::{ConfigVersion, MachineId, forge};
use serde::{Deserialize, Serialize};
use types::Timestamp;

use super::{dpu::Dpu, extension_service::InstanceServices};
use crate::ids::{InstanceId, VpcId, VpcPrefixId};

/// A tenant's use of one host.
#[derive(Debug, Clone, PartialEq)]
pub struct Instance {
    /// Id.
    pub id: InstanceId,
    /// Has no other instance meanwhile.
    pub host: MachineId,
    /// Tenant organization.
    pub tenant: String,
    /// The type that its host had when it was allocated.
    pub instance_type_id: Option<String>,
    /// As the tenant requested it.
    pub config: forge::InstanceConfig,
    /// Name, description, labels.
    pub metadata: forge::Metadata,
    /// Increases with every change of `config` or `metadata`.
    pub config_version: ConfigVersion,
    /// Increases with every change of `interfaces`; acknowledged by the DPUs that have one.
    pub desired_instance_version: ConfigVersion,
    /// Desired interfaces.
    pub interfaces: Vec<InstanceInterface>,
    /// Live network update in progress.
    pub network_update: Option<NetworkUpdate>,
    /// Its extension services, if it has ever had any.
    pub services: Option<Box<InstanceServices>>,
    /// When it was created.
    pub created_at: Timestamp,
    /// When the tenant released it.
    pub deletion_requested_at: Option<Timestamp>,
    /// When its operating system last reported.
    pub phone_home_at: Option<Timestamp>,
}

/// One interface of an instance on one DPU, with the address it was given.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceInterface {
    /// Position of the DPU within the host.
    pub dpu_position: u32,
    /// Port of the DPU.
    pub function: PortFunction,
    /// VPC it is in.
    pub vpc: VpcId,
    /// Prefix its address is from.
    pub prefix: VpcPrefixId,
    /// Its address. On a routed interface, it is one of the two addresses of the link to the DPU.
    pub address: IpAddr,
    /// Its IPv6 address, if it has one of each family.
    #[serde(default)]
    pub ipv6: Option<IpAddr>,
    /// The DPU's loopback in the VPC's routing table, for a routed interface.
    #[serde(default)]
    pub vrf_loopback: Option<IpAddr>,
    /// Whether it is in a segment that was added to its VPC.
    #[serde(default)]
    pub in_added_segment: bool,
    /// VLAN id of its segment on this DPU. `None` for an interface from schema 5, which has that of its prefix.
    #[serde(default)]
    pub vlan: Option<u16>,
    /// Prefixes that the host may announce on a routed interface; `None` means all of its VPC's.
    #[serde(default)]
    pub anycast_prefixes: Option<Vec<IpNet>>,
    /// Id that the DPU echoes in its reports.
    pub internal_uuid: uuid::Uuid,
    /// Device name in the tenant's config, if that named one.
    pub device: Option<String>,
    /// Device number in the tenant's config.
    pub device_instance: u32,
}

impl InstanceInterface {
    /// The host's addresses, IPv4 first.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        [self.address].into_iter().chain(self.ipv6)
    }

    /// Whether the interface needs the address.
    #[must_use]
    pub fn uses(&self, address: IpAddr) -> bool {
        self.address == address || self.ipv6 == Some(address) || self.vrf_loopback == Some(address)
    }
}

/// Port of a DPU that an instance uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PortFunction {
    /// The physical function.
    Physical,
    /// A virtual function by number.
    Virtual(u32),
}

impl PortFunction {
    /// Its number, if it is a virtual one.
    #[must_use]
    pub fn virtual_function(self) -> Option<u32> {
        match self {
            Self::Physical => None,
            Self::Virtual(id) => Some(id),
        }
    }
}

/// A live change of an instance's network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NetworkUpdate {
    /// Whether DPUs are told the new interfaces yet.
    pub stage: UpdateStage,
    /// While requested, the new interfaces; once promoted, the former ones, and then those of updates that it replaced.
    pub interfaces: Vec<InstanceInterface>,
    /// When it was requested.
    pub requested_at: Timestamp,
}

/// Stage of a live network update.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UpdateStage {
    /// Requested; its addresses are reserved in addition to the current ones.
    Requested,
    /// The new interfaces are the desired ones; the former addresses are still reserved.
    Promoted,
}

impl Instance {
    /// For audit events: its id, and its name in brackets if it has one.
    #[must_use]
    pub fn id_and_name(&self) -> String {
        match self.metadata.name.as_str() {
            "" => self.id.to_string(),
            name => format!("{} ({:.64})", self.id, types::one_line(name)),
        }
    }

    /// An instance that was created as a server has this label, with the name in that request.
    pub const SERVER_LABEL: &str = "rackgate/order";

    /// A server in a placement group has this label, with the group's name.
    pub const PLACEMENT_GROUP_LABEL: &str = "rackgate/placement-group";

    /// Returns true if it was created as a server, which its tenant finds by name.
    pub(crate) fn is_server(&self) -> bool {
        self.metadata.labels.iter().any(|label| label.key == Self::SERVER_LABEL)
    }

    /// Name of the security group in its own config.
    pub fn own_group(&self) -> Option<&str> {
        self.config.network_security_group_id.as_deref().filter(|name| !name.is_empty())
    }

    /// Version of its extension services. NICo's agent ignores an instance without one, even if it has no services.
    pub fn extension_service_version(&self) -> ConfigVersion {
        self.services.as_ref().map_or_else(|| ConfigVersion::first(self.created_at.micros()), |all| all.version)
    }

    /// Positions of the DPUs that must report the instance's network.
    #[must_use]
    pub fn required_dpus(&self) -> Vec<u32> {
        let mut places: Vec<u32> = self.interfaces.iter().map(|interface| interface.dpu_position).collect();
        places.sort_unstable();
        places.dedup();
        places
    }

    /// Its interfaces, and the former or new ones of a network update.
    pub fn all_interfaces(&self) -> impl Iterator<Item = &InstanceInterface> {
        self.interfaces.iter().chain(self.network_update.iter().flat_map(|update| &update.interfaces))
    }

    /// All interfaces that it has addresses for, the oldest first.
    #[must_use]
    pub fn interfaces_by_age(&self) -> Vec<InstanceInterface> {
        match &self.network_update {
            Some(update) if update.stage == UpdateStage::Promoted => {
                [update.interfaces.as_slice(), &self.interfaces].concat()
            }
            _ => self.all_interfaces().cloned().collect(),
        }
    }

    /// The interfaces that it has once its network update is done.
    #[must_use]
    pub fn target_interfaces(&self) -> &[InstanceInterface] {
        let update = self.network_update.as_ref().filter(|update| update.stage == UpdateStage::Requested);
        update.map_or(&self.interfaces, |update| &update.interfaces)
    }

    /// Abandons its network update: `interfaces` become the desired ones at once. A DPU may run any of the others, so
    /// all of them keep their addresses until every DPU has acknowledged. The caller assigns the new versions.
    pub fn replace_update(&mut self, interfaces: Vec<InstanceInterface>, now: Timestamp) {
        let mut former: Vec<InstanceInterface> = Vec::new();
        for interface in self.interfaces_by_age() {
            if !former.contains(&interface) {
                former.push(interface);
            }
        }
        self.interfaces = interfaces;
        self.network_update =
            Some(NetworkUpdate { stage: UpdateStage::Promoted, interfaces: former, requested_at: now });
    }

    /// Positions without a DPU, among those that a current, former or new interface needs and that of the primary DPU,
    /// from which the host boots. Nothing can acknowledge for them. An instance on a host without DPUs has no interfaces
    /// and needs none.
    #[must_use]
    pub fn missing_dpus(&self, dpus: &[Dpu]) -> Vec<u32> {
        let mut places: Vec<u32> = self.all_interfaces().map(|interface| interface.dpu_position).collect();
        if !places.is_empty() {
            places.push(0);
        }
        places.retain(|place| dpus.iter().all(|dpu| dpu.position != *place));
        places.sort_unstable();
        places.dedup();
        places
    }
}
