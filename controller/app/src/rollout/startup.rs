//! When the controller starts, it reconciles the site file's network settings with the stored ones.
//!
//! As long as the stored settings are usable, only an edit of the file changes them, and only through a rollout.
//! Otherwise a restart with an old file would undo an operator's rollout, or repeat one that was rolled back. The cases
//! are tried in this order:
//!
//! 1. If no usable settings are stored, the file's become active on all hosts at once. If only the password is lost,
//!    only that is taken from the file at once.
//! 2. If the file has the open rollout's settings, or the active ones while no rollout is open, nothing changes.
//! 3. If the file has not been edited since a start last acted on it, the stored settings stay.
//! 4. An edited file is planned. A fault fails the start. With an open rollout or an opening, the stored settings stay
//!    and the next start tries again. Otherwise the rollout begins.

use std::sync::Arc;

use fleet::network::{SiteNetwork, SiteServers};
use proto::site;
use store::Author;
use tracing::warn;
use types::Timestamp;

use super::{
    config::FleetConfig,
    course::Course,
    fleet::FleetView,
    rollouts::{LockedView, RolloutError, Rollouts},
    stored::{Phase, State},
};
use crate::network::{AdoptError, adopt_settings, adopted_digest, digest_of};

const UNUSABLE: &str = "the stored network settings have lost their password, or an older release has changed them";

/// What has become of the site file's settings.
#[derive(Debug)]
#[non_exhaustive]
pub enum Started {
    /// The file's settings are active, or are being rolled out already.
    AsBefore,
    /// No usable former settings were stored, so all hosts have got the file's at once.
    AtOnce,
    /// A rollout of the file's settings has begun, with this plan.
    RollingOut(site::RolloutPlan),
    /// The site keeps its stored settings, for this reason. If the file was edited, the plan shows what it would
    /// change.
    Kept(String, Option<site::RolloutPlan>),
}

impl Rollouts {
    /// Loads the stored state, and begins a rollout of the site file's settings and servers if the file has been edited.
    ///
    /// # Errors
    /// Fails without a change if the settings cannot work or do not fit what is in use. It also fails if the database
    /// does.
    pub async fn start_with_servers(&self, file: &SiteNetwork, servers: &SiteServers) -> Result<Started, AdoptError> {
        let loaded = self.load(file).await?;
        let adopted = adopted_digest(&mut self.store.read().await?).await?;
        let Some(loaded) = loaded else {
            let view = self.first_view(file, adopted.as_deref()).await?;
            return self.adopt_file(file, servers, view).await;
        };
        let digest = digest_of(&loaded.view.active.network);
        if !adopted.is_some_and(|adopted| adopted == loaded.stored_digest || adopted == digest) {
            // A release without rollouts has since given the DPUs other settings.
            return self.adopt_file(file, servers, loaded.view).await;
        }
        if digest == loaded.stored_digest {
            self.fleet.view.store(Some(Arc::new(loaded.view)));
            return self.follow_file(file, servers).await;
        }
        // The password is lost, and loading has put the file's in its place. The rest of the file may be outdated.
        let network = Arc::clone(&loaded.view.active.network);
        self.adopt_at_once(network, loaded.view).await?;
        match self.follow_file(file, servers).await? {
            Started::AsBefore => Ok(Started::AtOnce),
            started => Ok(started),
        }
    }

    /// Returns the servers that the site has stored last: those of an open rollout, or else the active ones.
    pub(crate) async fn stored_servers(&self, file: &SiteNetwork) -> Result<Arc<SiteServers>, AdoptError> {
        let Some(loaded) = self.load(file).await? else { return Ok(Arc::default()) };
        let newest = loaded.view.target.unwrap_or(loaded.view.active);
        Ok(Arc::clone(&newest.servers))
    }

    /// Returns the view of a site without a stored state, which is either new or upgraded from an earlier release.
    async fn first_view(&self, file: &SiteNetwork, adopted_digest: Option<&str>) -> Result<FleetView, AdoptError> {
        let is_empty = adopted_digest.is_none() && !self.store.read().await?.has_had_hosts().await?;
        // An empty database that nobody has declared new may be the replacement of a running site's.
        let is_new_site = is_empty && self.store.undeclared_since().is_none();
        let active = Arc::new(FleetConfig::first(Arc::new(file.clone())));
        Ok(FleetView {
            state: State { is_new_site, has_automatic_walls: is_new_site, ..State::default() },
            active,
            target: None,
        })
    }

    /// Makes the file's settings the active ones, without a plan or stages.
    async fn adopt_file(
        &self,
        file: &SiteNetwork,
        servers: &SiteServers,
        mut view: FleetView,
    ) -> Result<Started, AdoptError> {
        let network = view.state.with_safeguards(Arc::new(file.clone()));
        view.state.file_digest = digest_of_file(file, servers);
        Arc::make_mut(&mut view.active).servers = Arc::new(servers.clone());
        self.adopt_at_once(network, view).await
    }

    /// Gives all hosts `network`. If it replaces stored settings, it gets a number of its own, so that no number has two
    /// meanings. That also ends an open rollout, whose plan was made for the replaced settings.
    async fn adopt_at_once(&self, network: Arc<SiteNetwork>, mut view: FleetView) -> Result<Started, AdoptError> {
        let mut active = FleetConfig::clone(&view.active);
        if network != active.network {
            active.set_network(network);
        }
        let has_changed = adopt_settings(&self.store, &active.network, Timestamp::now()).await?;
        let mut author = None;
        let is_first = view.state.active == 0;
        if is_first {
            view.state.active = active.number;
        } else {
            active.number = view.state.next_number();
            warn!(configuration = active.number, "{UNUSABLE}: they are replaced, and any open rollout ends");
            author = Some(Author::controller(UNUSABLE));
            if view.target.take().is_some()
                && let Some(rollout) = &mut view.state.rollout
            {
                rollout.phase = Phase::RolledBack;
            }
            view.state.archive_rollout();
            view.state.activate(active.number);
        }
        let mut tx = self.begin_change(author.as_ref()).await?;
        tx.describe(format!("made configuration {} active on all DPUs at once", active.number));
        active.write(&mut tx).await?;
        view.active = Arc::new(active);
        self.commit(tx, &view).await?;
        Ok(if has_changed { Started::AtOnce } else { Started::AsBefore })
    }

    /// Compares the file with usable stored settings, and acts on an edit.
    async fn follow_file(&self, file: &SiteNetwork, servers: &SiteServers) -> Result<Started, AdoptError> {
        let mut locked = match self.lock().await {
            Ok(locked) => locked,
            Err(RolloutError::Store(error)) => return Err(error.into()),
            Err(RolloutError::Refused(reason)) => return Ok(Started::Kept(reason, None)),
        };
        let view = &mut locked.view;
        let file_digest = digest_of_file(file, servers);
        let is_edited = view.state.file_digest != file_digest;
        // This changes only the private copy. Unless that is committed below, the next start sees the edit again.
        view.state.file_digest = file_digest;

        let network = view.state.with_safeguards(Arc::new(file.clone()));
        let newest = view.target.as_ref().unwrap_or(&view.active);
        if newest.has_network(&network) && *newest.servers == *servers {
            if is_edited {
                let tx = self.begin_change(None).await?;
                self.commit(tx, view).await?;
            }
            return Ok(Started::AsBefore);
        }
        if !is_edited {
            let reason = "it has not been edited since they were rolled out, or since its own were rolled back";
            return Ok(Started::Kept(reason.to_owned(), None));
        }
        self.roll_out_file(&mut locked, network, servers).await
    }

    /// Plans the edited file's settings, and begins their rollout unless something stands against it.
    async fn roll_out_file(
        &self,
        locked: &mut LockedView<'_>,
        network: Arc<SiteNetwork>,
        servers: &SiteServers,
    ) -> Result<Started, AdoptError> {
        let mut target = FleetConfig::clone(&locked.view.active);
        target.number = locked.view.state.next_number();
        target.set_network(network);
        target.servers = Arc::new(servers.clone());
        let target = Arc::new(target);

        let plan = self.check_and_plan(&locked.view, &target).await?;
        if !plan.faults.is_empty() {
            return Err(AdoptError::Unworkable(plan.faults));
        }
        if let Some(open) = locked.view.state.open_rollout() {
            return Ok(Started::Kept(format!("rollout {} is not over", open.target.number), Some(plan)));
        }
        if !plan.openings.is_empty() {
            let reason = "its own would open paths that are closed, which needs --allow-openings";
            return Ok(Started::Kept(reason.to_owned(), Some(plan)));
        }
        if !plan.unasked_losses.is_empty() {
            let reason = "its own would lose paths that they permit, which needs --allow-losses";
            return Ok(Started::Kept(reason.to_owned(), Some(plan)));
        }
        let author = Author::controller("the site file has been edited");
        self.begin_rollout(locked, Some(&author), target, plan.clone(), Course::default()).await?;
        Ok(Started::RollingOut(plan))
    }
}

/// Returns a text that changes with each edit. A file without servers keeps the digest that earlier releases stored.
fn digest_of_file(network: &SiteNetwork, servers: &SiteServers) -> String {
    format!("{}{}", digest_of(network), servers.listed().concat())
}
