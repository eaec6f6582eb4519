//! Dell iDRAC.

use super::tables::{Attribute, Opening, Part, Place, once, set};

pub(super) const BIOS: &[Attribute<'_>] = &[
    set("InBandManageabilityInterface", "Disabled", &["Disabled"]),
    set("UefiVariableAccess", "Standard", &["Standard"]),
    set("SerialComm", "OnConRedir", &["OnConRedirAuto", "OnConRedir"]),
    set("SerialPortAddress", "Com1", &["Serial1Com2Serial2Com1", "Com1"]),
    set("FailSafeBaud", "115200", &["115200"]),
    set("ConTermType", "Vt100Vt220", &["Vt100Vt220"]),
    set("RedirAfterBoot", "Enabled", &["Enabled"]),
    set("SriovGlobalEnable", "Enabled", &["Enabled"]),
    set("TpmSecurity", "On", &["On"]),
    // Becomes `Enabled` with the boot that clears it.
    set("Tpm2Hierarchy", "Clear", &["Enabled"]),
    set("Tpm2Algorithm", "SHA256", &["SHA256"]),
    once("BootMode", "Uefi"),
    set("HttpDev1EnDis", "Enabled", &["Enabled"]),
    set("PxeDev1EnDis", "Disabled", &["Disabled"]),
    once("HttpDev1TlsMode", "None"),
];

/// Attributes of the iDRAC itself, which are set together with the BIOS and take effect at once.
pub(crate) const MANAGER: &[(&str, &str)] = &[
    ("WebServer.1.HostHeaderCheck", "Disabled"),
    ("IPMILan.1.Enable", "Enabled"),
    ("OS-BMC.1.AdminState", "Disabled"),
    ("SSH.1.Enable", "Enabled"),
    ("SerialRedirection.1.Enable", "Enabled"),
    ("IPMISOL.1.Enable", "Enabled"),
    ("IPMISOL.1.BaudRate", "115200"),
    ("IPMISOL.1.MinPrivilege", "Administrator"),
];

/// Those of them that are checked afterwards.
pub(crate) const MANAGER_HOLDS: &[&str] = &["WebServer.1.HostHeaderCheck", "IPMILan.1.Enable", "OS-BMC.1.AdminState"];

pub(super) const LOCKDOWN: &[Part<'_>] = &[
    Part::new(Place::DellAttributes, "Racadm.1.Enable", "Disabled", "Enabled").closing(Opening::Racadm),
    Part::new(Place::DellAttributes, "Lockdown.1.SystemLockdown", "Enabled", "Disabled")
        .blocking()
        .restricting(Opening::Ipmi),
];
