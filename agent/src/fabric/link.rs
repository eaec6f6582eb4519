//! What the agent needs of the controller.

use std::fmt::Display;

use proto::fabric::{FabricConfig, FabricStatus};

use crate::controller::{CallFault, FabricLink};

pub(super) trait ControllerLink {
    /// Why a call has failed.
    type Fault: Display;

    /// Returns what the fabric should have, or `None` if that has the known version.
    async fn fetch(&mut self, known: &str) -> Result<Option<FabricConfig>, Self::Fault>;

    async fn report(&mut self, status: FabricStatus) -> Result<(), Self::Fault>;
}

impl ControllerLink for FabricLink {
    type Fault = CallFault;

    async fn fetch(&mut self, known: &str) -> Result<Option<FabricConfig>, CallFault> {
        Self::fetch(self, known).await
    }

    async fn report(&mut self, status: FabricStatus) -> Result<(), CallFault> {
        Self::report(self, status).await
    }
}
