//! This module predicts what the served files and a boot script make a host measure.
//!
//! The right kernel is not enough: with `init=/bin/sh` or another initrd, it would run anything. The controller cannot
//! predict the exact command line, because iPXE fills in variables. So the host sends the line, and it counts only
//! after two checks:
//!
//! 1. The line must match a `kernel` command of the script, word by word.
//! 2. The line and a served initrd must give the quoted value of PCR 9.
//!
//! The line contains the boot's token, so no fault quotes it, and the token's word is stored only as a digest.

use std::collections::BTreeSet;

use types::measured_boot::{Bank, Digest, Expected, Served};

use crate::{
    authenticode,
    hash::{algorithm, extend_pcr, hash, sha256},
};

/// An `EV_SEPARATOR` event measures these bytes if the firmware has met no error.
pub(crate) const SEPARATOR: &[u8] = &[0; 4];
/// Most firmware measures this text before it starts a boot option.
pub(crate) const CALLING_BOOT_OPTION: &[u8] = b"Calling EFI Application from Boot Option";
/// Firmware measures these fixed values, which are no programs, into PCRs 2 and 4. The texts are `EV_EFI_ACTION`s.
const MARKERS: [&[u8]; 3] = [SEPARATOR, CALLING_BOOT_OPTION, b"Returning from EFI Application from Boot Option"];
/// These words end a command of iPXE.
const COMMAND_SEPARATORS: [&str; 3] = ["||", "&&", ";"];
/// The value of an iPXE variable may have at most this many bytes.
const MAX_VARIABLE_BYTES: usize = 64;

/// Returns the digests of a whole file, one for each bank.
#[must_use]
pub fn file_digests(file: &[u8]) -> BTreeSet<Digest> {
    digests_in_all_banks(&[file])
}

/// Returns the Authenticode digests of a UEFI program, one for each bank. The set is empty if `file` is no PE file.
#[must_use]
pub fn program_digests(file: &[u8]) -> BTreeSet<Digest> {
    match authenticode::hashed_parts(file) {
        Some(parts) => digests_in_all_banks(&parts),
        None => BTreeSet::new(),
    }
}

fn digests_in_all_banks(parts: &[&[u8]]) -> BTreeSet<Digest> {
    Bank::ALL.into_iter().map(|bank| Digest::of(&hash(algorithm(bank), parts))).collect()
}

/// Returns what an iPXE script makes a host measure. A word that contains `token` is kept only as a digest.
#[must_use]
pub fn expected(script: &str, token: Option<&str>, files: Served) -> Expected {
    let mut expected = Expected::default();
    expected.lines = script.lines().filter_map(|line| command_line_patterns(line, token)).collect();
    expected.files = files;
    expected
}

/// Returns a pattern for each word that a line `kernel [OPTIONS] URL [ARGUMENTS]` passes to the kernel, or `None` for
/// any other line. iPXE passes the file's name, followed by the arguments.
fn command_line_patterns(script_line: &str, token: Option<&str>) -> Option<Vec<String>> {
    let mut words = script_line.split_whitespace().take_while(|word| !COMMAND_SEPARATORS.contains(word));
    if words.next()? != "kernel" {
        return None;
    }
    let url = words.find(|word| word.contains('/'))?;
    let file_name = url.rsplit('/').next()?;
    let mut patterns = Vec::new();
    for word in std::iter::once(file_name).chain(words) {
        let is_secret = token.is_some_and(|token| word.contains(token));
        patterns.push(if is_secret { hashed_word(word) } else { word.to_owned() });
    }
    Some(patterns)
}

fn hashed_word(word: &str) -> String {
    format!("#{}", sha256(word.as_bytes()))
}

/// Returns true if a digest in PCR 2 or 4 is that of a served kernel, a served boot loader or a fixed marker.
pub(crate) fn needs_no_approval(files: &Served, bank: Bank, digest: &Digest) -> bool {
    files.kernels.contains(digest)
        || files.loaders.contains(digest)
        || MARKERS.iter().any(|marker| Digest::of(&hash(algorithm(bank), &[marker])) == *digest)
}

/// Returns why the command line or the initrd is not the served one, or `None` if both are.
pub(crate) fn fault(expected: &Expected, bank: Bank, command_line: &str, pcr9: &[u8]) -> Option<&'static str> {
    if !expected.lines.iter().any(|patterns| line_matches(patterns, command_line)) {
        return Some("the kernel's command line is not that of this boot's script");
    }
    if !expected.files.initrds.iter().any(|initrd| predict_pcr9(bank, command_line, initrd) == pcr9) {
        return Some("PCR 9 is not that of the served initrd and command line");
    }
    None
}

/// Returns PCR 9 as Linux's EFI stub leaves it. The stub measures its load options, which are the command line in
/// UTF-16 with a final NUL, and then the initrd.
fn predict_pcr9(bank: Bank, command_line: &str, initrd: &Digest) -> Vec<u8> {
    let algorithm = algorithm(bank);
    let load_options: Vec<u8> = command_line.encode_utf16().chain([0]).flat_map(u16::to_le_bytes).collect();
    let at_reset = vec![0; algorithm.output_len()];
    let after_options = extend_pcr(algorithm, &at_reset, &hash(algorithm, &[&load_options]));
    extend_pcr(algorithm, &after_options, &initrd.bytes())
}

fn line_matches(patterns: &[String], command_line: &str) -> bool {
    if command_line.split(' ').count() != patterns.len() {
        return false;
    }
    patterns.iter().zip(command_line.split(' ')).all(|(pattern, word)| word_matches(pattern, word))
}

/// Returns true if `word` is what `pattern` stands for. A pattern is a literal word, a hashed word, or a word with iPXE
/// variables such as `${console}`.
fn word_matches(pattern: &str, word: &str) -> bool {
    if let Some((prefix, from_variable)) = pattern.split_once("${")
        && let Some((_variable, rest_of_pattern)) = from_variable.split_once('}')
    {
        let Some(from_value) = word.strip_prefix(prefix) else { return false };
        // The end of the value is not marked, so each possible length is tried.
        let max_length = from_value.bytes().take(MAX_VARIABLE_BYTES).take_while(is_allowed_in_variable).count();
        let mut possible_rests = (0..=max_length).filter_map(|length| from_value.get(length..));
        return possible_rests.any(|rest_of_word| word_matches(rest_of_pattern, rest_of_word));
    }
    pattern == word || pattern == hashed_word(word)
}

/// A variable may stand for a name or a MAC address. White space, quotes and `=` would let a host add arguments.
fn is_allowed_in_variable(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || b":-_.".contains(byte)
}
