//! Runs the cases that name no state, as a site's tests do: at a place for steps, or on a free host.

use std::collections::BTreeMap;

use serde_yaml::Value as Yaml;

use super::{
    case::{Case, Suite},
    coverage::mark,
};
use crate::{
    eval::{RuleSet, decide::outcome::counted, steps::done_at},
    ir::{
        decision::{Argument, Decision},
        pack::Arm,
        purpose::Purpose,
        site::{Role, SITE_ORDERS},
        snapshot::{FactType, Site, Snapshot, State},
    },
};

/// True if the case leaves the host's state to the pack.
pub(super) fn names_no_state(suite: &Suite, case: &Case) -> bool {
    let path = State::path.name();
    !suite.base.contains_key(path) && !case.facts.contains_key(path)
}

fn yaml(value: &Argument) -> Yaml {
    serde_yaml::to_value(value).unwrap_or_default()
}

impl RuleSet {
    /// Returns the facts that such a case starts from: the place's example or a free host, at a site without options.
    pub(super) fn starting_facts(&self, suite: &Suite, case: &Case) -> Result<BTreeMap<String, Yaml>, String> {
        let mut facts = BTreeMap::new();
        let place = case.at.as_ref().or(suite.at.as_ref());
        if !names_no_state(suite, case) {
            return match place {
                Some(_) => Err("a case has either `at` or `state.path`".to_owned()),
                None => Ok(facts),
            };
        }
        for switch in Site::FACTS.iter().filter(|fact| fact.reported) {
            let off = match switch.kind {
                FactType::Word([first, ..]) => Yaml::from(*first),
                _ => Yaml::Bool(false),
            };
            facts.insert(switch.id.name().to_owned(), off);
        }
        let free_state = self.first_state_for(Purpose::Free).map(|state| state.as_str()).unwrap_or_default();
        facts.insert(State::path.name().to_owned(), free_state.into());
        let example = match place {
            Some(place) => Some(self.site.examples.get(place.as_str()).ok_or_else(|| {
                let known: Vec<&str> = self.site.examples.keys().map(|name| &**name).collect();
                format!("the rules have no place `{place}`{}", types::did_you_mean(place, &known))
            })?),
            None => self.site.examples.values().find(|example| self.is_of_free_host(example)),
        };
        facts.extend(example.into_iter().flatten().map(|(fact, value)| (fact.clone(), yaml(value))));
        Ok(facts)
    }

    fn is_of_free_host(&self, example: &BTreeMap<String, Argument>) -> bool {
        let state = example.get(State::path.name());
        matches!(state, Some(Argument::Text(state)) if self.purposes.includes(Purpose::Free, state))
    }

    /// Takes the host through the arms that only note a step's progress, and through the orders that the case has answered.
    pub(super) fn advance(
        &self,
        suite: &Suite,
        case: &Case,
        host: &mut Snapshot,
        reached: &mut [bool],
    ) -> Result<(), String> {
        if let Some(order) =
            case.done.iter().chain(&case.refused).find(|order| !self.actions.contains_key(order.as_str()))
        {
            let known: Vec<&str> = self.actions().filter(|name| name.starts_with(SITE_ORDERS)).collect();
            return Err(format!("the rules declare no work order `{order}`{}", types::did_you_mean(order, &known)));
        }
        let place = case.at.as_deref().or(suite.at.as_deref());
        for step in &self.site.steps {
            let is_here = place == Some(&step.at);
            if !is_here && !step.repeats {
                // The host has the steps of other places behind it.
                host.state.counters.insert(step.record.to_string(), i64::MAX);
            } else if is_here && step.limit.is_none() && case.asked > 0 {
                host.state.counters.insert(step.record.to_string(), case.asked.into());
            }
        }
        // Only the first step has waited, so that a later one does not begin past its limit.
        let mut waited = case.waited.saturating_mul(1_000_000);
        // A step ends, starts its clock, begins, orders and passes.
        for _ in 0..5 * self.site.steps.len() {
            let decided = self.decide(host);
            let Some(arm) = self.deciding_arm(&decided).filter(|arm| is_passed_through(arm, case)) else { break };
            if matches!(&decided.decision, Decision::Wait(wait) if wait.actions.is_empty()) {
                // The arm waits for a fact that the case does not set.
                break;
            }
            mark(&decided, reached);
            let ago = match &arm.step {
                Some(step) if step.role == Role::StartsClock && place != Some(&step.at) => 0,
                // The time counts for the periods of all steps here, and then for no wait.
                Some(step) if step.role == Role::StartsClock => {
                    waited = 0;
                    case.waited.saturating_mul(1_000_000)
                }
                _ => std::mem::take(&mut waited),
            };
            let at = host.now.saturating_sub(ago);
            host.state.since = host.state.since.min(at);
            if arm.step.as_ref().is_some_and(|step| step.role == Role::Orders) {
                let refused =
                    case.refused.iter().filter(|order| arm.actions.iter().any(|given| *given.name == ***order));
                host.host.refused_orders.extend(refused.cloned());
            }
            host.state.counters = counted(std::mem::take(&mut host.state.counters), arm);
            for action in &arm.actions {
                host.state.actions.insert(action.name.to_string(), done_at(at));
            }
        }
        Ok(())
    }
}

fn is_passed_through(arm: &Arm, case: &Case) -> bool {
    let answered = || case.done.iter().chain(&case.refused);
    let is_answered = || arm.actions.iter().all(|order| answered().any(|name| **name == *order.name));
    match arm.step.as_ref().map(|step| step.role) {
        Some(Role::StartsClock | Role::Begins | Role::Ends) => true,
        Some(Role::Orders) => is_answered(),
        Some(Role::Answers | Role::Holds | Role::Asks) | None => false,
    }
}
