//! The pages, one file each.

mod arrivals;
mod attention;
mod capacity;
mod certificates;
mod dpus;
mod drivers;
mod events;
mod firmware;
mod fleet;
mod held_hosts;
mod host;
mod hosts;
mod infiniband;
mod instance;
mod instances;
mod leases;
mod networks;
mod pools;
mod racks;
mod rollout;
mod rules;
mod search;
mod source;
mod tenants;
mod wipes;
mod work;

use maud::{Markup, html};
use tonic::Status;
use types::Timestamp;

use super::{
    route::Route,
    sources::PageSources,
    view::{Json, View},
};

/// Reads the page that a route names. A new page also needs its entry in the menu. A visitor who `may_act` gets links
/// to a host's actions.
pub(super) async fn load(sources: &PageSources, route: &Route, may_act: bool) -> Result<Box<dyn View>, Status> {
    let (filters, shown) = (route.filters.clone(), route.filters.get("show"));
    let view: Box<dyn View> = match route.path.split_once('/').unwrap_or((&route.path, "")) {
        ("fleet", "") => Box::new(fleet::load(sources, &filters).await?),
        ("attention", "") => Box::new(attention::load(sources, filters).await?),
        ("hosts", "") if !filters.get("name").is_empty() => {
            Box::new(host::load(sources, filters.get("name"), may_act).await?)
        }
        ("hosts", "") => Box::new(hosts::load(sources, route).await?),
        ("hosts", name) => Box::new(host::load(sources, name, may_act).await?),
        ("search", "") => Box::new(search::load(sources, filters.get("query")).await?),
        ("rules", "") => Box::new(rules::load(sources).await?),
        ("rules", "source") => Box::new(source::load(sources, &filters).await?),
        ("instances", "") => Box::new(instances::load(sources, filters).await?),
        ("instances", name) => Box::new(instance::load(sources, name, filters).await?),
        ("dpus", "") => Box::new(dpus::load(sources, filters).await?),
        ("racks", "") => Box::new(racks::load(sources, filters).await?),
        ("vpcs", "") if shown.is_empty() => Box::new(networks::vpcs::load(sources, filters).await?),
        ("vpcs", name) => Box::new(networks::vpc::load(sources, if name.is_empty() { shown } else { name }).await?),
        ("security-groups", "") if shown.is_empty() => Box::new(networks::groups::load(sources, filters).await?),
        ("security-groups", name) => {
            Box::new(networks::group::load(sources, if name.is_empty() { shown } else { name }).await?)
        }
        ("arrivals", "") => Box::new(arrivals::load(sources, filters).await?),
        ("held-hosts", "") => Box::new(held_hosts::load(sources, filters).await?),
        ("tenants", "") => Box::new(tenants::load(sources, filters).await?),
        ("wipes", "") => Box::new(wipes::load(sources, filters).await?),
        ("leases", "") => Box::new(leases::load(sources, filters).await?),
        ("work", "") => Box::new(work::load(sources, filters).await?),
        ("pools", "") => Box::new(pools::load(sources, filters).await?),
        ("events", "") => Box::new(events::load(sources, filters).await?),
        ("certificates", "") => Box::new(certificates::load(sources, filters).await?),
        ("rollout", "") => Box::new(rollout::load(sources).await?),
        ("firmware", "") => Box::new(firmware::load(sources).await?),
        ("infiniband", "") => Box::new(infiniband::load(sources, "").await?),
        ("drivers", "") => Box::new(drivers::load(sources).await?),
        _ => return Err(Status::not_found("There is no such page.")),
    };
    Ok(match sources.store.pause_notice() {
        Some(notice) => Box::new(DuringPause { view, notice }),
        None => view,
    })
}

/// A page of a paused site.
struct DuringPause {
    view: Box<dyn View>,
    notice: String,
}

impl Json for DuringPause {
    fn json(&self) -> serde_json::Result<String> {
        let mut fields: serde_json::Map<_, _> = serde_json::from_str(&self.view.json()?)?;
        fields.insert("pause".to_owned(), self.notice.as_str().into());
        serde_json::to_string(&fields)
    }
}

impl View for DuringPause {
    fn title(&self) -> String {
        self.view.title()
    }

    fn html(&self, now: Timestamp) -> Markup {
        html! { p.notice.bad { "Note: " (super::parts::message(&self.notice, 1_000)) "." } (self.view.html(now)) }
    }

    fn read_at(&self) -> Option<Timestamp> {
        self.view.read_at()
    }

    fn redirect(&self) -> Option<String> {
        self.view.redirect()
    }
}
