//! A disk, or the image of one, that programs can read like a disk.

use std::{
    fs::File,
    io::{self, Read, Seek, SeekFrom},
};

use anyhow::{Context, Result};

use crate::machine::Machine;

/// A range of bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Extent {
    pub(super) start: u64,
    pub(super) bytes: u64,
}

impl Extent {
    pub(super) fn new(start: u64, bytes: u64) -> Self {
        Self { start, bytes }
    }

    pub(super) fn end(self) -> u64 {
        self.start.saturating_add(self.bytes)
    }

    /// At most so many bytes at its start.
    pub(super) fn head(self, bytes: u64) -> Self {
        Self::new(self.start, bytes.min(self.bytes))
    }

    /// At most so many bytes at its end.
    pub(super) fn tail(self, bytes: u64) -> Self {
        Self::new(self.end().saturating_sub(bytes).max(self.start), bytes.min(self.bytes))
    }

    /// A part of it, counted from its start; `None` if that reaches beyond its end.
    pub(super) fn part(self, offset: u64, bytes: u64) -> Option<Self> {
        (offset.checked_add(bytes)? <= self.bytes).then_some(Self::new(self.start.checked_add(offset)?, bytes))
    }
}

pub(super) struct Medium<'a> {
    pub(super) machine: &'a Machine,
    /// A device or a raw file.
    pub(super) path: String,
    /// If there is such a file, [`Self::path`] is a sparse copy of it that has only what was loaded.
    pub(super) qcow2: Option<String>,
}

impl Medium<'_> {
    /// Makes whole sectors readable at [`Self::path`].
    pub(super) fn load(&self, Extent { start, bytes }: Extent) -> Result<()> {
        let Some(qcow2) = self.qcow2.as_ref().filter(|_| bytes > 0) else { return Ok(()) };
        let window = format!("driver=raw,offset={start},size={bytes}");
        let from = format!("{window},file.driver=qcow2,file.file.filename={}", qcow2.replace(',', ",,"));
        let to = format!("{window},file.filename={}", self.path.replace(',', ",,"));
        let arguments = ["convert", "-n", "--target-is-zero", "--image-opts", &from, "--target-image-opts", &to];
        self.machine.run("qemu-img", &arguments).map(drop)
    }

    pub(super) fn read(&self, extent: Extent) -> Result<Vec<u8>> {
        let start = extent.start - extent.start % 512;
        self.load(Extent::new(start, (extent.end() - start).div_ceil(512).saturating_mul(512)))?;
        read_at(&self.path, extent.start, extent.bytes).with_context(|| format!("cannot read at byte {}", extent.start))
    }
}

/// Up to so many bytes of a file.
pub(super) fn read_at(path: &str, offset: u64, bytes: u64) -> io::Result<Vec<u8>> {
    let (mut file, mut content) = (File::open(path)?, Vec::new());
    file.seek(SeekFrom::Start(offset))?;
    file.take(bytes).read_to_end(&mut content)?;
    Ok(content)
}

/// A little-endian number.
pub(super) fn number(bytes: &[u8], offset: usize, length: usize) -> Option<u64> {
    Some(bytes.get(offset..)?.get(..length)?.iter().rfold(0, |number, byte| (number << 8) | u64::from(*byte)))
}
