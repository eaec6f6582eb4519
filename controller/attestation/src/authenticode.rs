//! UEFI measures a program by its Authenticode digest, and [`hashed_parts`] selects the bytes which that digest covers.
//!
//! The selection must equal the firmware's, or the site's own kernel would look like a foreign program. It leaves out
//! all that signing a file changes, and goes in this order:
//!
//! 1. The headers are hashed without `CheckSum` and without the Certificate Table's entry.
//! 2. The sections are hashed in the order of their places in the file.
//! 3. The rest of the file is hashed without the certificates at its end.
//!
//! The constants are named after the fields of the PE format. The file is taken to be PE32+ (64 bits) without a check.
//! Only the site's own files are read here, never a host's.

use crate::byte_reader::ByteReader;

/// The MS-DOS header has the offset of the PE signature at this offset.
const E_LFANEW: usize = 0x3c;
const PE_SIGNATURE: &[u8] = b"PE\0\0";

// These offsets count from the COFF file header, which follows the signature.
const NUMBER_OF_SECTIONS: usize = 2;
const SIZE_OF_OPTIONAL_HEADER: usize = 16;

// These offsets count from the optional header, which follows the COFF file header.
const SIZE_OF_HEADERS: usize = 60;
const CHECK_SUM: usize = 64;
const NUMBER_OF_RVA_AND_SIZES: usize = 108;
const DATA_DIRECTORIES: usize = 112;

// These offsets count from a section's header. The table of these headers follows the optional header.
const SIZE_OF_RAW_DATA: usize = 16;
const POINTER_TO_RAW_DATA: usize = 20;

/// The Certificate Table has this index among the data directories.
const CERTIFICATE_TABLE_INDEX: usize = 4;
/// A data directory has its field `Size` at this offset.
const DATA_DIRECTORY_SIZE_FIELD: usize = 4;

const COFF_HEADER_BYTES: usize = 20;
const CHECK_SUM_BYTES: usize = 4;
const DATA_DIRECTORY_BYTES: usize = 8;
const SECTION_HEADER_BYTES: usize = 40;

/// The place of a section in the file. Sections sort by their start.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Section {
    start: usize,
    size: usize,
}

/// Returns the parts of `file` that its Authenticode digest covers, or `None` if it cannot be read as a PE file.
pub(crate) fn hashed_parts(file: &[u8]) -> Option<Vec<&[u8]>> {
    let coff_header = find_coff_header(file)?;
    let optional_header = coff_header + COFF_HEADER_BYTES;
    let headers_end = u32_at(file, optional_header + SIZE_OF_HEADERS)?;
    let check_sum = optional_header + CHECK_SUM;
    let check_sum_end = check_sum + CHECK_SUM_BYTES;

    let mut parts = vec![file.get(..check_sum)?];
    let mut certificate_bytes = 0;
    let directory_count = u32_at(file, optional_header + NUMBER_OF_RVA_AND_SIZES)?;
    if directory_count > CERTIFICATE_TABLE_INDEX {
        let certificate_entry = optional_header + DATA_DIRECTORIES + CERTIFICATE_TABLE_INDEX * DATA_DIRECTORY_BYTES;
        parts.push(file.get(check_sum_end..certificate_entry)?);
        parts.push(file.get(certificate_entry + DATA_DIRECTORY_BYTES..headers_end)?);
        certificate_bytes = u32_at(file, certificate_entry + DATA_DIRECTORY_SIZE_FIELD)?;
    } else {
        parts.push(file.get(check_sum_end..headers_end)?);
    }

    let mut sum_of_bytes_hashed = headers_end;
    for section in sorted_sections(file, coff_header)? {
        parts.push(file.get(section.start..section.start + section.size)?);
        sum_of_bytes_hashed += section.size;
    }

    let certificates_start = file.len().checked_sub(certificate_bytes)?;
    if let Some(extra_data) = file.get(sum_of_bytes_hashed..certificates_start) {
        parts.push(extra_data);
    }
    Some(parts)
}

/// Returns the offset of the COFF file header, or `None` if the file lacks the PE signature.
fn find_coff_header(file: &[u8]) -> Option<usize> {
    let signature = u32_at(file, E_LFANEW)?;
    if !file.get(signature..)?.starts_with(PE_SIGNATURE) {
        return None;
    }
    Some(signature + PE_SIGNATURE.len())
}

/// Returns the sections that have data in the file, in the order of their places.
fn sorted_sections(file: &[u8], coff_header: usize) -> Option<Vec<Section>> {
    let section_count = u16_at(file, coff_header + NUMBER_OF_SECTIONS)?;
    let optional_header_bytes = u16_at(file, coff_header + SIZE_OF_OPTIONAL_HEADER)?;
    let section_table = coff_header + COFF_HEADER_BYTES + optional_header_bytes;
    let mut sections = Vec::new();
    for index in 0..section_count {
        let header = section_table + index * SECTION_HEADER_BYTES;
        let start = u32_at(file, header + POINTER_TO_RAW_DATA)?;
        let size = u32_at(file, header + SIZE_OF_RAW_DATA)?;
        if size > 0 {
            sections.push(Section { start, size });
        }
    }
    sections.sort_unstable();
    Some(sections)
}

fn u16_at(file: &[u8], offset: usize) -> Option<usize> {
    ByteReader::new(file.get(offset..)?).u16().map(usize::from)
}

fn u32_at(file: &[u8], offset: usize) -> Option<usize> {
    ByteReader::new(file.get(offset..)?).u32_as_usize()
}
