//! Public addresses, and the routes to them whose end is not confirmed.
//!
//! **Invariant.** Whenever an address leaves a DPU, the same transaction stores a
//! [`FormerRoute`]. Only this file changes where an address is attached.

use std::{collections::HashSet, net::Ipv4Addr};

use fleet::{AttachedAddresses, Dpu, FormerRoute, Instance, InstanceId, PublicAddress};
use proto::MachineId;
use types::Timestamp;

use crate::{
    error::{Result, StoreError, failed},
    sql::{Row, micros},
    writer::{CachedTable, Tx},
};

pub(super) const PUBLIC_ADDRESSES: CachedTable<PublicAddress> = CachedTable {
    name: "public_addresses",
    key: "tenant",
    order: "tenant, name",
    read: read_address,
    collection: |site| &site.public_addresses,
};

pub(super) const FORMER_ROUTES: CachedTable<FormerRoute> = CachedTable {
    name: "former_routes",
    key: "dpu_id",
    order: "dpu_id, address",
    read: |row| Ok(FormerRoute::new(row.parsed("dpu_id")?, row.parsed("address")?, row.text("tenant")?)),
    collection: |site| &site.former_routes,
};

impl Tx {
    /// Adds an address that is not attached.
    pub async fn add_public_address(&mut self, public: &PublicAddress) -> Result<()> {
        sqlx::query("INSERT INTO public_addresses (address, tenant, name, created_at) VALUES ($1, $2, $3, $4)")
            .bind(public.address.to_string())
            .bind(&public.tenant)
            .bind(&public.name)
            .bind(micros(public.created_at))
            .execute(PUBLIC_ADDRESSES.changing(self, &public.tenant))
            .await
            .map_err(failed("adding a public address"))?;
        sqlx::query("DELETE FROM freed_public_addresses WHERE address = $1")
            .bind(public.address.to_string())
            .execute(&mut *self.inner)
            .await
            .map_err(failed("adding a public address"))?;
        Ok(())
    }

    /// Stores the new name of an address.
    pub async fn rename_public_address(&mut self, public: &PublicAddress) -> Result<()> {
        sqlx::query("UPDATE public_addresses SET name = $1 WHERE address = $2")
            .bind(&public.name)
            .bind(public.address.to_string())
            .execute(PUBLIC_ADDRESSES.changing(self, &public.tenant))
            .await
            .map_err(failed("naming a public address"))?;
        Ok(())
    }

    /// Removes an address, unless it is attached. Its former routes stay.
    pub async fn remove_public_address(&mut self, public: &PublicAddress) -> Result<()> {
        sqlx::query("DELETE FROM public_addresses WHERE address = $1 AND instance_id IS NULL")
            .bind(public.address.to_string())
            .execute(PUBLIC_ADDRESSES.changing(self, &public.tenant))
            .await
            .map_err(failed("removing a public address"))?;
        sqlx::query("INSERT INTO freed_public_addresses (address, freed_at) VALUES ($1, $2) ON CONFLICT DO NOTHING")
            .bind(public.address.to_string())
            .bind(micros(Timestamp::now()))
            .execute(&mut *self.inner)
            .await
            .map_err(failed("removing a public address"))?;
        Ok(())
    }

    /// Returns the addresses that tenants have given back, beginning with the one that has been free for the longest time.
    pub async fn freed_public_addresses(&mut self) -> Result<Vec<Ipv4Addr>> {
        let rows = sqlx::query("SELECT address FROM freed_public_addresses ORDER BY freed_at, address")
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading freed public addresses"))?;
        rows.iter().map(|row| Row(row).parsed("address")).collect()
    }

    /// Returns the addresses that are attached to an instance.
    pub async fn public_addresses_on(&mut self, instance: InstanceId) -> Result<Vec<PublicAddress>> {
        let rows = sqlx::query("SELECT * FROM public_addresses WHERE instance_id = $1")
            .bind(instance.to_string())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading an instance's public addresses"))?;
        rows.iter().map(|row| read_address(&Row(row))).collect()
    }

    /// Returns those of a tenant's instances that have an address attached.
    pub async fn public_instances_of(&mut self, tenant: &str) -> Result<HashSet<InstanceId>> {
        let addresses = PUBLIC_ADDRESSES.rows(self, Some(tenant)).await?;
        Ok(addresses.iter().filter_map(|public| public.instance).collect())
    }

    /// Attaches an address to an instance, or to none. The networks of both instances get new versions.
    pub async fn move_public_address(
        &mut self,
        public: &PublicAddress,
        target: Option<InstanceId>,
        author: &str,
        now: Timestamp,
    ) -> Result<()> {
        let address = public.address;
        self.set_public_instance(public, target).await?;
        if let Some(former) = public.instance
            && Some(former) != target
        {
            let cause = format!("public address {address} was detached");
            let host = self.renew_public_addresses(former, &cause, author, now).await?;
            self.note_former_route_on(&host, public).await?;
        }
        if let Some(target) = target {
            self.renew_public_addresses(target, &format!("public address {address} was attached"), author, now).await?;
        }
        Ok(())
    }

    /// Detaches all addresses of an instance that ends, and returns true if it had any. If DPUs still serve the instance,
    /// the caller has to give the host's network a new version.
    pub async fn detach_public_addresses(&mut self, instance: &Instance) -> Result<bool> {
        let attached = self.public_addresses_on(instance.id).await?;
        for public in &attached {
            self.set_public_instance(public, None).await?;
            self.note_former_route_on(&instance.host, public).await?;
        }
        self.remove_finding(&instance.host, AttachedAddresses::FINDING.id()).await?;
        Ok(!attached.is_empty())
    }

    /// Takes a deleted tenant's name off its former routes, so that a later tenant of that name has no right to them.
    pub(super) async fn disown_former_routes(&mut self, tenant: &str) -> Result<()> {
        for route in self.former_routes().await? {
            if route.tenant == tenant {
                self.put_former_route(&route.dpu, route.address, "").await?;
            }
        }
        Ok(())
    }

    /// Returns all routes whose end is not confirmed.
    pub async fn former_routes(&mut self) -> Result<Vec<FormerRoute>> {
        FORMER_ROUTES.rows(self, None).await
    }

    /// Ends a former route. The caller knows that the DPU runs its desired versions, or runs no more.
    pub async fn end_former_route(&mut self, route: &FormerRoute) -> Result<()> {
        sqlx::query("DELETE FROM former_routes WHERE dpu_id = $1 AND address = $2")
            .bind(route.dpu.as_str())
            .bind(route.address.to_string())
            .execute(FORMER_ROUTES.changing(self, route.dpu.as_str()))
            .await
            .map_err(failed("ending a former route"))?;
        Ok(())
    }

    async fn set_public_instance(&mut self, public: &PublicAddress, instance: Option<InstanceId>) -> Result<()> {
        sqlx::query("UPDATE public_addresses SET instance_id = $1 WHERE address = $2")
            .bind(instance.map(|id| id.to_string()))
            .bind(public.address.to_string())
            .execute(PUBLIC_ADDRESSES.changing(self, &public.tenant))
            .await
            .map_err(failed("moving a public address"))?;
        Ok(())
    }

    /// Copies an instance's addresses to its host's record under a new network version. Returns that host.
    async fn renew_public_addresses(
        &mut self,
        id: InstanceId,
        cause: &str,
        author: &str,
        now: Timestamp,
    ) -> Result<MachineId> {
        let mut instance = self.instance(id).await?.ok_or_else(|| StoreError::missing("instance", id))?;
        let former_version = instance.desired_instance_version;
        let mut copy = match AttachedAddresses::FINDING.of(&self.host_record(&instance.host).await?) {
            Some(found) if found.value.instance == id && found.value.version == former_version => found.value,
            _ => AttachedAddresses::none(id, former_version),
        };
        copy.addresses = self.public_addresses_on(id).await?.iter().map(|public| public.address).collect();
        copy.addresses.sort_unstable();
        copy.version = former_version.next(now.micros());
        instance.desired_instance_version = copy.version;
        self.put_finding(&instance.host, &AttachedAddresses::FINDING.finding(&copy, now)).await?;
        self.store_instance(&instance, instance.config_version, former_version).await?;
        self.note_instance(&instance, cause, author, now).await?;
        Ok(instance.host)
    }

    /// Call this before the host's DPUs are forgotten. No operation takes a DPU from a host that keeps its instance.
    async fn note_former_route_on(&mut self, host: &MachineId, public: &PublicAddress) -> Result<()> {
        let Some(dpu) = self.dpus_of(host).await?.into_iter().find(Dpu::primary) else { return Ok(()) };
        self.put_former_route(&dpu.id, public.address, &public.tenant).await
    }

    async fn put_former_route(&mut self, dpu: &MachineId, address: Ipv4Addr, tenant: &str) -> Result<()> {
        sqlx::query(
            "INSERT INTO former_routes (dpu_id, address, tenant) VALUES ($1, $2, $3) \
             ON CONFLICT (dpu_id, address) DO UPDATE SET tenant = excluded.tenant",
        )
        .bind(dpu.as_str())
        .bind(address.to_string())
        .bind(tenant)
        .execute(FORMER_ROUTES.changing(self, dpu.as_str()))
        .await
        .map_err(failed("noting a former route"))?;
        Ok(())
    }
}

fn read_address(row: &Row<'_>) -> Result<PublicAddress> {
    let mut public = PublicAddress::new(
        row.parsed("address")?,
        row.text("tenant")?,
        row.text("name")?,
        row.timestamp("created_at")?,
    );
    public.instance = row.parsed_if_any("instance_id")?;
    Ok(public)
}
