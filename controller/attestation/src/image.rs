//! What the served files and a boot script make a host measure.

use std::collections::BTreeSet;

use types::measured_boot::{Bank, Digest, Expected, Served};

use crate::hash::{algorithm, hash, sha256};

/// What firmware measures into PCRs 2 and 4 beside programs.
const MARKS: [&[u8]; 3] =
    [&[0; 4], b"Calling EFI Application from Boot Option", b"Returning from EFI Application from Boot Option"];

/// The digests of a file in all banks.
#[must_use]
pub fn file_digests(file: &[u8]) -> BTreeSet<Digest> {
    digests(&[file])
}

/// The Authenticode digests of a UEFI program in all banks; none if it is no such program.
#[must_use]
pub fn program_digests(file: &[u8]) -> BTreeSet<Digest> {
    authenticode_parts(file).map(|parts| digests(&parts)).unwrap_or_default()
}

fn digests(parts: &[&[u8]]) -> BTreeSet<Digest> {
    Bank::ALL.into_iter().map(|bank| Digest::of(&hash(algorithm(bank), parts))).collect()
}

/// The headers of a PE32+ file without checksum and certificate entry, its sections, and the rest without the signature.
fn authenticode_parts(file: &[u8]) -> Option<Vec<&[u8]>> {
    let number = |at: usize, size: usize| {
        Some(file.get(at..at.checked_add(size)?)?.iter().rfold(0, |number, byte| number << 8 | usize::from(*byte)))
    };
    let pe = number(0x3c, 4).filter(|pe| file.get(*pe..).is_some_and(|rest| rest.starts_with(b"PE\0\0")))?;
    let optional = pe + 24;
    let (checksum, entry, headers) = (optional + 64, optional + 144, number(optional + 60, 4)?);
    let (mut parts, mut signature) = (vec![file.get(..checksum)?], 0);
    if number(optional + 108, 4)? > 4 {
        parts.extend([file.get(checksum + 4..entry)?, file.get(entry + 8..headers)?]);
        signature = number(entry + 4, 4)?;
    } else {
        parts.push(file.get(checksum + 4..headers)?);
    }
    let table = optional + number(pe + 20, 2)?;
    let section = |place: usize| number(table + place * 40 + 20, 4).zip(number(table + place * 40 + 16, 4));
    let mut sections: Vec<_> = (0..number(pe + 6, 2)?).map(section).collect::<Option<_>>()?;
    sections.retain(|(_, size)| *size > 0);
    sections.sort_unstable();
    for (start, size) in &sections {
        parts.push(file.get(*start..start + size)?);
    }
    let hashed = headers + sections.iter().map(|(_, size)| size).sum::<usize>();
    parts.extend(file.get(hashed..file.len().checked_sub(signature)?));
    Some(parts)
}

/// What an iPXE script makes a host measure. The token is kept only as a digest.
#[must_use]
pub fn expected(script: &str, token: Option<&str>, files: Served) -> Expected {
    let line = |line: &str| {
        let mut words = line.split_whitespace().take_while(|word| !["||", "&&", ";"].contains(word));
        words.next().filter(|command| *command == "kernel")?;
        let name = words.find(|word| word.contains('/'))?.rsplit('/').next()?;
        let kept =
            |word: &str| if token.is_some_and(|token| word.contains(token)) { hidden(word) } else { word.to_owned() };
        Some(std::iter::once(name).chain(words).map(kept).collect())
    };
    let mut expected = Expected::default();
    (expected.lines, expected.files) = (script.lines().filter_map(line).collect(), files);
    expected
}

fn hidden(word: &str) -> String {
    format!("#{}", sha256(word.as_bytes()))
}

/// Whether a word is the expected one. A variable of iPXE, such as `${console}`, stands for a name or a MAC address.
fn fits(expected: &str, word: &str) -> bool {
    let variable = expected.split_once("${").and_then(|(before, rest)| Some((before, rest.split_once('}')?.1)));
    let Some((before, after)) = variable else { return expected == word || expected == hidden(word) };
    word.strip_prefix(before).is_some_and(|rest| {
        let most =
            rest.bytes().take(64).take_while(|byte| byte.is_ascii_alphanumeric() || b":-_.".contains(byte)).count();
        (0..=most).any(|size| rest.get(size..).is_some_and(|rest| fits(after, rest)))
    })
}

/// Whether a digest in PCR 2 or 4 needs no approval.
pub(crate) fn is_known(files: &Served, bank: Bank, digest: &Digest) -> bool {
    files.kernels.contains(digest)
        || files.loaders.contains(digest)
        || MARKS.iter().any(|mark| Digest::of(&hash(algorithm(bank), &[mark])) == *digest)
}

/// How the command line or the initrd is not the served one. The kernel measures both into PCR 9. The text quotes
/// nothing of the line, which has a token.
pub(crate) fn fault(expected: &Expected, bank: Bank, line: &str, pcr9: &[u8]) -> Option<&'static str> {
    let is_served = |words: &Vec<String>| {
        words.len() == line.split(' ').count() && words.iter().zip(line.split(' ')).all(|(one, word)| fits(one, word))
    };
    if !expected.lines.iter().any(is_served) {
        return Some("the kernel's command line is not that of this boot's script");
    }
    let algorithm = algorithm(bank);
    let options: Vec<u8> = line.encode_utf16().chain([0]).flat_map(u16::to_le_bytes).collect();
    let after_line = hash(algorithm, &[&vec![0; algorithm.output_len()], &hash(algorithm, &[&options])]);
    let predicts = |initrd: &Digest| hash(algorithm, &[&after_line, &initrd.bytes()]) == pcr9;
    (!expected.files.initrds.iter().any(predicts)).then_some("PCR 9 is not that of the served initrd and command line")
}
