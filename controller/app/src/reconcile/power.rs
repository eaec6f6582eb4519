//! Takes the steps that [`crate::power`] names: it calls the BMC, stores wishes, and ends requests.

use std::time::Duration;

use fleet::{HostRecord, Outcome, Request, RequestKind};
use rules::{Action, Decision, Fallback, OnFailure, Purpose, RuleSet, Wait};
use store::{Author, StoreError};
use types::Timestamp;

use super::{
    context::Context, evaluation::Evaluation, interlocking, observe::Questions, permits::Permit, schedule::Evaluated,
};
use crate::{
    interlocks::{Circumstances, Refusal, Retirement, hand_over_hold},
    power::{self, Order, Owner, PowerStep, RulesView, Wish},
    status::gravity::{Gravity, RankedAlerts},
};

/// A host that is about to go off is read this often.
const OFF_POLL: Duration = Duration::from_secs(2);

/// What a step has left to do.
pub(super) enum Taken {
    /// The host's record has changed, so its next step is due at once.
    Changed,
    /// The evaluation ends.
    Ended(Evaluated),
}

struct View<'a> {
    context: &'a Context,
    record: &'a HostRecord,
    rules: &'a RuleSet,
}

impl RulesView for View<'_> {
    fn takes_order(&self) -> bool {
        // A paused site runs no rules.
        if self.context.store.paused_since().is_some() {
            return false;
        }
        let is_for_orders = |state| self.rules.is_for(Purpose::PowerOperation, state);
        let decision = self.rules.decision(&self.context.snapshot(self.record));
        is_for_orders(&self.record.life.state) || matches!(&decision, Decision::Go(go) if is_for_orders(&go.to))
    }

    fn danger(&self) -> Option<String> {
        let alerts = RankedAlerts::of(self.record, self.rules, &self.context.snapshot(self.record));
        alerts.at_least(Gravity::Danger).next().map(|seen| seen.alert.id.clone())
    }

    fn asks_for_power_off(&self) -> bool {
        self.rules.has_site_steps() && Retirement::turns_off(&self.rules.decision(&self.context.snapshot(self.record)))
    }
}

/// Returns the host's next step, and what was read from its BMC for it. Returns `None` if the rules decide the host.
pub(super) async fn next_step(
    context: &Context,
    permit: &Permit,
    record: &mut HostRecord,
    rules: &RuleSet,
) -> Result<Option<(PowerStep, Questions)>, StoreError> {
    let next = |record: &HostRecord| PowerStep::next(record, rules, &View { context, record, rules }, Timestamp::now());
    let Some(step) = next(record) else { return Ok(None) };
    let needs_reading = match step {
        PowerStep::AwaitOff { .. } => true,
        PowerStep::Rest { .. } => !power::is_watched(record),
        _ => false,
    };
    if !needs_reading {
        return Ok(Some((step, Questions::default())));
    }
    let questions = Questions::of_power();
    if power::order_passes_restore(record) {
        questions.ask_whoever_has_it(context, permit, record).await?;
    } else {
        questions.ask(context, permit, record).await?;
    }
    Ok(next(record).map(|step| (step, questions)))
}

/// Takes one step. The evaluation's own decision is that of the rules, which is not carried out.
pub(super) async fn take(
    evaluation: &Evaluation<'_>,
    circumstances: &Circumstances<'_>,
    step: PowerStep,
) -> Result<Taken, StoreError> {
    let Evaluation { context, record, .. } = *evaluation;
    let evaluated = match step {
        PowerStep::Send { action, reason } => return send(evaluation, circumstances, action, &reason).await,
        PowerStep::Remember(owner, wish) => return remember(evaluation, owner, &wish).await,
        PowerStep::Forget(owner) => {
            let mut tx = context.store.write().await?;
            tx.remove_finding(&record.host.id, owner.finding().id()).await?;
            tx.commit().await?;
            return Ok(Taken::Changed);
        }
        PowerStep::Finish { request, reason } => return finish(evaluation, &request, reason).await,
        PowerStep::AwaitOff { reason, left } => {
            evaluation.stay_at(Outcome::POWER_GATE, &reason, Some(left.min(OFF_POLL))).await?
        }
        PowerStep::Rest { reason } => {
            // An operator has to see such a hold, because it also keeps the host from being turned on.
            let hold = hand_over_hold(record, context.store.undeclared_since());
            match hold.or_else(|| Questions::of_power().hold(context, record)) {
                Some(hold) => evaluation.refuse(&Refusal::Held(hold)).await?,
                None => evaluation.stay_at(Outcome::POWER_GATE, &reason, None).await?,
            }
        }
    };
    Ok(Taken::Ended(evaluated))
}

fn waiting(actions: Vec<Action>) -> Decision {
    Decision::Wait(Wait {
        reason: "".into(),
        gate: None,
        actions,
        dpus: Vec::new(),
        counters: None,
        recheck_after: None,
    })
}

/// The interlocks judge the action like one of the rules.
async fn send(
    evaluation: &Evaluation<'_>,
    circumstances: &Circumstances<'_>,
    name: &str,
    reason: &str,
) -> Result<Taken, StoreError> {
    let Evaluation { context, permit, rules, record, .. } = *evaluation;
    let action = Action { name: name.into(), args: [].into(), dpus: Vec::new(), on_failure: OnFailure::Stay };
    let intents =
        interlocking::intents(&context.store, record, rules, &waiting(vec![action.clone()]), Timestamp::now());
    if let Err(refusal) = interlocking::permit_all(context, permit, record, &intents, circumstances).await? {
        return Ok(Taken::Ended(evaluation.refuse(&refusal).await?));
    }
    let Some(failed) = evaluation.run_or_stay_at(Outcome::POWER_GATE, &action, reason).await? else {
        return Ok(Taken::Changed);
    };
    // The pauses between tries grow, and must not outlast the grace period.
    let is_timed = Order::of(record).is_some_and(|order| order.grace_period().is_some());
    Ok(Taken::Ended(if is_timed { failed.or_after(Some(OFF_POLL)) } else { failed }))
}

async fn remember(evaluation: &Evaluation<'_>, owner: Owner, wish: &Wish) -> Result<Taken, StoreError> {
    let Evaluation { context, record, .. } = *evaluation;
    let mut tx = context.store.write().await?;
    let at = record.time_for_request(Timestamp::now());
    tx.put_finding(&record.host.id, &owner.finding().finding(wish, at)).await?;
    // An order has its own audit event.
    if Order::of(record).is_none() {
        tx.set_author(Some(&Author::controller("the rules have turned it off while it is in danger")));
        tx.describe("keeps the host off until an operator turns it on");
    }
    tx.commit().await?;
    Ok(Taken::Changed)
}

/// Ends the request, unless another has replaced it. A host that waits for a tenant or has one then enters its state
/// again. So its history shows the operation, and no rule takes the action for one of its own.
async fn finish(evaluation: &Evaluation<'_>, request: &Request, reason: String) -> Result<Taken, StoreError> {
    let Evaluation { context, rules, record, snapshot, .. } = *evaluation;
    let mut tx = context.store.write().await?;
    if tx.host_record(&record.host.id).await?.request(RequestKind::Maintenance) == Some(request) {
        tx.remove_request(&record.host.id, RequestKind::Maintenance).await?;
    }
    tx.commit().await?;
    let state = &record.life.state;
    if !rules.is_for(Purpose::Free, state) && !rules.is_for(Purpose::InUse, state) {
        // No rule of a paused site would replace the reason for which the host was off.
        if context.store.paused_since().is_some() {
            evaluation.stay_at("", &reason, None).await?;
        }
        return Ok(Taken::Changed);
    }
    let again = rules.fall_back(snapshot, &waiting(Vec::new()), &[Fallback { dpu: None, to: state.clone() }]);
    Ok(Taken::Ended(evaluation.commit(&again, reason).await?))
}
