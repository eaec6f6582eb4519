//! The instances of tenants, by the name of their host.

use maud::{Markup, html};
use proto::forge::{InstancesByIdsRequest, forge_server::Forge as _};
use serde::Serialize;
use tonic::{Request, Status};
use types::Timestamp;

use crate::ui::{
    parts::{ROWS, ago, badge, clipped, filter_form, host_link, next_page, state_link, table},
    route::Filters,
    sources::PageSources,
    view::{View, unavailable},
};

#[derive(Serialize)]
pub(super) struct Instances {
    instances: Vec<ListedInstance>,
    /// `from` of the next page.
    next: String,
    #[serde(skip)]
    filters: Filters,
}

/// Without the instance's config, which can have the tenant's secrets.
#[derive(Serialize, Default)]
struct ListedInstance {
    id: String,
    name: String,
    tenant: String,
    host: String,
    host_state: String,
    /// As its tenant sees it.
    state: String,
    state_details: String,
    addresses: Vec<String>,
    created_at: String,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<Instances, Status> {
    let cache = sources.store.cached().await.map_err(unavailable)?;
    let (mut instances, mut instance_ids, mut next) = (Vec::<ListedInstance>::new(), Vec::new(), String::new());
    for record in cache.after(filters.get("from")) {
        tokio::task::consume_budget().await;
        let Some(instance) = &record.instance else { continue };
        if !["", instance.tenant.as_str()].contains(&filters.get("tenant"))
            || !instance.metadata.name.contains(filters.get("name"))
        {
            continue;
        }
        if let Some(last) = instances.get(ROWS - 1) {
            next.clone_from(&last.host);
            break;
        }
        let addresses = instance.interfaces.iter().flat_map(|port| [Some(port.address), port.ipv6]).flatten();
        instance_ids.push(instance.id.into());
        instances.push(ListedInstance {
            id: instance.id.to_string(),
            name: instance.metadata.name.clone(),
            tenant: instance.tenant.clone(),
            host: record.host.name.clone(),
            host_state: record.life.state.to_string(),
            addresses: addresses.map(|address| address.to_string()).collect(),
            created_at: instance.created_at.to_string(),
            ..ListedInstance::default()
        });
    }
    let seen = sources.forge.find_instances_by_ids(Request::new(InstancesByIdsRequest { instance_ids })).await?;
    for seen in seen.into_inner().instances {
        let listed = instances.iter_mut().find(|listed| seen.id.as_ref().is_some_and(|id| id.value == listed.id));
        if let Some((listed, status)) = listed.zip(seen.status.and_then(|status| status.tenant)) {
            (listed.state, listed.state_details) = (status.state().as_str_name().to_lowercase(), status.state_details);
        }
    }
    Ok(Instances { instances, next, filters })
}

impl View for Instances {
    fn title(&self) -> String {
        "Instances".to_owned()
    }

    fn html(&self, now: Timestamp) -> Markup {
        let row = |instance: &ListedInstance| {
            let tone = match instance.state.as_str() {
                "ready" => "good",
                "failed" | "invalid" => "bad",
                _ => "used",
            };
            html! {
                td title=(instance.id) {
                    (clipped(if instance.name.is_empty() { &instance.id } else { &instance.name }, 64))
                }
                td { (clipped(&instance.tenant, 64)) }
                td.text { (badge(tone, &instance.state)) " " (clipped(&instance.state_details, 160)) }
                td { (host_link(&instance.host)) }
                td { (state_link(&instance.host_state)) }
                td { (clipped(&instance.addresses.join(", "), 120)) }
                td { (ago(&instance.created_at, now)) }
            }
        };
        let heads = ["Instance", "Tenant", "The tenant sees", "Host", "State of the host", "Addresses", "Created"];
        html! {
            (filter_form("/instances", &self.filters, &[("tenant", "Tenant", "acme"), ("name", "Name", "web")]))
            section { (table(&heads, self.instances.iter().map(row), "There is no such instance.")) }
            (next_page("/instances", &self.filters, &self.next))
        }
    }
}
