//! Lets a new VPC or security group have the name of one that is being deleted.

use fleet::{Deletion, Instance, SecurityGroup, SiteCache, Used, Vpc};
use store::{StoreError, Tx};
use types::Timestamp;

use crate::{
    network::rename_security_group,
    ops::{
        caller::Caller,
        error::OpError,
        in_use::refusal_by_users,
        reason::Reason,
        tenant_name::{ScopedName, TenantName},
    },
};

/// Takes its name from a VPC that is being deleted.
pub(super) async fn free_name_of_vpc(tx: &mut Tx, vpc: &Vpc) -> Result<(), StoreError> {
    tx.rename_vpc(vpc.id, &retired_name(&vpc.name, &vpc.tenant)).await
}

/// Makes way for a new group of the same name as one that is being deleted, and returns whether that has left. If a VPC
/// or an instance still wants the group, its deletion is called off instead, and the new rules are a change of it.
pub(super) async fn make_way_for_group(
    tx: &mut Tx,
    cache: &SiteCache,
    caller: &Caller,
    former: &SecurityGroup,
) -> Result<bool, StoreError> {
    if refusal_by_lasting_user(tx, cache, caller, &former.name).await?.is_some() {
        tx.remove_deletion(&Deletion::Group(former.name.clone())).await?;
        return Ok(false);
    }
    let name = retired_name(&former.name, &former.tenant);
    rename_security_group(tx, former, &name, Timestamp::now()).await?;
    tx.add_deletion(&Deletion::Group(name)).await?;
    Ok(true)
}

/// Returns the refusal for a group that a VPC or an instance uses which is not being deleted.
pub(super) async fn refusal_by_lasting_user(
    tx: &mut Tx,
    cache: &SiteCache,
    caller: &Caller,
    group: &str,
) -> Result<Option<OpError>, StoreError> {
    let opening = format!("security group `{group}` is that of");
    if let Some(vpc) = tx.vpcs_with_group(group).await?.iter().find(|vpc| !cache.is_deleting_vpc(vpc.id)) {
        return Ok(Some(OpError::FailedPrecondition(format!("{opening} VPC `{}`", vpc.name)).because(Reason::InUse)));
    }
    let users: Vec<Instance> = tx.instances_using(Used::Group(group)).await?;
    Ok(refusal_by_users(caller, &opening, &users))
}

/// Returns a name such as `blue~5f0c2a1e`, which is no longer than a name may be.
fn retired_name(stored: &str, tenant: &str) -> String {
    const KEPT_BYTES: usize = 54;
    let name = ScopedName::as_known(stored, &TenantName::new(tenant)).name;
    let start: String =
        name.char_indices().take_while(|(at, one)| at + one.len_utf8() <= KEPT_BYTES).map(|(_, one)| one).collect();
    format!("{start}~{:.8}", fleet::VpcId::random().to_string())
}
