//! Whether the database is believed about a host after a restore.

use serde::{Deserialize, Serialize};

use super::{
    declaration::{End, Repair, Stored, Times},
    finding::FindingId,
    typed_finding::TypedFinding,
};

/// What is recorded about the database's knowledge of a host. Most hosts have no such finding: nothing has put them in
/// doubt, or their primary DPU has reported since.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "bool", into = "bool")]
#[non_exhaustive]
pub enum DatabaseTrust {
    /// The host may have an unknown tenant, until its primary DPU reports after the finding's time.
    InDoubt,
    /// An operator has said that the database is right about the host.
    Vouched,
}

impl DatabaseTrust {
    /// The finding that stores it.
    pub const FINDING: TypedFinding<Self> =
        TypedFinding::declare(Stored::plain(FindingId::VOUCHED), Repair::Doubt, Times::None, End::Machine);
}

impl From<bool> for DatabaseTrust {
    fn from(is_vouched: bool) -> Self {
        if is_vouched { Self::Vouched } else { Self::InDoubt }
    }
}

impl From<DatabaseTrust> for bool {
    fn from(trust: DatabaseTrust) -> Self {
        trust == DatabaseTrust::Vouched
    }
}
