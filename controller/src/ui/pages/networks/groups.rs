//! The list of security groups.

use app::ops::network_state;
use fleet::SecurityGroup;
use maud::{Markup, html};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use super::group::{state_badge, users_links};
use crate::ui::{
    list::{Layout, List, Row},
    order::{Columns, Order},
    parts::{group_link, tenant_link},
    route::Filters,
    sources::PageSources,
};

const COLUMNS: Columns = &["name", "tenant"];

#[derive(Serialize)]
pub(in crate::ui::pages) struct ListedGroup {
    name: String,
    tenant: String,
    rules: usize,
    state: &'static str,
}

pub(in crate::ui::pages) async fn load(sources: &PageSources, filters: Filters) -> Result<List<ListedGroup>, Status> {
    let (cache, order) = (sources.view().await?, Order::of(&filters, COLUMNS)?);
    let listed = |group: &SecurityGroup| ListedGroup {
        name: group.name.clone(),
        tenant: group.tenant.clone(),
        rules: group.rules.len(),
        state: network_state(cache.is_deleting_group(&group.name)),
    };
    let mut all: Vec<_> = cache.networks().groups().map(listed).collect();
    all.retain(|group| filters.is_in("name", &group.name) && filters.allows("tenant", &group.tenant));
    let (rows, next) = order.page(all, &filters, |group| match order.column {
        "tenant" => format!("{}\n{}", group.tenant, group.name),
        _ => group.name.clone(),
    })?;
    Ok(List { rows, summary: (), next, filters, order })
}

impl Row for ListedGroup {
    const LAYOUT: Layout = Layout {
        path: "/security-groups",
        title: "Security groups",
        key: "groups",
        heads: &["Group", "Tenant", "Rules", "Used by"],
        fields: &[("name", "Name", "web"), ("tenant", "Tenant", "acme")],
        none: "There is no such group.",
    };

    type Summary = ();

    fn cells(&self, _: Timestamp) -> Markup {
        html! {
            td { (group_link(&self.name)) (state_badge(self.state)) }
            td { (tenant_link(&self.tenant)) }
            td.number { (self.rules) }
            td { (users_links(&self.name)) }
        }
    }
}
