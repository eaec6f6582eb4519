//! Finds instances and their history, and records that one has booted.

use std::{collections::HashSet, sync::Arc};

use fleet::{HostRecord, Instance, InstanceId, SiteCache, Vpc, VpcId};
use proto::{MachineId, common, forge, site};
use store::{InstanceChange, StoreError, Tx};
use types::Timestamp;

use super::{
    actual_status::STATES,
    ended::check_not_ended,
    tenant_view::{ended, mask_secrets, tenant_view},
};
use crate::ops::{
    bounds::instance_bytes,
    caller::{Caller, Permission, Role},
    context::Operations,
    detailed_error::{DetailedError, invalid_field},
    error::OpError,
    fields::parse_instance_id,
    networks::vpc::cached_vpc,
    paging::{Page, PageSize, time_and_id},
    tenant_name::{TenantFilter, TenantName},
    tenants::capacity::rented_hosts,
};

/// Limit for instances in one request.
const MAX_INSTANCES: u32 = 1_000;
const PAGE: PageSize = PageSize { default: 100, max: MAX_INSTANCES };

/// How long a released instance is shown as terminated, in microseconds.
const VISIBLE_AFTER_RELEASE: u64 = 10 * 60 * 1_000_000;

/// An instance that a request names.
pub(in crate::ops) async fn known_instance(tx: &mut Tx, caller: &Caller, id: InstanceId) -> Result<Instance, OpError> {
    let found = tx.instance(id).await?.filter(|instance| caller.sees(&instance.tenant));
    found.ok_or_else(|| OpError::NotFound(format!("there is no instance {id}")))
}

impl Operations {
    /// The instances that match a filter, oldest first.
    pub async fn find_instance_ids_detailed(
        &self,
        caller: &Caller,
        filter: &forge::InstanceSearchFilter,
    ) -> Result<Vec<InstanceId>, DetailedError> {
        caller.require(Permission::ReadInstances)?;
        let vpc: Option<VpcId> = filter
            .vpc_id
            .as_deref()
            .map(|text| text.parse().map_err(|error| invalid_field("vpc_id", error)))
            .transpose()?;
        // This field is optional on the wire, so an empty name is given, and matches no instance.
        let tenants =
            filter.tenant_org_id.as_deref().map(TenantName::new).map_or(TenantFilter::All, TenantFilter::Only);
        let hosts = rented_hosts(&*self.store.cached().await?, caller, &tenants);
        let found = positions(&hosts, |instance| matches(filter, vpc, instance));
        Ok(found.into_iter().map(|(_, id)| id).collect())
    }

    /// A page of the instances that match a request, oldest first.
    pub async fn list_instances_detailed(
        &self,
        caller: &Caller,
        request: &site::ListInstancesRequest,
    ) -> Result<site::ListInstancesResponse, DetailedError> {
        caller.require(Permission::ReadInstances)?;
        let mut page = Page::new("instances", &request.page_token, PAGE.of(request.page_size));
        let after = page.last_key_or_plain(time_and_id::<InstanceId>)?;
        let cache = self.store.cached().await?;
        let missing = || OpError::from(StoreError::missing("VPC", request.vpc.escape_default())).about("vpc");
        let vpc = (!request.vpc.is_empty())
            .then(|| cached_vpc(&cache.networks(), caller, &request.vpc).map(|vpc| vpc.id).ok_or_else(missing));
        let vpc = vpc.transpose()?;
        let name = request.name.to_lowercase();
        let tenants = TenantFilter::from_request(&request.tenant);
        let label = (!request.label.is_empty()).then(|| match request.label.split_once('=') {
            Some((key, value)) => forge::Label { key: key.to_owned(), value: Some(value.to_owned()) },
            None => forge::Label { key: request.label.clone(), value: None },
        });
        let state = request.state.to_lowercase();
        let is_of_nico = forge::TenantState::from_str_name(&state.to_uppercase()).is_some();
        if !state.is_empty() && !STATES.contains(&state.as_str()) && !is_of_nico {
            return Err(invalid_field("state", "is not a state of instances, such as `ready`"));
        }
        let filter = forge::InstanceSearchFilter { label, ..forge::InstanceSearchFilter::default() };
        let mut found = positions(&rented_hosts(&cache, caller, &tenants), |instance| {
            Some((instance.created_at, instance.id)) > after
                && matches(&filter, vpc, instance)
                && (name.is_empty() || instance.metadata.name.to_lowercase() == name)
        });
        if !state.is_empty() {
            let mut in_state = Vec::new();
            for position in found {
                tokio::task::consume_budget().await;
                let seen =
                    cache.host_of_instance(position.1).and_then(|host| self.instance_on(&cache, &host)?.status?.actual);
                if seen.is_some_and(|seen| seen.state == state) {
                    in_state.push(position);
                }
                if in_state.len() == page.rows() as usize {
                    break;
                }
            }
            found = in_state;
        }
        if request.page_size > 0 {
            page = page.fitting(found.iter().map(|(_, id)| stored_bytes(&cache, *id).unwrap_or_default()));
        }
        let next_page_token = page.end(&mut found, |position| *position);
        let ids: Vec<_> = found.into_iter().map(|(_, id)| id.into()).collect();
        Ok(site::ListInstancesResponse {
            instances: self.find_instances_detailed(caller, &ids).await?,
            next_page_token,
        })
    }

    /// Instances by id, each once, or one by its name. Unknown ids are omitted, and the instances that have just been released come last. A
    /// viewer gets them without their tenants' secrets.
    pub async fn find_instances_detailed(
        &self,
        caller: &Caller,
        ids: &[common::InstanceId],
    ) -> Result<Vec<forge::Instance>, DetailedError> {
        caller.require(Permission::ReadInstances)?;
        if ids.len() > MAX_INSTANCES as usize {
            return Err(invalid_field("instance_ids", format_args!("more than {MAX_INSTANCES} ids")));
        }
        let cache = self.store.cached().await?;
        let is_seen =
            |instance: &forge::Instance| instance.config.as_ref().is_some_and(|it| caller.sees(tenant_in(it)));
        let mut instances = Vec::new();
        let mut gone = Vec::new();
        let mut seen = HashSet::new();
        for (index, id) in ids.iter().enumerate() {
            let id = match parse_instance_id(&format!("instance_ids[{index}]"), Some(id)) {
                Err(refusal) if ids.len() == 1 => named(&cache, caller, &id.value)?.ok_or(refusal)?,
                id => id?,
            };
            if !seen.insert(id) {
                continue;
            }
            match cache.host_of_instance(id).and_then(|host| self.instance_on(&cache, &host)).filter(is_seen) {
                Some(instance) => instances.push(instance),
                None => gone.push(id),
            }
        }
        if !gone.is_empty() {
            let since = Timestamp::from_micros(Timestamp::now().micros().saturating_sub(VISIBLE_AFTER_RELEASE));
            let mut tx = self.store.read().await?;
            let released = tx.released_instances(&gone, since).await?;
            for last in released {
                let history = tx.instance_history(last.instance).await?;
                instances.extend(Some(ended(last, &history)).filter(is_seen));
            }
        }
        if caller.only_reads() {
            instances.iter_mut().filter_map(|instance| instance.config.as_mut()).for_each(mask_secrets);
        }
        Ok(instances)
    }

    /// The instance on a host, given the host or one of its DPUs.
    pub async fn instance_of_machine(
        &self,
        caller: &Caller,
        machine: &MachineId,
    ) -> Result<Option<forge::Instance>, OpError> {
        caller.require(Permission::RunDpuAgent)?;
        caller.authorize_for(machine)?;
        Ok(self.instance_on(&*self.store.cached().await?, machine))
    }

    /// The history of an instance, which may be gone, newest first.
    pub async fn instance_history(&self, caller: &Caller, id: InstanceId) -> Result<Vec<InstanceChange>, OpError> {
        caller.require(Permission::ReadBelongings)?;
        let mut history = self.store.read_for_list().await?.instance_history(id).await?;
        history.retain(|change| caller.sees(tenant_in(&change.config)));
        if caller.role().is_for_tenants() {
            // Some are the site's operators.
            history.iter_mut().for_each(|change| change.author.clear());
        }
        if history.is_empty() {
            return Err(OpError::NotFound(format!("nothing is known of an instance {id}")));
        }
        Ok(history)
    }

    /// Records that the tenant's operating system is up, and returns the recorded time.
    pub async fn phone_home(&self, caller: &Caller, id: InstanceId) -> Result<Timestamp, OpError> {
        caller.require(Permission::RunDpuAgent)?;
        let now = Timestamp::now();
        let mut tx = self.begin_even_if_paused(caller).await?;
        let found = tx.instance(id).await?;
        if let Role::Machine(dpu) = caller.role() {
            let dpu_host = tx.dpu(dpu).await?.map(|dpu| dpu.host);
            if dpu_host.is_none() || found.as_ref().map(|instance| &instance.host) != dpu_host.as_ref() {
                return Err(OpError::PermissionDenied(format!("{caller} carries no instance {id}")));
            }
        }
        let instance = found.ok_or_else(|| OpError::NotFound(format!("there is no instance {id}")))?;
        check_not_ended(&tx.host_record(&instance.host).await?, "the instance")?;
        tx.note_call_home(instance, &caller.to_string(), now).await?;
        tx.commit().await?;
        Ok(now)
    }

    pub(in crate::ops) fn instance_on(&self, cache: &SiteCache, machine: &MachineId) -> Option<forge::Instance> {
        let networks = cache.networks();
        let record = cache.current(machine)?;
        let instance = record.instance.clone()?;
        let vpcs: Vec<Vpc> = networks.of(&instance).0.into_iter().cloned().collect();
        let is_due = networks.is_renewal_due(instance.id);
        Some(tenant_view(instance, &record, &vpcs, is_due, &self.queries))
    }
}

fn stored_bytes(site: &SiteCache, id: InstanceId) -> Option<usize> {
    let record = site.host(&site.host_of_instance(id)?)?;
    record.instance.as_ref().map(|instance| instance_bytes(&instance.config, &instance.metadata))
}

/// The only instance with a name that the caller sees.
fn named(site: &SiteCache, caller: &Caller, name: &str) -> Result<Option<InstanceId>, OpError> {
    let hosts = rented_hosts(site, caller, &TenantFilter::All);
    let all = hosts.iter().filter_map(|record| record.instance.as_ref());
    let mut fitting = Vec::from_iter(all.filter(|one| !name.is_empty() && one.metadata.name == name));
    fleet::leave_out_succeeded(&mut fitting, |one| (&one.tenant, one.deletion_requested_at.is_some()));
    let describe = |one: &&Instance| (one.id.to_string(), format!("of {}", one.tenant));
    Ok(fleet::AmbiguousName::check(name, "instance", fitting, describe)?.map(|one| one.id))
}

pub(in crate::ops) fn tenant_in(config: &forge::InstanceConfig) -> &str {
    config.tenant.as_ref().map_or("", |tenant| &tenant.tenant_organization_id)
}

/// When the wanted instances were created, and their ids, oldest first.
fn positions(hosts: &[Arc<HostRecord>], is_wanted: impl Fn(&Instance) -> bool) -> Vec<(Timestamp, InstanceId)> {
    let instances = hosts.iter().filter_map(|record| record.instance.as_ref()).filter(|instance| is_wanted(instance));
    let mut found: Vec<_> = instances.map(|instance| (instance.created_at, instance.id)).collect();
    found.sort_unstable();
    found
}

fn matches(filter: &forge::InstanceSearchFilter, vpc: Option<VpcId>, instance: &Instance) -> bool {
    let tenant = filter.tenant_org_id.as_ref().is_none_or(|tenant| *tenant == instance.tenant);
    let in_vpc = vpc.is_none_or(|vpc| instance.interfaces.iter().any(|interface| interface.vpc == vpc));
    let kind = filter.instance_type_id.as_ref().is_none_or(|kind| Some(kind) == instance.instance_type_id.as_ref());
    let label = filter.label.as_ref().is_none_or(|wanted| {
        instance.metadata.labels.iter().any(|label| {
            (wanted.key.is_empty() || label.key == wanted.key)
                && (wanted.value.is_none() || label.value == wanted.value)
        })
    });
    tenant && in_vpc && kind && label
}
