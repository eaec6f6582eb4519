//! Operators plan, start, pause and steer rollouts through these methods.
//!
//! A rollout starts only if no other is open, its plan has no fault, and the operator has agreed to its openings. The
//! plan is made anew under the lock that also covers the start, so an outdated preview cannot let a change through.

use std::{collections::HashSet, sync::Arc};

use proto::site;
use store::{Author, StoreError};
use types::Timestamp;

use super::{
    config::FleetConfig,
    course::{Course, Halt, Pace},
    fleet::FleetView,
    plan::plan,
    rollouts::{LockedView, RolloutError, Rollouts, refused},
    stored::{Phase, Rollout},
};
use crate::network::{AdoptError, note_adopted};

/// An audit event lists at most this many of a rollout's changes.
const MAX_AUDITED_CHANGES: usize = 10;

/// What an operator has agreed to.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Consent {
    pub(crate) to_openings: bool,
    /// Tenants may lose ways that the settings permit.
    pub(crate) to_losses: bool,
}

impl Rollouts {
    /// Returns what would change if `edit` were applied to the active configuration. Nothing is stored.
    pub(crate) async fn plan(
        &self,
        edit: impl FnOnce(FleetConfig) -> FleetConfig,
    ) -> Result<site::RolloutPlan, RolloutError> {
        // A preview keeps only the copy, and releases the lock at once.
        let view = self.lock().await?.view;
        let target = edited_config(&view, edit);
        Ok(self.plan_with_faults(&view, &target).await?)
    }

    /// Plans like [`Self::check_and_plan`], but returns refused network settings as faults of the plan.
    pub(super) async fn plan_with_faults(
        &self,
        view: &FleetView,
        target: &Arc<FleetConfig>,
    ) -> Result<site::RolloutPlan, StoreError> {
        match self.check_and_plan(view, target).await {
            Ok(plan) => Ok(plan),
            Err(AdoptError::Store(error)) => Err(error),
            Err(AdoptError::Misfits(faults) | AdoptError::Unworkable(faults)) => {
                Ok(site::RolloutPlan { changes: view.active.changes_to(target), faults, ..Default::default() })
            }
        }
    }

    /// Checks changed network settings against the addresses and numbers in use, and then plans the rollout.
    pub(super) async fn check_and_plan(
        &self,
        view: &FleetView,
        target: &Arc<FleetConfig>,
    ) -> Result<site::RolloutPlan, AdoptError> {
        if view.active.network != target.network || view.active.servers != target.servers {
            self.check_network(&view.active, target).await?;
        }
        let active = Arc::clone(&view.active);
        let target = Arc::clone(target);
        let cache = self.store.cached().await?;
        let Some(inspector) = self.inspector.clone() else { return Ok(plan(&active, &target, &cache, None)) };
        // The inspector can compute for seconds, which must not block the runtime.
        let planned = tokio::task::spawn_blocking(move || plan(&active, &target, &cache, Some(&*inspector))).await;
        planned.map_err(|error| StoreError::Failed { doing: "planning a rollout", fault: error.to_string() }.into())
    }

    /// Starts to roll out the active configuration as `edit` leaves it. An edit that changes nothing starts nothing.
    pub(crate) async fn start(
        &self,
        author: Option<&Author>,
        edit: impl FnOnce(FleetConfig) -> FleetConfig,
        consent: Consent,
        course: Course,
    ) -> Result<(), RolloutError> {
        self.store.check_pause()?;
        self.check_racks(&course.pace).await?;
        let mut locked = self.lock().await?;
        if let Some(open) = locked.view.state.open_rollout() {
            return refused(format!("rollout {} is not over: wait for it, or roll it back", open.target.number));
        }
        let mut target = edited_config(&locked.view, edit);
        let plan = self.plan_with_faults(&locked.view, &target).await?;
        check_consent(&plan, consent)?;
        Arc::make_mut(&mut target).note_consent(&locked.view.active, &plan, consent.to_losses);
        if plan.changes.is_empty() {
            return Ok(());
        }
        Ok(self.begin_rollout(&mut locked, author, target, plan, course).await?)
    }

    /// Stores a planned rollout and takes its first step. The caller must have checked that no rollout is open, that
    /// the plan has no fault, and that any openings have an operator's consent.
    pub(super) async fn begin_rollout(
        &self,
        locked: &mut LockedView<'_>,
        author: Option<&Author>,
        target: Arc<FleetConfig>,
        plan: site::RolloutPlan,
        course: Course,
    ) -> Result<(), StoreError> {
        let view = &mut locked.view;
        let mut tx = self.begin_change(author).await?;
        // Another upload may have removed the build since the caller found it.
        if let Some(build) = &target.agent
            && tx.build_parts(&build.sha256).await?.is_none()
        {
            return Err(StoreError::missing("agent build", &build.sha256));
        }
        // The active configuration is the way back, and may so far exist only in memory.
        view.active.write(&mut tx).await?;
        note_adopted(&mut tx, &view.active.network).await?;
        target.write(&mut tx).await?;
        tx.describe(audit_text(&target, &plan, &course));
        view.state.archive_rollout();
        view.state.rollout = Some(Rollout {
            target: target.to_proto(),
            phase: Phase::Running,
            reason: String::new(),
            author: author.map(|author| author.name.clone()).unwrap_or_default(),
            began_at: Timestamp::now(),
            changes: plan.changes,
            may_open: !plan.openings.is_empty(),
            stage: 0,
            course,
        });
        view.target = Some(target);
        self.commit(tx, view).await?;
        self.step(locked).await
    }

    /// Pauses the open rollout, or resumes it if `pauses` is false. Repeating either changes nothing.
    pub(crate) async fn pause(&self, author: Option<&Author>, pauses: bool) -> Result<(), RolloutError> {
        let mut locked = self.lock().await?;
        let rollout = steerable(&mut locked.view)?;
        // A rollback that has halted would go on by itself, unless an operator pauses it too.
        let may_go_on = rollout.phase == Phase::Running || matches!(rollout.course.halt, Some(Halt::Worse(_)));
        if pauses && may_go_on {
            rollout.course.halt = None;
            self.enter_phase(&mut locked, author, Phase::Paused, "paused", String::new()).await?;
        } else if !pauses && rollout.phase == Phase::Paused {
            rollout.course.resume();
            self.enter_phase(&mut locked, author, Phase::Running, "resumed", String::new()).await?;
        }
        Ok(())
    }

    /// Lets the open rollout go on at another pace, also if it is paused.
    pub(crate) async fn steer(&self, author: Option<&Author>, pace: Pace) -> Result<(), RolloutError> {
        self.store.check_pause()?;
        self.check_racks(&pace).await?;
        let mut locked = self.lock().await?;
        self.set_pace(&mut locked, author, pace).await
    }

    pub(super) async fn set_pace(
        &self,
        locked: &mut LockedView<'_>,
        author: Option<&Author>,
        pace: Pace,
    ) -> Result<(), RolloutError> {
        let rollout = steerable(&mut locked.view)?;
        if rollout.phase == Phase::Running && rollout.course.halt.is_none() && rollout.course.pace == pace {
            return Ok(self.step(locked).await?);
        }
        let mut tx = self.begin_change(author).await?;
        tx.describe(format!("continued rollout {} {}", rollout.target.number, pace.describe()));
        rollout.course.resume();
        rollout.course.pace = pace;
        rollout.phase = Phase::Running;
        rollout.reason.clear();
        self.commit(tx, &locked.view).await?;
        Ok(self.step(locked).await?)
    }

    /// Refuses a rack without hosts, whose name is probably mistyped.
    async fn check_racks(&self, pace: &Pace) -> Result<(), RolloutError> {
        let Pace::Racks(racks) = pace else { return Ok(()) };
        let records = self.store.cached().await?.all();
        let known: HashSet<&String> = records.iter().filter_map(|record| record.host.rack.as_ref()).collect();
        match racks.iter().find(|rack| !known.contains(rack)) {
            Some(rack) => refused(format!("no host is in rack `{}`", rack.escape_default())),
            None => Ok(()),
        }
    }

    /// Makes room for the upload of the build `sha256`, by removing the other builds that no configuration uses.
    pub(crate) async fn make_room_for(&self, sha256: &str) -> Result<(), RolloutError> {
        let locked = self.lock().await?;
        let mut tx = self.begin_change(None).await?;
        locked.view.state.remove_unused(&mut tx, sha256).await?;
        Ok(tx.commit().await?)
    }
}

fn steerable(view: &mut FleetView) -> Result<&mut Rollout, RolloutError> {
    match &mut view.state.rollout {
        Some(rollout) if matches!(rollout.phase, Phase::Running | Phase::Paused) => Ok(rollout),
        _ => refused("no rollout is running or paused"),
    }
}

/// Refuses a plan with a fault, or with openings or losses to which the operator has not agreed.
pub(super) fn check_consent(plan: &site::RolloutPlan, consent: Consent) -> Result<(), RolloutError> {
    if !plan.faults.is_empty() {
        return refused(format!("this cannot be rolled out:\n{}", plan.faults.join("\n")));
    }
    if !plan.openings.is_empty() && !consent.to_openings {
        let openings = plan.openings.join("\n");
        return refused(format!("this opens paths that are closed; agree with --allow-openings:\n{openings}"));
    }
    if !plan.unasked_losses.is_empty() && !consent.to_losses {
        let losses = plan.unasked_losses.join("\n");
        return refused(format!("this loses paths that the settings permit; agree with --allow-losses:\n{losses}"));
    }
    Ok(())
}

/// Returns the active configuration as `edit` leaves it, with a new number and the site's default safeguards.
pub(super) fn edited_config(view: &FleetView, edit: impl FnOnce(FleetConfig) -> FleetConfig) -> Arc<FleetConfig> {
    let mut config = edit(FleetConfig::clone(&view.active));
    config.number = view.state.next_number();
    config.network = view.state.with_safeguards(config.network);
    Arc::new(config)
}

/// Describes the start of a rollout for the audit log.
fn audit_text(target: &FleetConfig, plan: &site::RolloutPlan, course: &Course) -> String {
    let listed: Vec<&str> = plan.changes.iter().take(MAX_AUDITED_CHANGES).map(String::as_str).collect();
    let changes = listed.join("; ");
    let consent = if plan.openings.is_empty() { "" } else { ", with consent to its openings" };
    let losses = if plan.unasked_losses.is_empty() { "" } else { ", with consent to its losses" };
    let purpose =
        course.restores.map(|number| format!(", as a rollback to configuration {number}")).unwrap_or_default();
    let pace = if course.pace == Pace::Growing { String::new() } else { format!(", {}", course.pace.describe()) };
    format!("began rollout {} to {} DPUs{consent}{losses}{purpose}{pace}: {changes}", target.number, plan.dpus)
}
