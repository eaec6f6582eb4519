//! Keeps room on the disk behind the end of SQLite's log.
//!
//! A commit only writes to the log and its index. The blocks behind their ends are allocated in advance, without a change
//! of the files' lengths. So SQLite does not notice them, and no other program that fills the disk can take them.

use std::{
    fs::{File, Metadata},
    io,
    mem::ManuallyDrop,
    os::unix::fs::MetadataExt as _,
    path::Path,
};

use super::file::with_ending;

/// The size of the reserve. A disk gives an eighth of its size at most.
const MAX_BYTES: u64 = 32 << 20;
/// The log's index grows by one block for every 4,096 pages of the log.
const INDEX_BLOCK_BYTES: u64 = 32 << 10;
const LOG_BYTES_PER_INDEX_BLOCK: u64 = 16 << 20;
/// `stat` counts a file's blocks in this unit.
const STAT_BLOCK_BYTES: u64 = 512;

/// The size of a disk and its free space, in bytes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Space {
    pub(crate) total: u64,
    pub(crate) free: u64,
}

/// The room behind the log of an open database.
#[derive(Debug)]
pub(crate) struct LogReserve {
    log: File,
    /// This file is never closed: that would drop the locks that SQLite holds on it in this process.
    index: ManuallyDrop<File>,
    size: u64,
    /// The offset in the log up to which blocks are allocated.
    end: u64,
}

impl LogReserve {
    /// Opens the files of a database that is in use. Nothing is allocated yet.
    pub(crate) fn open(database: &Path) -> io::Result<Self> {
        let open = |ending| File::options().write(true).open(with_ending(database, ending));
        let mut reserve = Self { log: open("-wal")?, index: ManuallyDrop::new(open("-shm")?), size: 0, end: 0 };
        reserve.size = MAX_BYTES.min(reserve.space()?.total / 8);
        Ok(reserve)
    }

    pub(crate) fn space(&self) -> io::Result<Space> {
        let disk = rustix::fs::fstatvfs(&self.log)?;
        let bytes = |blocks: u64| blocks.saturating_mul(disk.f_frsize);
        Ok(Space { total: bytes(disk.f_blocks), free: bytes(disk.f_bavail) })
    }

    /// Returns how many bytes can be appended to the log, whatever else fills the disk.
    pub(crate) fn left(&self) -> u64 {
        self.log.metadata().map_or(0, |log| self.allocated_end(&log).saturating_sub(log.len()))
    }

    /// Another program can truncate the log, which frees the blocks behind it too.
    fn allocated_end(&self, log: &Metadata) -> u64 {
        self.end.min(log.len().max(log.blocks() * STAT_BLOCK_BYTES))
    }

    pub(crate) fn has_half(&self) -> bool {
        self.left() >= self.size / 2
    }

    /// Allocates what the reserve lacks because the log has grown.
    pub(crate) fn refill(&mut self) -> io::Result<()> {
        let log = self.log.metadata()?;
        self.end = self.allocated_end(&log);
        let needed = log.len() + self.size;
        // On a disk that has room for only a part, small steps get that part.
        let step = (self.size / 32).max(INDEX_BLOCK_BYTES);
        while self.end < needed {
            let index_blocks = (self.end + step).div_ceil(LOG_BYTES_PER_INDEX_BLOCK) + 1;
            allocate(&self.index, 0, index_blocks * INDEX_BLOCK_BYTES)?;
            allocate(&self.log, self.end, step)?;
            self.end += step;
        }
        Ok(())
    }
}

#[cfg(target_os = "linux")]
fn allocate(file: &File, offset: u64, length: u64) -> io::Result<()> {
    Ok(rustix::fs::fallocate(file, rustix::fs::FallocateFlags::KEEP_SIZE, offset, length)?)
}

#[cfg(not(target_os = "linux"))]
fn allocate(_file: &File, _offset: u64, _length: u64) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn a_reserve_that_a_truncation_has_freed_is_not_claimed_and_is_made_again() {
        let dir = tempfile::tempdir().unwrap();
        let database = dir.path().join("site.db");
        std::fs::write(with_ending(&database, "-shm"), "").unwrap();
        std::fs::write(with_ending(&database, "-wal"), "a commit").unwrap();
        let mut reserve = LogReserve::open(&database).unwrap();
        reserve.refill().unwrap();
        assert!(reserve.left() >= reserve.size);
        File::create(with_ending(&database, "-wal")).unwrap();
        assert_eq!(reserve.left(), 0);
        reserve.refill().unwrap();
        assert!(reserve.left() >= reserve.size);
    }
}
