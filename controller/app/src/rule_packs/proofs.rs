//! What a pack can do to any host, with this controller's classes of actions, and in words. For the daemon and
//! `sitectl rules`.

use std::sync::LazyLock;

use rules::{Comparison, Consequence, Diagnostic, Impact, LoadError, Proof, RuleSet, Sameness, Verdict, Violation};

use super::{files::load_pack_files, shipped::ShippedPack};
use crate::act;

/// The file of the shipped pack whose invariants are the interlocks'.
const INTERLOCKS: &str = "never_to_tenants.rhai";
/// States that one consequence names, and consequences that are told.
const NAMED: usize = 3;
const TOLD: usize = 20;

static SHIPPED: LazyLock<Option<RuleSet>> = LazyLock::new(|| load_pack_files(ShippedPack::current().files()).ok());

fn impact(action: &str) -> Impact {
    act::spec(action).map_or(Impact::Harmless, |spec| spec.impact)
}

/// The verdicts on a pack's invariants, or for a pack without any, on the interlocks'.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Proofs {
    /// Those of its own invariants.
    pub own: Vec<Proof>,
    of_interlocks: Vec<Proof>,
    missing_purposes: Vec<Diagnostic>,
}

impl Proofs {
    /// Decides them.
    #[must_use]
    pub fn of(rules: &RuleSet) -> Self {
        let missing_purposes = rules.missing_purposes();
        if rules.declares_invariants() {
            return Self { own: rules.prove(impact), of_interlocks: Vec::new(), missing_purposes };
        }
        let of_interlocks = SHIPPED.as_ref().map(|shipped| rules.prove_those_of(shipped, INTERLOCKS, impact));
        Self { own: Vec::new(), of_interlocks: of_interlocks.unwrap_or_default(), missing_purposes }
    }

    /// The same, unless it is the shipped pack, which this release's tests have proved.
    pub(super) fn unless_shipped(rules: &RuleSet) -> Self {
        let shipped = ShippedPack::current().files();
        let scripts = shipped
            .iter()
            .filter(|file| file.path.ends_with(".rhai"))
            .map(|file| (file.path.as_str(), file.text.as_str()));
        if scripts.eq(rules.sources().iter().map(|(path, text)| (&**path, &**text))) {
            Self::default()
        } else {
            Self::of(rules)
        }
    }

    /// The violated invariants as errors of the pack, each at the line that violates it.
    ///
    /// # Errors
    /// If there are any.
    pub fn check(&self, rules: &RuleSet) -> Result<(), LoadError> {
        let fault = |(proof, found): (&Proof, &Violation)| Diagnostic {
            place: found.by.clone(),
            check: "violated",
            message: format!("this can {}, against never(\"{}\") at {}", found.what, proof.never, proof.at),
            hint: format!(
                "the way there: {}\nsuch a host, as a test of what the rules do now:\n{}",
                found.way.join(" → "),
                found.test
            ),
        };
        let diagnostics: Vec<_> = violated(&self.own).map(fault).collect();
        if diagnostics.is_empty() { Ok(()) } else { Err(LoadError { diagnostics, sources: rules.sources().clone() }) }
    }

    /// What does not refuse the pack: invariants that are undecided, what the interlocks would hold, and purposes that
    /// nothing in the pack has.
    #[must_use]
    pub fn warnings(&self) -> Vec<Diagnostic> {
        let undecided = self.own.iter().filter_map(|proof| {
            let Verdict::Undecided { why } = &proof.verdict else { return None };
            let message = format!("never(\"{}\") is undecided: {why}", proof.never);
            let hint = "check its conditions; compare facts with constants, and leave arithmetic out".to_owned();
            Some(Diagnostic { place: proof.at.clone(), check: "undecided", message, hint })
        });
        let held = violated(&self.of_interlocks).map(|(proof, found)| Diagnostic {
            place: found.by.clone(),
            check: "interlock",
            message: format!("this can {}, and an interlock would hold it: \"{}\"", found.what, proof.never),
            hint: format!("the way there: {}", found.way.join(" → ")),
        });
        undecided.chain(held).chain(self.missing_purposes.iter().cloned()).collect()
    }
}

fn violated(proofs: &[Proof]) -> impl Iterator<Item = (&Proof, &Violation)> {
    proofs
        .iter()
        .filter_map(|proof| if let Verdict::Violated(found) = &proof.verdict { Some((proof, found)) } else { None })
}

/// What an edit changes for any host.
#[must_use]
pub fn compare_packs(old: &RuleSet, new: &RuleSet) -> Comparison {
    rules::compare(old, new, impact)
}

/// A comparison in paragraphs, after the invariants that the edit removes or changes. Only the gravest has its example.
#[must_use]
pub fn consequences_in_words(old: &RuleSet, new: &RuleSet, comparison: &Comparison) -> Vec<String> {
    let weakened = rules::diff(old, new)
        .into_iter()
        .filter(|change| change.what.starts_with("invariant ") && change.kind != rules::ChangeKind::Added);
    let mut lines: Vec<_> = weakened.map(|change| change.to_string()).collect();
    lines.extend(comparison.consequences.iter().take(TOLD).enumerate().map(|(place, one)| in_words(one, place == 0)));
    lines.extend(
        comparison.consequences.len().checked_sub(TOLD).filter(|more| *more > 0).map(|more| format!("and {more} more")),
    );
    match comparison.verdict {
        Sameness::Equivalent => lines.push("equivalent: every host is treated as before".to_owned()),
        Sameness::Undecided => {
            lines.push("undecided: no host was found that is treated otherwise, but there may be one".to_owned())
        }
        _ => {}
    }
    lines
}

fn in_words(one: &Consequence, with_example: bool) -> String {
    let more = one.states.len().saturating_sub(NAMED);
    let mut states: Vec<_> = one.states.iter().take(NAMED).cloned().collect();
    states.extend((more > 0).then(|| format!("{more} more")));
    let doubt = (!one.confirmed).then(|| "perhaps ".to_owned());
    let place = (!states.is_empty()).then(|| format!(": {}", states.join(", ")));
    let tenants = one.tenants.then(|| "; tenants' hosts are among them".to_owned());
    let test = one.test.as_ref().filter(|_| with_example).map(|test| format!("\n    {}", test.replace('\n', "\n    ")));
    doubt.into_iter().chain([one.what.clone()]).chain(place).chain(tenants).chain(test).collect()
}
