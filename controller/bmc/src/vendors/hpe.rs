//! HPE iLO.

use super::tables::{Attribute, Opening, Part, Place, once, set};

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
    // The host's tools have a channel of their own to an iLO 5 or 6. It comes first, so that a host on which it fails does
    // not look locked. In its higher security states, an iLO may refuse to turn it off.
    Part::new(Place::Manager, "/Oem/Hpe/RequireHostAuthentication", "true", "false")
        .confirmed_when_set()
        .restricting(Opening::Chif),
    // Host and iLO talk over it without a login. Older iLOs cannot switch it.
    Part::new(Place::OfManager("NetworkProtocol"), "/Oem/Hpe/KcsEnabled", "false", "true")
        .only_set()
        .closing(Opening::Ipmi),
    Part::new(Place::Bios, "UsbBoot", "Disabled", "Enabled").closing(Opening::Usb),
    Part::new(Place::Manager, "/Oem/Hpe/VirtualNICEnabled", "false", "true").closing(Opening::Network),
];
