//! Judges that no host is wiped before the site's own step for that is done.

use crate::{site::Site, violation::Check};

/// The steps of `year/site_steps.rhai` apply to this rack.
const RACK: &str = "r2";

impl Site {
    /// Whether a host has to pass the site's steps. Wrong rules or a restore can lead it around them.
    pub(crate) fn has_steps(&self, at: usize) -> bool {
        self.is_year() && !self.setup.has_own_rules && self.specs[at].rack == RACK && self.circumstances(at).is_empty()
    }

    /// An image is about to wipe a host's drives.
    pub(crate) fn judge_archive(&self, at: usize) {
        let host = &self.hosts[at];
        let writer = self.careless.as_ref().and_then(|careless| careless.writers.get(&at));
        let is_unarchived = writer.is_some_and(|id| !self.world.site_steps.archived.contains(id));
        if self.has_steps(at) && host.disk.is_some() && is_unarchived {
            self.violation_on(at, Check::Order, &format!("{} is wiped before its step `archive` is done", host.name));
        }
    }
}
