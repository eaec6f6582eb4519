//! Asks the prover about a pack, and keeps its last answers. The same pack comes as a dry run, for its activation, and as
//! the baseline of the next one.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, PoisonError},
};

use rules::{Diagnostic, Impact, RuleSet, Safety};

use crate::act;

const MAX_KEPT: usize = 6;

/// The answers, beginning with the one that was needed last.
static RECENT: Mutex<VecDeque<Arc<Answer>>> = Mutex::new(VecDeque::new());

/// All that an answer depends on.
#[derive(PartialEq)]
struct Question {
    hash: String,
    timeouts: Vec<i64>,
    limits: Vec<i64>,
    exempt_rules: Vec<String>,
}

/// What the prover says of a pack.
pub(super) struct Answer {
    question: Question,
    pub(super) safety: Safety,
    pub(super) circles: Vec<Diagnostic>,
}

/// Returns this controller's class of an action.
pub(super) fn impact(action: &str) -> Impact {
    act::spec(action).map_or(Impact::Harmless, |spec| spec.impact)
}

/// Returns true if the prover was asked about this pack recently, as for its dry run.
pub(super) fn has_answer(rules: &RuleSet) -> bool {
    RECENT.lock().unwrap_or_else(PoisonError::into_inner).iter().any(|answer| answer.question.hash == rules.hash())
}

pub(super) fn ask_prover(rules: &RuleSet, exempt_rules: &[String]) -> Arc<Answer> {
    let question = Question {
        hash: rules.hash().to_owned(),
        timeouts: rules.timeouts().map(|(_, seconds)| seconds).collect(),
        limits: rules.limits().map(|(_, limit)| limit).collect(),
        exempt_rules: exempt_rules.to_vec(),
    };
    let lock = || RECENT.lock().unwrap_or_else(PoisonError::into_inner);
    let known = lock().iter().find(|answer| answer.question == question).cloned();
    let answer = known.unwrap_or_else(|| {
        Arc::new(Answer { question, safety: rules.prove_safety(impact, exempt_rules), circles: rules.circles() })
    });
    let mut recent = lock();
    recent.retain(|other| other.question != answer.question);
    recent.push_front(Arc::clone(&answer));
    recent.truncate(MAX_KEPT);
    answer
}
