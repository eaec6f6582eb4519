//! Commits a decision. The pure part computes the transition, or what is stored for a host that stays; the rest writes it, and the rows that its
//! actions change, in one transaction. That fails with a conflict if the host was moved or other rules were activated
//! meanwhile, or, if rows change, if a precondition of the decision no longer holds.

use std::{collections::BTreeMap, time::Duration};

use fleet::{
    ActionStatus, DpuLifecycleState, Event, EventKind, FailureRecord, FindingId, HostRecord, LifecycleState, Outcome,
    OutcomeKind, Transition,
};
use rules::{Action, DpuStep, FailureChange, Go, Wait};
use store::{Store, StoreError, Tx};
use types::Timestamp;

use super::preconditions::Preconditions;
use crate::{
    act::{self, ActionError, ActionSpec, Kind, Step},
    interlocks::OperatorPass,
    rule_packs::ActiveRules,
};

/// A move to be committed.
pub(super) struct Move<'a> {
    pub(super) record: &'a HostRecord,
    pub(super) go: &'a Go,
    pub(super) reason: String,
    /// Hash of the rules that decided.
    pub(super) pack_hash: &'a str,
    pub(super) active: &'a ActiveRules,
    /// What the rules saw.
    pub(super) snapshot: String,
    /// The site has the boot service, so a new host stays new until it is wiped.
    pub(super) wipes_new_hosts: bool,
    /// The new state is one in which hosts wait for tenants.
    pub(super) enters_free_state: bool,
}

impl Move<'_> {
    /// The transition, made at `now`.
    pub(super) fn transition(&self, now: Timestamp) -> Transition {
        let LifecycleState { state, dpus, mut counters, notes, failure, .. } =
            life_after(&self.record.life, self.go, now);
        // A counter that these rules do not declare may be one that other rules keep for good.
        for (name, value) in &self.record.life.counters {
            if !self.active.of(self.record).has_counter(name) && !rules::is_step_progress(name) {
                counters.insert(name.clone(), *value);
            }
        }
        Transition {
            to: state,
            dpus,
            counters,
            notes,
            failure,
            outcome: Outcome { kind: OutcomeKind::Go, reason: self.reason.clone(), gate: String::new(), at: now },
            pack_hash: self.pack_hash.to_owned(),
            snapshot: Some(self.snapshot.clone()),
        }
    }

    /// Commits the move and the rows that its actions change. Nothing is written if the host was moved meanwhile.
    pub(super) async fn commit(&self, store: &Store, actions: &[&Action]) -> Result<(), ActionError> {
        let host = &self.record.host.id;
        let read = self.record.life.version;
        // The clock can go backwards, but a host's versions must not.
        let now = Timestamp::now().max(Timestamp::from_micros(read.micros().saturating_add(1)));
        let mut transition = self.transition(now);
        let changes = row_changes(actions);
        let mut tx = store.write_batched().await?;
        if !changes.is_empty() {
            check_preconditions(&mut tx, self.record).await?;
        } else if self.may_have_been_offered() && tx.instance_on(host).await?.is_some() {
            return Err(StoreError::conflict("instance of host", host).into());
        }
        apply_resets(&mut tx, self.record, &mut transition.counters).await?;
        tx.commit_transition(host, read, &transition, now).await?;
        // Rules are activated in a transaction of their own, so not before this one ends.
        if self.active.replaced_since(self.record, self.pack_hash) {
            return Err(StoreError::Conflict { what: "rules for host", id: host.to_string() }.into());
        }
        change(&mut tx, self.record, &changes, now).await?;
        self.carry_over_boot(&mut tx, now).await?;
        if self.ends_first_setup(&transition) {
            tx.remove_finding(host, rules::Host::is_new).await?;
        }
        tx.commit().await?;
        Ok(())
    }

    /// True if the move was decided for a host that can have got an instance since, which it must not take along.
    fn may_have_been_offered(&self) -> bool {
        let rules = self.active.of(self.record);
        self.record.instance.is_none() && !rules.purposes().keeps_tenants_off(self.record.life.state.as_str())
    }

    /// Whether a new host becomes ready without a wipe. A boot service that the site turns on later leaves it alone.
    fn ends_first_setup(&self, transition: &Transition) -> bool {
        !self.wipes_new_hosts
            && self.enters_free_state
            && transition.failure.is_none()
            && self.record.finding(&self.record.host.id, rules::Host::is_new).is_some()
    }

    /// If the move was interrupted after its restart, the host can have reported that boot already. It does so only once,
    /// and the new state waits for it, so the report moves there, too.
    async fn carry_over_boot(&self, tx: &mut Tx, entered: Timestamp) -> Result<(), StoreError> {
        let (host, version, step) = (&self.record.host.id, self.record.life.version, Step::host(Some(&self.go.to)));
        let Some(earlier) = step.last_restart(self.record, version) else { return Ok(()) };
        let fresh = tx.host_record(host).await?;
        let has_happened = step
            .last_restart(&fresh, version)
            .is_some_and(|last| last.number == earlier.number && last.status == ActionStatus::Done);
        let restarted = earlier.finished_at.unwrap_or(earlier.intended_at);
        if has_happened && fresh.booted_at() > Some(restarted) {
            let at = entered.after(Duration::from_micros(1));
            tx.put_event(host, &Event { kind: EventKind::Rebooted, at, arguments: BTreeMap::new() }).await?;
        }
        Ok(())
    }
}

/// A host's place in its lifecycle after a move at `now`, without an outcome.
pub(super) fn life_after(life: &LifecycleState, go: &Go, now: Timestamp) -> LifecycleState {
    let failure = match &go.failure {
        FailureChange::Keep => life.failure.clone(),
        FailureChange::Clear => None,
        FailureChange::Set { cause, dpu } => {
            Some(FailureRecord { cause: cause.to_string(), dpu: dpu.clone(), at: now })
        }
    };
    LifecycleState {
        state: go.to.clone(),
        version: life.version.next(now.micros()),
        // A state of the host alone: its DPUs no longer have states of their own.
        dpus: if go.dpus.is_empty() { BTreeMap::new() } else { dpu_lifecycles(life, &go.dpus, now) },
        counters: go.counters.clone(),
        notes: go.notes.clone(),
        failure,
        outcome: Outcome::default(),
    }
}

/// Corrects the counters that were decided on `record` if an operator has reset one since. A reset leaves the state's
/// version as it is, so the commit would otherwise undo it.
pub(super) async fn apply_resets(
    tx: &mut Tx,
    record: &HostRecord,
    decided: &mut BTreeMap<String, i64>,
) -> Result<(), StoreError> {
    if !record.life.counters.is_empty() {
        subtract_resets(decided, &record.life.counters, &tx.life(&record.host.id).await?.counters);
    }
    Ok(())
}

/// Of a counter that was read and is no longer stored, only what the decision has added remains.
fn subtract_resets(decided: &mut BTreeMap<String, i64>, read: &BTreeMap<String, i64>, stored: &BTreeMap<String, i64>) {
    for (name, before) in read {
        if !stored.contains_key(name)
            && let Some(after) = decided.remove(name)
            && after > *before
        {
            decided.insert(name.clone(), after - before);
        }
    }
}

/// Actions that change rows, with their entries in the table of actions.
fn row_changes<'a>(actions: &[&'a Action]) -> Vec<(&'a Action, &'static ActionSpec)> {
    let spec = |action: &'a Action| act::spec(&action.name).filter(|spec| spec.rows().is_some());
    actions.iter().filter_map(|action| Some((*action, spec(action)?))).collect()
}

/// A conflict unless the preconditions of a decision on this record still hold.
async fn check_preconditions(tx: &mut Tx, record: &HostRecord) -> Result<(), StoreError> {
    let id = &record.host.id;
    let hold = Preconditions::of(&tx.host_record(id).await?) == Preconditions::of(record);
    if hold { Ok(()) } else { Err(StoreError::conflict("facts of host", id)) }
}

async fn change(
    tx: &mut Tx,
    record: &HostRecord,
    changes: &[(&Action, &ActionSpec)],
    now: Timestamp,
) -> Result<(), ActionError> {
    for (action, spec) in changes {
        let Some(rows) = spec.rows() else { continue };
        rows.change(tx, record, action, now).await?;
        // For work that begins at a BMC, the journal has already done this.
        if let Kind::Rows(_) = spec.kind {
            act::await_results(tx, record, spec, action, None, now).await?;
            if OperatorPass::given_at(record, spec.name).is_some() {
                tx.remove_finding(&record.host.id, FindingId::PASS).await?;
            }
        }
    }
    // An action can have ended an approved update.
    if !changes.is_empty() && record.requests.iter().any(fleet::Request::is_approved) {
        Box::pin(crate::network::renew_for_site_image(tx, record, now)).await?;
    }
    Ok(())
}

/// Changes the rows of the actions of a decision to wait.
pub(super) async fn change_rows(store: &Store, record: &HostRecord, actions: &[&Action]) -> Result<(), ActionError> {
    let changes = row_changes(actions);
    if changes.is_empty() {
        return Ok(());
    }
    let mut tx = store.write().await?;
    if tx.life(&record.host.id).await?.version != record.life.version {
        return Err(StoreError::Conflict { what: "state of host", id: record.host.id.to_string() }.into());
    }
    check_preconditions(&mut tx, record).await?;
    change(&mut tx, record, &changes, Timestamp::now()).await?;
    tx.commit().await?;
    Ok(())
}

fn dpu_lifecycles(current: &LifecycleState, steps: &[DpuStep], now: Timestamp) -> BTreeMap<String, DpuLifecycleState> {
    let mut dpus = current.dpus.clone();
    for step in steps {
        let before = dpus.remove(&step.dpu);
        let state = step.to.as_ref().or(before.as_ref().map(|before| &before.state)).unwrap_or(&current.state).clone();
        // A DPU without a state of its own entered the host's state together with the host.
        let entered = before.as_ref().map_or_else(|| Timestamp::from_micros(current.version.micros()), |own| own.since);
        let since = if step.to.is_some() { now } else { entered };
        let (counters, notes) = before.map(|before| (before.counters, before.notes)).unwrap_or_default();
        dpus.insert(
            step.dpu.clone(),
            DpuLifecycleState {
                state,
                since,
                counters: step.counters.clone().unwrap_or(counters),
                notes: step.notes.clone().unwrap_or(notes),
            },
        );
    }
    dpus
}

/// What to store for a host that waits; `None` if nothing has changed.
pub(super) fn waiting(current: &LifecycleState, wait: &Wait, now: Timestamp) -> Option<LifecycleState> {
    let mut next = current.clone();
    if let Some(counters) = &wait.counters {
        next.counters.clone_from(counters);
    }
    for step in &wait.dpus {
        if step.counters.is_none() && step.notes.is_none() {
            continue;
        }
        let state = current.state.clone();
        let since = Timestamp::from_micros(current.version.micros());
        let entry = next.dpus.entry(step.dpu.clone());
        let own = entry.or_insert_with(|| DpuLifecycleState {
            state,
            since,
            counters: BTreeMap::new(),
            notes: BTreeMap::new(),
        });
        if let Some(counters) = &step.counters {
            own.counters.clone_from(counters);
        }
        if let Some(notes) = &step.notes {
            own.notes.clone_from(notes);
        }
    }
    let gate = wait.gate.as_deref().unwrap_or_default();
    next.outcome = outcome(current, OutcomeKind::Wait, &wait.reason, gate, now);
    (next != *current).then_some(next)
}

/// What to store for a host that waits for a service; `None` if nothing has changed.
pub(super) fn staying(current: &LifecycleState, reason: &str, now: Timestamp) -> Option<LifecycleState> {
    staying_at(current, reason, "", now)
}

/// The same for a host that waits at a gate of the controller's own.
pub(super) fn staying_at(current: &LifecycleState, reason: &str, gate: &str, now: Timestamp) -> Option<LifecycleState> {
    let next = LifecycleState { outcome: outcome(current, OutcomeKind::Wait, reason, gate, now), ..current.clone() };
    (next != *current).then_some(next)
}

/// What to store for a host that stays because of an error; `None` if nothing has changed.
pub(super) fn failing(current: &LifecycleState, reason: &str, gate: &str, now: Timestamp) -> Option<LifecycleState> {
    let outcome = outcome(current, OutcomeKind::Error, reason, gate, now);
    (outcome != current.outcome).then(|| LifecycleState { outcome, ..current.clone() })
}

/// An unchanged outcome keeps the time when it began.
fn outcome(current: &LifecycleState, kind: OutcomeKind, reason: &str, gate: &str, now: Timestamp) -> Outcome {
    let same = current.outcome.kind == kind && current.outcome.reason == reason && current.outcome.gate == gate;
    if same {
        return current.outcome.clone();
    }
    Outcome { kind, reason: reason.to_owned(), gate: gate.to_owned(), at: now }
}

#[cfg(test)]
mod tests {
    use proto::ConfigVersion;

    use super::*;

    fn lifecycle() -> LifecycleState {
        let own = |state: &str, since| DpuLifecycleState {
            state: state.into(),
            since: Timestamp::from_micros(since),
            counters: BTreeMap::from([("reboots".to_owned(), 1)]),
            notes: BTreeMap::new(),
        };
        LifecycleState {
            state: "DPUInit/Init".into(),
            version: ConfigVersion::first(10),
            dpus: BTreeMap::from([
                ("a".to_owned(), own("DPUInit/Init", 10)),
                ("b".to_owned(), own("DPUInit/Done", 20)),
            ]),
            counters: BTreeMap::new(),
            notes: BTreeMap::new(),
            failure: None,
            outcome: Outcome::default(),
        }
    }

    fn step(dpu: &str, to: Option<&str>) -> DpuStep {
        DpuStep { dpu: dpu.into(), to: to.map(Into::into), reason: None, actions: vec![], counters: None, notes: None }
    }

    #[test]
    fn a_decision_does_not_undo_a_reset_that_came_between() {
        let counters = |all: &[(&str, i64)]| -> BTreeMap<String, i64> {
            all.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect()
        };
        let read = counters(&[("reset", 3), ("reset_and_counted", 3), ("counted", 3)]);
        let mut decided = counters(&[("reset", 3), ("reset_and_counted", 4), ("counted", 4)]);
        subtract_resets(&mut decided, &read, &counters(&[("counted", 3)]));
        assert_eq!(decided, counters(&[("reset_and_counted", 1), ("counted", 4)]));
    }

    #[test]
    fn a_dpu_that_moves_starts_a_new_visit() {
        let now = Timestamp::from_micros(99);
        let steps =
            [step("a", Some("DPUInit/Done")), step("b", None), step("c", Some("DPUInit/Init")), step("d", None)];
        let dpus = dpu_lifecycles(&lifecycle(), &steps, now);
        let seen: Vec<_> = dpus.iter().map(|(id, own)| (id.as_str(), own.state.as_str(), own.since.micros())).collect();
        assert_eq!(
            seen,
            [
                ("a", "DPUInit/Done", 99),
                ("b", "DPUInit/Done", 20),
                ("c", "DPUInit/Init", 99),
                ("d", "DPUInit/Init", 10)
            ]
        );
        let entered = DpuStep { counters: Some(BTreeMap::new()), ..step("a", Some("DPUInit/Done")) };
        assert!(dpu_lifecycles(&lifecycle(), &[entered], now)["a"].counters.is_empty());
    }

    #[test]
    fn waiting_on_for_the_same_reason_writes_nothing() {
        let wait = Wait {
            reason: "BGP is down".into(),
            gate: Some("p0".into()),
            actions: vec![],
            dpus: vec![],
            counters: None,
            recheck_after: None,
        };
        let first = waiting(&lifecycle(), &wait, Timestamp::from_micros(50)).unwrap();
        assert_eq!((first.outcome.kind, first.outcome.at.micros()), (OutcomeKind::Wait, 50));
        assert_eq!(first.version, lifecycle().version);
        assert_eq!(waiting(&first, &wait, Timestamp::from_micros(60)), None);
        let other = Wait { reason: "BGP is still down".into(), ..wait };
        assert_eq!(waiting(&first, &other, Timestamp::from_micros(60)).unwrap().outcome.at.micros(), 60);
    }
}
