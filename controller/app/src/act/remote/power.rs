//! Power of hosts, DPUs and BMCs: single resets, and sequences that do one step per evaluation.

use std::time::{Duration, Instant};

use bmc::{BmcClient, BmcError, PowerState, ResetType};
use fleet::{FindingId, HostRecord};
use proto::MachineId;
use rules::{Action, FactId, PowerRequest};
use serde_json::Value;
use types::Timestamp;

use super::firmware;
use crate::{
    act::{
        ActionError,
        target::{NewFinding, Target, text},
    },
    bmc_keys::machines_of,
    findings::{FACTORY_RESET, is_factory_reset},
};

/// Longest time that a machine may take to turn off.
const POWER_OFF_LIMIT: Duration = Duration::from_secs(30);
/// Time between two checks whether it is off.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Longest time that reading the event log may delay a restart.
const LOG_LIMIT: Duration = Duration::from_secs(10);

/// The last power command, as rules see it.
const LAST_POWER_REQUEST: FindingId = FindingId::of(rules::Bmc::last_power_request);

/// Number of power drains that new firmware still needs.
const DRAINS_LEFT: FactId = rules::Firmware::power_drains_left;

/// A power command or a reset of a BMC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PowerWork {
    /// Resets the host, or the DPUs that the action is for.
    Reset(ResetType),
    /// Asks the host's system to shut down. It can ignore that, so nothing is noted about its power.
    ShutDown,
    /// Restarts the DPUs that the action is for; all of them if it names none.
    RestartDpus,
    /// The next step of: off, BMC reset, on.
    CycleWithBmc,
    /// The next step of: off, AC cycle, on.
    Drain,
    /// Restarts the BMC.
    ResetBmc,
    /// Sets the BMC to factory settings, with a login that the controller can take over again.
    FactoryResetBmc,
    /// Sets the next of all BMCs to factory settings: the host's first, then one DPU's after the other.
    FactoryResetNextBmc,
    /// The reset that activates new firmware of the argument `component`.
    ResetForComponent,
}

impl PowerWork {
    pub(super) async fn run(
        self,
        bmc: &dyn BmcClient,
        record: &HostRecord,
        action: &Action,
        target: &Target<'_>,
    ) -> Result<Vec<NewFinding>, ActionError> {
        Ok(match self {
            Self::Reset(ResetType::PowerCycle) => {
                power_cycle(bmc, target).await?;
                power_findings(record, target, ResetType::PowerCycle)
            }
            Self::Reset(reset) => self::reset(bmc, record, target, reset).await?,
            Self::ShutDown => {
                bmc.reset(target.bmc, ResetType::GracefulShutdown).await?;
                Vec::new()
            }
            Self::RestartDpus => self::reset(bmc, record, target, ResetType::ForceRestart).await?,
            Self::CycleWithBmc => cycle_with_bmc(bmc, record, target).await?,
            Self::Drain => drain(bmc, record, target).await?,
            Self::ResetBmc => {
                bmc.reset_bmc(target.bmc).await?;
                vec![NewFinding::new(target.id, FindingId::BMC_RESET, true)]
            }
            Self::FactoryResetBmc => {
                factory_reset(bmc, record, action, target, bmc.factory_reset_bmc_to_default_login(target.bmc)).await?;
                vec![NewFinding::new(target.id, FindingId::BMC_RESET, true)]
            }
            Self::FactoryResetNextBmc => factory_reset_next(bmc, record, action).await?,
            Self::ResetForComponent => {
                if is_for_bmc(action) {
                    bmc.reset_bmc(target.bmc).await?;
                } else {
                    bmc.reset(target.bmc, ResetType::ForceRestart).await?;
                }
                firmware::reset_findings(record, target, is_for_bmc(action))
            }
        })
    }
}

/// Whether the argument `component` names the BMC.
pub(super) fn is_for_bmc(action: &Action) -> bool {
    text(action, "component").is_ok_and(|component| component == "bmc")
}

/// Resets a machine. Returns the findings that later decisions need.
pub(super) async fn reset(
    bmc: &dyn BmcClient,
    record: &HostRecord,
    target: &Target<'_>,
    reset: ResetType,
) -> Result<Vec<NewFinding>, ActionError> {
    let is_restart = reset == ResetType::ForceRestart;
    let mut findings = if is_restart { log_before_restart(bmc, record, target).await } else { Vec::new() };
    bmc.reset(target.bmc, reset).await?;
    findings.extend(power_findings(record, target, reset));
    Ok(findings)
}

/// Notes where the event log stands, so that the restart can be found there whatever the BMC's clock says. It is
/// searched for only if the BMC has shown the one before: a log that is full or uses other words must not cause a second
/// restart in the middle of a boot.
async fn log_before_restart(bmc: &dyn BmcClient, record: &HostRecord, target: &Target<'_>) -> Vec<NewFinding> {
    let unverified = if target.of_host { rules::Bmc::restart_unverified } else { rules::Dpu::restart_unverified };
    let Ok(Ok(Some(logged))) = tokio::time::timeout(LOG_LIMIT, bmc.logged_restart(target.bmc)).await else {
        // What the log showed of an earlier restart says nothing of this one.
        let earlier = record.finding(target.id, unverified).filter(|_| !target.of_host);
        return earlier.map(|_| NewFinding::new(target.id, unverified, Value::Null)).into_iter().collect();
    };
    let has_changed = record.finding(target.id, FindingId::LOGGED_BEFORE).is_some_and(|before| before.value != logged);
    let was_verified = record.finding(target.id, unverified).is_some_and(|last| last.value == false);
    let shows_restarts = was_verified || has_changed && !logged.is_empty();
    vec![
        NewFinding::new(target.id, FindingId::LOGGED_BEFORE, logged),
        NewFinding::new(target.id, unverified, shows_restarts.then_some(true)),
    ]
}

/// A finding, if it is from after the host entered its state.
fn since_entered<'r>(record: &'r HostRecord, target: &Target<'_>, id: FindingId) -> Option<&'r Value> {
    let entered = Timestamp::from_micros(record.life.version.micros());
    let found = record.finding(target.id, id)?;
    (found.at > entered).then_some(&found.value)
}

fn last_request(record: &HostRecord, target: &Target<'_>) -> Option<PowerRequest> {
    serde_json::from_value(since_entered(record, target, LAST_POWER_REQUEST)?.clone()).ok()
}

async fn cycle_with_bmc(
    bmc: &dyn BmcClient,
    record: &HostRecord,
    target: &Target<'_>,
) -> Result<Vec<NewFinding>, ActionError> {
    let power = bmc.system(target.bmc).await?.power;
    let last = last_request(record, target);
    if last == Some(PowerRequest::On) && power == Some(PowerState::On) {
        return Ok(vec![NewFinding::new(target.id, rules::Bmc::power, rules::PowerState::On.as_str())]);
    }
    let asked = matches!(last, Some(PowerRequest::On | PowerRequest::Off | PowerRequest::AcCycle));
    if power != Some(PowerState::Off) || !asked {
        return reset(bmc, record, target, ResetType::ForceOff).await;
    }
    if since_entered(record, target, FindingId::BMC_RESET).is_none() {
        bmc.reset_bmc(target.bmc).await?;
        return Ok(vec![NewFinding::new(target.id, FindingId::BMC_RESET, true)]);
    }
    reset(bmc, record, target, ResetType::On).await
}

/// The last step counts the drain as done.
async fn drain(bmc: &dyn BmcClient, record: &HostRecord, target: &Target<'_>) -> Result<Vec<NewFinding>, ActionError> {
    let off = bmc.system(target.bmc).await?.power == Some(PowerState::Off);
    let last = last_request(record, target);
    if last == Some(PowerRequest::Off) && off {
        match bmc.cycle_ac_power(target.bmc).await {
            Ok(()) => return Ok(power_findings(record, target, ResetType::PowerCycle)),
            Err(BmcError::Unsupported { .. }) => {}
            Err(error) => return Err(error.into()),
        }
        match reset(bmc, record, target, ResetType::PowerCycle).await {
            // If the BMC supports neither, the time that the host stays off has to be enough.
            Err(ActionError::Bmc(BmcError::Unsupported { .. })) => {}
            cycled => return cycled,
        }
    } else if last != Some(PowerRequest::AcCycle) {
        return reset(bmc, record, target, ResetType::ForceOff).await;
    }
    let mut findings = reset(bmc, record, target, ResetType::On).await?;
    let left = record.finding(target.id, DRAINS_LEFT).and_then(|finding| finding.value.as_i64());
    findings.push(NewFinding::new(target.id, DRAINS_LEFT, (left.unwrap_or(1) - 1).max(0)));
    Ok(findings)
}

/// A complete power cycle: with the BMC's own command, or as off and on where it has none. The machine is on
/// afterwards, even if it was off before.
async fn power_cycle(bmc: &dyn BmcClient, target: &Target<'_>) -> Result<(), ActionError> {
    let was_off = bmc.system(target.bmc).await?.power == Some(PowerState::Off);
    match bmc.reset(target.bmc, ResetType::PowerCycle).await {
        Err(BmcError::Unsupported { .. }) => {}
        // BMCs differ in whether a power cycle turns on a machine that was off.
        Ok(()) if was_off => return Ok(bmc.reset(target.bmc, ResetType::On).await?),
        done => return Ok(done?),
    }
    bmc.reset(target.bmc, ResetType::ForceOff).await?;
    let deadline = Instant::now() + POWER_OFF_LIMIT;
    while bmc.system(target.bmc).await?.power != Some(PowerState::Off) {
        if Instant::now() > deadline {
            return Err(ActionError::NotOff { seconds: POWER_OFF_LIMIT.as_secs() });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(bmc.reset(target.bmc, ResetType::On).await?)
}

/// Ids of the machines whose BMCs are at factory settings, this one among them.
pub(in crate::act) fn factory_reset_of(record: &HostRecord, machine: &MachineId) -> Value {
    let mut done = FACTORY_RESET.of(record).map(|done| done.value).unwrap_or_default();
    if !done.iter().any(|known| known == machine.as_str()) {
        done.push(machine.to_string());
    }
    FACTORY_RESET.encode(&done)
}

/// The host's BMC first, then one DPU's per evaluation; a finding lists those that are done.
fn next_to_reset(record: &HostRecord) -> Result<Option<Target<'_>>, ActionError> {
    let next = machines_of(record).find(|(machine, _, bmc)| !bmc.url.is_empty() && !is_factory_reset(record, machine));
    next.map(|(machine, ..)| Target::of(record, machine)).transpose()
}

fn one_more_reset(record: &HostRecord, target: &Target<'_>) -> Vec<NewFinding> {
    vec![NewFinding::new(&record.host.id, FindingId::FACTORY_RESET, factory_reset_of(record, target.id))]
}

async fn factory_reset_next(
    bmc: &dyn BmcClient,
    record: &HostRecord,
    action: &Action,
) -> Result<Vec<NewFinding>, ActionError> {
    let Some(next) = next_to_reset(record)? else { return Ok(Vec::new()) };
    factory_reset(bmc, record, action, &next, bmc.factory_reset_bmc(next.bmc)).await?;
    Ok(one_more_reset(record, &next))
}

/// Findings of the next factory reset, if its BMC shows that it has happened.
pub(super) async fn next_was_reset(
    bmc: &dyn BmcClient,
    record: &HostRecord,
) -> Result<Option<Vec<NewFinding>>, ActionError> {
    let Some(next) = next_to_reset(record)? else { return Ok(None) };
    Ok(bmc.has_lost_login(next.bmc).await?.then(|| one_more_reset(record, &next)))
}

/// If the BMC does not support it or refuses the login, the error tells an operator how to report it as done by hand.
async fn factory_reset(
    bmc: &dyn BmcClient,
    record: &HostRecord,
    action: &Action,
    target: &Target<'_>,
    reset: impl Future<Output = Result<(), BmcError>>,
) -> Result<(), ActionError> {
    let failed = |cause| match cause {
        BmcError::Unsupported { .. } | BmcError::Unauthorized { .. } => {
            let dpu = record.dpus.iter().find(|dpu| dpu.id == *target.id);
            let dpu = dpu.map(|dpu| format!(" --argument dpu={}", dpu.name)).unwrap_or_default();
            let event = format!("{} work_done --argument action={}{dpu}", record.host.name, action.name);
            ActionError::ByHand { cause, event }
        }
        cause => cause.into(),
    };
    // A refused login shows the reset only if it was accepted just before.
    match bmc.firmware_version(target.bmc).await {
        Ok(_) => reset.await.map_err(failed),
        Err(cause) if cause.retryable() => Err(ActionError::NotSent(cause)),
        Err(cause) => Err(failed(cause)),
    }
}

/// Returns the finding that a restart or a power-off of this machine has ended a tenant's system, if one ran.
pub(super) fn end_of_tenant_system(record: &HostRecord, target: &Target<'_>) -> Option<NewFinding> {
    record.finding(target.id, FindingId::TENANT_SYSTEM)?;
    Some(NewFinding::new(target.id, FindingId::TENANT_SYSTEM, false))
}

/// Findings that show a power command to rules. DPUs lose power with their host.
fn power_findings(record: &HostRecord, target: &Target<'_>, reset: ResetType) -> Vec<NewFinding> {
    let (request, restarts, power_lost) = match reset {
        ResetType::On => (PowerRequest::On, false, true),
        ResetType::ForceOff | ResetType::GracefulShutdown => (PowerRequest::Off, false, true),
        ResetType::ForceRestart | ResetType::GracefulRestart => (PowerRequest::Restart, true, false),
        ResetType::PowerCycle => (PowerRequest::AcCycle, true, true),
    };
    let mut findings = Vec::new();
    if target.of_host {
        findings.push(NewFinding::new(target.id, LAST_POWER_REQUEST, request.as_str()));
        if power_lost {
            findings.extend(record.dpus.iter().map(|dpu| NewFinding::new(&dpu.id, FindingId::RESTART, true)));
        }
    }
    if reset != ResetType::On {
        findings.extend(end_of_tenant_system(record, target));
    }
    if restarts || !target.of_host {
        findings.push(NewFinding::new(target.id, FindingId::RESTART, true));
    }
    findings
}
