//! Stores, finds and attaches security groups.

use fleet::{
    SecurityGroup,
    network::{parse_rules, widening},
};
use proto::{ConfigVersion, site};
use store::{StoreError, Tx};
use types::Timestamp;

use super::{limits::overflow_error, name_reuse::make_way_for_group, precount::Precount, vpc::known_vpc};
use crate::{
    network::{attach_security_group, put_security_group},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, invalid_field, name_taken},
        error::OpError,
        fields::{check_name, check_version_of_change, required_tenant},
        paging::Page,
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
        found.map(|group| shown(caller, group.clone())).ok_or_else(|| missing_group(name))
    }

    /// A page of the groups by name, with the token of the next.
    pub async fn security_group_page(
        &self,
        caller: &Caller,
        tenant: &str,
        page: Page<'_>,
    ) -> Result<(Vec<SecurityGroup>, String), DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        let site = self.store.cached().await?;
        let networks = site.networks();
        let asked = TenantFilter::from_request(tenant);
        let seen = networks.groups().filter(|group| caller.lists(&asked, &group.tenant));
        let (groups, next) =
            page.pick_fitting(seen, |group| group.name.clone(), |group| group.rules.len() * RULE_BYTES)?;
        Ok((groups.into_iter().map(|group| shown(caller, group.clone())).collect(), next))
    }

    /// Creates or replaces a group. The instances that have it get new versions. While the site is paused, an operator
    /// can only narrow one.
    pub async fn put_security_group_detailed(
        &self,
        caller: &Caller,
        request: site::SecurityGroup,
    ) -> Result<SecurityGroup, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let now = Timestamp::now();
        let sent_version = request.version.clone();
        let field = "tenant_organization_id";
        let tenant = caller.tenant_for(field, &request.tenant_organization_id)?;
        check_name("name", &request.name)?;
        let tenant = required_tenant(field, tenant)?;
        let mut group = parse_group(request, &tenant, now)?;
        self.check_group_bounds(caller, &*self.store.cached().await?, &group)?;
        let precount = self.check_group_early(caller, &group, &sent_version)?;
        let is_repair = self.repairs_paused_site(caller)?;
        let (mut tx, site) = if is_repair {
            let site = self.cached().await?;
            (self.begin_even_if_paused(caller).await?, site)
        } else {
            self.begin_counting(caller).await?
        };
        self.check_group_bounds(caller, &site, &group)?;
        self.admit_tenant(&mut tx, caller, &group.tenant).await?;
        let mut known = group_of(&mut tx, &tenant, &group.name).await?;
        let former = known.clone().filter(|known| site.is_deleting_group(&known.name));
        if let Some(former) = &former
            && make_way_for_group(&mut tx, &site, caller, former).await?
        {
            // A request with a version is a change of the former group.
            if !sent_version.is_empty() {
                self.check_group_stays(&former.name)?;
            }
            known = None;
        }
        if is_repair {
            check_narrows(known.as_ref(), &group)?;
        }
        match known {
            Some(known) if caller.only_creates() && former.is_none() => {
                return Err(name_taken("a security group", &known.name));
            }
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
        let Some(known) = known.filter(|known| !cache.is_deleting_group(&known.name)) else { return Ok(None) };
        if caller.only_creates() {
            return Err(name_taken("a security group", &known.name));
        }
        let is_change = group.rules != known.rules || group.stateful_egress != known.stateful_egress;
        check_version_of_change(sent_version, known.version, is_change)?;
        let Some(site) = self.rollouts.network() else { return Ok(None) };
        let changed = SecurityGroup { name: known.name, ..group.clone() };
        Precount::of_group(site, &cache, changed).map(Some).map_err(|overflow| overflow_error("rules", overflow))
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
        self.check_vpc_stays(vpc)?;
        if let Some(group) = group.filter(|group| vpc.security_group.as_deref() != Some(group)) {
            self.check_group_stays(group).map_err(|error| error.about("group"))?;
        }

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

/// Refuses a new group, and one that permits more than before.
fn check_narrows(known: Option<&SecurityGroup>, group: &SecurityGroup) -> Result<(), OpError> {
    match widening(known.ok_or(StoreError::Paused)?, group) {
        Some(gained) => Err(OpError::FailedPrecondition(format!(
            "the site is paused, so a group can only be narrowed until `sitectl resume`, and this one would permit {gained}"
        ))),
        None => Ok(()),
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

fn shown(caller: &Caller, group: SecurityGroup) -> SecurityGroup {
    SecurityGroup { name: caller.shown(&group.name).to_owned(), ..group }
}

pub(super) fn missing_group(name: &str) -> OpError {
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
