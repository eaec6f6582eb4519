//! Supermicro. Names of BIOS attributes carry a suffix, and differ in some characters from release to release.

use super::tables::{Attribute, Opening, Part, Place, once, set};

pub(super) const BIOS: &[Attribute<'_>] = &[
    set("QuietBoot*", "false", &["false"]),
    set("SecureBootEnable*", "false", &["false"]),
    set("Re_tryBoot*", "EFI Boot", &["EFI Boot"]),
    set("Re-tryBoot*", "EFI Boot", &["EFI Boot"]),
    set("CSMSupport*", "Disabled", &["Disabled"]),
    set("TXTSupport*", "Enabled", &["Enabled"]),
    set("DeviceSelect*", "TPM 2.0", &["TPM 2.0"]),
    set("IntelVTforDirectedI_O_VT_d*", "Enable", &["Enable"]),
    set("IntelVTforDirectedI/O(VT-d)*", "Enable", &["Enable"]),
    set("IntelVirtualizationTechnology*", "Enable", &["Enable"]),
    set("SR_IOVSupport*", "Enabled", &["Enabled"]),
    set("SR-IOVSupport*", "Enabled", &["Enabled"]),
    set("IPv4HTTPSupport*", "Enabled", &["Enabled"]),
    set("IPv4PXESupport*", "Disabled", &["Disabled"]),
    set("IPv6HTTPSupport*", "Disabled", &["Disabled"]),
    set("IPv6PXESupport*", "Disabled", &["Disabled"]),
    set("SecurityDeviceSupport*", "Enabled", &["Enabled"]),
    once("PendingOperation*", "TPM Clear"),
];

pub(super) const LOCKDOWN: &[Part<'_>] = &[
    Part::new(Place::HostInterfaces, "/InterfaceEnabled", "false", "true").closing(Opening::Network),
    Part::new(Place::OfManager("Oem/Supermicro/KCSInterface"), "/Privilege", "Callback", "Administrator")
        .if_there()
        .restricting(Opening::Ipmi),
    Part::new(Place::OfManager("Oem/Supermicro/SysLockdown"), "/SysLockdownEnabled", "true", "false")
        .blocking()
        .closing(Opening::Settings),
];
