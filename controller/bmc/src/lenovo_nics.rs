//! The order of a Lenovo XCC's NICs: a resource of its own, or BIOS attributes on firmware without that. For
//! [`crate::boot`].

use serde_json::{Map, Value, json};
use types::MacAddress;

use crate::{BmcError, bios_resource, machine::Machine, transport::Resource};

/// Followed by the position, from 1.
const PRIORITY: &str = "BootOrder_NetworkPriority_";

/// The order for the next boot, and where it is changed.
pub(crate) enum NicOrder {
    Resource(Resource),
    Attributes(Resource),
}

impl NicOrder {
    pub(crate) async fn read(machine: &Machine<'_>, system: &Resource) -> Result<Self, BmcError> {
        let path = machine.call.member(&system.below("Oem/Lenovo/BootSettings"), "BootOrder.NetworkBootOrder").await?;
        Ok(match machine.call.find(&path).await? {
            Some(order) => Self::Resource(order),
            None => Self::Attributes(bios_resource::filled(machine).await?),
        })
    }

    /// The first entry.
    pub(crate) fn first(&self) -> Option<&str> {
        match self {
            Self::Resource(order) => order.body["BootOrderNext"][0].as_str(),
            Self::Attributes(bios) => bios.body["Attributes"][format!("{PRIORITY}1")].as_str(),
        }
    }

    /// The MAC addresses with which its entries end, in lower case.
    pub(crate) fn macs(&self) -> Vec<String> {
        let entries: Vec<&Value> = match self {
            Self::Resource(order) => order.body["BootOrderSupported"].as_array().into_iter().flatten().collect(),
            Self::Attributes(bios) => {
                let all = bios.body["Attributes"].as_object().into_iter().flatten();
                all.filter(|(name, _)| name.starts_with(PRIORITY)).map(|(_, entry)| entry).collect()
            }
        };
        let mac = |entry: &Value| entry.as_str()?.rsplit(' ').next()?.parse::<MacAddress>().ok();
        entries.into_iter().filter_map(mac).map(|mac| mac.to_string()).collect()
    }

    /// Path and body of the change that puts the wanted entry first; `None` if there is no such entry.
    pub(crate) fn with_first(&self, is_wanted: impl Fn(&str) -> bool) -> Option<(String, Value)> {
        match self {
            Self::Resource(order) => {
                let all = order.body["BootOrderSupported"].as_array()?.iter().filter_map(Value::as_str);
                let (front, back): (Vec<&str>, Vec<&str>) = all.partition(|entry| is_wanted(entry));
                let is_found = !front.is_empty();
                let next = [front, back].concat();
                is_found.then(|| (order.path.clone(), json!({ "BootOrderNext": next })))
            }
            Self::Attributes(bios) => {
                let mut all = bios.body["Attributes"].as_object()?.iter();
                let (position, wanted) =
                    all.find(|(name, value)| name.starts_with(PRIORITY) && value.as_str().is_some_and(&is_wanted))?;
                // Two positions may not have the same entry.
                let mut swapped = Map::new();
                swapped.insert(position.clone(), self.first()?.into());
                swapped.insert(format!("{PRIORITY}1"), wanted.clone());
                Some((Machine::settings_path(bios), json!({ "Attributes": swapped })))
            }
        }
    }
}
