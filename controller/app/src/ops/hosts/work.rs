//! Services list, take and report work orders. Each can access only those of its own actions.

use std::{sync::Arc, time::Duration};

use fleet::{Dpu, Finding, Host, HostRecord, Instance, WorkLease, WorkOrder, WorkResult};
use proto::{MachineId, site};
use store::{Author, StoreError, Tx};
use tokio::sync::watch;
use types::Timestamp;

use crate::{
    act::{self, JournalEntry, MAX_LEASE_SECONDS, WorkFault},
    facts,
    interlocks::Intent,
    ops::{
        caller::{Caller, Permission, Role},
        context::Operations,
        error::{OpError, invalid},
        evidence::{results::record_result, waiver::waive_wipe},
        fields::check_length,
    },
};

/// Length of a lease in seconds if the request names none.
const DEFAULT_LEASE_SECONDS: u32 = 300;

/// Limits for a holder's name and for texts for people, in bytes.
const MAX_NAME_BYTES: usize = 128;

const MAX_TEXT_BYTES: usize = 4_096;

/// A work order with the machines that it is for.
#[derive(Debug, Clone)]
pub struct WorkDetails {
    /// The order.
    pub order: WorkOrder,
    /// Its host.
    pub host: Host,
    /// All DPUs of the host.
    pub dpus: Vec<Dpu>,
    /// The host's instance, if the order [`names_segments`].
    pub instance: Option<Instance>,
}

impl Operations {
    /// The open orders that the caller may work on, oldest first: those of a host, or of all if `host` is empty.
    pub async fn open_work(&self, caller: &Caller, host: &str) -> Result<Vec<(WorkOrder, Arc<HostRecord>)>, OpError> {
        caller.require(Permission::ReadWork)?;
        let site = self.store.cached().await?;
        let hosts = match (host, caller.role()) {
            // Whichever it names: it must not find out which others there are.
            (_, Role::Machine(own)) => Vec::from_iter(site.host(own)),
            ("", _) => site.hosts_with_work(),
            (name, _) => vec![Arc::new(site.find(name)?)],
        };
        let all = hosts.iter().flat_map(|record| record.work.iter().map(move |order| (order, record)));
        let own = all.filter(|(order, _)| caller.may_work_on(&order.line.name, &order.host));
        let mut orders: Vec<_> = own.map(|(order, record)| (order.clone(), Arc::clone(record))).collect();
        orders.sort_by(|(one, _), (other, _)| {
            let age = |order: &WorkOrder| (order.line.intended_at, order.line.number);
            age(one).cmp(&age(other)).then_with(|| one.host.cmp(&other.host))
        });
        Ok(orders)
    }

    /// An order, which may have ended.
    pub async fn work_order(&self, caller: &Caller, order: &str) -> Result<WorkDetails, OpError> {
        caller.require(Permission::ReadWork)?;
        let mut tx = self.store.read().await?;
        let order = find(&mut tx, caller, order).await?;
        with_machines(&mut tx, order).await
    }

    /// How orders that were open have ended; `None` for each that was deleted with its host.
    pub async fn ended_work(&self, caller: &Caller, orders: &[WorkOrder]) -> Result<Vec<Option<WorkDetails>>, OpError> {
        caller.require(Permission::FollowWork)?;
        let (mut tx, mut ended) = (self.store.read().await?, Vec::new());
        for order in orders {
            ended.push(match find(&mut tx, caller, &order.id.to_string()).await {
                Err(OpError::Store(StoreError::Missing { .. })) => None,
                found => Some(with_machines(&mut tx, found?).await?),
            });
        }
        Ok(ended)
    }

    /// Notified of each commit that changes work orders, from now on.
    #[must_use]
    pub fn work_changes(&self) -> watch::Receiver<()> {
        self.store.work_changes()
    }

    /// Gives the caller a lease on an order, or extends the one that it has.
    pub async fn take_work(&self, caller: &Caller, request: &site::TakeWorkRequest) -> Result<WorkDetails, OpError> {
        caller.require(Permission::DoWork)?;
        // After a restore, the order may have been done long ago, and the host may have a tenant by now.
        self.store.check_pause()?;
        let holder = request.holder.trim();
        if holder.is_empty() {
            return Err(OpError::InvalidArgument("holder: is empty; it says who takes the work".to_owned()));
        }
        check_length("holder", holder, MAX_NAME_BYTES)?;
        let lasts = lease_time(request.lease_seconds)?;
        let (site, now) = (self.store.cached().await?, Timestamp::now());
        let mut tx = self.begin(caller).await?;
        let mut order = find(&mut tx, caller, &request.order).await?;
        let lease = act::lease(&order, holder, lasts, now)?;
        if let Some(record) = site.current(&order.host)
            && let Some(hold) = self.hold_on(&record, |rules| Some(Intent::order(rules, act::spec(&order.line.name)?)))
        {
            return Err(OpError::FailedPrecondition(hold.describe(&record)));
        }
        if order.lease.as_ref().is_none_or(|last| last.number != lease.number) {
            order.progress.clear();
        }
        order.lease = Some(lease);
        tx.store_work(&order).await?;
        let answer = with_machines(&mut tx, order).await?;
        tx.commit().await?;
        Ok(answer)
    }

    /// Records the progress or the end of work, for the holder of its lease.
    pub async fn report_work(&self, caller: &Caller, report: site::WorkReport) -> Result<WorkDetails, OpError> {
        caller.require(Permission::DoWork)?;
        use site::work_report::Report;
        let now = Timestamp::now();
        let mut tx = self.begin_even_if_paused(caller).await?;
        let mut order = find(&mut tx, caller, &report.order).await?;
        let lease = act::check_report(&order, report.lease)?.clone();
        match report.report {
            Some(Report::Progress(progress)) => {
                check_length("text", &progress.text, MAX_TEXT_BYTES)?;
                let until = now.after(lease_time(progress.lease_seconds)?).min(order.deadline());
                order.lease = Some(WorkLease { until, ..lease });
                order.progress = progress.text;
                tx.store_work(&order).await
            }
            Some(Report::Done(done)) => {
                for fact in &done.facts {
                    let (machine, found) = finding(&mut tx, &order, fact, now).await?;
                    record_result(&mut tx, &machine, &found, Some(&order)).await?;
                }
                if self.has_boot_service() && act::is_cleaning(&order.line.name) {
                    let record = tx.host_record(&order.host).await?;
                    waive_wipe(&mut tx, caller, &record, now).await?;
                    tx.set_author(caller.author().or(Some(&Author::controller("an operator has ended its order"))));
                    tx.describe("reported a cleaning as done, which waives the wipe");
                }
                act::work_is_done(&mut tx, &order, now).await
            }
            Some(Report::Failed(failed)) => {
                check_reason(&failed.reason)?;
                act::work_has_failed(&mut tx, &order, &failed.reason, now).await
            }
            Some(Report::Refused(refused)) => {
                check_reason(&refused.reason)?;
                Box::pin(self.refuse_work(&mut tx, caller, &order, &types::one_line(&refused.reason), now)).await?;
                Ok(())
            }
            None => {
                return Err(OpError::InvalidArgument(
                    "report: needs one of progress, done, failed and refused".to_owned(),
                ));
            }
        }?;
        let order = tx.find_work(&order.id.to_string()).await?;
        let answer = with_machines(&mut tx, order).await?;
        tx.commit().await?;

        Ok(answer)
    }
}

/// The requested order, if the caller may work on it.
async fn find(tx: &mut Tx, caller: &Caller, order: &str) -> Result<WorkOrder, OpError> {
    check_length("order", order, MAX_NAME_BYTES)?;
    let found = tx.find_work(order).await;
    // Others must not learn of orders that are not theirs.
    if matches!(found, Err(store::StoreError::Missing { .. })) && caller.require(Permission::Read).is_ok() {
        crate::ops::names::check_order_prefix(tx, order).await?;
    }
    let order = found?;
    if !caller.may_work_on(&order.line.name, &order.host) {
        if let Role::Machine(_) = caller.role() {
            // As for one that does not exist.
            return Err(OpError::NotFound("there is no such work order".to_owned()));
        }
        return Err(OpError::PermissionDenied(format!("{caller} may not do the work of `{}`", order.line.name)));
    }
    Ok(order)
}

fn check_reason(reason: &str) -> Result<(), OpError> {
    if reason.trim().is_empty() {
        return Err(OpError::InvalidArgument("reason: is empty; operators and rules need to know why".to_owned()));
    }
    check_length("reason", reason, MAX_TEXT_BYTES)
}

fn lease_time(seconds: u32) -> Result<Duration, OpError> {
    match seconds {
        0 => Ok(Duration::from_secs(DEFAULT_LEASE_SECONDS.into())),
        1..=MAX_LEASE_SECONDS => Ok(Duration::from_secs(seconds.into())),
        _ => Err(OpError::InvalidArgument(format!("lease_seconds: is more than {MAX_LEASE_SECONDS}"))),
    }
}

/// A fact that was reported with the work, if the action allows it, and its machine.
async fn finding(
    tx: &mut Tx,
    order: &WorkOrder,
    fact: &site::ReportedFact,
    now: Timestamp,
) -> Result<(MachineId, Finding), OpError> {
    let invalid_fact = |error: String| invalid("facts", error);
    let allowed = reportable_facts(order);
    if !allowed.contains(&fact.name.as_str()) {
        let name = types::excerpt(&fact.name);
        let hint = if allowed.is_empty() { ": it tells none".to_owned() } else { types::did_you_mean(&name, &allowed) };
        return Err(invalid_fact(format!("`{}` does not tell `{}`{hint}", order.line.name, name.escape_default())));
    }
    let found = facts::finding_of(&fact.name, &fact.value, now).map_err(|error| invalid_fact(error.to_string()))?;
    if !act::is_of_dpu(&fact.name) {
        return if fact.dpu.is_empty() {
            Ok((order.host.clone(), found))
        } else {
            Err(invalid_fact(format!("`{}` is not a fact of a DPU", fact.name)))
        };
    }
    let entry = JournalEntry::of(&order.line);
    let dpus = tx.dpus_of(&order.host).await?;
    let mut own =
        dpus.into_iter().filter(|dpu| entry.dpus.is_empty() || entry.dpus.iter().any(|id| id == dpu.id.as_str()));
    let dpu = match fact.dpu.as_str() {
        "" => own.next().filter(|_| own.next().is_none()),
        name => own.find(|dpu| dpu.is_named(name)),
    };
    let missing = || invalid_fact(format!("`{}` needs `dpu`, one of those that the work is for", fact.name));
    Ok((dpu.ok_or_else(missing)?.id, found))
}

/// The order that an observer names with a fact about a machine of this host: one that is open or done, and tells it.
pub(super) async fn order_asking_for(
    tx: &mut Tx,
    order: &str,
    fact: &str,
    host: &MachineId,
    machine: &MachineId,
) -> Result<WorkOrder, OpError> {
    let order = tx.find_work(order).await?;
    let dpus = JournalEntry::of(&order.line).dpus;
    let is_for_it = machine == host || dpus.is_empty() || dpus.iter().any(|id| id == machine.as_str());
    if order.host != *host || !is_for_it || !reportable_facts(&order).contains(&fact) {
        return Err(OpError::InvalidArgument(format!("order {} does not ask for `{fact}` of this machine", order.id)));
    }
    match order.end.filter(|end| end.result != WorkResult::Done) {
        Some(end) => {
            Err(OpError::from(WorkFault::Late { work: format!("order {}", order.id), result: end.result, at: end.at }))
        }
        None => Ok(order),
    }
}

/// Names of the facts that can be reported with an order.
#[must_use]
pub fn reportable_facts(order: &WorkOrder) -> Vec<&'static str> {
    act::spec(&order.line.name).into_iter().flat_map(|spec| spec.tells()).map(rules::FactId::name).collect()
}

async fn with_machines(tx: &mut Tx, order: WorkOrder) -> Result<WorkDetails, OpError> {
    let host = tx.host(&order.host).await?;
    let dpus = tx.dpus_of(&order.host).await?;
    let missing = || OpError::NotFound(format!("there is no host `{}`", order.host));
    let instance = if names_segments(&order) { tx.instance_on(&order.host).await? } else { None };
    let host = host.ok_or_else(missing)?;
    Ok(WorkDetails { order, host, dpus, instance })
}

/// Whether the service needs to know the segments of the host's instance.
#[must_use]
pub fn names_segments(order: &WorkOrder) -> bool {
    order.end.is_none() && [act::PREPARE_SEGMENTS, act::REMOVE_SEGMENTS].contains(&order.line.name.as_str())
}
