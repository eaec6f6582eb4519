//! BIOS settings of a class: what to write, and what to expect after the next boot. Pure functions of the vendors'
//! tables and a BIOS's attributes.

use serde_json::{Map, Value};

use crate::{
    Class,
    vendors::{self, Attribute, ami, dell},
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

fn known<'a>(
    attributes: &'a Map<String, Value>,
    attribute: &'a Attribute,
) -> impl Iterator<Item = (&'a String, &'a Value)> {
    attributes.iter().filter(|(name, _)| attribute.fits(name))
}

/// The attributes that matter in this BIOS.
fn table(class: Class, attributes: &Map<String, Value>) -> impl Iterator<Item = &'static Attribute> {
    let is_gb300 = attributes.get("NWSK000").is_some_and(|value| bare(class, "NWSK000", value).is_some());
    vendors::bios(class).iter().chain(if is_gb300 { ami::GB300 } else { &[] })
}

/// A value without the attribute's name, if it begins with that: a Lenovo GB300 writes `NWSK000Enabled`.
fn bare<'v>(class: Class, name: &str, value: &'v Value) -> Option<&'v str> {
    value.as_str()?.strip_prefix(name).filter(|_| class == Class::Ami)
}

/// The text of a value, as tables write it.
fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// What to write to a BIOS with these attributes: those of the table that it has, in its own types. `boot_nic` is the
/// id of the network function with the boot MAC, for BIOSes that need it.
pub(crate) fn desired(class: Class, attributes: &Map<String, Value>, boot_nic: Option<&str>) -> Map<String, Value> {
    let mut desired = Map::new();
    for attribute in table(class, attributes) {
        let Some(value) = attribute.write else { continue };
        for (name, present) in known(attributes, attribute) {
            let value = match bare(class, name, present) {
                // How it spells the values that are not checked is not known.
                Some(_) if attribute.holds.is_empty() => continue,
                Some(present) => format!("{name}{}", text(&spelled(value, &present.into()))).into(),
                None => spelled(value, present),
            };
            desired.insert(name.clone(), value);
        }
    }
    if class == Class::Dell {
        let own = of_dell(attributes, boot_nic).into_iter().filter(|(name, _)| attributes.contains_key(*name));
        desired.extend(own.map(|(name, value)| (name.to_owned(), value.into())));
    }
    desired
}

/// Attributes of a Dell whose values depend on the machine.
fn of_dell(attributes: &Map<String, Value>, boot_nic: Option<&str>) -> Vec<(&'static str, String)> {
    let present = |name: &str| attributes.get(name).and_then(Value::as_str).unwrap_or_default();
    let mut own = Vec::new();
    // Machines with two serial ports have other values.
    if present("SerialPortAddress").starts_with("Serial1") {
        own.extend([("SerialPortAddress", "Serial1Com2Serial2Com1".into()), ("SerialComm", "OnConRedirAuto".into())]);
    }
    if let Some(nic) = boot_nic {
        own.extend([("HttpDev1Interface", nic.into()), ("SetBootOrderEn", nic.into())]);
        let is_other = |device: &&str| !["", nic, "NIC.HttpDevice.1-1"].contains(device);
        let others: Vec<&str> = present("SetBootOrderEn").split(',').filter(is_other).collect();
        own.extend((!others.is_empty()).then(|| ("SetBootOrderDis", others.join(","))));
    }
    own
}

/// A table's value in the attribute's current type and spelling: some BIOSes write `Enable`, some `Enabled`.
pub(crate) fn spelled(value: &str, present: &Value) -> Value {
    match present {
        Value::Bool(_) => Value::Bool(matches!(value, "true" | "Enabled" | "Enable")),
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
pub(crate) fn differences(class: Class, attributes: &Map<String, Value>, boot_nic: Option<&str>) -> Vec<Difference> {
    let mut found = Vec::new();
    for attribute in table(class, attributes).filter(|attribute| !attribute.holds.is_empty()) {
        for (name, value) in known(attributes, attribute) {
            let is = bare(class, name, value).map_or_else(|| text(value), str::to_owned);
            if !attribute.holds.iter().any(|held| stem(held) == stem(&is)) {
                found.push(Difference { attribute: name.clone(), is, should_be: attribute.holds.join(" or ") });
            }
        }
    }
    if let (Class::Dell, Some(nic), Some(is)) = (class, boot_nic, attributes.get("HttpDev1Interface").map(text))
        && is != nic
    {
        found.push(Difference { attribute: "HttpDev1Interface".into(), is, should_be: nic.to_owned() });
    }
    found
}

/// Whether any of these attributes shows that the BIOS is set up.
pub(crate) fn sees_any(class: Class, attributes: &Map<String, Value>) -> bool {
    let mut looked_at = vendors::bios(class).iter().filter(|attribute| !attribute.holds.is_empty());
    looked_at.any(|attribute| known(attributes, attribute).next().is_some())
}

/// The same for the attributes of an iDRAC itself.
pub(crate) fn manager_differences(attributes: &Map<String, Value>) -> Vec<Difference> {
    let looked_at = dell::MANAGER.iter().filter(|(name, _)| dell::MANAGER_HOLDS.contains(name));
    let present = looked_at.filter_map(|(name, wanted)| Some((name, wanted, text(attributes.get(*name)?))));
    let wrong = present.filter(|(_, wanted, is)| is != *wanted);
    wrong
        .map(|(name, wanted, is)| Difference { attribute: (*name).to_owned(), is, should_be: (*wanted).to_owned() })
        .collect()
}

/// Secure boot that is on, or was when the machine booted.
pub(crate) fn not_off(secure_boot: &Value) -> Option<Difference> {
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
                json!({ "NWSK000": "NWSK000Disabled", "LEM0003": 3 }),
                json!({ "NWSK000": "NWSK000Enabled", "LEM0003": 50 }),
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
