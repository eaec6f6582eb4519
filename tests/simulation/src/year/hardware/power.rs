//! An operator switches a host's power, and the judge looks whether that happens (docs/service.md).

use std::time::Duration;

use anyhow::Result;
use fleet::{FindingId, RequestKind};
use proto::site::{HostRequest, site_server::Site as _};
use tonic::Request;

use super::readability::is_obstructed;
use crate::{
    bmc::Machine,
    site::Site,
    violation::Check,
    world::orders::PowerOrder,
    year::{events::hardware::Operation, tenants, topic::Defect},
};

/// The command waits 150 s. The rules may first have to try a BMC again that has failed.
const GRACE: Duration = Duration::from_secs(15 * 60);

/// These are the options of `sitectl host power`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Options {
    pub(super) force: bool,
    pub(super) graceful: bool,
}

pub(super) async fn switch(site: &mut Site, at: usize, operation: Operation, options: Options) -> Result<()> {
    let Options { force, graceful } = options;
    let host = site.hosts[at].name.clone();
    let what = format!("an operator asks for {operation} of {host}{}", if force { " by force" } else { "" });
    let mut arguments =
        vec![("operation", operation.to_string()), ("immediate", true.to_string()), ("approved", force.to_string())];
    if graceful {
        arguments.push((app::power::GRACE_PERIOD, tenants::GRACE_PERIOD_SECONDS.to_string()));
    }
    let arguments = arguments.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    let turns_on = matches!(operation, Operation::PowerOn | Operation::PowerCycle);
    let leaves_off = turns_on && is_wanted_off_by_both(site, at);
    let request = HostRequest { host, kind: "maintenance".to_owned(), arguments, ..Default::default() };
    let operators = site.controller.operators.clone();
    if tenants::ask(site, &what, operators.request_host(Request::new(request))).await?.is_none() {
        return Ok(());
    }
    site.count("power operations");
    // A host has one such request, so this one takes the place of an earlier one.
    tenants::forget_power_orders(site, at);
    if !force && site.truth.host(&site.hosts[at].id).is_some_and(|record| record.instance.is_some()) {
        return Ok(());
    }
    if turns_on {
        site.world.orders.kept_off.remove(&at);
    }
    if leaves_off {
        site.world.orders.turned_off.remove(&at);
        return Ok(());
    }
    let order = site.machines.with(&site.hosts[at].bmc, |machine| match operation {
        Operation::PowerOn => PowerOrder::On,
        Operation::PowerOff => PowerOrder::Off,
        Operation::PowerCycle => PowerOrder::Cycle { boots: machine.boots },
        Operation::BmcReset => PowerOrder::BmcReset { restarts: machine.bmc_restarts },
    });
    site.world.orders.power.insert(at, order);
    if operation != Operation::BmcReset {
        site.world.orders.turned_off.remove(&at);
        tenants::expect_power(site, at, operation != Operation::PowerOff, operation != Operation::PowerOn);
    }
    Ok(())
}

/// True if an operator's power-on leaves the host off for its tenant. A restore can bring back or lose either wish, so
/// the site's records have to tell.
fn is_wanted_off_by_both(site: &Site, at: usize) -> bool {
    let Some(record) = site.truth.host(&site.hosts[at].id) else { return false };
    let has = |finding| record.finding(&record.host.id, finding).is_some();
    let open = record.request(RequestKind::Maintenance);
    let is_asked = open.is_some_and(|open| {
        open.argument("operation") == Some("power_off") || open.argument(app::power::KEEP_STOPPED).is_some()
    });
    has(FindingId::OFF_BY_TENANT) && (has(FindingId::OFF_BY_OPERATOR) || is_asked)
}

pub(super) fn press_button(site: &mut Site, at: usize) {
    // An order that is still open would turn the host off again.
    if site.world.orders.power.contains_key(&at) || site.machines.with(&site.hosts[at].bmc, |machine| machine.on) {
        return;
    }
    site.machines.with(&site.hosts[at].bmc, Machine::turn_on);
    site.world.orders.kept_off.remove(&at);
    tenants::expect_power(site, at, true, false);
}

fn is_done_on(machine: &Machine, order: PowerOrder) -> bool {
    match order {
        PowerOrder::On => machine.on,
        PowerOrder::Off => !machine.on,
        PowerOrder::Cycle { boots } => machine.boots > boots,
        PowerOrder::BmcReset { restarts } => machine.bmc_restarts > restarts,
    }
}

/// Notes the orders that are carried out, and judges that a host stays off after an operator's.
pub(super) fn follow(site: &mut Site) {
    for at in site.world.orders.kept_off.clone() {
        let is_deleted = site.truth.host(&site.hosts[at].id).is_none();
        let is_on = site.machines.with(&site.hosts[at].bmc, |machine| machine.on);
        if is_on && !is_deleted {
            let text = format!("{} is on again, although an operator has turned it off", site.hosts[at].name);
            site.violation(Check::Order, &text, &text);
        }
        if is_on || is_deleted {
            site.world.orders.kept_off.remove(&at);
        }
    }
    let orders = &mut site.world.orders;
    // The deletion of a host ends its requests.
    orders.power.retain(|at, _| site.truth.host(&site.hosts[*at].id).is_some());
    orders.turned_off.retain(|at| !site.machines.with(&site.hosts[*at].bmc, |machine| machine.on));
    orders.power.retain(|at, order| {
        let is_done = site.machines.with(&site.hosts[*at].bmc, |machine| is_done_on(machine, *order));
        if is_done && *order == PowerOrder::Off {
            orders.turned_off.insert(*at);
            orders.kept_off.insert(*at);
        }
        !is_done
    });
}

pub(super) fn judge(site: &Site) {
    for (at, order) in &site.world.orders.power {
        if !is_obstructed(site, *at) && !site.is_held(*at) {
            let name = &site.hosts[*at].name;
            let text = format!("{name} does not follow an operator's order {order:?}{}", site.circumstances(*at));
            site.suspect(Check::Order, &format!("the power of {name}"), GRACE, text);
        }
    }
}

pub(super) fn defect(site: &Site, at: usize) -> Option<Defect> {
    let text = "an operator has turned it off".to_owned();
    let defect = Defect { kind: "off", text, grace: Duration::from_secs(60), needs_repair: true };
    site.world.orders.turned_off.contains(&at).then_some(defect)
}
