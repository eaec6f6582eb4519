//! This module reads and replays the firmware's event log, as the TCG PC Client Platform Firmware Profile defines it.
//!
//! The log is not signed. If a replay gives a PCR's quoted value, it proves the digests in that PCR and their order,
//! and nothing else: the host can forge each event's type and data. A damaged log needs no error of its own, because a
//! log that lacks one of a PCR's digests does not replay.
//!
//! The first event always has the legacy form, with one SHA-1 digest. If it is a Spec ID event, it lists the digest
//! sizes of all banks, and the other events have the crypto-agile form, with a digest for each bank.

use ring::digest::{Algorithm, SHA1_OUTPUT_LEN};

use crate::{byte_reader::ByteReader, hash::extend_pcr};

/// A log is read no further than this.
pub(crate) const MAX_BYTES: usize = 1 << 20;
/// An event may have at most this many digests.
const MAX_BANKS: usize = 8;
const TPM_ALG_SHA1: u16 = 0x0004;
/// Events of this type carry information and extend no PCR.
const EV_NO_ACTION: u32 = 0x0000_0003;
const SPEC_ID_SIGNATURE: &[u8] = b"Spec ID Event03\0";
/// `platformClass`, the three bytes of the version, and `uintnSize` follow the signature of a Spec ID event.
const SPEC_ID_PLATFORM_BYTES: usize = 8;
const STARTUP_LOCALITY_SIGNATURE: &[u8] = b"StartupLocality\0";

/// One entry of the log.
pub(crate) struct Event<'a> {
    pub(crate) pcr: u32,
    pub(crate) event_type: u32,
    /// The digest is of the requested algorithm. It is empty if the event has none of that algorithm.
    pub(crate) digest: &'a [u8],
    pub(crate) data: &'a [u8],
}

/// The form of an event.
enum Format {
    /// A `TCG_PCClientPCREvent` has one SHA-1 digest.
    Legacy,
    /// A `TCG_PCR_EVENT2` has a list of digests, of these algorithms.
    CryptoAgile(Vec<AlgorithmSize>),
}

/// A `TCG_EfiSpecIdEventAlgorithmSize`.
struct AlgorithmSize {
    algorithm_id: u16,
    digest_size: usize,
}

/// Returns the events before the first that cannot be read, each with its digest of the algorithm `algorithm_id`.
pub(crate) fn events(log: &[u8], algorithm_id: u16) -> Vec<Event<'_>> {
    let mut reader = ByteReader::new(log.get(..MAX_BYTES).unwrap_or(log));
    let Some(first) = read_event(&mut reader, &Format::Legacy, algorithm_id) else { return Vec::new() };
    let format = match read_spec_id(first.data) {
        Some(sizes) => Format::CryptoAgile(sizes),
        None => Format::Legacy,
    };
    let mut events = vec![first];
    while let Some(event) = read_event(&mut reader, &format, algorithm_id) {
        events.push(event);
    }
    events
}

/// Returns the digest sizes in a `TCG_EfiSpecIdEvent`, or `None` if `data` is something else.
fn read_spec_id(data: &[u8]) -> Option<Vec<AlgorithmSize>> {
    let mut reader = ByteReader::new(data.strip_prefix(SPEC_ID_SIGNATURE)?);
    reader.take(SPEC_ID_PLATFORM_BYTES)?;
    let number_of_algorithms = reader.u32_as_usize()?;
    let mut sizes = Vec::new();
    for _ in 0..number_of_algorithms.min(MAX_BANKS) {
        let algorithm_id = reader.u16()?;
        let digest_size = usize::from(reader.u16()?);
        sizes.push(AlgorithmSize { algorithm_id, digest_size });
    }
    Some(sizes)
}

fn read_event<'a>(reader: &mut ByteReader<'a>, format: &Format, algorithm_id: u16) -> Option<Event<'a>> {
    let pcr = reader.u32()?;
    let event_type = reader.u32()?;
    let digest = match format {
        Format::Legacy => {
            let sha1 = reader.take(SHA1_OUTPUT_LEN)?;
            if algorithm_id == TPM_ALG_SHA1 { sha1 } else { &[] }
        }
        Format::CryptoAgile(sizes) => read_digest_list(reader, sizes, algorithm_id)?,
    };
    let event_size = reader.u32_as_usize()?;
    let data = reader.take(event_size)?;
    Some(Event { pcr, event_type, digest, data })
}

/// Reads a whole `TPML_DIGEST_VALUES`, and returns its last digest of the algorithm `wanted_id`, or an empty one.
fn read_digest_list<'a>(reader: &mut ByteReader<'a>, sizes: &[AlgorithmSize], wanted_id: u16) -> Option<&'a [u8]> {
    let count = reader.u32_as_usize()?;
    if count > MAX_BANKS {
        return None;
    }
    let mut wanted: &[u8] = &[];
    for _ in 0..count {
        let algorithm_id = reader.u16()?;
        let size = sizes.iter().find(|size| size.algorithm_id == algorithm_id)?;
        let digest = reader.take(size.digest_size)?;
        if algorithm_id == wanted_id {
            wanted = digest;
        }
    }
    Some(wanted)
}

/// Returns the events that extend `pcr`, in the log's order.
pub(crate) fn of_pcr<'a, 'b>(events: &'a [Event<'b>], pcr: u32) -> impl Iterator<Item = &'a Event<'b>> {
    events.iter().filter(move |event| event.pcr == pcr && event.event_type != EV_NO_ACTION)
}

/// Returns the value that `pcr` has after these events, or `None` if one of its events lacks a digest of the
/// algorithm's size. The size is checked here because the host states the sizes in the log.
pub(crate) fn replay(events: &[Event<'_>], pcr: u32, algorithm: &'static Algorithm) -> Option<Vec<u8>> {
    let mut value = vec![0; algorithm.output_len()];
    // PCR 0 alone starts with the locality of `TPM2_Startup` in its last byte.
    if pcr == 0
        && let Some(locality) = startup_locality(events)
    {
        *value.last_mut()? = locality;
    }
    for event in of_pcr(events, pcr) {
        if event.digest.len() != algorithm.output_len() {
            return None;
        }
        value = extend_pcr(algorithm, &value, event.digest);
    }
    Some(value)
}

fn startup_locality(events: &[Event<'_>]) -> Option<u8> {
    let mut informative = events.iter().filter(|event| event.event_type == EV_NO_ACTION);
    informative.find_map(|event| event.data.strip_prefix(STARTUP_LOCALITY_SIGNATURE)?.first().copied())
}
