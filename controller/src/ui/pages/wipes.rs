//! The wipe records of the site, the newest first.

use fleet::hardware::{disk_size, wipe_remarks};
use maud::{Markup, html};
use proto::site::{ListWipesRequest, Wipe, site_server::Site as _};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::{
    api::as_viewer,
    ui::{
        parts::{ROWS, badge, clipped, clock, filter_form, next_page, table},
        route::{Filters, link},
        sources::PageSources,
        view::View,
    },
};

const PATH: &str = "/wipes";

#[derive(Serialize)]
pub(super) struct WipesPage {
    wipes: Vec<Wipe>,
    next: String,
    #[serde(skip)]
    filters: Filters,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<WipesPage, Status> {
    let request = ListWipesRequest {
        host: filters.get("host").to_owned(),
        serial: filters.get("serial").to_owned(),
        instance_id: filters.get("instance").to_owned(),
        page_size: ROWS as u32,
        page_token: filters.get("from").to_owned(),
    };
    let found = sources.site.list_wipes(as_viewer(request)).await?.into_inner();
    Ok(WipesPage { wipes: found.wipes, next: found.next_page_token, filters })
}

impl View for WipesPage {
    fn title(&self) -> String {
        "Wipes".to_owned()
    }

    fn html(&self, _: Timestamp) -> Markup {
        let fields = [("host", "Host", "host-1"), ("serial", "Disk", "its serial"), ("instance", "Instance", "its id")];
        html! {
            p.intro { "Each wipe leaves one record for each disk. The newest records come first." }
            (filter_form(PATH, &self.filters, &fields))
            section { (records(&self.wipes)) }
            (next_page(PATH, &self.filters, &self.next))
        }
    }
}

pub(super) fn records(wipes: &[Wipe]) -> Markup {
    let heads = ["At", "Host", "Disk", "Size", "Result", "Method", "Samples", "After", "Detail"];
    table(&heads, wipes.iter().map(row), "No wipe is recorded here.")
}

fn row(wipe: &Wipe) -> Markup {
    let tone = match wipe.result.as_str() {
        "wiped" => "good",
        "removed" | "waived" => "late",
        _ => "bad",
    };
    html! {
        td { (clock(&wipe.at)) }
        // Another host can have that name by now.
        td { a.name href={ "/hosts/" (wipe.machine_id) } { (wipe.host) } }
        td {
            @if !wipe.serial.is_empty() {
                a.name href=(link(PATH, &[("serial", &wipe.serial)])) { code { (clipped(&wipe.serial, 64)) } }
            }
        }
        td.number { (disk_size(wipe.size_bytes)) }
        td { (badge(tone, &wipe.result)) }
        td { (clipped(&wipe.method, 64)) }
        td.number { (wipe.verified_samples) }
        td {
            @if !wipe.instance_id.is_empty() {
                a href=(link(PATH, &[("instance", &wipe.instance_id)])) title=(wipe.instance_id) {
                    "an instance of " (clipped(&wipe.tenant, 64))
                }
            }
        }
        td.text { (clipped(&wipe_remarks(wipe), 800)) }
    }
}
