//! Stores, attaches and deletes security groups, and renews the networks of the instances that use them.

use std::collections::BTreeSet;

use fleet::{Instance, SecurityGroup, Used, Vpc};
use store::{StoreError, Tx};
use types::Timestamp;

use super::vpc::renew_networks;

/// Why a security group cannot be stored or removed.
#[derive(Debug, thiserror::Error)]
pub enum SecurityGroupError {
    /// The tenant has no such group.
    #[error("tenant `{tenant}` has no security group `{name}`")]
    Unknown {
        /// Requested name.
        name: String,
        /// Id of the tenant organization.
        tenant: String,
    },
    /// A VPC or an instance uses it.
    #[error("security group `{name}` is that of {user}")]
    InUse {
        /// Name of the security group.
        name: String,
        /// VPC or instance.
        user: String,
    },
    /// The database failed or refused.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Checks that the tenant has the group, if one is named.
///
/// # Errors
/// [`SecurityGroupError::Unknown`] if not.
pub async fn check_security_group(tx: &mut Tx, name: Option<&str>, tenant: &str) -> Result<(), SecurityGroupError> {
    let Some(name) = name.filter(|name| !name.is_empty()) else { return Ok(()) };
    let known = tx.security_group(name).await?.is_some_and(|group| group.tenant == tenant);
    let unknown = || SecurityGroupError::Unknown { name: types::excerpt(name), tenant: tenant.to_owned() };
    if known { Ok(()) } else { Err(unknown()) }
}

/// Creates a security group, or changes an existing one of the same tenant. A change gives the group and the networks
/// of all instances that use it new versions, which their DPUs have to confirm.
///
/// # Errors
/// If another tenant has the name, or the database fails.
pub async fn put_security_group(
    tx: &mut Tx,
    mut group: SecurityGroup,
    now: Timestamp,
) -> Result<SecurityGroup, SecurityGroupError> {
    let Some(known) = tx.security_group(&group.name).await? else {
        tx.ensure_tenant(&group.tenant, now).await?;
        tx.add_security_group(&group).await?;
        return Ok(group);
    };
    if known.tenant != group.tenant {
        return Err(StoreError::taken("security group", &group.name).into());
    }
    (group.version, group.created_at) = (known.version, known.created_at);
    if group == known {
        return Ok(known);
    }
    group.version = known.version.next(now.micros());
    tx.store_security_group(&group, known.version).await?;
    let mut instances = tx.instances_using(Used::Group(&group.name)).await?;
    let vpcs = tx.vpcs_with_group(&group.name).await?;
    instances.extend(with_group_of(tx, &vpcs).await?);
    renew_networks(tx, now, instances, "its security group was changed").await?;
    Ok(group)
}

/// Sets or removes the security group of a VPC.
///
/// # Errors
/// If the tenant has no such group, or the database fails.
pub async fn attach_security_group(
    tx: &mut Tx,
    vpc: &Vpc,
    group: Option<&str>,
    now: Timestamp,
) -> Result<(), SecurityGroupError> {
    check_security_group(tx, group, &vpc.tenant).await?;
    if vpc.security_group.as_deref() == group {
        return Ok(());
    }
    tx.set_vpc_security_group(vpc.id, group).await?;
    let instances = with_group_of(tx, std::slice::from_ref(vpc)).await?;
    Ok(renew_networks(tx, now, instances, "its VPC got another security group").await?)
}

/// Removes a security group that nothing uses.
///
/// # Errors
/// [`SecurityGroupError::InUse`] if something uses it.
pub async fn delete_security_group(tx: &mut Tx, name: &str) -> Result<(), SecurityGroupError> {
    let in_use = |user: String| SecurityGroupError::InUse { name: name.to_owned(), user };
    if let Some(vpc) = tx.vpcs_with_group(name).await?.first() {
        return Err(in_use(format!("VPC `{}`", vpc.name)));
    }
    if let Some(instance) = tx.instances_using(Used::Group(name)).await?.first() {
        return Err(in_use(format!("instance {}", instance.id)));
    }
    Ok(tx.remove_security_group(name).await?)
}

/// Gives a group another name, by which its VPCs and instances have it from then on. Its rules stay.
pub(crate) async fn rename_security_group(
    tx: &mut Tx,
    group: &SecurityGroup,
    name: &str,
    now: Timestamp,
) -> Result<(), StoreError> {
    tx.add_security_group(&SecurityGroup { name: name.to_owned(), ..group.clone() }).await?;
    let mut instances = tx.instances_using(Used::Group(&group.name)).await?;
    for instance in &mut instances {
        instance.config.network_security_group_id = Some(name.to_owned());
        tx.store_instance(instance, instance.config_version, instance.desired_instance_version).await?;
    }
    let vpcs = tx.vpcs_with_group(&group.name).await?;
    for vpc in &vpcs {
        tx.set_vpc_security_group(vpc.id, Some(name)).await?;
    }
    instances.extend(with_group_of(tx, &vpcs).await?);
    tx.remove_security_group(&group.name).await?;
    // The configuration of a DPU has the name.
    renew_networks(tx, now, instances, "its security group was renamed").await
}

/// Instances that the group of one of these VPCs applies to.
async fn with_group_of(tx: &mut Tx, vpcs: &[Vpc]) -> Result<Vec<Instance>, StoreError> {
    let ids: BTreeSet<_> = vpcs.iter().map(|vpc| vpc.id).collect();
    let mut instances = tx.instances_using_any(&Vec::from_iter(ids.iter().copied().map(Used::Vpc))).await?;
    instances.retain(|one| one.own_group().is_none() && one.interfaces.iter().any(|has| ids.contains(&has.vpc)));
    Ok(instances)
}
