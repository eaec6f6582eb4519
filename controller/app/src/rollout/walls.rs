//! Walls round the site's own machines reach the DPUs by ordinary rollouts, as entries of `deny_prefixes`.
//!
//! A configuration remembers which entries are walls, so they outlast an edit of the site file. The controller tries
//! each wall only once. If it is rolled back or dropped, the finding stands until an operator acts.

use std::sync::Arc;

use fleet::network::{Exposure, SiteNetwork, walls_for};
use ipnet::IpNet;
use store::Author;

use super::{
    config::FleetConfig,
    control::Consent,
    course::Course,
    fleet::FleetView,
    rollouts::{RolloutError, Rollouts},
};
use crate::network::SiteClaims;

/// Each wall takes rules on every port. A site that needs more has to name a wider prefix.
const MAX_AUTOMATIC_WALLS: usize = 64;
/// The note with the walls that the controller has tried by itself; one a line.
const TRIED: &str = "tried walls";

impl FleetConfig {
    /// Takes the network settings of a site file, and keeps the walls. A wall that the file lists is the file's.
    pub(crate) fn set_network(&mut self, of_file: Arc<SiteNetwork>) {
        let walls = std::mem::take(&mut self.walls);
        self.network = of_file;
        self.set_walls(walls);
    }

    /// Returns true if the network settings of a site file would change nothing.
    pub(super) fn has_network(&self, of_file: &Arc<SiteNetwork>) -> bool {
        let mut edited = self.clone();
        edited.set_network(Arc::clone(of_file));
        edited.network == self.network
    }

    /// Replaces the walls by those that the site's machines need now.
    pub(crate) fn renew_walls(&mut self, held: &SiteClaims) {
        self.set_walls(Vec::new());
        self.set_walls(walls_for(&self.exposures(held)));
    }

    /// Returns the site's machines that tenants can reach under this configuration.
    fn exposures(&self, held: &SiteClaims) -> Vec<Exposure> {
        self.network.exposures(&self.table(held), self.network.open_bmcs(&held.cache))
    }

    fn walls_with(&self, more: &[IpNet]) -> Vec<IpNet> {
        IpNet::aggregate(&[&self.walls, more].concat())
    }

    fn set_walls(&mut self, mut walls: Vec<IpNet>) {
        let denied = &mut Arc::make_mut(&mut self.network).deny_prefixes;
        denied.retain(|prefix| !self.walls.contains(prefix));
        walls.retain(|wall| !denied.contains(wall));
        denied.extend_from_slice(&walls);
        self.walls = walls;
    }
}

impl FleetView {
    /// Returns true if the controller rolls walls out unasked. Without a list of services it cannot know which
    /// neighbours of a BMC the tenants need, so it then waits to be told.
    pub(crate) fn has_automatic_walls(&self) -> bool {
        let network = &self.active.network;
        network.safeguards.automatic_walls.unwrap_or(self.state.has_automatic_walls && network.services.is_some())
    }
}

impl Rollouts {
    /// Begins a rollout of those walls that were never tried, if the site has automatic walls and no open rollout.
    pub(crate) async fn add_walls(&self, mut walls: Vec<IpNet>) -> Result<(), RolloutError> {
        let Some(view) = self.fleet.view() else { return Ok(()) };
        let is_busy = view.target.is_some() || self.store.paused_since().is_some();
        if walls.is_empty() || is_busy || !view.has_automatic_walls() {
            return Ok(());
        }
        let noted = self.store.read().await?.site_note(TRIED).await?.unwrap_or_default();
        let mut tried: Vec<IpNet> = noted.lines().filter_map(|line| line.parse().ok()).collect();
        walls.retain(|wall| !tried.iter().any(|known| known.contains(wall)));
        if walls.is_empty() || view.active.walls_with(&walls).len() > MAX_AUTOMATIC_WALLS {
            return Ok(());
        }
        let author = Author::controller("tenants could reach machines of the site");
        let edit = |mut config: FleetConfig| {
            config.set_walls(config.walls_with(&walls));
            config
        };
        let consent = Consent { to_openings: false, to_losses: false };
        let course = Course { is_unasked: true, ..Course::default() };
        let started = self.start(Some(&author), edit, consent, course).await;
        let is_tried = match &started {
            Ok(()) => true,
            // An operator's rollout may have come first.
            Err(RolloutError::Refused(_)) => self.fleet.view().is_some_and(|view| view.target.is_none()),
            Err(RolloutError::Store(_)) => false,
        };
        if is_tried {
            tried.extend(walls);
            let text: String = IpNet::aggregate(&tried).iter().map(|wall| format!("{wall}\n")).collect();
            let mut tx = self.begin_change(None).await?;
            tx.put_site_note(TRIED, &text).await?;
            tx.commit().await?;
        }
        started
    }
}
