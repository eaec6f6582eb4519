//! Which corrections the site file undoes at the next start. Pure.

use std::{collections::HashMap, slice};

use fleet::{HostRecord, NewHost};
use proto::site::{FieldChange, HostSpec};
use rules::StatePath;

use super::{
    completion::{complete_from, description_of},
    corrections::{Corrected, Correction, applied, differences, in_words},
    expected::normalised,
};
use crate::site_file::{check_entries, is_expected};

const NOT_MATCHED: &str = "the site file's entry with this name no longer matches it, so the next start is refused: \
                           make the same change there";

const OTHER_DPU: &str =
    "the site file has another DPU in its place, so the next start is refused: make the same change there";

/// A warning for each correction that the entries of the site file do not leave as it is, by the name of its host.
pub(crate) fn undone_by(file: &[HostSpec], corrections: &[Correction]) -> HashMap<String, String> {
    let records = corrections.iter().filter_map(|correction| match &correction.result {
        Corrected::Host(record) => Some(&**record),
        Corrected::Expected(_) => None,
    });
    let records: Vec<&HostRecord> = records.collect();
    let by_key: HashMap<String, &Correction> =
        corrections.iter().flat_map(|one| keys_of(one).into_iter().map(move |key| (key, one))).collect();
    let mut warnings = HashMap::new();
    for spec in complete_from(file, &records) {
        let id = spec.machine_id.as_ref().map(|id| id.id.as_str()).unwrap_or_default();
        if !is_expected(&spec) && !by_key.contains_key(id) {
            continue;
        }
        let checked = check_entries(slice::from_ref(&spec), &StatePath::default());
        let Some(entry) = checked.ok().and_then(|mut entries| entries.pop()) else { continue };
        let keys = [id.to_owned(), entry.name.clone(), format!("serial {}", entry.bmc.serial)];
        let Some(correction) = keys.iter().find_map(|key| by_key.get(key)) else { continue };
        let warning = match &correction.result {
            Corrected::Host(_) if is_expected(&spec) => Some(NOT_MATCHED.to_owned()),
            Corrected::Host(record) if has_other_dpu(&entry, record) => Some(OTHER_DPU.to_owned()),
            Corrected::Host(record) => {
                undone(correction, differences(&description_of(record), &description_of(&applied(record, &entry))))
            }
            Corrected::Expected(listed) => undone(correction, differences(listed, &normalised(&spec, &entry))),
        };
        warnings.extend(warning.map(|warning| (correction.name.clone(), warning)));
    }
    warnings
}

fn has_other_dpu(entry: &NewHost, record: &HostRecord) -> bool {
    let mut unknown = (0..).zip(&entry.dpus).filter(|(_, dpu)| record.dpu(&dpu.id).is_none());
    unknown.any(|(position, dpu)| record.dpu_in_place(position, &dpu.name).is_some())
}

/// What an entry of the site file can name a host by.
fn keys_of(correction: &Correction) -> Vec<String> {
    let other = match &correction.result {
        Corrected::Host(record) => Some(record.host.id.to_string()),
        Corrected::Expected(spec) => (!spec.serial.is_empty()).then(|| format!("serial {}", spec.serial)),
    };
    other.into_iter().chain([correction.name.clone()]).collect()
}

fn undone(correction: &Correction, mut at_start: Vec<FieldChange>) -> Option<String> {
    at_start.retain(|change| correction.changes.iter().any(|own| own.field == change.field));
    (!at_start.is_empty()).then(|| {
        format!("the site file will undo this at the next start ({}): make the same change there", in_words(&at_start))
    })
}
