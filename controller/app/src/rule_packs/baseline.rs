//! What a pack is compared with, to tell the violations that an edit brings from those that it inherits.

use std::{cell::OnceCell, collections::BTreeMap, sync::Arc};

use rules::{Harm, HarmProof, HarmSite, LoadOptions, Proof, RuleSet, SHIPPED_DIR, Verdict, Violation};

use super::{
    files::load_pack_files,
    recent_proofs::{Answer, ask_prover, impact},
    shipped::ShippedPack,
};

/// The file that has the shipped invariants.
const INVARIANTS: &str = "never_unchecked.rhai";

/// What a pack is compared with. A violation that the baseline has too is a warning, and any other is a fault.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum Baseline<'a> {
    /// The shipped or released pack that it stems from. A pack that stems from none inherits nothing.
    Origin,
    /// Another pack, such as the active one.
    Pack(&'a RuleSet),
    /// The site runs this pack, or has run it.
    Itself,
    /// The site has no usable pack. This is like [`Self::Origin`], but the pack of an earlier release keeps its harms,
    /// because that release has started with them.
    FirstStart,
}

/// Answers questions about the baseline of a pack. It loads and proves the baseline only when it is asked.
pub(super) struct Inheritance<'a> {
    rules: &'a RuleSet,
    baseline: Baseline<'a>,
    exempt_rules: &'a [String],
    origin: OnceCell<Option<RuleSet>>,
    answer: OnceCell<Arc<Answer>>,
}

impl<'a> Inheritance<'a> {
    pub(super) fn new(rules: &'a RuleSet, baseline: Baseline<'a>, exempt_rules: &'a [String]) -> Self {
        let is_released = ShippedPack::released().any(|pack| pack.is_source_of(rules));
        let baseline = if is_released { Baseline::Itself } else { baseline };
        Self { rules, baseline, exempt_rules, origin: OnceCell::new(), answer: OnceCell::new() }
    }

    /// Returns the shipped or released pack that the rules stem from.
    pub(super) fn origin(&self) -> Option<&RuleSet> {
        self.origin.get_or_init(|| load_pack_files(ShippedPack::origin_of_rules(self.rules)?.files()).ok()).as_ref()
    }

    pub(super) fn pack(&self) -> Option<&RuleSet> {
        match self.baseline {
            Baseline::Origin | Baseline::FirstStart => self.origin(),
            Baseline::Pack(pack) => Some(pack),
            Baseline::Itself => Some(self.rules),
        }
    }

    fn answer(&self) -> Option<&Answer> {
        let pack = self.pack()?;
        Some(self.answer.get_or_init(|| ask_prover(pack, self.exempt_rules)))
    }

    /// Returns the sites of a harm that the baseline does not have.
    pub(super) fn new_sites<'p>(&self, proof: &'p HarmProof) -> Vec<&'p HarmSite> {
        if proof.sites.is_empty() || self.keeps_all_harms() {
            return Vec::new();
        }
        let known = self.proof_of(proof.harm).map(|former| former.sites.as_slice()).unwrap_or_default();
        proof.sites.iter().filter(|site| known.iter().all(|former| former.key != site.key)).collect()
    }

    /// A pack that states its release is from 0.7.0 or later, so no release has started it with its harms.
    fn keeps_all_harms(&self) -> bool {
        matches!(self.baseline, Baseline::FirstStart)
            && self.rules.based_on().is_none()
            && ShippedPack::origin_of_rules(self.rules).is_none_or(ShippedPack::predates_proofs_of_harms)
    }

    pub(super) fn excludes(&self, harm: Harm) -> bool {
        self.proof_of(harm).is_some_and(HarmProof::is_proved)
    }

    fn proof_of(&self, harm: Harm) -> Option<&HarmProof> {
        self.answer()?.safety.harms.iter().find(|proof| proof.harm == harm)
    }

    /// Returns a violation of an invariant that the baseline does not have. `first` is that of the verdict.
    pub(super) fn new_violation(&self, proof: &Proof, first: &Violation) -> Option<Violation> {
        let was_violated = self.verdicts_on(proof).iter().any(|former| matches!(former, Verdict::Violated(_)));
        if let Some(pack) = self.with_shipped_invariants(proof) {
            return self.rules.new_violation(proof, &pack, impact, self.exempt_rules);
        }
        match self.pack() {
            Some(pack) if pack.hash() == self.rules.hash() && was_violated => None,
            Some(pack) if was_violated => self.rules.new_violation(proof, pack, impact, self.exempt_rules),
            _ => Some(first.clone()),
        }
    }

    /// Returns the baseline with this release's invariants, if `proof` is of one of those and the baseline has older ones.
    /// A release can make its invariants stricter, and what they then find in a site's rules is not new.
    fn with_shipped_invariants(&self, proof: &Proof) -> Option<RuleSet> {
        let pack = self.pack()?;
        let shipped = ShippedPack::current().scripts().into_iter().find(|file| file.path == INVARIANTS)?;
        let path = if pack.is_layered() { format!("{SHIPPED_DIR}{INVARIANTS}") } else { INVARIANTS.to_owned() };
        let is_current = pack.sources().get(path.as_str()).is_some_and(|text| **text == *shipped.text);
        if is_current {
            return None;
        }
        let mut files =
            BTreeMap::from_iter(pack.sources().iter().map(|(path, text)| (path.to_string(), text.to_string())));
        files.insert(path.clone(), shipped.text);
        let options = LoadOptions {
            timeouts: pack.timeouts().map(|(name, seconds)| (name.to_owned(), seconds)).collect(),
            limits: pack.limits().map(|(name, limit)| (name.to_owned(), limit)).collect(),
            known_actions: None,
        };
        rules::load_files(files, &options).ok().filter(|pack| pack.has_invariant_in(&path, &proof.never))
    }

    /// Returns the baseline's verdicts on the invariants with the same name.
    pub(super) fn verdicts_on(&self, proof: &Proof) -> Vec<&Verdict> {
        let all = self.answer().into_iter().flat_map(|answer| &answer.safety.invariants);
        all.filter(|former| former.never == proof.never).map(|former| &former.verdict).collect()
    }
}
