//! The `infiniband` part of the site file.

use std::str::FromStr;

use types::infiniband::{FabricSettings, KeyPool};

use super::section::Section;

/// A PCI address, with or without a port number, as ports' slots are stored.
struct Slot(String);

impl FromStr for Slot {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim().to_lowercase();
        let (address, port) = text.split_once('/').unwrap_or((&text, "1"));
        let shape: String = address.chars().map(|one| if one.is_ascii_hexdigit() { 'x' } else { one }).collect();
        match (shape.as_str(), port.parse::<u8>()) {
            ("xxxx:xx:xx.x", Ok(1..)) => Ok(Self(text)),
            ("xx:xx.x", Ok(1..)) => Ok(Self(format!("0000:{text}"))),
            _ => Err("is not a slot such as 0000:3b:00.0, or 0000:3b:00.0/2 for one of its ports"),
        }
    }
}

/// Reads `infiniband`, and the unused ports of the SKUs.
pub(super) fn read(root: &Section<'_>) -> Option<FabricSettings> {
    let unused = |sku: &Section<'_>| {
        Some((sku.value("name")?, sku.list::<Slot>("unused_ib_ports").into_iter().map(|slot| slot.0).collect()))
    };
    let unused_ports = root.sections("skus").iter().filter_map(unused).collect();
    let section = root.section("infiniband")?;
    section.only(&["pkey_pool", "waive"]);
    let waived = section.list("waive").into_iter().collect();
    let pool = section.required_section("pkey_pool", ": give first and last, as in `{first: 0x100, last: 0x7ff}`")?;
    pool.only(&["first", "last"]);
    let (first, last) = (pool.required("first"), pool.required("last"));
    let pool = KeyPool::new(first?, last?);
    if pool.is_none() {
        section.fault("pkey_pool", "its first key is above its last");
    }
    let mut settings = FabricSettings::new(pool?);
    (settings.waived, settings.unused_ports) = (waived, unused_ports);
    Some(settings)
}
