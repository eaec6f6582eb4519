//! Lockdown: read and set part by part. It is on if all parts are, off if none is, and partly on otherwise.

use serde_json::{Map, Value, json};

use crate::{
    BmcError, Class, bios_resource, idrac,
    machine::Machine,
    transport::Resource,
    vendors::{self, Part, Place},
};

/// State of the lockdown of BMC and BIOS.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lockdown {
    /// Fully off.
    Disabled,
    /// Partly on.
    Partial,
    /// Fully on.
    Enabled,
    /// The BMC has none.
    Unsupported,
}

/// A part that a machine has.
struct Found {
    part: &'static Part,
    /// Where it is changed.
    path: String,
    value: Value,
}

/// The resources at a place; none if the machine lacks it.
async fn resources(machine: &Machine<'_>, place: Place) -> Result<Vec<Resource>, BmcError> {
    let call = &machine.call;
    let paths = match place {
        Place::Bios => return Ok(vec![bios_resource::filled(machine).await?]),
        Place::DellAttributes => return Ok(vec![idrac::attributes(machine).await?]),
        Place::Manager => return Ok(vec![machine.manager().await?]),
        Place::System => return Ok(vec![machine.system().await?]),
        Place::ConfigBmc => return Ok(vec![call.get(&machine.manager().await?.below("Oem/ConfigBMC")).await?]),
        Place::OfManager("NetworkProtocol") if is_old_ilo(&machine.manager().await?) => Vec::new(),
        Place::OfManager(name) => vec![machine.manager().await?.below(name)],
        Place::HostInterfaces if keeps_host_interface(machine).await? => Vec::new(),
        Place::HostInterfaces => call.members_if_any(&machine.manager().await?.below("HostInterfaces")).await?,
        Place::Ethernet(id) => vec![call.member(&machine.manager().await?.below("EthernetInterfaces"), id).await?],
    };
    let mut resources = Vec::new();
    for path in paths {
        resources.extend(call.find(&path).await?);
    }
    Ok(resources)
}

/// Supermicro's Grace-Grace model does.
async fn keeps_host_interface(machine: &Machine<'_>) -> Result<bool, BmcError> {
    Ok(machine.system().await?.body["Model"] == "ARS-121L-DNR")
}

/// Fails if the machine does not show a part without which it is not locked.
async fn check_complete(machine: &Machine<'_>, found: &[Found]) -> Result<(), BmcError> {
    for part in vendors::lockdown(machine.class).iter().filter(|part| part.is_needed) {
        let is_there = found.iter().any(|found| found.part.is_like(part));
        if !(is_there || part.place == Place::HostInterfaces && keeps_host_interface(machine).await?) {
            return Err(machine.call.unexpected(format!(
                "it does not show `{}`, without which it is not locked: update its firmware, or set \
                 `bmc.never_lock` in the site file",
                part.name.trim_start_matches('/')
            )));
        }
    }
    Ok(())
}

/// Before iLO 6 v1.40, KCS cannot be switched even where it is shown.
fn is_old_ilo(manager: &Resource) -> bool {
    let Some(version) = manager.body["FirmwareVersion"].as_str().and_then(|text| text.strip_prefix("iLO ")) else {
        return false;
    };
    version.split([' ', 'v', '.']).filter_map(|number| number.parse::<u32>().ok()).lt([6, 1, 40])
}

/// Those of these parts that the machine has, in the same order.
async fn find(machine: &Machine<'_>, parts: Vec<&'static Part>) -> Result<Vec<Found>, BmcError> {
    let mut found = Vec::new();
    for part in parts {
        for resource in resources(machine, part.place).await? {
            let Some(value) = value(part, &resource).cloned() else { continue };
            let path = if part.place == Place::Bios { Machine::settings_path(&resource) } else { resource.path };
            found.push(Found { part, path, value });
        }
    }
    Ok(found)
}

fn value<'r>(part: &Part, resource: &'r Resource) -> Option<&'r Value> {
    match part.place {
        Place::Bios | Place::DellAttributes => resource.body["Attributes"].get(part.name),
        _ => resource.body.pointer(part.name),
    }
}

/// Whether a value equals the table's word. BMCs write booleans in several ways.
fn is(value: &Value, word: &str) -> bool {
    match value {
        Value::Bool(on) => on.to_string() == word,
        Value::String(text) if matches!(word, "true" | "false") => {
            let on = matches!(text.as_str(), "Enabled" | "true");
            on.to_string() == word
        }
        Value::String(text) => text == word,
        _ => false,
    }
}

/// The table's word in the property's current type.
fn spelled(value: Option<&Value>, word: &str) -> Value {
    match (value, word) {
        (Some(Value::String(_)), "true") => "Enabled".into(),
        (Some(Value::String(_)), "false") => "Disabled".into(),
        (_, "true") => true.into(),
        (_, "false") => false.into(),
        (_, word) => word.into(),
    }
}

/// Reads the lockdown. A part that cannot be read is an error, and so is a missing one if all others are locked.
pub(crate) async fn read(machine: &Machine<'_>) -> Result<Lockdown, BmcError> {
    let parts: Vec<&Part> =
        vendors::lockdown(machine.known_class("whether it is locked")?).iter().filter(|part| part.is_read).collect();
    if parts.is_empty() {
        return Ok(Lockdown::Unsupported);
    }
    let found = find(machine, parts).await?;
    if !found.is_empty() && found.iter().all(|found| found.is(true)) {
        check_complete(machine, &found).await?;
    }
    Ok(match found.as_slice() {
        // Older ones have none of the parts, and cannot be locked.
        [] if machine.class == Class::Viking => Lockdown::Disabled,
        [] => return Err(machine.call.unexpected("none of the lockdown's settings is there".into())),
        // A DGX is locked once KCS is, whatever its BIOS shows of Redfish.
        [kcs, ..] if machine.class == Class::Viking && kcs.value == "Deny All" => Lockdown::Enabled,
        all if all.iter().all(|found| found.is(true)) => Lockdown::Enabled,
        all if all.iter().all(|found| found.is(false)) => Lockdown::Disabled,
        _ => Lockdown::Partial,
    })
}

/// Locks or unlocks, part by part. The part that blocks the others is locked last and unlocked first.
pub(crate) async fn set(machine: &Machine<'_>, on: bool) -> Result<(), BmcError> {
    let mut found = find(machine, vendors::lockdown(machine.known_class("what locks it")?).iter().collect()).await?;
    if on {
        check_complete(machine, &found).await?;
    }
    if !on {
        found.reverse();
    } else if refuses_while_locked(machine.class)
        && let [others @ .., last] = found.as_mut_slice()
        && last.is(true)
        && !others.iter().all(|found| found.is(true))
    {
        // It is in the way of those that are still open.
        last.write(machine, false).await?;
        last.value = last.wanted(false);
    }
    // These are written together, and even if they are so already: in a BIOS, the opposite may be pending.
    let (together, single): (Vec<_>, Vec<_>) =
        found.into_iter().partition(|found| matches!(found.part.place, Place::Bios | Place::ConfigBmc));
    for found in single {
        if !found.is(on) {
            found.write(machine, on).await?;
        }
    }
    let Some(first) = together.first() else { return Ok(()) };
    let values: Map<String, Value> =
        together.iter().map(|found| (found.part.name.trim_start_matches('/').to_owned(), found.wanted(on))).collect();
    match first.part.place {
        Place::Bios => machine.patch(&first.path, &json!({ "Attributes": values })).await.map(drop),
        _ => machine.post(&first.path, &Value::Object(values)).await.map(drop),
    }
}

/// Changes a setting of the BMC. If the lockdown refuses that, the part that does so is unlocked for this one request.
pub(crate) async fn patch_despite(machine: &Machine<'_>, path: &str, body: &Value) -> Result<(), BmcError> {
    let refused = match machine.patch(path, body).await {
        Err(refused @ BmcError::Refused { status: 400..=428, .. }) if refuses_while_locked(machine.class) => refused,
        done => return done.map(drop),
    };
    let last = find(machine, vendors::lockdown(machine.class).last().into_iter().collect()).await?.pop();
    let last = last.filter(|last| last.is(true)).ok_or(refused)?;
    last.write(machine, false).await?;
    let done = machine.patch(path, body).await;
    last.write(machine, true).await?;
    done.map(drop)
}

impl Found {
    fn word(&self, locked: bool) -> &'static str {
        if locked { self.part.locked } else { self.part.unlocked }
    }

    fn is(&self, locked: bool) -> bool {
        is(&self.value, self.word(locked))
    }

    fn wanted(&self, locked: bool) -> Value {
        spelled(Some(&self.value), self.word(locked))
    }

    async fn write(&self, machine: &Machine<'_>, locked: bool) -> Result<(), BmcError> {
        let body = match self.part.place {
            Place::DellAttributes => json!({
                "@Redfish.SettingsApplyTime": { "ApplyTime": "Immediate" },
                "Attributes": { self.part.name: self.wanted(locked) },
            }),
            _ => nested(self.part.name, self.wanted(locked)),
        };
        machine.patch(&self.path, &body).await.map(drop)
    }
}

/// An object with one value at a JSON pointer.
fn nested(pointer: &str, value: Value) -> Value {
    pointer.split('/').skip(1).collect::<Vec<_>>().into_iter().rev().fold(value, |inner, name| json!({ name: inner }))
}

/// Whether a class refuses other settings while it is locked.
pub(crate) fn refuses_while_locked(class: Class) -> bool {
    matches!(class, Class::Dell | Class::Supermicro)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_property_is_set_in_the_type_that_it_has() {
        assert_eq!(spelled(Some(&json!("Enabled")), "false"), json!("Disabled"));
        assert_eq!(spelled(Some(&json!(true)), "false"), json!(false));
        assert_eq!(spelled(None, "Deny All"), json!("Deny All"));
        assert!(is(&json!("Disabled"), "false") && is(&json!(false), "false") && is(&json!("Server"), "Server"));
        assert_eq!(
            nested("/Oem/Lenovo/KCSEnabled", json!(false)),
            json!({ "Oem": { "Lenovo": { "KCSEnabled": false } } })
        );
    }
}
