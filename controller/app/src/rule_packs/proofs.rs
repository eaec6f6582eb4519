//! Which of the prover's verdicts refuse a pack, which are warnings, and their words. The daemon, `sitectl rules` and the
//! language server all ask here.

use rules::{Comparison, Diagnostic, HarmProof, LoadError, Place, Proof, RuleSet, Verdict, Violation};

use super::{
    baseline::{Baseline, Inheritance},
    recent_proofs::{ask_prover, impact},
    shipped::ShippedPack,
};

/// Marks the warning about an invariant that the baseline proves and the pack leaves undecided. The API has warnings
/// only as texts, so clients know it by these words.
pub const NO_LONGER_PROVED: &str = "NO LONGER PROVED";

const UNDECIDED_HINT: &str = "docs/reference/details-rules.md says what a proof can decide";

/// The verdicts on a pack's invariants and on the interlocks' conditions.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Proofs {
    /// Those of its own invariants.
    pub own: Vec<Proof>,
    /// Those of the interlocks' conditions.
    pub harms: Vec<HarmProof>,
    /// Violations that the baseline does not have.
    faults: Vec<Diagnostic>,
    /// What the baseline proves, and is undecided now.
    lost: Vec<Diagnostic>,
    /// Inherited violations, and all else that is undecided.
    tolerated: Vec<Diagnostic>,
    /// Warnings that are not about an invariant or an interlock.
    remarks: Vec<Diagnostic>,
}

impl Proofs {
    /// Decides them, compared with the shipped pack that the rules stem from.
    #[must_use]
    pub fn of(rules: &RuleSet) -> Self {
        Self::against(rules, Baseline::Origin, &[])
    }

    /// Decides them for a site with these `exempt_rules`.
    #[must_use]
    pub fn against(rules: &RuleSet, baseline: Baseline<'_>, exempt_rules: &[String]) -> Self {
        let answer = ask_prover(rules, exempt_rules);
        let inheritance = Inheritance::new(rules, baseline, exempt_rules);
        let mut proofs = Self {
            own: answer.safety.invariants.clone(),
            harms: answer.safety.harms.clone(),
            remarks: [rules.failing_guards(), answer.circles.clone(), rules.missing_purposes()].concat(),
            ..Self::default()
        };
        proofs.remarks.extend_from_slice(rules.doubtful_steps());
        // Releases whose packs do not state them have accepted such lines.
        let findings = if rules.based_on().is_some() { &mut proofs.faults } else { &mut proofs.remarks };
        findings.extend_from_slice(&answer.idle_lines);
        for proof in &answer.safety.harms {
            proofs.add_harm(rules, proof, &inheritance);
        }
        for proof in &answer.safety.invariants {
            proofs.add_invariant(rules, proof, &inheritance);
        }
        proofs
    }

    /// Is like [`Self::against`], but has no verdicts for the shipped pack, which this release's tests have proved.
    #[must_use]
    pub fn unless_shipped(rules: &RuleSet, baseline: Baseline<'_>, exempt_rules: &[String]) -> Self {
        if ShippedPack::current().is_source_of(rules) {
            return Self::default();
        }
        Self::against(rules, baseline, exempt_rules)
    }

    /// Makes a fault of all that is not proved.
    #[must_use]
    pub fn strictly(mut self) -> Self {
        self.faults.append(&mut self.lost);
        self.faults.append(&mut self.tolerated);
        self
    }

    /// Returns the new violations as errors of the pack, each at the edited line that leads to it.
    ///
    /// # Errors
    /// If there are any.
    pub fn check(&self, rules: &RuleSet) -> Result<(), LoadError> {
        if self.faults.is_empty() {
            return Ok(());
        }
        Err(LoadError { diagnostics: self.faults.clone(), sources: rules.sources().clone() })
    }

    /// Returns the warnings about what is not proved, beginning with what the baseline proves.
    #[must_use]
    pub fn unproved(&self) -> Vec<Diagnostic> {
        self.lost.iter().chain(&self.tolerated).cloned().collect()
    }

    /// Returns all that does not refuse the pack: what is [unproved](Self::unproved), guards that must fail, circles,
    /// doubtful steps, and purposes that nothing in the pack has.
    #[must_use]
    pub fn warnings(&self) -> Vec<Diagnostic> {
        [self.unproved(), self.remarks.clone()].concat()
    }

    fn add_harm(&mut self, rules: &RuleSet, proof: &HarmProof, inheritance: &Inheritance<'_>) {
        let harm = proof.harm;
        let against = format!("and an interlock would hold it: \"{}\" ({}) is violated", harm.never(), harm.name());
        if let Some(site) = inheritance.new_sites(proof).first() {
            let words = Words { rules, violation: &site.violation, against, advice: harm.hint(), invariant: None };
            self.faults.push(words.fault(inheritance));
        } else if let Some(site) = proof.sites.first() {
            let words = Words { rules, violation: &site.violation, against, advice: harm.hint(), invariant: None };
            self.tolerated.push(words.warning("interlock", inheritance));
        } else if let Some(why) = proof.doubts.first() {
            let message = format!("the interlocks' condition \"{}\" is undecided: {why}", harm.never());
            let whole_pack = Place { file: "".into(), line: 0, column: 0 };
            self.add_undecided(whole_pack, message, inheritance.excludes(harm));
        }
    }

    fn add_invariant(&mut self, rules: &RuleSet, proof: &Proof, inheritance: &Inheritance<'_>) {
        match &proof.verdict {
            Verdict::Violated(violation) => {
                let against = format!("against never(\"{}\") at {}, which is violated", proof.never, proof.at);
                let advice = "correct the rule, or the invariant";
                let words = Words { rules, violation, against, advice, invariant: Some(&proof.at) };
                match &inheritance.new_violation(proof, violation) {
                    Some(violation) => self.faults.push(Words { violation, ..words }.fault(inheritance)),
                    None => self.tolerated.push(words.warning("violated-before", inheritance)),
                }
            }
            Verdict::Undecided { why } => {
                let message = format!("never(\"{}\") is undecided: {why}", proof.never);
                let was_proved = inheritance.verdicts_on(proof).contains(&&Verdict::Proved);
                self.add_undecided(proof.at.clone(), message, was_proved);
            }
            _ => {}
        }
    }

    fn add_undecided(&mut self, place: Place, message: String, was_proved: bool) {
        let mut warning = Diagnostic { place, check: "undecided", message, hint: UNDECIDED_HINT.to_owned() };
        if was_proved {
            warning.message = format!("{NO_LONGER_PROVED}: {}", warning.message);
            self.lost.push(warning);
        } else {
            self.tolerated.push(warning);
        }
    }
}

/// What there is to say of a violation.
struct Words<'a> {
    rules: &'a RuleSet,
    violation: &'a Violation,
    /// Names what is violated, as the end of a sentence.
    against: String,
    advice: &'a str,
    /// The place of the invariant, unless the violation is of an interlock's condition.
    invariant: Option<&'a Place>,
}

impl Words<'_> {
    fn fault(&self, inheritance: &Inheritance<'_>) -> Diagnostic {
        let unedited = inheritance.pack().unwrap_or(self.rules);
        let compared = self.violation.compared_with(unedited);
        let hint = format!(
            "{}\nthe way there:\n{}\nsuch a host, as a test of what the rules do now:\n{}",
            self.advice,
            compared.way_in_words(self.rules, unedited),
            compared.test
        );
        self.at_edited_line(&compared, unedited, "violated", hint)
    }

    /// The baseline has the violation too, so only the shipped pack can tell which line is the site's own.
    fn warning(&self, check: &'static str, inheritance: &Inheritance<'_>) -> Diagnostic {
        let unedited = inheritance.origin().unwrap_or(self.rules);
        let hint = format!("it is not new, so the pack is not refused; {}", self.advice);
        self.at_edited_line(&self.violation.compared_with(unedited), unedited, check, hint)
    }

    /// Returns the diagnostic for a violation that has been [compared with](Violation::compared_with) `unedited`.
    fn at_edited_line(
        &self,
        violation: &Violation,
        unedited: &RuleSet,
        check: &'static str,
        hint: String,
    ) -> Diagnostic {
        let Violation { what, by, .. } = violation;
        if let Some(invariant) = self.invariant
            && unedited.hash() != self.rules.hash()
            && !violation.needs_edit(self.rules, unedited)
        {
            let message = format!("without any edit, {by} can {what}, {}", self.against);
            return Diagnostic { place: invariant.clone(), check, message, hint };
        }
        let place = violation.edited_place(self.rules, unedited);
        let deed = if place == *by { format!("this can {what}") } else { format!("this lets {by} {what}") };
        Diagnostic { place, check, message: format!("{deed}, {}", self.against), hint }
    }
}

/// What an edit changes for any host.
#[must_use]
pub fn compare_packs(old: &RuleSet, new: &RuleSet) -> Comparison {
    rules::compare(old, new, impact)
}
