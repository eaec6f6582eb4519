//! What has happened to the site's database, and what operators have decided about that.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

#[derive(Debug, Default)]
pub(crate) struct Recovery {
    /// The directory of a year's last backup.
    pub(crate) backup: Option<PathBuf>,
    /// How often the database was replaced with an older or an empty one.
    pub(crate) replacements: u32,
    /// The DPUs whose configuration is from a lost database. Each stays here until it runs one from the present database.
    pub(crate) inherited_dpus: BTreeSet<usize>,
    /// The hosts of which an operator has accepted a fenced DPU, until they are next free and wiped.
    pub(crate) accepted_hosts: BTreeSet<usize>,
    /// The hosts whose instance a backup had from before its hand-over, until they are next free and wiped.
    pub(crate) lost_hand_overs: BTreeSet<usize>,
    /// A tenant's system has run on these hosts since the database went back.
    pub(crate) used_hosts: BTreeSet<usize>,
    /// The hosts that were being installed when the database went back, until they are next free and wiped.
    pub(crate) lost_installations: BTreeSet<usize>,
    /// An operator has deleted these hosts, and has yet to add them again.
    pub(crate) deleted_hosts: BTreeSet<usize>,
    /// The hosts that an operator has quarantined in order to accept their DPUs.
    pub(crate) quarantined_hosts: BTreeSet<usize>,
    /// The DPUs of these hosts ran a quarantine of this version when an operator asked to adopt their instances.
    pub(crate) quarantines_at_adoption: BTreeSet<(usize, String)>,
    /// The hosts whose deletion an operator has forced, until they are gone.
    pub(crate) forced_deletions: BTreeSet<usize>,
    /// What resuming the site has left to decide, until the operator has read it.
    pub(crate) next_steps: Vec<String>,
    /// The operator keeps running tenants. The scripts of earlier faults do not, so that they still accept DPUs.
    pub(crate) adopts: bool,
    /// When the operator next looks after a restored site.
    pub(crate) next_look: Duration,
}
