//! HPE iLO.

use super::tables::{Attribute, Part, Place, once, set};

pub(super) const BIOS: &[Attribute<'_>] = &[
    once("EmbeddedSerialPort", "Com2Irq3"),
    once("EmsConsole", "Virtual"),
    once("SerialConsoleBaudRate", "BaudRate115200"),
    once("SerialConsoleEmulation", "Vt100Plus"),
    once("SerialConsolePort", "Virtual"),
    once("UefiSerialDebugLevel", "ErrorsOnly"),
    once("VirtualSerialPort", "Com1Irq4"),
    once("Tpm2Operation", "Clear"),
    once("TpmVisibility", "Visible"),
    set("IntelProcVtd", "Enabled", &["Enabled"]),
    set("ProcAmdIoVt", "Enabled", &["Enabled"]),
    set("ProcVirtualization", "Enabled", &["Enabled"]),
    set("Dhcpv4", "Enabled", &["Enabled"]),
    set("HttpSupport", "Auto", &["Auto"]),
];

// BIOS parts take effect at the next boot.
pub(super) const LOCKDOWN: &[Part<'_>] = &[
    // Host and iLO talk over it without a login. Older iLOs cannot switch it.
    Part::new(Place::OfManager("NetworkProtocol"), "/Oem/Hpe/KcsEnabled", "false", "true").only_set(),
    Part::new(Place::Bios, "UsbBoot", "Disabled", "Enabled"),
    Part::new(Place::Manager, "/Oem/Hpe/VirtualNICEnabled", "false", "true"),
];
