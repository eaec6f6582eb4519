//! Instances, their interfaces, and live network updates.

use std::net::IpAddr;

use ipnet::IpNet;
use proto::{ConfigVersion, MachineId, forge};
use serde::{Deserialize, Serialize};

use super::{
    Dpu, Finding, InstanceServices, Parts, Result, StoreError, Tx,
    batch::BatchStatement,
    error::failed,
    row::{Row, micros, to_json},
};
use crate::{InstanceId, Timestamp, VpcId, VpcPrefixId};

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
    /// VLAN id of its segment on this DPU. `None` for an interface of an earlier release, which has that of its prefix.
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
    /// While requested, the new interfaces; once promoted, the former ones.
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
    /// Name of the security group in its own config.
    pub fn own_group(&self) -> Option<&str> {
        self.config.network_security_group_id.as_deref().filter(|name| !name.is_empty())
    }

    /// Version of its extension services. NICo's agent ignores an instance without one, even if it has no services.
    pub fn extension_service_version(&self) -> ConfigVersion {
        self.services.as_ref().map_or_else(|| ConfigVersion::first(self.created_at.micros()), |all| all.version)
    }

    fn stored_services(&self) -> Result<Option<String>> {
        self.services.as_ref().map(|services| to_json("extension_services", services)).transpose()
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

/// SQLite needs the `WHERE` to tell `ON CONFLICT` from a join.
static ADD: BatchStatement = BatchStatement {
    text: "INSERT INTO instances (host_id, id, tenant, instance_type_id, config, metadata, config_version, \
           network_version, interfaces, extension_services, created_at) \
           SELECT * FROM $rows WHERE TRUE ON CONFLICT DO NOTHING",
    doing: "adding an instance",
    refusal: Some(|host| StoreError::taken("the instance's id, or its host", host)),
};

impl Tx {
    /// Adds an instance. Its addresses were claimed in the same transaction.
    ///
    /// # Errors
    /// [`StoreError::Taken`] if the host has one already or the id is in use.
    pub async fn add_instance(&mut self, instance: &Instance) -> Result<()> {
        let row = ADD
            .row(&instance.host)
            .text(instance.id)
            .text(&instance.tenant)
            .text_if_any(instance.instance_type_id.as_ref())
            .text(to_json("config", &instance.config)?)
            .text(to_json("metadata", &instance.metadata)?)
            .text(instance.config_version)
            .text(instance.desired_instance_version)
            .text(to_json("interfaces", &instance.interfaces)?)
            .text_if_any(instance.stored_services()?)
            .int(micros(instance.created_at));
        self.changing_only(&instance.host, Parts::INSTANCE).write(row).await
    }

    /// An instance by id.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn instance(&mut self, id: InstanceId) -> Result<Option<Instance>> {
        let row = sqlx::query("SELECT * FROM instances WHERE id = $1")
            .bind(id.to_string())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading an instance"))?;
        row.as_ref().map(|row| read_instance(&Row(row))).transpose()
    }

    /// The instance on a host.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn instance_on(&mut self, host: &MachineId) -> Result<Option<Instance>> {
        let row = sqlx::query("SELECT * FROM instances WHERE host_id = $1")
            .bind(host.as_str())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a host's instance"))?;
        row.as_ref().map(|row| read_instance(&Row(row))).transpose()
    }

    /// All instances, oldest first.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn instances(&mut self) -> Result<Vec<Instance>> {
        let rows = sqlx::query("SELECT * FROM instances ORDER BY created_at, id")
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("listing instances"))?;
        rows.iter().map(|row| read_instance(&Row(row))).collect()
    }

    /// Stores a changed instance: config, metadata, versions, interfaces, network update, deletion and phone-home time.
    ///
    /// # Errors
    /// [`StoreError::Conflict`] if the stored versions are no longer the two that were read.
    pub async fn store_instance(
        &mut self,
        instance: &Instance,
        read_config_version: ConfigVersion,
        read_instance_version: ConfigVersion,
    ) -> Result<()> {
        let update = instance.network_update.as_ref().map(|update| to_json("network_update", update)).transpose()?;
        let done = sqlx::query(
            "UPDATE instances SET config = $1, metadata = $2, config_version = $3, network_version = $4, \
             interfaces = $5, network_update = $6, deletion_requested_at = $7, phone_home_at = $8, \
             extension_services = $9 WHERE id = $10 AND config_version = $11 AND network_version = $12",
        )
        .bind(to_json("config", &instance.config)?)
        .bind(to_json("metadata", &instance.metadata)?)
        .bind(instance.config_version.to_string())
        .bind(instance.desired_instance_version.to_string())
        .bind(to_json("interfaces", &instance.interfaces)?)
        .bind(update)
        .bind(instance.deletion_requested_at.map(micros))
        .bind(instance.phone_home_at.map(micros))
        .bind(instance.stored_services()?)
        .bind(instance.id.to_string())
        .bind(read_config_version.to_string())
        .bind(read_instance_version.to_string())
        .execute(self.changing_only(&instance.host, Parts::INSTANCE))
        .await
        .map_err(failed("storing an instance"))?;
        if done.rows_affected() == 0 { Err(StoreError::conflict("instance", instance.id)) } else { Ok(()) }
    }

    /// Makes a requested live network update the desired network, with the next instance network version. The former
    /// addresses stay reserved.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if the instance has no requested update.
    pub async fn promote_network_update(&mut self, id: InstanceId, now: Timestamp) -> Result<ConfigVersion> {
        let mut instance = self.instance(id).await?.ok_or_else(|| StoreError::missing("instance", id))?;
        let read = instance.desired_instance_version;
        match &mut instance.network_update {
            Some(update) if update.stage == UpdateStage::Requested => {
                std::mem::swap(&mut update.interfaces, &mut instance.interfaces);
                update.stage = UpdateStage::Promoted;
            }
            _ => return Err(StoreError::missing("requested network update of instance", id)),
        }
        instance.desired_instance_version = read.next(now.micros());
        self.store_instance(&instance, instance.config_version, read).await?;
        Ok(instance.desired_instance_version)
    }

    /// Ends a promoted live network update: releases every address of the instance that its current interfaces do not
    /// use. Call it only when every DPU of the host has acknowledged.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if the instance has no promoted update.
    pub async fn release_after_network_update(&mut self, id: InstanceId) -> Result<Vec<IpAddr>> {
        let mut instance = self.instance(id).await?.ok_or_else(|| StoreError::missing("instance", id))?;
        if instance.network_update.as_ref().is_none_or(|update| update.stage != UpdateStage::Promoted) {
            return Err(StoreError::missing("promoted network update of instance", id));
        }
        instance.network_update = None;
        let owner = id.to_string();
        let mut released = Vec::new();
        for held in self.addresses_of(&owner).await? {
            let in_use = instance.interfaces.iter().any(|interface| interface.uses(held.address));
            if !in_use && held.forgotten_at.is_none() {
                self.release_address(held.address, &owner).await?;
                released.push(held.address);
            }
        }
        self.store_instance(&instance, instance.config_version, instance.desired_instance_version).await?;
        Ok(released)
    }

    /// Removes an instance and releases its addresses; its host has to be cleaned. Call it only when every DPU of the
    /// host has acknowledged the admin network.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if there is none.
    pub async fn release_instance(&mut self, id: InstanceId) -> Result<()> {
        self.release_addresses(&id.to_string()).await?;
        let instance = self.instance(id).await?.ok_or_else(|| StoreError::missing("instance", id))?;
        self.put_finding(&instance.host, &Finding::new(rules::Host::cleaning_due, true, Timestamp::now())).await?;
        // The tenant's requests end with the instance.
        sqlx::query(
            "DELETE FROM requests WHERE kind = 'custom_ipxe' \
             AND host_id = (SELECT host_id FROM instances WHERE id = $1)",
        )
        .bind(id.to_string())
        .execute(self.changing_only(&instance.host, Parts::REQUESTS))
        .await
        .map_err(failed("ending the requests of an instance"))?;
        let done = sqlx::query("DELETE FROM instances WHERE id = $1")
            .bind(id.to_string())
            .execute(self.changing_only(&instance.host, Parts::INSTANCE))
            .await
            .map_err(failed("removing an instance"))?;
        if done.rows_affected() == 0 { Err(StoreError::missing("instance", id)) } else { Ok(()) }
    }
}

pub(super) fn read_instance(row: &Row<'_>) -> Result<Instance> {
    Ok(Instance {
        id: row.parsed("id")?,
        host: row.parsed("host_id")?,
        tenant: row.text("tenant")?,
        instance_type_id: row.text_if_any("instance_type_id")?,
        config: row.json("config")?,
        metadata: row.json("metadata")?,
        config_version: row.parsed("config_version")?,
        desired_instance_version: row.parsed("network_version")?,
        interfaces: row.json("interfaces")?,
        network_update: row.json_if_any("network_update")?,
        services: row.json_if_any("extension_services")?,
        created_at: row.timestamp("created_at")?,
        deletion_requested_at: row.timestamp_if_any("deletion_requested_at")?,
        phone_home_at: row.timestamp_if_any("phone_home_at")?,
    })
}
