//! The two calls of `fabric-agent`.

use std::time::Duration;

use proto::fabric::{FabricConfig, FabricConfigRequest, FabricStatus};

use super::connection::{Controller, bounded, describe};
use crate::config::{RpcSection, TlsSection};

/// Why a call has failed.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct CallFault(String);

/// The site, seen from the fabric's agent.
pub(crate) struct FabricLink(Controller);

impl FabricLink {
    pub(crate) fn new(controller: Vec<String>, tls: TlsSection, rpc: RpcSection, period: Duration) -> Self {
        Self(Controller::at(controller, tls, rpc, period))
    }

    /// What the fabric should have; `None` if that has the known version.
    pub(crate) async fn fetch(&mut self, known: &str) -> Result<Option<FabricConfig>, CallFault> {
        let mut client = self.0.client().map_err(|fault| CallFault(fault.to_string()))?;
        let call = client.get_fabric_config(FabricConfigRequest { known_version: known.to_owned() });
        let config = bounded(self.0.call_limit(), call).await.map_err(|status| self.failed(&status))?.into_inner();
        Ok(Some(config).filter(|config| config.version != known))
    }

    pub(crate) async fn report(&mut self, status: FabricStatus) -> Result<(), CallFault> {
        let mut client = self.0.client().map_err(|fault| CallFault(fault.to_string()))?;
        bounded(self.0.call_limit(), client.record_fabric_status(status))
            .await
            .map(drop)
            .map_err(|status| self.failed(&status))
    }

    fn failed(&mut self, status: &tonic::Status) -> CallFault {
        self.0.after(status);
        CallFault(describe(status))
    }
}
