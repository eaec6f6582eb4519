//! The pages, one file each.

mod attention;
mod certificates;
mod events;
mod fleet;
mod host;
mod hosts;
mod instances;
mod pools;
mod rules;
mod source;

use maud::{Markup, html};
use tonic::Status;
use types::Timestamp;

use super::{
    route::Route,
    sources::PageSources,
    view::{Json, View},
};

/// Reads the page that a route names.
pub(super) async fn load(sources: &PageSources, route: &Route) -> Result<Box<dyn View>, Status> {
    let filters = route.filters.clone();
    let view: Box<dyn View> = match route.path.split_once('/').unwrap_or((&route.path, "")) {
        ("fleet", "") => Box::new(fleet::load(sources, &filters).await?),
        ("attention", "") => Box::new(attention::load(sources, filters).await?),
        ("hosts", "") if !filters.get("name").is_empty() => Box::new(host::load(sources, filters.get("name")).await?),
        ("hosts", "") => Box::new(hosts::load(sources, filters).await?),
        ("hosts", name) => Box::new(host::load(sources, name).await?),
        ("rules", "") => Box::new(rules::load(sources).await?),
        ("rules", "source") => Box::new(source::load(sources, &filters).await?),
        ("instances", "") => Box::new(instances::load(sources, filters).await?),
        ("pools", "") => Box::new(pools::load(sources, filters).await?),
        ("events", "") => Box::new(events::load(sources, filters).await?),
        ("certificates", "") => Box::new(certificates::load(sources, filters).await?),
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
        html! { p.notice.bad { "Note: " (self.notice) "." } (self.view.html(now)) }
    }

    fn read_at(&self) -> Option<Timestamp> {
        self.view.read_at()
    }
}
