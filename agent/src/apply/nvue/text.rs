//! Other forms of a configuration's text. Pure.

use serde_json::{Value, json};

use super::outcome::NvueFault;

/// The `set` part of NVUE's file, as JSON: neither the header nor the wrapper belongs in a revision.
pub(super) fn set_of(text: &str) -> Result<Value, NvueFault> {
    let refused = |reason| NvueFault::Refused { step: "replace", reason };
    let entries: Vec<Value> = serde_yaml::from_str(text).map_err(|error| refused(error.to_string()))?;
    let set = entries.into_iter().find_map(|mut entry| entry.get_mut("set").map(Value::take));
    set.filter(Value::is_object).ok_or_else(|| refused("the file sets nothing".to_owned()))
}

/// A text that is another revision to NVUE and forwards in the same way: the loopback interface has another description. It
/// is JSON, which is YAML too and keeps the types of all values.
pub(super) fn with_description(text: &str) -> Result<String, NvueFault> {
    let mut set = set_of(text)?;
    let mut place = Some(&mut set);
    for key in ["interface", "lo", "description"] {
        place = place.and_then(Value::as_object_mut).map(|map| map.entry(key).or_insert_with(|| json!({})));
    }
    if let Some(description) = place {
        const AGAIN: &str = "dpu-agent applies this configuration again";
        *description = json!(if *description == AGAIN { "dpu-agent compares this configuration" } else { AGAIN });
    }
    Ok(format!("{:#}\n", json!([{ "set": set }])))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_set_goes_into_a_revision() {
        let text = "- header:\n    version: x\n- set:\n    evpn:\n      enable: on\n    vlan:\n      '10': {}\n";
        assert_eq!(set_of(text).unwrap(), json!({ "evpn": { "enable": "on" }, "vlan": { "10": {} } }));
        assert!(set_of("- header: {}\n").is_err());
        assert!(set_of("{").is_err());
    }

    #[test]
    fn a_description_is_the_only_difference() {
        let text = "- set: {interface: {lo: {type: loopback}}, router: {password: '0123'}}";
        let mut other = set_of(&with_description(text).unwrap()).unwrap();
        assert!(other["interface"]["lo"].as_object_mut().unwrap().remove("description").unwrap().is_string());
        assert_eq!(other, set_of(text).unwrap());
        let once = with_description(text).unwrap();
        assert_ne!(with_description(&once).unwrap(), once);
    }
}
