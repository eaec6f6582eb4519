//! Judges what a tenant is told: it hears of a leak or a failing part, nothing bad is said after its cause has ended,
//! and a server that nothing hinders becomes ready.

use std::time::Duration;

use super::{
    fabric::has_fabric_trouble,
    hardware::{KNOWN_GRACE, is_obstructed, lost_alert},
    rollouts::has_obstacle,
    shown::Shown,
    tenants::{NOTICE_GRACE, circumstances},
};
use crate::{
    site::Site,
    violation::Check,
    world::tenants::{DPU_FAULT, Server},
};

/// The end of a part's fault shows with the next full pass and the quiet time, which are 13 minutes (docs/health.md).
const STALE_GRACE: Duration = Duration::from_secs(20 * 60);
/// Within this time, the operator has followed each runbook several times, and a failed update has had its second try.
const RECOVERY_GRACE: Duration = Duration::from_secs(90 * 60);

pub(super) fn judge(site: &Site, shown: &Shown) {
    for server in site.world.tenants.servers.iter().filter(|server| server.is_listed()) {
        let title = server.title();
        let said = format!("{title} is `{}`, with power `{}`", server.shown.state, server.shown.power);
        let suspect = |subject: &str, grace, truth: &str| {
            let text = format!("{said}, but {truth}: {}{}", server.shown.details, circumstances(site, &[server.at]));
            site.suspect(Check::Ready, &format!("{subject} of {title}"), grace, text);
        };
        if let Some(alert) = untold_alert(server, shown) {
            suspect("the warning", NOTICE_GRACE, &format!("its tenant is not told of the alert {alert}"));
        }
        if let Some(alert) = lost_alert(site, server.at) {
            suspect("the lost warning", KNOWN_GRACE, &format!("the alert {alert} has ended before its fault"));
        }
        if site.is_held(server.at) || is_obstructed(site, server.at) {
            continue;
        }
        if let Some(words) = stale_words(site, server) {
            suspect("the details", STALE_GRACE, &format!("nothing is left of `{words}`"));
        }
        if server.shown.power == "off" && is_on(site, server) {
            suspect("the power", NOTICE_GRACE, "its host is on");
        }
        if !server.is_said_to_run() && !has_cause_to_wait(site, server, shown) {
            let truth = format!("nothing keeps it from being ready{}", site.whereabouts(server.at));
            suspect("the recovery", RECOVERY_GRACE, &truth);
        }
    }
}

fn is_on(site: &Site, server: &Server) -> bool {
    site.machines.with(&site.hosts[server.at].bmc, |machine| machine.on)
}

/// Names an alert of a ready server's host that its tenant should hear of. A leak comes before a part.
fn untold_alert(server: &Server, shown: &Shown) -> Option<&'static str> {
    let alerts = &shown.hosts[server.at].as_ref()?.summary.alerts;
    let warnings = [("Leak", "host has a coolant leak"), ("CriticalPart", "is failing"), ("RackLeak", "coolant leak")];
    let (alert, words) = warnings.into_iter().find(|(alert, _)| alerts.iter().any(|open| open == alert))?;
    (server.is_said_to_run() && !server.is_told(words)).then_some(alert)
}

/// Returns words of the details whose cause has ended.
fn stale_words(site: &Site, server: &Server) -> Option<&'static str> {
    let at = server.at;
    // A part that cannot be read keeps its fault.
    let has_fault = site.world.hardware.with(at, |hardware| hardware.leak.is_some() || !hardware.faults.is_empty());
    let causes = [
        ("host has a coolant leak", has_fault || !is_on(site, server)),
        ("is failing", has_fault || !is_on(site, server)),
        ("is off", !is_on(site, server)),
        ("quarantined", site.world.tenants.quarantined.contains(&at)),
        (DPU_FAULT, has_obstacle(site, at)),
        ("does not report", has_obstacle(site, at)),
        ("InfiniBand", has_fabric_trouble(site, at) || !is_on(site, server)),
    ];
    causes.into_iter().find(|(words, lasts)| server.is_told(words) && !lasts).map(|(words, _)| words)
}

fn has_cause_to_wait(site: &Site, server: &Server, shown: &Shown) -> bool {
    let at = server.at;
    // A restore marks unfinished installations as failed (docs/recovery.md).
    let was_restored = site.world.recovery.replacements > server.created.replacements;
    let may_have_failed = was_restored || site.world.disks.spoiled.contains(&server.id);
    let is_silent = is_on(site, server) && has_obstacle(site, at);
    // A stop explains only that a server is off. It does not explain that the site never ends its work on the host.
    let awaits_start = server.is_stopped && shown.hosts[at].as_ref().is_some_and(|host| host.is_for("in_use"));
    awaits_start
        || site.world.orders.turned_off.contains(&at)
        || is_silent
        || site.world.tenants.quarantined.contains(&at)
        || has_fabric_trouble(site, at)
        || !site.machines.with(&site.hosts[at].bmc, |machine| machine.can_boot())
        || (server.shown.state == "failed" && may_have_failed)
}
