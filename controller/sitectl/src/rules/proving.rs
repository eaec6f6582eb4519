//! The options that say how `sitectl rules check`, `test` and `upgrade` judge a pack's proofs.

use std::path::PathBuf;

use app::{Proofs, rule_packs::Baseline};
use rules::{LoadError, RuleSet};

use super::pack::Pack;
use crate::failure::Failure;

#[derive(Default, clap::Args)]
pub(crate) struct Proving {
    /// Only warns of the violations that this pack has too, such as the site's active one [default: the shipped pack
    /// that the rules stem from]
    #[arg(long, value_name = "DIR")]
    baseline: Option<PathBuf>,
    /// Fails unless every invariant and every condition of the interlocks is proved
    #[arg(long)]
    strict: bool,
}

impl Proving {
    /// Returns all verdicts. Fails if the baseline does not load.
    pub(super) fn prove(&self, rules: &RuleSet) -> Result<Proofs, Failure> {
        self.judge(|baseline| Proofs::against(rules, baseline, &[]))
    }

    /// Is like [`Self::prove`], for a command that shows only what is wrong.
    pub(super) fn prove_unless_shipped(&self, rules: &RuleSet) -> Result<Proofs, Failure> {
        self.judge(|baseline| Proofs::unless_shipped(rules, baseline, &[]))
    }

    fn judge(&self, prove: impl FnOnce(Baseline<'_>) -> Proofs) -> Result<Proofs, Failure> {
        let proofs = match &self.baseline {
            Some(dir) => prove(Baseline::Pack(&Pack::at(dir.clone()).load()?)),
            None => prove(Baseline::Origin),
        };
        Ok(if self.strict { proofs.strictly() } else { proofs })
    }

    /// Returns a paragraph for each fault and each warning of the proofs.
    pub(super) fn findings(&self, rules: &RuleSet, proofs: &Proofs) -> Vec<String> {
        let mut all = Vec::new();
        if let Err(faults) = proofs.check(rules) {
            all = app::draw_faults(&faults, false);
            all.extend(self.advice(&faults));
        }
        all.extend(proofs.unproved().iter().map(|warning| format!("warning: {warning}")));
        all
    }

    /// Returns what to say after violations, which the site may have already.
    pub(super) fn advice(&self, faults: &LoadError) -> Option<String> {
        let has_violation = faults.diagnostics.iter().any(|fault| fault.check == "violated");
        if self.baseline.is_some() || self.strict || !has_violation {
            return None;
        }
        let advice = "a site accepts the violations that its active rules have too: to see only the new ones, run \
                      `sitectl rules pull DIR`, and add `--baseline DIR`";
        Some(advice.to_owned())
    }
}
