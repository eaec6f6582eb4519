//! Decides the result of a site's step: a service refuses its order, or an operator passes it or has it asked again.
//!
//! **Invariant.** A pass ends the wait at one step of one host. The host then goes on under the shipped rules, with all
//! their guards.

use fleet::{ActionStatus, HostRecord, Outcome, WorkOrder};
use proto::{ConfigVersion, site};
use rules::{BEFORE_WIPE, Impact, RuleSet, Snapshot, StepStatus};
use store::{Author, Tx};
use types::Timestamp;

use crate::{
    act::{self, JournalEntry},
    findings::{REFUSALS, RefusedOrder},
    interlocks::{Custody, KeptDisks, Possession, Stage},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
        instances::release::refuse_instance,
        names::stored_host,
    },
};

/// The steps at this place hold up an update of a host that its tenant uses.
const BEFORE_TENANT_UPDATE: &str = "before_tenant_update";

/// A step that an operator can pass on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PassableStep {
    /// The step's name.
    pub name: String,
    /// Says in words which disks are erased after it. It is `None` unless the step comes before the wipe.
    pub erases: Option<String>,
    /// After it, an update restarts the host under its tenant.
    pub begins_update: bool,
    /// A service has refused its order, which a retry gives again.
    pub is_refused: bool,
}

impl Operations {
    /// Returns the steps at which a host waits, and those whose removal holds its wipe. A host that is off runs none.
    #[must_use]
    pub fn passable_steps(&self, record: &HostRecord) -> Vec<PassableStep> {
        if record.life.outcome.gate == Outcome::POWER_GATE {
            return Vec::new();
        }
        let rules = self.queries.rules().of(record);
        let snapshot = self.queries.snapshot(record, Timestamp::now());
        let refused_orders = RefusedOrder::standing(record);
        let step = |name: &str, place: &str, order: Option<&str>| PassableStep {
            name: name.to_owned(),
            erases: (place == BEFORE_WIPE).then(|| whose_disks(&snapshot)),
            begins_update: place == BEFORE_TENANT_UPDATE,
            is_refused: order.is_some_and(|order| refused_orders.contains_key(order)),
        };
        let lost = KeptDisks::lost_steps(record, &rules, &snapshot);
        let mut steps = Vec::from_iter(lost.iter().map(|name| step(name, BEFORE_WIPE, None)));
        for status in rules.step_statuses(&snapshot) {
            let is_settled = lost.iter().chain(&snapshot.host.passed_steps).any(|name| name == status.name);
            if status.is_waiting && !is_settled {
                steps.push(step(status.name, status.place, status.order));
            }
        }
        steps
    }

    /// Lets a host go on from a step at which it waits, or whose removal holds its wipe.
    pub async fn pass_step(&self, caller: &Caller, request: &site::PassStepRequest) -> Result<(), OpError> {
        self.pass_step_as_seen(caller, request, None).await
    }

    /// Works like [`Self::pass_step`]. With the version of the state in which the caller has `seen` the host, it refuses a
    /// host that has moved since, which may wait at the same step with another tenant's disks.
    pub async fn pass_step_as_seen(
        &self,
        caller: &Caller,
        request: &site::PassStepRequest,
        seen: Option<ConfigVersion>,
    ) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let now = Timestamp::now();
        let mut tx = self.begin(caller).await?;
        let host = stored_host(&mut tx, &request.host).await?;
        let record = tx.host_record(&host.id).await?;
        let rules = self.queries.rules().of(&record);
        let snapshot = self.queries.snapshot(&record, now);
        let name = request.step.trim();
        let refused = |why: String| OpError::FailedPrecondition(format!("{} {why}", host.name));
        if seen.is_some_and(|seen| seen != record.life.version) {
            return Err(refused(format!("has moved since you looked, and is now in {}", record.life.state)));
        }

        let statuses = rules.step_statuses(&snapshot);
        let lost = KeptDisks::lost_steps(&record, &rules, &snapshot);
        let is_lost = lost.iter().any(|step| step == name);
        let waiting = statuses.iter().find(|step| step.name == name && step.is_waiting);
        if waiting.is_none() && !is_lost {
            return Err(refused(not_waiting(name, &statuses, lost)));
        }
        if snapshot.host.passed_steps.iter().any(|step| step == name) && !is_lost {
            return Err(refused(format!("has passed `{name}` already")));
        }
        if record.life.outcome.gate == Outcome::POWER_GATE {
            return Err(refused(format!("runs no step now. {}", record.life.outcome.reason)));
        }
        let erases = is_lost || waiting.is_some_and(|step| step.place == BEFORE_WIPE);
        if erases && !request.erase {
            let whose = whose_disks(&snapshot);
            return Err(refused(format!(
                "has {whose}, which are erased after `{name}`: agree with `--erase` (the field `erase`)"
            )));
        }
        if let Some(order) = waiting.and_then(|step| step.order) {
            if let Some(why) = harmful_lease(&record, &rules, order, now) {
                return Err(refused(why));
            }
            act::withdraw_work(&mut tx, &record, order, "an operator has passed its step", now).await?;
        }
        if erases {
            release_disks(&mut tx, &record, name, now).await?;
        }
        let entry = JournalEntry::default().stored()?;
        let line =
            tx.intend_action(&host.id, record.life.version, &act::pass_line(name), &host.name, &entry, now).await?;
        tx.finish_action(&host.id, line, ActionStatus::Done, "", now).await?;
        let consequence = if erases { format!(", which erases {}", whose_disks(&snapshot)) } else { String::new() };
        tx.describe(format!("passed the step {name}{consequence}"));
        tx.commit().await
    }

    /// Takes back the refusals that keep a host at its steps, and returns the names of their orders. Those steps begin
    /// anew, so that none passes at a limit which ran out while it was refused.
    pub(super) async fn ask_again(&self, tx: &mut Tx, record: &HostRecord) -> Result<Vec<String>, OpError> {
        let orders = Vec::from_iter(RefusedOrder::standing(record).into_keys());
        if orders.is_empty() {
            return Ok(orders);
        }
        let now = Timestamp::now();
        let mut refusals = REFUSALS.read_or_default(record)?;
        refusals.retain(|name, _| !orders.contains(name));
        tx.put_finding(&record.host.id, &REFUSALS.finding(&refusals, now)).await?;

        let rules = self.queries.rules().of(record);
        let mut steps = rules.step_statuses(&self.queries.snapshot(record, now));
        steps.retain(|step| step.is_waiting && orders.iter().any(|order| step.order == Some(order)));
        let mut life = record.life.clone();
        life.counters.retain(|counter, _| steps.iter().all(|step| rules::step_of_record(counter) != Some(step.name)));
        tx.store_stay(&record.host.id, &life).await?;
        Ok(orders)
    }

    /// Ends a site's order with a final no. If its step holds a host that its tenant has never had, the instance fails.
    /// The rules decide what becomes of any other host.
    pub(super) async fn refuse_work(
        &self,
        tx: &mut Tx,
        caller: &Caller,
        order: &WorkOrder,
        reason: &str,
        now: Timestamp,
    ) -> Result<(), OpError> {
        let name = &order.line.name;
        if !act::is_site_order(name) {
            return Err(invalid("refused", format_args!("is only for a site's own orders: report `{name}` as failed")));
        }
        let record = tx.host_record(&order.host).await?;
        let rules = self.queries.rules().of(&record);
        let statuses = rules.step_statuses(&self.queries.snapshot(&record, now));
        let holds_host = statuses.iter().any(|step| step.order == Some(name) && step.is_waiting && !step.is_aside);
        // After a restore, the tenant may be using the host although the backup has the order.
        let is_promised = matches!(
            Custody::of(&record, self.store.undeclared_since()),
            Custody::Known(Possession::Tenant { stage: Stage::Promised, is_released: false, .. })
        );
        act::work_is_refused(tx, order, reason, now).await?;
        // Reports on work have no author, so the audit log names the holder of the lease.
        let holder = order.lease.as_ref().map(|lease| lease.holder.clone()).unwrap_or_default();
        tx.set_author(Some(&Author { name: holder, reason: format!("reported as {caller}"), ..Author::default() }));
        tx.describe(format!("refused the work order {name}: {reason}"));
        if holds_host && is_promised && record.life.failure.is_none() {
            refuse_instance(tx, &record, reason, now).await?;
        }
        Ok(())
    }
}

/// Says at which steps the host waits instead, in words that follow its name.
fn not_waiting(name: &str, statuses: &[StepStatus<'_>], mut steps: Vec<String>) -> String {
    steps.extend(statuses.iter().filter(|step| step.is_waiting).map(|step| step.name.to_owned()));
    steps.sort();
    steps.dedup();
    if steps.is_empty() {
        return "waits at no step of the site".to_owned();
    }
    format!("does not wait at `{}`, but at `{}`", types::excerpt(name).escape_default(), steps.join("` and `"))
}

fn whose_disks(snapshot: &Snapshot) -> String {
    match snapshot.tenancy.former_tenant.as_str() {
        "" => "disks that are not wiped".to_owned(),
        tenant => format!("the disks of {tenant}"),
    }
}

/// Says that a service may be at work that interrupts or destroys, in words that follow the host's name.
fn harmful_lease(record: &HostRecord, rules: &RuleSet, order: &str, now: Timestamp) -> Option<String> {
    if rules.declared_impact(order) == Impact::Harmless {
        return None;
    }
    let lease = record.work.iter().filter(|open| open.line.name == order).find_map(|open| open.holder(now))?;
    Some(format!(
        "cannot go on while {} is at `{order}`, which is not harmless. Its lease ends at {}",
        lease.holder, lease.until
    ))
}

/// Takes a step out of those that keep the host's disks.
async fn release_disks(tx: &mut Tx, record: &HostRecord, step: &str, now: Timestamp) -> Result<(), OpError> {
    let mut kept = KeptDisks::stored(record);
    kept.release(step);
    if kept.steps.is_empty() {
        tx.remove_finding(&record.host.id, KeptDisks::FINDING.id()).await?;
    } else {
        tx.put_finding(&record.host.id, &KeptDisks::FINDING.finding(&kept, now)).await?;
    }
    Ok(())
}
