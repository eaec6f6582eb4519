//! Says what the reconciler does next about a host's power.
//!
//! Each step follows from the host's record alone. So an order goes on where it stood after a restart of the controller.

use std::time::Duration;

use fleet::{ActionStatus, FindingId, HostRecord, Request, RequestKind};
use rules::{MaintenanceOperation, PowerRequest, Purpose, RuleSet};
use types::Timestamp;

use super::{
    order::{Order, passes_restore},
    reading::{SWITCH_LIMIT, is_off, is_read_as_off, is_read_as_on, is_turned_off, last_command, went_off},
    wish::{OFF_BY_OPERATOR, Owner, Wish, was_found_off},
};

/// The action that asks a host's system to shut down.
pub(crate) const SHUT_DOWN: &str = "redfish.shut_down";
const POWER_OFF: &str = "redfish.power_off";
const POWER_ON: &str = "redfish.power_on";
const POWER_CYCLE: &str = "redfish.ac_power_cycle";

/// What the rules' view of a host adds to its record. The answers are costly, so they are asked for only if they matter.
pub(crate) trait RulesView {
    /// True if the rules take the host to their state for power operations, or have it there.
    fn takes_order(&self) -> bool;
    /// Returns the probe of an alert that endangers machines or people.
    fn danger(&self) -> Option<String>;
    /// True if a site's step asks for the host's power-off.
    fn asks_for_power_off(&self) -> bool;
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PowerStep {
    /// The action is sent to the BMC.
    Send { action: &'static str, reason: String },
    /// The BMC is read until it shows the host as off, for this time at most.
    AwaitOff { reason: String, left: Duration },
    /// The wish is stored.
    Remember(Owner, Wish),
    /// The owner's wish ends.
    Forget(Owner),
    /// The request has been carried out, and ends.
    Finish { request: Request, reason: String },
    /// The host stays as it is.
    Rest { reason: String },
}

impl PowerStep {
    /// Returns the next step, or `None` if the rules decide the host.
    pub(crate) fn next(record: &HostRecord, rules: &RuleSet, view: &impl RulesView, now: Timestamp) -> Option<Self> {
        if record.request(RequestKind::ForceDelete).is_some() || rules.is_for(Purpose::Deletion, &record.life.state) {
            return None;
        }
        let is_held = Owner::Operator.wants_off(record);
        if let Some(order) = Order::of(record).filter(|order| order.is_due(record, rules)) {
            // The rules' way leads a failed host on to `Ready`, which is right only if it has no failure on record.
            let suits_rules =
                !is_held && !order.turns_off() && record.instance.is_none() && record.life.failure.is_none();
            if suits_rules && view.takes_order() {
                return None;
            }
            return Some(Self::of_order(record, order, now));
        }
        if let Some(owner) = Owner::ALL.into_iter().find(|owner| has_ended(record, *owner)) {
            return Some(Self::Forget(owner));
        }
        if is_held {
            return Some(Self::Rest { reason: why_kept_off(record) });
        }
        if Owner::Tenant.wants_off(record) {
            // The step's power-off keeps the tenant from starting the host again.
            let rests = is_stopped_for_good(record, rules) && !view.asks_for_power_off();
            return rests.then(|| Self::Rest { reason: why_stopped(record) });
        }
        // A site's rule that turns off a leaking host speaks for its operators.
        if is_at_rest(record, rules)
            && is_turned_off(record)
            && is_off(record)
            && let Some(probe) = view.danger()
        {
            let wish = Wish { author: Wish::RULES.to_owned(), reason: format!("alert {probe}"), ..Wish::default() };
            return Some(Self::Remember(Owner::Operator, wish));
        }
        None
    }

    fn of_order(record: &HostRecord, order: Order<'_>, now: Timestamp) -> Self {
        let is_held = Owner::Operator.wants_off(record);
        let (action, command, doing) = match order.operation {
            MaintenanceOperation::PowerOff => return Self::of_power_off(record, order, now),
            // Such a start was accepted just before the operator's power-off.
            _ if is_held && order.owner == Owner::Tenant => return finish(order, "Leaving the host off"),
            _ if order.keeps_stopped(record) && is_held => return Self::Forget(Owner::Operator),
            _ if order.keeps_stopped(record) => return finish(order, "Leaving the host's power to its tenant"),
            MaintenanceOperation::PowerOn => (POWER_ON, Some(PowerRequest::On), "Turning the host on"),
            MaintenanceOperation::PowerCycle => (POWER_CYCLE, Some(PowerRequest::AcCycle), "Power-cycling the host"),
            MaintenanceOperation::BmcReset => ("redfish.bmc_reset", None, "Resetting the BMC"),
            MaintenanceOperation::None => return finish(order, "Doing nothing"),
        };
        let is_sent = match command {
            Some(command) => sent_at(record, order, command).is_some(),
            None => record.finding(&record.host.id, FindingId::BMC_RESET).is_some_and(|it| it.at >= order.request.at),
        };
        if !is_sent {
            return Self::Send { action, reason: as_asked(order, doing) };
        }
        // The wishes end first, so that whoever waits for the request finds the host free of them.
        match Owner::ALL.into_iter().find(|owner| has_ended(record, *owner)) {
            Some(owner) => Self::Forget(owner),
            None => finish(order, doing),
        }
    }

    /// The power is cut even after a shutdown. That changes nothing at the BMC, but only this action notes that the
    /// tenant's system has ended.
    fn of_power_off(record: &HostRecord, order: Order<'_>, now: Timestamp) -> Self {
        const DOING: &str = "Turning the host off";
        let Some(cut_at) = sent_at(record, order, PowerRequest::Off) else {
            let cut = Self::Send { action: POWER_OFF, reason: as_asked(order, DOING) };
            return Self::of_shutdown(record, order, now).unwrap_or(cut);
        };
        match order.owner.finding().of(record) {
            None => return Self::Remember(order.owner, order.wish()),
            Some(stored) if stored.at < order.request.at => {
                return Self::Remember(order.owner, order.wish().after(stored.value));
            }
            Some(_) => (),
        }
        // Once the request has ended, a reading of `on` means that somebody has turned the host on.
        let left = cut_at.after(SWITCH_LIMIT).since(now);
        if is_read_as_off(record) || left.is_zero() {
            return finish(order, DOING);
        }
        Self::AwaitOff { reason: "Waiting for the BMC to show the host as off".to_owned(), left }
    }

    /// Returns `None` if it is time to cut the power. The grace period begins with the first try to ask the system.
    fn of_shutdown(record: &HostRecord, order: Order<'_>, now: Timestamp) -> Option<Self> {
        let grace_period = order.grace_period()?;
        let tries =
            || record.actions.iter().filter(|line| line.name == SHUT_DOWN && line.intended_at >= order.request.at);
        let began_at = tries().map(|line| line.intended_at).min().unwrap_or(now);
        let left = began_at.after(grace_period).since(now);
        if left.is_zero() {
            return None;
        }
        if !tries().any(|line| line.status == ActionStatus::Done) {
            return Some(Self::Send { action: SHUT_DOWN, reason: as_asked(order, "Shutting the host's system down") });
        }
        if is_read_as_off(record) {
            return None;
        }
        let seconds = grace_period.as_secs();
        let reason = format!("Waiting for the host's system to shut down: its power is cut after {seconds} s");
        Some(Self::AwaitOff { reason, left })
    }
}

fn finish(order: Order<'_>, doing: &str) -> PowerStep {
    PowerStep::Finish { request: order.request.clone(), reason: as_asked(order, doing) }
}

fn as_asked(order: Order<'_>, doing: &str) -> String {
    match order.owner {
        Owner::Operator if order.request.author == Wish::RULES => format!("{doing}, as the rules asked"),
        Owner::Operator => format!("{doing}, as an operator asked"),
        Owner::Tenant => format!("{doing}, as its tenant asked"),
    }
}

/// Returns when this command was sent, if it is the last one and has followed the order.
fn sent_at(record: &HostRecord, order: Order<'_>, command: PowerRequest) -> Option<Timestamp> {
    last_command(record).filter(|(last, at)| *last == command && *at >= order.request.at).map(|(_, at)| at)
}

/// True if an owner's wish is stored, and the host was turned on since. While an operator wants the host off, only an
/// operator's order sends a command. The power button ends only a tenant's wish.
fn has_ended(record: &HostRecord, owner: Owner) -> bool {
    owner.wants_off(record) && (!is_turned_off(record) || (owner == Owner::Tenant && is_read_as_on(record)))
}

/// True if the tenant has asked for nothing since its stop that starts the host.
fn is_stopped_for_good(record: &HostRecord, rules: &RuleSet) -> bool {
    let is_kept = record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_none());
    let starts = [RequestKind::InstanceReboot, RequestKind::CustomIpxe].map(|kind| record.request(kind).is_some());
    is_kept && !starts.contains(&true) && rules.is_for(Purpose::InUse, &record.life.state)
}

fn is_at_rest(record: &HostRecord, rules: &RuleSet) -> bool {
    let purposes = [Purpose::Free, Purpose::InUse, Purpose::NetworkUpdate];
    purposes.into_iter().any(|purpose| rules.is_for(purpose, &record.life.state))
}

fn why_stopped(record: &HostRecord) -> String {
    let has_update = record.due_updates().next().is_some();
    let update = if has_update { ", and its update waits for the start" } else { "" };
    let why = if was_found_off(record) { "it was so before the work on its rack" } else { "its tenant has stopped it" };
    format!("The host is off: {why}{update}")
}

/// Tells operators who has turned a host off, and how its work goes on.
pub(crate) fn why_kept_off(record: &HostRecord) -> String {
    let Wish { author, reason, .. } = OFF_BY_OPERATOR.of(record).map(|stored| stored.value).unwrap_or_default();
    let but = if has_come_on(record) { ", but it is on" } else { "" };
    let (who, author) =
        if author == Wish::RULES { ("The rules have", String::new()) } else { ("An operator has", author) };
    let known: String =
        [author, reason].iter().filter(|text| !text.is_empty()).map(|text| format!(": {text}")).collect();
    let force = if record.instance.is_some() { " --force" } else { "" };
    let host = &record.host.name;
    let is_released = record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_some());
    let work = if is_released { "the release of its deleted instance waits" } else { "all work on it rests" };
    format!("{who} turned the host off{but}{known}; {work} until `sitectl host power {host} on{force}`")
}

/// True if the host's open order is an operator's that passes a restore.
pub(crate) fn order_passes_restore(record: &HostRecord) -> bool {
    let Some(order) = Order::of(record).filter(|order| order.owner == Owner::Operator) else { return false };
    let is_forced = order.is_immediate() && order.request.is_approved() && order.request.author != Wish::RULES;
    passes_restore(order.request.argument("operation").unwrap_or_default(), is_forced)
}

/// True if the action carries out an order that passes a restore.
pub(crate) fn action_passes_restore(record: &HostRecord, action: &str) -> bool {
    let turns_off = Order::of(record).is_some_and(|order| order.turns_off());
    let actions: &[&str] = if turns_off { &[SHUT_DOWN, POWER_OFF] } else { &[POWER_ON] };
    order_passes_restore(record) && actions.contains(&action)
}

/// True if an operator has turned the host off, or has asked for that. Nobody else may then start it.
pub(crate) fn is_kept_off(record: &HostRecord) -> bool {
    Owner::Operator.wants_off(record)
        || Order::of(record).is_some_and(|order| order.owner == Owner::Operator && order.turns_off())
}

/// Returns an operator's power-off that is meant for this host alone, whether it is stored or still open.
pub(crate) fn own_power_off(record: &HostRecord) -> Option<Wish> {
    let open = Order::of(record).filter(|order| order.owner == Owner::Operator && order.turns_off());
    let stored = OFF_BY_OPERATOR.of(record).map(|stored| stored.value);
    open.map(|order| order.wish()).into_iter().chain(stored).find(|wish| !wish.is_in_bulk)
}

/// True if the BMC may have got a command of the open power-off, so that the host goes off in any case.
pub(crate) fn has_begun_power_off(record: &HostRecord) -> bool {
    let Some(order) = Order::of(record).filter(Order::turns_off) else { return false };
    statuses_since(&order, record, [SHUT_DOWN, POWER_OFF]).any(|status| status != ActionStatus::Failed)
}

/// True if the open order's command is on its way to the BMC of a tenant's host, or has arrived. The order then ends at once,
/// unlike one that the rules carry out on a free host, which an operator has to be able to take back.
pub(crate) fn has_begun_power_on(record: &HostRecord) -> bool {
    let Some(order) = Order::of(record).filter(Order::turns_on) else { return false };
    let mut statuses = statuses_since(&order, record, [POWER_ON, POWER_CYCLE]);
    record.instance.is_some() && statuses.any(|status| matches!(status, ActionStatus::Intended | ActionStatus::Done))
}

/// Returns the status of each journal line that one of these commands has got since the order was given.
fn statuses_since(order: &Order, record: &HostRecord, commands: [&str; 2]) -> impl Iterator<Item = ActionStatus> {
    let since = record.actions.iter().filter(|line| line.intended_at >= order.request.at);
    since.filter(move |line| commands.contains(&line.name.as_str())).map(|line| line.status)
}

/// True if the host has gone off, and nobody has asked for that. A system that follows a shutdown does not count.
pub(crate) fn is_off_unasked(record: &HostRecord) -> bool {
    let stays_off = was_found_off(record) && !Owner::Operator.wants_off(record) && is_off(record);
    (went_off(record) || stays_off) && !Order::of(record).is_some_and(|order| order.turns_off())
}

/// True if the host is on although an operator has turned it off.
pub(crate) fn has_come_on(record: &HostRecord) -> bool {
    let is_being_switched = record.request(RequestKind::Maintenance).is_some();
    Owner::Operator.wants_off(record) && is_turned_off(record) && is_read_as_on(record) && !is_being_switched
}

/// True if no work begins on the host until somebody turns it on.
pub(crate) fn awaits_power(record: &HostRecord, rules: &RuleSet) -> bool {
    Owner::Operator.wants_off(record) || (rules.is_for(Purpose::InUse, &record.life.state) && is_off(record))
}
