//! What each side of a site's life adds to the year: its kinds of events, its checks, and its runbooks.

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;

use super::{
    scene::{Kind, Request, Trouble},
    shown::Shown,
};
use crate::site::Site;

/// Fewer free hosts than these are no fleet.
pub(super) const SMALLEST_FLEET: usize = 3;

/// Why the world says that no tenant should get a host.
#[derive(Debug, Clone)]
pub(super) struct Defect {
    /// Tells it from the host's other defects, and stays the same while it lasts.
    pub(super) kind: &'static str,
    /// Continues the sentence "host-1 is on offer, but …".
    pub(super) text: String,
    /// The time that the product has to notice it.
    pub(super) grace: Duration,
    /// Only people can end it. A host whose defects the product can end by itself, as by a wipe, counts as sound.
    pub(super) needs_repair: bool,
}

#[async_trait(?Send)]
pub(super) trait Topic {
    /// Its name in scripts and for `--topics`.
    fn name(&self) -> &'static str;

    /// Sets up what exists from the first day. The controller runs, and has its hosts.
    async fn found(&self, _site: &mut Site) -> Result<()> {
        Ok(())
    }

    /// Forgets what the product has learned or was told since the backup to which its database has just gone back.
    async fn after_restore(&self, _site: &mut Site) -> Result<()> {
        Ok(())
    }

    /// Lists what can go wrong.
    fn troubles(&self) -> &'static [Kind<Trouble>];

    /// Lists what people ask for, whatever else goes on.
    fn requests(&self) -> &'static [Kind<Request>] {
        &[]
    }

    /// Lets the world's own actors take their turn, every ten seconds and after a jump. The controller can be down.
    async fn tick(&self, _site: &mut Site) -> Result<()> {
        Ok(())
    }

    /// Compares the product's word with the world, every 30 seconds while the controller runs.
    async fn judge(&self, _site: &mut Site, _shown: &Shown) -> Result<()> {
        Ok(())
    }

    /// Says what is still under way, beyond hosts that move and alerts that nobody has looked at.
    fn unrest(&self, _site: &Site) -> Option<String> {
        None
    }

    /// Lists what is wrong with the host at this index.
    fn defects(&self, _site: &Site, _at: usize) -> Vec<Defect> {
        Vec::new()
    }

    /// Does what the manual says about an alert of a host, which is a probe's id or one of the host's `troubles`.
    /// Returns whether the alert was this topic's to handle.
    async fn follow_runbook(&self, _site: &mut Site, _shown: &Shown, _at: usize, _alert: &str) -> Result<bool> {
        Ok(false)
    }
}
