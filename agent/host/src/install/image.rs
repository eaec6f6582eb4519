//! What kind of disk image a file is.
//!
//! The format is told by the header here and named to qemu-img, which otherwise would guess, and would open the files
//! that an image refers to.

use std::{fs::File, io::Read};

use super::{
    download::{DIRECTORY, FILE},
    failure::Failure,
};
use crate::machine::Machine;

/// Two sectors of the largest size.
const HEAD_BYTES: u64 = 8192;

pub(super) struct Image {
    /// As qemu-img names it.
    pub(super) format: &'static str,
    /// The size of the disk that it holds.
    pub(super) bytes: u64,
    /// The sector size that its partition table is made for.
    pub(super) sector_bytes: u64,
}

impl Image {
    pub(super) fn inspect(machine: &Machine) -> Result<Self, Failure> {
        let (mut head, file_bytes) = read_head(machine, FILE)?;
        let qcow2 = qcow2_bytes(&head)?;
        if qcow2.is_some() {
            let copy = format!("{DIRECTORY}/head");
            let (from, to) = (format!("if={}", machine.argument(FILE)), format!("of={}", machine.argument(&copy)));
            let arguments = ["dd", "-f", "qcow2", "-O", "raw", "bs=4096", "count=2", from.as_str(), to.as_str()];
            machine.run("qemu-img", &arguments).map_err(Failure::invalid)?;
            head = read_head(machine, &copy)?.0;
        }
        let has_gpt = |sector: &u16| head.get(usize::from(*sector)..).is_some_and(|rest| rest.starts_with(b"EFI PART"));
        let sector = [512, 4096].into_iter().find(has_gpt).ok_or_else(|| {
            Failure::invalid("it is not an uncompressed raw or qcow2 image of a disk with a GPT partition table")
        })?;
        let format = if qcow2.is_some() { "qcow2" } else { "raw" };
        Ok(Self { format, bytes: qcow2.unwrap_or(file_bytes), sector_bytes: sector.into() })
    }
}

/// The start of a file, and its size.
fn read_head(machine: &Machine, path: &str) -> Result<(Vec<u8>, u64), Failure> {
    let file = File::open(machine.path(path)).map_err(Failure::other)?;
    let (mut head, bytes) = (Vec::new(), file.metadata().map_err(Failure::other)?.len());
    file.take(HEAD_BYTES).read_to_end(&mut head).map_err(Failure::other)?;
    Ok((head, bytes))
}

/// The virtual size, if this is the header of a qcow2 image. The offsets are those of QEMU's specification of the format.
fn qcow2_bytes(head: &[u8]) -> Result<Option<u64>, Failure> {
    if !head.starts_with(b"QFI\xfb") {
        return Ok(None);
    }
    let field = |offset: usize, length: usize| -> Result<u64, Failure> {
        let bytes = head.get(offset..offset + length).ok_or_else(|| Failure::invalid("its qcow2 header is cut off"))?;
        Ok(bytes.iter().fold(0, |number, byte| (number << 8) | u64::from(*byte)))
    };
    if field(8, 8)? != 0 {
        Err(Failure::invalid("it has a backing file"))
    } else if field(4, 4)? >= 3 && field(72, 8)? & 0b100 != 0 {
        Err(Failure::invalid("it has an external data file"))
    } else if field(32, 4)? != 0 {
        Err(Failure::invalid("it is encrypted"))
    } else {
        field(24, 8).map(Some)
    }
}
