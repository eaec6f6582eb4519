//! A list of events in a file, with the violations that they are expected to show.

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use serde::Deserialize;
use serde_json::Value;

use super::events::Event;
use crate::{
    known_faults::{MAX_SCRIPT_BYTES, Symptom},
    tenants::TENANTS,
    year_files::HOSTS,
};

/// A longer wait would take minutes, since it has every poll.
const MAX_WAIT_SECS: u32 = 24 * 3_600;
/// The fields of events that have numbers of hosts.
const HOST_FIELDS: [&str; 4] = ["host", "hosts", "other", "only_on"];

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Script {
    #[serde(default)]
    pub(super) title: String,
    #[serde(default)]
    pub(super) shows: Vec<Symptom>,
    pub(super) events: Vec<Event>,
}

impl Script {
    pub(super) fn read(file: &Path) -> Result<Self> {
        let script: Self = yaml::read(file, MAX_SCRIPT_BYTES)?;
        ensure!(!script.events.is_empty(), "the script has no events");
        for (index, event) in script.events.iter().enumerate() {
            check(event).with_context(|| format!("events[{index}]"))?;
        }
        Ok(script)
    }
}

fn check(event: &Event) -> Result<()> {
    if let Event::Wait(seconds) = event {
        ensure!(*seconds <= MAX_WAIT_SECS, "a wait lasts at most {MAX_WAIT_SECS} seconds: use `jump`");
    }
    check_names("", &serde_json::to_value(event)?)
}

/// Refuses hosts and tenants that the site does not have. Nothing would happen to them, and the script would pass.
fn check_names(field: &str, value: &Value) -> Result<()> {
    match value {
        Value::Object(fields) => fields.iter().try_for_each(|(field, value)| check_names(field, value))?,
        Value::Array(items) => items.iter().try_for_each(|item| check_names(field, item))?,
        Value::Number(number) if HOST_FIELDS.contains(&field) => {
            ensure!((1..=HOSTS).any(|host| *value == host), "there is no host {number}, only 1 to {HOSTS}");
        }
        Value::String(name) if field == "tenant" => {
            ensure!(TENANTS.contains(&name.as_str()), "there is no tenant `{name}`, only {}", TENANTS.join(", "));
        }
        _ => {}
    }
    Ok(())
}
