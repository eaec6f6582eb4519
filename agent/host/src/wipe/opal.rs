//! Finds drives whose TCG locking (Opal, Ruby, Pyrite or Enterprise) somebody has turned on.
//!
//! Only the drive's password, or the PSID on its label, turns the locking off. A drive that is unlocked now can lock at
//! the next power cut, with the next tenant's data on it.

use anyhow::{Result, ensure};

use super::job::Job;
use crate::disks::Interface;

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

/// Fails if the drive's locking is turned on and the site refuses such drives. If the site accepts them, it returns the
/// advice to add to any error of the wipe. It returns `None` if the locking is off or cannot be read.
pub(super) fn check(job: &Job) -> Result<Option<String>> {
    let Some(locking) = read_locking(job)? else { return Ok(None) };
    if !locking.is_enabled {
        return Ok(None);
    }
    let state = if locking.is_locked { "is locked by TCG Opal" } else { "has TCG Opal locking turned on" };
    ensure!(!job.order.refuses_locking, "{state}: {ADVICE}");
    job.say(state);
    Ok(Some(format!("{state}: {ADVICE}")))
}

/// Asks the drive for its Level 0 Discovery. Returns `None` if the command fails, or the drive has no Locking feature.
fn read_locking(job: &Job) -> Result<Option<Locking>> {
    let size = DISCOVERY_BYTES.to_string();
    // Both commands ask for security protocol 1 and ComID 1. The kernel translates the SCSI command for SATA drives.
    let output = match job.disk.interface {
        Interface::Nvme => {
            let asked = ["--secp=1", "--spsp=1", "--size", &size, "--al", &size, "--raw-binary"];
            job.output("nvme", &[&["security-recv", &job.device][..], &asked].concat())
        }
        Interface::Sata | Interface::Sas => {
            let command = ["a2", "01", "00", "01", "00", "00", "00", "00", "08", "00", "00", "00"];
            job.output("sg_raw", &[&["--binary", "--request", &size, &job.device][..], &command].concat())
        }
        Interface::Scsi | Interface::Virtio | Interface::Other => return Ok(None),
    };
    let Some(output) = job.tolerate("ask for its TCG locking", output)? else { return Ok(None) };
    // Most drives have no such protocol, and refuse the command.
    if output.status != Some(0) {
        return Ok(None);
    }
    Ok(parse_locking(&output.stdout))
}

/// Finds the Locking feature among the feature descriptors of a Level 0 Discovery.
fn parse_locking(printed: &[u8]) -> Option<Locking> {
    // Some versions of nvme-cli print a line before the data.
    let data = printed.get(printed.len().saturating_sub(DISCOVERY_BYTES)..)?;
    let length = usize::try_from(u32::from_be_bytes(*data.first_chunk()?)).ok()?.saturating_add(4);
    let mut features = data.get(HEADER_BYTES..length.min(data.len()))?;
    loop {
        let ([high, low, _, length], rest) = features.split_first_chunk()?;
        if u16::from_be_bytes([*high, *low]) == LOCKING_FEATURE {
            return rest.first().map(|bits| Locking { is_enabled: bits & 0b10 != 0, is_locked: bits & 0b100 != 0 });
        }
        features = rest.get(usize::from(*length)..)?;
    }
}
