//! The table `[discovery]`: which BlueFields in a new host are not its DPUs.

use std::collections::BTreeMap;

use serde::Deserialize;

/// How expected hosts are paired with their DPUs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Discovery {
    /// Beginnings of the part numbers of BlueFields that the site does not manage, such as `900-9D3D4` for SuperNICs.
    /// Hosts are added without them, and the site does not control their traffic.
    #[serde(deserialize_with = "part_numbers")]
    pub unmanaged_cards: Vec<String>,
    /// The same by instance type. A type's list replaces `unmanaged_cards` for its hosts.
    #[serde(deserialize_with = "part_numbers_by_type")]
    pub unmanaged_cards_by_type: BTreeMap<String, Vec<String>>,
    /// `boot.hosts_without_dpus`: such a host needs a boot port.
    #[serde(skip)]
    pub boots_without_dpus: bool,
}

impl Discovery {
    /// Whether a card with this part number is left out of a host of this type.
    #[must_use]
    pub fn is_unmanaged(&self, instance_type: &str, part_number: &str) -> bool {
        let declared = self.unmanaged_cards_by_type.get(instance_type).unwrap_or(&self.unmanaged_cards);
        declared.iter().any(|start| part_number.to_ascii_uppercase().starts_with(start))
    }
}

/// The beginning of a part number, in upper case. An empty one would fit every card.
#[derive(Deserialize)]
#[serde(try_from = "String")]
struct PartNumber(String);

impl TryFrom<String> for PartNumber {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        match text.trim() {
            start if start.is_empty() || start.contains('*') => {
                Err("expected the beginning of a part number, like \"900-9D3D4\"")
            }
            start => Ok(Self(start.to_ascii_uppercase())),
        }
    }
}

fn texts(parts: Vec<PartNumber>) -> Vec<String> {
    parts.into_iter().map(|part| part.0).collect()
}

fn part_numbers<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    Vec::deserialize(from).map(texts)
}

fn part_numbers_by_type<'de, D: serde::Deserializer<'de>>(from: D) -> Result<BTreeMap<String, Vec<String>>, D::Error> {
    Ok(BTreeMap::<String, _>::deserialize(from)?.into_iter().map(|(name, parts)| (name, texts(parts))).collect())
}

#[cfg(test)]
mod tests {
    use crate::config::Config;

    #[test]
    fn a_part_number_that_would_fit_all_cards_or_none_is_refused() {
        for text in ["unmanaged_cards = [' ']", "unmanaged_cards_by_type.hgx = ['900-9D3D4*']"] {
            let error = Config::parse("c", &format!("[discovery]\n{text}")).unwrap_err().to_string();
            assert!(error.contains("line 2") && error.contains("the beginning of a part number"), "{error}");
        }
    }
}
