//! What happens to the controller, its clock and its database.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum RecoveryEvent {
    /// The controller is killed, and starts again at once.
    Restart,
    /// The controller is killed, and starts again after this time.
    Outage { seconds: u32 },
    /// The wall clock is set forward, or back if the number is negative.
    StepClock { seconds: i64 },
    /// An operator runs `sitectl backup`.
    BackUp,
    /// An operator runs `sitectl restore` with the last backup, which pauses the site.
    Restore,
    /// Somebody copies the last backup's file over the database. The controller notices that, and pauses the site.
    CopyBack,
    /// An operator runs `sitectl resume`.
    Resume {
        #[serde(default)]
        force: bool,
    },
    /// An operator adopts the running instances that the database lacks, and does so from now on before accepting a DPU.
    Adopt {
        /// A script fails unless so many are adopted at once.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        expected: Option<usize>,
    },
    /// An operator decides about each fenced DPU, as the manual says.
    Recover,
    /// An operator deletes a host by force, if it is free and wiped. Its DPUs have to cut it off.
    DeleteHost { host: usize },
    /// The operator adds that host again.
    AddHostAgain { host: usize },
    /// The database is lost without a backup. An operator adds the tenants again, and these hosts in this order. No
    /// episode draws this, since the rest of the year would be another site's.
    LoseDatabase { hosts: Vec<usize> },
}
