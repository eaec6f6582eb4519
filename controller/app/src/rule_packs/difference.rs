//! How two decisions on the same facts differ: in their effect, or only in the words of a reason. Pure; for trials of a
//! pack on the site as it is, and as it was.

use std::collections::{BTreeMap, BTreeSet};

use rules::{Action, ArmResult, ArmTrace, Decision, DpuStep, Explanation, RuleSet, Snapshot, TenantState};

/// One of the things that a pack decides for a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Aspect {
    /// Its next step.
    Decision,
    /// What it boots.
    Boots,
    /// The tasks of the discovery images on it and on its DPUs.
    ImageTask,
    /// Whether a tenant can get it.
    Allocatable,
    /// The status of its instance.
    TenantSees,
    /// Whether its tenant can release it.
    Release,
    /// Whether it needs an operator, or is over its time limit.
    Attention,
}

impl Aspect {
    /// Its name in the API.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Decision => "decision",
            Self::Boots => "boots",
            Self::ImageTask => "image_task",
            Self::Allocatable => "allocatable",
            Self::TenantSees => "tenant_sees",
            Self::Release => "release",
            Self::Attention => "attention",
        }
    }
}

/// One aspect of a host that the new rules would decide differently.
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
    /// The arm, line or alert by which the new rules decide it.
    pub why: String,
    /// What differs.
    pub aspect: Aspect,
    /// Whether the host has an instance.
    pub has_tenant: bool,
}

impl Changed {
    pub(super) fn of(host: &str, snapshot: &Snapshot, before: &Decision, explained: &Explanation) -> Self {
        let (before, mut after) = (words(before), words(&explained.decision));
        if before == after {
            after.push_str(", with other arguments, counters, notes or reasons of DPUs");
        }
        let why = explained.arms.last().map(|arm| format!("{}: {}", arm.at, arm.arm)).unwrap_or_default();
        let (state, has_tenant) = (explained.state.to_string(), snapshot.instance.present);
        Self { host: host.to_owned(), state, before, after, why, aspect: Aspect::Decision, has_tenant }
    }

    /// Whether it counts against the limit of changed hosts, and against a canary. What only operators notice does
    /// not, nor do a site's first `boots` lines where no tenant's system is up: its boot service is there for those.
    pub(super) fn counts(&self, snapshot: &Snapshot, former: &RuleSet) -> bool {
        let is_up = || matches!(former.tenant_sees(snapshot).0, TenantState::Ready | TenantState::Repairing);
        match self.aspect {
            Aspect::Attention => false,
            Aspect::Boots => former.declares_boots() || self.has_tenant && is_up(),
            _ => true,
        }
    }
}

/// A reason that new rules word differently.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reworded {
    /// The former words.
    pub before: String,
    /// The new ones.
    pub after: String,
    /// Number of hosts that have this reason.
    pub hosts: usize,
}

/// The hosts of each reworded reason.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Rewordings(BTreeMap<(String, String), BTreeSet<String>>);

impl Rewordings {
    pub(super) fn add(&mut self, before: String, after: String, host: &str) {
        self.0.entry((before, after)).or_default().insert(host.to_owned());
    }

    pub(super) fn listed(self) -> Vec<Reworded> {
        self.0.into_iter().map(|((before, after), hosts)| Reworded { before, after, hosts: hosts.len() }).collect()
    }
}

/// What sets a decision apart from an earlier one. The time of the next evaluation and the name of a gate do not count.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Difference {
    None,
    /// The host waits for the same thing, with this reason before and after.
    Words(String, String),
    /// Something else happens, or the host waits for something else.
    Effect,
}

impl Difference {
    /// `cause_before` is the [`cause`] of `before`.
    pub(super) fn of(before: &Decision, cause_before: &str, after: &Explanation) -> Self {
        let ((effect, reasons), (new_effect, new_reasons)) = (split(before), split(&after.decision));
        if effect != new_effect {
            return Self::Effect;
        }
        match reasons.into_iter().zip(new_reasons).find(|(old, new)| old != new) {
            None => Self::None,
            Some((old, new)) if cause_before == cause(&after.arms) => Self::Words(old, new),
            Some(_) => Self::Effect,
        }
    }
}

/// What holds a host, apart from words and places: the arms at which it stays, and the facts that they read.
pub(super) fn cause(arms: &[ArmTrace]) -> String {
    let holding =
        arms.iter().filter(|arm| matches!(arm.result, ArmResult::Blocked | ArmResult::Unknown | ArmResult::Failed));
    let parts = holding.flat_map(|arm| std::iter::once(&*arm.arm).chain(arm.facts.iter().map(|fact| &*fact.name)));
    parts.collect::<Vec<_>>().join(" ")
}

/// A decision's effect, and its reasons: those of DPUs first, as the host's repeats them.
fn split(decision: &Decision) -> (Decision, Vec<String>) {
    let mut effect = decision.clone();
    let (dpus, reason): (&mut [DpuStep], _) = match &mut effect {
        Decision::Go(go) => (&mut go.dpus, None),
        Decision::Wait(wait) => {
            (wait.gate, wait.recheck_after) = (None, None);
            (&mut wait.dpus, Some(std::mem::take(&mut wait.reason)))
        }
        Decision::Error(fault) => {
            (fault.gate, fault.recheck_after) = (None, None);
            (&mut [], Some(std::mem::take(&mut fault.reason)))
        }
        Decision::Delete(_) => (&mut [], None),
    };
    let reasons = dpus.iter_mut().map(|step| step.reason.take()).chain([reason]);
    let reasons = reasons.map(|reason| reason.as_deref().unwrap_or_default().to_owned()).collect();
    (effect, reasons)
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
    use std::collections::BTreeMap;

    use super::*;

    const PACK: &str = r#"initial("A"); action("restart"); state("B").terminal().no_sla().wait("end");
        gate("p0", |h| h.instance.present).waits("BGP is down");
        state("A").no_sla().pass("p0").go("B");"#;

    fn explain(text: &str) -> Explanation {
        let rules = rules::load_files([("a.rhai".to_owned(), text.to_owned())], &Default::default()).unwrap();
        rules.explain(&rules::Snapshot::from_facts(&BTreeMap::from([("state.path".into(), "A".into())]), 0).unwrap())
    }

    #[test]
    fn other_words_are_told_from_another_obstacle() {
        let before = explain(PACK);
        for (old, new, expected) in [
            ("p0", "uplink", Difference::None),
            ("is down", "is not up", Difference::Words("BGP is down".into(), "BGP is not up".into())),
            (".pass(", r#".wait("Audit").unless(|h| h.requests.reset).pass("#, Difference::Effect),
            (
                ".pass(",
                r#".wait("BGP is down").unless(|h| h.requests.reset).does("restart").pass("#,
                Difference::Effect,
            ),
            (r#".pass("p0")"#, r#".pass("p0").or_fail()"#, Difference::Effect),
            ("h.instance", "!h.instance", Difference::Effect),
        ] {
            let after = explain(&PACK.replace(old, new));
            assert_eq!(Difference::of(&before.decision, &cause(&before.arms), &after), expected, "{new}");
        }
    }

    #[test]
    fn a_dpus_next_step_is_a_difference() {
        let with_dpu = |to: &str| {
            let mut explained = explain(PACK);
            let (dpu, to) = ("dpu-1".to_owned(), Some(to.into()));
            if let Decision::Wait(wait) = &mut explained.decision {
                wait.dpus.push(DpuStep { dpu, to, reason: None, actions: vec![], counters: None, notes: None });
            }
            explained
        };
        let (before, after) = (with_dpu("DPUInit/Done"), with_dpu("DPUInit/Init"));
        assert_eq!(Difference::of(&before.decision, &cause(&before.arms), &after), Difference::Effect);
        assert_eq!(words(&after.decision), "wait: BGP is down; DPU dpu-1 goes DPUInit/Init");
    }
}
