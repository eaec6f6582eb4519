//! Reads and writes a volume past the page cache: markers that show whether an erase has worked, and zeros.
//!
//! A cryptographic erase leaves random bytes, so no content proves an erase. That known content is gone does.

use std::{
    fs::{self, File, OpenOptions},
    iter,
    os::unix::fs::{FileExt, FileTypeExt, OpenOptionsExt},
};

use anyhow::{Context, Result, ensure};
use rustix::fs::OFlags;

use crate::{disks::Volume, machine::Machine};

/// A multiple of every sector size, and the alignment that direct I/O needs.
const BLOCK: usize = 4096;
const BLOCK_BYTES: u64 = BLOCK as u64;
/// The first block, the last one, and one in each of so many equal parts are sampled.
const PARTS: u64 = 126;
const OVERWRITE_CHUNK: usize = 4 << 20;
/// So much of each end of a blank volume is zeros. Partition tables and the signatures of file systems lie there.
pub(crate) const END_BYTES: u64 = 1 << 20;

/// An open volume.
pub(crate) struct Blocks {
    file: File,
    volume: Volume,
    /// Otherwise it is a plain file, of a fake machine.
    is_device: bool,
}

/// Markers that were written to a volume and read back.
pub(crate) struct Markers {
    pattern: [u8; 16],
    offsets: Vec<u64>,
}

impl Blocks {
    pub(crate) fn open(machine: &Machine, volume: &Volume, write: bool) -> Result<Self> {
        let (name, path) = (&volume.name, machine.device(&volume.name));
        ensure!(volume.bytes >= BLOCK_BYTES, "{name} has no capacity");
        let is_device = fs::metadata(&path).is_ok_and(|file| file.file_type().is_block_device());
        let flags = if is_device { OFlags::DIRECT.bits().cast_signed() } else { 0 };
        let file = OpenOptions::new().read(true).write(write).custom_flags(flags).open(&path);
        Ok(Self { file: file.with_context(|| format!("cannot open {name}"))?, volume: volume.clone(), is_device })
    }

    pub(crate) fn read_samples(&self) -> Result<()> {
        sample_offsets(self.volume.bytes).into_iter().try_for_each(|offset| self.read(offset).map(drop))
    }

    pub(crate) fn mark(&self) -> Result<Markers> {
        let pattern = fastrand::u128(1..u128::MAX).to_le_bytes();
        let markers = Markers { pattern, offsets: sample_offsets(self.volume.bytes) };
        let mut storage = Vec::new();
        let block = aligned(&mut storage, BLOCK);
        block.copy_from_slice(&pattern.repeat(BLOCK / pattern.len()));
        markers.offsets.iter().try_for_each(|offset| self.write(block, *offset))?;
        self.flush()?;
        for offset in &markers.offsets {
            ensure!(
                self.read(*offset)? == *block,
                "{} does not keep what is written at byte {offset}",
                self.volume.name
            );
        }
        Ok(markers)
    }

    /// Whether the first of the markers is here.
    pub(crate) fn has(&self, markers: &Markers) -> Result<bool> {
        Ok(self.read(0)?.starts_with(&markers.pattern))
    }

    /// Checks that no part of a marker is left; returns the number of samples.
    pub(crate) fn verify_erased(&self, markers: &Markers) -> Result<u32> {
        for offset in &markers.offsets {
            let is_left = self.read(*offset)?.chunks(markers.pattern.len()).any(|chunk| chunk == markers.pattern);
            ensure!(!is_left, "{} still has old data at byte {offset}", self.volume.name);
        }
        Ok(u32::try_from(markers.offsets.len())?)
    }

    /// Writes zeros over the whole volume, and tells the size of each part that is `written`.
    pub(crate) fn overwrite(&self, mut written: impl FnMut(u64) -> Result<()>) -> Result<()> {
        let mut storage = Vec::new();
        let zeros = aligned(&mut storage, OVERWRITE_CHUNK);
        for offset in (0..self.volume.bytes).step_by(OVERWRITE_CHUNK) {
            let left = usize::try_from(self.volume.bytes - offset).unwrap_or(usize::MAX);
            let part = &zeros[..left.min(OVERWRITE_CHUNK)];
            self.write(part, offset)?;
            written(part.len() as u64)?;
        }
        self.flush()
    }

    /// Writes zeros over the first and the last MiB, and reads them back.
    pub(crate) fn blank_ends(&self) -> Result<()> {
        let (name, length) = (&self.volume.name, self.volume.bytes.min(END_BYTES));
        let mut storage = Vec::new();
        let end = aligned(&mut storage, usize::try_from(length)?);
        for offset in [0, self.volume.bytes - length] {
            self.write(end, offset)?;
            self.flush()?;
            self.file.read_exact_at(end, offset).with_context(|| format!("cannot read {name} at byte {offset}"))?;
            let is_zero = end.chunks(BLOCK).all(|block| *block == [0; BLOCK][..block.len()]);
            ensure!(is_zero, "{name} does not keep what is written at byte {offset}");
        }
        Ok(())
    }

    fn read(&self, offset: u64) -> Result<Vec<u8>> {
        let mut storage = Vec::new();
        let block = aligned(&mut storage, BLOCK);
        let result = self.file.read_exact_at(block, offset);
        result.with_context(|| format!("cannot read {} at byte {offset}", self.volume.name))?;
        Ok(block.to_vec())
    }

    fn write(&self, bytes: &[u8], offset: u64) -> Result<()> {
        self.file
            .write_all_at(bytes, offset)
            .with_context(|| format!("cannot write {} at byte {offset}", self.volume.name))
    }

    fn flush(&self) -> Result<()> {
        if !self.is_device {
            return Ok(());
        }
        self.file.sync_all().with_context(|| format!("cannot flush {}", self.volume.name))
    }
}

/// `length` zeros in `storage` that begin at a multiple of [`BLOCK`].
fn aligned(storage: &mut Vec<u8>, length: usize) -> &mut [u8] {
    *storage = vec![0; length + BLOCK];
    let address = storage.as_ptr().addr();
    let start = address.next_multiple_of(BLOCK) - address;
    &mut storage[start..start + length]
}

/// Ascending offsets of whole blocks in a volume of at least one block.
fn sample_offsets(bytes: u64) -> Vec<u64> {
    let blocks = bytes / BLOCK_BYTES;
    let parts =
        (0..PARTS).map(|part| blocks * part / PARTS..blocks * (part + 1) / PARTS).filter(|part| !part.is_empty());
    let random = parts.map(|part| fastrand::u64(part) * BLOCK_BYTES);
    let mut offsets: Vec<u64> = iter::once(0).chain(random).chain([bytes - BLOCK_BYTES]).collect();
    offsets.dedup();
    offsets
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_cover_both_ends_of_any_volume() {
        for bytes in [4096, 4608, 1 << 20, 30_725_971_992_576] {
            let offsets = sample_offsets(bytes);
            assert_eq!((offsets[0], offsets[offsets.len() - 1]), (0, bytes - 4096));
            assert!(offsets.is_sorted() && offsets.iter().all(|offset| offset % 512 == 0), "{offsets:?}");
            assert!(offsets.windows(2).all(|pair| pair[1] - pair[0] <= 8192 + bytes / 60), "{offsets:?}");
        }
    }
}
