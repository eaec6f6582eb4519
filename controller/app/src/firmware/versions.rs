//! Compares installed firmware with the catalogue. Pure.

use bmc::InstalledFirmware;

use super::{
    catalogue::{Component, HostFirmware},
    version_order::order,
};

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
    /// An update might be a downgrade.
    #[error(
        "it is not known whether `{component}` {installed} is older than the catalogue's {wanted}: write the version \
         as the BMC does, or install it yourself"
    )]
    Unordered {
        /// Its name in the catalogue, e.g. `uefi`.
        component: String,
        /// The version that the BMC reports.
        installed: String,
        /// The version in the catalogue.
        wanted: String,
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
            let Some(order) = order(version, &self.version) else {
                return Err(VersionFault::Unordered {
                    component: self.name.clone(),
                    installed: types::excerpt(version),
                    wanted: self.version.clone(),
                });
            };
            if order.is_lt() {
                older = Some(version.as_str());
            }
        }
        Ok(older)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::firmware::catalogue::UpdateMethod;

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
        assert_eq!(told(&[("HostBMC_0", "2.0b"), ("CX7_0", "28.40")]), Ok(None));
        let unordered = told(&[("HostBMC_0", "2.0"), ("CX7_0", "28.39"), ("CX7_1", "N/A")]).unwrap_err();
        assert!(unordered.starts_with("it is not known whether `nic` N/A is older than the catalogue's 28.40"));
        let missing = "the firmware inventory has no `CX7_*`, which the catalogue names for `nic`";
        assert_eq!(told(&[("HostBMC_0", "2.1")]), Err(missing.to_owned()));
        assert_eq!(
            told(&[("HostBMC_0", "")]),
            Err("the BMC does not tell the version of `bmc` (HostBMC_0)".to_owned())
        );
    }
}
