//! What a host is and whether it is on: from its BMC, else from what is stored.

use app::reconcile::BmcOverview;
use fleet::{FindingId, HostRecord};
use maud::{Markup, html};
use proto::site::{HostHardware, Wipe};
use serde::Serialize;
use types::Timestamp;

use crate::ui::parts::{ago, badge, bmc_link, clipped};

/// Texts are empty if they are not known.
#[derive(Serialize)]
pub(super) struct Machine {
    power: String,
    power_read_at: String,
    model: String,
    serial: String,
    bios_version: String,
    bmc_firmware: String,
    bmc_url: String,
    /// Why the BMC did not tell its power.
    bmc_fault: String,
    mac: String,
}

impl Machine {
    pub(super) fn new(record: &HostRecord, hardware: Option<&HostHardware>, read: Option<BmcOverview>) -> Self {
        let (read, system) =
            (read.unwrap_or_default(), hardware.and_then(|all| all.system.clone()).unwrap_or_default());
        let stored = record.finding(&record.host.id, FindingId::of(rules::Bmc::power));
        let stored = stored.and_then(|found| Some((found.at, found.value.as_str()?)));
        let fresh = Some((read.at, read.power.as_str())).filter(|(_, power)| !power.is_empty());
        let power = stored.max(fresh);
        let reported = format!("{} {}", system.vendor, system.model);
        Self {
            power: power.map(|(_, power)| power.replace('_', " ")).unwrap_or_default(),
            power_read_at: power.map(|(at, _)| at.to_string()).unwrap_or_default(),
            model: clipped(if system.model.is_empty() { read.model.as_str() } else { reported.trim() }, 120),
            serial: clipped(record.host.serial().unwrap_or(&system.serial), 64),
            bios_version: clipped(&system.bios_version, 64),
            bmc_firmware: clipped(&read.firmware, 64),
            bmc_url: record.host.bmc.url.clone(),
            bmc_fault: if read.power.is_empty() { clipped(&read.fault, 400) } else { String::new() },
            mac: record.host.mac.clone(),
        }
    }

    pub(super) fn html(&self, last_wipe: Option<&Wipe>, now: Timestamp) -> Markup {
        let known = |text: &str| html! { @if text.is_empty() { span.muted { "unknown" } } @else { (text) } };
        html! {
            dl {
                dt { "Power" }
                dd {
                    @if self.power.is_empty() { (known("")) } @else {
                        (badge(if self.power == "on" { "good" } else { "late" }, &self.power))
                        span.muted { " read " (ago(&self.power_read_at, now)) }
                    }
                }
                dt { "Model" } dd { (known(&self.model)) }
                dt { "Serial" } dd { @if self.serial.is_empty() { (known("")) } @else { code { (self.serial) } } }
                dt { "Firmware" } dd { "BIOS " (known(&self.bios_version)) ", BMC " (known(&self.bmc_firmware)) }
                dt { "BMC" }
                dd {
                    (bmc_link(&self.bmc_url))
                    @if !self.bmc_fault.is_empty() { " " (badge("bad", "cannot be read")) " " (self.bmc_fault) }
                }
                @if !self.mac.is_empty() { dt { "MAC" } dd { code { (self.mac) } } }
                dt { "Last wipe" }
                dd {
                    @match last_wipe {
                        Some(wipe) => { a href="#wipes" { (wipe.result) " " (ago(&wipe.at, now)) } }
                        None => { span.muted { "none recorded" } }
                    }
                }
            }
        }
    }
}
