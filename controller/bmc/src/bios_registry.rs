//! What a BIOS declares about its attributes: which are read-only, and which values they allow.

use std::collections::HashMap;

use serde_json::Value;

use crate::{
    BmcError,
    machine::Machine,
    transport::{Resource, id_of},
};

/// Declarations by the attribute's name.
#[derive(Debug, Default)]
pub(crate) struct Registry(HashMap<String, Declaration>);

#[derive(Debug, Default)]
struct Declaration {
    read_only: bool,
    /// A registry lists it, with no rule by which other attributes make it read-only or writable.
    independent: bool,
    values: Vec<String>,
}

impl Registry {
    /// From an attribute registry, and from the annotations among a BIOS's `attributes`.
    pub(crate) fn new(registry: &Value, attributes: &Value) -> Self {
        let entries = &registry["RegistryEntries"];
        let mut declared: HashMap<String, Declaration> = HashMap::new();
        for entry in items(&entries["Attributes"]) {
            let Some(name) = entry["AttributeName"].as_str() else { continue };
            // Some BIOSes use the display names as values.
            let values = items(&entry["Value"]).flat_map(|value| [&value["ValueName"], &value["ValueDisplayName"]]);
            // A BlueField calls `HostPrivilegeLevel` immutable but not read-only, and lets it be changed.
            let read_only = entry["ReadOnly"].as_bool().unwrap_or(entry["Immutable"] == true);
            declared.insert(name.to_owned(), Declaration { read_only, independent: true, values: texts(values) });
        }
        // Whether these are read-only depends on other attributes, which the same request may change.
        for rule in items(&entries["Dependencies"]).map(|entry| &entry["Dependency"]) {
            let dependent = rule["MapToAttribute"].as_str().and_then(|name| declared.get_mut(name));
            if let Some(dependent) = dependent.filter(|_| rule["MapToProperty"] == "ReadOnly") {
                (dependent.read_only, dependent.independent) = (false, false);
            }
        }
        for (key, values) in attributes.as_object().into_iter().flatten() {
            if let Some(name) = key.strip_suffix("@Redfish.AllowableValues") {
                declared.entry(name.to_owned()).or_default().values = texts(items(values));
            }
        }
        Self(declared)
    }

    /// Whether an attribute may be changed from `present` to `value`. A list that lacks the present value is in another
    /// spelling, and says nothing.
    pub(crate) fn allows(&self, name: &str, present: &Value, value: &Value) -> bool {
        let Some(Declaration { read_only, values, .. }) = self.0.get(name) else { return true };
        let is_listed = |value: &Value| value.as_str().is_some_and(|text| values.iter().any(|known| known == text));
        !read_only && (is_listed(value) || !is_listed(present))
    }

    /// Whether an attribute can become writable once others have changed.
    pub(crate) fn may_depend_on_others(&self, name: &str) -> bool {
        !self.0.get(name).is_some_and(|declared| declared.independent)
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn texts<'v>(values: impl Iterator<Item = &'v Value>) -> Vec<String> {
    values.filter_map(Value::as_str).map(str::to_owned).collect()
}

/// The declarations of this BIOS. Without a registry that can be read, the BMC's answer to a change decides.
pub(crate) async fn read(machine: &Machine<'_>, bios: &Resource) -> Registry {
    let registry = download(machine, bios).await.ok().flatten().unwrap_or_default();
    Registry::new(&registry, &bios.body["Attributes"])
}

async fn download(machine: &Machine<'_>, bios: &Resource) -> Result<Option<Value>, BmcError> {
    let Some(id) = bios.body["AttributeRegistry"].as_str() else { return Ok(None) };
    let call = &machine.call;
    let files = call.members_if_any(&call.service("Registries").await?).await?;
    // The version in a member's id can differ from that which the BIOS names.
    let unversioned = || files.iter().find(|path| id_of(path).split('.').next() == id.split('.').next());
    let Some(file) = files.iter().find(|path| id_of(path) == id).or_else(unversioned) else { return Ok(None) };
    let file = call.get(file).await?.body;
    let Some(path) = items(&file["Location"]).find_map(|location| location["Uri"].as_str()).map(str::to_owned) else {
        return Ok(None);
    };
    Ok(Some(call.get(&path).await?.body))
}
