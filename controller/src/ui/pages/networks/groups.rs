//! The list of security groups.

use fleet::SecurityGroup;
use maud::{Markup, html};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use super::group::users_links;
use crate::ui::{
    order::{Columns, Order},
    parts::{ROWS, filter_form, group_link, next_page, next_row, table, tenant_link},
    route::Filters,
    sources::PageSources,
    view::{View, unavailable},
};

const PATH: &str = "/security-groups";
const COLUMNS: Columns = &["name", "tenant"];

#[derive(Serialize)]
pub(in crate::ui::pages) struct Groups {
    groups: Vec<ListedGroup>,
    /// `from` of the next page.
    next: String,
    #[serde(skip)]
    filters: Filters,
    #[serde(skip)]
    order: Order,
}

#[derive(Serialize)]
struct ListedGroup {
    name: String,
    tenant: String,
    rules: usize,
}

pub(in crate::ui::pages) async fn load(sources: &PageSources, filters: Filters) -> Result<Groups, Status> {
    let (cache, order) = (sources.store.cached().await.map_err(unavailable)?, Order::of(&filters, COLUMNS)?);
    let from = filters.number("from")?;
    let listed = |group: &SecurityGroup| ListedGroup {
        name: group.name.clone(),
        tenant: group.tenant.clone(),
        rules: group.rules.len(),
    };
    let mut all: Vec<_> = cache.networks().groups().map(listed).collect();
    all.retain(|group| filters.is_in("name", &group.name) && filters.allows("tenant", &group.tenant));
    order.sort(&mut all, |group| match order.column {
        "tenant" => format!("{}\n{}", group.tenant, group.name),
        _ => group.name.clone(),
    });
    let next = next_row(from, all.len());
    Ok(Groups { groups: all.into_iter().skip(from).take(ROWS).collect(), next, filters, order })
}

impl View for Groups {
    fn title(&self) -> String {
        "Security groups".to_owned()
    }

    fn html(&self, _: Timestamp) -> Markup {
        let row = |group: &ListedGroup| {
            html! {
                td { (group_link(&group.name)) }
                td { (tenant_link(&group.tenant)) }
                td.number { (group.rules) }
                td { (users_links(&group.name)) }
            }
        };
        html! {
            (filter_form(PATH, &self.filters, &[("name", "Name", "web"), ("tenant", "Tenant", "acme")]))
            section {
                (self.order.links(PATH, &self.filters))
                (table(&["Group", "Tenant", "Rules", "Used by"], self.groups.iter().map(row), "There is no such group."))
            }
            (next_page(PATH, &self.filters, &self.next))
        }
    }
}
