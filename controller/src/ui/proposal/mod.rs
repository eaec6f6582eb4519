//! What an action would do to a host now. A form shows this, and acts only while it still holds.

mod action;
mod stakes;

use fleet::{HostRecord, InstanceId, RequestKind};
use proto::{ConfigVersion, MachineId};
use tonic::Status;
use types::Timestamp;

pub(super) use self::action::{Action, PowerOperation};
use self::{action::cordoned_at, stakes::Stakes};
use super::sources::PageSources;

/// An action on a host as that was at one time. Two that differ do not stand for the same decision.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Proposal {
    pub(super) host: MachineId,
    pub(super) name: String,
    pub(super) action: Action,
    pub(super) instance: Option<InstanceId>,
    /// It says who would suffer what. An action with a harm needs a second step.
    pub(super) harm: Option<String>,
    /// The harm includes this one, to which the operation needs an agreement of its own.
    pub(super) consent: Option<Consent>,
    /// The operator agrees to interrupt the tenant that the harm names. A paused site turns no host off without that.
    pub(super) is_forced: bool,
    /// It says why the site would not carry the action out at once.
    pub(super) delay: Option<&'static str>,
    basis: Basis,
}

/// A harm that an operation refuses to do unless its request agrees to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Consent {
    EraseDisks,
    RiskDamage,
}

/// What else the decision for an action rests on. A colleague can change it while the form is open.
#[derive(Debug, PartialEq, Eq)]
enum Basis {
    /// The host's cordon is from this time, if it has one.
    Cordon(Option<Timestamp>),
    /// A power operation was last requested or commanded at these times.
    Power([Option<Timestamp>; 2]),
    /// The host's stay in its state has this version.
    Stay(ConfigVersion),
    /// A power-off is as right after a colleague's command as before it.
    Nothing,
}

impl Proposal {
    pub(super) async fn make(sources: &PageSources, host: &str, action: Action) -> Result<Self, Status> {
        Self::of(sources, &find_host(sources, host).await?, action).await
    }

    /// Refuses an action for which the host has no cause.
    pub(super) async fn of(sources: &PageSources, record: &HostRecord, action: Action) -> Result<Self, Status> {
        let name = record.host.name.clone();
        let refusal = |why: &str| Status::failed_precondition(format!("{name} {why}."));
        let stakes = Stakes::of(sources, record).await?;
        let mut consent = None;
        let (harms, basis) = match &action {
            Action::Cordon if cordoned_at(record).is_some() => return Err(refusal("is cordoned already")),
            Action::Uncordon if cordoned_at(record).is_none() => return Err(refusal("has no cordon of its own")),
            Action::Cordon | Action::Uncordon => (Vec::new(), Basis::Cordon(cordoned_at(record))),
            Action::Power(operation) => {
                if stakes.is_flashing && *operation != PowerOperation::On {
                    consent = Some(Consent::RiskDamage);
                }
                (stakes.of_power(*operation), power_basis(record, *operation))
            }
            Action::Retry => (stakes.of_retry(), Basis::Stay(record.life.version)),
            Action::PassStep(wanted) => {
                let step = sources.site.ops().passable_steps(record).into_iter().find(|step| step.name == *wanted);
                let step = step.ok_or_else(|| refusal("does not wait at this step"))?;
                if step.erases.is_some() {
                    consent = Some(Consent::EraseDisks);
                }
                (stakes.of_step(&step), Basis::Stay(record.life.version))
            }
        };
        let is_paused = sources.store.paused_since().is_some();
        Ok(Self {
            is_forced: record.instance.is_some() || stakes.may_have_unknown_tenant || is_paused,
            host: record.host.id.clone(),
            instance: record.instance.as_ref().map(|instance| instance.id),
            harm: (!harms.is_empty()).then(|| harms.join(" ")),
            delay: delay(&action, is_paused, sources.site.ops().may_have_unknown_tenant(record)),
            name,
            action,
            consent,
            basis,
        })
    }

    pub(super) fn title(&self) -> String {
        format!("{}: {}", self.name, self.action.label())
    }
}

pub(super) async fn find_host(sources: &PageSources, host: &str) -> Result<HostRecord, Status> {
    let cache = sources.view().await?;
    let found = cache.find_machine(host).and_then(|record| cache.current(&record.host.id));
    found.ok_or_else(|| Status::not_found(format!("There is no host `{host:.80}`.")))
}

fn power_basis(record: &HostRecord, operation: PowerOperation) -> Basis {
    if operation == PowerOperation::Off {
        return Basis::Nothing;
    }
    let requested_at = record.request(RequestKind::Maintenance).map(|request| request.at);
    let commanded_at = record.finding(&record.host.id, rules::Bmc::last_power_request).map(|command| command.at);
    Basis::Power([requested_at, commanded_at])
}

/// After a restore, the site takes these requests, but only turns hosts on and off.
fn delay(action: &Action, is_paused: bool, may_have_unknown_tenant: bool) -> Option<&'static str> {
    if !matches!(action, Action::Power(PowerOperation::Cycle) | Action::Retry) {
        None
    } else if is_paused {
        Some("The site is paused after a restore, so nothing happens to the host until `sitectl resume`.")
    } else if may_have_unknown_tenant {
        Some("The site has not confirmed who uses the host, so nothing happens to it until that is settled.")
    } else {
        None
    }
}
