//! Lists the hosts that interlocks hold, lets them through, and asks the interlocks for other operations.
//!
//! **Invariant.** An operator can lift only the hold that a host has now, and each such command leaves an audit event.
//!
//! **The failure that this prevents.** A pass that was given in advance, or for a hold that has changed since the
//! operator looked, would let something through that nobody has seen.
//!
//! **Steps** of a pass: take the database's writer, read the host's stored hold, compare it with the request, store
//! what lifts that one interlock, and commit. The reconciler then asks all interlocks again.

use std::{sync::Arc, time::Duration};

use fleet::{DatabaseTrust, FindingId, HostRecord, Installation, natural_key};
use proto::site;
use rules::{BootTarget, RuleSet};
use types::Timestamp;

use super::finding_repair::repair_finding;
use crate::{
    bmc_identity,
    interlocks::{
        Circumstances, Custody, Doubt, Held, Hold, Intent, Interlock, OperatorPass, Possession, RETURN, Retirement,
        Served, Stage, check, has_instance_ended, has_reported_since, is_instance_gone, lost_hand_over, lost_instance,
        unknown_tenant_risk,
    },
    ops::{
        caller::{Caller, Permission},
        context::{Change, Operations},
        detailed_error::DetailedError,
        error::{OpError, invalid},
        evidence::waiver::waive_wipe,
        instances::ended::check_not_ended,
        paging::{Page, PageSize},
        restore::system_disk::forget_system_disk,
    },
    power,
    status::gravity::{Gravity, RankedAlerts},
};

/// Held hosts that one response names.
const PAGE: PageSize = PageSize { default: 1_000, max: 1_000 };

/// An unknown DPU with a tenant counts as present for this long after its last call.
const RECENT_CALL: Duration = Duration::from_secs(600);

impl Operations {
    /// Lists the held hosts, and what the rules have used of their budget.
    pub async fn list_interlocks(&self, caller: &Caller) -> Result<site::Interlocks, OpError> {
        caller.require(Permission::Read)?;
        let mut held = self.held_hosts().await?;
        held.sort_by_cached_key(|record| natural_key(&record.host.name));
        let listed = held.iter().take(PAGE.max as usize).filter_map(|record| Held::of(record));
        let count = self.store.interruptions();
        let retired = self.store.retirements();
        let window = self.settings.interlocks.window();
        Ok(site::Interlocks {
            hosts: listed.map(Held::to_proto).collect(),
            held_hosts: u32::try_from(held.len()).unwrap_or(u32::MAX),
            interruptions: u32::try_from(count.within(window, Timestamp::now()).count()).unwrap_or(u32::MAX),
            max_interruptions: self.settings.interlocks.max_interruptions.into(),
            window_seconds: window.as_secs(),
            stopped_at: count.stopped_at.map(|at| at.to_string()).unwrap_or_default(),
            retirements: u32::try_from(retired.within(window, Timestamp::now()).count()).unwrap_or(u32::MAX),
            max_retirements: self.settings.interlocks.max_retirements.into(),
            retirements_stopped_at: retired.stopped_at.map(|at| at.to_string()).unwrap_or_default(),
            undeclared: self.store.undeclared_since().is_some(),
        })
    }

    /// Returns a page of the held hosts, by name.
    pub async fn held_host_page(
        &self,
        caller: &Caller,
        request: &site::ListHeldHostsRequest,
    ) -> Result<site::HeldHosts, DetailedError> {
        caller.require(Permission::Read)?;
        let page = Page::new("held-hosts", &request.page_token, PAGE.of(request.page_size));
        let (held, next_page_token) = page.pick(self.held_hosts().await?, |record| natural_key(&record.host.name))?;
        let hosts = held.iter().filter_map(|record| Held::of(record)).map(Held::to_proto).collect();
        Ok(site::HeldHosts { hosts, next_page_token })
    }

    /// Lets a host through the interlock that holds it now, for what it holds back now.
    pub async fn pass_interlock(
        &self,
        caller: &Caller,
        request: &site::PassInterlockRequest,
    ) -> Result<site::HeldHost, OpError> {
        caller.require(Permission::Operate)?;
        let interlock = Interlock::named(request.interlock.trim()).ok_or_else(|| {
            invalid(
                "interlock",
                format_args!("is none of {}", Vec::from_iter(Interlock::all().map(Interlock::name)).join(", ")),
            )
        })?;
        let mut tx = self.begin(caller).await?;
        let host = crate::ops::names::stored_host(&mut tx, &request.host).await?;
        let record = tx.host_record(&host.id).await?;
        let now = Timestamp::now();
        let refused = |why: &str| OpError::FailedPrecondition(format!("{} {why}", host.name));
        let held = Held::of(&record).ok_or_else(|| refused("is not held by an interlock"))?;
        let action = held.action();
        let is_expected_action = request.action.is_empty() || request.action == action;
        if held.interlock() != interlock || !is_expected_action {
            return Err(refused(&format!("is held for something else. {}", record.life.outcome.reason)));
        }
        // The stored hold can be older than the finding's damage, or than its repair. Neither may become a pass.
        if action == Hold::DECISIONS || Hold::for_unreadable_finding(&record).is_some() {
            repair_finding(&mut tx, &record, now).await?;
            tx.commit().await?;
            return Ok(held.to_proto());
        }
        match interlock {
            Interlock::Tenant | Interlock::Budget => give_pass(&mut tx, caller, &record, action, now).await?,
            Interlock::Database => match Custody::of(&record, self.store.undeclared_since()) {
                Custody::Known(Possession::Tenant {
                    stage: Stage::LostHandOver { was_on_admin_network, .. }, ..
                }) => {
                    // The new version also tells the budget that this hand-over is not from before the restore.
                    let version = host.desired_network_version;
                    tx.set_host_network(&host.id, version, was_on_admin_network, host.quarantine.as_ref(), now).await?;
                    tx.remove_finding(&host.id, FindingId::LOST_HAND_OVER).await?;
                }
                Custody::Unknown(Doubt::Fenced(dpu)) => {
                    return Err(refused(&format!("has a fenced DPU: `sitectl dpu accept {dpu}` lets it go on")));
                }
                Custody::Unknown(Doubt::Restored) => {
                    self.check_not_in_danger(&record, now)?;
                    // No machine has said whether the tenant has moved its system since the backup.
                    forget_system_disk(&mut tx, &record, now).await?;
                    tx.put_finding(&host.id, &DatabaseTrust::FINDING.finding(&DatabaseTrust::Vouched, now)).await?;
                }
                Custody::Unknown(Doubt::EmptyStart) | Custody::Known(_) => {
                    tx.put_finding(&host.id, &DatabaseTrust::FINDING.finding(&DatabaseTrust::Vouched, now)).await?;
                }
            },
            Interlock::Fleet => {
                let pass = Retirement::Passed { step: action.to_owned() };
                tx.put_finding(&host.id, &pass.finding(now)).await?;
            }
            Interlock::Step => return Err(refused(&format!("needs another command. {}", record.life.outcome.reason))),
            Interlock::Machine => bmc_identity::accept(&mut tx, &record, now).await?,
            Interlock::Wipe => {
                waive_wipe(&mut tx, caller, &record, now).await?;
                // The data of an instance that is still there has no flag that the waiver could clear.
                if Possession::of(&record).is_handed_over() {
                    give_pass(&mut tx, caller, &record, action, now).await?;
                }
            }
        }
        tx.describe(format!("let {action} through the interlock `{interlock}`"));
        tx.commit().await?;
        Ok(held.to_proto())
    }

    /// Has a host go back to the state in which its tenant got it.
    pub async fn return_host(&self, caller: &Caller, host: &str) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let host = crate::ops::names::stored_host(&mut tx, host).await?;
        let record = tx.host_record(&host.id).await?;
        let refused = |why: &str| Err(OpError::FailedPrecondition(format!("{} {why}", host.name)));
        check_not_ended(&record, &format!("the instance on {}", host.name))?;
        let rules = self.queries.rules().of(&record);
        let Some(tenancy) = lost_hand_over::tenancy_to_return_to(&record, &rules)? else {
            return refused("has no tenant who has used it");
        };
        let state = tenancy.return_state(&rules);
        if state == record.life.state && !lost_hand_over::is_open(&record) {
            return refused(&format!("is in {state} already"));
        }
        if host.use_admin_network && !record.dpus.is_empty() {
            return refused("has left its tenant's network: release the instance");
        }
        if !rules.has_state(&state) {
            return refused(&format!("cannot go back: the rules have no state {state}"));
        }
        tx.put_finding(&host.id, &RETURN.finding(&true, Timestamp::now())).await?;
        tx.describe(format!("returned the host from {} to {state}", record.life.state));
        tx.commit().await
    }

    /// Renews each budget that the rules have exceeded: that of interruptions, and that of retirements.
    pub async fn resume_interruptions(&self, caller: &Caller) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let mut resumed = Vec::new();
        let mut interruptions = tx.interruptions().await?;
        if interruptions.stopped_at.is_some() {
            interruptions = interruptions.resumed();
            tx.put_interruptions(&interruptions).await?;
            resumed.push("interruptions of tenants");
        }
        let mut retirements = tx.retirements().await?;
        if retirements.stopped_at.is_some() {
            retirements = retirements.resumed();
            tx.put_retirements(&retirements).await?;
            resumed.push("retirements");
        }
        if resumed.is_empty() {
            return Err(OpError::FailedPrecondition("interruptions are not stopped, nor are retirements".to_owned()));
        }
        tx.describe(format!("resumed {} that nobody has requested", resumed.join(" and ")));
        tx.commit().await?;
        self.store.remember_interruptions(interruptions);
        self.store.remember_retirements(retirements);
        self.wake_held().await
    }

    /// Says that a database which began empty has lost no tenants.
    pub async fn declare_new_site(&self, caller: &Caller) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        if self.store.undeclared_since().is_none() {
            return Err(OpError::FailedPrecondition("the site does not wait for that declaration".to_owned()));
        }
        let has_called = self.store.unknown_tenant_at().is_some_and(|at| Timestamp::now().since(at) < RECENT_CALL);
        if has_called || self.store.cached().await?.all().iter().any(|record| serves_lost_tenant(record)) {
            return Err(OpError::FailedPrecondition(
                "the site is not new: DPUs serve tenants that this database does not know. Restore the right one, or let \
                 hosts through one by one"
                    .to_owned(),
            ));
        }
        let mut tx = self.begin_even_if_paused(caller).await?;
        tx.declare_new_site().await?;
        tx.describe("declared the site new");
        tx.commit().await?;
        self.store.remember_declaration();
        self.wake_held().await
    }

    async fn held_hosts(&self) -> Result<Vec<Arc<HostRecord>>, OpError> {
        let mut hosts = self.store.cached().await?.all();
        hosts.retain(|record| Held::of(record).is_some());
        Ok(hosts)
    }

    async fn wake_held(&self) -> Result<(), OpError> {
        self.dirty.mark_many(self.held_hosts().await?.iter().map(|held| held.host.id.clone()));
        Ok(())
    }

    /// Returns the hold on what the host's rules have asked for, if there is one. This reads only from memory.
    pub(in crate::ops) fn hold_on(
        &self,
        record: &HostRecord,
        intent: impl FnOnce(&RuleSet) -> Option<Intent>,
    ) -> Option<Hold> {
        let rules = self.queries.rules().of(record);
        let intent = intent(&rules)?;
        let snapshot = self.queries.snapshot(record, Timestamp::now());
        let circumstances = Circumstances::for_host(&self.store, &rules, &snapshot);
        check(record, &intent, &circumstances).err()?.hold()
    }

    /// Returns true if the host may have a tenant that the database does not know, so that its BMC must be left alone.
    #[must_use]
    pub fn may_have_unknown_tenant(&self, record: &HostRecord) -> bool {
        unknown_tenant_risk(record, self.store.undeclared_since()).is_some()
    }

    /// Returns true if the host may run another tenant's system than the database says. That is so from a restore on, until
    /// the host's DPU has confirmed the database.
    #[must_use]
    pub fn may_run_other_system(&self, record: &HostRecord) -> bool {
        let fresh_after = self.store.paused_since().map(|since| self.store.reports_are_fresh_after().unwrap_or(since));
        fresh_after.is_some_and(|after| !has_reported_since(record, after))
            || self.may_have_unknown_tenant(record)
            || is_instance_gone(record)
    }

    /// Refuses to trust the backup about a host that leaks. An operator may have turned it off for that since, and its
    /// tenant or the rules would now turn it on.
    fn check_not_in_danger(&self, record: &HostRecord, now: Timestamp) -> Result<(), OpError> {
        let alerts = RankedAlerts::of(record, &self.queries.rules().of(record), &self.queries.snapshot(record, now));
        let Some(danger) = alerts.at_least(Gravity::Danger).next() else { return Ok(()) };
        if power::is_kept_off(record) {
            return Ok(());
        }
        Err(OpError::FailedPrecondition(format!(
            "{0} has the alert {1}, and the restore may have lost that it was turned off for that: run \
             `sitectl host power {0} off --force` first, so that nobody else can turn it on",
            record.host.name, danger.alert.id
        )))
    }

    /// Whether the host boots its disk although its rules choose something else, or nothing.
    #[must_use]
    pub fn boots_disk_instead(&self, record: &HostRecord) -> bool {
        self.boot_by_interlock(record) == Some("disk")
    }

    /// Returns `disk` or `nothing` if an interlock has the host boot that, in place of what its rules choose.
    #[must_use]
    pub fn boot_by_interlock(&self, record: &HostRecord) -> Option<&'static str> {
        let chosen = self.queries.boots(record).map(|choice| choice.target);
        match self.permitted_boot(record).ok().flatten() {
            Some(BootTarget::Disk) if chosen != Some(BootTarget::Disk) => Some("disk"),
            None if chosen.is_some() => Some("nothing"),
            _ => None,
        }
    }

    /// Returns what a host boots. After a restore, its DPUs know better than the rules whose system is on its disk.
    pub(in crate::ops) fn permitted_boot(&self, record: &HostRecord) -> Result<Option<BootTarget>, Hold> {
        if lost_instance(record).is_some() {
            return Ok(Some(BootTarget::Disk));
        }
        if has_instance_ended(record) {
            return Ok(self.boot_by_rules(record)?.filter(|target| *target != BootTarget::Disk));
        }
        if lost_hand_over::may_boot_disk(record, self.store.paused_since().is_some()) {
            return Ok(Some(BootTarget::Disk));
        }
        self.boot_by_rules(record)
    }

    /// Returns what a host's rules choose, unless that is held. A host that its tenant uses boots its disk then, and also if
    /// they choose nothing.
    fn boot_by_rules(&self, record: &HostRecord) -> Result<Option<BootTarget>, Hold> {
        let choice = self.queries.boots(record).map(|choice| choice.target);
        let is_undisturbed =
            || self.queries.rules().of(record).is_undisturbed(&self.queries.snapshot(record, Timestamp::now()));
        match self.hold_on(record, |_| choice.map(Intent::boot)) {
            None if choice.is_none() && is_undisturbed() => Ok(Some(BootTarget::Disk)),
            None => Ok(choice),
            Some(hold) if hold.interlock() == Interlock::Tenant && choice != Some(BootTarget::Disk) => {
                Ok(Some(BootTarget::Disk))
            }
            Some(hold) => Err(hold),
        }
    }
}

/// True if the database has no instance on a host, while it has a fenced DPU and a DPU serves one, or did so before its quarantine.
fn serves_lost_tenant(record: &HostRecord) -> bool {
    record.instance.is_none()
        && record.fenced_dpu().is_some()
        && record.dpus.iter().any(|dpu| Served::by(record, &dpu.id).instance.is_some())
}

/// Stores a pass for the action. A held installation gets none: it becomes a requested one, which ends like any other.
async fn give_pass(
    tx: &mut Change<'_>,
    caller: &Caller,
    record: &HostRecord,
    action: &str,
    now: Timestamp,
) -> Result<(), OpError> {
    let refused = |why: &str| OpError::FailedPrecondition(format!("{} {why}", record.host.name));
    let instance = record.instance.as_ref().ok_or_else(|| refused("has no instance any more"))?;
    if Intent::boot(BootTarget::Installer).name == action {
        let next = Installation::requested(instance, now).ok_or_else(|| refused("has nothing to install"))?;
        tx.begin_or_end_installation(record, &next, now).await?;
    } else {
        tx.put_finding(&record.host.id, &OperatorPass::finding(instance.id, action, now)).await?;
    }
    Ok(tx.note_instance(instance, &format!("{action} was let through an interlock"), &caller.to_string(), now).await?)
}
