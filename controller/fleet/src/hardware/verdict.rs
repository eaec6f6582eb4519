//! Which SKU of the site file a host has, and whether it is built so.

use types::Sku;

use super::summary::HardwareSummary;
use crate::records::Host;

/// The label that assigns a SKU to a host.
pub const SKU_LABEL: &str = "sku";

/// The difference of a host that cannot be compared.
const NO_INVENTORY: &str = "the host has reported no inventory";

/// A host compared with the SKUs of the site file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SkuVerdict {
    /// It has this SKU.
    Compared {
        /// The SKU.
        name: String,
        /// Empty if the host is built as the SKU says.
        differences: Vec<String>,
    },
    /// Its label names a SKU that is not defined.
    Undefined(String),
    /// It has none, and none matches; with the nearest SKU and the differences from it.
    Unmatched(String, Vec<String>),
}

impl SkuVerdict {
    /// A host's SKU is that of its label, or else the one that it has matched before, or else the first that it matches.
    /// `None` in a site without SKUs.
    #[must_use]
    pub fn of(skus: &[Sku], host: &Host, hardware: &HardwareSummary) -> Option<Self> {
        if skus.is_empty() {
            return None;
        }
        let named = |name: &str| skus.iter().find(|sku| sku.name == name);
        let differences = |sku: &Sku| match &hardware.bill {
            Some(bill) => sku.differences(bill),
            None => vec![NO_INVENTORY.to_owned()],
        };
        let compared = |sku: &Sku| Self::Compared { name: sku.name.clone(), differences: differences(sku) };
        if let Some(label) = host.value_of(SKU_LABEL) {
            return Some(named(label).map_or_else(|| Self::Undefined(label.to_owned()), compared));
        }
        if let Some(sku) = hardware.matched_sku.as_deref().and_then(named) {
            return Some(compared(sku));
        }
        let all = skus.iter().map(|sku| (sku, differences(sku)));
        let (nearest, differences) = all.min_by_key(|(_, differences)| differences.len())?;
        let name = nearest.name.clone();
        Some(if differences.is_empty() {
            Self::Compared { name, differences }
        } else {
            Self::Unmatched(name, differences)
        })
    }

    /// The SKU that the host has.
    #[must_use]
    pub fn sku(&self) -> Option<&str> {
        match self {
            Self::Compared { name, .. } | Self::Undefined(name) => Some(name),
            Self::Unmatched(..) => None,
        }
    }

    /// What is wrong, for operators.
    #[must_use]
    pub fn fault(&self) -> Option<String> {
        match self {
            Self::Compared { differences, .. } if differences.is_empty() => None,
            Self::Compared { name, differences } => Some(format!("SKU {name}: {}", differences.join("; "))),
            Self::Undefined(name) => Some(format!("the site file has no SKU {name}")),
            Self::Unmatched(_, differences) if differences == &[NO_INVENTORY] => Some(NO_INVENTORY.to_owned()),
            Self::Unmatched(nearest, differences) => {
                Some(format!("no SKU matches, the nearest is {nearest}: {}", differences.join("; ")))
            }
        }
    }
}
