//! What the agent needs of a subnet manager.

use std::collections::{BTreeMap, BTreeSet};

use proto::fabric::{CableReading, PortReading, SeenManager, port_reading::Link};
use types::infiniband::{Guid, KeyPool, Opening};

use super::wanted::{Members, Wanted};

/// Why the fabric cannot be changed or read. Operators read it after "as", so it names its subject, and has no secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(super) struct FabricFault(pub(super) String);

/// One look at the whole fabric.
#[derive(Debug, Default)]
pub(super) struct Survey {
    /// The ports that it has, with their LIDs.
    pub(super) ports: BTreeMap<Guid, u16>,
    /// The cables of those ports, as far as the subnet manager tells them.
    pub(super) cables: Vec<CableReading>,
    /// What the subnet manager's settings leave open.
    pub(super) openings: BTreeSet<Opening>,
    /// Reading a port costs nothing, so all are read.
    pub(super) has_tables: bool,
    pub(super) managers: Managers,
}

/// The subnet managers on the fabric.
#[derive(Debug, Default)]
pub(super) struct Managers {
    pub(super) seen: Vec<SeenManager>,
    /// The list may lack some for this reason.
    pub(super) fault: Option<String>,
}

impl Managers {
    /// Returns true if the master is known to run on none of these ports.
    pub(super) fn is_standby(&self, own_ports: &[Guid]) -> bool {
        !own_ports.is_empty() && own_ports.iter().all(|port| Some(port.number()) != self.master())
    }

    pub(super) fn master(&self) -> Option<u64> {
        self.seen.iter().find(|manager| manager.is_master).map(|manager| manager.guid)
    }
}

pub(super) trait Manager {
    /// Returns the ports of the subnet manager's server, as far as they are known.
    async fn own_ports(&mut self) -> Vec<Guid> {
        Vec::new()
    }

    /// Returns the members that the subnet manager has been given, or `None` if the last attempt has failed.
    fn configured(&self) -> Option<&Members>;

    /// Returns true if servers of the site are known to be full members of the default partition.
    fn has_default_servers(&self) -> bool {
        false
    }

    /// Reads the MTU and the rate of the pool's partitions and corrects them, if `apply` does not see to that.
    async fn keep_limits(&self, _pool: KeyPool) -> Result<(), FabricFault> {
        Ok(())
    }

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
