//! Asks the interlock `fleet` about a decision, and counts the hosts that the rules retire unasked.
//!
//! The count and the host's permission are stored in one transaction, before anything is done to the host. So two
//! workers cannot both get the last place in the budget, and a host is not counted again after a restart.

use fleet::{FindingId, HostRecord};
use rules::{Decision, Purpose, RuleSet, Sensors};
use store::{Author, StoreError};
use tracing::{error, warn};
use types::Timestamp;

use super::{commit, context::Context};
use crate::{
    interlocks::{Cause, Hold, Retirement},
    status::gravity::Gravity,
};

/// So many moves of a free host are followed. The interlock is asked again before each one that is made.
const MAX_MOVES: usize = 8;

/// Returns the hold on a decision that would retire one host too many.
pub(super) async fn admit(
    context: &Context,
    record: &HostRecord,
    rules: &RuleSet,
    decision: &Decision,
) -> Result<Option<Hold>, StoreError> {
    if Retirement::is_under_way(record, rules) {
        return Ok(None);
    }
    let Some(step) = step_ahead(context, record, rules, decision) else { return Ok(None) };
    if Retirement::is_asked_for(record, step, Timestamp::now()) {
        let mut tx = context.store.write().await?;
        tx.put_finding(&record.host.id, &begun(record).finding(Timestamp::now())).await?;
        tx.commit().await?;
        return Ok(None);
    }
    if context.store.retirements().stopped_at.is_none() && count(context, record, step).await? {
        return Ok(None);
    }
    Ok(Some(Hold { action: step, cause: Cause::TooManyRetired }))
}

/// Returns the step that retires the host. For a free host, that can be in the moves which follow the decision at once:
/// the host is then held where tenants can get it, and correcting the rules is enough.
pub(super) fn step_ahead(
    context: &Context,
    record: &HostRecord,
    rules: &RuleSet,
    decision: &Decision,
) -> Option<&'static str> {
    let step = Retirement::step_in(decision, record, rules);
    if step.is_none() && Retirement::turns_off(decision) && !is_near_leak(context, record, rules) {
        return Some(Retirement::POWER_OFF);
    }
    if step.is_some() || record.instance.is_some() || !rules.is_for(Purpose::Free, &record.life.state) {
        return step;
    }
    let mut moved = record.clone();
    let mut next = decision.clone();
    for _ in 0..MAX_MOVES {
        let Decision::Go(go) = &next else { return None };
        if rules.is_for(Purpose::Free, &go.to) {
            return None;
        }
        moved.life = commit::life_after(&moved.life, go, Timestamp::now());
        next = rules.decision(&context.snapshot(&moved));
        if let Some(step) = Retirement::step_in(&next, record, rules) {
            return Some(step);
        }
    }
    None
}

/// True if a BMC or a monitor reports a danger on the host or in its rack. Such a host is turned off beyond the budget. An
/// alert that the rules raise does not count, because a wrong condition could raise it on every host.
fn is_near_leak(context: &Context, record: &HostRecord, rules: &RuleSet) -> bool {
    let sensors = context.snapshot(record).sensors;
    let is_ignored = |part: &String| sensors.reasons.get(part).is_some_and(|reason| reason == Sensors::IGNORED);
    let reports = record.health.values().flatten().chain(&record.rack_health);
    let mut alerts = reports.flat_map(|applied| &applied.report.alerts);
    sensors.leaking_in_rack > 0
        || !sensors.leaks.iter().all(is_ignored)
        || alerts.any(|alert| Gravity::of(&alert.id, &alert.classifications, rules) == Gravity::Danger)
}

/// Counts the host, and returns true. If the budget is used up, this stops all unrequested retirements instead.
async fn count(context: &Context, record: &HostRecord, step: &str) -> Result<bool, StoreError> {
    let settings = &context.settings.interlocks;
    let host = &record.host.name;
    let mut tx = context.store.write().await?;
    let now = Timestamp::now();
    let before = tx.retirements().await?;
    let count = before.asked_for(record, settings.max_retirements, settings.window(), now);
    let is_allowed = count.stopped_at.is_none();
    let stops_now = !is_allowed && before.stopped_at.is_none();
    if is_allowed {
        tx.set_author(Some(&Author::controller("the rules' budget allows it")));
        tx.describe(format!("began to retire {host} with {step}, which nobody has requested"));
        tx.put_finding(&record.host.id, &begun(record).finding(now)).await?;
    } else if stops_now {
        tx.set_author(Some(&Author::controller("the rules have used up their budget")));
        tx.describe(format!("stopped retirements that nobody has requested, before {step} on {host}"));
    }
    tx.put_retirements(&count).await?;
    tx.commit().await?;
    context.store.remember_retirements(count);
    if is_allowed {
        warn!(%host, step, "the rules retire a host without anybody's request");
    } else if stops_now {
        error!(%host, step, "the rules would retire too many hosts unasked: see `sitectl interlock list`");
    }
    Ok(is_allowed)
}

fn begun(record: &HostRecord) -> Retirement {
    Retirement::Begun { state_version: record.life.version.number() }
}

/// Removes the permission of a host that is back in service. Returns true if it has written.
pub(super) async fn end_if_back(context: &Context, record: &HostRecord, rules: &RuleSet) -> Result<bool, StoreError> {
    if !Retirement::has_ended(record, rules) {
        return Ok(false);
    }
    let mut tx = context.store.write().await?;
    tx.remove_finding(&record.host.id, FindingId::RETIREMENT).await?;
    tx.commit().await?;
    Ok(true)
}
