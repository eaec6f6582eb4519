//! Lenovo XCC, and AMI firmware under Lenovo's name.

use super::tables::{Attribute, Opening, Part, Place, once, set};

pub(super) const BIOS: &[Attribute<'_>] = &[
    set("DevicesandIOPorts_COMPort1", "Enabled", &["Enabled"]),
    set("DevicesandIOPorts_ConsoleRedirection", "Enabled", &["Enabled"]),
    set("DevicesandIOPorts_SPRedirection", "Enabled", &["Enabled"]),
    set("DevicesandIOPorts_SerialPortSharing", "Enabled", &["Enabled"]),
    set("DevicesandIOPorts_COMPortActiveAfterBoot", "Enabled", &["Enabled"]),
    set("DevicesandIOPorts_SerialPortAccessMode", "Shared", &["Shared"]),
    once("TrustedComputingGroup_DeviceOperation", "Clear"),
    set("Processors_IntelVirtualizationTechnology", "Enabled", &["Enabled"]),
    set("Processors_SVMMode", "Enabled", &["Enabled"]),
    set("LegacyBIOS_NonOnboardPXE", "Disabled", &["Disabled"]),
    set("LegacyBIOS_LegacyBIOS", "Disabled", &["Disabled"]),
    set("BootModes_SystemBootMode", "UEFIMode", &["UEFIMode"]),
    set("NetworkStackSettings_IPv4HTTPSupport", "Enabled", &["Enabled"]),
    set("NetworkStackSettings_IPv4PXESupport", "Disabled", &["Disabled"]),
    set("NetworkStackSettings_IPv6PXESupport", "Disabled", &["Disabled"]),
    set("BootModes_InfiniteBootRetry", "Enabled", &["Enabled"]),
    set("BootModes_PreventOSChangesToBootOrder", "Enabled", &["Enabled"]),
];

pub(super) const LOCKDOWN: &[Part<'_>] = &[
    Part::new(Place::Manager, "/Oem/Lenovo/KCSEnabled", "false", "true").closing(Opening::Ipmi),
    // Its name depends on the model.
    Part::new(Place::System, "/Oem/Lenovo/FrontPanelUSB/FPMode", "Server", "Shared").closing(Opening::FrontPort),
    Part::new(Place::System, "/Oem/Lenovo/FrontPanelUSB/PortSwitchingTo", "Server", "Server").only_set(),
    Part::new(Place::System, "/Oem/Lenovo/USBManagementPortAssignment/FPMode", "Server", "Shared")
        .closing(Opening::FrontPort),
    Part::new(Place::System, "/Oem/Lenovo/USBManagementPortAssignment/PortSwitchingTo", "Server", "Server").only_set(),
    Part::new(Place::Ethernet("ToHost"), "/InterfaceEnabled", "false", "true").closing(Opening::Network),
    Part::new(Place::OfManager("Oem/Lenovo/Security"), "/Configurator/FWRollback", "Disabled", "Enabled")
        .closing(Opening::Firmware),
];

pub(super) const LOCKDOWN_AMI: &[Part<'_>] = &[
    Part::new(Place::ConfigBmc, "/LockoutHostControl", "Enable", "Disable").restricting(Opening::Ipmi),
    Part::new(Place::ConfigBmc, "/LockoutBiosVariableWriteMode", "Enable", "Disable").closing(Opening::Settings),
    Part::new(Place::ConfigBmc, "/LockdownBiosSettingsChange", "Enable", "Disable").closing(Opening::Settings),
    Part::new(Place::ConfigBmc, "/LockdownBiosUpgradeDowngrade", "Enable", "Disable").closing(Opening::Firmware),
];
