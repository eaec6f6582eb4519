//! Findings about one machine as areas of the snapshot, and the check of a fact that an observer reports.

use std::collections::BTreeMap;

use fleet::{Finding, FindingId, HostRecord};
use proto::MachineId;
use rules::{Area, FactType, Supplier, fact_dictionary};
use serde::de::DeserializeOwned;
use serde_json::Value;
use types::Timestamp;

/// Findings about one machine, by area and fact.
pub(super) struct Findings<'a> {
    by_area: BTreeMap<&'a str, Vec<(&'a str, &'a Finding)>>,
}

impl<'a> Findings<'a> {
    /// The findings about a machine. Stale ones are not among them: an action takes them over when it begins.
    pub(super) fn of(record: &'a HostRecord, machine: &MachineId) -> Self {
        Self::by_area(record.findings.get(machine))
    }

    fn by_area(findings: Option<&'a Vec<Finding>>) -> Self {
        let mut by_area: BTreeMap<&str, Vec<_>> = BTreeMap::new();
        for finding in findings.into_iter().flatten() {
            if let Some((area, fact)) = finding.name.split_once('.') {
                by_area.entry(area).or_default().push((fact, finding));
            }
        }
        Self { by_area }
    }

    /// An area with the facts that were found; all others are unknown. A finding that does not fit the area is ignored:
    /// it may be from another release.
    pub(super) fn area<A: Area + Default>(&self) -> A {
        let mut area = A::default();
        for (fact, finding) in self.by_area.get(A::NAME).into_iter().flatten() {
            area.set(fact, &finding.value);
        }
        area
    }

    /// Time of a finding.
    pub(super) fn at(&self, id: impl Into<FindingId>) -> Option<Timestamp> {
        self.one(id.into()).map(|finding| finding.at)
    }

    /// Whether a finding is `true`.
    pub(super) fn is_true(&self, id: impl Into<FindingId>) -> bool {
        self.one(id.into()).is_some_and(|finding| finding.value == Value::Bool(true))
    }

    /// The value of a finding, or the default if there is none of this type.
    pub(super) fn value<T: DeserializeOwned + Default>(&self, id: impl Into<FindingId>) -> T {
        self.one(id.into()).and_then(|finding| serde_json::from_value(finding.value.clone()).ok()).unwrap_or_default()
    }

    fn one(&self, id: FindingId) -> Option<&'a Finding> {
        let (area, fact) = id.name().split_once('.')?;
        self.by_area.get(area)?.iter().find(|(name, _)| *name == fact).map(|(_, finding)| *finding)
    }
}

/// Why a reported fact is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FindingFault {
    /// The dictionary has no such fact.
    #[error("there is no fact `{name}`; `sitectl rules facts` lists them")]
    Unknown {
        /// As reported.
        name: String,
    },
    /// Observers cannot report it: the controller or an agent supplies it.
    #[error("fact `{name}` is supplied by {supplier} and cannot be reported")]
    Own {
        /// As reported.
        name: String,
        /// Who supplies it.
        supplier: Supplier,
    },
    /// The value is of another type.
    #[error("fact `{name}` is {expected}, not `{value}`")]
    Type {
        /// As reported.
        name: String,
        /// What it has to be.
        expected: String,
        /// What was reported.
        value: String,
    },
}

/// The finding of a fact that an observer reports as text, e.g. `bmc.lockdown` `enabled`.
///
/// # Errors
/// If there is no such fact, observers cannot report it, or the text is not a value of its type.
pub(crate) fn finding_of(name: &str, text: &str, at: Timestamp) -> Result<Finding, FindingFault> {
    let fact = fact_dictionary()
        .into_iter()
        .find(|fact| name.split_once('.').is_some_and(|(area, rest)| fact.area == area && fact.name == rest));
    let fact = fact.ok_or_else(|| FindingFault::Unknown { name: types::excerpt(name) })?;
    // Those of the discovery image follow from its events.
    if fact.derived || fact.supplier.is_own() || fact.supplier == Supplier::DiscoveryImage {
        return Err(FindingFault::Own { name: name.to_owned(), supplier: fact.supplier });
    }
    let value = match fact.kind {
        FactType::Bool => text.parse().ok().map(Value::Bool),
        FactType::Int | FactType::Seconds | FactType::Age => text.parse::<i64>().ok().map(Value::from),
        FactType::Text | FactType::Version => Some(Value::from(text)),
        FactType::Word(words) => words.contains(&text).then(|| Value::from(text)),
        FactType::Texts => Some(text.split(',').filter(|part| !part.is_empty()).collect::<Vec<_>>().into()),
    };
    let wrong =
        || FindingFault::Type { name: name.to_owned(), expected: fact.kind.to_string(), value: types::excerpt(text) };
    Ok(Finding { name: name.to_owned(), value: value.ok_or_else(wrong)?, at })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn finding(name: &str, value: Value) -> Finding {
        Finding { name: name.into(), value, at: Timestamp::from_micros(7) }
    }

    #[test]
    fn what_was_not_found_is_unknown_and_misfits_are_left_out() {
        let rows = vec![
            finding("bmc.power", json!("off")),
            finding("bmc.gone_in_this_release", json!(1)),
            finding("bmc.reachable", json!("maybe")),
            finding("instance.nvlink_synced", json!(false)),
        ];
        let found = Findings::by_area(Some(&rows));
        let bmc: rules::Bmc = found.area();
        assert_eq!(
            (bmc.power, bmc.lockdown, bmc.reachable.known()),
            (rules::PowerState::Off.into(), None.into(), None)
        );
        assert_eq!(found.area::<rules::Instance>().nvlink_synced, false.into());
        assert_eq!(found.at(rules::Bmc::power), Some(Timestamp::from_micros(7)));
        assert_eq!(found.at(rules::Bmc::vendor), None);
    }

    #[test]
    fn a_reported_fact_is_typed_by_the_dictionary() {
        let at = Timestamp::from_micros(1);
        for (name, text, value) in [
            ("bmc.lockdown", "enabled", json!("enabled")),
            ("bmc.reachable", "true", json!(true)),
            ("validation.sku_differences", "3", json!(3)),
            ("dpu.secure_boot", "disabled", json!("disabled")),
        ] {
            assert_eq!(finding_of(name, text, at).unwrap(), Finding { name: name.into(), value, at }, "{name}");
        }
        for (name, text, words) in [
            ("bmc.lockdwn", "enabled", "no fact `bmc.lockdwn`"),
            ("lockdown", "enabled", "no fact"),
            ("bmc.lockdown", "ajar", "not `ajar`"),
            ("bmc.reachable", "yes", "is bool"),
            ("instance.present", "true", "supplied by the controller's records"),
            ("state.elapsed", "5", "cannot be reported"),
            ("decommission.bmc_macs_pending", "a,b", "supplied by the controller's records"),
            ("dpu.observed_network_version", "V1-T1", "supplied by the DPU's agent"),
        ] {
            let error = finding_of(name, text, at).unwrap_err().to_string();
            assert!(error.contains(words), "{name}: {error}");
        }
    }
}
