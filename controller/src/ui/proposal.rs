//! What an operator can do to a host in the web UI, and what each action would do to that host now.

use app::{cordon, ops::PassableStep, trouble::is_in_danger};
use fleet::{HostRecord, InstanceId, RequestKind};
use maud::{Markup, html};
use proto::{
    ConfigVersion, MachineId,
    site::{HostRef, HostSummary, site_server::Site as _},
};
use tonic::Status;
use types::Timestamp;

use super::{
    parts::clipped,
    route::{ACTION_PATH, Filters, link},
    sources::PageSources,
};
use crate::api::as_viewer;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Action {
    Cordon,
    Uncordon,
    Power(PowerOperation),
    Retry,
    PassStep(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PowerOperation {
    On,
    Off,
    Cycle,
}

impl PowerOperation {
    const ALL: [Self; 3] = [Self::On, Self::Off, Self::Cycle];

    /// Returns its name in the request `maintenance`.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::On => "power_on",
            Self::Off => "power_off",
            Self::Cycle => "power_cycle",
        }
    }
}

impl Action {
    /// Returns the actions that fit a host now.
    pub(super) fn offered(record: &HostRecord, host: &HostSummary, steps: Vec<PassableStep>) -> Vec<Self> {
        let is_kept_off = host.wanted_off_by == "operator";
        let mut actions = Vec::new();
        if !is_kept_off || host.power != "off" {
            actions.push(Self::Power(PowerOperation::Off));
        }
        if is_kept_off || host.power != "on" {
            actions.push(Self::Power(PowerOperation::On));
        } else {
            actions.push(Self::Power(PowerOperation::Cycle));
        }
        actions.push(if cordoned_at(record).is_some() { Self::Uncordon } else { Self::Cordon });
        if record.life.failure.is_some() || !host.trouble.is_empty() {
            actions.push(Self::Retry);
        }
        actions.extend(steps.into_iter().map(|step| Self::PassStep(step.name)));
        actions
    }

    /// Returns the action that a form's address names.
    pub(super) fn read(query: &Filters) -> Option<Self> {
        let others = [Self::Cordon, Self::Uncordon, Self::Retry, Self::PassStep(query.get("step").to_owned())];
        let mut all = PowerOperation::ALL.map(Self::Power).into_iter().chain(others);
        all.find(|action| action.name() == query.get("do"))
    }

    /// Returns the link that opens its form.
    pub(super) fn link(&self, host: &str) -> Markup {
        let step = if let Self::PassStep(step) = self { step.as_str() } else { "" };
        let address = link(ACTION_PATH, &[("host", host), ("do", self.name()), ("step", step)]);
        html! { a.button data-action=(self.name()) href=(address) { (self.label()) } }
    }

    fn name(&self) -> &'static str {
        match self {
            Self::Cordon => "cordon",
            Self::Uncordon => "uncordon",
            Self::Power(operation) => operation.name(),
            Self::Retry => "retry",
            Self::PassStep(_) => "pass_step",
        }
    }

    pub(super) fn label(&self) -> String {
        let label = match self {
            Self::Cordon => "Cordon",
            Self::Uncordon => "Uncordon",
            Self::Power(PowerOperation::On) => "Turn on",
            Self::Power(PowerOperation::Off) => "Turn off",
            Self::Power(PowerOperation::Cycle) => "Turn off and on",
            Self::Retry => "Retry",
            Self::PassStep(step) => return format!("Pass the step {}", clipped(step, 64)),
        };
        label.to_owned()
    }

    /// Says what it does to any host.
    pub(super) fn effect(&self) -> &'static str {
        match self {
            Self::Cordon => "No new tenant gets the host until an operator uncordons it. A present tenant keeps it.",
            Self::Uncordon => "The host's cordon ends, so that tenants can get it again.",
            Self::Power(PowerOperation::On) => "The host is turned on.",
            Self::Power(PowerOperation::Off) => {
                "The host's power is cut without a shutdown. It stays off until an operator turns it on."
            }
            Self::Power(PowerOperation::Cycle) => "The host is turned off and on, without a shutdown.",
            Self::Retry => "The host tries again what has failed, or what a site's step has refused.",
            Self::PassStep(_) => "The host goes on as if this step had succeeded. All other guards still apply.",
        }
    }
}

/// An action on a host as that was at one time. Two that differ do not stand for the same decision.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Proposal {
    pub(super) host: MachineId,
    pub(super) name: String,
    pub(super) action: Action,
    pub(super) instance: Option<InstanceId>,
    /// It says who would suffer what. An action with a harm needs a second step.
    pub(super) harm: Option<String>,
    basis: Basis,
}

/// What else the decision for an action rests on. A colleague can change it while the form is open.
#[derive(Debug, PartialEq, Eq)]
enum Basis {
    /// The host's cordon is from this time, if it has one.
    Cordon(Option<Timestamp>),
    /// A power operation was last requested or commanded at these times.
    Power([Option<Timestamp>; 2]),
    /// The host's stay in its state has this version.
    Stay(ConfigVersion),
    /// A power-off is as right after a colleague's command as before it.
    Nothing,
}

impl Proposal {
    pub(super) async fn make(sources: &PageSources, host: &str, action: Action) -> Result<Self, Status> {
        Self::of(sources, &find_host(sources, host).await?, action).await
    }

    /// Refuses an action for which the host has no cause.
    pub(super) async fn of(sources: &PageSources, record: &HostRecord, action: Action) -> Result<Self, Status> {
        let name = record.host.name.clone();
        let refusal = |why: &str| Status::failed_precondition(format!("{name} {why}."));
        let (harm, basis) = match &action {
            Action::Cordon if cordoned_at(record).is_some() => return Err(refusal("is cordoned already")),
            Action::Uncordon if cordoned_at(record).is_none() => return Err(refusal("has no cordon of its own")),
            Action::Cordon | Action::Uncordon => (None, Basis::Cordon(cordoned_at(record))),
            Action::Power(operation) => {
                let detail = sources.site.get_host(as_viewer(HostRef { host: record.host.id.to_string() })).await?;
                let summary = detail.into_inner().summary.unwrap_or_default();
                (power_harm(record, &summary, *operation), power_basis(record, *operation))
            }
            Action::Retry => (None, Basis::Stay(record.life.version)),
            Action::PassStep(wanted) => {
                let step = sources.site.ops().passable_steps(record).into_iter().find(|step| step.name == *wanted);
                let step = step.ok_or_else(|| refusal("does not wait at this step"))?;
                let harm = step.erases.map(|disks| format!("After this step, {name} erases {disks} for good."));
                (harm, Basis::Stay(record.life.version))
            }
        };
        let instance = record.instance.as_ref().map(|instance| instance.id);
        Ok(Self { host: record.host.id.clone(), name, action, instance, harm, basis })
    }

    pub(super) fn title(&self) -> String {
        format!("{}: {}", self.name, self.action.label())
    }
}

pub(super) async fn find_host(sources: &PageSources, host: &str) -> Result<HostRecord, Status> {
    let cache = sources.view().await?;
    let found = cache.find_machine(host).and_then(|record| cache.current(&record.host.id));
    found.ok_or_else(|| Status::not_found(format!("There is no host `{host:.80}`.")))
}

/// Returns the time of the host's own cordon, if it has one.
fn cordoned_at(record: &HostRecord) -> Option<Timestamp> {
    let mut reports = record.health.get(&record.host.id)?.iter().map(|applied| &applied.report);
    let report = reports.find(|report| report.source == cordon::SOURCE && !report.alerts.is_empty())?;
    Some(report.observed_at.unwrap_or_default())
}

fn power_basis(record: &HostRecord, operation: PowerOperation) -> Basis {
    if operation == PowerOperation::Off {
        return Basis::Nothing;
    }
    let requested_at = record.request(RequestKind::Maintenance).map(|request| request.at);
    let commanded_at = record.finding(&record.host.id, rules::Bmc::last_power_request).map(|command| command.at);
    Basis::Power([requested_at, commanded_at])
}

fn power_harm(record: &HostRecord, host: &HostSummary, operation: PowerOperation) -> Option<String> {
    let mut sentences = Vec::new();
    if operation != PowerOperation::Off && is_in_danger(host) {
        sentences.push(format!("{} still has an alert of danger, such as a leak, and would get power.", host.name));
    }
    if let Some(instance) = &record.instance {
        let whose = format!("instance {} of the tenant {}", instance.id_and_name(), instance.tenant);
        sentences.push(match operation {
            PowerOperation::Off => format!("This stops {whose} at once. What it has not saved is lost."),
            PowerOperation::Cycle => format!("This restarts {whose} at once. What it has not saved is lost."),
            PowerOperation::On => format!("This can start {whose}, which has not asked for that."),
        });
    }
    (!sentences.is_empty()).then(|| sentences.join(" "))
}
