//! Says why an interlock holds a host.
//!
//! **Invariant.** Every hold names its interlock, what it holds back, and a command that lets the host go on.
//!
//! **The failure that this prevents.** The rules of a held host say that it should move. Without the hold's own words,
//! an operator could not tell why it stays, or would let something pass without knowing what.
//!
//! **Steps.**
//!
//! 1. A check finds a [`Cause`], and returns it with the action as a [`Hold`].
//! 2. The reconciler stores the hold's gate and description as the host's outcome.
//! 3. Lists, explanations and passes read that outcome back as [`Held`]. They do not ask the interlocks again.

use std::fmt;

use fleet::{HostRecord, Outcome};
use proto::site;
use rules::{Harm, RuleSet, Snapshot};

use super::{
    custody::Possession,
    kept_disks::KeptDisks,
    other_instance::{has_instance_ended, lost_instance, serves_own_instance},
    retirement::Retirement,
    tenancy::Tenancy,
    unknown_tenant::Doubt,
    unreadable::Unreadable,
};

/// One of the questions that are asked before a machine is changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Interlock {
    /// Does a tenant have the host, and has nobody asked for this?
    Tenant,
    /// May the host have a tenant that the database does not know, or is a stored finding unreadable?
    Database,
    /// Is this the right machine?
    Machine,
    /// How many tenants were interrupted lately?
    Budget,
    /// Is every disk wiped since the last tenant?
    Wipe,
    /// How many hosts have the rules decommissioned, deleted, reset or turned off lately without a request?
    Fleet,
    /// Has a step kept the host's disks that the rules no longer have?
    Step,
}

impl Interlock {
    /// Returns every interlock.
    pub fn all() -> impl Iterator<Item = Self> {
        [Self::Tenant, Self::Database, Self::Machine, Self::Budget, Self::Wipe, Self::Fleet, Self::Step].into_iter()
    }

    /// Returns the name that commands and metrics use.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Tenant => "tenant",
            Self::Database => "database",
            Self::Machine => "machine",
            Self::Budget => "budget",
            Self::Wipe => "wipe",
            Self::Fleet => "fleet",
            Self::Step => "step",
        }
    }

    /// The interlock with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::all().find(|interlock| interlock.name() == name)
    }
}

/// What an interlock has found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The action would do this harm.
    Harm(Harm),
    /// The host may have a tenant that the database does not know.
    Doubt(Doubt),
    /// A restore has lost whether the host was handed over to its tenant.
    LostHandOver,
    /// The stored finding with this [key](Unreadable::key) cannot be read. The description names it and the way out.
    Unreadable { key: String, description: String },
    /// A BMC may be that of another machine, for this reason.
    OtherMachine(String),
    /// The rules have used up their interruptions.
    BudgetUsedUp,
    /// The rules have used up their retirements.
    TooManyRetired,
    /// This step has kept the host's disks, and does so no more under the present rules.
    StepLost(String),
}

/// An action that is held back.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Hold {
    pub(crate) action: &'static str,
    pub(crate) cause: Cause,
}

impl Hold {
    /// Returns the hold on a host whose disks were kept by a step that these rules have lost.
    pub(crate) fn of_lost_step(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) -> Option<Self> {
        let step = KeptDisks::lost_steps(record, rules, snapshot).into_iter().next()?;
        Some(Self { action: "the wipe", cause: Cause::StepLost(step) })
    }

    /// An unreadable finding holds back all decisions, so this stands in the place of an action.
    pub(crate) const DECISIONS: &'static str = proto::ALL_DECISIONS;

    /// Returns the hold on a host with a finding that cannot be read.
    pub(crate) fn for_unreadable_finding(record: &HostRecord) -> Option<Self> {
        let unreadable = Unreadable::first(record)?;
        Some(Self {
            action: Self::DECISIONS,
            cause: Cause::Unreadable { key: unreadable.key(), description: unreadable.describe() },
        })
    }

    /// Returns the interlock that the cause belongs to.
    pub(crate) fn interlock(&self) -> Interlock {
        match self.cause {
            Cause::Harm(harm) => Interlock::named(harm.interlock()).unwrap_or(Interlock::Tenant),
            Cause::Doubt(_) | Cause::LostHandOver | Cause::Unreadable { .. } => Interlock::Database,
            Cause::OtherMachine(_) => Interlock::Machine,
            Cause::TooManyRetired => Interlock::Fleet,
            Cause::StepLost(_) => Interlock::Step,
            Cause::BudgetUsedUp => Interlock::Budget,
        }
    }

    /// Returns the gate for the host's stored outcome. [`Held`] reads the interlock and the action back from it.
    pub(crate) fn gate(&self) -> String {
        let gate = Outcome::interlock_gate(self.interlock().name(), self.action);
        match &self.cause {
            Cause::Unreadable { key, .. } => Outcome::gate_with_subject(&gate, key),
            _ => gate,
        }
    }

    /// Tells an operator why the host is held, and which command lets it go on.
    pub(crate) fn describe(&self, record: &HostRecord) -> String {
        let host = &record.host.name;
        let interlock = self.interlock();
        let pass = format!("`sitectl interlock pass {host} {interlock}`");
        let was_moved = matches!(Tenancy::for_host(record), Ok(Some(tenancy)) if tenancy.state != record.life.state);
        let back = if was_moved { format!(" and run `sitectl interlock return {host}`") } else { String::new() };
        let why = match &self.cause {
            Cause::Harm(Harm::HandsOverUnwiped) => {
                format!("a disk is not wiped since its last use. {pass} waives the wipe")
            }
            Cause::Harm(Harm::LeavesUnwiped) => format!(
                "the host would leave the site with a disk that is not wiped. Correct the rules; {pass} waives the wipe"
            ),
            Cause::Harm(Harm::DropsRequest) => {
                "that would drop somebody's request or health report. Correct the rules, or withdraw it".to_owned()
            }
            Cause::Harm(harm) if record.instance.is_none() => {
                format!("that would {}. Correct the rules", harm.consequence())
            }
            Cause::Harm(harm @ (Harm::ExposesAdminNetwork | Harm::SkipsHandOver)) => {
                format!("that would {}. Correct the rules{back}; {pass} lets it through once", harm.consequence())
            }
            Cause::Harm(_) => {
                let tenant = record.instance.as_ref().map_or("a tenant", |instance| instance.tenant.as_str());
                format!(
                    "{tenant} has this host, and nobody has asked for that. Correct the rules{back}; {pass} lets it \
                     through once"
                )
            }
            Cause::Doubt(Doubt::Fenced(dpu)) if has_instance_ended(record) && lost_instance(record).is_none() => {
                format!(
                    "DPU {dpu} shows that the host's instance has ended. Once that is deleted with `sitectl instance delete`, \
                 `sitectl dpu accept {dpu}` lets its release go on, which erases the host"
                )
            }
            Cause::Doubt(Doubt::Fenced(dpu)) if serves_own_instance(record) => format!(
                "DPU {dpu} runs a version that this site never gave, for the host's instance. `sitectl dpu show {dpu}` says \
                 what `sitectl dpu accept {dpu}` would open and cut"
            ),
            Cause::Doubt(Doubt::Fenced(dpu)) => format!(
                "DPU {dpu} runs a version that this site never gave, perhaps for a tenant. `sitectl instance adopt {host}` \
                 keeps an instance that the site lacks. `sitectl dpu accept {dpu}` replaces the version, which \
                 disconnects and erases such an instance"
            ),
            Cause::Doubt(Doubt::Restored) if record.dpus.is_empty() => format!(
                "it has no DPU to tell whether it has had a tenant since the backup. Look at it; {pass} says that the \
                 database is right about it"
            ),
            Cause::Doubt(Doubt::Restored) => format!(
                "its primary DPU has not reported since the restore, so it may have a tenant. If the host is off, \
                 `sitectl host power {host} on{force}` lets the DPU tell. If the DPU cannot, {pass} says that the database \
                 is right about it",
                force = if record.instance.is_some() { " --force" } else { "" }
            ),
            Cause::LostHandOver if Possession::of(record).is_in_use() => format!(
                "the backup is from before its hand-over after an update or a reinstallation, which may have finished \
                 since. If so, run `sitectl interlock return {host}`. Otherwise {pass} lets the rules go on, which \
                 restarts it"
            ),
            Cause::LostHandOver => format!(
                "the backup is from before its hand-over, so its tenant may use it already. If so, run \
                 `sitectl interlock return {host}`. Otherwise {pass} hands it over, which restarts it"
            ),
            Cause::Doubt(Doubt::EmptyStart) => format!(
                "the database began empty and its primary DPU has not reported, so it may have a tenant. {pass} says \
                 that it has none, `sitectl interlock new-site` that no host has"
            ),
            Cause::Unreadable { description, .. } => description.clone(),
            Cause::OtherMachine(doubt) => format!("{doubt}. Correct the BMC's address; {pass} says that it is right"),
            Cause::StepLost(step) => format!(
                "the step `{step}` was keeping its disks, and has ended after a change of the rules. They stay until \
                 the step applies to the host again, or you run `sitectl host pass-step {host} {step} --erase`"
            ),
            Cause::TooManyRetired if self.action == Retirement::POWER_OFF => format!(
                "nothing leaks on the host or in its rack, and the rules have used up their budget. Correct them. Then \
                 `sitectl interlock resume` gives them a new budget; {pass} lets this host through"
            ),
            Cause::TooManyRetired => format!(
                "that cannot be undone, nobody has asked for it, and the rules have used up their budget. Correct them. \
                 Then `sitectl interlock resume` gives them a new budget; {pass} lets this host through"
            ),
            Cause::BudgetUsedUp => format!(
                "the rules have interrupted too many tenants unasked. Correct them{back}. Then `sitectl interlock \
                 resume` gives them a new budget; {pass} lets it through once"
            ),
        };
        format!("Interlock `{interlock}` holds {}: {why}", self.action)
    }
}

impl fmt::Display for Interlock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A host that an interlock held when it was last evaluated.
#[derive(Debug, Clone, Copy)]
pub struct Held<'a> {
    record: &'a HostRecord,
    interlock: Interlock,
    action: &'a str,
}

impl<'a> Held<'a> {
    /// The host's hold, if it has one.
    #[must_use]
    pub fn of(record: &'a HostRecord) -> Option<Self> {
        let (interlock, action) = record.life.outcome.interlock()?;
        Some(Self { record, interlock: Interlock::named(interlock)?, action })
    }

    /// The interlock that holds the host.
    #[must_use]
    pub fn interlock(&self) -> Interlock {
        self.interlock
    }

    /// What is held back: an action, `boots` with its target, `hand-over`, `decommission`, `delete` or `decisions`.
    #[must_use]
    pub fn action(&self) -> &'a str {
        self.action
    }

    /// Returns the hold as the operators' API shows it.
    #[must_use]
    pub fn to_proto(self) -> site::HeldHost {
        let HostRecord { host, life, instance, .. } = self.record;
        let mut held = site::HeldHost {
            host: host.name.clone(),
            interlock: self.interlock.name().to_owned(),
            action: self.action.to_owned(),
            reason: life.outcome.reason.clone(),
            since: life.outcome.at.to_string(),
            state: life.state.to_string(),
            ..site::HeldHost::default()
        };
        if let Some(instance) = instance {
            held.instance_id = instance.id.to_string();
            held.instance_name.clone_from(&instance.metadata.name);
            held.tenant.clone_from(&instance.tenant);
        }
        held
    }
}
