//! What an NVMe controller says about itself.
//!
//! nvme-cli is asked for binary output: its layout is fixed by the NVMe Base Specification, while its JSON changes
//! between versions.

use anyhow::{Context, Result};

use crate::machine::Machine;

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
    /// FNA.
    format: u8,
}

impl Identity {
    pub(crate) fn read(machine: &Machine, controller: &str) -> Result<Self> {
        let data = machine.bytes("nvme", &["id-ctrl", &machine.device(controller), "--output-format=binary"])?;
        Self::parse(&data).context("nvme id-ctrl printed too little")
    }

    fn parse(data: &[u8]) -> Option<Self> {
        Some(Self {
            controller_id: u16::from_le_bytes(*data.get(78..)?.first_chunk()?),
            commands: *data.get(256)?,
            total_bytes: u64::from_le_bytes(*data.get(280..)?.first_chunk()?),
            unallocated_bytes: u64::from_le_bytes(*data.get(296..)?.first_chunk()?),
            sanitize: *data.get(328)?,
            format: *data.get(524)?,
        })
    }

    pub(crate) fn can_format(self) -> bool {
        self.commands & 0b10 != 0
    }

    pub(crate) fn can_format_cryptographically(self) -> bool {
        self.can_format() && self.format & 0b100 != 0
    }

    /// QEMU sets the bit without implementing the command, and reports no capacity.
    pub(crate) fn manages_namespaces(self) -> bool {
        self.commands & 0b1000 != 0 && self.total_bytes > 0
    }

    /// Whether it offers cryptographic erase, block erase and overwrite.
    pub(crate) fn sanitize_actions(self) -> [bool; 3] {
        [0b1, 0b10, 0b100].map(|bit| self.sanitize & bit != 0)
    }
}
