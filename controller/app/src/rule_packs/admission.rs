//! Decides whether the proofs let a submitted pack in. They never keep a site from going back to a pack that it has run.

use std::sync::Arc;

use rules::{Diagnostic, Place, RuleSet};
use store::StoreError;

use super::{
    handle::{KNOWN_USES, RulePacks},
    offload::{ACTIVATION_TIMEOUT, RejectedPack, TIMEOUT, prove},
    proposal::Proposal,
    recent_proofs::has_answer,
    shipped::ShippedPack,
};

/// The warnings about a pack, or why it is refused.
type Admission = Result<Vec<Diagnostic>, RejectedPack>;

impl RulePacks {
    pub(super) async fn admit(&self, proposal: &Proposal, rules: &Arc<RuleSet>) -> Result<Admission, StoreError> {
        if ShippedPack::current().is_source_of(rules) {
            return Ok(Ok(Vec::new()));
        }
        let is_forced = proposal.force && !proposal.dry_run;
        if is_forced && self.has_run(rules).await? && !has_answer(rules) {
            return Ok(Ok(without_proofs(rules, "a forced return does not wait for that")));
        }
        let alone = prove(rules, None, &self.exempt_rules, TIMEOUT).await;
        // Most packs are proved whole, and need neither the site's history nor a proof of the active pack.
        let is_proved = alone.as_ref().is_ok_and(|proofs| proofs.unproved().is_empty());
        let is_admitted = is_proved || self.has_run(rules).await?;
        Ok(match alone {
            Ok(proofs) if is_admitted => Ok(proofs.warnings()),
            Err(unfinished) if is_admitted => Ok(without_proofs(rules, &unfinished.why)),
            Ok(_) | Err(_) => {
                let compared = prove(rules, Some(self.rules.current()), &self.exempt_rules, ACTIVATION_TIMEOUT).await;
                compared.map(|proofs| proofs.warnings())
            }
        })
    }

    async fn has_run(&self, rules: &RuleSet) -> Result<bool, StoreError> {
        let uses = self.store.read().await?.pack_uses(KNOWN_USES).await?;
        Ok(uses.iter().any(|used| used.hash == rules.hash()))
    }
}

fn without_proofs(rules: &RuleSet, why: &str) -> Vec<Diagnostic> {
    let mut warnings = vec![Diagnostic {
        place: Place { file: "".into(), line: 0, column: 0 },
        check: "not-proved",
        message: format!("the site has run these rules before, and they were not proved again: {why}"),
        hint: "`sitectl rules check` proves them".to_owned(),
    }];
    warnings.extend(rules.missing_purposes());
    warnings
}
