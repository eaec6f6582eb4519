//! NICo's `expected_machines.json`.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use proto::site::{BmcSpec, DpuSpec, HostSpec};
use serde_json::Value;

use super::{
    columns::Field,
    rows::{Entry, MAX_HOSTS, MAX_VALUES, Rows},
};

/// Keys with a text, and what errors about it refer to.
const TEXTS: [(&str, Field); 7] = [
    ("chassis_serial_number", Field::Serial),
    ("bmc_mac_address", Field::Mac),
    ("bmc_ip_address", Field::Address),
    ("bmc_username", Field::User),
    ("bmc_password", Field::Password),
    ("rack_id", Field::Rack),
    ("sku_id", Field::Sku),
];
const DPU_SERIALS: &str = "fallback_dpu_serial_numbers";
const PAUSE: &str = "default_pause_ingestion_and_poweron";
const OTHER_KEYS: [&str; 6] = [DPU_SERIALS, PAUSE, "metadata", "dpu_mode", "host_lifecycle_profile", "id"];

/// Limits for objects and for other values, which take hundreds of times the memory of their shortest text.
const MAX_OBJECTS: usize = 30 * MAX_HOSTS;
const MAX_OTHERS: usize = 200 * MAX_HOSTS;

pub(super) fn rows(text: &str) -> Result<Rows, String> {
    if text.matches('{').count() > MAX_OBJECTS || text.matches([',', '[']).count() > MAX_OTHERS {
        return Err(format!("has more values than a list of {MAX_HOSTS} hosts: split it"));
    }
    // The parser's message is left out, because it may quote the file.
    let file: Value = serde_json::from_str(text)
        .map_err(|error| format!("line {}, column {}: is not valid JSON", error.line(), error.column()))?;
    let machines = file["expected_machines"].as_array().ok_or("`expected_machines` is not a list")?;
    let (mut rows, mut ignored) = (Rows::default(), BTreeSet::new());
    for (place, machine) in machines.iter().enumerate().take(MAX_HOSTS + 1) {
        let row = format!("expected_machines[{place}]");
        let keys = machine.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null());
        let is_known = |key: &str| OTHER_KEYS.contains(&key) || TEXTS.iter().any(|(known, _)| *known == key);
        ignored.extend(keys.map(|(key, _)| key.as_str()).filter(|key| !is_known(key)));
        match spec_of(machine) {
            Ok(spec) => {
                let keys = TEXTS.into_iter().chain([(DPU_SERIALS, Field::DpuSerial), ("metadata.name", Field::Name)]);
                let columns: BTreeMap<_, _> = keys.map(|(key, field)| (field, key.to_owned())).collect();
                rows.entries.push(Entry { spec, row, columns });
            }
            Err(fault) => rows.errors.push(format!("{row}, {fault}")),
        }
    }
    if !ignored.is_empty() {
        rows.warnings.push(format!("ignored: {}", Vec::from_iter(ignored).join(", ")));
    }
    Ok(rows)
}

fn text_of(value: &Value, key: &str) -> Result<String, String> {
    match value {
        Value::Null => Ok(String::new()),
        Value::String(text) => Ok(text.clone()),
        _ => Err(format!("{key}: is not a text in quotes")),
    }
}

fn spec_of(machine: &Value) -> Result<HostSpec, String> {
    let text = |key: &str| text_of(&machine[key], key);
    if machine[PAUSE] == true {
        return Err(format!("{PAUSE}: a listed host is set up once it is found: leave it out until then"));
    }
    let mut dpus = Vec::new();
    match &machine[DPU_SERIALS] {
        Value::Null => {}
        Value::Array(serials) if serials.len() > MAX_VALUES => {
            return Err(format!("{DPU_SERIALS}: lists more DPUs than a host can have"));
        }
        Value::Array(serials) => {
            for serial in serials {
                dpus.push(DpuSpec { serial: text_of(serial, DPU_SERIALS)?, ..DpuSpec::default() });
            }
        }
        _ => return Err(format!("{DPU_SERIALS}: is not a list")),
    }
    let mut labels = HashMap::new();
    for label in machine["metadata"]["labels"].as_array().into_iter().flatten() {
        let value = Some(text_of(&label["value"], "metadata.labels")?).filter(|value| !value.is_empty());
        labels.insert(text_of(&label["key"], "metadata.labels")?, value.unwrap_or_else(|| "true".to_owned()));
    }
    labels.extend(Some(text("sku_id")?).filter(|sku| !sku.is_empty()).map(|sku| ("sku".to_owned(), sku)));
    let mode = text("dpu_mode")?.to_lowercase().replace(['_', '-'], "");
    // NICo's names are free text.
    let name = text_of(&machine["metadata"]["name"], "metadata.name")?.trim().replace([' ', '_', '.'], "-");
    let (serial, mac, url) = (text("chassis_serial_number")?, text("bmc_mac_address")?, text("bmc_ip_address")?);
    if [&serial, &mac, &url].iter().all(|text| text.trim().is_empty()) {
        return Err("chassis_serial_number: is missing, and so are the addresses of the BMC".to_owned());
    }
    Ok(HostSpec {
        name,
        serial,
        bmc: Some(BmcSpec {
            url,
            mac,
            username: text("bmc_username")?.trim().to_owned(),
            password: text("bmc_password")?,
            never_lock: machine["host_lifecycle_profile"]["disable_lockdown"] == true,
            ..BmcSpec::default()
        }),
        dpus,
        without_dpus: ["nodpu", "nicmode"].contains(&mode.as_str()),
        rack: text("rack_id")?,
        labels,
        ..HostSpec::default()
    })
}
