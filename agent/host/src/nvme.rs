//! What an NVMe controller says about itself, its namespaces and its last sanitize.
//!
//! nvme-cli is asked for binary output: its layout is fixed by the NVMe Base Specification, while its JSON changes
//! between versions.

use anyhow::{Context, Result};

use crate::machine::{Machine, QUERY_SECS};

pub(crate) const BINARY: &str = "--output-format=binary";

/// Fields of the Identify Controller data structure.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Identity {
    /// CNTLID.
    pub(crate) controller_id: u16,
    /// OACS.
    commands: u8,
    /// TNVMCAP; zero if it is not reported.
    pub(crate) total_bytes: u64,
    /// UNVMCAP: capacity outside all namespaces.
    pub(crate) unallocated_bytes: u64,
    /// SANICAP.
    sanitize: u8,
    /// ONCS.
    optional_commands: u8,
    /// FNA.
    format: u8,
    /// NWPC.
    write_protection: u8,
}

impl Identity {
    pub(crate) fn read(machine: &Machine, controller: &str) -> Result<Self> {
        let output = machine.output_within(QUERY_SECS, "nvme", &["id-ctrl", &machine.device(controller), BINARY])?;
        Self::parse(&output.success("nvme")?)
    }

    pub(crate) fn parse(data: &[u8]) -> Result<Self> {
        Self::fields(data).context("nvme id-ctrl printed too little")
    }

    fn fields(data: &[u8]) -> Option<Self> {
        Some(Self {
            controller_id: u16::from_le_bytes(*data.get(78..)?.first_chunk()?),
            commands: *data.get(256)?,
            total_bytes: u64::from_le_bytes(*data.get(280..)?.first_chunk()?),
            unallocated_bytes: u64::from_le_bytes(*data.get(296..)?.first_chunk()?),
            sanitize: *data.get(328)?,
            optional_commands: *data.get(520)?,
            format: *data.get(524)?,
            write_protection: *data.get(531)?,
        })
    }

    /// Returns true if it has Security Send and Security Receive.
    pub(crate) fn has_security_commands(self) -> bool {
        self.commands & 1 != 0
    }

    pub(crate) fn can_format(self) -> bool {
        self.commands & 0b10 != 0
    }

    pub(crate) fn can_format_cryptographically(self) -> bool {
        self.can_format() && self.format & 0b100 != 0
    }

    /// QEMU says so, but only lists and attaches them, and reports no capacity.
    pub(crate) fn manages_namespaces(self) -> bool {
        self.commands & 0b1000 != 0
    }

    pub(crate) fn has_reservations(self) -> bool {
        self.optional_commands & 0b10_0000 != 0
    }

    pub(crate) fn can_protect_from_writes(self) -> bool {
        self.write_protection & 1 != 0
    }

    /// Whether it offers cryptographic erase, block erase and overwrite.
    pub(crate) fn sanitize_actions(self) -> [bool; 3] {
        [0b1, 0b10, 0b100].map(|bit| self.sanitize & bit != 0)
    }
}

/// An LBA format.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Format {
    pub(crate) index: usize,
    /// Zero if the format is not available.
    pub(crate) sector_bytes: u64,
    has_metadata: bool,
    /// RP: zero is the fastest.
    slowness: u8,
}

/// Fields of the Identify Namespace data structure.
#[derive(Debug, Clone)]
pub(crate) struct Namespace {
    pub(crate) bytes: u64,
    /// The one in use.
    pub(crate) format: Format,
    formats: Vec<Format>,
    pub(crate) is_write_protected: bool,
}

impl Namespace {
    pub(crate) fn parse(data: &[u8]) -> Result<Self> {
        Self::fields(data).context("nvme id-ns printed no namespace")
    }

    fn fields(data: &[u8]) -> Option<Self> {
        let format = |index: usize| {
            let [low, high, shift, performance] = *data.get(128 + 4 * index..)?.first_chunk()?;
            let sector_bytes = if (9..32).contains(&shift) { 1 << shift } else { 0 };
            Some(Format { index, sector_bytes, has_metadata: [low, high] != [0, 0], slowness: performance & 0b11 })
        };
        // NLBAF counts from zero. FLBAS has the index in its bits 6:5 and 3:0.
        let (last, used) = (usize::from(*data.get(25)?).min(63), usize::from(*data.get(26)?));
        let used = format((used & 0xf) | ((used >> 1) & 0x30))?;
        Some(Self {
            bytes: u64::from_le_bytes(*data.first_chunk()?).saturating_mul(used.sector_bytes),
            format: used,
            formats: (0..=last).map(format).collect::<Option<_>>()?,
            is_write_protected: data.get(99)? & 1 != 0,
        })
    }

    /// The format with the smallest sectors and no metadata, which protection information needs, unless it has such a one.
    pub(crate) fn plainer_format(&self) -> Option<Format> {
        let plain = self.formats.iter().filter(|format| format.sector_bytes > 0 && !format.has_metadata);
        let best = plain.min_by_key(|format| (format.sector_bytes, format.slowness))?;
        (self.format.has_metadata || self.format.sector_bytes != best.sector_bytes).then_some(*best)
    }
}

/// SSTAT.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SanitizeStatus {
    Never,
    InProgress,
    Completed,
    Failed,
}

/// Fields of the Sanitize Status log page.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SanitizeLog {
    /// SPROG: a fraction of 65,536.
    pub(crate) progress: u16,
    pub(crate) status: SanitizeStatus,
    /// It is in the state Media Verification, which lasts until the host ends it.
    pub(crate) awaits_verification: bool,
}

impl SanitizeLog {
    pub(crate) fn parse(data: &[u8]) -> Result<Self> {
        let [low, high, status] = *data.first_chunk().context("nvme sanitize-log printed too little")?;
        let status = match status & 0b111 {
            1 | 4 => SanitizeStatus::Completed,
            2 => SanitizeStatus::InProgress,
            3 => SanitizeStatus::Failed,
            _ => SanitizeStatus::Never,
        };
        let awaits_verification = data.get(36).is_some_and(|state| state & 0xf == 5);
        Ok(Self { progress: u16::from_le_bytes([low, high]), status, awaits_verification })
    }
}
