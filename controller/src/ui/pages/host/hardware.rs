//! A host's hardware inventory and its last wipe records.

use fleet::hardware::{disk_overview, disk_size, overview, wipe_remarks};
use maud::{Markup, html};
use proto::{
    hardware::Disk,
    site::{HostHardware, Wipe},
};
use types::Timestamp;

use crate::ui::parts::{ROWS, ago, badge, clipped, clock, table};

/// Wipe records that are shown.
pub(super) const MAX_WIPES: u32 = 30;

pub(super) fn html(hardware: &HostHardware, wipes: &[Wipe], now: Timestamp) -> Markup {
    let disks = disk_overview(hardware).into_iter().take(ROWS).map(|(one, status)| disk(one, status));
    html! {
        section {
            h2 { "Hardware" }
            dl {
                dt { "Reported" } dd { (ago(&hardware.reported_at, now)) }
                @for (name, value) in overview(hardware) { dt { (capitalised(name)) } dd { (clipped(&value, 400)) } }
            }
            (table(&["Disk", "Model", "Size", "Sector", "Interface", "Status"], disks, "No disks."))
        }
        section id="wipes" {
            h2 { "Last wipes" }
            (table(&["At", "Disk", "Result", "Method", "Samples", "After", "Detail"], wipes.iter().map(wipe),
                "No disk has been wiped."))
        }
    }
}

fn capitalised(name: &str) -> String {
    let mut letters = name.chars();
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
}

fn disk(disk: &Disk, status: &str) -> Markup {
    html! {
        td { code { (clipped(&disk.serial, 64)) } }
        td { (clipped(&disk.model, 64)) }
        td { (disk_size(disk.size_bytes)) }
        td { @if disk.sector_bytes > 0 { (disk.sector_bytes) } }
        td { (clipped(&disk.interface, 16)) }
        td { @if !status.is_empty() { (badge("bad", status)) } }
    }
}

fn wipe(wipe: &Wipe) -> Markup {
    html! {
        td { (clock(&wipe.at)) }
        td { code { (clipped(&wipe.serial, 64)) } }
        td { (badge(if wipe.result == "wiped" { "good" } else { "bad" }, &wipe.result)) }
        td { (clipped(&wipe.method, 64)) }
        td { (wipe.verified_samples) }
        td { @if !wipe.instance_id.is_empty() { (clipped(&wipe.tenant, 64)) ", instance " code { (wipe.instance_id) } } }
        td.text { (clipped(&wipe_remarks(wipe), 800)) }
    }
}
