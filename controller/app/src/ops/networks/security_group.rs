//! Stores, finds, deletes and attaches security groups.

use fleet::{SecurityGroup, Used, network::parse_rules};
use proto::{ConfigVersion, site};
use store::{StoreError, Tx};
use types::Timestamp;

use super::{limits::overflow_error, precount::Precount, vpc::known_vpc};
use crate::{
    network::{SecurityGroupError, attach_security_group, delete_security_group, put_security_group},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, invalid_field, name_taken},
        error::OpError,
        fields::{check_name, check_version_of_change, required_tenant},
        in_use::refusal_by_users,
        paging::Page,
        reason::Reason,
        tenant_name::{ScopedName, TenantFilter, TenantName},
    },
};

/// A rule has at most about this many bytes in a response.
const RULE_BYTES: usize = 220;

impl Operations {
    /// A group by name.
    pub async fn security_group(&self, caller: &Caller, name: &str) -> Result<SecurityGroup, OpError> {
        caller.require(Permission::ReadBelongings)?;
        let site = self.store.cached().await?;
        let networks = site.networks();
        let found = caller
            .candidate_names(name)
            .iter()
            .filter_map(|name| networks.group(name))
            .find(|it| caller.sees(&it.tenant));
        found.map(|group| shown(caller, group.clone())).ok_or_else(|| missing(name))
    }

    /// A page of the groups by name, with the token of the next.
    pub async fn security_groups(
        &self,
        caller: &Caller,
        tenant: &str,
        page: Page<'_>,
    ) -> Result<(Vec<SecurityGroup>, String), OpError> {
        caller.require(Permission::ReadBelongings)?;
        let site = self.store.cached().await?;
        let networks = site.networks();
        let asked = TenantFilter::from_request(tenant);
        let seen = networks.groups().filter(|group| caller.lists(&asked, &group.tenant));
        let (groups, next) =
            page.select_fitting(seen, |group| group.name.clone(), |group| group.rules.len() * RULE_BYTES)?;
        Ok((groups.into_iter().map(|group| shown(caller, group.clone())).collect(), next))
    }

    /// Creates or replaces a group. The instances that have it get new versions.
    pub async fn put_security_group_detailed(
        &self,
        caller: &Caller,
        request: site::SecurityGroup,
    ) -> Result<SecurityGroup, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let now = Timestamp::now();
        let (sent_version, field) = (request.version.clone(), "tenant_organization_id");
        let tenant = caller.tenant_for(field, &request.tenant_organization_id)?;
        check_name("name", &request.name)?;
        let tenant = required_tenant(field, tenant)?;
        let mut group = parse_group(request, &tenant, now)?;
        self.check_group_bounds(caller, &*self.store.cached().await?, &group)?;
        let precount = self.check_group_early(caller, &group, &sent_version)?;
        let (mut tx, site) = self.begin_counting(caller).await?;
        self.check_group_bounds(caller, &site, &group)?;
        self.admit_tenant(&mut tx, caller, &group.tenant).await?;
        match group_of(&mut tx, &tenant, &group.name).await? {
            Some(known) if caller.only_creates() => return Err(name_taken("a security group", &known.name)),
            Some(known) => {
                let is_change = group.rules != known.rules || group.stateful_egress != known.stateful_egress;
                check_version_of_change(&sent_version, known.version, is_change)?;
                group.name = known.name;
            }
            None => {
                group.name = caller.name_to_store(&group.name)?;
                let known_as = ScopedName::as_known(&group.name, &tenant).name;
                if let Some(namesake) = group_of(&mut tx, &tenant, known_as).await? {
                    return Err(name_taken("a security group", &namesake.name));
                }
            }
        }
        let group = put_security_group(&mut tx, group, now)
            .await
            .map_err(|error| OpError::from(error).for_new_name().about("name"))?;
        self.check_group_change(&mut tx, &group.name, precount.as_ref()).await?;
        tx.describe_for(&group.tenant, format!("set security group {} (V{})", group.name, group.version.number()));
        tx.commit_if_changed().await?;
        Ok(shown(caller, group))
    }

    /// Refuses a group that the site in memory shows to be stale, or too large for a DPU. That takes no writer.
    fn check_group_early(
        &self,
        caller: &Caller,
        group: &SecurityGroup,
        sent_version: &str,
    ) -> Result<Option<Precount>, DetailedError> {
        let Some(cache) = self.cached_now() else { return Ok(None) };
        let tenant = TenantName::new(&group.tenant);
        let own_group = |name: String| cache.networks().group(&name).filter(|it| tenant.is(&it.tenant)).cloned();
        let known = ScopedName { name: &group.name, tenant: &tenant }.candidates().into_iter().find_map(own_group);
        let Some(known) = known else { return Ok(None) };
        if caller.only_creates() {
            return Err(name_taken("a security group", &known.name));
        }
        let is_change = group.rules != known.rules || group.stateful_egress != known.stateful_egress;
        check_version_of_change(sent_version, known.version, is_change)?;
        let Some(site) = self.rollouts.network() else { return Ok(None) };
        let changed = SecurityGroup { name: known.name, ..group.clone() };
        Precount::of_group(site, &cache, changed).map(Some).map_err(|overflow| overflow_error("rules", overflow))
    }

    /// Deletes a group that nothing uses.
    pub async fn delete_security_group(&self, caller: &Caller, name: &str) -> Result<(), OpError> {
        caller.require(Permission::ManageBelongings)?;
        let mut tx = self.begin(caller).await?;
        let name = &match caller.tenant() {
            Some(tenant) => group_of(&mut tx, &TenantName::new(tenant), name).await?.ok_or_else(|| missing(name))?.name,
            None => name.to_owned(),
        };
        let owner = tx.security_group(name).await?.map(|group| group.tenant).unwrap_or_default();
        if let Err(error) = delete_security_group(&mut tx, name).await {
            return Err(deletion_refusal(&mut tx, caller, name, error).await?);
        }
        tx.describe_for(&owner, format!("deleted security group {name}"));
        tx.commit().await
    }

    /// Attaches a group to a VPC, or detaches the one that it has.
    pub async fn attach_security_group_detailed(
        &self,
        caller: &Caller,
        vpc: &str,
        group: Option<&str>,
    ) -> Result<(), DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let mut tx = self.begin(caller).await?;
        let vpc = &known_vpc(&mut tx, caller, vpc).await?;
        let stored = match group {
            Some(name) => group_of(&mut tx, &TenantName::new(&vpc.tenant), name).await?,
            None => None,
        };
        let group = stored.as_ref().map(|stored| stored.name.as_str()).or(group);

        let attached = attach_security_group(&mut tx, vpc, group, Timestamp::now()).await;
        attached.map_err(|error| OpError::from(error).about("group"))?;
        self.check_change_of(&mut tx, "group", &[vpc.id]).await?;
        tx.describe_for(
            &vpc.tenant,
            match group {
                Some(group) => format!("attached security group {group} to VPC {}", vpc.name),
                None => format!("detached the security group of VPC {}", vpc.name),
            },
        );
        Ok(tx.commit_if_changed().await?)
    }
}

/// The group that a name stands for within a tenant.
pub(in crate::ops) async fn group_of(
    tx: &mut Tx,
    tenant: &TenantName,
    name: &str,
) -> Result<Option<SecurityGroup>, OpError> {
    let scoped = ScopedName { name, tenant };
    for name in scoped.candidates() {
        if let Some(group) = tx.security_group(&name).await?.filter(|group| tenant.is(&group.tenant)) {
            return Ok(Some(group));
        }
    }
    Ok(None)
}

/// Says why a group cannot be deleted, and by its reason whether waiting helps.
async fn deletion_refusal(
    tx: &mut Tx,
    caller: &Caller,
    name: &str,
    error: SecurityGroupError,
) -> Result<OpError, StoreError> {
    if !matches!(error, SecurityGroupError::InUse { .. }) {
        return Ok(error.into());
    }
    if tx.vpcs_with_group(name).await?.is_empty() {
        let users = tx.instances_using(Used::Group(name)).await?;
        if let Some(refusal) = refusal_by_users(caller, &format!("security group `{name}` is that of"), &users) {
            return Ok(refusal);
        }
    }
    Ok(OpError::from(error).because(Reason::InUse))
}

fn shown(caller: &Caller, group: SecurityGroup) -> SecurityGroup {
    SecurityGroup { name: caller.shown(&group.name).to_owned(), ..group }
}

fn missing(name: &str) -> OpError {
    StoreError::missing("security group", name.escape_default()).into()
}

fn parse_group(
    group: site::SecurityGroup,
    tenant: &TenantName,
    now: Timestamp,
) -> Result<SecurityGroup, DetailedError> {
    let rules = parse_rules("rules", group.rules).map_err(|error| invalid_field(&error.field, error.fault))?;
    Ok(SecurityGroup {
        name: group.name,
        tenant: tenant.to_string(),
        version: ConfigVersion::first(now.micros()),
        stateful_egress: group.stateful_egress,
        rules,
        created_at: now,
    })
}
