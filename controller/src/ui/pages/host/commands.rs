//! The commands that an operator may want for a host: first those that its situation suggests.

use app::{Trouble, facts::AGENT_SOURCE};
use fleet::{AppliedReport, HELD_SOURCE, HostRecord};
use maud::{Markup, html};
use proto::site::HostDetail;
use rules::{Purpose, Purposes};

use crate::ui::command::Command;

/// Suggestions that are shown.
const MAX_SUGGESTIONS: usize = 8;

/// A command, and what it is for.
pub(super) type Suggestion = (Command, &'static str);

pub(super) fn suggestions(record: &HostRecord, detail: &HostDetail, trouble: Option<Trouble>) -> Vec<Suggestion> {
    let (name, mut all) = (&record.host.name, Vec::new());
    if record.life.failure.is_some() {
        all.push((Command::new("host request").argument(name).words("retry"), "Retry what failed"));
    }
    if trouble == Some(Trouble::NeedsOperator) && record.instance.is_none() {
        all.push((Command::new("host request").argument(name).words("reset"), "Start its lifecycle again"));
    }
    if record.host.quarantine.is_some() {
        all.push((Command::new("dpu quarantine").argument(name).words("--clear"), "End the quarantine"));
    }
    for order in &detail.work {
        all.push((Command::new("work show").argument(&order.id), "Show the work order that it waits for"));
    }
    for dpu in record.dpus.iter().filter(|dpu| record.numbers_of(&dpu.id).held.is_some()) {
        let purpose = "Make a fenced DPU run this site's configuration, which disconnects its tenant";
        all.push((Command::new("dpu accept").argument(&dpu.name), purpose));
    }
    let mut removals = |machine: &str, reports: &[AppliedReport]| {
        let reports = reports.iter().map(|applied| &applied.report).filter(|report| !report.alerts.is_empty());
        // The others would come back at once.
        for report in reports.filter(|report| ![AGENT_SOURCE, HELD_SOURCE].contains(&report.source.as_str())) {
            let command = Command::new("health remove").argument(machine).option("source", &report.source);
            all.push((command, "Remove a report, once its cause is gone"));
        }
    };
    for (id, machine) in
        std::iter::once((&record.host.id, name)).chain(record.dpus.iter().map(|dpu| (&dpu.id, &dpu.name)))
    {
        removals(machine, record.health.get(id).map(Vec::as_slice).unwrap_or_default());
    }
    removals(&format!("rack/{}", record.host.rack.as_deref().unwrap_or_default()), &record.rack_health);
    all.truncate(MAX_SUGGESTIONS);
    all
}

/// Returns the command that takes a host out of service, with the pack's names for that.
pub(super) fn planned_work(host: &str, purposes: &Purposes) -> Suggestion {
    let command = Command::new("health insert")
        .argument(host)
        .words("--probe")
        .argument(purposes.name_to_raise(Purpose::PlannedWork))
        .words("--classification")
        .argument(purposes.name_to_raise(Purpose::OutOfService))
        .words("--classification")
        .argument(purposes.name_to_raise(Purpose::NoPaging))
        .words("--for 4h");
    (command, "Mark it as planned work, so that nobody is paged; add a note with --message")
}

pub(super) fn html(host: &str, suggestions: &[Suggestion], planned_work: &Suggestion) -> Markup {
    let (mark_as_planned, caption) = planned_work;
    let of_host = |words| Command::new(words).argument(host);
    html! {
        div { @for (command, purpose) in suggestions { (command.html(purpose)) } }
        (of_host("host explain").html("The same in a terminal"))
        details {
            summary { "More commands" }
            (of_host("host show").words("--bmc --ask").html("Read its BMCs now"))
            (of_host("host power").words("cycle").html("Power-cycle it; a tenant's host needs --force"))
            (mark_as_planned.html(caption))
            (of_host("dpu quarantine").html("Block all its traffic"))
            (of_host("host request").words("host_reprovision").html("Update its firmware"))
            (of_host("host request").words("decommission").html("Decommission it"))
        }
        p.muted { "Add " code { "--reason" } " to a change, to say why." }
    }
}
