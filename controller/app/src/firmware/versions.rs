//! Compares installed firmware with the catalogue. Pure.

use bmc::InstalledFirmware;
use rules::version_numbers;

use super::catalogue::{Component, HostFirmware};

/// Why a component cannot be compared.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VersionFault {
    /// The BMC's inventory does not list it.
    #[error("the firmware inventory has no `{inventory}`, which the catalogue names for `{component}`")]
    Missing {
        /// Its name in the catalogue, e.g. `uefi`.
        component: String,
        /// The pattern of its id.
        inventory: String,
    },
    /// The BMC does not report its version.
    #[error("the BMC does not tell the version of `{component}` ({id})")]
    Untold {
        /// Its name in the catalogue, e.g. `uefi`.
        component: String,
        /// Its id in the inventory.
        id: String,
    },
}

/// A component with an outdated version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Gap<'c> {
    /// The catalogue's entry for it.
    pub component: &'c Component,
    /// The installed version.
    pub has: String,
}

impl HostFirmware {
    /// Patterns of the inventory ids to read.
    pub fn inventory(&self) -> Vec<String> {
        self.components.iter().map(|component| component.inventory.clone()).collect()
    }

    /// The first outdated component, in the order of the catalogue.
    pub(crate) fn first_gap(&self, installed: &[InstalledFirmware]) -> Result<Option<Gap<'_>>, VersionFault> {
        for component in &self.components {
            if let Some(has) = component.older(installed)? {
                return Ok(Some(Gap { component, has: has.to_owned() }));
            }
        }
        Ok(None)
    }
}

impl Component {
    /// The installed version if it is outdated. A component can have several inventory members.
    pub fn older<'i>(&self, installed: &'i [InstalledFirmware]) -> Result<Option<&'i str>, VersionFault> {
        let mut own = installed.iter().filter(|member| bmc::fits(&self.inventory, &member.id)).peekable();
        if own.peek().is_none() {
            return Err(VersionFault::Missing { component: self.name.clone(), inventory: self.inventory.clone() });
        }
        let mut older = None;
        for InstalledFirmware { id, version } in own {
            if version.is_empty() {
                return Err(VersionFault::Untold { component: self.name.clone(), id: id.clone() });
            }
            if !is_as_new(version, &self.version) {
                older = Some(version.as_str());
            }
        }
        Ok(older)
    }
}

/// Compares by number, and by text if the numbers are equal, as some vendors count on in letters. Versions that begin
/// differently cannot be compared: then the installed one is not accepted.
fn is_as_new(version: &str, wanted: &str) -> bool {
    let prefix = |text: &str| text.split(|letter: char| letter.is_ascii_digit()).next().map(str::to_owned);
    let (has, needs) = (version_numbers(version), version_numbers(wanted));
    (has > needs && prefix(version) == prefix(wanted)) || (has == needs && version.contains(wanted))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::firmware::catalogue::UpdateMethod;

    #[test]
    fn versions_are_as_new_by_number_and_then_by_name() {
        for (version, wanted, holds) in [
            ("7.10.30.00", "7.10.30.00", true),
            ("7.10.30.00", "7.20.10.05", false),
            ("2.14.1", "2.5.0", true),
            ("BF-24.10-17", "24.10-17", true),
            ("P79 v1.50", "P79 v1.45", true),
            ("P79 v1.45", "2.10", false),
            ("25.01-C", "25.01-D", false),
            ("25.01-D", "25.01-D", true),
            ("unknown", "1.0", false),
        ] {
            assert_eq!(is_as_new(version, wanted), holds, "{version} for {wanted}");
        }
    }

    #[test]
    fn the_first_component_that_is_behind_is_named() {
        let component = |name: &str, inventory: &str, version: &str| Component {
            name: name.into(),
            inventory: inventory.into(),
            version: version.into(),
            reset_before: false,
            power_drains: 0,
            method: UpdateMethod::Manual,
        };
        let entry = HostFirmware {
            vendor: bmc::Class::Viking,
            models: Vec::new(),
            components: vec![component("bmc", "HostBMC_0", "2.0"), component("nic", "CX7_*", "28.40")],
        };
        let told = |members: &[(&str, &str)]| {
            let members: Vec<_> = members
                .iter()
                .map(|(id, version)| InstalledFirmware { id: (*id).into(), version: (*version).into() })
                .collect();
            let gap = entry.first_gap(&members).map(|gap| gap.map(|gap| (gap.component.name.clone(), gap.has)));
            gap.map_err(|fault| fault.to_string())
        };
        let gap = |name: &str, has: &str| Ok(Some((name.to_owned(), has.to_owned())));
        assert_eq!(told(&[("HostBMC_0", "1.9"), ("CX7_0", "28.40")]), gap("bmc", "1.9"));
        assert_eq!(told(&[("HostBMC_0", "2.0"), ("CX7_0", "28.40"), ("CX7_1", "28.39")]), gap("nic", "28.39"));
        assert_eq!(told(&[("HostBMC_0", "2.1"), ("CX7_0", "28.40")]), Ok(None));
        let missing = "the firmware inventory has no `CX7_*`, which the catalogue names for `nic`";
        assert_eq!(told(&[("HostBMC_0", "2.1")]), Err(missing.to_owned()));
        assert_eq!(
            told(&[("HostBMC_0", "")]),
            Err("the BMC does not tell the version of `bmc` (HostBMC_0)".to_owned())
        );
    }
}
