//! The fleet configurations and the rollout, as notes of the site in JSON. Passwords are in the login file.

use std::sync::Arc;

use fleet::network::SiteNetwork;
use proto::{forge, site};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use store::{StoreError, Tx};
use types::Timestamp;

use super::config::{AgentBuild, FleetConfig};
use crate::network::digest_of;

const STATE: &str = "fleet state";
const CONFIG: &str = "fleet config ";

/// Where a rollout is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Phase {
    Running,
    Paused,
    RollingBack,
    Done,
    RolledBack,
}

impl Phase {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Paused => "paused",
            Self::RollingBack => "rolling_back",
            Self::Done => "done",
            Self::RolledBack => "rolled_back",
        }
    }

    /// Whether hosts can have two configurations.
    pub(crate) fn is_open(self) -> bool {
        !matches!(self, Self::Done | Self::RolledBack)
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Rollout {
    pub(crate) target: site::FleetConfig,
    pub(crate) phase: Phase,
    pub(crate) reason: String,
    pub(crate) author: String,
    pub(crate) began_at: Timestamp,
    pub(crate) changes: Vec<String>,
    /// An operator has agreed that tenants gain ways to each other or to the site.
    pub(crate) may_open: bool,
    /// The last stage that has begun.
    pub(crate) stage: u32,
}

/// Which configurations the site has.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct State {
    /// Its safeguards are on unless the site file says otherwise.
    pub(crate) is_new_site: bool,
    /// The digest of the site file's settings when a start last acted on them.
    pub(crate) file_digest: String,
    pub(crate) active: u32,
    /// The one that was active before.
    pub(crate) former: Option<u32>,
    /// The current or last one.
    pub(crate) rollout: Option<Rollout>,
}

#[derive(Serialize, Deserialize)]
struct StoredConfig {
    /// Without its password.
    network: SiteNetwork,
    /// Of the settings with their password.
    digest: String,
    templates: forge::TemplateSet,
    agent: Option<AgentBuild>,
}

impl State {
    pub(super) async fn read(tx: &mut Tx) -> Result<Option<Self>, StoreError> {
        read(tx, STATE).await
    }

    /// The rollout, while hosts can have two configurations.
    pub(crate) fn open_rollout(&self) -> Option<&Rollout> {
        self.rollout.as_ref().filter(|rollout| rollout.phase.is_open())
    }

    /// A number that no configuration has had.
    pub(super) fn next_number(&self) -> u32 {
        self.rollout.as_ref().map_or(0, |rollout| rollout.target.number).max(self.active) + 1
    }

    pub(super) async fn write(&self, tx: &mut Tx) -> Result<(), StoreError> {
        write(tx, STATE, self).await
    }

    /// Removes the configurations, passwords and builds that it does not name, but for the build `spared`.
    pub(super) async fn remove_unused(&self, tx: &mut Tx, spared: &str) -> Result<(), StoreError> {
        let numbers = [Some(self.active), self.former, self.open_rollout().map(|rollout| rollout.target.number)];
        let (numbers, mut kept) =
            (numbers.into_iter().flatten().map(|one| one.to_string()).collect::<Vec<_>>(), Vec::new());
        for number in &numbers {
            kept.extend(read::<StoredConfig>(tx, &format!("{CONFIG}{number}")).await?);
        }
        tx.keep_site_notes(CONFIG, &Vec::from_iter(numbers.iter().map(String::as_str))).await?;
        tx.keep_leaf_passwords(&Vec::from_iter(kept.iter().map(|config| config.digest.as_str())));
        let builds = kept.iter().filter_map(|config| Some(config.agent.as_ref()?.sha256.as_str()));
        tx.keep_builds(&Vec::from_iter(builds.chain([spared]))).await
    }
}

impl FleetConfig {
    pub(super) async fn write(&self, tx: &mut Tx) -> Result<(), StoreError> {
        let (mut network, digest) = (SiteNetwork::clone(&self.network), digest_of(&self.network));
        if let Some(password) = network.routed.as_mut().and_then(|routed| routed.leaf_session_password.take()) {
            tx.put_leaf_password(&digest, &password);
        }
        let (templates, agent) = (self.templates().cloned().unwrap_or_default(), self.agent.clone());
        write(tx, &format!("{CONFIG}{}", self.number), &StoredConfig { network, digest, templates, agent }).await
    }

    /// A stored one, and whether it has its own password. If the login file has lost that, it gets that of `known`.
    pub(super) async fn read(tx: &mut Tx, number: u32, known: &SiteNetwork) -> Result<(Self, bool), StoreError> {
        let stored = read(tx, &format!("{CONFIG}{number}")).await?;
        let StoredConfig { mut network, digest, templates, agent } =
            stored.ok_or_else(|| StoreError::missing("fleet configuration", number))?;
        let had_password = digest_of(&network) != digest;
        if let Some(routed) = network.routed.as_mut().filter(|_| had_password) {
            routed.leaf_session_password =
                tx.leaf_password(&digest).or_else(|| known.leaf_password().map(str::to_owned));
        }
        let (is_whole, mut config) = (digest_of(&network) == digest, Self::first(Arc::new(network)));
        (config.number, config.agent) = (number, agent);
        Ok((config.with_templates(templates), is_whole))
    }
}

async fn read<T: DeserializeOwned>(tx: &mut Tx, note: &str) -> Result<Option<T>, StoreError> {
    tx.site_note(note).await?.map(|json| serde_json::from_str(&json).map_err(unreadable)).transpose()
}

async fn write(tx: &mut Tx, note: &str, value: &impl Serialize) -> Result<(), StoreError> {
    tx.put_site_note(note, &serde_json::to_string(value).map_err(unreadable)?).await
}

fn unreadable(error: serde_json::Error) -> StoreError {
    StoreError::Unreadable { column: "value", fault: error.to_string() }
}
