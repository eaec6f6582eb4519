//! Facts that are results of actions, as operators see them.

use fleet::{ActionResult, FindingId, HostRecord};
use proto::{MachineId, site};
use serde_json::Value;

/// The known results about a host and its DPUs.
pub(super) fn results_to_proto(record: &HostRecord) -> Vec<site::ActionResult> {
    let is_listed =
        |result: &ActionResult| !value_text(&result.value).is_empty() && !FindingId::is_request(&result.name);
    let dpus = record.dpus.iter().map(|dpu| (&dpu.id, &dpu.name));
    let of_machine = |(id, name): (&MachineId, &String)| {
        let machine = name.clone();
        record.results(id).into_iter().filter(is_listed).map(move |result| site::ActionResult {
            machine: machine.clone(),
            name: result.name,
            value: value_text(&result.value),
            learned_at: result.at.to_string(),
            belongs_to: result.origin.to_string(),
        })
    };
    std::iter::once((&record.host.id, &record.host.name)).chain(dpus).flat_map(of_machine).collect()
}

/// A finding's value for people.
pub(super) fn value_text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(parts) => parts.iter().map(value_text).collect::<Vec<_>>().join(", "),
        other => other.to_string(),
    }
}
