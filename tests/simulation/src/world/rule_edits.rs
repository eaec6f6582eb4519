//! What an operator has changed in the rules, and where that has sent hosts.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use controller::store::PackFile;

#[derive(Debug, Default)]
pub(crate) struct RuleEdits {
    /// The operator's working copy, while it has edits that the site has accepted.
    pub(crate) files: Option<Vec<PackFile>>,
    /// The site has accepted a pack only because it had run it before.
    pub(crate) has_run_unproved_pack: bool,
    /// When the operator notices the mistake at the latest.
    pub(crate) noticed_at: Duration,
    /// When the operator next looks after the hosts that an edit has stranded.
    pub(crate) next_look: Duration,
    /// By host, the moves that the unedited rules would not have made, until it is next free and wiped.
    pub(crate) wrong_moves: BTreeMap<usize, BTreeSet<String>>,
    /// How many such moves there were since the last rollback.
    pub(crate) wrong_move_count: u32,
    /// The hosts that have left the site because of an edit.
    pub(crate) lost_hosts: BTreeSet<usize>,
}
