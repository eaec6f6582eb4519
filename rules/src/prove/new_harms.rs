//! The harms that an edit newly allows, however long the way to them is.

use super::{
    blame::Blame, change::Gravity, comparison::Consequence, edits::Edit, harms::HarmProof, invariants::Prover,
};
use crate::{
    eval::RuleSet,
    ir::{harm::kinds::Harm, signature::Impact},
};

/// A harm as the consequence of one edit.
pub(super) struct NewHarm {
    pub(super) edit: Option<Edit>,
    pub(super) gravity: Gravity,
    pub(super) consequence: Consequence,
}

/// Returns the harms that the prover's pack does where the old pack does not, once for each edit, the gravest first.
pub(super) fn new_harms(prover: &mut Prover<'_>, old: &RuleSet, blame: &Blame<'_>) -> Vec<NewHarm> {
    let mut all: Vec<NewHarm> = Vec::new();
    let mut proofs = Vec::from_iter(Harm::all().map(|harm| HarmProof { harm, sites: Vec::new(), doubts: Vec::new() }));
    prover.seek_harms(&mut proofs);
    if proofs.iter().all(|proof| proof.sites.is_empty()) {
        return all;
    }
    for (proof, before) in proofs.iter().zip(old.prove_safety(prover.impacts, &[]).harms) {
        let what = format!("can now {}", proof.harm.consequence());
        let gravity = if proof.harm.impact() == Impact::Destroys { Gravity::Destroys } else { Gravity::Interrupts };
        for found in proof.sites.iter().map(|site| &site.violation) {
            if before.sites.iter().any(|known| known.violation.what == found.what) {
                continue;
            }
            // An edit that already has consequences is preferred to the arms of a new state that it leads to.
            let steps = found.steps.iter().zip(found.edits(prover.rules, &blame.edits));
            let cause = steps.max_by_key(|(_, edit)| (edit.is_some(), blame.by_edit.contains_key(edit)));
            let Some((step, edit)) = cause else { continue };
            if all.iter().any(|known| known.edit == edit && known.consequence.what == what) {
                continue;
            }
            let consequence = Consequence {
                what: what.clone(),
                states: vec![prover.rules.path_of(step.from).to_owned()],
                tenants: found.is_in_use,
                confirmed: true,
                test: Some(found.test.clone()),
            };
            all.push(NewHarm { edit, gravity, consequence });
        }
    }
    all
}
