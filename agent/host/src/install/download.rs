//! Downloads an image into memory, so that no disk is touched before the checksum is verified.

use std::{
    fs::{self, File},
    io::{BufRead, BufReader},
};

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use types::installer::FailureCause;

use super::failure::{Failure, mebibytes};
use crate::{http, machine::Machine};

/// Has the files of one attempt.
pub(super) const DIRECTORY: &str = "run/install";
pub(super) const FILE: &str = "run/install/image";
const HEADERS: &str = "run/install/headers";
/// The URL can hold credentials, so curl gets it in a file.
const CONFIG: &str = "run/install/curl.conf";

/// Memory that is left for qemu-img and the kernel.
const RESERVED_BYTES: u64 = 96 << 20;
const TRIES: u32 = 5;
const OPTIONS: &str = "silent\nfail\ngloboff\nlocation\nmax-redirs = 10\nproto = \"=http,https\"\nconnect-timeout = 15\n\
                       speed-limit = 1024\nspeed-time = 60\nwrite-out = \"%{http_code}\"\n";

pub(super) fn fetch(machine: &Machine, url: &str) -> Result<(), Failure> {
    if url.contains(char::is_control) {
        return Err(Failure::new(FailureCause::Download, "the URL has a control character"));
    }
    let quoted = url.replace('\\', "\\\\").replace('"', "\\\"");
    fs::write(machine.path(CONFIG), format!("{OPTIONS}url = \"{quoted}\"\n")).map_err(Failure::other)?;
    // To curl, zero means no limit.
    let limit = machine.memory("MemAvailable").unwrap_or(0).saturating_sub(RESERVED_BYTES).max(1);
    let [config, file, headers] = [CONFIG, FILE, HEADERS].map(|path| machine.argument(path));
    let arguments: [&str; 8] =
        ["--config", &config, "--output", &file, "--dump-header", &headers, "--max-filesize", &limit.to_string()];
    let mut tries = 0;
    loop {
        let output = machine.output("curl", &arguments).map_err(Failure::other)?;
        if output.status == Some(0) {
            return Ok(());
        }
        let http_status = String::from_utf8_lossy(&output.stdout).trim().parse().unwrap_or(0);
        let (reason, may_pass) = explain(output.status, http_status, limit);
        tries += 1;
        if !may_pass || tries == TRIES {
            return Err(Failure::new(FailureCause::Download, reason));
        }
        machine.log(format_args!("the download has failed: {reason}"));
        machine.pause(10);
    }
}

/// The reason for an exit status of curl, whose own message can quote the URL, and whether a retry may help.
fn explain(status: Option<i32>, http_status: u16, limit: u64) -> (String, bool) {
    let (reason, may_pass) = match status {
        Some(22) => {
            return (format!("the server responds with HTTP {http_status}"), matches!(http_status, 408 | 429 | 500..));
        }
        Some(23 | 63) => {
            return (format!("the file is larger than the host's free memory of {}", mebibytes(limit)), false);
        }
        Some(1 | 3) => ("the URL, or a redirect, is not a valid HTTP or HTTPS URL", false),
        Some(6) => ("the server's name cannot be resolved", true),
        Some(7) => ("the server cannot be reached, or refuses the connection", true),
        Some(18 | 52 | 55 | 56 | 92) => ("the connection was closed before the end of the file", true),
        Some(28) => ("the server does not respond in time", true),
        Some(35) => ("the TLS handshake has failed", true),
        Some(47) => ("the server redirects too often", false),
        Some(60) => ("the server's certificate is not valid, or not from a public CA", false),
        Some(status) => return (format!("curl ended with status {status}"), true),
        None => ("curl was ended by a signal", true),
    };
    (reason.to_owned(), may_pass)
}

/// The bytes so far, and the file's size if the server has told it.
pub(crate) fn downloaded(machine: &Machine) -> (u64, Option<u64>) {
    let headers = machine.text(HEADERS);
    // Redirects come first.
    let last = headers.rsplit("\r\n\r\n").next().unwrap_or_default();
    let total = http::header(last, "content-length").and_then(|length| length.parse().ok());
    (fs::metadata(machine.path(FILE)).map_or(0, |file| file.len()), total)
}

pub(super) fn verify(machine: &Machine, expected: &str) -> Result<(), Failure> {
    let mut hash = Sha256::new();
    let file = File::open(machine.path(FILE)).map_err(Failure::other)?;
    let mut reader = BufReader::with_capacity(1 << 20, file);
    loop {
        let chunk = reader.fill_buf().map_err(Failure::other)?;
        let length = chunk.len();
        if length == 0 {
            break;
        }
        hash.update(chunk);
        reader.consume(length);
    }
    let actual = HEXLOWER.encode(&hash.finalize());
    if actual.eq_ignore_ascii_case(expected) {
        Ok(())
    } else {
        Err(Failure::new(FailureCause::Checksum, format_args!("the file's SHA-256 is {actual}, not {expected}")))
    }
}
