//! What descriptions change of hosts and expected hosts that the site has, field by field.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fmt,
};

use fleet::{Dpu, HostRecord, NewHost};
use proto::site::{BmcSpec, FieldChange, HostSpec};
use store::{ExpectedHost, Store, StoreError};

use super::completion::description_of;

/// What stands for a password.
const MASK: &str = "********";

/// The fields of one host or expected host that get other values. It shows as its name and those, without passwords.
#[non_exhaustive]
pub struct Correction {
    pub(crate) name: String,
    pub(crate) changes: Vec<FieldChange>,
    pub(super) result: Corrected,
}

/// What the site has after a correction.
pub(super) enum Corrected {
    Host(Box<HostRecord>),
    Expected(Box<HostSpec>),
}

impl fmt::Display for Correction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.name, in_words(&self.changes))
    }
}

pub(super) fn in_words(changes: &[FieldChange]) -> String {
    let or_none = |value: &str| if value.is_empty() { "none".to_owned() } else { value.to_owned() };
    let one =
        |change: &FieldChange| format!("{}: {} → {}", change.field, or_none(&change.before), or_none(&change.after));
    changes.iter().map(one).collect::<Vec<_>>().join(", ")
}

/// What adding these hosts and expected hosts would change of those that the site has.
///
/// # Errors
/// If the database fails.
pub async fn corrections(
    store: &Store,
    hosts: &[NewHost],
    expected: &[HostSpec],
) -> Result<Vec<Correction>, StoreError> {
    let site = store.cached().await?;
    let mut tx = store.read().await?;
    let mut all = Vec::new();
    for new in hosts {
        let Some(before) = site.host(&new.id).filter(|_| !tx.is_described(new, &site)) else { continue };
        let after = applied(&before, &tx.up_to_date(new));
        let changes = differences(&description_of(&before), &description_of(&after));
        all.push(Correction { name: new.name.clone(), changes, result: Corrected::Host(Box::new(after)) });
    }
    if !expected.is_empty() {
        all.extend(of_expected(&tx.expected_hosts().await?, expected));
    }
    Ok(all)
}

fn of_expected(stored: &[ExpectedHost], specs: &[HostSpec]) -> Vec<Correction> {
    let stored = || stored.iter().map(|host| &host.spec);
    let by_name: HashMap<&str, &HostSpec> = stored().map(|spec| (spec.name.as_str(), spec)).collect();
    let by_serial: HashMap<&str, &HostSpec> =
        stored().filter(|spec| !spec.serial.is_empty()).map(|spec| (spec.serial.as_str(), spec)).collect();
    let correction = |after: &HostSpec| {
        let before = by_name.get(after.name.as_str()).or_else(|| by_serial.get(after.serial.as_str()))?;
        let changes = Some(differences(before, after)).filter(|changes| !changes.is_empty())?;
        Some(Correction { name: after.name.clone(), changes, result: Corrected::Expected(Box::new(after.clone())) })
    };
    specs.iter().filter_map(correction).collect()
}

/// A record with a description in place of its own. DPUs that the description leaves out stay.
pub(super) fn applied(record: &HostRecord, new: &NewHost) -> HostRecord {
    let (mut record, new) = (record.clone(), new.clone());
    let host = &mut record.host;
    (host.name, host.mac, host.oob_macs, host.bmc) = (new.name, new.mac, new.oob_macs, new.bmc);
    (host.instance_type, host.rack, host.labels) = (new.instance_type, new.rack, new.labels);
    for (position, dpu) in (0..).zip(new.dpus) {
        let host_interface_id = record.dpu(&dpu.id).map(|known| known.host_interface_id.clone()).unwrap_or_default();
        record.dpus.retain(|known| known.id != dpu.id);
        let (id, name, bmc, oob_mac) = (dpu.id, dpu.name, dpu.bmc, dpu.oob_mac);
        record.dpus.push(Dpu { id, host: new.id.clone(), position, name, bmc, oob_mac, host_interface_id });
    }
    record
}

/// The fields that differ, by their keys in the site file.
pub(super) fn differences(before: &HostSpec, after: &HostSpec) -> Vec<FieldChange> {
    let [before, after] = [before, after].map(fields);
    let is_password = |field: &str| field.ends_with("bmc.password");
    // In a row whose cells are swapped, a password stands in another field.
    let passwords: Vec<&String> =
        before.iter().chain(&after).filter(|(field, _)| is_password(field)).map(|(_, value)| value).collect();
    let shown = |value: Option<&String>| match value {
        Some(value) if passwords.iter().any(|password| password.eq_ignore_ascii_case(value)) => MASK.to_owned(),
        value => value.cloned().unwrap_or_default(),
    };
    let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let changed = names.into_iter().filter(|field| before.get(*field) != after.get(*field));
    changed
        .map(|field| FieldChange {
            field: field.clone(),
            before: shown(before.get(field)),
            after: shown(after.get(field)),
        })
        .collect()
}

/// The fields that have a value.
fn fields(spec: &HostSpec) -> BTreeMap<String, String> {
    let mut all = BTreeMap::new();
    let mut put = |prefix: &str, values: &[(&str, &str)]| {
        let given = values.iter().filter(|(_, value)| !value.is_empty());
        all.extend(given.map(|(key, value)| (format!("{prefix}{key}"), (*value).to_owned())));
    };
    let oob_macs = spec.oob_macs.as_ref().map(|oob| format!("[{}]", oob.macs.join(", "))).unwrap_or_default();
    put("", &[("name", &spec.name), ("serial", &spec.serial), ("mac", &spec.mac), ("oob_macs", &oob_macs)]);
    put("", &[("rack", &spec.rack), ("instance_type", &spec.instance_type), ("initial_state", &spec.initial_state)]);
    put("", &[("dpus", if spec.without_dpus { "[]" } else { "" })]);
    put("bmc.", &of_bmc(spec.bmc.as_ref()));
    put("dpu_bmc.", &of_bmc(spec.dpu_bmc.as_ref()));
    for (key, value) in &spec.labels {
        put("labels.", &[(key, value)]);
    }
    for (place, dpu) in spec.dpus.iter().enumerate() {
        let (at, id) = (format!("dpus[{place}]."), dpu.machine_id.as_ref().map_or("", |id| id.id.as_str()));
        put(&at, &[("name", &dpu.name), ("machine_id", id), ("serial", &dpu.serial), ("oob_mac", &dpu.oob_mac)]);
        put(&format!("{at}bmc."), &of_bmc(dpu.bmc.as_ref()));
    }
    all
}

fn of_bmc(bmc: Option<&BmcSpec>) -> Vec<(&'static str, &str)> {
    let Some(bmc) = bmc else { return Vec::new() };
    vec![
        ("url", bmc.url.as_str()),
        ("username", bmc.username.as_str()),
        ("password", bmc.password.as_str()),
        ("mac", bmc.mac.as_str()),
        ("system_id", bmc.system_id.as_str()),
        ("vendor", bmc.vendor.as_str()),
        ("never_lock", if bmc.never_lock { "true" } else { "" }),
    ]
}
