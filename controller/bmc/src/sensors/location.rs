//! What tells a technician which part to pull: the label of its place, and its serial number. Pure.

use serde_json::Value;

use crate::identity::serial;

/// BMCs have the label in one of these properties. The first one is the standard's, and the last ones are older.
const LABELS: [&str; 4] =
    ["/PhysicalLocation/PartLocation/ServiceLabel", "/Location/PartLocation/ServiceLabel", "/DeviceLocator", "/Socket"];
const MAX_LABEL_LENGTH: usize = 80;

/// Returns a text such as `at Box 2:Bay 1, serial S6C1`, or an empty one. A label that repeats `name` is left out.
pub(super) fn of(name: &str, body: &Value) -> String {
    let mut labels = LABELS.iter().filter_map(|pointer| body.pointer(pointer)?.as_str()).map(str::trim);
    let label = labels.find(|label| !label.is_empty()).filter(|label| *label != name);
    let board = [&body["PhysicalLocation"], &body["Location"]].map(|place| place["PartLocationContext"].as_str());
    let place: Vec<&str> = board.into_iter().flatten().take(1).chain(label).filter(|text| !text.is_empty()).collect();

    let mut words = Vec::new();
    if !place.is_empty() {
        words.push(format!("at {}", types::first_chars(&types::one_line(&place.join("/")), MAX_LABEL_LENGTH)));
    }
    words.extend(serial(&body["SerialNumber"]).map(|serial| format!("serial {serial}")));
    words.join(", ")
}
