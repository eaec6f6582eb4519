//! BIOS settings of a class: what to write, and what to expect after the next boot. Pure functions of the vendors'
//! tables and a BIOS's attributes.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::{
    Class,
    bios_registry::Registry,
    vendors::{Attribute, dell},
};

/// An attribute with a wrong value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    /// In the vendor's spelling.
    pub attribute: String,
    /// Its value, as text.
    pub is: String,
    /// The expected value, or several.
    pub should_be: String,
}

impl std::fmt::Display for Difference {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} is {}, not {}", self.attribute, self.is, self.should_be)
    }
}

/// The entry of a table that counts for an attribute.
fn entry<'t>(table: &[Attribute<'t>], name: &str) -> Option<Attribute<'t>> {
    table.iter().rev().find(|attribute| attribute.fits(name)).copied()
}

/// A value without the attribute's name, if it begins with that: a Lenovo GB300 writes `NWSK000Enabled`.
fn bare<'v>(class: Class, name: &str, value: &'v Value) -> Option<&'v str> {
    value.as_str()?.strip_prefix(name).filter(|_| class == Class::Ami)
}

/// The text of a value, as tables write it.
pub(crate) fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// A BIOS, as far as it decides what is written to it.
pub(crate) struct Bios<'a> {
    pub(crate) class: Class,
    /// The values in effect.
    pub(crate) active: &'a Map<String, Value>,
    /// Values that wait for the next boot.
    pub(crate) pending: &'a Map<String, Value>,
    pub(crate) registry: &'a Registry,
}

/// What to write to a BIOS, in its own types.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    /// Those that its registry allows.
    pub(crate) allowed: Map<String, Value>,
    /// Needed ones that it does not allow. A registry can be out of date, as that of an iDRAC after a lockdown.
    pub(crate) doubtful: Map<String, Value>,
    /// The attributes that keep it from counting as set up.
    pub(crate) needed: Vec<String>,
}

/// The attributes of the table that a BIOS has and that are not right yet. `boot_nic` is the id of the network function
/// with the boot MAC, for BIOSes that need it.
pub(crate) fn changes(bios: &Bios<'_>, table: &[Attribute<'_>], boot_nic: Option<&str>) -> Changes {
    let of_nic = boot_nic.map(|nic| of_dell_nic(bios.active, nic)).unwrap_or_default();
    let needed = differences(bios.class, table, bios.active, boot_nic).into_iter().map(|wrong| wrong.attribute);
    let mut changes = Changes { needed: needed.collect(), ..Changes::default() };
    for (name, present) in bios.active {
        let choices = match entry(table, name) {
            Some(attribute) => choices(bios, &attribute, name, present),
            None => of_nic.iter().filter(|(own, _)| *own == name.as_str()).map(|(_, it)| it.as_str().into()).collect(),
        };
        let pending = bios.pending.get(name).filter(|pending| !pending.is_null());
        if choices.contains(present) && pending.is_none_or(|pending| choices.contains(pending)) {
            continue;
        }
        if let Some(value) = choices.iter().find(|value| bios.registry.allows(name, present, value)) {
            changes.allowed.insert(name.clone(), value.clone());
        } else if changes.needed.contains(name) {
            changes.doubtful.extend(choices.into_iter().next().map(|value| (name.clone(), value)));
        }
    }
    changes
}

/// The values of which one is to be written, the best one first, in the BIOS's spelling.
fn choices(bios: &Bios<'_>, attribute: &Attribute<'_>, name: &str, present: &Value) -> Vec<Value> {
    let Some(value) = attribute.write else { return Vec::new() };
    let (accepted, prefixed) = (attribute.accepted(), bare(bios.class, name, present));
    // How such a BIOS spells the values that are not checked is not known.
    if prefixed.is_some() && accepted.is_empty() && !value.starts_with(name) {
        return Vec::new();
    }
    let mut values = vec![value];
    // Otherwise the value is a command, such as `Clear`, for which no other can stand in.
    if accepted.contains(&value) {
        values.extend(accepted);
    }
    // Dells with two serial ports have other values.
    if bios.active.get("SerialPortAddress").and_then(Value::as_str).is_some_and(|port| port.starts_with("Serial1")) {
        values.sort_by_key(|value| !matches!(*value, "Serial1Com2Serial2Com1" | "OnConRedirAuto"));
    }
    let spell = |value: &str| match prefixed {
        Some(present) => {
            let value = spelled(value.strip_prefix(name).unwrap_or(value), &present.into());
            Value::from(format!("{name}{}", text(&value)))
        }
        None => spelled(value, present),
    };
    values.into_iter().map(spell).collect()
}

/// Attributes of a Dell whose values depend on its boot NIC.
fn of_dell_nic(attributes: &Map<String, Value>, nic: &str) -> Vec<(&'static str, String)> {
    let enabled = attributes.get("SetBootOrderEn").and_then(Value::as_str).unwrap_or_default();
    let is_other = |device: &&str| !["", nic, "NIC.HttpDevice.1-1"].contains(device);
    let others: Vec<&str> = enabled.split(',').filter(is_other).collect();
    let mut own = vec![("HttpDev1Interface", nic.to_owned()), ("SetBootOrderEn", nic.to_owned())];
    own.extend((!others.is_empty()).then(|| ("SetBootOrderDis", others.join(","))));
    own
}

/// Whether a BMC's message calls something read-only.
pub(crate) fn says_read_only(message: &str) -> bool {
    let message = message.to_lowercase().replace(['-', ' '], "");
    message.contains("readonly") || message.contains("notwritable")
}

/// Removes the attributes that a refusal names as read-only, and returns their names.
pub(crate) fn drop_read_only(attributes: &mut Map<String, Value>, refusal: &str) -> Vec<String> {
    let is_separator = |letter: char| !letter.is_alphanumeric() && letter != '_';
    let words = refusal.split("; ").filter(|it| says_read_only(it)).flat_map(|it| it.split(is_separator));
    words.filter(|word| attributes.remove(*word).is_some()).map(str::to_owned).collect()
}

/// A table's value in the attribute's current type and spelling: some BIOSes write `Enable`, some `Enabled`.
pub(crate) fn spelled(value: &str, present: &Value) -> Value {
    match present {
        Value::Bool(_) => match value.to_ascii_lowercase().as_str() {
            "true" | "enabled" | "enable" | "yes" | "on" => true.into(),
            "false" | "disabled" | "disable" | "no" | "off" => false.into(),
            _ => value.into(),
        },
        Value::Number(_) => value.parse::<i64>().map_or_else(|_| value.into(), Value::from),
        Value::String(present) if is_switch(value) && is_switch(present) => {
            format!("{}{}", stem(value), if present.ends_with('d') { "d" } else { "" }).into()
        }
        _ => value.into(),
    }
}

/// `Enable` and `Disable` for both of their spellings; other values stay as they are.
fn stem(word: &str) -> &str {
    if is_switch(word) { word.trim_end_matches('d') } else { word }
}

fn is_switch(word: &str) -> bool {
    matches!(word, "Enable" | "Enabled" | "Disable" | "Disabled")
}

/// Active attributes with a wrong value; those that the BIOS lacks are skipped.
pub(crate) fn differences(
    class: Class,
    table: &[Attribute<'_>],
    attributes: &Map<String, Value>,
    boot_nic: Option<&str>,
) -> Vec<Difference> {
    let mut found = Vec::new();
    for (name, value) in attributes {
        let accepted = entry(table, name).map(|attribute| attribute.accepted()).unwrap_or_default();
        let is = bare(class, name, value).map_or_else(|| text(value), str::to_owned);
        let is_right = |right: &&str| stem(right) == stem(&is) || spelled(right, value) == *value;
        if !accepted.is_empty() && !accepted.iter().any(is_right) {
            found.push(Difference { attribute: name.clone(), is, should_be: accepted.join(" or ") });
        }
    }
    // The first ones are shown to operators.
    found.sort_by_key(|difference| table.iter().position(|attribute| attribute.fits(&difference.attribute)));
    if let (Class::Dell, Some(nic), Some(is)) = (class, boot_nic, attributes.get("HttpDev1Interface").map(text))
        && is != nic
        && entry(table, "HttpDev1Interface").is_none()
    {
        found.push(Difference { attribute: "HttpDev1Interface".into(), is, should_be: nic.to_owned() });
    }
    found
}

/// Returns the settings of a table that a BIOS has in none of the table's spellings.
pub(crate) fn not_found(table: &[Attribute<'_>], attributes: &Map<String, Value>) -> Vec<String> {
    let letters = |name: &str| name.replace(|letter: char| !letter.is_alphanumeric(), "");
    let found = table.iter().filter(|attribute| attributes.keys().any(|name| attribute.fits(name)));
    let mut settled: BTreeSet<String> = found.map(|attribute| letters(attribute.name)).collect();
    let mut names = Vec::new();
    // Of several entries for one attribute, the last one counts.
    for attribute in table.iter().rev() {
        let is_ignored = attribute.write.is_none() && attribute.accepted().is_empty();
        if settled.insert(letters(attribute.name)) && !is_ignored {
            names.push(attribute.name.trim_end_matches('*').to_owned());
        }
    }
    names.reverse();
    names
}

/// Whether any of these attributes shows that the BIOS is set up. If the table checks none, any attribute does.
pub(crate) fn sees_any(table: &[Attribute<'_>], attributes: &Map<String, Value>) -> bool {
    let checked: Vec<_> = table.iter().filter(|attribute| !attribute.accepted().is_empty()).collect();
    attributes.keys().any(|name| checked.is_empty() || checked.iter().any(|attribute| attribute.fits(name)))
}

/// Attributes of an iDRAC itself with a wrong value.
pub(crate) fn manager_differences(attributes: &Map<String, Value>) -> Vec<Difference> {
    let looked_at = dell::MANAGER.iter().filter(|(name, _)| dell::MANAGER_HOLDS.contains(name));
    let present = looked_at.filter_map(|(name, wanted)| Some((name, wanted, text(attributes.get(*name)?))));
    let wrong = present.filter(|(_, wanted, is)| is != *wanted);
    wrong
        .map(|(name, wanted, is)| Difference { attribute: (*name).to_owned(), is, should_be: (*wanted).to_owned() })
        .collect()
}

/// Secure boot that is on, or was when the machine booted. A BMC without the switch leaves nothing to set.
pub(crate) fn not_off(secure_boot: &Value) -> Option<Difference> {
    secure_boot["SecureBootEnable"].as_bool()?;
    let off = [("SecureBootEnable", "false"), ("SecureBootCurrentBoot", "Disabled")];
    off.into_iter().find_map(|(name, should_be)| {
        let is = text(secure_boot.get(name)?);
        let wrong = is != should_be;
        wrong.then(|| Difference { attribute: name.to_owned(), is, should_be: should_be.to_owned() })
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::vendors;

    fn desired(class: Class, active: &Map<String, Value>, boot_nic: Option<&str>) -> Map<String, Value> {
        let bios = Bios { class, active, pending: &Map::new(), registry: &Registry::default() };
        changes(&bios, vendors::bios(class), boot_nic.filter(|_| class == Class::Dell)).allowed
    }

    fn differences(class: Class, attributes: &Map<String, Value>, boot_nic: Option<&str>) -> Vec<Difference> {
        super::differences(class, vendors::bios(class), attributes, boot_nic)
    }

    fn attributes(value: Value) -> Map<String, Value> {
        value.as_object().cloned().unwrap_or_default()
    }

    #[test]
    fn only_what_a_bios_has_is_written_in_its_own_types() {
        let grace = attributes(json!({ "TPM": "Disabled", "Socket0Pcie6DisableOptionROM": true, "Other": 1 }));
        let expected = json!({ "TPM": "Enabled", "Socket0Pcie6DisableOptionROM": false });
        assert_eq!(Value::Object(desired(Class::Grace, &grace, None)), expected);
        let supermicro = attributes(
            json!({ "IPv4HTTPSupport_009F": "Disabled", "IPv4HTTPSupportX": "Disabled", "QuietBoot_00A0": true }),
        );
        let expected = json!({ "IPv4HTTPSupport_009F": "Enabled", "QuietBoot_00A0": false });
        assert_eq!(Value::Object(desired(Class::Supermicro, &supermicro, None)), expected);
        // Some BIOSes take one spelling alone.
        let short = attributes(json!({ "IPv4HTTPSupport": "Disable", "IntelVirtualizationTechnology": "Disabled" }));
        let expected = json!({ "IPv4HTTPSupport": "Enable", "IntelVirtualizationTechnology": "Enabled" });
        let written = desired(Class::Supermicro, &short, None);
        assert_eq!(differences(Class::Supermicro, &written, None), []);
        assert_eq!(Value::Object(written), expected);
        let dell = attributes(
            json!({ "BootMode": "Bios", "HttpDev1Interface": "NIC.Embedded.1-1-1", "Tpm2Hierarchy": "Enabled" }),
        );
        let expected = json!({ "BootMode": "Uefi", "HttpDev1Interface": "NIC.Slot.5-1", "Tpm2Hierarchy": "Clear" });
        assert_eq!(Value::Object(desired(Class::Dell, &dell, Some("NIC.Slot.5-1"))), expected);
        assert!(desired(Class::Generic, &dell, None).is_empty());
    }

    #[test]
    fn each_model_gets_its_own_names_and_values() {
        for (class, present, expected) in [
            (
                Class::Supermicro,
                json!({ "IPv4HTTPSupport#00F7": "Disabled", "Re-tryBoot#0033": "Disabled" }),
                json!({ "IPv4HTTPSupport#00F7": "Enabled", "Re-tryBoot#0033": "EFI Boot" }),
            ),
            (
                Class::Ami,
                json!({ "NWSK000": "NWSK000Disabled", "LEM0001": 1 }),
                json!({ "NWSK000": "NWSK000Enabled", "LEM0001": 3 }),
            ),
            (Class::Ami, json!({ "NWSK000": "Disabled", "LEM0003": 3 }), json!({ "NWSK000": "Enabled" })),
            (
                Class::Dell,
                json!({ "SerialComm": "Off", "SerialPortAddress": "Serial1Com1Serial2Com2" }),
                json!({ "SerialComm": "OnConRedirAuto", "SerialPortAddress": "Serial1Com2Serial2Com1" }),
            ),
            (
                Class::Dell,
                json!({ "SetBootOrderEn": "NIC.HttpDevice.1-1,AHCI.SL.6-2", "SetBootOrderDis": "" }),
                json!({ "SetBootOrderEn": "NIC.Slot.5-1", "SetBootOrderDis": "AHCI.SL.6-2" }),
            ),
        ] {
            let written = desired(class, &attributes(present), Some("NIC.Slot.5-1"));
            assert_eq!(differences(class, &written, None), []);
            assert_eq!(Value::Object(written), expected);
        }
    }

    #[test]
    fn what_differs_is_named_with_what_it_should_be() {
        let dell =
            attributes(json!({ "SerialPortAddress": "Com1", "TpmSecurity": "Off", "HttpDev1Interface": "NIC.A" }));
        let found = differences(Class::Dell, &dell, Some("NIC.B"));
        let words: Vec<String> = found.iter().map(ToString::to_string).collect();
        assert_eq!(words, ["TpmSecurity is Off, not On", "HttpDev1Interface is NIC.A, not NIC.B"]);
        let grace = attributes(json!({ "TPM": "Enabled", "Socket0Pcie6DisableOptionROM": false }));
        assert_eq!(differences(Class::Grace, &grace, None), []);
    }
}
