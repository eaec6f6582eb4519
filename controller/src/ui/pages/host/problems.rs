//! What is wrong with a host as a whole. Its parts have their own panels.

use maud::{Markup, html};
use proto::site::{Alert, HostDetail, HostSummary};
use types::Timestamp;

use crate::ui::{
    parts::{ago, badge, clipped, message, seconds},
    runbooks::{runbook, runbook_link},
};

pub(super) struct Problems<'a> {
    pub(super) host: &'a HostSummary,
    pub(super) detail: &'a HostDetail,
    pub(super) failure: Option<&'a str>,
    pub(super) bmc_fault: &'a str,
}

impl Problems<'_> {
    /// Returns one item for each problem, the worst first.
    pub(super) fn items(&self, now: Timestamp) -> Vec<Markup> {
        let host = self.host;
        let mut items = Vec::new();
        if !host.interlock.is_empty() {
            items.push(html! {
                strong { "Held." } " The interlock " code { (host.interlock) } " has stopped this host. "
                a href="/held-hosts" { "All held hosts" }
            });
        }
        if let Some(cause) = self.failure {
            items.push(html! { strong { "Failed." } " The recorded cause is: " (message(cause, 600)) });
        }
        if host.quarantined {
            items.push(self.quarantine());
        }
        items.extend(self.detail.alerts.iter().map(|one| alert(one, now)));
        if !self.bmc_fault.is_empty() {
            items.push(html! { strong { "Its BMC cannot be read:" } " " (self.bmc_fault) });
        }
        if host.above_sla {
            items.push(html! {
                strong { "Over time limit." } " It entered its state " (ago(&host.state_since, now))
                @if host.sla_seconds > 0 { ", and the limit is " (seconds(host.sla_seconds)) }
                "."
            });
        }
        items
    }

    fn quarantine(&self) -> Markup {
        let host = self.host;
        html! {
            strong { "Quarantined." } " "
            @if !host.quarantine_waits_for.is_empty() {
                "This is not in effect yet: it waits for " (message(&host.quarantine_waits_for, 500)) ". "
            } @else if host.quarantine_leaves_open.is_empty() {
                "All traffic is blocked. "
            } @else {
                "Traffic is blocked, except " (host.quarantine_leaves_open) ". "
            }
            (clipped(&self.detail.quarantine_reason, 500))
        }
    }
}

fn alert(alert: &Alert, now: Timestamp) -> Markup {
    html! {
        strong { (runbook_link(&alert.probe)) } " " (clipped(&alert.target, 64))
        @if !alert.dpu.is_empty() { " on " span.name { (alert.dpu) } }
        @if !alert.undeclared.is_empty() { " " (badge("late", "undeclared probe or classification")) }
        div { (clipped(&alert.message, 400)) }
        div.muted {
            "Raised"
            @if !alert.source.is_empty() { " by " (clipped(&alert.source, 80)) }
            @if !alert.since.is_empty() { " " (ago(&alert.since, now)) }
            @if !alert.classifications.is_empty() { " · " (clipped(&alert.classifications.join(", "), 160)) }
            " · " (runbook(&alert.probe))
        }
    }
}
