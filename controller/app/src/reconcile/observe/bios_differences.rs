//! The BIOS settings that have wrong values, as a finding and as sentences.
//!
//! The finding has all of them as data. The first few are also sentences in the machine's `BMC_FAULT`, because a waiting
//! host's reason shows that text. Whoever lists the settings themselves takes those sentences out again.

use bmc::Difference;
use fleet::{Finding, FindingId};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The text of a machine's faults names at most this many settings.
const MAX_SENTENCES: usize = 3;

/// The stored form of a [`Difference`].
#[derive(Serialize, Deserialize)]
#[serde(remote = "Difference")]
struct StoredFields {
    attribute: String,
    is: String,
    should_be: String,
}

#[derive(Serialize, Deserialize)]
struct Stored(#[serde(with = "StoredFields")] Difference);

/// Returns the finding for these differences. Its value is null if the settings could not be read.
pub(super) fn finding(differences: Option<&[Difference]>) -> (FindingId, Value) {
    let stored = differences.map(|all| all.iter().cloned().map(Stored).collect::<Vec<_>>());
    (FindingId::BIOS_DIFFERENCES, json!(stored))
}

/// Returns the sentences that these differences add to a machine's faults.
pub(super) fn sentences(differences: &[Difference]) -> impl Iterator<Item = String> {
    differences.iter().take(MAX_SENTENCES).map(|difference| format!("BIOS setting {difference}"))
}

/// Returns a machine's `faults` without the sentences for the differences among its `findings`.
pub(super) fn without_sentences(faults: &str, findings: &[Finding]) -> String {
    let finding = findings.iter().find(|finding| finding.is(FindingId::BIOS_DIFFERENCES));
    let stored = finding.and_then(|finding| Vec::<Stored>::deserialize(&finding.value).ok()).unwrap_or_default();
    let differences: Vec<Difference> = stored.into_iter().map(|stored| stored.0).collect();
    // With a separator at both ends, the first and the last fault are found like any other.
    let mut rest = format!("; {faults}; ");
    for sentence in sentences(&differences) {
        rest = rest.replacen(&format!("; {sentence}; "), "; ", 1);
    }
    rest.trim_start_matches("; ").trim_end_matches("; ").to_owned()
}

#[cfg(test)]
mod tests {
    use types::Timestamp;

    use super::*;

    #[test]
    fn only_the_sentences_of_stored_differences_are_taken_out() {
        let differences = [Difference { attribute: "Order".into(), is: "Disk; Pxe".into(), should_be: "Pxe".into() }];
        let (id, value) = finding(Some(&differences));
        assert_eq!(value, json!([{ "attribute": "Order", "is": "Disk; Pxe", "should_be": "Pxe" }]));
        let findings = [Finding::new(id, value, Timestamp::default())];
        let own = sentences(&differences).next().unwrap();
        let of_bmc = "it answered 400; BIOS setting Order is read-only";
        for (faults, rest) in
            [(own.clone(), ""), (format!("{own}; {of_bmc}"), of_bmc), (format!("a; {own}; b"), "a; b")]
        {
            assert_eq!(without_sentences(&faults, &findings), rest);
        }
        assert_eq!(without_sentences(of_bmc, &[]), of_bmc);
    }
}
