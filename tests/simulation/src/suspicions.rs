//! Gives the product time to notice. A contradiction between its word and the world is a suspicion at first, and becomes
//! a violation once it has lasted through its grace. Only rounds of the judge count as time, so a jump of the clock
//! convicts nobody.

use std::{collections::BTreeMap, time::Duration};

use crate::violation::Check;

#[derive(Debug, Default)]
struct Suspicion {
    lasted: Duration,
    /// The judge has raised it again in this round.
    is_renewed: bool,
    is_violation: bool,
}

/// The contradictions that last, by their check and subject.
#[derive(Debug, Default)]
pub(crate) struct Suspicions(BTreeMap<(Check, String), Suspicion>);

impl Suspicions {
    /// Notes a contradiction of this round. Returns true once, when it becomes a violation.
    pub(crate) fn raise(&mut self, check: Check, subject: &str, grace: Duration) -> bool {
        let suspicion = self.0.entry((check, subject.to_owned())).or_default();
        suspicion.is_renewed = true;
        if suspicion.is_violation || suspicion.lasted < grace {
            return false;
        }
        suspicion.is_violation = true;
        true
    }

    /// Forgets the contradictions that were not raised again. The others have lasted for one more round.
    pub(crate) fn end_round(&mut self, length: Duration) {
        self.0.retain(|_, suspicion| suspicion.is_renewed);
        for suspicion in self.0.values_mut() {
            suspicion.is_renewed = false;
            suspicion.lasted += length;
        }
    }

    /// Names a contradiction that is still within its grace.
    pub(crate) fn undecided(&self) -> Option<String> {
        let ((check, subject), _) = self.0.iter().find(|(_, suspicion)| !suspicion.is_violation)?;
        Some(format!("`{check}` of {subject}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROUND: Duration = Duration::from_secs(30);

    /// Returns the rounds in which a violation is reported, with a grace of two rounds.
    fn violations(contradictions: &str) -> Vec<usize> {
        let mut suspicions = Suspicions::default();
        let mut rounds = Vec::new();
        for (round, sign) in contradictions.chars().enumerate() {
            if sign == 'x' && suspicions.raise(Check::Offer, "host-1", ROUND * 2) {
                rounds.push(round);
            }
            suspicions.end_round(ROUND);
        }
        rounds
    }

    #[test]
    fn a_contradiction_is_reported_once_each_time_that_it_outlasts_its_grace() {
        assert_eq!(violations("xx.xx.xx"), [0; 0]);
        assert_eq!(violations("xxxxxx"), [2]);
        assert_eq!(violations("xxx.xxx"), [2, 6]);
    }
}
