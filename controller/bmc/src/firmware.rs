//! Installed firmware, from the BMC's inventory. For [`crate::service`].

use serde_json::Value;

use crate::{
    BmcError, Class,
    machine::Machine,
    pattern::fits,
    transport::{Resource, id_of},
};

/// Vendor and model of a machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Model {
    /// Class of its BMC.
    pub class: Class,
    /// The model as the BMC reports it; empty if it does not.
    pub name: String,
}

/// One member of a BMC's firmware inventory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InstalledFirmware {
    /// As the BMC names it in its inventory.
    pub id: String,
    /// Its version, without the vendor's prefix; empty if the BMC does not report it.
    pub version: String,
}

/// The inventory id of a component's firmware on BMCs of a class, as a pattern; none if it is not known.
#[must_use]
pub fn inventory_of(class: Class, component: &str) -> Option<&'static str> {
    match (class, component) {
        (Class::Dell, "bmc") => Some("Installed-*__iDRAC.*"),
        (Class::Dell, "uefi") => Some("Installed-*__BIOS.Setup.*"),
        (Class::Hpe, "bmc") => Some("1"),
        (Class::Hpe, "uefi") => Some("2"),
        (Class::LenovoXcc, "bmc") => Some("BMC-Primary"),
        (Class::LenovoXcc, "uefi") => Some("UEFI"),
        (Class::Supermicro, "bmc") => Some("BMC"),
        (Class::Supermicro, "uefi") => Some("BIOS"),
        (Class::Viking, "bmc") => Some("HostBMC_0"),
        (Class::Viking, "uefi") => Some("HostBIOS_0"),
        (Class::Grace, "bmc") => Some("FW_BMC_0"),
        (Class::Grace, "uefi") => Some("HGX_FW_CPU_0"),
        // BlueField-2 writes a hash in front.
        (Class::BlueField, "bmc") => Some("*BMC_Firmware"),
        (Class::BlueField, "cec") => Some("Bluefield_FW_ERoT"),
        (Class::BlueField, "nic") => Some("DPU_NIC"),
        (Class::BlueField, "uefi") => Some("DPU_UEFI"),
        _ => None,
    }
}

/// The update service.
pub(crate) async fn service(machine: &Machine<'_>) -> Result<Resource, BmcError> {
    machine.call.get(&machine.call.service("UpdateService").await?).await
}

/// Paths of the inventory's members whose ids match one of these patterns.
pub(crate) async fn members(machine: &Machine<'_>, wanted: &[String]) -> Result<Vec<String>, BmcError> {
    let paths = machine.call.members(&machine.call.of_service("UpdateService", "FirmwareInventory").await?).await?;
    Ok(paths.into_iter().filter(|path| wanted.iter().any(|pattern| fits(pattern, id_of(path)))).collect())
}

/// Vendor and model of the machine.
pub(crate) async fn model(machine: &Machine<'_>) -> Result<Model, BmcError> {
    let name = match machine.class {
        // The system resource is the same for all models of DPUs.
        Class::BlueField => machine.call.root().await?["Product"].clone(),
        // A GB200 or GH200 may name its model only in the service root.
        Class::Grace if machine.system().await?.body["Model"].is_null() => {
            machine.call.root().await?["Product"].clone()
        }
        _ => machine.system().await?.body["Model"].clone(),
    };
    Ok(Model { class: machine.class, name: text(&name).to_owned() })
}

/// Reads only the members that match: some inventories have a hundred, and each is a request.
pub(crate) async fn read(machine: &Machine<'_>, wanted: &[String]) -> Result<Vec<InstalledFirmware>, BmcError> {
    let mut installed = Vec::new();
    for path in members(machine, wanted).await? {
        let told = machine.call.get(&path).await?.body["Version"].clone();
        let version = plain_version(machine.class, text(&told)).to_owned();
        installed.push(InstalledFirmware { id: id_of(&path).to_owned(), version });
    }
    Ok(installed)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default().trim()
}

/// A version without the vendor's additions: the build on Lenovo, the machine on Grace, family and date on HPE.
#[must_use]
pub fn plain_version(class: Class, version: &str) -> &str {
    match class {
        Class::Hpe => {
            let number = version.split_once(" v").map_or(version, |(_, number)| number);
            number.split(' ').next().unwrap_or(number)
        }
        Class::LenovoXcc => version.rsplit('-').next().unwrap_or(version),
        Class::Grace => version.strip_prefix("GB200Nvl-").unwrap_or(version),
        _ => version,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_stands_for_anything() {
        for (pattern, id, holds) in [
            ("UEFI", "UEFI", true),
            ("UEFI", "UEFI-Backup", false),
            ("Installed-*__BIOS.Setup.*", "Installed-159-2.1.5__BIOS.Setup.1-1", true),
            ("Installed-*__BIOS.Setup.*", "Previous-159-2.1.5__BIOS.Setup.1-1", false),
            ("Installed-*__BIOS.Setup.*", "Installed-0-7.10__iDRAC.Embedded.1-1", false),
            ("*BMC_Firmware", "6f9a_BMC_Firmware", true),
            ("*", "", true),
            ("*é", "aé", true),
        ] {
            assert_eq!(fits(pattern, id), holds, "{pattern} {id}");
        }
    }

    #[test]
    fn a_version_stands_without_its_vendors_prefix() {
        for (class, told, version) in [
            (Class::LenovoXcc, "AFBT58B-5.70", "5.70"),
            (Class::Grace, "GB200Nvl-25.01-C", "25.01-C"),
            (Class::Hpe, "U54 v1.40 (03/08/2023)", "1.40"),
            (Class::Hpe, "1.55 Sep 20 2023", "1.55"),
            (Class::Hpe, "iLO 6 v1.55", "1.55"),
            (Class::Dell, "7.10.30.00", "7.10.30.00"),
            (Class::BlueField, "BF-24.10-17", "BF-24.10-17"),
        ] {
            assert_eq!(plain_version(class, told), version);
        }
    }
}
