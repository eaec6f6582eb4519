//! Checks that firmware files exist and have the checksums of the catalogue.

use std::{
    collections::HashMap,
    fs::Metadata,
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

use data_encoding::HEXLOWER;
use digest_io::IoWrapper;
use sha2::{Digest, Sha256};

/// Why a file is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ImageFault {
    /// It cannot be read.
    #[error("the firmware file {path} cannot be read: {why}")]
    Unreadable {
        /// The file that the catalogue names.
        path: String,
        /// The operating system's message.
        why: String,
    },
    /// Its checksum differs.
    #[error("the firmware file {path} has the SHA-256 {found}, and the catalogue says {wanted}")]
    Other {
        /// The file that the catalogue names.
        path: String,
        /// The checksum of its content.
        found: String,
        /// The checksum in the catalogue.
        wanted: String,
    },
}

/// A cache of checksums, as firmware files have hundreds of megabytes. An entry is valid until the file changes.
#[derive(Debug, Clone, Default)]
pub(crate) struct ImageFiles {
    known: Arc<Mutex<HashMap<PathBuf, (Stamp, String)>>>,
}

/// Size and modification time.
type Stamp = (u64, Option<std::time::SystemTime>);

fn stamp(metadata: &Metadata) -> Stamp {
    (metadata.len(), metadata.modified().ok())
}

impl ImageFiles {
    /// Checks that the file exists and has this checksum.
    pub(crate) async fn check(&self, path: &Path, sha256: &str) -> Result<(), ImageFault> {
        let (files, file) = (self.clone(), path.to_owned());
        let unreadable = |why: &dyn std::fmt::Display| ImageFault::Unreadable {
            path: path.display().to_string(),
            why: why.to_string(),
        };
        let found =
            tokio::task::spawn_blocking(move || files.checksum(&file)).await.map_err(|error| unreadable(&error))?;
        match found {
            Ok(found) if found == sha256 => Ok(()),
            Ok(found) => Err(ImageFault::Other { path: path.display().to_string(), found, wanted: sha256.to_owned() }),
            Err(error) => Err(unreadable(&error)),
        }
    }

    fn checksum(&self, path: &Path) -> io::Result<String> {
        let mut file = types::open_file(path)?;
        let stamp = stamp(&file.metadata()?);
        let known = || self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((at, sum)) = known().get(path)
            && *at == stamp
        {
            return Ok(sum.clone());
        }
        let mut digest = IoWrapper(Sha256::new());
        io::copy(&mut file, &mut digest)?;
        let sum = HEXLOWER.encode(&digest.0.finalize());
        known().insert(path.to_owned(), (stamp, sum.clone()));
        Ok(sum)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_file_counts_by_its_content() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("bios.bin");
        let files = ImageFiles::default();
        let abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        let refused = async || files.check(&path, abc).await.unwrap_err().to_string();
        assert!(refused().await.ends_with("bios.bin cannot be read: No such file or directory (os error 2)"));
        std::fs::write(&path, "abc").unwrap();
        assert_eq!(files.check(&path, abc).await, Ok(()));
        // Replaced by another file.
        std::fs::write(&path, "abcd").unwrap();
        let other = "88d4266fd4e6338d13b845fcf289579d209c897823b9217da3e161936f031589";
        assert!(refused().await.ends_with(&format!("has the SHA-256 {other}, and the catalogue says {abc}")));
    }
}
