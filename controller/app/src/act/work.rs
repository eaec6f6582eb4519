//! Work of services: who may take an order and report on it (pure), and how an order ends together with its journal
//! line. For the interface for services and the reconciler.

use std::time::Duration;

use fleet::{
    ActionStatus, Event, EventKind, HostRecord, LifecycleState, Origin, WorkEnd, WorkLease, WorkOrder, WorkResult,
};
use proto::MachineId;
use store::{Result as Stored, Tx};
use types::Timestamp;

use super::{
    image::event_of_task,
    journal_entry::JournalEntry,
    registry::{is_for_service, spec},
};
use crate::findings::{REFUSALS, RefusedOrder};

/// A service gets no longer lease at once.
pub(crate) const MAX_LEASE_SECONDS: u32 = 3_600;

/// Why an order cannot be taken, or a report is refused. The first words of the text name the kind.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WorkFault {
    /// Somebody else has it.
    #[error("taken: {holder} has {work} until {until}")]
    Taken {
        /// Name of the work, and the machine that it is for.
        work: String,
        /// Who has it.
        holder: String,
        /// Until when.
        until: Timestamp,
    },
    /// The order has ended.
    #[error("over: {work} is {result} since {at}")]
    Over {
        /// Name of the work, and the machine that it is for.
        work: String,
        /// How the order has ended.
        result: WorkResult,
        /// When.
        at: Timestamp,
    },
    /// The order never had this lease.
    #[error("no such lease: {work} has to be taken first, and reported with the number of that lease")]
    NoSuchLease {
        /// Name of the work, and the machine that it is for.
        work: String,
    },
    /// The lease expired without a report, and then somebody else took the order.
    #[error("lost lease: lease {lease} of {work} ended, and {holder} took it after that")]
    LostLease {
        /// Name of the work, and the machine that it is for.
        work: String,
        /// The lease that was reported with.
        lease: u32,
        /// Who took it last.
        holder: String,
    },
    /// The same was reported before.
    #[error("doubled report: {work} was reported {result} at {at}, and nothing is done again")]
    Doubled {
        /// Name of the work, and the machine that it is for.
        work: String,
        /// What was reported first.
        result: WorkResult,
        /// When.
        at: Timestamp,
    },
    /// The order expired or was withdrawn before the report.
    #[error("late report: {work} is {result} since {at}, and nobody waits for it any more")]
    Late {
        /// Name of the work, and the machine that it is for.
        work: String,
        /// Why nobody waits.
        result: WorkResult,
        /// Since when.
        at: Timestamp,
    },
}

/// The action and its target, for messages.
fn named(order: &WorkOrder) -> String {
    format!("`{}` of {}", order.line.name, order.line.target)
}

/// The lease that `holder` gets at `now`. If `holder` already has the order, its lease is extended, so a lost response
/// does no harm.
///
/// # Errors
/// If somebody else has it, or it has ended.
pub fn lease(order: &WorkOrder, holder: &str, time: Duration, now: Timestamp) -> Result<WorkLease, WorkFault> {
    let (work, deadline) = (named(order), order.deadline());
    if let Some(WorkEnd { result, at }) = order.end {
        return Err(WorkFault::Over { work, result, at });
    }
    if deadline <= now {
        return Err(WorkFault::Over { work, result: WorkResult::Expired, at: deadline });
    }
    let number = match order.holder(now) {
        Some(lease) if lease.holder != holder => {
            return Err(WorkFault::Taken { work, holder: lease.holder.clone(), until: lease.until });
        }
        Some(lease) => lease.number,
        None => order.lease.as_ref().map_or(0, |lease| lease.number).saturating_add(1),
    };
    Ok(WorkLease { number, holder: holder.to_owned(), until: now.after(time).min(deadline) })
}

/// Whether a report with this lease counts. An expired lease remains valid until somebody else takes the order.
///
/// # Errors
/// Why it does not.
pub fn check_report(order: &WorkOrder, lease: u32) -> Result<&WorkLease, WorkFault> {
    let work = named(order);
    match (&order.lease, order.end) {
        (Some(last), _) if (1..last.number).contains(&lease) => {
            Err(WorkFault::LostLease { work, lease, holder: last.holder.clone() })
        }
        (_, Some(WorkEnd { result: result @ (WorkResult::Expired | WorkResult::Withdrawn), at })) => {
            Err(WorkFault::Late { work, result, at })
        }
        (_, Some(WorkEnd { result, at })) => Err(WorkFault::Doubled { work, result, at }),
        (Some(last), None) if last.number == lease => Ok(last),
        _ => Err(WorkFault::NoSuchLease { work }),
    }
}

/// What the results of an open order belong to.
pub async fn origin_of(tx: &mut Tx, order: &WorkOrder) -> Stored<Origin> {
    let life = LifecycleState { version: order.line.state_version, ..tx.life(&order.host).await? };
    Ok(Origin::new(&order.line.name, Some(order.line.number), &life, order.machine()))
}

/// Ends an order that is done.
pub(crate) async fn work_is_done(tx: &mut Tx, order: &WorkOrder, now: Timestamp) -> Stored<()> {
    end(tx, order, WorkResult::Done, "", now).await
}

/// Ends an order that could not be done.
pub(crate) async fn work_has_failed(tx: &mut Tx, order: &WorkOrder, reason: &str, now: Timestamp) -> Stored<()> {
    end(tx, order, WorkResult::Failed, reason, now).await
}

/// Ends one of the site's own orders with a final no.
pub(crate) async fn work_is_refused(tx: &mut Tx, order: &WorkOrder, reason: &str, now: Timestamp) -> Stored<()> {
    let mut refusals = REFUSALS.read_or_default(&tx.host_record(&order.host).await?)?;
    refusals.insert(order.line.name.clone(), RefusedOrder { line: order.line.number, reason: reason.to_owned() });
    tx.put_finding(&order.host, &REFUSALS.finding(&refusals, now)).await?;
    end(tx, order, WorkResult::Refused, reason, now).await
}

/// Takes back an action of the host's present state, whether it is open or done, so that rules ask for it again.
pub(crate) async fn withdraw_work(
    tx: &mut Tx,
    record: &HostRecord,
    action: &str,
    reason: &str,
    now: Timestamp,
) -> Stored<()> {
    let of_state =
        record.actions.iter().filter(|line| line.name == action && line.state_version == record.life.version);
    let numbers: Vec<u32> =
        of_state.filter(|line| line.status != ActionStatus::Failed).map(|line| line.number).collect();
    for number in numbers {
        match record.work.iter().find(|order| order.line.number == number) {
            Some(order) => end(tx, order, WorkResult::Withdrawn, reason, now).await?,
            None => tx.finish_action(&record.host.id, number, ActionStatus::Failed, reason, now).await?,
        }
    }
    Ok(())
}

/// Fails the expired orders of a host.
pub(crate) async fn expire_work(tx: &mut Tx, host: &MachineId, now: Timestamp) -> Stored<()> {
    for order in tx.open_work_of(host).await? {
        if order.deadline() <= now {
            let who = match &order.lease {
                Some(lease) => format!("{} did not report it done", lease.holder),
                None => "no service took it".to_owned(),
            };
            let reason = format!("{who} within {} s", order.limit.as_secs());
            end(tx, &order, WorkResult::Expired, &reason, now).await?;
        }
    }
    Ok(())
}

async fn end(tx: &mut Tx, order: &WorkOrder, result: WorkResult, reason: &str, now: Timestamp) -> Stored<()> {
    let status = if result == WorkResult::Done { ActionStatus::Done } else { ActionStatus::Failed };
    tx.finish_action(&order.host, order.line.number, status, reason, now).await?;
    if let Some(event) = reported_event(order, result, reason, now) {
        let origin = origin_of(tx, order).await?;
        tx.put_result_event(order.machine(), &event, &origin).await?;
    }
    tx.store_work(&WorkOrder { end: Some(WorkEnd { result, at: now }), ..order.clone() }).await
}

/// What rules learn from the end of a discovery image's order. A failed discovery has found nothing.
fn reported_event(order: &WorkOrder, result: WorkResult, reason: &str, at: Timestamp) -> Option<Event> {
    let kind = event_of_task(spec(&order.line.name)?.task?)?;
    let arguments = match result {
        WorkResult::Done => [].into(),
        WorkResult::Failed if kind != EventKind::Discovered => {
            [("failed".to_owned(), "true".to_owned()), ("error".to_owned(), reason.to_owned())].into()
        }
        _ => return None,
    };
    Some(Event { kind, at, arguments })
}

/// Ends an action's work for one machine on a report without a lease: as done, or as failed if there is a reason. Work
/// for several DPUs is done when it is done for each of them. False if no such work is open.
pub(crate) async fn end_work_of(
    tx: &mut Tx,
    record: &HostRecord,
    action: &str,
    machine: &MachineId,
    reason: &str,
    now: Timestamp,
) -> Stored<bool> {
    let order_of = |number: u32| record.work.iter().find(|order| order.line.number == number);
    let own = record.actions.iter().filter(|line| line.name == action && line.status == ActionStatus::Intended);
    let own = own.filter(|line| is_for_service(&line.name));
    let open = own.filter(|line| line.state_version == record.life.version || order_of(line.number).is_some());
    let mut open = open.map(|line| (line.number, JournalEntry::of(line)));
    let Some((number, mut entry)) = open.rfind(|(_, entry)| entry.awaits(record, machine)) else { return Ok(false) };
    let host = &record.host.id;
    if reason.is_empty() {
        entry.done.push(machine.to_string());
        if !entry.dpus.iter().all(|id| entry.is_done_for(id)) {
            tx.put_action_arguments(host, number, &entry.stored()?).await?;
            return Ok(true);
        }
    }
    let result = if reason.is_empty() { WorkResult::Done } else { WorkResult::Failed };
    match order_of(number) {
        Some(order) => end(tx, order, result, reason, now).await?,
        // Schema 5 had no orders.
        None if reason.is_empty() => tx.finish_action(host, number, ActionStatus::Done, "", now).await?,
        None => tx.finish_action(host, number, ActionStatus::Failed, reason, now).await?,
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use fleet::ids::WorkOrderId;
    use proto::ConfigVersion;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn at(seconds: u64) -> Timestamp {
        Timestamp::from_micros(seconds * 1_000_000)
    }

    /// Offered at 100 s for 60 s.
    fn order(lease: Option<(u32, &str, u64)>, end: Option<(WorkResult, u64)>) -> WorkOrder {
        WorkOrder {
            id: WorkOrderId::random(),
            host: format!("fm100hs{:0>52}", 1).parse().unwrap(),
            line: fleet::Action {
                number: 7,
                state_version: ConfigVersion::first(1),
                name: "script.start".into(),
                target: "host-1".into(),
                arguments: serde_json::Value::Null,
                status: ActionStatus::Intended,
                intended_at: at(100),
                finished_at: None,
                error: String::new(),
            },
            stay: fleet::StateVisit { dpu: None, since: at(90) },
            limit: 60 * SECOND,
            lease: lease.map(|(number, holder, until)| WorkLease { number, holder: holder.into(), until: at(until) }),
            progress: String::new(),
            end: end.map(|(result, since)| WorkEnd { result, at: at(since) }),
        }
    }

    #[test]
    fn an_order_is_leased_to_one_at_a_time_until_its_deadline() {
        let take = |order: &WorkOrder, now| lease(order, "b", 10 * SECOND, at(now)).map_err(|fault| fault.to_string());
        let given = |number, until| Ok(WorkLease { number, holder: "b".into(), until: at(until) });
        for (order, now, expected) in [
            (order(None, None), 105, given(1, 115)),
            (order(Some((1, "a", 110)), None), 111, given(2, 121)),
            (order(Some((1, "b", 110)), None), 105, given(1, 115)),
            (order(Some((1, "b", 110)), None), 110, given(2, 120)),
            (order(None, None), 155, given(1, 160)),
            (
                order(Some((1, "a", 110)), None),
                105,
                Err("taken: a has `script.start` of host-1 until 1970-01-01T00:01:50Z".to_owned()),
            ),
            (
                order(None, None),
                160,
                Err("over: `script.start` of host-1 is expired since 1970-01-01T00:02:40Z".to_owned()),
            ),
            (
                order(None, Some((WorkResult::Withdrawn, 120))),
                130,
                Err("over: `script.start` of host-1 is withdrawn since 1970-01-01T00:02:00Z".to_owned()),
            ),
        ] {
            assert_eq!(take(&order, now), expected);
        }
    }

    #[test]
    fn reports_that_do_not_count_are_told_apart() {
        let a = Some((2, "a", 110));
        for (order, lease, kind) in [
            (order(a, None), 2, None),
            (order(a, None), 1, Some("lost lease: lease 1 of `script.start` of host-1 ended, and a took it")),
            (order(a, Some((WorkResult::Done, 120))), 1, Some("lost lease")),
            (order(a, None), 3, Some("no such lease")),
            (order(a, None), 0, Some("no such lease")),
            (order(None, None), 1, Some("no such lease")),
            (
                order(a, Some((WorkResult::Done, 120))),
                2,
                Some("doubled report: `script.start` of host-1 was reported done"),
            ),
            (order(a, Some((WorkResult::Failed, 120))), 2, Some("doubled report")),
            (
                order(a, Some((WorkResult::Withdrawn, 120))),
                2,
                Some("late report: `script.start` of host-1 is withdrawn"),
            ),
            (order(a, Some((WorkResult::Expired, 160))), 2, Some("late report")),
        ] {
            let told = check_report(&order, lease).err().map(|fault| fault.to_string());
            match kind {
                Some(kind) => assert!(told.as_ref().is_some_and(|told| told.starts_with(kind)), "{told:?}: {kind}"),
                None => assert_eq!(told, None),
            }
        }
    }
}
