//! Follows whether each host's BMC can be read.

use types::steady_now;

use crate::{bmc::Mood, site::Site};

fn answers(site: &Site, at: usize) -> bool {
    site.machines.with(&site.hosts[at].bmc, |machine| matches!(machine.mood(), Mood::Fine | Mood::Forgetful))
}

/// Whether nobody could read all of a host's BMC now.
pub(in crate::year) fn is_obstructed(site: &Site, at: usize) -> bool {
    !answers(site, at) || site.world.hardware.with(at, |hardware| hardware.service.is_obstructed())
}

/// Lets a restarted BMC come back, and notes when it cannot be read.
pub(super) fn follow_bmc(site: &Site, at: usize) {
    if answers(site, at) {
        let restarts = site.machines.with(&site.hosts[at].bmc, |machine| machine.bmc_restarts);
        site.world.hardware.with(at, |hardware| hardware.service.follow_restarts(restarts));
    }
    // A paused site says so, and gives no host to a tenant (docs/recovery.md).
    let is_paused = site.controller.store.paused_since().is_some();
    if is_paused || is_obstructed(site, at) {
        site.world.hardware.with(at, |hardware| hardware.service.obstructed_at = steady_now());
    }
}
