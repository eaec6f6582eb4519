//! What a downloaded file is, and whether it can boot.
//!
//! The format is told by the header here and named to qemu-img, which otherwise would guess, and would open the files
//! that an image refers to.

use std::fs::{self, OpenOptions};

use super::{
    failure::{Failure, mebibytes},
    job::MEBIBYTE,
    layout::{Layout, Table},
    loader::Loader,
    medium::{Extent, Medium, number, read_at},
    workspace::IMAGE,
};
use crate::machine::{Machine, shortened};

/// The parts of a qcow2 image that have been looked at.
const EXCERPT: &str = "run/install/excerpt";
/// Two sectors of the largest size.
const HEAD_BYTES: u64 = 8192;

pub(super) struct Image {
    /// As qemu-img names it.
    pub(super) format: &'static str,
    /// The size of the disk that it is made for.
    pub(super) bytes: u64,
    /// The sector size that its partition table is made for.
    pub(super) sector_bytes: u64,
    /// The header of its backup table.
    pub(super) backup_header: Extent,
    /// How many partitions its table can hold.
    pub(super) entries: u64,
    pub(super) layout: Layout,
    pub(super) loader: Loader,
}

impl Image {
    pub(super) fn inspect(machine: &Machine) -> Result<Self, Failure> {
        let file = machine.argument(IMAGE);
        let qcow2 = qcow2_bytes(&read_at(&file, 0, HEAD_BYTES).map_err(Failure::other)?)?;
        let (format, medium, held) = if let Some(bytes) = qcow2 {
            check_qcow2(machine, &file)?;
            ("qcow2", Medium { machine, path: machine.argument(EXCERPT), qcow2: Some(file) }, bytes - bytes % 512)
        } else {
            let bytes = fs::metadata(&file).map_err(Failure::other)?.len();
            ("raw", Medium { machine, path: file, qcow2: None }, bytes)
        };
        resize(&medium.path, held)?;
        let whole = Extent::new(0, held);
        for end in [whole.head(MEBIBYTE), whole.tail(MEBIBYTE)] {
            medium.load(end).map_err(Failure::invalid)?;
        }
        let (sector_bytes, backup_header, entries) =
            gpt_header(&read_at(&medium.path, 0, HEAD_BYTES).map_err(Failure::other)?).ok_or_else(|| {
                Failure::invalid("it is not a raw or qcow2 image of a disk with a GPT, plain or as xz, gzip or zstd")
            })?;
        // sfdisk takes only a table that fits, but an image may end with its last partition.
        let bytes = held.max(backup_header.end());
        resize(&medium.path, bytes)?;
        let options: &[&str] = if sector_bytes == 512 { &[] } else { &["--sector-size", "4096"] };
        let table = Table::read(&medium, options).map_err(Failure::invalid)?;
        resize(&medium.path, held)?;
        if table.label != "gpt" {
            return Err(Failure::invalid("its GPT is damaged"));
        } else if table.end() > held {
            let (held, end) = (held >> 20, mebibytes(table.end()));
            return Err(Failure::invalid(format_args!(
                "it is cut off: it has {held} MiB, and its partitions need {end}"
            )));
        }
        let mut layout = Layout::default();
        layout.add_partitions(&medium, &table, held).map_err(Failure::invalid)?;
        let loader = Loader::find(&medium, &layout)?;
        if qcow2.is_some() {
            fs::remove_file(&medium.path).map_err(Failure::other)?;
        }
        Ok(Self { format, bytes, sector_bytes, backup_header, entries, layout, loader })
    }

    /// Finds the compressed clusters of a qcow2 image that cannot be unpacked.
    pub(super) fn read_all(&self, machine: &Machine) -> Result<(), Failure> {
        if self.format == "qcow2" {
            let (file, nowhere) = (machine.argument(IMAGE), format!("driver=null-co,size={}", self.bytes));
            let arguments =
                ["convert", "-n", "--target-is-zero", "-f", "qcow2", &file, "--target-image-opts", &nowhere];
            machine.run("qemu-img", &arguments).map_err(|error| Failure::invalid(error.context("it is damaged")))?;
        }
        Ok(())
    }
}

fn resize(path: &str, bytes: u64) -> Result<(), Failure> {
    let file = OpenOptions::new().write(true).create(true).truncate(false).open(path).map_err(Failure::other)?;
    file.set_len(bytes).map_err(|error| Failure::invalid(format_args!("it claims to have {bytes} bytes: {error}")))
}

/// The sector size, the place of the backup header and the number of entries, as the UEFI specification lays them out.
fn gpt_header(head: &[u8]) -> Option<(u64, Extent, u64)> {
    [512_u16, 4096].into_iter().find_map(|sector| {
        let header = head.get(usize::from(sector)..).filter(|header| header.starts_with(b"EFI PART"))?;
        let sector = u64::from(sector);
        Some((sector, Extent::new(number(header, 32, 8)?.checked_mul(sector)?, sector), number(header, 80, 4)?))
    })
}

/// Reading a qcow2 image beyond the end of its file gives zeros, and no error.
fn check_qcow2(machine: &Machine, file: &str) -> Result<(), Failure> {
    let output = machine.output("qemu-img", &["check", "-f", "qcow2", file]).map_err(Failure::other)?;
    let said = shortened(&output.stderr, 200);
    match output.status {
        Some(0) => {}
        Some(3) => machine.log(format_args!("the image has unused clusters: {said}")),
        _ => return Err(Failure::invalid(format_args!("it is cut off or damaged: {said}"))),
    }
    Ok(())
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
