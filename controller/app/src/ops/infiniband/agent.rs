//! The calls of the fabric's agent, and the fabric as operators see it.

use proto::{
    fabric::{FabricConfig, FabricStatus},
    site,
};
use types::{Timestamp, infiniband::FabricSettings};

use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::OpError,
};

fn no_fabric() -> OpError {
    OpError::FailedPrecondition("the site has no InfiniBand partitions: give `infiniband` in the site file".to_owned())
}

impl Operations {
    pub(super) fn fabric_settings(&self) -> Result<&FabricSettings, OpError> {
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

    /// The fabric, with all ports of a host, or the troubled ones of all for an empty `host`.
    pub async fn fabric_overview(&self, caller: &Caller, host: &str) -> Result<site::Fabric, OpError> {
        caller.require(Permission::Read)?;
        let site = self.store.cached().await?;
        let host = (!host.is_empty()).then(|| site.find(host)).transpose()?;
        self.fabric.overview(&site, self.queries.switches(), host.as_ref()).ok_or_else(no_fabric)
    }
}
