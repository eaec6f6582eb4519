//! Creates, changes, deletes and finds partitions.

use fleet::{IbPartition, IbPartitionId, Instance, network::Claims};
use proto::{ConfigVersion, common, forge};
use types::{Timestamp, infiniband::PKey};

use crate::{
    infiniband::{freed_keys, is_free_key, next_key},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
        fields::{check_metadata, check_name, optional_version, required_tenant},
    },
};

const TENANT: &str = "config.tenantOrganizationId";
const PKEY: &str = "config.pkey";
/// Limit for partitions in one request.
const MAX_IDS: usize = 1_000;
/// Limit for the partitions that a tenant creates itself: all share one pool of keys.
const MAX_OF_TENANT: usize = 16;

impl Operations {
    /// Creates a partition. Its key is one that no partition has, and that the agent has read on no port.
    pub async fn create_partition(
        &self,
        caller: &Caller,
        request: forge::IbPartitionCreationRequest,
    ) -> Result<forge::IbPartition, OpError> {
        caller.require(Permission::ManageBelongings)?;
        let pool = self.fabric_settings()?.pool;
        let config = request.config.ok_or_else(|| invalid("config", "is missing"))?;
        let tenant = caller.tenant_for(TENANT, &config.tenant_organization_id)?;
        let metadata = named(request.metadata, &config.name)?;
        let tenant = required_tenant(TENANT, tenant)?;
        let id = request
            .id
            .as_ref()
            .map(|id| partition_id("id", Some(id)))
            .transpose()?
            .unwrap_or_else(IbPartitionId::random);
        let asked = wanted_key(&config)?;
        caller.leave_to_operators("id", request.id.is_some(), "choosing an id")?;
        caller.leave_to_operators(PKEY, asked.is_some(), "choosing a key")?;
        if let Some(key) = asked.filter(|key| !pool.contains(*key)) {
            return Err(invalid(PKEY, format_args!("{key} is outside the site's pool, {pool}")));
        }
        let mut tx = self.begin(caller).await?;
        self.admit_tenant(&mut tx, caller, tenant.as_str()).await?;
        let all = tx.partitions().await?;
        caller.check_tenant_limit(
            || all.iter().filter(|partition| tenant.is(&partition.tenant)).count(),
            MAX_OF_TENANT,
            "partitions",
        )?;
        if all.iter().any(|other| other.id == id) {
            return Err(OpError::AlreadyExists(format!("id: there is a partition {id} already")));
        }
        let may_have_lost_partitions =
            self.store.last_restored_at().is_some() || self.store.unknown_tenant_at().is_some();
        if may_have_lost_partitions && self.fabric.last_complete_report().is_none() {
            let why = "no key is known to be free until the InfiniBand fabric has been read: try again later";
            return Err(OpError::FailedPrecondition(why.to_owned()));
        }
        let claims = Claims::from_iter(self.fabric.claims_with(&all));
        let pkey = match asked {
            Some(key) if !is_free_key(&claims, key) => {
                return Err(OpError::AlreadyExists(format!("{PKEY}: {key} is in use")));
            }
            Some(key) => key,
            None => next_key(pool, &claims, &freed_keys(&mut tx).await?)
                .ok_or_else(|| OpError::Exhausted(format!("{PKEY}: all keys from {pool} are in use")))?,
        };
        let partition =
            IbPartition::new(id, tenant.to_string(), pkey, metadata, ConfigVersion::first(Timestamp::now().micros()));
        check_unique(&all, &partition)?;
        tx.put_partition(&partition).await?;
        tx.describe(format!("created partition {} with the key {pkey}", partition.metadata.name));
        tx.commit().await?;
        Ok(view(&partition))
    }

    /// Replaces a partition's name, description and labels.
    pub async fn update_partition(
        &self,
        caller: &Caller,
        request: forge::IbPartitionUpdateRequest,
    ) -> Result<forge::IbPartition, OpError> {
        caller.require(Permission::ManageBelongings)?;
        let (id, config) = (partition_id("id", request.id.as_ref())?, request.config.unwrap_or_default());
        let wanted_version = optional_version("if_version_match", request.if_version_match.as_deref())?;
        let mut tx = self.begin(caller).await?;
        let mut partition = tx
            .partition(id)
            .await?
            .filter(|one| !one.is_terminating && caller.sees(&one.tenant))
            .ok_or_else(|| unknown(id))?;
        let metadata = named(request.metadata, &config.name);
        let is_change = metadata.as_ref().ok() != Some(&partition.metadata);
        // A request that is repeated after a timeout has an outdated version, but changes nothing.
        if let Some(wanted) = wanted_version
            && wanted != partition.version
            && is_change
        {
            return Err(OpError::FailedPrecondition(format!(
                "partition {id} is at version {}, not {wanted}",
                partition.version
            )));
        }
        if !["", &partition.tenant].contains(&config.tenant_organization_id.as_str()) {
            return Err(invalid(TENANT, "must stay as it is"));
        }
        if wanted_key(&config)?.is_some_and(|key| key != partition.pkey) {
            return Err(invalid(PKEY, "must stay as it is"));
        }
        if is_change {
            partition.metadata = metadata?;
            partition.version = partition.version.next(Timestamp::now().micros());
            check_unique(&tx.partitions().await?, &partition)?;
            tx.put_partition(&partition).await?;
        }
        tx.describe(format!("changed partition {}", partition.metadata.name));
        tx.commit().await?;
        Ok(view(&partition))
    }

    /// Deletes a partition that no instance names. The driver `infiniband` frees its key.
    pub async fn delete_partition(&self, caller: &Caller, id: Option<&common::IbPartitionId>) -> Result<(), OpError> {
        caller.require(Permission::ManageBelongings)?;
        let id = partition_id("id", id)?;
        self.store.check_pause()?;
        let (tx, site) = self.changes(caller)?.begin_alone().await?;
        let mut tx = tx.with_error::<OpError>();
        let mut partition =
            tx.partition(id).await?.filter(|one| caller.sees(&one.tenant)).ok_or_else(|| unknown(id))?;
        let names_it = |instance: &&Instance| {
            let mut interfaces = instance.config.infiniband.iter().flat_map(|all| &all.ib_interfaces);
            interfaces.any(|one| partition_id("", one.ib_partition_id.as_ref()).is_ok_and(|named| named == id))
        };
        let name = partition.metadata.name.clone();
        if let Some(user) = site.all().iter().filter_map(|record| record.instance.as_ref()).find(names_it) {
            return Err(OpError::FailedPrecondition(format!("partition `{name}` is used by instance {}", user.id)));
        }
        partition.is_terminating = true;
        tx.put_partition(&partition).await?;
        tx.describe(format!("deleted partition {name}"));
        tx.commit().await
    }

    /// The partitions that match a filter, by key.
    pub async fn find_partition_ids(
        &self,
        caller: &Caller,
        filter: &forge::IbPartitionSearchFilter,
    ) -> Result<Vec<common::IbPartitionId>, OpError> {
        caller.require(Permission::ReadBelongings)?;
        let mut all = self.store.cached().await?.partitions.all();
        all.retain(|one| {
            caller.sees(&one.tenant)
                && filter.tenant_org_id.as_ref().is_none_or(|tenant| *tenant == one.tenant)
                && filter.name.as_ref().is_none_or(|name| *name == one.metadata.name)
        });
        all.sort_by_key(|one| one.pkey);
        Ok(all.iter().map(|one| one.id.into()).collect())
    }

    /// Partitions by id. Unknown ids are omitted.
    pub async fn find_partitions(
        &self,
        caller: &Caller,
        ids: &[common::IbPartitionId],
    ) -> Result<Vec<forge::IbPartition>, OpError> {
        caller.require(Permission::ReadBelongings)?;
        if ids.len() > MAX_IDS {
            return Err(invalid("ib_partition_ids", format_args!("more than {MAX_IDS} ids")));
        }
        let (site, mut found) = (self.store.cached().await?, Vec::new());
        for (index, id) in ids.iter().enumerate() {
            let id = partition_id(&format!("ib_partition_ids[{index}]"), Some(id))?;
            found.extend(
                site.partitions.get(&id.to_string()).iter().filter(|one| caller.sees(&one.tenant)).map(|one| view(one)),
            );
        }
        Ok(found)
    }
}

fn partition_id(field: &str, id: Option<&common::IbPartitionId>) -> Result<IbPartitionId, OpError> {
    id.ok_or_else(|| invalid(field, "is missing"))?.value.parse().map_err(|error| invalid(field, error))
}

fn wanted_key(config: &forge::IbPartitionConfig) -> Result<Option<PKey>, OpError> {
    config
        .pkey
        .as_deref()
        .filter(|text| !text.is_empty())
        .map(str::parse)
        .transpose()
        .map_err(|error| invalid(PKEY, error))
}

/// The metadata of a request, with the name from its config if it has none.
fn named(metadata: Option<forge::Metadata>, config_name: &str) -> Result<forge::Metadata, OpError> {
    let mut metadata = check_metadata(metadata.unwrap_or_default())?;
    if metadata.name.is_empty() {
        config_name.clone_into(&mut metadata.name);
    }
    check_name("metadata.name", &metadata.name)?;
    Ok(metadata)
}

fn check_unique(all: &[IbPartition], partition: &IbPartition) -> Result<(), OpError> {
    let mut others = all.iter().filter(|other| other.id != partition.id && !other.is_terminating);
    let name = &partition.metadata.name;
    if others.any(|other| other.tenant == partition.tenant && other.metadata.name == *name) {
        return Err(OpError::AlreadyExists(format!("metadata.name: the tenant has a partition `{name}` already")));
    }
    Ok(())
}

fn unknown(id: IbPartitionId) -> OpError {
    OpError::NotFound(format!("there is no partition {id}"))
}

fn view(partition: &IbPartition) -> forge::IbPartition {
    let state = if partition.is_terminating { forge::TenantState::Terminating } else { forge::TenantState::Ready };
    let pkey = Some(partition.pkey.to_string());
    forge::IbPartition {
        id: Some(partition.id.into()),
        config: Some(forge::IbPartitionConfig {
            name: partition.metadata.name.clone(),
            tenant_organization_id: partition.tenant.clone(),
            pkey: pkey.clone(),
        }),
        config_version: partition.version.to_string(),
        status: Some(forge::IbPartitionStatus { state: state.into(), pkey }),
        metadata: Some(partition.metadata.clone()),
    }
}
