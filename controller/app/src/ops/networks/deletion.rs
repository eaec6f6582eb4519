//! Deletes VPCs and security groups, at once or as soon as no DPU can use them.
//!
//! # Invariant
//!
//! A VPC keeps its VNIs and prefixes, and a group its rules, until no DPU can use them. Its tenant need not wait for that:
//! the deletion is accepted when only released instances are left, and the name can be used again at once.
//!
//! # The failure that it prevents
//!
//! The release of a host with a pulled cable waits for an operator. Its tenant could not delete the VPC until then. If the
//! VPC went at once, the next tenant could get the VNI that this host's DPU still runs.
//!
//! # Order of steps
//!
//! 1. Try to delete it at once.
//! 2. If only what ends by itself is in the way, record the deletion. From then on, nothing new can use it.
//! 3. If a new VPC or group wants the name, give the former one a name with a random end.
//! 4. The driver `deletions` repeats step 1, with the same checks, until that succeeds.

use std::sync::Arc;

use fleet::{Deletion, SecurityGroup, SiteCache, Used, Vpc, VpcPrefix};
use store::{StoreError, Tx};

use super::{
    name_reuse::refusal_by_lasting_user,
    security_group::{group_of, missing_group},
    vpc::{known_vpc, told},
};
use crate::{
    change::ChangeContext,
    network::{SecurityGroupError, VpcError, delete_security_group, delete_vpc},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
        in_use::refusal_by_users,
        reason::Reason,
        tenant_name::{ScopedName, TenantName},
    },
};

/// Says when a group that is in use is deleted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum IfInUse {
    Never,
    WhenUnused,
}

/// Returns the word that the API has for a VPC's or a group's state.
#[must_use]
pub fn network_state(is_deleting: bool) -> &'static str {
    if is_deleting { "deleting" } else { "active" }
}

impl Operations {
    /// Deletes a VPC that has no peer, and no instance that is not being released.
    pub async fn delete_vpc(&self, caller: &Caller, id_or_name: &str) -> Result<(), OpError> {
        caller.require(Permission::ManageBelongings)?;
        let (mut tx, cache) = self.begin_alone(caller).await?;
        let vpc = &known_vpc(&mut tx, caller, id_or_name).await?;
        if cache.is_deleting_vpc(vpc.id) {
            return tx.confirm().await;
        }
        if let Err(error) = delete_vpc(&mut tx, vpc).await {
            check_vpc_can_wait(&mut tx, caller, vpc, error).await?;
            tx.add_deletion(&Deletion::Vpc(vpc.id)).await?;
        }
        tx.describe_for(&vpc.tenant, format!("deleted VPC {}", vpc.name));
        tx.commit().await
    }

    /// Deletes a group whose VPCs and instances, if it has any, are being deleted.
    pub async fn delete_security_group(&self, caller: &Caller, name: &str) -> Result<(), OpError> {
        self.delete_group(caller, name, IfInUse::Never).await
    }

    /// Deletes a group as soon as nothing uses it. Until then, it stays in effect.
    pub async fn delete_security_group_when_unused(&self, caller: &Caller, name: &str) -> Result<(), OpError> {
        self.delete_group(caller, name, IfInUse::WhenUnused).await
    }

    async fn delete_group(&self, caller: &Caller, name: &str, if_in_use: IfInUse) -> Result<(), OpError> {
        caller.require(Permission::ManageBelongings)?;
        let (mut tx, cache) = self.begin_alone(caller).await?;
        let found = match caller.tenant() {
            Some(tenant) => group_of(&mut tx, &TenantName::new(tenant), name).await?,
            None => tx.security_group(name).await?,
        };
        let SecurityGroup { name, tenant, .. } = found.ok_or_else(|| missing_group(name))?;
        if cache.is_deleting_group(&name) {
            return tx.confirm().await;
        }
        match delete_security_group(&mut tx, &name).await {
            Err(SecurityGroupError::InUse { .. }) => {
                if if_in_use == IfInUse::Never
                    && let Some(refusal) = refusal_by_lasting_user(&mut tx, &cache, caller, &name).await?
                {
                    return Err(refusal);
                }
                tx.add_deletion(&Deletion::Group(name.clone())).await?;
            }
            deleted => deleted?,
        }
        tx.describe_for(&tenant, format!("deleted security group {name}"));
        tx.commit().await
    }

    /// Removes the VPCs and the groups whose deletion was accepted, and that no DPU can use any more.
    pub async fn finish_deletions(&self) -> Result<(), StoreError> {
        let cache = self.store.cached().await?;
        for deletion in cache.deletions.all() {
            if self.store.check_pause().is_err() || is_plainly_in_use(&cache, &deletion) {
                continue;
            }
            let (mut tx, cache) = ChangeContext::new(&self.store, None).with_dirty(&self.dirty).begin_alone().await?;
            // A new group of the same name can have taken its place.
            if cache.deletions.get(&deletion.name()).contains(&deletion) && try_to_finish(&mut tx, &deletion).await? {
                tx.commit().await?;
            }
        }
        Ok(())
    }

    /// Returns the state of a VPC, as the API shows it.
    pub async fn vpc_state(&self, vpc: &Vpc) -> Result<&'static str, OpError> {
        Ok(network_state(self.store.cached().await?.is_deleting_vpc(vpc.id)))
    }

    /// Returns the state of a group that an operation has returned.
    pub async fn security_group_state(&self, group: &SecurityGroup) -> Result<&'static str, OpError> {
        let cache = self.store.cached().await?;
        let tenant = TenantName::new(&group.tenant);
        let is_own = |name: &String| cache.networks().group(name).is_some_and(|stored| tenant.is(&stored.tenant));
        let stored = ScopedName { name: &group.name, tenant: &tenant }.candidates().into_iter().find(is_own);
        Ok(network_state(stored.is_some_and(|name| cache.is_deleting_group(&name))))
    }

    /// Refuses to change, or to begin to use, a VPC that is being deleted.
    pub(in crate::ops) fn check_vpc_stays(&self, vpc: &Vpc) -> Result<(), OpError> {
        if self.cache_for_deletions()?.is_deleting_vpc(vpc.id) {
            return Err(being_deleted("VPC", &vpc.name));
        }
        Ok(())
    }

    /// Refuses the same for the group with this stored name.
    pub(in crate::ops) fn check_group_stays(&self, name: &str) -> Result<(), OpError> {
        if self.cache_for_deletions()?.is_deleting_group(name) {
            return Err(being_deleted("security group", name));
        }
        Ok(())
    }

    /// Without the cache, nobody knows what is being deleted.
    fn cache_for_deletions(&self) -> Result<Arc<SiteCache>, OpError> {
        self.cached_now().ok_or_else(|| OpError::Unavailable("the site is being read from its database".to_owned()))
    }
}

/// Its reason tells this from a refusal by one host, after which an allocation would try another.
fn being_deleted(kind: &str, name: &str) -> OpError {
    OpError::FailedPrecondition(format!("{kind} `{name}` is being deleted")).because(Reason::Refused)
}

/// Returns the refusal for a VPC that cannot be removed now, unless its deletion can wait for what is in the way.
async fn check_vpc_can_wait(tx: &mut Tx, caller: &Caller, vpc: &Vpc, error: VpcError) -> Result<(), OpError> {
    let reason = match error {
        VpcError::InUse { .. } => {
            let mut users = tx.instances_using(Used::Vpc(vpc.id)).await?;
            users.retain(|user| user.deletion_requested_at.is_none());
            if users.is_empty() {
                return Ok(());
            }
            // An instance that moves to another VPC leaves this one by itself.
            users.retain(|user| user.target_interfaces().iter().any(|interface| interface.vpc == vpc.id));
            match refusal_by_users(caller, &format!("VPC `{}` is used by", vpc.name), &users) {
                Some(refusal) => return Err(refusal),
                None => Reason::TryAgain,
            }
        }
        // An operator can do something about this, and is told what. A tenant cannot.
        VpcError::Held { .. } if caller.tenant().is_some() => return Ok(()),
        VpcError::Held { .. } => {
            // Only an operator frees the addresses of an instance that the site has forgotten.
            let forgotten = tx.forgotten_addresses().await?;
            let mut nets = vpc.prefixes.iter().flat_map(VpcPrefix::nets);
            if nets.any(|net| forgotten.iter().any(|held| net.contains(&held.address))) {
                Reason::InUse
            } else {
                Reason::TryAgain
            }
        }
        VpcError::Peered { .. } => Reason::InUse,
        _ => return Err(told(caller, error)),
    };
    Err(told(caller, error).because(reason))
}

/// Returns true if the site in memory shows that the deletion has to wait. That takes no writer.
fn is_plainly_in_use(cache: &SiteCache, deletion: &Deletion) -> bool {
    match deletion {
        Deletion::Vpc(id) => !cache.hosts_using(Used::Vpc(*id)).is_empty(),
        Deletion::Group(name) => {
            !cache.hosts_using(Used::Group(name)).is_empty()
                || cache.networks().vpcs().any(|vpc| vpc.security_group.as_ref() == Some(name))
        }
        _ => true,
    }
}

/// Returns true if the VPC or the group is removed.
async fn try_to_finish(tx: &mut Tx, deletion: &Deletion) -> Result<bool, StoreError> {
    match deletion {
        Deletion::Vpc(id) => {
            let Some(vpc) = tx.vpcs_by_id(&[*id]).await?.pop() else {
                return tx.remove_deletion(deletion).await.map(|()| true);
            };
            match delete_vpc(tx, &vpc).await {
                Err(VpcError::Store(error)) => Err(error),
                outcome => Ok(outcome.is_ok()),
            }
        }
        Deletion::Group(name) => match delete_security_group(tx, name).await {
            Err(SecurityGroupError::Store(error)) => Err(error),
            outcome => Ok(outcome.is_ok()),
        },
        _ => Ok(false),
    }
}
