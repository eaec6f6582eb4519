//! An [`Origin`] tells operators where the event log says that a program came from.
//!
//! The TPM proves none of this, so an origin must never be a reason to trust a program. The text is reduced to one
//! short line, because a hostile host chooses it. The constants are those of the TCG PC Client Platform Firmware
//! Profile and of the UEFI specification's Device Path Protocol.

use crate::{byte_reader::ByteReader, event_log::Event};

const EV_EFI_BOOT_SERVICES_APPLICATION: u32 = 0x8000_0003;
const EV_EFI_BOOT_SERVICES_DRIVER: u32 = 0x8000_0004;
const EV_EFI_RUNTIME_SERVICES_DRIVER: u32 = 0x8000_0005;
/// The data of events of these types is a `UEFI_IMAGE_LOAD_EVENT`.
const IMAGE_LOAD_TYPES: [u32; 3] =
    [EV_EFI_BOOT_SERVICES_APPLICATION, EV_EFI_BOOT_SERVICES_DRIVER, EV_EFI_RUNTIME_SERVICES_DRIVER];
/// In a `UEFI_IMAGE_LOAD_EVENT`, four fields of 64 bits come before `DevicePath`.
const DEVICE_PATH_OFFSET: usize = 32;

// Each type of node is followed here by those of its sub-types that an origin shows.
const TYPE_HARDWARE: u8 = 1;
const SUBTYPE_PCI: u8 = 1;

const TYPE_MESSAGING: u8 = 3;
const SUBTYPE_URI: u8 = 24;

const TYPE_MEDIA: u8 = 4;
const SUBTYPE_HARD_DRIVE: u8 = 1;
const SUBTYPE_FILE_PATH: u8 = 4;
const SUBTYPE_PIWG_FIRMWARE_FILE: u8 = 6;
const SUBTYPE_RELATIVE_OFFSET_RANGE: u8 = 8;

/// A node's `Length` includes the fields `Type`, `Sub-Type` and `Length`, which take this many bytes.
const NODE_HEADER_BYTES: usize = 4;
/// A device path is read no further than this many nodes.
const MAX_NODES: usize = 32;
/// A longer text loses its beginning, since a file's name comes last.
const MAX_TEXT_CHARS: usize = 80;

/// What the log says was measured.
#[derive(Default)]
pub(crate) struct Origin {
    pub(crate) text: String,
    /// The device path has a Hard Drive node. Some firmware logs a file's path alone, so false does not rule out a
    /// disk.
    pub(crate) is_disk: bool,
}

impl Origin {
    /// Describes an event by its device path, or by its data if that is printable, or else by its type.
    pub(crate) fn from_event(event: &Event<'_>) -> Self {
        let logged = if IMAGE_LOAD_TYPES.contains(&event.event_type)
            && let Some(path) = event.data.get(DEVICE_PATH_OFFSET..)
        {
            Self::from_device_path(path)
        } else if is_printable_ascii(event.data) {
            Self { text: String::from_utf8_lossy(event.data).into_owned(), is_disk: false }
        } else {
            Self::default()
        };
        let line = if logged.text.is_empty() {
            format!("event of type {:#x}", event.event_type)
        } else {
            types::one_line(&logged.text)
        };
        let excess = line.chars().count().saturating_sub(MAX_TEXT_CHARS);
        Self { text: line.chars().skip(excess).collect(), is_disk: logged.is_disk }
    }

    fn from_device_path(path: &[u8]) -> Self {
        let mut reader = ByteReader::new(path);
        let mut words = Vec::new();
        let mut is_disk = false;
        for _ in 0..MAX_NODES {
            let Some(node) = Node::read(&mut reader) else { break };
            if node.node_type == TYPE_MEDIA && node.subtype == SUBTYPE_HARD_DRIVE {
                is_disk = true;
            }
            if let Some(word) = node.describe() {
                words.push(word);
            }
        }
        Self { text: words.join("/"), is_disk }
    }
}

/// One node of a UEFI device path.
struct Node<'a> {
    node_type: u8,
    subtype: u8,
    data: &'a [u8],
}

impl<'a> Node<'a> {
    fn read(reader: &mut ByteReader<'a>) -> Option<Self> {
        let node_type = reader.u8()?;
        let subtype = reader.u8()?;
        let length = usize::from(reader.u16()?);
        let data = reader.take(length.checked_sub(NODE_HEADER_BYTES)?)?;
        Some(Self { node_type, subtype, data })
    }

    /// Returns a word for the node, or `None` for the nodes that an origin leaves out.
    fn describe(&self) -> Option<String> {
        match (self.node_type, self.subtype) {
            (TYPE_HARDWARE, SUBTYPE_PCI) => {
                let [function, device] = self.data else { return None };
                Some(format!("Pci({device:#x},{function:#x})"))
            }
            (TYPE_MESSAGING, SUBTYPE_URI) => Some("Http".to_owned()),
            (TYPE_MEDIA, SUBTYPE_HARD_DRIVE) => Some("Disk".to_owned()),
            (TYPE_MEDIA, SUBTYPE_FILE_PATH) => Some(utf16_until_nul(self.data)),
            (TYPE_MEDIA, SUBTYPE_PIWG_FIRMWARE_FILE) => Some("FirmwareFile".to_owned()),
            (TYPE_MEDIA, SUBTYPE_RELATIVE_OFFSET_RANGE) => Some("OptionRom".to_owned()),
            _ => None,
        }
    }
}

fn is_printable_ascii(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| matches!(byte, b' '..=b'~'))
}

fn utf16_until_nul(bytes: &[u8]) -> String {
    let mut reader = ByteReader::new(bytes);
    let mut units = Vec::new();
    while let Some(unit) = reader.u16()
        && unit != 0
    {
        units.push(unit);
    }
    String::from_utf16_lossy(&units)
}
