//! Asks the prover about a pack, and keeps its last answers. The same pack comes as a dry run, for its activation, and as
//! the baseline of the next one.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, OnceLock, PoisonError},
};

use rules::{Diagnostic, Impact, RuleSet, Safety};

use crate::act;

const MAX_KEPT: usize = 6;

/// The answers, beginning with the one that was needed last.
static RECENT: Mutex<VecDeque<Arc<Entry>>> = Mutex::new(VecDeque::new());

/// All that an answer depends on.
#[derive(PartialEq)]
struct Question {
    hash: String,
    timeouts: Vec<i64>,
    limits: Vec<i64>,
    exempt_rules: Vec<String>,
}

/// A question that has been asked. Whoever asks it again before its answer waits for that.
struct Entry {
    question: Question,
    answer: OnceLock<Arc<Answer>>,
}

/// What the prover says of a pack.
pub(super) struct Answer {
    pub(super) safety: Safety,
    pub(super) circles: Vec<Diagnostic>,
    pub(super) idle_lines: Vec<Diagnostic>,
}

/// Returns this controller's class of an action.
pub(super) fn impact(action: &str) -> Impact {
    // A spec would keep the name for good, and this pack may be only a draft.
    if act::is_named_by_site(action) {
        return Impact::Harmless;
    }
    act::spec(action).map_or(Impact::Harmless, |spec| spec.impact)
}

/// Returns true if the prover was asked about this pack recently, as for its dry run.
pub(super) fn has_answer(rules: &RuleSet) -> bool {
    let recent = RECENT.lock().unwrap_or_else(PoisonError::into_inner);
    recent.iter().any(|entry| entry.question.hash == rules.hash() && entry.answer.get().is_some())
}

pub(super) fn ask_prover(rules: &RuleSet, exempt_rules: &[String]) -> Arc<Answer> {
    let question = Question {
        hash: rules.hash().to_owned(),
        timeouts: rules.timeouts().map(|(_, seconds)| seconds).collect(),
        limits: rules.limits().map(|(_, limit)| limit).collect(),
        exempt_rules: exempt_rules.to_vec(),
    };
    let prove = || {
        Arc::new(Answer {
            safety: rules.prove_safety(impact, exempt_rules),
            circles: rules.circles(),
            idle_lines: rules.idle_lines(),
        })
    };
    Arc::clone(entry_for(question).answer.get_or_init(prove))
}

fn entry_for(question: Question) -> Arc<Entry> {
    let mut recent = RECENT.lock().unwrap_or_else(PoisonError::into_inner);
    let known = recent.iter().position(|entry| entry.question == question).and_then(|place| recent.remove(place));
    let entry = known.unwrap_or_else(|| Arc::new(Entry { question, answer: OnceLock::new() }));
    recent.push_front(Arc::clone(&entry));
    recent.truncate(MAX_KEPT);
    entry
}
