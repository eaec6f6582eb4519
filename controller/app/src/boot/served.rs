//! The digests of the files that hosts boot. A file is read again only when it has changed.

use std::{
    collections::{BTreeSet, HashMap},
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
};

use types::measured_boot::{Digest, Served};

/// A larger file is no image that a host could load.
const MAX_FILE_BYTES: u64 = 2 << 30;

/// Inode, size and the time of the last change.
type Stamp = (u64, u64, i64, i64);

#[derive(Debug)]
pub(super) struct ServedFiles {
    directory: PathBuf,
    known: Mutex<HashMap<PathBuf, (Stamp, BTreeSet<Digest>)>>,
}

impl ServedFiles {
    pub(super) fn new(directory: &Path) -> Self {
        Self { directory: directory.to_owned(), known: Mutex::default() }
    }

    /// Those of all architectures, as a host chooses its own. It blocks.
    pub(super) fn digests(&self) -> Served {
        let mut served = Served::default();
        for directory in ["x86_64", "aarch64"].map(|arch| self.directory.join(arch)) {
            served.loaders.extend(self.of(directory.join("ipxe.efi"), attestation::program_digests));
            served.kernels.extend(self.of(directory.join("vmlinuz"), attestation::program_digests));
            served.initrds.extend(self.of(directory.join("initrd.img"), attestation::file_digests));
        }
        served
    }

    /// None of a file that cannot be read: no host can boot that either.
    fn of(&self, file: PathBuf, digests: fn(&[u8]) -> BTreeSet<Digest>) -> BTreeSet<Digest> {
        let Ok(metadata) = fs::metadata(&file) else { return BTreeSet::new() };
        let stamp = (metadata.ino(), metadata.len(), metadata.ctime(), metadata.ctime_nsec());
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, digests)) = known.get(&file).filter(|(before, _)| *before == stamp) {
            return digests.clone();
        }
        let Ok(bytes) = types::read_file(&file, MAX_FILE_BYTES) else { return BTreeSet::new() };
        known.entry(file).insert_entry((stamp, digests(&bytes))).get().1.clone()
    }
}
