//! Writes the entry of a file of models for a machine that lacks parts of its lockdown. Pure.

use serde_json::Value;

use super::{
    built_in,
    tables::{Part, Place},
};
use crate::Class;

/// Returns a file that keeps the other parts. `model` is the `Model` of the machine's system, and can be empty.
pub(crate) fn entry_without(class: Class, model: &str, missing: &[Part<'_>]) -> String {
    let is_of_vendor = |part: &Part<'_>| built_in::lockdown(class).iter().any(|known| known.is(part));
    let mut lines = Vec::new();
    if class == Class::Ami && missing.iter().all(|part| part.place == Place::Bios && is_of_vendor(part)) {
        lines.push("# For all models with AMI's firmware, write this instead: use: [plain-ami]".to_owned());
    }
    lines.push("models:".to_owned());
    lines.push(format!("  - name: {}", quoted(format!("{} {model}", class.name()).trim())));
    lines.push(format!("    vendor: {}", class.name()));
    if !model.is_empty() {
        lines.push(format!("    if_system: {{ Model: {} }}", quoted(model)));
    }
    lines.push("    lockdown:".to_owned());
    for part in missing {
        // Only a vendor's part can be removed.
        let change = if is_of_vendor(part) {
            "remove: true".to_owned()
        } else {
            format!("locked: {}, unlocked: {}, optional: true", quoted(part.locked), quoted(part.unlocked))
        };
        lines.push(format!("      - {{ {}, name: {}, {change} }}", fields_of(part.place), quoted(part.short_name())));
    }
    lines.join("\n")
}

/// YAML reads a text of JSON as that text.
fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

fn fields_of(place: Place<'_>) -> String {
    match place {
        Place::Bios => "at: bios".to_owned(),
        Place::DellAttributes => "at: idrac".to_owned(),
        Place::Manager => "at: manager".to_owned(),
        Place::System => "at: system".to_owned(),
        Place::OfManager(resource) => format!("at: manager_resource, resource: {}", quoted(resource)),
        Place::HostInterfaces => "at: host_interfaces".to_owned(),
        Place::Ethernet(id) => format!("at: ethernet_interface, resource: {}", quoted(id)),
        Place::ConfigBmc => "at: config_bmc".to_owned(),
    }
}
