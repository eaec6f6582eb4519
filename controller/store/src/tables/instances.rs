//! Instances, their interfaces, and live network updates.

use std::net::IpAddr;

use fleet::{FindingId, Instance, InstanceId, UpdateStage};
use proto::{ConfigVersion, MachineId};
use types::Timestamp;

use crate::{
    error::{Result, StoreError, failed},
    sql::{BatchStatement, Row, micros, to_json},
    writer::{Parts, Tx},
};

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
        self.note_usage_time(&instance.host, FindingId::USAGE_START, instance.created_at).await?;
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
            .text_if_any(stored_services(instance)?)
            .int(micros(instance.created_at));
        self.changing_only(&instance.host, Parts::INSTANCE).write(row).await
    }

    /// An instance by id.
    pub async fn instance(&mut self, id: InstanceId) -> Result<Option<Instance>> {
        let row = sqlx::query("SELECT * FROM instances WHERE id = $1")
            .bind(id.to_string())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading an instance"))?;
        row.as_ref().map(|row| read_instance(&Row(row))).transpose()
    }

    /// The instance on a host.
    pub async fn instance_on(&mut self, host: &MachineId) -> Result<Option<Instance>> {
        let row = sqlx::query("SELECT * FROM instances WHERE host_id = $1")
            .bind(host.as_str())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a host's instance"))?;
        row.as_ref().map(|row| read_instance(&Row(row))).transpose()
    }

    /// All instances, oldest first.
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
        .bind(stored_services(instance)?)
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
        let now = Timestamp::now();
        self.put_finding(&instance.host, &fleet::CLEANING_DUE.finding(&Some(true), now)).await?;
        // A tenant who has withdrawn or was refused before the hand-over has left nothing on the host.
        let has_had_host = self.findings(&instance.host).await?.iter().any(|finding| finding.is(FindingId::TENANCY));
        if has_had_host {
            let tenant = Some(instance.tenant.clone());
            self.put_finding(&instance.host, &fleet::FORMER_TENANT.finding(&tenant, now)).await?;
            self.put_finding(&instance.host, &fleet::LAST_TENANT.finding(&tenant, now)).await?;
        }
        self.put_finding(&instance.host, &fleet::BMC_ACCOUNTS_DUE.finding(&true, now)).await?;
        Box::pin(self.detach_public_addresses(&instance)).await?;
        // The usage is read from findings that end with the instance.
        self.end_usage(&instance, now).await?;
        self.end_findings(&instance.host, fleet::declared::End::Instance).await?;
        self.remove_console_log(&instance.host, id).await?;
        // The tenant's requests end with the instance.
        sqlx::query(
            "DELETE FROM requests WHERE kind IN ('custom_ipxe', 'instance_reboot') \
             AND host_id = (SELECT host_id FROM instances WHERE id = $1)",
        )
        .bind(id.to_string())
        .execute(self.changing_only(&instance.host, Parts::REQUESTS))
        .await
        .map_err(failed("ending the requests of an instance"))?;
        if self.delete_instance_row(&instance).await? { Ok(()) } else { Err(StoreError::missing("instance", id)) }
    }

    /// Removes an instance with its addresses, and notes nothing of it. This is only for a transaction that is rolled back.
    #[doc(hidden)]
    pub async fn discard_instance(&mut self, instance: &Instance) -> Result<()> {
        self.release_addresses(&instance.id.to_string()).await?;
        self.delete_instance_row(instance).await.map(drop)
    }

    /// Returns false if there was no such row.
    async fn delete_instance_row(&mut self, instance: &Instance) -> Result<bool> {
        let done = sqlx::query("DELETE FROM instances WHERE id = $1")
            .bind(instance.id.to_string())
            .execute(self.changing_only(&instance.host, Parts::INSTANCE))
            .await
            .map_err(failed("removing an instance"))?;
        Ok(done.rows_affected() > 0)
    }
}

pub(crate) fn read_instance(row: &Row<'_>) -> Result<Instance> {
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

fn stored_services(instance: &Instance) -> Result<Option<String>> {
    instance.services.as_ref().map(|services| to_json("extension_services", services)).transpose()
}
