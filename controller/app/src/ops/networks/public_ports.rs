//! Checks what the port of a public address needs, when the address is attached and at every later change.

use std::collections::{BTreeSet, HashSet};

use fleet::{
    Instance,
    network::{Excess, NetworkSizes, PublicObstacle, public_port},
};
use store::Tx;

use crate::ops::{
    context::Operations,
    detailed_error::{DetailedError, field_error},
    error::OpError,
    reason::Reason,
};

/// Why an instance cannot have public addresses.
#[derive(Debug, thiserror::Error)]
pub(in crate::ops) enum Unfit {
    #[error("{0}")]
    Obstacle(PublicObstacle),
    #[error("with room for public addresses, a DPU would have {0}")]
    TooLarge(Excess),
}

impl Operations {
    /// Examines an instance as `tx` finds its networks. Both sides of a network update and of an open rollout count. The
    /// DPU's software is examined last.
    pub(in crate::ops) async fn unfit_for_public(
        &self,
        tx: &mut Tx,
        instance: &Instance,
    ) -> Result<Option<Unfit>, OpError> {
        let mut sites = vec![self.active_network()?];
        let target = self.rollouts.fleet.view().and_then(|view| view.target.clone());
        sites.extend(target.map(|target| target.network.clone()));
        let record = tx.host_record(&instance.host).await?;
        let (vpcs, groups) = tx.networks_of(std::slice::from_ref(instance)).await?;
        let vpcs = Vec::from_iter(&vpcs);
        let groups = Vec::from_iter(&groups);

        let mut vpcs_of_port = Vec::new();
        for interfaces in [instance.interfaces.as_slice(), instance.target_interfaces()] {
            match public_port(interfaces).and_then(|port| vpcs.iter().find(|vpc| vpc.id == port.vpc)) {
                Some(vpc) => vpcs_of_port.push(*vpc),
                None => return Ok(Some(Unfit::Obstacle(PublicObstacle::NoPort))),
            }
        }
        for site in &sites {
            if let Some(obstacle) = vpcs_of_port.iter().find_map(|vpc| PublicObstacle::in_network(site, instance, vpc))
            {
                return Ok(Some(Unfit::Obstacle(obstacle)));
            }
            if let Some(excess) = NetworkSizes::new(site, &vpcs, &groups).with_public_addresses().excess(instance) {
                return Ok(Some(Unfit::TooLarge(excess)));
            }
        }
        Ok(vpcs_of_port.iter().find_map(|vpc| PublicObstacle::in_software(&record, vpc)).map(Unfit::Obstacle))
    }

    /// Refuses a change of an instance's interfaces or group that its public addresses cannot bear.
    pub(in crate::ops) async fn check_public_update(
        &self,
        tx: &mut Tx,
        before: &Instance,
        after: &Instance,
    ) -> Result<(), DetailedError> {
        if before.config.network == after.config.network {
            if before.own_group() == after.own_group() {
                return Ok(());
            }
            return self.check_public_users(tx, "config.network_security_group_id", std::slice::from_ref(after)).await;
        }
        if tx.public_addresses_on(after.id).await?.is_empty() {
            return Ok(());
        }
        match self.unfit_for_public(tx, after).await? {
            Some(unfit) => Err(still_attached("config.network.interfaces", after, &unfit)),
            None => Ok(()),
        }
    }

    /// Refuses a change of VPCs or groups, made in `tx`, that the public addresses of these instances cannot bear.
    pub(super) async fn check_public_users(
        &self,
        tx: &mut Tx,
        field: &str,
        users: &[Instance],
    ) -> Result<(), DetailedError> {
        if self.rollouts.servers().public_pools.is_empty() {
            return Ok(());
        }
        let tenants: BTreeSet<&str> = users.iter().map(|instance| instance.tenant.as_str()).collect();
        let mut public_instances = HashSet::new();
        for tenant in tenants {
            public_instances.extend(tx.public_instances_of(tenant).await?);
        }
        for instance in users {
            if !public_instances.contains(&instance.id) {
                continue;
            }
            match self.unfit_for_public(tx, instance).await? {
                // Such a change has no bearing on a DPU's software.
                None | Some(Unfit::Obstacle(PublicObstacle::Software)) => {}
                Some(unfit) => return Err(still_attached(field, instance, &unfit)),
            }
        }
        Ok(())
    }
}

fn still_attached(field: &str, instance: &Instance, unfit: &Unfit) -> DetailedError {
    let why = format!("detach the public addresses of instance {} first, because {unfit}", instance.id);
    field_error(OpError::FailedPrecondition, field, why).because(Reason::InUse)
}
