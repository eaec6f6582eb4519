//! What tenants see of their instances.

use app::trouble::is_in_emergency;
use fleet::InstanceId;
use maud::{Markup, html};
use proto::{
    forge::{InstancesByIdsRequest, forge_server::Forge as _},
    site::HostSummary,
};
use serde::Serialize;
use tonic::Status;

use super::parts::{badge, clipped};
use crate::api::{as_viewer, forge::ForgeService};

/// An instance's status, without its config, which can have the tenant's secrets.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct TenantView {
    /// NICo's state, which only programs get. It is empty if the instance is gone.
    state: String,
    pub(super) actual_state: String,
    pub(super) state_details: String,
    pub(super) public_addresses: Vec<String>,
    /// The instance's host has an urgent alert, such as a leak.
    #[serde(skip)]
    is_in_emergency: bool,
}

impl TenantView {
    pub(super) async fn of(forge: &ForgeService, instance: InstanceId) -> Result<Self, Status> {
        let request = as_viewer(InstancesByIdsRequest { instance_ids: vec![instance.into()] });
        let found = forge.find_instances_by_ids(request).await?.into_inner().instances.pop();
        let Some(status) = found.and_then(|found| found.status) else { return Ok(Self::default()) };
        let of_nico = status.tenant.unwrap_or_default();
        let actual = status.actual.unwrap_or_default();
        Ok(Self {
            state: of_nico.state().as_str_name().to_lowercase(),
            actual_state: actual.state,
            state_details: clipped(&of_nico.state_details, 600),
            public_addresses: actual.public_addresses,
            is_in_emergency: false,
        })
    }

    /// Returns the same view in the colour of the gravest thing that is known of the instance's host.
    pub(super) fn on(self, host: &HostSummary) -> Self {
        Self { is_in_emergency: is_in_emergency(host), ..self }
    }

    pub(super) fn tone(&self) -> &'static str {
        match self.actual_state.as_str() {
            _ if self.is_in_emergency => "bad",
            "ready" if self.state_details.is_empty() => "good",
            "ready" => "late",
            "failed" | "invalid" => "bad",
            _ => "used",
        }
    }

    pub(super) fn html(&self) -> Markup {
        html! { (badge(self.tone(), &self.actual_state)) " " (self.state_details) }
    }
}
