//! What an operator can do to a host in the web UI: the actions' names, and which of them fit a host. Pure.

use app::{Trouble, cordon, ops::PassableStep};
use fleet::HostRecord;
use maud::{Markup, html};
use proto::site::HostSummary;
use types::Timestamp;

use crate::ui::{
    parts::clipped,
    route::{ACTION_PATH, Filters, link},
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::ui) enum Action {
    Cordon,
    Uncordon,
    Power(PowerOperation),
    Retry,
    PassStep(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::ui) enum PowerOperation {
    On,
    Off,
    Cycle,
}

impl PowerOperation {
    const ALL: [Self; 3] = [Self::On, Self::Off, Self::Cycle];

    /// Returns its name in the request `maintenance`.
    pub(in crate::ui) fn name(self) -> &'static str {
        match self {
            Self::On => "power_on",
            Self::Off => "power_off",
            Self::Cycle => "power_cycle",
        }
    }
}

impl Action {
    /// Returns the actions that fit a host now. If its page `has_read_off`, that outweighs the stored power, which a paused site
    /// does not keep current.
    pub(in crate::ui) fn offered(
        record: &HostRecord,
        host: &HostSummary,
        has_read_off: bool,
        steps: Vec<PassableStep>,
    ) -> Vec<Self> {
        let is_kept_off = host.wanted_off_by == "operator";
        let mut actions = Vec::new();
        if !is_kept_off || host.power != "off" {
            actions.push(Self::Power(PowerOperation::Off));
        }
        if is_kept_off || host.power != "on" || has_read_off {
            actions.push(Self::Power(PowerOperation::On));
        } else {
            actions.push(Self::Power(PowerOperation::Cycle));
        }
        actions.push(if cordoned_at(record).is_some() { Self::Uncordon } else { Self::Cordon });
        // A refused step, an untrusted boot and a release that waits for a DPU record no failure, but end with a retry.
        let is_stuck = [Trouble::NeedsOperator, Trouble::AboveLimit].iter().any(|trouble| trouble.applies_to(host));
        if record.life.failure.is_some() || is_stuck || steps.iter().any(|step| step.is_refused) {
            actions.push(Self::Retry);
        }
        actions.extend(steps.into_iter().map(|step| Self::PassStep(step.name)));
        actions
    }

    /// Returns the action that a form's address names.
    pub(in crate::ui) fn read(query: &Filters) -> Option<Self> {
        let others = [Self::Cordon, Self::Uncordon, Self::Retry, Self::PassStep(query.get("step").to_owned())];
        let mut all = PowerOperation::ALL.map(Self::Power).into_iter().chain(others);
        all.find(|action| action.name() == query.get("do"))
    }

    /// Returns the link that opens its form.
    pub(in crate::ui) fn link(&self, host: &str) -> Markup {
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

    pub(in crate::ui) fn label(&self) -> String {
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
    pub(in crate::ui) fn effect(&self) -> &'static str {
        match self {
            Self::Cordon => "No new tenant gets the host until an operator uncordons it. A present tenant keeps it.",
            Self::Uncordon => "The host's cordon ends, so that tenants can get it again.",
            Self::Power(PowerOperation::On) => "This turns the host on.",
            Self::Power(PowerOperation::Off) => {
                "The host's power is cut without a shutdown. It stays off until an operator turns it on."
            }
            Self::Power(PowerOperation::Cycle) => "The host is turned off and on, without a shutdown.",
            Self::Retry => "The host tries again what has failed, or what a site's step has refused.",
            Self::PassStep(_) => "The host goes on as if this step had succeeded. All other guards still apply.",
        }
    }
}

/// Returns the time of the host's own cordon, if it has one.
pub(super) fn cordoned_at(record: &HostRecord) -> Option<Timestamp> {
    let mut reports = record.health.get(&record.host.id)?.iter().map(|applied| &applied.report);
    let report = reports.find(|report| report.source == cordon::SOURCE && !report.alerts.is_empty())?;
    Some(report.observed_at.unwrap_or_default())
}
