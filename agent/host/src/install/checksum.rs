//! Verifies the file as it was downloaded.

use std::{
    fs::File,
    io::{self, BufRead, BufReader},
};

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256, Sha512};
use types::installer::{Checksum, FailureCause};

use super::{failure::Failure, workspace::IMAGE};
use crate::machine::Machine;

pub(super) fn verify(machine: &Machine, checksum: &Checksum) -> Result<(), Failure> {
    let file = File::open(machine.path(IMAGE)).map_err(Failure::other)?;
    let (name, expected, actual) = match checksum {
        Checksum::Sha256(expected) => ("SHA-256", expected, digest::<Sha256>(file)),
        Checksum::Sha512(expected) => ("SHA-512", expected, digest::<Sha512>(file)),
        _ => return Err(Failure::other("the discovery image does not know this kind of checksum")),
    };
    let actual = actual.map_err(Failure::other)?;
    if actual.eq_ignore_ascii_case(expected) {
        Ok(())
    } else {
        Err(Failure::new(FailureCause::Checksum, format_args!("the file's {name} is {actual}, not {expected}")))
    }
}

fn digest<D: Digest>(file: File) -> io::Result<String> {
    let (mut hash, mut reader) = (D::new(), BufReader::with_capacity(1 << 20, file));
    loop {
        let chunk = reader.fill_buf()?;
        let length = chunk.len();
        if length == 0 {
            return Ok(HEXLOWER.encode(&hash.finalize()));
        }
        hash.update(chunk);
        reader.consume(length);
    }
}
