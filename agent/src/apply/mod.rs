//! Applies a target to the DPU, or leaves the DPU as it was.
//!
//! NVUE and the DHCP server change together or not at all. Steps that can be refused come first: the DHCP server's own
//! check, then NVUE's. If configured, a change is on trial, and is rolled back unless the DPU proves that it still
//! reaches the site: by NVUE if it can, else by applying the previous text. The change that cuts the host off is never on
//! trial and never undone. The marker is written when both run; until then everything needed to undo the change is on
//! disk. The previous configuration is reported as running only if that is certain: nothing was done, or NVUE confirmed
//! it. Only `agent` and `card` call this module.

mod backup;
mod builtin_dhcp;
mod change;
mod dhcp;
mod dhcp_fault;
mod former;
mod nvue;
mod outcome;
mod plan;
mod policy;
mod representors;
mod startup;

use std::time::Duration;

use types::steady_now;

use self::{
    backup::DhcpBackup,
    change::{Change, Direction},
    outcome::Done,
    plan::DhcpStep,
    representors::is_virtual,
};
use crate::{
    Settings,
    desired::Target,
    state::{AppliedDir, Marker, Note, timestamp},
};

pub(crate) use backup::dhcp_in_doubt;
pub(crate) use builtin_dhcp::{copy_own_program, silence_builtin_server};
pub(crate) use dhcp::{DhcpService, on_disk};
pub(crate) use dhcp_fault::DhcpFault;
pub(crate) use former::{FormerCopy, SAMPLE_LOOPBACK, keep_former};
pub(crate) use nvue::{Nvue, NvueDone, NvueFault, ReplaceOptions};
pub(crate) use outcome::{ApplyFault, Cause, FormerState};
pub(crate) use plan::{KnownState, Plan, plan};
pub(crate) use policy::{ACLTOOL, Policy, install as install_policy, obstacle as policy_obstacle};
pub(crate) use representors::Representors;
pub(crate) use startup::drop_stale_startup;

/// Carries out a plan. `prove` says, within a time limit, whether the DPU still reaches the site; it is called only for
/// a change on trial.
pub(crate) async fn apply(
    plan: Plan,
    target: &Target,
    before: &FormerState<'_>,
    settings: &Settings,
    prove: impl AsyncFnOnce(Duration) -> Result<(), String>,
) -> Result<Done, ApplyFault> {
    let nvue = Nvue::new(&settings.hbn, before.applied);
    let dhcp = DhcpService::new(settings);
    let change = Change { nvue: &nvue, dhcp: &dhcp, before, target };
    if target.versions.is_none() {
        return isolate(plan, &change).await;
    }
    if !before.can_undo(target) {
        return quarantine(plan, &change).await;
    }
    if plan.dhcp == DhcpStep::Install
        && let Err(fault) = dhcp.check(&target.files.dhcp).await
    {
        return Err(change.not_started(fault.to_string()).await);
    }
    // What has run before is not on trial: after a reboot, NVUE would go back to nothing.
    let trial = Some(settings.hbn.confirm).filter(|time| !time.is_zero() && plan.replaces_nvue());
    // A public address has to move within seconds, so NVUE is asked nothing that is known. Other changes can afford to.
    let is_move = before.differs_only_in_public_addresses(target);
    let options = ReplaceOptions { trial, lists_revisions: is_move && before.lists_revisions, ..Default::default() };
    let replaced = match change.replace(plan.nvue, options).await {
        Ok(replaced) => replaced,
        Err(fault) if fault.outcome_unknown() => return Err(change.outcome_unknown(&fault).await),
        Err(fault) => return Err(change.not_started(fault.to_string()).await.because_of(&fault)),
    };
    change.offload(Direction::Forward).await;
    let backup = change.backup(plan.dhcp);
    let changed = replaced != NvueDone::Unchanged || plan.dhcp == DhcpStep::Install || !backup.is_empty();
    if let Err(error) = backup.save(before.applied) {
        let why = format!("the DHCP server's files cannot be backed up in the state directory: {error}");
        return Err(change.undo(replaced, DhcpBackup::default(), why).await);
    }
    dhcp.allow_vrfs(&target.duties).await;
    let followed = match plan.dhcp {
        DhcpStep::Install => dhcp.install(&target.files.dhcp).await,
        DhcpStep::Stop => dhcp.stop(&target.files.dhcp).await,
        // No interface has been made anew.
        DhcpStep::Keep if is_move => Ok(()),
        DhcpStep::Keep => change.listen_again(replaced).await,
    };
    if let Err(fault) = followed {
        return Err(change.undo(replaced, backup, fault.to_string()).await);
    }
    let runs_since = steady_now();
    // Without a trial of NVUE's, only another text that is recorded can be brought back.
    let can_restore = || trial.is_some() && before.nvue().is_some();
    // A text that runs already may be one whose agent was killed before it could prove it.
    if replaced == NvueDone::OnTrial || can_restore() {
        // The rest of the time is for the confirmation itself.
        let time = settings.hbn.confirm.mul_f32(0.8);
        if let Err(why) = prove(time).await {
            let why = format!("the change was rolled back, since {why}");
            return Err(ApplyFault { cause: Cause::FailedTrial, ..change.undo(replaced, backup, why).await });
        }
    }
    if replaced == NvueDone::OnTrial
        && let Err(fault) = nvue.confirm().await
    {
        return Err(change.undo(replaced, backup, fault.to_string()).await);
    }
    let done = recorded(target, before, changed)?;
    nvue.after_apply().await;
    // The operator's command may have applied another revision.
    let knows_revision = is_move && replaced == NvueDone::OnTrial && settings.hbn.after_apply.is_empty();
    let revision = if knows_revision { nvue.tried_revision() } else { None };
    Ok(Done { runs_since, revision, ..done })
}

/// Brings the marker's configuration back. `blank` names the DHCP server's files.
pub(crate) async fn restore(
    marker: &Marker,
    blank: &Target,
    applied: &AppliedDir,
    settings: &Settings,
) -> Result<(), String> {
    let (nvue, dhcp) = (Nvue::new(&settings.hbn, applied), DhcpService::new(settings));
    let before = FormerState {
        marker: Some(marker),
        verified: false,
        lists_revisions: false,
        is_held_down_for_trial: false,
        applied,
    };
    let change = Change { nvue: &nvue, dhcp: &dhcp, before: &before, target: blank };
    change.restore(marker).await?;
    change.offload(Direction::Back).await;
    Ok(())
}

/// Isolates the host as far as possible and at once: without a trial and without undoing anything. If either NVUE or
/// the DHCP server fails, the other one is changed all the same.
async fn isolate(plan: Plan, change: &Change<'_>) -> Result<Done, ApplyFault> {
    let Change { nvue, dhcp, before, target } = *change;
    let backup = change.backup(plan.dhcp);
    backup.save_or_log(before.applied);
    let stopped = match plan.dhcp {
        DhcpStep::Keep => Ok(()),
        DhcpStep::Install | DhcpStep::Stop => dhcp.stop(&target.files.dhcp).await,
    };
    let replaced = change.replace(plan.nvue, ReplaceOptions { at_once: true, ..ReplaceOptions::default() }).await;
    let failed = |reason| ApplyFault::new(reason, false);
    let replaced = match (replaced, stopped) {
        (Ok(replaced), Ok(())) => replaced,
        (Err(fault), Ok(())) => return Err(failed(fault.to_string()).because_of(&fault)),
        (Ok(_), Err(fault)) => return Err(failed(fault.to_string())),
        (Err(first), Err(second)) => return Err(failed(format!("{second}; {first}")).because_of(&first)),
    };
    let done = recorded(target, before, replaced != NvueDone::Unchanged || !backup.is_empty())?;
    nvue.after_apply().await;
    Ok(done)
}

/// Blocks the host's traffic at once. NVUE comes first, and stays changed whatever becomes of the DHCP server.
async fn quarantine(plan: Plan, change: &Change<'_>) -> Result<Done, ApplyFault> {
    let Change { nvue, dhcp, before, target } = *change;
    let replaced = change.replace(plan.nvue, ReplaceOptions { at_once: true, ..ReplaceOptions::default() }).await;
    let replaced = replaced.map_err(|fault| {
        ApplyFault::new(fault.to_string(), before.verified && !fault.outcome_unknown()).because_of(&fault)
    })?;
    change.offload(Direction::Forward).await;
    let backup = change.backup(plan.dhcp);
    backup.save_or_log(before.applied);
    let followed = match plan.dhcp {
        DhcpStep::Install => match dhcp.check(&target.files.dhcp).await {
            Ok(()) => dhcp.install(&target.files.dhcp).await,
            refused => refused,
        },
        DhcpStep::Stop => dhcp.stop(&target.files.dhcp).await,
        DhcpStep::Keep => change.listen_again(replaced).await,
    };
    followed.map_err(|fault| ApplyFault::new(format!("the quarantine runs, but {fault}"), false))?;
    let done = recorded(target, before, replaced != NvueDone::Unchanged || !backup.is_empty())?;
    nvue.after_apply().await;
    Ok(done)
}

/// Records what runs now.
fn recorded(target: &Target, before: &FormerState<'_>, changed: bool) -> Result<Done, ApplyFault> {
    let since = match before.marker {
        Some(former) if !changed => former.since.clone(),
        _ => timestamp(types::system_now()),
    };
    let used = before.marker.into_iter().flat_map(|former| former.duties.representors.iter().chain(&former.given_up));
    let given_up = used.filter(|name| is_virtual(name) && !target.duties.representors.contains(*name));
    let marker = Marker {
        underlay: target.underlay.clone(),
        given_up: given_up.cloned().collect(),
        nvue: target.nvue.clone(),
        private_nvue: target.private_nvue.clone(),
        dhcp: target.dhcp.clone(),
        versions: target.versions.clone(),
        expected: Some(target.files.expected.clone()),
        duties: target.duties.clone(),
        since,
    };
    let is_recorded = before.marker == Some(&marker) && before.applied.has_marker_and_text();
    let written = if is_recorded { Ok(()) } else { before.applied.write(&marker, &target.files.nvue) };
    if written.is_err()
        && target.cuts_off_host()
        && let Err(error) = before.applied.forget_nvue()
    {
        tracing::error!(
            "the configuration from before the cut-off cannot be removed from the state directory: {error}"
        );
    }
    match written.and_then(|()| before.applied.set(Note::HalfApplied, false)) {
        Ok(()) => {
            DhcpBackup::discard(before.applied);
            Ok(Done { marker, changed, runs_since: steady_now(), revision: None })
        }
        Err(error) => Err(ApplyFault::new(
            format!("the configuration runs, but that cannot be recorded in the state directory: {error}"),
            false,
        )),
    }
}
