//! The action journal: which actions were begun, done or failed for a decision. For `act` and the reconciler.

use std::time::Duration;

use bmc::BmcError;
use fleet::{ActionStatus, FindingId, HostRecord, Origin, StateVisit};
use proto::{ConfigVersion, MachineId};
use rules::{Action, OnFailure};
use store::{self, Store, StoreError, Tx};
use types::Timestamp;

use super::{
    journal_entry::{JournalEntry, Step},
    registry::{ActionSpec, Kind},
    remote::{Progress, Remote},
    site_actions::is_site_order,
    target::{dpu_of, machine_of, machines},
};

/// An action that a BMC has refused this often in a row is given up. The backoff spreads that over about half an hour.
const MAX_REFUSALS: usize = 15;

/// What the journal has about an action that is about to run.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum PriorRun {
    /// It can run now, for the machines that are still open.
    Due(Progress),
    /// It failed, and waits for its next try.
    Resting {
        /// How it failed.
        error: String,
        /// The next try.
        next: Timestamp,
    },
    /// It may have run: the controller stopped in the middle, or the BMC did not answer.
    Unclear {
        /// Number of its line.
        number: u32,
        /// When it was about to run.
        since: Timestamp,
        /// Its known progress.
        progress: Progress,
    },
    /// It has run; only the commit is missing.
    Done,
}

/// The journal of one host for one action of a decision.
pub(crate) struct Journal<'a> {
    store: &'a Store,
    record: &'a HostRecord,
    spec: &'a ActionSpec,
    action: &'a Action,
    step: &'a Step,
}

impl<'a> Journal<'a> {
    pub(crate) fn new(
        store: &'a Store,
        record: &'a HostRecord,
        spec: &'a ActionSpec,
        action: &'a Action,
        step: &'a Step,
    ) -> Self {
        Self { store, record, spec, action, step }
    }

    /// Result of an earlier try for the same decision. Actions of a move run once; those of a wait may run again.
    pub(crate) fn prior_run(&self, now: Timestamp) -> PriorRun {
        let mut lines = self.lines();
        // Newest first: a failure after a success says that the success did not last.
        let Some((last, entry)) = lines.next() else { return self.after_failed_update(now) };
        let unclear = |progress| PriorRun::Unclear { number: last.number, since: last.intended_at, progress };
        match last.status {
            ActionStatus::Intended => unclear(Progress::after(entry.done)),
            ActionStatus::Done if self.step.to.is_some() => PriorRun::Done,
            ActionStatus::Done => PriorRun::Due(Progress::default()),
            ActionStatus::Failed | ActionStatus::Unclear => {
                let failures = 1 + lines.take_while(|(line, _)| has_failed(line.status)).count();
                let next = self.next_try(last.number, last.finished_at.unwrap_or(last.intended_at), failures);
                match last.status {
                    _ if (now < next && !self.is_retry_requested(last)) || self.failure_decides() => {
                        PriorRun::Resting { error: last.error.clone(), next }
                    }
                    ActionStatus::Unclear => unclear(Progress::after(entry.done)),
                    _ => PriorRun::Due(Progress::after(entry.done)),
                }
            }
        }
    }

    /// The last error, if a BMC has refused the action so often that it is not sent again before an operator asks for that.
    pub(crate) fn given_up(&self) -> Option<&'a str> {
        let is_refusal =
            |line: &&fleet::Action| BmcError::is_refusal_text(&line.error) && !self.is_retry_requested(line);
        let mut refusals = self.lines().map(|(line, _)| line).take_while(is_refusal);
        let last = refusals.next()?;
        (1 + refusals.count() >= MAX_REFUSALS).then_some(last.error.as_str())
    }

    /// Whether an operator has asked for a retry at BMCs since this try.
    fn is_retry_requested(&self, line: &fleet::Action) -> bool {
        let request = self.record.finding(&self.record.host.id, FindingId::BMC_RETRY);
        self.spec.kind != Kind::Service && request.is_some_and(|request| request.at > line.intended_at)
    }

    /// A failed firmware update pauses the next one even if the host has changed its state meanwhile: rules repeat it
    /// at once, and each upload is large.
    fn after_failed_update(&self, now: Timestamp) -> PriorRun {
        let due = PriorRun::Due(Progress::default());
        if self.spec.kind != Kind::Bmc(Remote::Firmware) {
            return due;
        }
        let own = || self.record.actions.iter().filter(|line| line.name == self.spec.name);
        let ended_badly = |line: &&fleet::Action| has_failed(line.status) && JournalEntry::of(line).ended.is_some();
        let Some(last) = own().next().filter(|line| ended_badly(line)) else { return due };
        let next = self.next_try(
            last.number,
            last.finished_at.unwrap_or(last.intended_at),
            own().take_while(ended_badly).count(),
        );
        if now < next { PriorRun::Resting { error: last.error.clone(), next } } else { due }
    }

    /// The arm handles the failure of a service. Only the journal knows of it, so the failure must not be cleared by
    /// another try before the arm has seen it. Only actions of a wait that ignore failures are tried again.
    fn failure_decides(&self) -> bool {
        self.spec.kind == Kind::Service
            && match self.action.on_failure {
                OnFailure::Stay => false,
                OnFailure::Ignore => self.step.to.is_some(),
                OnFailure::Go(_) => true,
            }
    }

    /// Lines of the same action for the same decision, newest first.
    fn lines(&self) -> impl Iterator<Item = (&'a fleet::Action, JournalEntry)> {
        let entry = JournalEntry::new(self.action, self.step, Vec::new());
        let (name, version, stay) = (&*self.action.name, self.version(), self.visit());
        // The host's version changes with every move of one of its DPUs, which says nothing about the others.
        let is_of_stay = move |line: &fleet::Action| match stay.dpu {
            Some(_) => line.intended_at >= stay.since,
            None => line.state_version == version,
        };
        let own = self.record.actions.iter().filter(move |line| line.name == name && is_of_stay(line));
        // The arguments of a site's order can follow the host's facts, and that must not give a second order.
        let compares_arguments = !is_site_order(name);
        own.map(|line| (line, JournalEntry::of(line))).filter(move |(_, other)| {
            other.is_of_same_decision(&entry) && (!compares_arguments || other.args == entry.args)
        })
    }

    fn next_try(&self, number: u32, failed_at: Timestamp, failures: usize) -> Timestamp {
        let failures = u32::try_from(failures).unwrap_or(u32::MAX);
        failed_at.after(self.spec.retry.rest(failures, (self.record.host.id.as_str(), number)))
    }

    /// The visit of a state that the decision belongs to: the DPU's if one of its arms decided, or else the host's.
    fn visit(&self) -> StateVisit {
        let dpu = if self.step.of_dpu { self.action.dpus.first() } else { None };
        visit_of(self.record, dpu.and_then(|id| dpu_of(self.record, id)).map(|dpu| &dpu.id))
    }

    /// Writes that the action is about to run, and takes over the facts that it makes stale.
    pub(crate) async fn begin(&self, progress: &Progress) -> Result<u32, StoreError> {
        let mut tx = self.store.write().await?;
        let number = self.intend(&mut tx, progress).await?;
        tx.commit().await?;
        Ok(number)
    }

    /// Writes that it is work for services, and offers it to them, in one transaction.
    pub(crate) async fn hand_over(&self, progress: &Progress, limit: Duration) -> Result<(), StoreError> {
        let mut tx = self.store.write().await?;
        let number = self.intend(&mut tx, progress).await?;
        tx.offer_work(&self.record.host.id, number, &self.visit(), limit).await?;
        tx.commit().await
    }

    /// Offers work from a database of schema 5, which had no work orders.
    pub(crate) async fn offer_if_new(&self, number: u32, limit: Duration) -> Result<(), StoreError> {
        if self.record.work.iter().any(|order| order.line.number == number) {
            return Ok(());
        }
        let mut tx = self.store.write().await?;
        tx.offer_work(&self.record.host.id, number, &self.visit(), limit).await?;
        tx.commit().await
    }

    async fn intend(&self, tx: &mut Tx, progress: &Progress) -> Result<u32, StoreError> {
        let entry = JournalEntry::new(self.action, self.step, progress.done.clone());
        let target = target(self.record, &entry);
        let host = &self.record.host.id;
        let now = Timestamp::now();
        let number = tx.intend_action(host, self.version(), self.spec.name, &target, &entry.stored()?, now).await?;
        await_results(tx, self.record, self.spec, self.action, Some(number), now).await?;
        Ok(number)
    }

    /// Writes that it is done, with its findings, in one transaction.
    pub(crate) async fn done(&self, number: u32, progress: &Progress) -> Result<(), StoreError> {
        self.end(number, ActionStatus::Done, "", progress).await.map(drop)
    }

    /// Writes that it failed, or may have, with its progress. Returns the time of the next try.
    pub(crate) async fn failed(
        &self,
        number: u32,
        status: ActionStatus,
        error: &str,
        progress: &Progress,
    ) -> Result<Timestamp, StoreError> {
        let now = self.end(number, status, error, progress).await?;
        let earlier = self.lines().skip_while(|(line, _)| line.number >= number);
        let earlier = earlier.take_while(|(line, _)| has_failed(line.status)).count();
        Ok(self.next_try(number, now, 1 + earlier))
    }

    async fn end(
        &self,
        number: u32,
        status: ActionStatus,
        error: &str,
        progress: &Progress,
    ) -> Result<Timestamp, StoreError> {
        let now = Timestamp::now();
        let host = &self.record.host.id;
        let mut tx = self.store.write().await?;
        tx.finish_action(host, number, status, error, now).await?;
        if status != ActionStatus::Done && !progress.done.is_empty() {
            let entry = JournalEntry::new(self.action, self.step, progress.done.clone());
            tx.put_action_arguments(host, number, &entry.stored()?).await?;
        }
        for found in &progress.findings {
            let origin = Origin::new(self.spec.name, Some(number), &self.record.life, &found.machine);
            let finding = found.at(now);
            if !finding.is(fleet::TENANT_SYSTEM.id()) {
                tx.put_result(&found.machine, &finding, &origin).await?;
            } else if Box::pin(tx.end_tenant_system(host, &origin, finding.at)).await? {
                tx.set_author(Some(&store::Author::controller("no tenant's system runs on the admin network")));
                tx.describe("ended the quarantine");
            }
        }
        tx.commit().await?;
        Ok(now)
    }

    fn version(&self) -> ConfigVersion {
        self.record.life.version
    }
}

/// The present stay of a host, or of one of its DPUs.
pub(super) fn visit_of(record: &HostRecord, dpu: Option<&MachineId>) -> StateVisit {
    let own = dpu.and_then(|dpu| record.life.dpus.get(dpu.as_str()));
    let since = own.map_or_else(|| Timestamp::from_micros(record.life.version.micros()), |own| own.since);
    StateVisit { dpu: dpu.cloned(), since }
}

fn has_failed(status: ActionStatus) -> bool {
    matches!(status, ActionStatus::Failed | ActionStatus::Unclear)
}

/// Names for people: the host's, or those of the DPUs that are still open.
pub(super) fn target(record: &HostRecord, entry: &JournalEntry) -> String {
    if entry.dpus.is_empty() {
        return record.host.name.clone();
    }
    let name = |id: &String| dpu_of(record, id).map_or_else(|| id.clone(), |dpu| dpu.name.clone());
    let open = entry.dpus.iter().filter(|id| !entry.is_done_for(id));
    open.map(name).collect::<Vec<_>>().join(" ")
}

/// The facts that an action makes stale become unknown, and belong to it from now on; `number` is its journal line.
pub(crate) async fn await_results(
    tx: &mut Tx,
    record: &HostRecord,
    spec: &ActionSpec,
    action: &Action,
    number: Option<u32>,
    now: Timestamp,
) -> Result<(), StoreError> {
    for machine in machines(record, action) {
        let origin = Origin::new(spec.name, number, &record.life, &machine);
        for fact in spec.stales {
            // A service's work for a DPU can have findings about the host.
            let machine = if spec.kind == Kind::Service { machine_of(*fact, record, &machine) } else { &machine };
            tx.await_result(machine, (*fact).into(), &origin, now).await?;
        }
    }
    Ok(())
}
