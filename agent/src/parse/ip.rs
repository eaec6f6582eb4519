//! Parsers of the JSON of `ip` and `bridge`.

use serde::{Deserialize, Serialize};

use super::{fault::ParseFault, nv_objects::json};

/// A link in `ip -j link show` or `ip -j address show`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// Name of the interface.
    #[serde(rename = "ifname", default)]
    pub name: String,
    /// MAC address.
    pub address: Option<String>,
    /// `UP`, `DOWN`, `UNKNOWN`, …
    #[serde(rename = "operstate")]
    pub state: Option<String>,
    /// Largest packet, in bytes.
    pub mtu: Option<u32>,
    /// `ether`, `loopback`, …
    pub link_type: Option<String>,
    /// `UP`, `LOWER_UP`, …
    #[serde(default)]
    pub flags: Vec<String>,
    /// The bridge or VRF that it belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub master: Option<String>,
    /// How often the carrier came up, with `ip -s`.
    pub carrier_up_count: Option<u32>,
    /// How often the carrier went down.
    pub carrier_down_count: Option<u32>,
}

impl Link {
    /// Whether it has a flag such as `UP`.
    #[must_use]
    pub fn is(&self, flag: &str) -> bool {
        self.flags.iter().any(|it| it == flag)
    }
}

/// Reads `ip -j link show` or `ip -j address show`. `ip` prints `{}` for each link that a filter leaves out.
///
/// # Errors
/// [`ParseFault`] if the text is not a list of links.
pub fn links(text: &str) -> Result<Vec<Link>, ParseFault> {
    const OUTPUT: &str = "ip -j link show";
    let mut links: Vec<Link> = json(OUTPUT, text, "a JSON list of links")?;
    // An entry that has nothing but the addresses which a filter found is as empty.
    links.retain(|link| !link.name.is_empty() || link.state.is_some() || !link.flags.is_empty());
    match links.iter().any(|link| link.name.is_empty()) {
        true => Err(ParseFault::at(OUTPUT, text, text, "links that have `ifname`")),
        false => Ok(links),
    }
}

/// An entry of `bridge -j fdb show`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FdbEntry {
    /// MAC address.
    #[serde(default)]
    pub mac: String,
    /// Interface behind which it is.
    #[serde(default)]
    pub ifname: String,
    /// VLAN, where it has one.
    pub vlan: Option<u16>,
    /// `permanent` for the DPU's own; empty for a learned one.
    #[serde(default)]
    pub state: String,
}

impl FdbEntry {
    /// Whether it was learned from traffic.
    #[must_use]
    pub fn is_learned(&self) -> bool {
        self.state != "permanent"
    }
}

/// Reads `bridge -j fdb show`, without empty entries.
///
/// # Errors
/// [`ParseFault`] if the text is not a list of entries.
pub fn fdb(text: &str) -> Result<Vec<FdbEntry>, ParseFault> {
    const OUTPUT: &str = "bridge -j fdb show";
    let mut entries: Vec<FdbEntry> = json(OUTPUT, text, "a JSON list of forwarding entries")?;
    entries.retain(|entry| !entry.mac.is_empty() || !entry.ifname.is_empty());
    match entries.iter().any(|entry| entry.mac.is_empty() || entry.ifname.is_empty()) {
        true => Err(ParseFault::at(OUTPUT, text, text, "entries that have `mac` and `ifname`")),
        false => Ok(entries),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_entries_are_skipped() {
        let read = links(r#"[{},{"ifname":"x"},{"addr_info":[{}]}]"#).unwrap();
        assert_eq!(read.iter().map(|link| link.name.as_str()).collect::<Vec<_>>(), ["x"]);
        assert_eq!(fdb(r#"[{},{"mac":"02:00:5e:00:00:01","ifname":"x"}]"#).unwrap().len(), 1);
        assert!(links(r#"[{"operstate":"UP"}]"#).is_err() && fdb(r#"[{"ifname":"x"}]"#).is_err());
    }
}
