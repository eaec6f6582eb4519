//! Evaluates two rule sets for every host and compares their decisions, without acting. For this module.

use std::{sync::Arc, thread, time::Duration};

use rules::{Action, Decision, DpuStep, RuleSet, Snapshot};

use super::{active_rules::PackChoice, offload::offload};
use crate::{
    Timestamp, facts,
    store::{HostRecord, Store, StoreError},
};

/// A host whose decision the new rules would change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Changed {
    /// Name of the host.
    pub host: String,
    /// Path of the state that the host is in.
    pub state: String,
    /// Decision of the active rules.
    pub before: String,
    /// Decision of the new rules.
    pub after: String,
    /// The arm of the new rules that decides it.
    pub why: String,
}

/// Effects of new rules on the site as it is now.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Shadow {
    pub(super) hosts: u32,
    pub(super) changes: Vec<Changed>,
    /// Names and states of hosts whose state the new rules lack.
    pub(super) stranded: Vec<(String, String)>,
}

/// Hosts that are evaluated without a pause.
const SLICE: usize = 48;

/// Evaluates both rule sets for every host, on the same snapshot, without acting.
pub(super) async fn shadow(
    store: &Store,
    switches: &rules::Site,
    now: Arc<PackChoice>,
    then: Arc<RuleSet>,
) -> Result<Shadow, StoreError> {
    let (site, switches, at) = (store.cached().await?, switches.clone(), Timestamp::now());
    let doing = "trying the rules on all hosts";
    let compared = offload(doing, move || {
        let mut shadow = Shadow::default();
        for hosts in site.host_ids().chunks(SLICE) {
            let records = hosts.iter().filter_map(|host| site.current(host));
            for record in records.filter(|record| !record.life.state.as_str().is_empty()) {
                shadow.compare(&record, &facts::snapshot(&record, &switches, at), now.of(&record), &then);
            }
            // A low priority is not enough: Linux wakes other threads on idle cores, and this one would never be idle.
            thread::sleep(Duration::from_millis(1));
        }
        shadow.changes.sort_by(|one, other| one.host.cmp(&other.host));
        shadow.stranded.sort();
        shadow
    });
    compared.await.map_err(|fault| StoreError::Unavailable { doing, fault })
}

impl Shadow {
    fn compare(&mut self, record: &HostRecord, snapshot: &Snapshot, now: &RuleSet, then: &RuleSet) {
        let life = &record.life;
        self.hosts += 1;
        if let Some(stranded) = stranded(record, then) {
            self.stranded.push(stranded);
            return;
        }
        let decided = |rules: &RuleSet| rules.decision(snapshot);
        let (before, after) = (decided(now), decided(then));
        if differ(&before, &after) {
            let (before, mut after) = (words(&before), words(&after));
            if before == after {
                after.push_str(", with other arguments, counters or notes");
            }
            let arms = then.explain(snapshot).arms;
            let why = arms.last().map(|arm| format!("{}: {}", arm.at, arm.arm)).unwrap_or_default();
            let (host, state) = (record.host.name.clone(), life.state.to_string());
            self.changes.push(Changed { host, state, before, after, why });
        }
    }
}

/// The host's name and a state of it, or of one of its DPUs, that the rules lack. A new host has none yet.
pub(super) fn stranded(record: &HostRecord, rules: &RuleSet) -> Option<(String, String)> {
    let mut states = std::iter::once(&record.life.state).chain(record.life.dpus.values().map(|own| &own.state));
    let lost = states.find(|state| !state.as_str().is_empty() && !rules.has_state(state))?;
    Some((record.host.name.clone(), lost.to_string()))
}

/// Whether the effects on the host differ. The time of the next evaluation and the name of the gate do not count.
fn differ(before: &Decision, after: &Decision) -> bool {
    let bare = |decision: &Decision| {
        let mut decision = decision.clone();
        match &mut decision {
            Decision::Wait(wait) => (wait.gate, wait.recheck_after) = (None, None),
            Decision::Error(fault) => (fault.gate, fault.recheck_after) = (None, None),
            Decision::Go(_) | Decision::Delete(_) => {}
        }
        decision
    };
    before != after && bare(before) != bare(after)
}

/// A decision in words: where the host and its DPUs go, and after which actions.
fn words(decision: &Decision) -> String {
    let actions = |actions: &[Action]| {
        let names: Vec<&str> = actions.iter().map(|action| &*action.name).collect();
        if names.is_empty() { String::new() } else { format!(" after {}", names.join(", ")) }
    };
    let of_dpus = |steps: &[DpuStep]| {
        let moves = steps.iter().filter(|step| step.to.is_some() || !step.actions.is_empty());
        let step = |step: &DpuStep| {
            let to = step.to.as_ref().map_or_else(|| "stays".to_owned(), |to| format!("goes {to}"));
            format!("; DPU {} {to}{}", step.dpu, actions(&step.actions))
        };
        moves.map(step).collect::<String>()
    };
    match decision {
        Decision::Go(go) => format!("go {}{}{}", go.to, actions(&go.actions), of_dpus(&go.dpus)),
        Decision::Wait(wait) => format!("wait: {}{}{}", wait.reason, actions(&wait.actions), of_dpus(&wait.dpus)),
        Decision::Error(fault) => format!("error: {}", fault.reason),
        Decision::Delete(delete) => format!("delete{}", actions(&delete.actions)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wait(reason: &str, gate: &str, dpu: Option<&str>) -> Decision {
        let step = |to: &str| DpuStep {
            dpu: "dpu-1".into(),
            to: Some(to.into()),
            reason: None,
            actions: vec![],
            counters: None,
            notes: None,
        };
        Decision::Wait(rules::Wait {
            reason: reason.into(),
            gate: Some(gate.into()),
            actions: vec![],
            dpus: dpu.map(step).into_iter().collect(),
            counters: None,
            recheck_after: None,
        })
    }

    #[test]
    fn a_dpus_next_step_is_a_difference_a_gates_name_is_none() {
        let before = wait("BGP is down", "p0", None);
        assert!(!differ(&before, &wait("BGP is down", "uplink", None)));
        assert!(differ(&before, &wait("BGP is still down", "p0", None)));
        let moved = wait("BGP is down", "p0", Some("DPUInit/Init"));
        assert!(differ(&before, &moved));
        assert_eq!(words(&moved), "wait: BGP is down; DPU dpu-1 goes DPUInit/Init");
    }
}
