//! Judges that a ready server is on, runs its system, and is connected, unless its details name what is wrong.

use std::time::Duration;

use super::calls::LOOK_PERIOD;
use crate::{
    machines::System,
    site::Site,
    violation::Check,
    world::tenants::{DPU_FAULT, Server},
    year::rollouts::has_obstacle,
};

/// The site takes a DPU for silent after five minutes (docs/glossary.md), and tenants see that at their next look.
pub(in crate::year) const NOTICE_GRACE: Duration = Duration::from_secs(5 * 60).saturating_add(LOOK_PERIOD);
/// The site knows of a quarantine at once.
const QUARANTINE_GRACE: Duration = LOOK_PERIOD;

/// A DPU that nothing hinders has carried out a change after this time, which is that of three polls.
pub(super) const ORDER_GRACE: Duration = Duration::from_secs(90);

/// Returns the time for which DPUs may differ from what the site says. It knows at once of those that nothing hinders.
pub(super) fn grace(site: &Site, hosts: &[usize]) -> Duration {
    if hosts.iter().any(|at| has_obstacle(site, *at)) { NOTICE_GRACE } else { LOOK_PERIOD }
}

pub(super) fn judge(site: &Site) {
    for server in site.world.tenants.servers.iter().filter(|server| server.is_said_to_run()) {
        if site.world.tenants.quarantined.contains(&server.at) {
            let text = format!("{} is ready, but an operator has quarantined its host", server.title());
            site.suspect(Check::Ready, &format!("the quarantine of {}", server.title()), QUARANTINE_GRACE, text);
        }
        judge_restart(site, server);
        if let Some(outage) = outage(site, server) {
            let text = format!("{} is ready, but {outage}{}", server.title(), circumstances(site, &[server.at]));
            // A host that is flashed by hand needs its time to boot.
            let can_boot = site.machines.with(&site.hosts[server.at].bmc, |machine| machine.can_boot());
            let subject = if can_boot { server.title() } else { format!("the firmware of {}", server.title()) };
            site.suspect(Check::Ready, &subject, NOTICE_GRACE, text);
        }
    }
}

/// A restart that the site has accepted happens.
fn judge_restart(site: &Site, server: &Server) {
    let Some(restart) = server.last_restart else { return };
    let boots = site.machines.with(&site.hosts[server.at].bmc, |machine| machine.boots);
    if boots > restart.boots || site.world.recovery.replacements > restart.replacements {
        return;
    }
    let mut text = format!("{} is ready, but its restart does not happen", server.title());
    text += &circumstances(site, &[server.at]);
    site.suspect(Check::Ready, &format!("the restart of {}", server.title()), NOTICE_GRACE, text);
}

/// Says why a server cannot work, whatever the access lists of its DPU permit.
fn outage(site: &Site, server: &Server) -> Option<&'static str> {
    let host = &site.hosts[server.at];
    if !site.machines.with(&host.bmc, |machine| machine.on) {
        let outage = if server.is_stopped { "its tenant has turned it off" } else { "its host is off unasked" };
        return (!server.is_told("is off")).then_some(outage);
    }
    if server.is_stopped && !server.may_be_started {
        return Some("it is on, although it was stopped");
    }
    if !server.shown.image.is_empty() && host.installed.as_ref() != Some(&server.id) {
        return Some("its image is not installed");
    }
    match host.system {
        System::None if !site.machines.with(&host.bmc, |machine| machine.can_boot()) => {
            return Some("its firmware does not boot");
        }
        System::None => return Some("its host boots nothing"),
        System::Discovery | System::Relayed => return Some("its host runs the site's image"),
        System::Tenant if host.disk.as_ref() != Some(&server.tenant) => return Some("its system is not on the disk"),
        System::Tenant => {}
    }
    if server.is_told(DPU_FAULT) {
        return None;
    }
    let hbn = &site.dpus.iter().find(|dpu| dpu.host == server.at)?.hbn;
    if hbn.down_until.iter().all(|until| site.clock.elapsed() < *until) {
        return Some("both uplinks of its DPU are down");
    }
    if !hbn.leases.iter().any(|address| server.shown.addresses.contains(&address.to_string())) {
        return Some("DHCP does not give it its address");
    }
    None
}

/// Says what else has happened to these hosts, so that a known fault explains only its own violations.
pub(in crate::year) fn circumstances(site: &Site, hosts: &[usize]) -> String {
    let of_host = |at: &usize| {
        let dpu = site.dpus.iter().position(|dpu| dpu.host == *at);
        dpu.map(|dpu| site.world.rollouts.circumstances(dpu)).unwrap_or_default() + site.circumstances(*at).as_str()
    };
    let mut texts: Vec<String> = hosts.iter().map(of_host).collect();
    texts.dedup();
    texts.concat()
}
