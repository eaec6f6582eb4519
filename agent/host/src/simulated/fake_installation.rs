//! The programs of an installation on a fake machine, and the one disk image that it gets.

use std::{fs, io, path::Path};

use super::hardware::VOLUME_BYTES;
use crate::machine::{Output, fails, prints};

/// An image whose URL has this in it is not found.
const MISSING_IMAGE: &str = "missing";
const PARTITIONS: &str = r#"{"partitiontable": {"partitions": [
    {"node": "p1", "type": "C12A7328-F81F-11D2-BA4B-00A0C93EC93B"},
    {"node": "p2", "type": "0FC63DAF-8483-4772-8E79-3D69D8477DE4"}]}}"#;
/// The files in those partitions.
const SYSTEM: [&str; 3] = ["EFI/BOOT/BOOTX64.EFI", "EFI/BOOT/BOOTAA64.EFI", "etc/cloud/cloud.cfg"];

/// The file that every URL gives.
pub(super) fn disk_image() -> Vec<u8> {
    [&[0; 512][..], b"EFI PART", &[1; VOLUME_BYTES - 520]].concat()
}

/// Whether a volume with these bytes has that image.
pub(super) fn is_installed(volume: &[u8]) -> bool {
    volume == disk_image()
}

/// Answers a program. If the machine `corrupts` downloads, they give other bytes than the server has.
pub(super) fn run(program: &str, arguments: &[&str], corrupts: bool) -> io::Result<Output> {
    match (program, arguments) {
        ("curl", ["--config", config, ..]) if fs::read_to_string(config)?.contains(MISSING_IMAGE) => {
            return Ok(Output { stdout: b"404".to_vec(), ..fails(22, "") });
        }
        ("curl", [_, _, "--output", file, ..]) => {
            fs::write(file, &disk_image()[usize::from(corrupts)..])?;
        }
        ("qemu-img", ["convert", .., file, volume]) => drop(fs::copy(file, volume)?),
        ("sfdisk", ["--json", ..]) => return Ok(prints(PARTITIONS)),
        ("mount", [.., target]) => {
            for file in SYSTEM.map(|file| Path::new(target).join(file)) {
                file.parent().map_or(Ok(()), fs::create_dir_all)?;
                fs::write(file, "")?;
            }
        }
        ("sfdisk" | "sync" | "umount", _) => {}
        _ => return Err(io::ErrorKind::NotFound.into()),
    }
    Ok(prints(""))
}
