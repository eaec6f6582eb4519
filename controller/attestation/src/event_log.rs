//! The firmware's event log, as TCG's PC Client profile defines it. A replay proves only PCR numbers and digests: types,
//! paths and texts are for messages.

use ring::digest::Algorithm;

use crate::hash::hash;

pub(crate) const MAX_BYTES: usize = 1 << 20;
const SHA1: (u16, usize) = (4, 20);
const MAX_BANKS: usize = 8;
/// The type of events that extend nothing.
const NO_ACTION: u32 = 3;
/// The types of applications and drivers that UEFI has loaded.
const IMAGE_LOADS: std::ops::RangeInclusive<u32> = 0x8000_0003..=0x8000_0005;
const MAX_ORIGIN: usize = 80;

pub(crate) struct Event<'a> {
    pub(crate) pcr: u32,
    kind: u32,
    pub(crate) digest: &'a [u8],
    data: &'a [u8],
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        self.0.split_off(..count)
    }

    fn u16(&mut self) -> Option<u16> {
        Some(u16::from_le_bytes(self.take(2)?.try_into().ok()?))
    }

    fn u32(&mut self) -> Option<u32> {
        Some(u32::from_le_bytes(self.take(4)?.try_into().ok()?))
    }

    fn count(&mut self) -> Option<usize> {
        self.u32()?.try_into().ok()
    }

    /// Without `sizes`, an event of the form that has only SHA-1.
    fn event(&mut self, sizes: Option<&[(u16, usize)]>, algorithm: u16) -> Option<Event<'a>> {
        let (pcr, kind, mut digest) = (self.u32()?, self.u32()?, &[][..]);
        let count = if sizes.is_some() { self.count().filter(|count| *count <= MAX_BANKS)? } else { 1 };
        for _ in 0..count {
            let (id, size) = match sizes {
                Some(sizes) => self.u16().and_then(|id| sizes.iter().copied().find(|(known, _)| *known == id))?,
                None => SHA1,
            };
            let bytes = self.take(size)?;
            digest = if id == algorithm { bytes } else { digest };
        }
        let size = self.count()?;
        Some(Event { pcr, kind, digest, data: self.take(size)? })
    }
}

/// The events up to the first that cannot be read, with their digests of one algorithm; empty where they have none.
pub(crate) fn events(log: &[u8], algorithm: u16) -> Vec<Event<'_>> {
    let mut reader = Reader(log.get(..MAX_BYTES).unwrap_or(log));
    let Some(first) = reader.event(None, algorithm) else { return Vec::new() };
    let sizes = digest_sizes(first.data);
    std::iter::once(first).chain(std::iter::from_fn(|| reader.event(sizes.as_deref(), algorithm))).collect()
}

fn digest_sizes(header: &[u8]) -> Option<Vec<(u16, usize)>> {
    let mut reader = Reader(header.strip_prefix(b"Spec ID Event03\0")?.get(8..)?);
    (0..reader.count()?.min(MAX_BANKS)).map(|_| Some((reader.u16()?, reader.u16()?.into()))).collect()
}

/// The events that extend a PCR.
pub(crate) fn of_pcr<'a, 'b>(events: &'a [Event<'b>], pcr: u32) -> impl Iterator<Item = &'a Event<'b>> {
    events.iter().filter(move |event| event.pcr == pcr && event.kind != NO_ACTION)
}

/// The value of a PCR after these events; `None` if one has no digest of this size. A shorter or longer one could
/// carry a part of the value before it.
pub(crate) fn replay(events: &[Event<'_>], pcr: u32, algorithm: &'static Algorithm) -> Option<Vec<u8>> {
    let mut start = vec![0; algorithm.output_len()];
    let mut notes = events.iter().filter(|event| pcr == 0 && event.kind == NO_ACTION);
    if let Some(locality) = notes.find_map(|event| event.data.strip_prefix(b"StartupLocality\0")?.first()) {
        *start.last_mut()? = *locality;
    }
    of_pcr(events, pcr).try_fold(start, |value, event| {
        (event.digest.len() == value.len()).then(|| hash(algorithm, &[&value, event.digest]))
    })
}

impl Event<'_> {
    /// What the log says was measured, and whether that was on a disk.
    pub(crate) fn origin(&self) -> (String, bool) {
        let (text, from_disk) = match self.data.get(32..).filter(|_| IMAGE_LOADS.contains(&self.kind)) {
            Some(path) => device_path(path),
            None if self.data.iter().all(|byte| matches!(byte, b' '..=b'~')) => {
                (String::from_utf8_lossy(self.data).into_owned(), false)
            }
            None => (String::new(), false),
        };
        let text = if text.is_empty() { format!("event of type {:#x}", self.kind) } else { types::one_line(&text) };
        (text.chars().skip(text.chars().count().saturating_sub(MAX_ORIGIN)).collect(), from_disk)
    }
}

/// The nodes of a UEFI device path that people know.
fn device_path(path: &[u8]) -> (String, bool) {
    let (mut reader, mut from_disk) = (Reader(path), false);
    let nodes = std::iter::from_fn(|| {
        let (kind, size) = (reader.take(2)?, reader.u16()?);
        Some((kind, reader.take(usize::from(size).checked_sub(4)?)?))
    });
    let words = nodes.take(32).filter_map(|node| match node {
        ([1, 1], [function, device]) => Some(format!("Pci({device:#x},{function:#x})")),
        ([4, 1], _) => {
            from_disk = true;
            Some("Disk".to_owned())
        }
        ([4, 4], name) => {
            let units = name.as_chunks().0.iter().map(|unit| u16::from_le_bytes(*unit)).take_while(|unit| *unit != 0);
            Some(String::from_utf16_lossy(&units.collect::<Vec<_>>()))
        }
        ([4, 6], _) => Some("FirmwareFile".to_owned()),
        ([4, 8], _) => Some("OptionRom".to_owned()),
        ([3, 24], _) => Some("Http".to_owned()),
        _ => None,
    });
    (words.collect::<Vec<_>>().join("/"), from_disk)
}
