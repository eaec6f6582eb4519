//! Lockdown: read and set part by part. It is on if all parts are, off if none is, and partly on otherwise. It is
//! also opened here for a request that it refuses, and closed again.

use serde_json::{Map, Value, json};

use crate::{
    BmcError, Class, bios_resource, idrac,
    machine::Machine,
    setup::{self, Difference},
    tables,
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
struct Found<'a> {
    part: Part<'a>,
    /// Where it is changed.
    path: String,
    value: Value,
}

/// The resources at a place; none if the machine lacks it.
async fn resources(machine: &Machine<'_>, place: Place<'_>) -> Result<Vec<Resource>, BmcError> {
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

/// Returns the parts that the machine does not show, and without which it is not locked.
async fn missing<'a>(
    machine: &Machine<'_>,
    parts: &[Part<'a>],
    found: &[Found<'_>],
) -> Result<Vec<Part<'a>>, BmcError> {
    let mut missing = Vec::new();
    for part in parts.iter().filter(|part| part.is_needed) {
        let is_there = found.iter().any(|found| found.part.is_like(part));
        if !(is_there || part.place == Place::HostInterfaces && keeps_host_interface(machine).await?) {
            missing.push(*part);
        }
    }
    Ok(missing)
}

/// Says of each missing part what it leaves open. Of parts that stand in for each other, it names the first.
pub(crate) fn absences(missing: &[Part<'_>]) -> Vec<String> {
    let mut parts = missing.to_vec();
    parts.dedup_by(|one, other| one.is_like(other));
    parts.iter().map(Part::absence).collect()
}

/// Fails if any part is missing.
async fn check_complete(machine: &Machine<'_>, parts: &[Part<'_>], found: &[Found<'_>]) -> Result<(), BmcError> {
    let missing = missing(machine, parts, found).await?;
    if missing.is_empty() {
        return Ok(());
    }
    Err(machine.call.unexpected(format!(
        "it {}: `sitectl bmc check` prints an entry for the vendor tables that keeps the rest of the lockdown",
        absences(&missing).join(", and it ")
    )))
}

/// The parts of a machine's lockdown, by whether it shows them.
pub(crate) struct Coverage<'a> {
    pub(crate) shown: Vec<Part<'a>>,
    /// Without these, it cannot be locked.
    pub(crate) missing: Vec<Part<'a>>,
}

pub(crate) async fn coverage<'a>(machine: &Machine<'a>) -> Result<Coverage<'a>, BmcError> {
    let parts = tables::of(machine).await?.lockdown;
    let found = find(machine, &parts).await?;
    let missing = missing(machine, &parts, &found).await?;
    Ok(Coverage { shown: found.iter().map(|found| found.part).collect(), missing })
}

/// Before iLO 6 v1.40, KCS cannot be switched even where it is shown.
fn is_old_ilo(manager: &Resource) -> bool {
    let Some(version) = manager.body["FirmwareVersion"].as_str().and_then(|text| text.strip_prefix("iLO ")) else {
        return false;
    };
    version.split([' ', 'v', '.']).filter_map(|number| number.parse::<u32>().ok()).lt([6, 1, 40])
}

/// Those of these parts that the machine has, in the same order.
async fn find<'a>(machine: &Machine<'_>, parts: &[Part<'a>]) -> Result<Vec<Found<'a>>, BmcError> {
    let mut found = Vec::new();
    for part in parts {
        for resource in resources(machine, part.place).await? {
            let Some(value) = value(part, &resource).cloned() else { continue };
            let path = if part.place == Place::Bios { Machine::settings_path(&resource) } else { resource.path };
            found.push(Found { part: *part, path, value });
        }
    }
    Ok(found)
}

fn value<'r>(part: &Part<'_>, resource: &'r Resource) -> Option<&'r Value> {
    match part.place {
        Place::Bios | Place::DellAttributes => resource.body["Attributes"].get(part.name),
        _ => resource.body.pointer(part.name),
    }
}

/// Whether a value equals the table's word. BMCs write booleans in several ways.
fn is(value: &Value, word: &str) -> bool {
    match value {
        Value::Bool(_) | Value::Number(_) => setup::spelled(word, value) == *value,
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
        (Some(present @ (Value::Bool(_) | Value::Number(_))), word) => setup::spelled(word, present),
        (_, "true") => true.into(),
        (_, "false") => false.into(),
        (_, word) => word.into(),
    }
}

/// The parts that count when the lockdown is read.
async fn parts_to_read<'a>(machine: &Machine<'a>) -> Result<Vec<Part<'a>>, BmcError> {
    machine.known_class("whether it is locked")?;
    let mut parts = tables::of(machine).await?.lockdown;
    parts.retain(|part| part.is_read);
    Ok(parts)
}

/// Reads the lockdown. A part that cannot be read is an error, and so is a missing one if all others are locked.
pub(crate) async fn read(machine: &Machine<'_>) -> Result<Lockdown, BmcError> {
    let parts = parts_to_read(machine).await?;
    if parts.is_empty() {
        return Ok(Lockdown::Unsupported);
    }
    let found = find(machine, &parts).await?;
    // A DGX is locked once KCS is, whatever its BIOS shows of Redfish.
    let is_kcs_locked = found.iter().any(|found| found.part.name == "KcsInterfaceDisable" && found.is(true));
    let is_locked = |found: &Found<'_>| found.is(true) || is_kcs_locked && found.part.name == "RedfishEnable";
    let is_enabled = !found.is_empty() && found.iter().all(is_locked);
    if is_enabled {
        check_complete(machine, &parts, &found).await?;
    }
    Ok(match found.as_slice() {
        _ if is_enabled => Lockdown::Enabled,
        // Older ones have none of the parts, and cannot be locked.
        [] if machine.class == Class::Viking => Lockdown::Disabled,
        [] => return Err(machine.call.unexpected("none of the lockdown's settings is there".into())),
        all if all.iter().all(|found| found.is(false)) => Lockdown::Disabled,
        _ => Lockdown::Partial,
    })
}

/// The parts that are not locked.
pub(crate) async fn open_parts(machine: &Machine<'_>) -> Result<Vec<Difference>, BmcError> {
    let parts = parts_to_read(machine).await?;
    let found = find(machine, &parts).await?;
    Ok(found.iter().filter(|found| !found.is(true)).map(Found::difference).collect())
}

/// Locks or unlocks, part by part. The part that blocks the others is locked last and unlocked first.
pub(crate) async fn set(machine: &Machine<'_>, on: bool) -> Result<(), BmcError> {
    machine.known_class("what locks it")?;
    let parts = tables::of(machine).await?.lockdown;
    let mut found = find(machine, &parts).await?;
    if on {
        check_complete(machine, &parts, &found).await?;
    }
    let blocker = found.pop_if(|found| found.part.blocks_changes);
    let was_blocked = blocker.as_ref().is_some_and(|blocker| blocker.is(true));
    if on && was_blocked && found.iter().all(|found| found.is(true)) {
        return Ok(());
    }
    if let Some(blocker) = blocker.as_ref().filter(|blocker| was_blocked || !on && !blocker.is(false)) {
        blocker.write(machine, false).await?;
    }
    if !on {
        found.reverse();
    }
    let written = write_all(machine, &found, on).await;
    // A failure must not leave open what was locked.
    if let Some(blocker) = blocker.filter(|_| on && (was_blocked || written.is_ok())) {
        blocker.write(machine, true).await?;
    }
    written
}

async fn write_all(machine: &Machine<'_>, found: &[Found<'_>], on: bool) -> Result<(), BmcError> {
    for single in found {
        if !matches!(single.part.place, Place::Bios | Place::ConfigBmc) && !single.is(on) {
            let written = single.write(machine, on).await;
            match written {
                Ok(()) if on && single.part.is_confirmed => confirm(machine, single.part).await?,
                // Nothing that the controller does needs such a part open.
                Err(BmcError::Refused { status: 400, .. }) if !on && single.part.is_confirmed => {}
                written => written?,
            }
        }
    }
    let is_config_right = found.iter().all(|found| found.part.place != Place::ConfigBmc || found.is(on));
    if let Some((path, values)) = together(found, Place::ConfigBmc, on).filter(|_| !is_config_right) {
        machine.post(path, &values).await?;
    }
    // These are written even if they are so already: the opposite may be pending.
    if let Some((path, values)) = together(found, Place::Bios, on) {
        machine.patch(path, &json!({ "Attributes": values })).await?;
    }
    Ok(())
}

/// Fails unless the part is locked now.
async fn confirm(machine: &Machine<'_>, part: Part<'_>) -> Result<(), BmcError> {
    match find(machine, &[part]).await?.iter().find(|found| !found.is(true)) {
        Some(open) => Err(machine.call.unexpected(format!("the lockdown does not hold: {}", open.difference()))),
        None => Ok(()),
    }
}

/// Path and values of the parts at a place that takes them in one request; `None` if it has none.
fn together<'f>(found: &'f [Found<'_>], place: Place<'_>, on: bool) -> Option<(&'f str, Value)> {
    let own: Vec<_> = found.iter().filter(|found| found.part.place == place).collect();
    let values: Map<String, Value> = own.iter().map(|found| (found.name().to_owned(), found.wanted(on))).collect();
    own.first().copied().map(|first| (first.path.as_str(), Value::Object(values)))
}

/// The part that blocks other changes, if the machine has one.
async fn blocker<'a>(machine: &Machine<'a>) -> Result<Option<Found<'a>>, BmcError> {
    // Models cannot add one.
    if !vendors::lockdown(machine.class).iter().any(|part| part.blocks_changes) {
        return Ok(None);
    }
    let mut parts = tables::of(machine).await?.lockdown;
    parts.retain(|part| part.blocks_changes);
    Ok(find(machine, &parts).await?.pop())
}

/// Whether the BMC refuses changes because of its lockdown.
pub(crate) async fn blocks_changes(machine: &Machine<'_>) -> Result<bool, BmcError> {
    Ok(blocker(machine).await?.is_some_and(|blocker| blocker.is(true)))
}

/// Locks the part that blocks changes, unless it is locked, and reads it again to check.
pub(crate) async fn block_changes(machine: &Machine<'_>) -> Result<(), BmcError> {
    let Some(open) = blocker(machine).await?.filter(|blocker| !blocker.is(true)) else { return Ok(()) };
    open.write(machine, true).await?;
    match blocks_changes(machine).await? {
        true => Ok(()),
        false => Err(machine.call.unexpected(format!("the lockdown does not hold: {}", open.difference()))),
    }
}

/// Does work that ends with its request. If the lockdown refuses it, that is opened for a second try and closed again.
pub(crate) async fn unlocked_for<F>(machine: &Machine<'_>, work: impl Fn() -> F) -> Result<(), BmcError>
where
    F: Future<Output = Result<(), BmcError>>,
{
    unlocked_for_new_login(machine, Some(machine), work).await
}

/// The same for work that changes the login. `after` is the machine with the new one; `None` if that is not known, and
/// the lockdown has gone with it.
pub(crate) async fn unlocked_for_new_login<F>(
    machine: &Machine<'_>,
    after: Option<&Machine<'_>>,
    work: impl Fn() -> F,
) -> Result<(), BmcError>
where
    F: Future<Output = Result<(), BmcError>>,
{
    let refused = match work().await {
        Err(refused @ BmcError::Refused { status: 400..=428, .. }) => refused,
        done => return done,
    };
    let blocker = blocker(machine).await.ok().flatten().filter(|blocker| blocker.is(true)).ok_or(refused)?;
    let done = match blocker.write(machine, false).await {
        Ok(()) => work().await,
        failed => failed,
    };
    let closer = if done.is_ok() { after } else { Some(machine) };
    if let Some(closer) = closer {
        // The result has to be that of the work, or callers would drop a password that is in effect. A BMC that restarts
        // cannot be locked now: see `BmcClient::blocks_changes`.
        let _ = blocker.write(closer, true).await;
    }
    done
}

impl Found<'_> {
    fn name(&self) -> &str {
        self.part.short_name()
    }

    /// How it differs from its locked value.
    fn difference(&self) -> Difference {
        let attribute = match self.part.place {
            Place::HostInterfaces | Place::Ethernet(_) => format!("{} of {}", self.name(), self.path),
            _ => self.name().to_owned(),
        };
        Difference { attribute, is: setup::text(&self.value), should_be: setup::text(&self.wanted(true)) }
    }

    fn word(&self, locked: bool) -> &str {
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
