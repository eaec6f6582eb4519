//! `sitectl instance list` and `sitectl instance types`.

use std::collections::HashMap;

use proto::{
    common::InstanceId,
    forge,
    tenants::{ListServersRequest, Server, TenantRef},
};

use super::{
    batch::matching,
    details::{self, INSTANCE},
    lookup::{all, in_batches},
    view::{self, View},
};
use crate::{connect::Controller, failure::Failure, output::Format};

#[derive(clap::Args, Default, PartialEq)]
pub(crate) struct List {
    /// Only the instance with this name, or those that were created with it
    name: Option<String>,
    /// Only those in this state, e.g. `ready`, `stopped` or `failed`
    #[arg(long)]
    state: Option<String>,
    /// Only those with this label
    #[arg(long, short = 'l', visible_alias = "selector", value_name = "KEY[=VALUE]")]
    label: Option<String>,
    /// Only those of this tenant
    #[arg(long)]
    tenant: Option<String>,
    /// Only the one on this host
    #[arg(long)]
    host: Option<String>,
    /// Only those in this rack
    #[arg(long)]
    rack: Option<String>,
    /// Only those of this type
    #[arg(long = "type", value_name = "TYPE")]
    instance_type: Option<String>,
    /// Lists them as the API's servers, with its field names in JSON
    #[arg(long)]
    details: bool,
}

impl List {
    pub(super) async fn run(self, controller: &mut Controller, format: Format) -> Result<String, Failure> {
        if self.details {
            let servers = self.matching(controller).await?;
            return format.list(&servers, details::list(INSTANCE, &servers));
        }
        let is_unfiltered = self == Self::default();
        let servers = self.matching(controller).await?;
        let instances = if is_unfiltered {
            all(controller).await?
        } else {
            let ids = Vec::from_iter(servers.iter().map(|server| InstanceId { value: server.id.clone() }));
            in_batches(controller, &ids).await?
        };
        let mut servers: HashMap<_, _> = servers.into_iter().map(|server| (server.id.clone(), server)).collect();
        let is_for_tenants = controller.is_for_tenants().await;
        let hosts = if is_for_tenants { Vec::new() } else { controller.hosts("").await? };
        let hosts: HashMap<_, _> = hosts.iter().map(|host| (&host.machine_id, host)).collect();
        let view = |instance: forge::Instance| {
            let host = instance.machine_id.as_ref().and_then(|host| hosts.get(&host.id));
            let server = instance.id.as_ref().and_then(|id| servers.remove(&id.value));
            View::new(instance, host.copied()).with_names(server)
        };
        let views: Vec<View> = instances.into_iter().map(view).collect();
        let listing = view::list(&views);
        // A tenant is told of no host. CSV keeps the empty column, since scripts count columns.
        format.list(&views, if is_for_tenants && format != Format::Csv { listing.without("HOST") } else { listing })
    }

    async fn matching(self, controller: &mut Controller) -> Result<Vec<Server>, Failure> {
        let filter = ListServersRequest {
            name: self.name.unwrap_or_default(),
            state: self.state.unwrap_or_default().to_lowercase(),
            label: self.label.unwrap_or_default(),
            tenant: self.tenant.unwrap_or_default(),
            ..Default::default()
        };
        let mut servers = matching(controller, &filter).await?;
        if let Some(name) = self.host {
            let host = controller.host(&name).await?;
            let host = host.ok_or_else(|| Failure::NotFound(format!("there is no host `{name}`")))?;
            servers.retain(|server| server.id == host.instance_id);
        }
        if let Some(rack) = self.rack {
            servers.retain(|server| server.rack == rack);
        }
        if let Some(instance_type) = self.instance_type {
            servers.retain(|server| server.r#type == instance_type);
        }
        Ok(servers)
    }
}

pub(crate) async fn list_types(controller: &mut Controller, tenant: String, format: Format) -> Result<String, Failure> {
    let answer = controller.site.list_instance_types(TenantRef { tenant, ..Default::default() }).await;
    let answer = answer.map_err(controller.failure())?.into_inner();
    format.list(&answer, details::types(&answer.types))
}
