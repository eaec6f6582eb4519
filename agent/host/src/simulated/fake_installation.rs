//! The programs of an installation on a fake machine, and the one disk image that it gets.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write},
    path::Path,
};

use crate::machine::{Output, fails, prints};

/// A fake drive is too small for a config drive that is measured in mebibytes.
pub(super) const UNIT_BYTES: u64 = 512;
/// An image whose URL has this in it is not found.
const MISSING_IMAGE: &str = "missing";
const SECTORS: u8 = 16;
const PARTITIONS: &str = r#"{"partitiontable": {"label": "gpt", "sectorsize": 512, "partitions": [
    {"node": "p1", "start": 4, "size": 4, "type": "C12A7328-F81F-11D2-BA4B-00A0C93EC93B"},
    {"node": "p2", "start": 8, "size": 4, "type": "0FC63DAF-8483-4772-8E79-3D69D8477DE4"}]}}"#;
/// Where the second of them begins.
const ROOT_OFFSET: &str = "4096";
const LOADERS: &str = "::/EFI/BOOT/BOOTX64.EFI\n::/EFI/BOOT/BOOTAA64.EFI\n";

/// The file that every URL gives. Its GPT header has only the place of its backup, and the number of entries.
pub(super) fn disk_image() -> Vec<u8> {
    let mut image = vec![0; usize::from(SECTORS) * 512];
    image[512..520].copy_from_slice(b"EFI PART");
    (image[512 + 32], image[512 + 80]) = (SECTORS - 1, 4);
    image[2048..6144].fill(1);
    image
}

/// Whether a volume with these bytes has that image.
pub(super) fn is_installed(volume: &[u8]) -> bool {
    volume.starts_with(&disk_image())
}

/// Answers a program. If the machine `corrupts` downloads, they give other bytes than the server has.
pub(super) fn run(program: &str, arguments: &[&str], corrupts: bool) -> io::Result<Output> {
    match (program, arguments) {
        ("curl", ["--config", config, ..]) if fs::read_to_string(config)?.contains(MISSING_IMAGE) => {
            return Ok(Output { stdout: b"404".to_vec(), ..fails(22, "") });
        }
        ("curl", [_, _, "--output", file, ..]) => fs::write(file, &disk_image()[usize::from(corrupts)..])?,
        ("qemu-img", ["convert", .., file, volume]) => {
            OpenOptions::new().write(true).open(volume)?.write_all(&fs::read(file)?)?;
        }
        ("sfdisk", ["--json", ..]) => return Ok(prints(PARTITIONS)),
        ("blkid", [.., "--offset", ROOT_OFFSET, _, _, _]) => return Ok(prints("TYPE=ext4")),
        ("blkid", _) => return Ok(fails(2, "")),
        ("mdir", _) => return Ok(prints(LOADERS)),
        ("mkfs.fat", [.., file, _]) => fs::write(file, "FAT")?,
        ("mount", ["-t", "ext4", .., target]) => fs::create_dir_all(Path::new(target).join("etc/cloud"))?,
        ("losetup" | "mcopy" | "modprobe" | "mount" | "sfdisk" | "sh" | "sync" | "umount", _) => {}
        _ => return Err(io::ErrorKind::NotFound.into()),
    }
    Ok(prints(""))
}
