//! Creates, changes, deletes and finds partitions.

use fleet::{AmbiguousName, IbPartition, IbPartitionId, SiteCache, infiniband::partition_of, network::Claims};
use proto::{ConfigVersion, common, forge};
use types::{Timestamp, infiniband::PKey};

use crate::{
    infiniband::{freed_keys, is_free_key, next_key},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, field_error, invalid_field},
        error::OpError,
        fields::{check_metadata, check_name, parse_version, required_tenant},
        in_use::refusal_by_users,
        keyed_id::KeyedId,
        paging::Page,
        reason::Reason,
    },
};

const TENANT: &str = "config.tenantOrganizationId";
const PKEY: &str = "config.pkey";
/// Limit for partitions in one request.
const MAX_IDS: usize = 1_000;
/// Limit for the partitions that a tenant creates itself: all share one pool of keys.
const MAX_OF_TENANT: usize = 16;

/// Returns true if an instance's config has an interface in a partition.
pub(in crate::ops) fn asks_for(config: &forge::InstanceConfig, partition: IbPartitionId) -> bool {
    let mut interfaces = config.infiniband.iter().flat_map(|wishes| &wishes.ib_interfaces);
    interfaces.any(|interface| partition_of(interface) == Some(partition))
}

impl Operations {
    /// Creates a partition. Its key is one that no partition has, and that the agent has read on no port.
    pub async fn create_partition_detailed(
        &self,
        caller: &Caller,
        request: forge::IbPartitionCreationRequest,
    ) -> Result<forge::IbPartition, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let pool = self.fabric_settings()?.pool;
        let config = request.config.clone().ok_or_else(|| invalid_field("config", "is missing"))?;
        let tenant = caller.tenant_for(TENANT, &config.tenant_organization_id)?;
        let metadata = named(request.metadata.clone(), &config.name)?;
        let tenant = required_tenant(TENANT, tenant)?;
        let keyed_id = if request.id.is_none() { KeyedId::of(caller, &tenant, &request)? } else { None };
        let id = match (&request.id, keyed_id) {
            (Some(chosen), _) => partition_id("id", Some(chosen))?,
            (None, Some(keyed_id)) => keyed_id.typed()?,
            (None, None) => IbPartitionId::random(),
        };
        let asked = wanted_key(&config)?;
        caller.leave_to_operators("id", request.id.is_some(), "choosing an id")?;
        caller.leave_to_operators(PKEY, asked.is_some(), "choosing a key")?;
        if let Some(key) = asked.filter(|key| !pool.contains(*key)) {
            return Err(invalid_field(PKEY, format_args!("{key} is outside the site's pool, {pool}")));
        }
        // The writer is not taken for a tenant that is at its limit, unless the request may be a repeat.
        let mut own = self.store.cached().await?.partitions.all();
        own.retain(|partition| tenant.is(&partition.tenant));
        if own.iter().all(|partition| partition.id != id && partition.metadata.name != metadata.name) {
            caller.check_tenant_limit(|| own.len(), MAX_OF_TENANT, "partitions")?;
        }
        let mut tx = self.begin(caller).await?;
        self.admit_tenant(&mut tx, caller, tenant.as_str()).await?;
        let all = tx.partitions().await?;
        if let Some(keyed_id) = keyed_id {
            for earlier in all.iter().filter(|earlier| tenant.is(&earlier.tenant)) {
                if keyed_id.has_created(earlier.id)? {
                    tx.confirm().await?;
                    return Ok(view(earlier));
                }
            }
        }
        caller.check_tenant_limit(
            || all.iter().filter(|partition| tenant.is(&partition.tenant)).count(),
            MAX_OF_TENANT,
            "partitions",
        )?;
        if all.iter().any(|other| other.id == id) {
            return Err(field_error(OpError::AlreadyExists, "id", format!("there is a partition {id} already")));
        }
        let may_have_lost_partitions =
            self.store.last_restored_at().is_some() || self.store.unknown_tenant_at().is_some();
        if may_have_lost_partitions && self.fabric.last_complete_report().is_none() {
            let why = "no key is known to be free until the InfiniBand fabric has been read: try again later";
            return Err(OpError::FailedPrecondition(why.to_owned()).because(Reason::TryAgain).into());
        }
        let claims = Claims::from_iter(self.fabric.claims_with(&all));
        let pkey = match asked {
            Some(key) if !is_free_key(&claims, key) => {
                return Err(field_error(OpError::AlreadyExists, PKEY, format!("{key} is in use")));
            }
            Some(key) => key,
            None => next_key(pool, &claims, &freed_keys(&mut tx).await?)
                .ok_or_else(|| field_error(OpError::Exhausted, PKEY, format!("all keys from {pool} are in use")))?,
        };
        let partition =
            IbPartition::new(id, tenant.to_string(), pkey, metadata, ConfigVersion::first(Timestamp::now().micros()));
        check_unique(&all, &partition)?;
        tx.put_partition(&partition).await?;
        tx.describe_for(
            &partition.tenant,
            format!("created partition {} with the key {pkey}", partition.metadata.name),
        );
        tx.commit().await?;
        Ok(view(&partition))
    }

    /// Replaces a partition's name, description and labels.
    pub async fn update_partition_detailed(
        &self,
        caller: &Caller,
        request: forge::IbPartitionUpdateRequest,
    ) -> Result<forge::IbPartition, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let (id, config) = (partition_id("id", request.id.as_ref())?, request.config.unwrap_or_default());
        let wanted_version = parse_version("if_version_match", request.if_version_match.as_deref())?;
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
            ))
            .because(Reason::StaleVersion)
            .about("if_version_match"));
        }
        if !["", &partition.tenant].contains(&config.tenant_organization_id.as_str()) {
            return Err(invalid_field(TENANT, "must stay as it is"));
        }
        if wanted_key(&config)?.is_some_and(|key| key != partition.pkey) {
            return Err(invalid_field(PKEY, "must stay as it is"));
        }
        if is_change {
            partition.metadata = metadata?;
            partition.version = partition.version.next(Timestamp::now().micros());
            check_unique(&tx.partitions().await?, &partition)?;
            tx.put_partition(&partition).await?;
        }
        tx.describe_for(&partition.tenant, format!("changed partition {}", partition.metadata.name));
        tx.commit_if_changed().await?;
        Ok(view(&partition))
    }

    /// Deletes a partition that only released instances name, if any. The driver `infiniband` frees its key once no port
    /// has it.
    pub async fn delete_partition_detailed(
        &self,
        caller: &Caller,
        id: Option<&common::IbPartitionId>,
    ) -> Result<(), DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let id = partition_id("id", id)?;
        let (mut tx, site) = self.begin_alone(caller).await?;
        let mut partition =
            tx.partition(id).await?.filter(|one| caller.sees(&one.tenant)).ok_or_else(|| unknown(id))?;
        let name = partition.metadata.name.clone();
        let hosts = site.hosts_using(fleet::Used::Tenant(&partition.tenant));
        let instances = hosts.iter().filter_map(|record| record.instance.as_ref());
        let users = instances.filter(|instance| asks_for(&instance.config, id));
        if let Some(refusal) = refusal_by_users(caller, &format!("partition `{name}` is used by"), users) {
            return Err(refusal.into());
        }
        if !partition.is_terminating {
            partition.is_terminating = true;
            tx.put_partition(&partition).await?;
        }
        tx.describe_for(&partition.tenant, format!("deleted partition {name}"));
        Ok(tx.commit_if_changed().await?)
    }

    /// Returns a page of the partitions that match a filter, by key, and the token of the next page.
    pub async fn partition_page(
        &self,
        caller: &Caller,
        filter: &forge::IbPartitionSearchFilter,
    ) -> Result<forge::IbPartitionIdList, DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        let mut all = self.store.cached().await?.partitions.all();
        all.retain(|one| {
            caller.sees(&one.tenant)
                && filter.tenant_org_id.as_ref().is_none_or(|tenant| *tenant == one.tenant)
                && filter.name.as_ref().is_none_or(|name| *name == one.metadata.name)
        });
        let page = Page::new("partitions", &filter.page_token, filter.page_size);
        let (partitions, next_page_token) = page.pick(all, |one| one.pkey)?;
        let ib_partition_ids = partitions.iter().map(|one| one.id.into()).collect();
        Ok(forge::IbPartitionIdList { ib_partition_ids, next_page_token })
    }

    /// Returns a page of the partitions themselves.
    pub async fn partitions(
        &self,
        caller: &Caller,
        request: proto::tenants::TenantRef,
    ) -> Result<proto::tenants::Partitions, DetailedError> {
        let filter = forge::IbPartitionSearchFilter {
            tenant_org_id: Some(request.tenant).filter(|tenant| !tenant.is_empty()),
            page_size: request.page_size,
            page_token: request.page_token,
            ..Default::default()
        };
        let page = self.partition_page(caller, &filter).await?;
        let mut partitions = Vec::new();
        for ids in page.ib_partition_ids.chunks(MAX_IDS) {
            partitions.extend(self.find_partitions_detailed(caller, ids).await?);
        }
        Ok(proto::tenants::Partitions { partitions, next_page_token: page.next_page_token })
    }

    /// Partitions by id, each once, or one by its name. Unknown ones are omitted.
    pub async fn find_partitions_detailed(
        &self,
        caller: &Caller,
        ids: &[common::IbPartitionId],
    ) -> Result<Vec<forge::IbPartition>, DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        if ids.len() > MAX_IDS {
            return Err(invalid_field("ib_partition_ids", format_args!("more than {MAX_IDS} ids")));
        }
        let (site, mut found) = (self.store.cached().await?, Vec::new());
        if let [only] = ids
            && !only.value.is_empty()
            && only.value.parse::<IbPartitionId>().is_err()
        {
            return Ok(Vec::from_iter(with_name(&site, caller, &only.value)?));
        }
        let mut seen = std::collections::HashSet::new();
        for (index, id) in ids.iter().enumerate() {
            let id = partition_id(&format!("ib_partition_ids[{index}]"), Some(id))?;
            if !seen.insert(id) {
                continue;
            }
            found.extend(
                site.partitions.get(&id.to_string()).iter().filter(|one| caller.sees(&one.tenant)).map(|one| view(one)),
            );
        }
        Ok(found)
    }
}

/// Returns the partition with this name that the caller sees. One that is being deleted has given up its name.
fn with_name(site: &SiteCache, caller: &Caller, name: &str) -> Result<Option<forge::IbPartition>, OpError> {
    let mut all = site.partitions.all();
    all.retain(|one| caller.sees(&one.tenant) && !one.is_terminating && one.metadata.name == name);
    let found = AmbiguousName::check(name, "partition", all, |one| (one.id.to_string(), format!("of {}", one.tenant)))?;
    Ok(found.map(|partition| view(&partition)))
}

fn partition_id(field: &str, id: Option<&common::IbPartitionId>) -> Result<IbPartitionId, DetailedError> {
    id.ok_or_else(|| invalid_field(field, "is missing"))?.value.parse().map_err(|error| invalid_field(field, error))
}

fn wanted_key(config: &forge::IbPartitionConfig) -> Result<Option<PKey>, DetailedError> {
    config
        .pkey
        .as_deref()
        .filter(|text| !text.is_empty())
        .map(str::parse)
        .transpose()
        .map_err(|error| invalid_field(PKEY, error))
}

/// The metadata of a request, with the name from its config if it has none.
fn named(metadata: Option<forge::Metadata>, config_name: &str) -> Result<forge::Metadata, DetailedError> {
    let mut metadata = check_metadata(metadata.unwrap_or_default())?;
    if metadata.name.is_empty() {
        config_name.clone_into(&mut metadata.name);
    }
    check_name("metadata.name", &metadata.name)?;
    Ok(metadata)
}

fn check_unique(all: &[IbPartition], partition: &IbPartition) -> Result<(), DetailedError> {
    let mut others = all.iter().filter(|other| other.id != partition.id && !other.is_terminating);
    let name = &partition.metadata.name;
    if others.any(|other| other.tenant == partition.tenant && other.metadata.name == *name) {
        return Err(field_error(
            OpError::AlreadyExists,
            "metadata.name",
            format!("the tenant has a partition `{name}` already"),
        )
        .because(Reason::NameTaken));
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
