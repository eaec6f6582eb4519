//! A host's hardware inventory.

use fleet::hardware::{disk_overview, inventory_size, overview};
use maud::{Markup, html};
use proto::{hardware::Disk, site::HostHardware};
use types::Timestamp;

use super::panel::{Condition, Panel};
use crate::ui::parts::{ROWS, ago, badge, clipped, table};

pub(super) fn panel(hardware: Option<&HostHardware>, now: Timestamp) -> Panel {
    let Some(hardware) = hardware else {
        let body = html! { p.muted { "The host reports its hardware when it boots the discovery image." } };
        return Panel::new("hardware", "Hardware", Condition::Neutral("not reported".to_owned()), body);
    };
    let disks = disk_overview(hardware).into_iter().take(ROWS).map(|(one, status)| disk(one, status));
    let body = html! {
        dl {
            dt { "Reported" } dd { (ago(&hardware.reported_at, now)) }
            @for (name, value) in overview(hardware) { dt { (capitalised(name)) } dd { (clipped(&value, 400)) } }
        }
        (table(&["Disk", "Model", "Size", "Sector", "Interface", "Status"], disks, "No disks."))
    };
    Panel::new("hardware", "Hardware", condition(hardware), body)
}

fn condition(hardware: &HostHardware) -> Condition {
    if !hardware.missing_disks.is_empty() {
        Condition::Wrong("a disk is missing".to_owned())
    } else if !hardware.serial_mismatch.is_empty() {
        Condition::Wrong("has another serial".to_owned())
    } else if !hardware.sku_mismatch.is_empty() {
        Condition::Wrong("differs from its SKU".to_owned())
    } else if !hardware.new_disks.is_empty() {
        Condition::Doubtful("a new disk is not wiped".to_owned())
    } else if let Some(inventory) = &hardware.inventory {
        Condition::Neutral(format!("GPUs: {}, disks: {}", inventory.gpus.len(), inventory.disks.len()))
    } else {
        Condition::Neutral("not reported".to_owned())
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
        td { (inventory_size(disk)) }
        td { @if disk.sector_bytes > 0 { (disk.sector_bytes) } }
        td { (clipped(&disk.interface, 16)) }
        td { @if !status.is_empty() { (badge("bad", status)) } }
    }
}
