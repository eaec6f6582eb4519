//! Checks and completes an operator's request for a host's power.

use fleet::{HostRecord, Request};
use rules::{Purpose, RuleSet};
use store::Tx;
use types::Timestamp;

use crate::{
    ops::{caller::Caller, error::OpError},
    power::{self, GRACE_PERIOD, IN_BULK, KEEP_STOPPED, OFF_BY_TENANT, Order, Owner, Wish},
    rule_packs::RuleQueries,
    status::gravity::{Gravity, RankedAlerts},
};

/// Says why the request is refused, in words that follow the host's name. A power operation on a tenant's host happens
/// now or not at all: later it would surprise somebody.
pub(super) fn power_refusal(queries: &RuleQueries, record: &HostRecord, asked: &Request) -> Option<String> {
    let rules = &queries.rules().of(record);
    let host = &record.host.name;
    let state = &record.life.state;
    if let Some(instance) = &record.instance
        && !asked.is_approved()
    {
        return Some(format!(
            "has an instance of {}, which this can interrupt: confirm with `sitectl host power {host} … --force` (the \
             argument `approved=true`)",
            instance.tenant
        ));
    }
    let order = Order { owner: Owner::Operator, ..Order::read(record, asked)? };
    let url = &record.host.bmc.url;
    if power::is_without_bmc(record, rules) {
        let instead = if url.is_empty() { String::new() } else { format!(": use its BMC at {url}") };
        return Some(format!("is in {state}, where the site takes no power request{instead}"));
    }
    if order.is_in_bulk()
        && order.turns_on()
        && let Some(why) = why_left_out(queries, record, rules)
    {
        return Some(format!("is left out, because {why}. Once that is settled, turn it on by its name"));
    }
    // The request of a host without a tenant can wait until that is idle.
    if record.instance.is_none() && !order.is_immediate() {
        return None;
    }
    if order.can_damage(record, rules) {
        return Some(format!(
            "is in {state}, where firmware or a DPU's system may be being written. An interruption can leave the machine \
             unable to start: wait, or add `--risk-damage` (the argument `{}=true`)",
            Order::RISK_DAMAGE
        ));
    }
    if !order.is_due(record, rules) {
        return Some(format!(
            "is in {state}, where the rules take no power request. Add the argument `immediate=true`"
        ));
    }
    // Otherwise it replaces an open request, so that a power-off never waits for an operation that keeps failing.
    let is_being_carried_out = rules.is_for(Purpose::PowerOperation, state) && !Owner::Operator.wants_off(record);
    if order.is_immediate() && !is_being_carried_out {
        return None;
    }
    let other = Order::of(record).filter(|open| open.operation != order.operation)?.request.argument("operation")?;
    Some(format!("has not finished `{other}`: wait for that, or withdraw the request `maintenance`"))
}

/// Says why the host's open request cannot be withdrawn, in words that follow the host's name.
pub(super) fn withdrawal_refusal(record: &HostRecord, is_in_bulk: bool) -> Option<&'static str> {
    if power::has_begun_power_off(record) {
        return Some("has got its command, and goes off in any case: turn it on once it is off");
    }
    if power::has_begun_power_on(record) {
        return Some("has got its command, which cannot be taken back");
    }
    let is_own_power_off = Order::of(record).is_some_and(|open| open.turns_off() && !open.is_in_bulk());
    (is_in_bulk && is_own_power_off).then_some("is being turned off on its own: withdraw that by its name")
}

/// Says why work on many hosts must not turn this one on.
fn why_left_out(queries: &RuleQueries, record: &HostRecord, rules: &RuleSet) -> Option<String> {
    if let Some(Wish { reason, .. }) = power::own_power_off(record) {
        let reason = if reason.is_empty() { reason } else { format!(" ({reason})") };
        return Some(format!("it was turned off on its own{reason}"));
    }
    let alerts = RankedAlerts::of(record, rules, &queries.snapshot(record, Timestamp::now()));
    alerts.at_least(Gravity::Danger).next().map(|seen| format!("it has the alert {}", seen.alert.id))
}

/// Returns the request as it is stored. It keeps the wishes of the open request that it replaces.
pub(super) async fn complete_power_request(
    tx: &mut Tx,
    caller: &Caller,
    record: &HostRecord,
    mut asked: Request,
) -> Result<Request, OpError> {
    let order = Order::read(record, &asked);
    let turns_off = order.is_some_and(|order| order.turns_off());
    let is_in_bulk = order.is_some_and(|order| order.is_in_bulk());
    if let Some(seconds) = asked.argument(GRACE_PERIOD) {
        let checked = if turns_off { power::grace_period(seconds) } else { Err("is only for `power_off`") };
        checked.map_err(|why| OpError::InvalidArgument(format!("the argument `{GRACE_PERIOD}` {why}")))?;
    }
    let mut reason = caller.author().map(|author| author.reason.clone()).unwrap_or_default();
    if turns_off
        && is_in_bulk
        && !Owner::Operator.wants_off(record)
        && let Some(open) = power::own_power_off(record)
    {
        asked.arguments.remove(IN_BULK);
        reason = open.reason;
    }
    asked.arguments.insert(Order::OPERATORS_REASON.to_owned(), reason);
    let open = Order::of(record);
    // Whoever takes back an operator's power-off does not mean to start what the tenant has stopped.
    let is_repeat = open.is_some_and(|open| open.request.argument(KEEP_STOPPED) == Some("true"));
    if power::is_kept_off(record) || is_repeat || is_in_bulk {
        asked.arguments.insert(KEEP_STOPPED.to_owned(), "true".to_owned());
    }
    if let Some(stop) = open.filter(|open| open.owner == Owner::Tenant && open.turns_off() && turns_off) {
        tx.put_finding(&record.host.id, &OFF_BY_TENANT.finding(&stop.wish(), asked.at)).await?;
    }
    // An instance that has shut itself down is not to start with its rack either.
    if turns_off && is_in_bulk && record.instance.is_some() && power::is_off_unasked(record) {
        let wish = Wish { was_found_off: true, ..Wish::default() };
        tx.put_finding(&record.host.id, &OFF_BY_TENANT.finding(&wish, asked.at)).await?;
    }
    Ok(asked)
}
