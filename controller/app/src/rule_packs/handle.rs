//! The rule packs of a site, and the settings that they are loaded with.

use std::{path::PathBuf, sync::Arc};

use rules::LoadOptions;
use store::{DirtyHosts, Store};
use tokio::sync::OwnedMutexGuard;

use super::active_rules::ActiveRules;

/// So many activations are read to tell whether a pack has been active.
pub(super) const KNOWN_USES: u32 = 1_000;

/// The site's rule packs. Clones share them.
#[derive(Clone)]
pub struct RulePacks {
    pub(super) store: Store,
    pub(super) rules: Arc<ActiveRules>,
    pub(super) dirty: DirtyHosts,
    pub(super) settings: RuleSettings,
    /// The rules that the settings allow to interrupt tenants.
    pub(super) exempt_rules: Vec<String>,
    /// One change at a time.
    pub(super) permit: Arc<tokio::sync::Mutex<LastCommit>>,
    /// Dry runs wait for each other here, and no change waits for them.
    pub(super) dry_runs: Arc<tokio::sync::Mutex<()>>,
}

/// Settings for rule packs.
#[derive(Debug, Clone)]
pub struct RuleSettings {
    /// Switches of the site, which rules see.
    pub switches: rules::Site,
    /// The site's timeouts and limits.
    pub options: LoadOptions,
    /// Directory that is read at the start and on SIGHUP.
    pub dir: Option<PathBuf>,
    /// Share of all hosts, and of tenants' hosts, from 0 to 1, that a new pack may decide differently without `force`.
    pub changed_share: f64,
    /// At the start, use the directory's pack if the last active one cannot be used.
    pub replace: bool,
}

/// What is known of the commit of the last change.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) enum LastCommit {
    #[default]
    Answered,
    /// The change was taken back in memory, but the database has it if only the answer was lost.
    Failed,
}

/// The right to change which packs decide.
pub(super) type Turn = OwnedMutexGuard<LastCommit>;
