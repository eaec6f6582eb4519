//! Finds drives whose TCG locking (Opal, Ruby, Pyrite or Enterprise) somebody has turned on.
//!
//! Only the drive's password, or the PSID on its label, turns the locking off. A drive that is unlocked now can lock at
//! the next power cut, with the next tenant's data on it.

use anyhow::{Result, bail};

use super::{
    answer::Answer,
    job::{Job, Stalled, answer_of},
    nvme_format::identify,
    scsi::INVALID_OPCODE,
};
use crate::disks::Interface;

/// These are the numbers of two security protocols.
const PROTOCOL_LIST: u8 = 0;
const DISCOVERY: u8 = 1;
const DISCOVERY_BYTES: usize = 2048;
const HEADER_BYTES: usize = 48;
const LOCKING_FEATURE: u16 = 2;
const ADVICE: &str = "revert it with the PSID on its label, or replace it";

/// The state of the Locking feature, as Level 0 Discovery reports it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Locking {
    is_enabled: bool,
    is_locked: bool,
}

/// Fails if the drive's locking is turned on, and the site refuses such drives.
pub(super) fn refuse_if_on(job: &Job, locking: &Answer) -> Result<()> {
    match locking {
        Answer::Yes(advice) if job.order.refuses_locking => bail!("{advice}"),
        _ => Ok(()),
    }
}

/// Fails like [`refuse_if_on`], and also if the drive does not tell.
pub(super) fn refuse_unless_off(job: &Job, locking: &Answer) -> Result<()> {
    match job.suspicion("whether TCG Opal locking is turned on", locking.clone()) {
        Some(suspicion) if job.order.refuses_locking => bail!("{suspicion}"),
        _ => Ok(()),
    }
}

/// Asks whether the drive's locking is turned on. A yes has the advice for the operator.
pub(super) fn read(job: &Job) -> Result<Answer> {
    answer_of(ask(job))
}

fn ask(job: &Job) -> Result<Answer> {
    let discovery = match receive(job, DISCOVERY) {
        Ok(Some(discovery)) => discovery,
        Ok(None) => return Ok(Answer::No),
        // A drive can have security protocols other than TCG's.
        Err(error) if !error.is::<Stalled>() && !may_have_tcg(job)? => return Ok(Answer::No),
        Err(error) => return Err(error),
    };
    let locking = match parse_locking(&discovery) {
        Some(locking) => locking,
        None if may_have_tcg(job)? => return Ok(Answer::unknown("its Level 0 Discovery cannot be read")),
        None => Locking::default(),
    };
    if !locking.is_enabled {
        return Ok(Answer::No);
    }
    let state = if locking.is_locked { "is locked by TCG Opal" } else { "has TCG Opal locking turned on" };
    Ok(Answer::Yes(format!("{state}: {ADVICE}")))
}

/// Returns false if the drive says that it lacks TCG's protocol.
fn may_have_tcg(job: &Job) -> Result<bool> {
    if job.disk.interface == Interface::Nvme && !identify(job)?.has_security_commands() {
        return Ok(false);
    }
    let Some(received) = job.tolerate("list its security protocols", receive(job, PROTOCOL_LIST))? else {
        return Ok(true);
    };
    let Some(list) = received else { return Ok(false) };
    Ok(parse_protocols(&list).is_none_or(|protocols| protocols.contains(&DISCOVERY)))
}

/// Reads the first page of a security protocol. Returns `None` if the disk has no such command.
fn receive(job: &Job, protocol: u8) -> Result<Option<Vec<u8>>> {
    let size = DISCOVERY_BYTES.to_string();
    // The list is page 0 of protocol 0, and the discovery is ComID 1 of protocol 1.
    let mut printed = match job.disk.interface {
        Interface::Nvme => {
            let page = [format!("--secp={protocol}"), format!("--spsp={protocol}")];
            let asked = [&page[0], &page[1], "--size", &size, "--al", &size, "--raw-binary"];
            job.bytes("nvme", &[&["security-recv", &job.device][..], &asked].concat())?
        }
        // The kernel translates the command for a SATA drive that has Trusted Computing, and refuses it for any other.
        Interface::Sata | Interface::Sas => {
            let number = format!("{protocol:02x}");
            let command = ["a2", &number, "00", &number, "00", "00", "00", "00", "08", "00", "00", "00"];
            let output =
                job.output("sg_raw", &[&["--binary", "--request", &size, &job.device][..], &command].concat())?;
            if output.status == Some(INVALID_OPCODE) {
                return Ok(None);
            }
            output.success("sg_raw")?
        }
        Interface::Scsi | Interface::Virtio | Interface::Other => return Ok(None),
    };
    // Some versions of nvme-cli print a line before the data.
    Ok(Some(printed.split_off(printed.len().saturating_sub(DISCOVERY_BYTES))))
}

/// Returns the numbers in a list of security protocols. Every real list has its own.
fn parse_protocols(data: &[u8]) -> Option<&[u8]> {
    let (length, rest) = data.get(6..)?.split_first_chunk()?;
    rest.get(..usize::from(u16::from_be_bytes(*length))).filter(|protocols| protocols.contains(&PROTOCOL_LIST))
}

/// Finds the Locking feature among the feature descriptors of a Level 0 Discovery. Returns `None` if that is malformed.
fn parse_locking(data: &[u8]) -> Option<Locking> {
    let length = usize::try_from(u32::from_be_bytes(*data.first_chunk()?)).ok()?.saturating_add(4);
    let mut features = data.get(HEADER_BYTES..length.min(data.len()))?;
    while !features.is_empty() {
        let ([high, low, _, length], rest) = features.split_first_chunk()?;
        if u16::from_be_bytes([*high, *low]) == LOCKING_FEATURE {
            return rest.first().map(|bits| Locking { is_enabled: bits & 0b10 != 0, is_locked: bits & 0b100 != 0 });
        }
        features = rest.get(usize::from(*length)..)?;
    }
    Some(Locking::default())
}
