//! Brings the DPU to its target, and decides what is tried when that fails.

use std::time::{Duration, SystemTime};

use types::{steady_now, system_now};

use super::{
    Agent,
    dpu::Dpu,
    drift::DriftWatch,
    proof::{Baseline, Demand, Samples, await_sessions, forget_sessions, prove, sessions_to_keep},
};
use crate::{
    apply::{
        ApplyFault, Cause, FormerState, KnownState, Plan, apply, dhcp_in_doubt, drop_stale_startup, keep_former,
        on_disk, plan, restore,
    },
    desired::Target,
    hbn::{applied_revision, is_nvue_away},
    health::{Peering, are_sessions_checked},
    state::{AppliedDir, Digest, FailedTrials, Marker, Note},
};

/// Longest time from an apply to the marker's time.
const LONGEST_CHANGE: Duration = Duration::from_secs(600);
/// Public addresses have to move within seconds, and their routes touch no session or interface. So their trial is this
/// short, and they do not have to settle.
const STEADY_FOR_PUBLIC_ADDRESSES: Duration = Duration::from_secs(1);
/// The times of files lag behind the clock.
const FILE_TIME_LAG: Duration = Duration::from_millis(20);

impl Agent {
    /// Brings the DPU to its target. That comes first even after HBN's start, so that a port which its tenant has closed
    /// stays closed. If it cannot run, and what runs is not known, the last good configuration comes back. Returns false if it
    /// has left the DPU alone.
    pub(super) async fn converge(&mut self, is_controller_reachable: bool) -> bool {
        let was_verified = self.dpu.is_verified();
        let is_paused = self.desired.target().is_some_and(|target| !self.retry.may_try(&attempt(target), steady_now()));
        if !is_paused {
            self.isolate_before_trial(is_controller_reachable).await;
        }
        let due = self.due_target();
        let is_due = due.is_some();
        if let Some(target) = due {
            self.try_target(target, is_controller_reachable).await;
        }
        if !was_verified && !self.desired.cuts_off_host() {
            self.fall_back(is_paused || is_due).await;
        }
        is_due || !was_verified
    }

    /// A change that comes with a quarantine could cut the DPU off, too. So the host is isolated first, and then the change
    /// has its trial. If the isolation fails, there is a trial only if the representors keep the host cut off.
    async fn isolate_before_trial(&mut self, is_controller_reachable: bool) {
        if self.settings.hbn.confirm.is_zero() || self.dpu.verified_marker().is_some_and(Marker::cuts_off_host) {
            return;
        }
        if !self.desired.quarantine_brings_change(self.dpu.marker()) {
            return;
        }
        let Some(isolation) = self.desired.isolation_as_tried() else { return };
        tracing::info!("the quarantine comes with another change, so the host is isolated before that has its trial");
        // The second attempt finds out whether an apply with an unclear result has worked.
        for _ in 0..2 {
            match self.apply_in_any_form(isolation.clone(), is_controller_reachable).await {
                Ok(_) => return await_sessions(&self.settings).await,
                Err(fault) => tracing::warn!("the host cannot be isolated: {}", self.desired.redacted(&fault.reason)),
            }
        }
    }

    /// Without a marker, no isolation can follow a failed trial, and NVUE would stay open. That is worth it only for a DPU
    /// which would otherwise lose its controller.
    fn is_held_down_for_trial(&self) -> bool {
        self.representors.are_down()
            && (self.dpu.marker().is_some() || self.settings.rpc.vrf.is_none())
            && !self.settings.hbn.confirm.is_zero()
            && self.desired.quarantine_brings_change(self.dpu.marker())
    }

    /// An attempt that fails brings the last good configuration back by itself. Only a public address that the controller
    /// has taken away must not stay: it would draw another server's traffic.
    async fn fall_back(&mut self, is_being_tried: bool) {
        // An intent that could not be stored may have been a cut-off.
        if self.desired.last().is_none() {
            return;
        }
        let Some(marker) = self.dpu.marker() else { return };
        let is_target = self.desired.target().is_some_and(|target| target.nvue == marker.nvue);
        if is_target || !self.fallbacks.may_try(&(), steady_now()) {
            return;
        }
        let ran = if marker.duties.quarantine { None } else { marker.versions.as_ref() };
        let restored = match ran.and_then(|ran| self.desired.without_left_addresses(ran)) {
            Some(former) => self.apply_in_any_form(former, false).await.map(drop).map_err(|fault| fault.reason),
            None if is_being_tried => return,
            None => {
                let Some(blank) = self.desired.blank() else { return };
                let restored = restore(marker, &blank, &self.applied, &self.settings).await;
                restored.inspect(|()| self.dpu.restored()).inspect(|()| self.dhcp.reloaded())
            }
        };
        match restored {
            Ok(()) => {
                self.fallbacks.reset();
                tracing::info!("the last good configuration runs again");
            }
            Err(why) => {
                self.fallbacks.failed((), steady_now());
                tracing::warn!("the last good configuration cannot be brought back: {}", self.desired.redacted(&why));
            }
        }
    }

    /// Returns the target, if it does not run yet and an attempt is due.
    fn due_target(&mut self) -> Option<Target> {
        let target = self.desired.target()?;
        if self.plan_for(target).is_empty() {
            self.dpu.at_target(&target.files.expected);
            self.note_running_templates();
            return None;
        }
        if let Some(reason) = self.why_not(target) {
            self.dpu.failed(self.dpu.is_verified(), reason);
            return None;
        }
        let is_due = !self.waits_for_restart(target) && self.retry.may_try(&attempt(target), steady_now());
        is_due.then(|| target.clone())
    }

    async fn try_target(&mut self, target: Target, is_controller_reachable: bool) {
        let fault = match self.apply_in_any_form(target.clone(), is_controller_reachable).await {
            Ok(runs) => {
                self.retry.reset();
                self.desired.runs_as(runs);
                return self.note_running_templates();
            }
            Err(fault) => fault,
        };
        let mut reason = self.desired.redacted(&fault.reason);
        match fault.cause {
            Cause::FailedTrial => FailedTrials::note(target.change(), reason.clone(), &self.applied),
            // Its next trial compares with the sessions of the configuration that is back.
            Cause::NoSessions => await_sessions(&self.settings).await,
            _ => (),
        }
        if let Some(other) = is_refusal(&target, &fault).then(|| self.last_resort()).flatten() {
            let runs = self.plan_for(&other).is_empty()
                || self.apply_in_any_form(other, is_controller_reachable).await.is_ok();
            if runs {
                let instead = match target.cuts_off_host() {
                    true => "the host is isolated instead",
                    false => "the site's isolation policy is up to date around the tenant's former network and rules",
                };
                reason = format!("{reason}; {instead}");
            }
        }
        if target.cuts_off_host() && self.representors.are_down() {
            reason += "; the host's representors are down, so it is cut off";
        }
        if fault.cause == Cause::NvueAway {
            reason += "; the agent waits for HBN";
            tracing::warn!("{reason}");
        } else {
            let pause = self.retry.failed(attempt(&target), steady_now());
            match self.pause_after_trial(&target) {
                Some((_, hours)) => tracing::error!("{reason}; next try in {hours} h"),
                None => tracing::error!("{reason}; next try in {} s", pause.as_secs_f32()),
            }
        }
        self.dpu.failed(self.dpu.is_verified(), reason);
        self.release.invalidate_if_unknown();
    }

    fn note_running_templates(&mut self) {
        self.desired.note_running_templates();
        self.desired.templates().clone_into(&mut self.running_templates);
    }

    fn last_resort(&self) -> Option<Target> {
        self.desired.last_resort(self.dpu.marker().and_then(|marker| marker.versions.as_ref()))
    }

    fn plan_for(&self, target: &Target) -> Plan {
        let known = KnownState {
            marker: self.dpu.marker(),
            verified: self.dpu.is_verified(),
            dhcp_on_disk: on_disk(&self.settings, &target.files.dhcp),
            dhcp_in_doubt: !self.dpu.is_verified() && dhcp_in_doubt(&self.applied, self.dpu.marker()),
        };
        plan(target, &known)
    }

    /// Whether the target is only a tenant's edit that has no version yet, and would prolong the wait after the last
    /// change. The controller gives it one once the host has been restarted for its tenant.
    fn waits_for_restart(&self, target: &Target) -> bool {
        if !self.was_settling {
            return false;
        }
        let Some(marker) = self.dpu.verified_marker() else { return false };
        let is_edit = !target.cuts_off_host() && marker.versions == target.versions;
        is_edit && self.last_resort().is_some_and(|unedited| self.plan_for(&unedited).is_empty())
    }

    /// Why a target is not even tried.
    fn why_not(&self, target: &Target) -> Option<String> {
        let marker = self.dpu.marker();
        let can_undo =
            former_state(&self.dpu, &self.drift, &self.applied, self.is_held_down_for_trial()).can_undo(target);
        if !can_undo || marker.is_some_and(|marker| marker.nvue == target.nvue) {
            return None;
        }
        let (wanted, served) = (target.versions.as_ref(), marker.and_then(|marker| marker.versions.as_ref()));
        let [wanted, served] = [wanted, served].map(|versions| versions?.instance_id.as_ref());
        let lets_tenant_in = wanted.is_some() && wanted != served && !target.cuts_off_host();
        if lets_tenant_in && self.desired.requires_policy() && !self.policy.is_installed() {
            return Some("the host gets no tenant while the policy file is not installed".to_owned());
        }
        let (reason, hours) = self.pause_after_trial(target)?;
        Some(format!("{reason}; it is tried again after {hours} h, under a new version, or on SIGHUP"))
    }

    /// Returns why the target has failed its trial and for how many hours it waits, unless that pause is over.
    fn pause_after_trial(&self, target: &Target) -> Option<(String, u64)> {
        // Sessions can also drop by chance, which is more likely the cause if the change has left them alone.
        let tries = if self.dpu.marker().is_some_and(|marker| marker.underlay == target.underlay) { 2 } else { 1 };
        let failed = FailedTrials::of(&target.change(), &self.applied)?;
        let hours = failed.pause(tries, system_now())?;
        Some((failed.reason, hours))
    }

    /// Applies a target, and after each refusal its next form. Returns the form that runs, or the first fault.
    async fn apply_in_any_form(&mut self, mut target: Target, is_reachable: bool) -> Result<Target, ApplyFault> {
        let mut first = None;
        loop {
            let Err(fault) = self.apply_once(&target, is_reachable).await else { return Ok(target) };
            if !is_refusal(&target, &fault) {
                return Err(fault);
            }
            let Some(next) = target.after_refusal(&fault.reason) else { return Err(first.unwrap_or(fault)) };
            tracing::warn!(detours = ?next.detours, "another form is tried: {}", self.desired.redacted(&fault.reason));
            first.get_or_insert(fault);
            target = next;
        }
    }

    /// Returns what has to work again after a change. Sessions that the same change has cut before must not be left out.
    async fn baseline_for(&self, target: &Target, is_controller_reachable: bool) -> Baseline {
        let is_verified = self.dpu.is_verified();
        let marker = self.dpu.marker();
        let is_isolated = marker.is_some_and(|marker| marker.versions.is_none());
        let has_other_underlay = marker.is_some_and(|marker| marker.underlay != target.underlay);
        // An isolation's marker names no underlay, so only the record of the last tried one can tell then. The marker has to
        // tell after an upgrade, because earlier agents kept no such record.
        let is_untried = self.desired.has_untried_underlay() || (has_other_underlay && !is_isolated);
        let may_run_already = !is_verified && self.applied.notes(Note::Applying);
        let (sessions, demand) = match sessions_to_keep(&self.settings, &self.applied, may_run_already).await {
            // Sessions that cannot be read may all have worked.
            None if is_untried => (Peering::complete(&target.files.expected.uplinks), Demand::Sessions),
            Some(sessions) if is_isolated && is_untried && are_sessions_checked(&self.settings).await => {
                (sessions, Demand::Evpn)
            }
            sessions => {
                let sessions = sessions.unwrap_or_default();
                let has_none_to_compare = !is_verified && has_other_underlay && sessions.lack().is_some();
                (sessions, if has_none_to_compare { Demand::Sessions } else { Demand::Nothing })
            }
        };
        Baseline::new(&self.settings, sessions, is_controller_reachable, demand)
    }

    async fn apply_once(&mut self, target: &Target, is_controller_reachable: bool) -> Result<(), ApplyFault> {
        if self.keeps_former
            && let Err(why) = Box::pin(keep_former(&self.settings, &self.applied, self.dpu.marker().is_some())).await
        {
            let reason = format!("the card's own configuration cannot be kept: {why}");
            if !target.cuts_off_host() {
                return Err(ApplyFault::new(reason, false));
            }
            tracing::error!("{reason}; the host is cut off all the same");
        }
        let (plan, began) = (self.plan_for(target), system_now());
        tracing::debug!(?plan, nvue = target.nvue.short(), "applying");
        let before = former_state(&self.dpu, &self.drift, &self.applied, self.is_held_down_for_trial());
        let is_on_trial = plan.replaces_nvue() && before.can_undo(target) && !self.settings.hbn.confirm.is_zero();
        let baseline =
            if is_on_trial { self.baseline_for(target, is_controller_reachable).await } else { Baseline::default() };
        let (site, settings) = (&mut self.site, &self.settings);
        let is_small = before.differs_only_in_public_addresses(target);
        let steady = if is_small { settings.hbn.steady.min(STEADY_FOR_PUBLIC_ADDRESSES) } else { settings.hbn.steady };
        let mut samples = Samples::default();
        let prove = async |time| prove(site, settings, &baseline, steady, time, &mut samples).await;
        let mut done = apply(plan, target, &before, settings, prove).await;
        if let Err(fault) = &mut done
            && fault.cause == Cause::FailedTrial
            && baseline.may_blame_switches(&samples)
        {
            fault.cause = Cause::NoSessions;
        }
        if let Err(fault) = &mut done
            && fault.cause != Cause::NvueAway
            && is_nvue_away(&self.settings.hbn).await
        {
            fault.note_absence();
        }
        if samples.was_hbn_silent {
            self.dpu.fell_silent();
        }
        let done =
            done.inspect_err(|fault| self.dpu.failed(fault.former_runs, self.desired.redacted(&fault.reason)))?;
        if is_on_trial {
            forget_sessions(&self.applied);
        }
        let runs = done.marker.versions.as_ref().map_or("isolated", |versions| versions.managed_host.as_str());
        tracing::info!("the DPU runs {runs} ({})", if done.changed { "changed" } else { "unchanged" });
        let applied = match plan.replaces_nvue() && done.changed {
            true => began.checked_sub(FILE_TIME_LAG),
            false => done.marker.changed_at().and_then(|at: SystemTime| at.checked_sub(LONGEST_CHANGE)),
        };
        applied.into_iter().for_each(|at| drop_stale_startup(&self.settings.hbn, at));
        if done.changed && !is_small {
            self.dhcp.reloaded();
            self.changed_at = Some(steady_now());
        }
        self.drift.compared(done.changed && !plan.replaces_nvue());
        self.dpu.applied(done.marker, done.changed && !is_small, &target.files.expected, done.runs_since);
        if self.drift.is_on() && plan.verifies_nvue() {
            let revision = match done.revision {
                Some(known) => Some(known),
                None => applied_revision(&self.settings.hbn).await.ok(),
            };
            self.drift.verified(revision);
        }
        Ok(())
    }
}

fn former_state<'a>(
    dpu: &'a Dpu,
    drift: &DriftWatch,
    applied: &'a AppliedDir,
    is_held_down_for_trial: bool,
) -> FormerState<'a> {
    let lists_revisions = drift.known().is_some();
    FormerState { marker: dpu.marker(), verified: dpu.is_verified(), lists_revisions, is_held_down_for_trial, applied }
}

/// Whether another text is worth a try. For a cut-off it is, whatever NVUE has failed at.
fn is_refusal(target: &Target, fault: &ApplyFault) -> bool {
    fault.cause == Cause::Refused || (fault.cause == Cause::NvueFailed && target.cuts_off_host())
}

/// Attempts are spaced out as long as these digests stay the same.
fn attempt(target: &Target) -> (Digest, Option<Digest>) {
    (target.nvue.clone(), target.dhcp.clone())
}
