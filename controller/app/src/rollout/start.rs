//! What a start does with the site file's network settings.

use std::sync::Arc;

use fleet::network::SiteNetwork;
use proto::site;
use store::Author;
use types::Timestamp;

use super::{
    config::FleetConfig,
    control::{RolloutError, Rollouts},
    fleet::FleetView,
    stored::State,
};
use crate::network::{AdoptError, adopt_settings, adopted_digest, digest_of};

/// What has become of the site file's settings.
#[derive(Debug)]
#[non_exhaustive]
pub enum Started {
    /// They are active, or being rolled out.
    AsBefore,
    /// The former ones were not stored, so all hosts have got these at once.
    AtOnce,
    /// Their rollout has begun.
    RollingOut(site::RolloutPlan),
    /// The site keeps others, for this reason. The plan is that of the file's, if it has been edited.
    Kept(String, Option<site::RolloutPlan>),
}

impl State {
    /// Settings with this site's defaults.
    pub(super) fn with_safeguards(&self, mut network: Arc<SiteNetwork>) -> Arc<SiteNetwork> {
        if self.is_new_site && network.safeguards != network.safeguards.of_new_site() {
            let safeguards = &mut Arc::make_mut(&mut network).safeguards;
            *safeguards = safeguards.of_new_site();
        }
        network
    }
}

impl Rollouts {
    /// Loads what is stored, and begins to roll the site file's settings out if they have been edited since the last start.
    ///
    /// # Errors
    /// If they do not fit what is in use, or cannot work; then nothing is changed.
    pub async fn start_with(&self, file: &SiteNetwork) -> Result<Started, AdoptError> {
        let (stored, adopted) = (self.load(file).await?, adopted_digest(&mut self.store.read().await?).await?);
        match stored {
            // Otherwise an earlier release has run since, or the login file has lost the password.
            Some((view, true)) if adopted == Some(digest_of(&view.active.network)) => {
                self.fleet.view.store(Some(Arc::new(view)));
                self.follow_file(file).await
            }
            Some((view, _)) => self.adopt(file, view).await,
            None => {
                let is_empty = adopted.is_none() && !self.store.read().await?.has_had_hosts().await?;
                let is_new_site = is_empty && self.store.undeclared_since().is_none();
                let active = Arc::new(FleetConfig::first(Arc::new(file.clone())));
                self.adopt(file, FleetView { state: State { is_new_site, ..State::default() }, active, target: None })
                    .await
            }
        }
    }

    /// Makes the file's settings the active ones, without a stage.
    async fn adopt(&self, file: &SiteNetwork, mut view: FleetView) -> Result<Started, AdoptError> {
        let mut active = FleetConfig::clone(&view.active);
        active.network = view.state.with_safeguards(Arc::new(file.clone()));
        let has_changed = adopt_settings(&self.store, &active.network, Timestamp::now()).await?;
        let mut tx = self.begin_change(None).await?;
        active.write(&mut tx).await?;
        (view.state.file_digest, view.state.active, view.active) = (digest_of(file), active.number, Arc::new(active));
        self.commit(tx, &view).await?;
        Ok(if has_changed { Started::AtOnce } else { Started::AsBefore })
    }

    async fn follow_file(&self, file: &SiteNetwork) -> Result<Started, AdoptError> {
        let mut turn = match self.turn().await {
            Ok(turn) => turn,
            Err(RolloutError::Store(error)) => return Err(error.into()),
            Err(RolloutError::Refused(why)) => return Ok(Started::Kept(why, None)),
        };
        let (view, digest) = (&mut turn.view, digest_of(file));
        let network = view.state.with_safeguards(Arc::new(file.clone()));
        let is_edited = std::mem::replace(&mut view.state.file_digest, digest.clone()) != digest;
        if network == view.target.as_ref().unwrap_or(&view.active).network {
            if is_edited {
                self.commit(self.begin_change(None).await?, view).await?;
            }
            return Ok(Started::AsBefore);
        }
        if !is_edited {
            let why = "it has not been edited since they were rolled out, or since its own were rolled back";
            return Ok(Started::Kept(why.to_owned(), None));
        }
        let mut new = FleetConfig::clone(&view.active);
        (new.number, new.network) = (view.state.next_number(), network);
        let new = Arc::new(new);
        let plan = self.plan_of(view, &new).await?;
        let why = match view.state.open_rollout() {
            _ if !plan.faults.is_empty() => return Err(AdoptError::Unworkable(plan.faults)),
            Some(open) => format!("rollout {} is not over", open.target.number),
            None if !plan.openings.is_empty() => {
                "its own would open ways that are closed, which needs --allow-openings".into()
            }
            None => {
                let author = Author::controller("the site file has been edited");
                self.begin(&mut turn, Some(&author), new, plan.clone()).await?;
                return Ok(Started::RollingOut(plan));
            }
        };
        Ok(Started::Kept(why, Some(plan)))
    }
}
