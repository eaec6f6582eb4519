//! Has the discovery image do the orders for the lock of SuperNICs, and gives it the keys of its own cards.

use data_encoding::HEXLOWER;
use fleet::{
    Finding, FindingId, HostRecord, WorkOrder,
    boot::{BootRecord, Verdict},
};
use proto::{
    MachineId, forge,
    hardware::{SuperNic, SuperNicKeys, SuperNicOrder},
};
use ring::rand::{SystemRandom, generate};
use types::Timestamp;

use super::{image_order::IMAGE, results::record_result};
use crate::{
    act,
    boot::has_no_tenant,
    ops::{
        caller::{Caller, Permission},
        context::{Change, Operations},
        error::{OpError, invalid},
    },
    supernics::{LOCKS, Locks, Secrets},
};

const MAX_CARDS: usize = 64;
/// Hosts whose keys are rotated within so many seconds share the new secret.
const ROTATION_SECS: u64 = 3600;

#[derive(Clone, Copy, PartialEq)]
enum Goal {
    Lock,
    Unlock,
    Rotate,
}

impl Operations {
    /// The id of a host's open order for its SuperNICs, if its image may have their keys.
    pub async fn supernic_task(&self, id: &MachineId) -> Result<Option<String>, OpError> {
        let record = self.store.cached().await?.host(id);
        Ok(record.and_then(|record| Some(self.supernic_order(&record)?.0.id.to_string())))
    }

    fn supernic_order(&self, record: &HostRecord) -> Option<(WorkOrder, Goal)> {
        let site = self.queries.switches();
        // Otherwise the last two are for a service of the site.
        let is_own = || site.supernic_lock || !Locks::of(record).cards.is_empty();
        let (order, goal) = record.work.iter().find_map(|order| match order.line.name.as_str() {
            "nics.lock" => Some((order, Goal::Lock)),
            "nics.unlock" if !Locks::of(record).cards.is_empty() => Some((order, Goal::Unlock)),
            "credentials.rotate_nic_lockdown" if is_own() => Some((order, Goal::Rotate)),
            _ => None,
        })?;
        let is_trusted = match &site.boot_policy {
            Some(policy) if site.attestation.known() == Some(&true) => {
                let policy = policy.current();
                let verdict = Verdict::of(record, &policy);
                BootRecord::of(record).has_current_evidence()
                    && verdict.is_some_and(|verdict| verdict.distrust().is_none() || verdict.never_had_tpm())
            }
            _ => true,
        };
        let is_paused = self.store.paused_since().is_some();
        if !is_trusted || is_paused || !has_no_tenant(record, &self.queries.rules().of(record)) {
            return None;
        }
        let lease = act::lease(order, IMAGE, order.limit, Timestamp::now()).ok()?;
        Some((WorkOrder { lease: Some(lease), ..order.clone() }, goal))
    }

    /// Responds to a host's cards with their keys, whose versions are stored first; or ends the order with their result.
    pub async fn report_supernics(
        &self,
        caller: &Caller,
        id: &MachineId,
        report: forge::SuperNicReport,
    ) -> Result<SuperNicOrder, OpError> {
        caller.require(Permission::ReportHostResults)?;
        caller.authorize_for(id)?;
        if report.cards.len() > MAX_CARDS {
            return Err(invalid("cards", format_args!("are more than {MAX_CARDS}")));
        }
        let others = self.store.cached().await?.all();
        let mut tx = self.begin(caller).await?;
        let record = tx.host_record(id).await?;
        let now = Timestamp::now();
        let open = self.supernic_order(&record).filter(|(order, _)| order.id.to_string() == report.order);
        let ended = || OpError::FailedPrecondition(format!("that order of {} has ended", record.host.name));
        let ((order, goal), mut locks) = (open.ok_or_else(ended)?, LOCKS.read_or_default(&record)?);
        tx.store_work(&order).await?;
        let keys = match locks.supernics(&record, report.cards) {
            Ok(cards) if report.is_result => match locks.settle(&cards, goal != Goal::Unlock).join("; ") {
                faults if faults.is_empty() => end(&mut tx, &order, goal, now).await.map(|()| Ok(Vec::new()))?,
                faults => Err(faults),
            },
            Ok(cards) => match others.iter().find_map(|other| kept_by(other, id, &cards)) {
                Some(fault) => Err(fault),
                None => keys(&mut tx, &mut locks, &cards, goal, now)?,
            },
            Err(fault) => Err(fault),
        };
        if let Err(fault) = &keys {
            act::work_has_failed(&mut tx, &order, fault, now).await?;
        }
        tx.put_finding(id, &LOCKS.finding(&locks, now)).await?;
        tx.commit().await?;
        let cards = keys.map_err(OpError::FailedPrecondition)?;
        Ok(SuperNicOrder { id: report.order, cards })
    }
}

/// The fault if another host may have locked one of these cards.
fn kept_by(other: &HostRecord, host: &MachineId, cards: &[SuperNic]) -> Option<String> {
    let locks = LOCKS.of(other).filter(|_| other.host.id != *host)?.value;
    let card = cards.iter().find(|card| locks.cards.contains_key(&card.serial))?;
    Some(format!("SuperNIC {} belongs to {}, whose next cleaning or deletion frees it", card.serial, other.host.name))
}

/// The inner error is why the order fails.
fn keys(
    tx: &mut Change<'_>,
    locks: &mut Locks,
    cards: &[SuperNic],
    goal: Goal,
    now: Timestamp,
) -> Result<Result<Vec<SuperNicKeys>, String>, OpError> {
    let (mut secrets, seconds): (Secrets, _) = (tx.lock_secrets(), now.since_epoch().as_secs());
    let newest = secrets.keys().next_back().copied();
    let is_fresh = |version: &u64| !locks.uses(*version) && seconds.saturating_sub(*version) < ROTATION_SECS;
    let lock = match newest.filter(|version| goal == Goal::Lock || is_fresh(version)) {
        _ if goal == Goal::Unlock || cards.is_empty() => None,
        Some(version) => Some(version),
        None => Some(seconds.max(newest.map_or(0, |newest| newest + 1))),
    };
    let new = lock.filter(|version| !secrets.contains_key(version));
    if let Some(version) = new {
        let bytes = generate::<[u8; 32]>(&SystemRandom::new());
        let bytes = bytes.map_err(|_| OpError::Unavailable("there are no random numbers".to_owned()))?;
        secrets.insert(version, HEXLOWER.encode(&bytes.expose()));
    }
    let mut changed = locks.clone();
    let keys = changed.hand_out(cards, &secrets, lock);
    if keys.is_ok() {
        *locks = changed;
        if let Some((version, secret)) = new.and_then(|version| secrets.remove_entry(&version)) {
            tx.add_lock_secret(version, secret);
        }
    }
    Ok(keys)
}

async fn end(tx: &mut Change<'_>, order: &WorkOrder, goal: Goal, now: Timestamp) -> Result<(), OpError> {
    let fact = match goal {
        Goal::Lock => None,
        Goal::Unlock => Some(Finding::new(FindingId::of(rules::Host::supernics_unlocked), true, now)),
        Goal::Rotate => Some(Finding::new(FindingId::of(rules::Credentials::nic_lockdown), "converged", now)),
    };
    if let Some(fact) = fact {
        record_result(tx, &order.host, &fact, Some(order)).await?;
    }
    Ok(act::work_is_done(tx, order, now).await?)
}
