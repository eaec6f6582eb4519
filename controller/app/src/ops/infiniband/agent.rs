//! The calls of the fabric's agent, and the fabric as operators see it.

use proto::{
    fabric::{FabricConfig, FabricStatus},
    site,
};
use types::{
    Timestamp,
    infiniband::{FabricSettings, Guid},
};

use crate::{
    infiniband::{known_managers, put_known_managers},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
    },
};

fn no_fabric() -> OpError {
    OpError::FailedPrecondition("the site has no InfiniBand partitions: give `infiniband` in the site file".to_owned())
}

impl Operations {
    pub(in crate::ops) fn fabric_settings(&self) -> Result<&FabricSettings, OpError> {
        self.queries.switches().fabric.as_deref().ok_or_else(no_fabric)
    }

    /// What the fabric should have; only its version if the agent knows that.
    pub fn fabric_config(&self, caller: &Caller, known_version: &str) -> Result<FabricConfig, OpError> {
        caller.require(Permission::RunFabricAgent)?;
        self.fabric_settings()?;
        let config =
            self.fabric.config().ok_or_else(|| OpError::Unavailable("the controller is starting".to_owned()))?;
        let unchanged = FabricConfig { version: config.version.clone(), ..Default::default() };
        Ok(if config.version == known_version { unchanged } else { FabricConfig::clone(&config) })
    }

    /// Takes a report of the agent. The driver `infiniband` stores what it changes.
    pub fn report_fabric(&self, caller: &Caller, status: FabricStatus) -> Result<(), OpError> {
        caller.require(Permission::RunFabricAgent)?;
        self.fabric_settings()?;
        self.fabric.take_report(status, Timestamp::now());
        Ok(())
    }

    /// Forgets a subnet manager that has left the fabric, so that no host waits for its agent any more.
    pub async fn delete_subnet_manager(&self, caller: &Caller, guid: &str) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        self.fabric_settings()?;
        let guid: Guid = guid.parse().map_err(|error| invalid("guid", error))?;
        if self.fabric.has_manager(guid) {
            return Err(OpError::FailedPrecondition(format!(
                "the subnet manager {guid} is on the fabric: stop it first"
            )));
        }
        let mut tx = self.begin(caller).await?;
        let mut known = known_managers(&mut tx).await?;
        if !known.remove(&guid) {
            return Err(OpError::NotFound(format!("there is no subnet manager {guid}")));
        }
        put_known_managers(&mut tx, &known).await?;
        tx.describe(format!("deleted subnet manager {guid}"));
        tx.commit().await?;
        self.fabric.note_changed_managers();
        Ok(())
    }

    /// The fabric, with all ports of a host, or the troubled ones of all for an empty `host`.
    pub async fn fabric_overview(&self, caller: &Caller, host: &str) -> Result<site::Fabric, OpError> {
        caller.require(Permission::Read)?;
        let site = self.store.cached().await?;
        let host = (!host.is_empty()).then(|| site.find(host)).transpose()?;
        self.fabric.overview(&site, self.queries.switches(), host.as_ref()).ok_or_else(no_fabric)
    }
}
