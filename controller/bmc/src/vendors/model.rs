//! One entry of a file of models: how the model is recognised, and what it changes in its vendor's tables.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::{
    built_in,
    paths::PathPattern,
    tables::{Attribute, Opening, Part, Place, Tables, Values},
};
use crate::{Class, pattern::fits};

/// A model whose entry is valid.
#[derive(Debug, Deserialize)]
#[serde(try_from = "ModelEntry")]
pub(crate) struct ModelTable(ModelEntry);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ModelEntry {
    pub(crate) name: String,
    /// Whose tables and protocol it has.
    pub(crate) vendor: Class,
    /// Properties of the service root that show a BMC of this model.
    #[serde(default)]
    pub(crate) detect: Conditions,
    /// Properties of the system that a machine must have besides.
    #[serde(default)]
    pub(crate) if_system: Conditions,
    /// BIOS attributes that a machine must have besides.
    #[serde(default)]
    pub(crate) if_bios: Conditions,
    pub(crate) system_id: Option<String>,
    pub(crate) manager_id: Option<String>,
    /// After a factory reset, the BMC does not have its vendor's default password.
    pub(crate) password_on_label: Option<bool>,
    #[serde(default)]
    bios: Vec<BiosSetting>,
    #[serde(default)]
    lockdown: Vec<LockdownPart>,
    #[serde(default)]
    pub(crate) leak_sensors: Vec<PathPattern>,
    #[serde(default)]
    pub(crate) gpus: Vec<PathPattern>,
}

impl TryFrom<ModelEntry> for ModelTable {
    type Error = String;

    fn try_from(entry: ModelEntry) -> Result<Self, String> {
        let identifies = entry.system_id.is_some() || entry.manager_id.is_some() || entry.password_on_label.is_some();
        if identifies && entry.is_conditional() {
            return Err(
                "`system_id`, `manager_id` and `password_on_label` cannot depend on `if_system` or `if_bios`: \
                        give them in an entry of their own"
                    .to_owned(),
            );
        }
        let texts = [("name", Some(&entry.name)), ("system_id", entry.system_id.as_ref())];
        for (field, text) in texts.into_iter().chain([("manager_id", entry.manager_id.as_ref())]) {
            text.map_or(Ok(()), |text| require(field, text))?;
        }
        if let Some(name) = duplicate(entry.bios.iter().map(|setting| &setting.0.name)) {
            return Err(format!("`bios` has `{name}` twice"));
        }
        if let Some((_, name)) = duplicate(entry.lockdown.iter().map(|it| (it.part().place, it.part().name))) {
            return Err(format!("`lockdown` has `{name}` twice"));
        }
        let parts = built_in::lockdown(entry.vendor);
        for changed in entry.lockdown.iter().filter(|it| !it.0.has_values()).map(LockdownPart::part) {
            if !parts.iter().any(|part| changed.is(part)) {
                let names: Vec<&str> = parts.iter().map(|part| part.name).collect();
                let vendor = entry.vendor.name();
                let hint = types::did_you_mean(changed.name, &names);
                return Err(format!("the lockdown of `{vendor}` has no part `{}` at that place{hint}", changed.name));
            }
        }
        Ok(Self(entry))
    }
}

impl ModelTable {
    pub(crate) fn entry(&self) -> &ModelEntry {
        &self.0
    }
}

impl ModelEntry {
    /// Whether it depends on more than the service root.
    fn is_conditional(&self) -> bool {
        !self.if_system.is_empty() || !self.if_bios.is_empty()
    }

    /// Whether it says where leak sensors or GPUs are.
    pub(crate) fn names_parts(&self) -> bool {
        !self.leak_sensors.is_empty() || !self.gpus.is_empty()
    }

    /// Makes its changes.
    pub(crate) fn apply<'a>(&'a self, tables: &mut Tables<'a>) {
        tables.bios.extend(self.bios.iter().map(BiosSetting::attribute));
        for entry in &self.lockdown {
            let part = entry.part();
            match tables.lockdown.iter_mut().find(|known| known.is(&part)) {
                Some(known) if !entry.0.has_values() => known.is_needed = false,
                Some(known) if part.guards.is_some() => *known = Part { blocks_changes: known.blocks_changes, ..part },
                Some(known) => {
                    let Part { blocks_changes, guards, only_restricts, .. } = *known;
                    *known = Part { blocks_changes, guards, only_restricts, ..part };
                }
                None if entry.0.has_values() => tables.lockdown.push(part),
                None => {}
            }
            tables.lockdown.retain(|known| !(entry.0.remove && known.is(&part)));
        }
        tables.lockdown.sort_by_key(|part| part.blocks_changes);
    }
}

/// Patterns by the name or path of a property. All of them have to match.
#[derive(Debug, Default, Deserialize)]
#[serde(try_from = "BTreeMap<String, String>")]
pub(crate) struct Conditions(BTreeMap<String, String>);

impl TryFrom<BTreeMap<String, String>> for Conditions {
    type Error = String;

    fn try_from(patterns: BTreeMap<String, String>) -> Result<Self, String> {
        if patterns.is_empty() {
            return Err("there is no condition: leave the field out to match every machine of the vendor".to_owned());
        }
        patterns.iter().try_for_each(|(name, pattern)| require(name, pattern))?;
        Ok(Self(patterns))
    }
}

impl Conditions {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn match_all(&self, resource: &Value) -> bool {
        self.0.iter().all(|(name, pattern)| {
            match resource.get(name).or_else(|| resource.pointer(&format!("/{}", name.trim_start_matches('/')))) {
                None | Some(Value::Null) => false,
                Some(Value::String(text)) => fits(pattern, text.trim()),
                Some(other) => fits(pattern, &other.to_string()),
            }
        })
    }
}

/// A valid entry of `bios`, with all its accepted values in `accept`.
#[derive(Debug, Deserialize)]
#[serde(try_from = "BiosEntry")]
struct BiosSetting(BiosEntry);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct BiosEntry {
    name: String,
    value: Option<String>,
    #[serde(default)]
    accept: Vec<String>,
    #[serde(default)]
    write_only: bool,
    #[serde(default)]
    ignore: bool,
}

impl TryFrom<BiosEntry> for BiosSetting {
    type Error = String;

    fn try_from(mut entry: BiosEntry) -> Result<Self, String> {
        require("name", &entry.name)?;
        entry.value.iter().try_for_each(|value| require("value", value))?;
        entry.accept.iter().try_for_each(|value| require("accept", value))?;
        if entry.name.strip_suffix('*').is_some_and(str::is_empty) || entry.name.trim_end_matches('*').contains('*') {
            return Err("`name` can have `*` only at its end, for the suffix that some BIOSes add".to_owned());
        }
        match (entry.ignore, entry.write_only, &entry.value, entry.accept.is_empty()) {
            (false, false, Some(value), true) => entry.accept.push(value.clone()),
            (true, false, None, true) | (false, true, Some(_), true) | (false, false, _, false) => {}
            (true, ..) => return Err("`ignore` excludes `value`, `accept` and `write_only`".to_owned()),
            (_, true, ..) => return Err("`write_only` needs `value`, and excludes `accept`".to_owned()),
            _ => return Err("`value`, `accept` or `ignore: true` is needed".to_owned()),
        }
        Ok(Self(entry))
    }
}

impl BiosSetting {
    fn attribute(&self) -> Attribute<'_> {
        Attribute { name: &self.0.name, write: self.0.value.as_deref(), accepted: Values::FromFile(&self.0.accept) }
    }
}

/// A valid entry of `lockdown`. Its name is a JSON pointer, unless it is that of an attribute.
#[derive(Debug, Deserialize)]
#[serde(try_from = "PartEntry")]
struct LockdownPart(PartEntry);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct PartEntry {
    at: Location,
    #[serde(default)]
    resource: String,
    name: String,
    #[serde(default)]
    locked: String,
    #[serde(default)]
    unlocked: String,
    #[serde(default)]
    optional: bool,
    #[serde(default)]
    remove: bool,
    closes: Option<Way>,
}

impl PartEntry {
    /// Without them, it only removes a part of its vendor's, or makes that optional.
    fn has_values(&self) -> bool {
        !self.locked.is_empty() || !self.unlocked.is_empty()
    }
}

/// A way from the host to its BMC, as files name it.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Way {
    Ipmi,
    HostInterface,
}

/// [`Place`], as files name it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Location {
    Bios,
    Idrac,
    Manager,
    System,
    ManagerResource,
    HostInterfaces,
    EthernetInterface,
    ConfigBmc,
}

impl TryFrom<PartEntry> for LockdownPart {
    type Error = String;

    fn try_from(mut entry: PartEntry) -> Result<Self, String> {
        require("name", entry.name.trim_start_matches('/'))?;
        if matches!(entry.at, Location::ManagerResource | Location::EthernetInterface) {
            require("resource", &entry.resource)?;
            if entry.resource.split('/').any(|name| matches!(name, "" | "..")) {
                return Err("`resource` is a path below the manager, such as `Oem/Lenovo/Security`".to_owned());
            }
        } else if !entry.resource.is_empty() {
            return Err("`resource` is only for `manager_resource` and `ethernet_interface`".to_owned());
        }
        if entry.remove {
            if entry.optional || entry.has_values() {
                return Err("`remove` excludes `locked`, `unlocked` and `optional`".to_owned());
            }
        } else if entry.has_values() || !entry.optional {
            require("locked", &entry.locked)?;
            require("unlocked", &entry.unlocked)?;
            if entry.locked == entry.unlocked {
                return Err("`locked` and `unlocked` have to differ".to_owned());
            }
        }
        if entry.closes.is_some() && !entry.has_values() {
            return Err("`closes` needs `locked` and `unlocked`".to_owned());
        }
        if !matches!(entry.at, Location::Bios | Location::Idrac) {
            entry.name = format!("/{}", entry.name.trim_start_matches('/'));
        }
        Ok(Self(entry))
    }
}

impl LockdownPart {
    fn part(&self) -> Part<'_> {
        let PartEntry { at, resource, name, locked, unlocked, optional, closes, .. } = &self.0;
        let place = match at {
            Location::Bios => Place::Bios,
            Location::Idrac => Place::DellAttributes,
            Location::Manager => Place::Manager,
            Location::System => Place::System,
            Location::ManagerResource => Place::OfManager(resource),
            Location::HostInterfaces => Place::HostInterfaces,
            Location::EthernetInterface => Place::Ethernet(resource),
            Location::ConfigBmc => Place::ConfigBmc,
        };
        let guards = closes.map(|way| match way {
            Way::Ipmi => Opening::Ipmi,
            Way::HostInterface => Opening::Network,
        });
        Part { is_needed: !optional, guards, ..Part::new(place, name, locked, unlocked) }
    }
}

fn require(field: &str, text: &str) -> Result<(), String> {
    if text.trim().is_empty() { Err(format!("`{field}` needs a value")) } else { Ok(()) }
}

/// The first item that equals an earlier one.
pub(super) fn duplicate<T: PartialEq>(items: impl Iterator<Item = T>) -> Option<T> {
    let mut seen = Vec::new();
    for item in items {
        if seen.contains(&item) {
            return Some(item);
        }
        seen.push(item);
    }
    None
}
