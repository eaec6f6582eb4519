//! Writes old records to a file of compressed JSON lines.

use std::{
    fs::{DirBuilder, File},
    io::{self, Write as _},
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::Path,
};

use data_encoding::HEXLOWER;
use flate2::{Compression, write::GzEncoder};
use sha2::{Digest as _, Sha256};
use store::{Expired, Retained};

/// Returns once the file is on the disk. Its name has a hash of its content, so a repeated export replaces its own file,
/// and never another.
pub(super) fn export(directory: &Path, kind: Retained, records: &[Expired]) -> io::Result<()> {
    let mut lines = Vec::new();
    for record in records {
        writeln!(lines, "{}", record.content)?;
    }
    let oldest = records.iter().map(|record| record.at).min().unwrap_or_default().to_string();
    let hash = HEXLOWER.encode(&Sha256::digest(&lines));
    let name = format!("{}-{oldest:.10}-{hash:.16}.jsonl.gz", kind.name());

    if !directory.exists() {
        DirBuilder::new().mode(0o700).create(directory)?;
        File::open(directory.join(".."))?.sync_all()?;
    }
    let file = atomic_write_file::OpenOptions::new().mode(0o600).open(directory.join(name))?;
    let mut encoder = GzEncoder::new(file, Compression::default());
    encoder.write_all(&lines)?;
    encoder.finish()?.commit()
}
