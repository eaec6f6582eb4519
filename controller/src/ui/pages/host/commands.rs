//! The commands that an operator may want for a host.

use app::{
    Trouble, cordon,
    facts::AGENT_SOURCE,
    trouble::{is_in_danger, is_in_emergency},
};
use fleet::{AppliedReport, HELD_SOURCE, HostRecord};
use maud::{Markup, html};
use proto::site::{HostDetail, HostSummary};

use super::panel::{Condition, Panel};
use crate::ui::command::Command;

/// A page shows at most so many suggestions.
const MAX_SUGGESTIONS: usize = 8;

/// Returns the commands that the host's situation suggests.
pub(super) fn suggestions(record: &HostRecord, host: &HostSummary, detail: &HostDetail) -> Vec<Markup> {
    let name = &record.host.name;
    let of_host = |words| Command::new(words).argument(name);
    if is_in_danger(host) {
        return in_danger(record);
    }
    let mut all = Vec::new();
    if host.power == "off" && host.wanted_off_by != "tenant" {
        let words = if record.instance.is_some() { "on --force" } else { "on" };
        all.push(of_host("host power").words(words).html("Turn it on, once you know why it is off"));
    }
    if is_in_emergency(host) {
        all.push(Command::new("dpu list").option("host", name).html("See what its DPUs report"));
    }
    if record.life.failure.is_some() {
        all.push(of_host("host retry").html("Retry what failed"));
    }
    if Trouble::of(host) == Some(Trouble::NeedsOperator) && record.instance.is_none() {
        all.push(of_host("host reset").html("Start its lifecycle again"));
    }
    if record.host.quarantine.is_some() {
        all.push(of_host("dpu quarantine").words("--clear").html("End the quarantine, unless the site is paused"));
    }
    for order in &detail.work {
        all.push(Command::new("work show").argument(&order.id).html("Show the work order that it waits for"));
    }
    let own = record.instance.as_ref().map(|instance| instance.id);
    let serves_own = own.is_some() && record.observations.values().any(|seen| seen.instance == own);
    if record.fenced_dpu().is_some() && !serves_own {
        all.push(
            of_host("instance adopt").html("Keep an instance that its fenced DPU serves, and that the site lacks"),
        );
    }
    for dpu in record.dpus.iter().filter(|dpu| record.numbers_of(&dpu.id).held.is_some()) {
        let purpose = if serves_own {
            "Make a fenced DPU run this site's configuration, which undoes the changes since the backup"
        } else {
            "Make a fenced DPU run this site's configuration, which disconnects and erases such an instance"
        };
        all.push(Command::new("dpu accept").argument(&dpu.name).html(purpose));
    }
    all.extend(report_removals(record));
    all.truncate(MAX_SUGGESTIONS);
    all
}

/// Returns the first steps for a host that leaks. Whatever would put it back into service has to wait.
fn in_danger(record: &HostRecord) -> Vec<Markup> {
    let of_host = |words| Command::new(words).argument(&record.host.name);
    let power_off = match record.instance {
        Some(_) => of_host("host power").words("off --force").html("Turn it off, which interrupts its tenant"),
        None => of_host("host power").words("off").html("Turn it off"),
    };
    let is_turned_off = app::power::is_off(record);
    let mut all = if is_turned_off { Vec::new() } else { vec![power_off] };
    let reports = record.health.get(&record.host.id).map(Vec::as_slice).unwrap_or_default();
    if !removable_sources(reports).any(|source| source == cordon::SOURCE) {
        all.push(of_host("host cordon").html("Take it out of service"));
    }
    all.push(of_host("host sensors").html("See what its sensors say"));
    all
}

/// Returns the commands that remove the reports on a host, its DPUs and its rack.
fn report_removals(record: &HostRecord) -> Vec<Markup> {
    let delete = |machine: &str, source: &str| {
        let command = Command::new("health delete").argument(machine).option("source", source);
        command.html("Remove a report, once its cause is gone")
    };
    let reports_on = |machine| record.health.get(machine).map(Vec::as_slice).unwrap_or_default();
    let host = &record.host;
    let mut all = Vec::new();
    for source in removable_sources(reports_on(&host.id)) {
        all.push(match source {
            cordon::SOURCE => Command::new("host uncordon").argument(&host.name).html("Return it to service"),
            _ => delete(&host.name, source),
        });
    }
    for dpu in &record.dpus {
        all.extend(removable_sources(reports_on(&dpu.id)).map(|source| delete(&dpu.name, source)));
    }
    let rack = host.rack.as_deref().unwrap_or_default();
    for source in removable_sources(&record.rack_health) {
        all.push(match source {
            cordon::SOURCE => Command::new("host uncordon").option("rack", rack).html("Return its rack to service"),
            _ => delete(&format!("rack/{rack}"), source),
        });
    }
    all
}

/// Returns the sources of the reports that have alerts, except those whose reports would come back at once.
fn removable_sources(reports: &[AppliedReport]) -> impl Iterator<Item = &str> {
    let alerting = reports.iter().map(|applied| &applied.report).filter(|report| !report.alerts.is_empty());
    alerting.map(|report| report.source.as_str()).filter(|source| ![AGENT_SOURCE, HELD_SOURCE].contains(source))
}

pub(super) fn explain(host: &str) -> Markup {
    Command::new("host explain").argument(host).html("See the explanation in a terminal")
}

/// Returns the commands that fit any host.
pub(super) fn panel(host: &str) -> Panel {
    let of_host = |words| Command::new(words).argument(host);
    let body = html! {
        (explain(host))
        (of_host("host show").words("--bmc --ask").html("Read its BMCs now"))
        (of_host("host reboot").html("Power-cycle it; a tenant's host needs --force"))
        (of_host("host cordon").words("--silence --for 4h").html("Take it out of service, and page nobody for it"))
        (of_host("dpu quarantine").html("Block all its traffic"))
        (of_host("host update-firmware").html("Update its firmware"))
        (of_host("host decommission").html("Decommission it"))
        p.muted { "Add " code { "--reason" } " to a change, to say why." }
    };
    Panel::new("commands", "Commands", Condition::Neutral("reboot, cordon and others".to_owned()), body)
}
