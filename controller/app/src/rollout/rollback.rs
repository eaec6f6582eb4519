//! A rollback goes to a configuration with a number, so that repeating it changes nothing.
//!
//! An open rollout is taken back at once. An earlier configuration is rolled out as a copy with a new number, because a
//! DPU tries a build that has failed only under another number. That rollout remembers what it restores, which is where
//! a second rollback without a number goes too.

use std::{collections::BTreeSet, sync::Arc};

use fleet::network::{ChangedWays, changed_ways, changed_ways_outside};
use proto::site;
use store::{Author, StoreError};

use super::{
    config::FleetConfig,
    control::{Consent, check_consent, edited_config},
    course::{Course, Pace},
    fleet::FleetView,
    plan::{saturating_u32, shortened},
    rollouts::{LockedView, RolloutError, Rollouts, refused},
    stored::{Phase, Rollout, State},
};

const LOST_PASSWORD: &str = "the login file has lost this configuration's password, so the active one stays";

/// What lies between the site and the configuration that a rollback goes to.
enum Way {
    /// The active configuration has that content. Only an open rollout has to be taken back.
    Active,
    /// The open rollout has that content.
    Begun,
    /// This copy has to be rolled out, after an open rollout has been taken back.
    Copy { target: Arc<FleetConfig>, plan: Box<site::RolloutPlan> },
}

impl Rollouts {
    /// Says where a rollback would go, and what it would change. Nothing is stored.
    pub(crate) async fn plan_rollback(
        &self,
        request: site::RevertRolloutRequest,
    ) -> Result<site::RollbackPlan, RolloutError> {
        let view = self.lock().await?.view;
        let to = destination(&view.state, request.to)?;
        let pace = pace_of(request).describe();
        let open = view.target.as_ref().map(|target| target.number);
        let mut steps = Vec::from_iter(open.map(|number| format!("rollout {number} is taken back at once")));
        let plan = match self.way_to(&view, to).await? {
            Way::Active => self.plan_taking_back(&view).await?,
            Way::Begun => {
                steps.clear();
                if request.at_once {
                    steps.push(format!("the open rollout goes on {pace}"));
                }
                None
            }
            Way::Copy { target, plan } => {
                steps.push(format!("a copy of it is rolled out as configuration {}, {pace}", target.number));
                Some(*plan)
            }
        };
        Ok(site::RollbackPlan { to, steps, plan })
    }

    /// Sends the site to the configuration that the request names. A refusal changes nothing.
    pub(crate) async fn revert(
        &self,
        author: Option<&Author>,
        request: site::RevertRolloutRequest,
    ) -> Result<(), RolloutError> {
        self.store.check_pause()?;
        let mut locked = self.lock().await?;
        let state = &locked.view.state;
        let to = destination(state, request.to)?;
        let has_gone_back = state.rollout.as_ref().is_some_and(|last| last.phase == Phase::RolledBack);
        if has_gone_back && request.to.is_none() && to == state.active {
            return refused(format!(
                "the last rollout has gone back already, to configuration {to}; to undo an earlier one, name a \
                 configuration of `sitectl rollout list`"
            ));
        }
        match self.way_to(&locked.view, to).await? {
            Way::Active => self.take_back(&mut locked, author).await?,
            Way::Begun if request.at_once => self.set_pace(&mut locked, author, Pace::AtOnce).await?,
            Way::Begun => {}
            Way::Copy { mut target, plan } => {
                // The site has run this configuration before, so its losses are shown but hold up no repair.
                let consent = Consent { to_openings: request.allow_openings, to_losses: true };
                check_consent(&plan, consent)?;
                Arc::make_mut(&mut target).note_consent(&locked.view.active, &plan, consent.to_losses);
                self.take_back(&mut locked, author).await?;
                let course = Course { pace: pace_of(request), restores: Some(to), ..Course::default() };
                self.begin_rollout(&mut locked, author, target, *plan, course).await?;
            }
        }
        Ok(())
    }

    async fn way_to(&self, view: &FleetView, number: u32) -> Result<Way, StoreError> {
        // The original of the active copy may have been forgotten since.
        let restored = view.state.rollout_of(view.active.number).and_then(|rollout| rollout.course.restores);
        if number == view.active.number || Some(number) == restored {
            return Ok(Way::Active);
        }
        let loaded = FleetConfig::read(&mut self.store.read().await?, number, &view.active.network).await?;
        let target = edited_config(view, |_active| loaded.config);
        if view.active.changes_to(&target).is_empty() {
            return Ok(Way::Active);
        }
        let goes_on = view.state.open_rollout().is_some_and(|open| open.phase != Phase::RollingBack);
        if goes_on && view.target.as_ref().is_some_and(|open| open.changes_to(&target).is_empty()) {
            return Ok(Way::Begun);
        }
        let mut plan = self.plan_with_faults(view, &target).await?;
        if view.state.rollout_of(number).is_some_and(|rollout| rollout.phase != Phase::Done) {
            plan.faults.push(format!("configuration {number} was never active: use `rollout apply` to try it again"));
        }
        if !loaded.is_intact {
            plan.warnings.push(LOST_PASSWORD.to_owned());
        }
        Ok(Way::Copy { target, plan: Box::new(plan) })
    }

    /// Returns what changes for the reached hosts if the open rollout is taken back. Nothing in it can refuse that.
    async fn plan_taking_back(&self, view: &FleetView) -> Result<Option<site::RolloutPlan>, StoreError> {
        let Some(target) = &view.target else { return Ok(None) };
        let cache = self.store.cached().await?;
        let mut reached = cache.all();
        reached.retain(|record| view.has_reached(record));
        let tenants: Vec<_> =
            reached.iter().flat_map(|record| &record.instance).map(|instance| &instance.tenant).collect();
        let vpcs: Vec<_> = cache.networks().vpcs().cloned().collect();
        let ways = if target.network == view.active.network {
            ChangedWays::default()
        } else {
            changed_ways(&target.network, &view.active.network, reached.iter().map(Arc::as_ref), &vpcs)
        };
        let records = reached.iter().map(Arc::as_ref);
        let outside = changed_ways_outside(&target.network, &view.active.network, records, &cache.networks());
        Ok(Some(site::RolloutPlan {
            changes: target.changes_to(&view.active),
            dpus: saturating_u32(reached.iter().map(|record| record.dpus.len()).sum()),
            instances: saturating_u32(tenants.len()),
            tenants: saturating_u32(BTreeSet::from_iter(tenants).len()),
            openings: shortened(ways.openings),
            gains: shortened(ways.gains),
            losses: shortened(ways.losses),
            outside_openings: shortened(outside.openings),
            outside_losses: shortened(outside.losses),
            ..Default::default()
        }))
    }

    /// Ends the open rollout, if there is one, by giving its hosts the active configuration again.
    async fn take_back(&self, locked: &mut LockedView<'_>, author: Option<&Author>) -> Result<(), StoreError> {
        let Some(open) = locked.view.state.open_rollout() else { return Ok(()) };
        if open.phase != Phase::RollingBack {
            let reason = "an operator has asked for that".to_owned();
            self.enter_phase(locked, author, Phase::RollingBack, "rolled back", reason).await?;
        }
        self.step(locked).await
    }
}

/// Returns the `named` configuration, or else the one from before the last change that was no rollback itself.
fn destination(state: &State, named: Option<u32>) -> Result<u32, RolloutError> {
    let last = state.rollout.as_ref();
    if let Some(number) = named.or(last.and_then(|last| last.course.restores)) {
        return Ok(number);
    }
    // Either the wall or the operator's change before it can be the mistake, and a wrong guess would add to the harm.
    if let Some(wall) = last.filter(|last| last.course.is_unasked)
        && let Some(asked) = state.past.iter().find(|past| !past.course.is_unasked)
    {
        return refused(choices_after_wall(state, wall, asked));
    }
    if last.is_some_and(|last| last.phase != Phase::Done) {
        return Ok(state.active);
    }
    match state.former {
        Some(former) => Ok(former),
        None => refused("there is no former configuration"),
    }
}

/// Says which configuration undoes the controller's wall, and which the last rollout that somebody has asked for.
fn choices_after_wall(state: &State, wall: &Rollout, asked: &Rollout) -> String {
    let active_before = |rollout: &Rollout| {
        let mut newest_first = [state.active].into_iter().chain(state.former).chain(state.older.iter().copied());
        newest_first.find(|number| *number < rollout.target.number)
    };
    let mut text = "the last rollout is the controller's own, for a wall, so name where to go".to_owned();
    if asked.phase == Phase::Done
        && asked.course.restores.is_none()
        && let Some(number) = active_before(asked)
    {
        text += &format!("; `--to {number}` undoes rollout {} of {}", asked.target.number, asked.author);
    }
    if let Some(number) = active_before(wall) {
        text += &format!("; `--to {number}` undoes only the wall");
    }
    text
}

fn pace_of(request: site::RevertRolloutRequest) -> Pace {
    if request.at_once { Pace::AtOnce } else { Pace::Growing }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn running(course: Course) -> Rollout {
        Rollout {
            target: site::FleetConfig::default(),
            phase: Phase::Running,
            reason: String::new(),
            author: String::new(),
            began_at: types::Timestamp::default(),
            changes: Vec::new(),
            may_open: false,
            stage: 1,
            course,
        }
    }

    #[test]
    fn a_wall_that_follows_a_rollback_is_taken_back_only_by_number() {
        let rollback = running(Course { restores: Some(1), ..Course::default() });
        let mut state = State { active: 3, rollout: Some(rollback), ..State::default() };
        assert_eq!(destination(&state, None).unwrap(), 1);
        state.archive_rollout();
        state.rollout = Some(running(Course { is_unasked: true, ..Course::default() }));
        assert!(destination(&state, None).is_err());
        assert_eq!(destination(&state, Some(3)).unwrap(), 3);
    }
}
