//! Reads untrusted files: only regular ones, and only up to a limit, so that no file can block a daemon or fill its
//! memory.

use std::{
    fs::{File, OpenOptions},
    io::{self, Read},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
};

/// Avoids waiting for the writer of a FIFO; the value is the same on all Linux architectures that this product
/// supports.
const O_NONBLOCK: i32 = 0o4000;

/// Opens a regular file of any size for reading.
///
/// # Errors
/// If it cannot be opened, or is not a regular file.
pub fn open_file(path: &Path) -> io::Result<File> {
    let file = OpenOptions::new().read(true).custom_flags(O_NONBLOCK).open(path)?;
    if !file.metadata()?.is_file() {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file"));
    }
    Ok(file)
}

/// The content of a regular file.
///
/// # Errors
/// If it cannot be read, is not a regular file, or has more than `most` bytes.
pub fn read_file(path: &Path, most: u64) -> io::Result<Vec<u8>> {
    read_within(open_file(path)?, most)
}

/// All of a stream, such as standard input.
///
/// # Errors
/// If it cannot be read, or has more than `most` bytes.
pub fn read_within(stream: impl Read, most: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    stream.take(most.saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > most {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("it has more than {most} bytes")));
    }
    Ok(bytes)
}

/// The exact content of a regular file that a program wrote. Files that people write take `read_document`.
///
/// # Errors
/// As [`read_file`], and if it is not UTF-8.
pub fn read_text(path: &Path, most: u64) -> io::Result<String> {
    String::from_utf8(read_file(path, most)?)
        .map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "it is not valid UTF-8"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_without_end_is_refused() {
        assert_eq!(read_within(io::repeat(b'y'), 9).unwrap_err().to_string(), "it has more than 9 bytes");
    }

    #[test]
    fn only_regular_files_within_the_limit_are_read() {
        let dir = tempfile::tempdir().unwrap();
        let (text, fifo) = (dir.path().join("text"), dir.path().join("fifo"));
        std::fs::write(&text, "12345").unwrap();
        assert!(std::process::Command::new("mkfifo").arg(&fifo).status().unwrap().success());
        assert_eq!(read_text(&text, 5).unwrap(), "12345");
        for (path, most, fault) in [
            (text.as_path(), 4, "more than 4 bytes"),
            (fifo.as_path(), 9, "not a regular file"),
            (Path::new("/dev/zero"), 9, "not a regular file"),
            (dir.path(), 9, "not a regular file"),
        ] {
            let error = read_file(path, most).unwrap_err().to_string();
            assert!(error.contains(fault), "{}: {error}", path.display());
        }
    }
}
