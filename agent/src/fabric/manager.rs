//! What the agent needs of a subnet manager.

use std::collections::{BTreeMap, BTreeSet};

use proto::fabric::{PortReading, port_reading::Link};
use types::infiniband::{Guid, Opening};

use super::wanted::Wanted;

/// Why the fabric cannot be changed or read. Operators read it after "as", so it names its subject, and has no secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(super) struct FabricFault(pub(super) String);

/// One look at the whole fabric.
#[derive(Debug, Default)]
pub(super) struct Survey {
    /// The ports that it has, with their LIDs.
    pub(super) ports: BTreeMap<Guid, u16>,
    /// What the subnet manager's settings leave open.
    pub(super) openings: BTreeSet<Opening>,
    /// Reading a port costs nothing, so all are read.
    pub(super) has_tables: bool,
}

pub(super) trait Manager {
    /// Gives ports their keys, and takes all others of the pool away. With `insist`, it also repeats what it has done.
    async fn apply(&mut self, wanted: &Wanted, insist: bool) -> Result<(), FabricFault>;

    /// Puts back what somebody has changed of the last `apply`, if that is cheap to see. Returns whether it had to.
    async fn restore(&mut self) -> Result<bool, FabricFault> {
        Ok(false)
    }

    async fn survey(&mut self) -> Result<Survey, FabricFault>;

    /// Readings of these ports of the last survey, without a version. Slow ones leave the rest for a later pass.
    async fn read(&mut self, ports: &[Guid]) -> Result<Vec<PortReading>, FabricFault>;
}

/// The reading of a port that has no tables.
pub(super) fn without_tables(guid: Guid, link: Link) -> PortReading {
    PortReading { guid: guid.number(), link: link.into(), ..Default::default() }
}

/// The reading of an active port.
pub(super) fn with_tables(guid: Guid, lid: u16, host: &[u16], switch: &[u16]) -> PortReading {
    let [host_table, switch_table] = [host, switch].map(|table| table.iter().map(|entry| u32::from(*entry)).collect());
    PortReading { lid: lid.into(), host_table, switch_table, ..without_tables(guid, Link::Active) }
}

/// Whether management keys let any host in: an M_Key of 0, or an SM_Key or SA_Key of 1. An unreadable one counts so, too.
pub(super) fn are_default_keys([m_key, sm_key, sa_key]: [Option<u64>; 3]) -> bool {
    m_key.is_none_or(|key| key == 0) || [sm_key, sa_key].iter().any(|key| key.is_none_or(|key| key <= 1))
}

/// A number in hexadecimal after `0x`, or in decimal.
pub(super) fn number(text: &str) -> Option<u64> {
    text.to_ascii_lowercase()
        .strip_prefix("0x")
        .map_or_else(|| text.parse().ok(), |digits| u64::from_str_radix(digits, 16).ok())
}
