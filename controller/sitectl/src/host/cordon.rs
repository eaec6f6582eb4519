//! `sitectl host cordon` and `uncordon` take a host or rack out of service, and return it.
//!
//! A cordon is a health report. The rules decide what a report does, and another report can override it, so both commands
//! read back what they have achieved.

use std::time::Duration;

use app::cordon::{SOURCE, report};
use proto::{
    forge::RemoveMachineHealthReportRequest,
    site::{Alert, HostRef, HostSummary, PutReportRequest, RemoveRackReportRequest},
};
use rules::{Prevented, Purpose, RuleSet, Snapshot};

use crate::{
    active_rules::active_rules,
    alert_effect::{hosts_under, is_rentable},
    connect::Controller,
    events::duration,
    failure::Failure,
    output::{Format, clock},
};

#[derive(clap::Args)]
#[group(required = true, multiple = false)]
pub(crate) struct Subject {
    /// Machine id or name
    host: Option<String>,
    /// A whole rack, including hosts that are added to it later
    #[arg(long)]
    rack: Option<String>,
}

#[derive(clap::Args)]
pub(crate) struct Cordon {
    #[command(flatten)]
    subject: Subject,
    /// Returns it to service after this time, e.g. `4h`
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    time: Option<Duration>,
    /// Also keeps its alerts from paging anybody
    #[arg(long)]
    silence: bool,
}

/// The host or rack that a [`Subject`] names.
struct Found {
    /// Messages call it this.
    title: String,
    /// Health reports call it this: a machine id, or `rack/NAME`.
    id: String,
}

impl Cordon {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let Found { title, id } = self.subject.find(&mut controller).await?;
        let rules = active_rules(&mut controller).await?;
        let request = PutReportRequest {
            subject: id.clone(),
            health_report_entry: Some(report(&rules, controller.why.as_deref(), self.silence)),
            replace: true,
            seconds: self.time.map_or(0, |time| time.as_secs()),
        };
        let stored = controller.site.put_report(request).await.map_err(controller.failure())?.into_inner();
        let hosts = hosts_under(&mut controller, &id).await?;
        check_blocked(&mut controller, &rules, &hosts).await?;

        let mut lines = vec![match stored.expires_at.as_str() {
            "" => format!("{title} is out of service"),
            end => format!("{title} is out of service until {}", clock(end)),
        }];
        lines.extend(stored.replaced.iter().map(|former| format!("this replaces {former}")));
        for host in hosts.iter().filter(|host| !host.instance_id.is_empty()) {
            lines.push(format!("{} keeps its instance of tenant {}", host.name, host.tenant));
        }
        format.answer(&serde_json::json!({"hosts": hosts, "expires_at": stored.expires_at}), |_| lines.join("\n"))
    }
}

/// Fails unless an alert blocks the allocation of each host. The controller tells that only of free hosts, so the rules
/// are also evaluated here, with each host's present facts.
async fn check_blocked(controller: &mut Controller, rules: &RuleSet, hosts: &[HostSummary]) -> Result<(), Failure> {
    let mut unblocked = Vec::new();
    for host in hosts {
        let facts = controller.site.get_host_snapshot(HostRef { host: host.machine_id.clone() }).await;
        let facts = facts.map_err(controller.failure())?.into_inner().snapshot;
        let snapshot: Snapshot = serde_json::from_str(&facts).map_err(|error| {
            Failure::Refused(format!("the cordon is stored, but this sitectl cannot read its effect: {error}"))
        })?;
        if rules.prevented_by(Prevented::Allocation, &snapshot).is_none() || is_rentable(controller, host).await? {
            unblocked.push(host.name.as_str());
        }
    }
    let Some(first) = unblocked.first() else { return Ok(()) };
    Err(Failure::Refused(format!(
        "the cordon is stored, but has no effect on {}: a report with the mode `replace` overrides it, or the rules \
         ignore it; see `sitectl health show {first}`",
        unblocked.join(", ")
    )))
}

impl Subject {
    async fn find(&self, controller: &mut Controller) -> Result<Found, Failure> {
        if let Some(rack) = &self.rack {
            return Ok(Found { title: format!("rack {rack}"), id: format!("rack/{rack}") });
        }
        let detail = controller.site.get_host(HostRef { host: self.host.clone().unwrap_or_default() }).await;
        let host = detail.map_err(controller.failure())?.into_inner().summary.unwrap_or_default();
        Ok(Found { title: host.name, id: host.machine_id })
    }

    pub(super) async fn uncordon(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let Found { title, id } = self.find(&mut controller).await?;
        let was_cordoned = self.remove_report(&mut controller, &id).await?;
        let hosts = hosts_under(&mut controller, &id).await?;
        if hosts.is_empty() && !was_cordoned {
            return Err(Failure::NotFound(format!("no host is in {title}")));
        }
        let mut notes = Vec::new();
        let mut still_out = 0;
        for host in &hosts {
            let detail = controller.site.get_host(HostRef { host: host.machine_id.clone() }).await;
            let alerts = detail.map_err(controller.failure())?.into_inner().alerts;
            if let Some(why) = alerts.iter().find_map(|alert| why_still_out(host, alert)) {
                notes.push(format!("{} is still out of service, because {why}", host.name));
                still_out += 1;
            } else if !host.withheld.is_empty() {
                notes.push(format!("{} cannot be allocated: {}", host.name, host.withheld));
            }
        }
        if still_out > 0 && still_out == hosts.len() {
            return Err(Failure::Refused(notes.join("\n")));
        }
        let said = if was_cordoned { "is back in service" } else { "was not cordoned" };
        notes.insert(0, format!("{title} {said}"));
        format.answer(&serde_json::json!({"hosts": hosts}), |_| notes.join("\n"))
    }

    /// Returns false if there was no cordon.
    async fn remove_report(&self, controller: &mut Controller, id: &str) -> Result<bool, Failure> {
        let source = SOURCE.to_owned();
        let answer = match self.rack.clone() {
            Some(rack) => controller.site.remove_rack_report(RemoveRackReportRequest { rack, source }).await.map(drop),
            None => {
                let machine_id = Some(proto::common::MachineId { id: id.to_owned() });
                let request = RemoveMachineHealthReportRequest { machine_id, source };
                controller.forge.remove_machine_health_report(request).await.map(drop)
            }
        };
        match answer.map_err(controller.failure()) {
            Err(Failure::NotFound(_)) => Ok(false),
            answer => answer.map(|()| true),
        }
    }
}

/// Returns the reason and the remedy if this alert is another cordon, or one that an operator has made by hand.
fn why_still_out(host: &HostSummary, alert: &Alert) -> Option<String> {
    if alert.source == SOURCE {
        return Some(format!("it has its own cordon: run `sitectl host uncordon {}`", host.name));
    }
    if alert.source == format!("{SOURCE} on rack {}", host.rack) {
        return Some(format!("its rack is: run `sitectl host uncordon --rack {}`", host.rack));
    }
    let is_planned_work = Purpose::PlannedWork.defaults().first().is_some_and(|probe| *probe == alert.probe);
    if is_planned_work && alert.classifications.iter().any(|name| Purpose::OutOfService.is_default_of(name)) {
        return Some(format!("of the report of {}: remove that with `sitectl health delete`", alert.source));
    }
    None
}
