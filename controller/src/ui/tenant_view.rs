//! What tenants see of their instances.

use fleet::InstanceId;
use maud::{Markup, html};
use proto::forge::{InstancesByIdsRequest, forge_server::Forge as _};
use serde::Serialize;
use tonic::Status;

use super::parts::{badge, clipped};
use crate::api::{as_viewer, forge::ForgeService};

/// An instance's status, without its config, which can have the tenant's secrets.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct TenantView {
    /// Empty if the instance is gone.
    pub(super) state: String,
    pub(super) state_details: String,
}

impl TenantView {
    pub(super) async fn of(forge: &ForgeService, instance: InstanceId) -> Result<Self, Status> {
        let request = as_viewer(InstancesByIdsRequest { instance_ids: vec![instance.into()] });
        let found = forge.find_instances_by_ids(request).await?.into_inner().instances.pop();
        let Some(status) = found.and_then(|found| found.status?.tenant) else { return Ok(Self::default()) };
        Ok(Self {
            state: status.state().as_str_name().to_lowercase(),
            state_details: clipped(&status.state_details, 600),
        })
    }

    pub(super) fn tone(&self) -> &'static str {
        match self.state.as_str() {
            "ready" => "good",
            "failed" | "invalid" => "bad",
            _ => "used",
        }
    }

    pub(super) fn html(&self) -> Markup {
        html! { (badge(self.tone(), &self.state)) " " (self.state_details) }
    }
}
