//! The database keeps the rollout's state and each fleet configuration as a site note in JSON. The names of the fields
//! here are therefore part of the stored form.
//!
//! The password of the BGP sessions with the leaf switches is never written into a note, so a copy of the database does
//! not reveal it. It goes into the login file, under the digest of the complete settings. Reading puts it back, and
//! checks the result against that digest.

use std::{collections::BTreeSet, sync::Arc};

use fleet::network::{SiteNetwork, SiteServers};
use ipnet::IpNet;
use proto::{forge, site};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use store::{StoreError, Tx};
use types::Timestamp;

use super::{
    config::{AgentBuild, FleetConfig},
    course::{Course, Halt},
};
use crate::network::digest_of;

const STATE_NOTE: &str = "fleet state";
/// The name of a configuration's note is this prefix and the configuration's number.
const CONFIG_NOTE_PREFIX: &str = "fleet config ";
/// This many configurations that were active are kept besides the active and the former one.
const MAX_OLDER: usize = 8;
/// This many targets that were rolled back are kept besides that of the last rollout.
const MAX_ROLLED_BACK: usize = 3;

/// The phase of a rollout.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Phase {
    /// Each stage begins when the last one is over.
    Running,
    /// No further stage begins. The reached DPUs are still watched, and can send the rollout back.
    Paused,
    /// The reached hosts are being given the active configuration again.
    RollingBack,
    /// The target has become the active configuration.
    Done,
    /// No host is served the target any more.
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

    /// Returns true while some hosts may be served the target and others the active configuration.
    pub(crate) fn is_open(self) -> bool {
        !matches!(self, Self::Done | Self::RolledBack)
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Rollout {
    pub(crate) target: site::FleetConfig,
    pub(crate) phase: Phase,
    /// The reason tells operators why the rollout went back, waits or had no stage. It is empty otherwise.
    pub(crate) reason: String,
    pub(crate) author: String,
    pub(crate) began_at: Timestamp,
    pub(crate) changes: Vec<String>,
    /// An operator has agreed that tenants gain ways to each other or to the site.
    pub(crate) may_open: bool,
    /// This stage was the last to begin. The number is 0 before the first stage.
    pub(crate) stage: u32,
    #[serde(default)]
    pub(crate) course: Course,
}

/// The numbers of a site's configurations, and its current or last rollout.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct State {
    /// The site was new when this state was first stored, so its safeguards are on unless the site file says otherwise.
    pub(crate) is_new_site: bool,
    /// The site was created by a release that has walls, so it gets them unasked unless the site file says otherwise.
    pub(crate) has_automatic_walls: bool,
    /// The site file's settings had this digest when a start last acted on them.
    pub(crate) file_digest: String,
    pub(crate) active: u32,
    /// This configuration was active before `active`, and is kept for a revert.
    pub(crate) former: Option<u32>,
    /// A rollout stays here after its end, until the next one replaces it.
    pub(crate) rollout: Option<Rollout>,
    /// These configurations were active before `former`, the newest first.
    pub(crate) older: Vec<u32>,
    /// These rollouts came before `rollout`, the newest first.
    pub(crate) past: Vec<Rollout>,
}

#[derive(Serialize, Deserialize)]
struct StoredConfig {
    /// These settings lack the password.
    network: SiteNetwork,
    /// The digest covers the settings with the password.
    digest: String,
    #[serde(default)]
    walls: Vec<IpNet>,
    #[serde(default)]
    servers: SiteServers,
    templates: forge::TemplateSet,
    agent: Option<AgentBuild>,
    /// A configuration of 0.4.0 lacks this, so DPUs take its templates as they did then.
    #[serde(default)]
    refuses_losses: bool,
}

impl State {
    pub(super) async fn read(tx: &mut Tx) -> Result<Option<Self>, StoreError> {
        read_note(tx, STATE_NOTE).await
    }

    /// Returns the rollout, unless it has ended.
    pub(crate) fn open_rollout(&self) -> Option<&Rollout> {
        self.rollout.as_ref().filter(|rollout| rollout.phase.is_open())
    }

    /// Notes why the rollout has paused itself. `None` means that it runs, or that an operator has paused it.
    pub(super) fn set_halt(&mut self, halt: Option<Halt>) {
        if let Some(rollout) = &mut self.rollout {
            rollout.course.halt = halt;
        }
    }

    /// Makes a configuration the active one, and forgets the oldest if too many are kept.
    pub(super) fn activate(&mut self, number: u32) {
        if let Some(former) = self.former.replace(self.active) {
            self.older.insert(0, former);
            self.older.truncate(MAX_OLDER);
        }
        self.active = number;
        let oldest = self.older.last().copied().unwrap_or_default();
        self.past.retain(|rollout| rollout.target.number >= oldest);
    }

    /// Moves the last rollout, which must have ended, into the past. Failed attempts push out no way back.
    pub(super) fn archive_rollout(&mut self) {
        let Some(rollout) = self.rollout.take() else { return };
        self.past.insert(0, rollout);
        let mut rolled_back = self.past.iter().enumerate().filter(|(_, past)| past.phase == Phase::RolledBack);
        if let Some((surplus, _)) = rolled_back.nth(MAX_ROLLED_BACK) {
            self.past.remove(surplus);
        }
    }

    /// Returns the rollout that had this configuration as its target, if it is remembered.
    pub(super) fn rollout_of(&self, number: u32) -> Option<&Rollout> {
        self.rollout.iter().chain(&self.past).find(|rollout| rollout.target.number == number)
    }

    /// Returns the numbers of the configurations to keep.
    pub(super) fn kept_numbers(&self) -> BTreeSet<u32> {
        let mut numbers = BTreeSet::from([self.active]);
        numbers.extend(self.former);
        numbers.extend(&self.older);
        numbers.extend(self.rollout.iter().chain(&self.past).map(|rollout| rollout.target.number));
        numbers
    }

    /// Returns a number that no configuration has had, not even a target that was rolled back.
    pub(super) fn next_number(&self) -> u32 {
        let last_target = self.rollout.as_ref().map_or(0, |rollout| rollout.target.number);
        last_target.max(self.active) + 1
    }

    pub(super) async fn write(&self, tx: &mut Tx) -> Result<(), StoreError> {
        write_note(tx, STATE_NOTE, self).await
    }

    /// Returns `network` with this site's defaults for the safeguards that it leaves unset.
    pub(super) fn with_safeguards(&self, mut network: Arc<SiteNetwork>) -> Arc<SiteNetwork> {
        let with_defaults = network.safeguards.of_new_site();
        if self.is_new_site && network.safeguards != with_defaults {
            Arc::make_mut(&mut network).safeguards = with_defaults;
        }
        network
    }

    /// Removes all configurations except those of [`Self::kept_numbers`]. Passwords and builds that none of these uses
    /// are removed too, except the build with the digest `spared_build`.
    pub(super) async fn remove_unused(&self, tx: &mut Tx, spared_build: &str) -> Result<(), StoreError> {
        let numbers = self.kept_numbers();
        let mut kept = Vec::new();
        for number in &numbers {
            if let Some(config) = read_note::<StoredConfig>(tx, &config_note(*number)).await? {
                kept.push(config);
            }
        }

        let suffixes: Vec<String> = numbers.iter().map(u32::to_string).collect();
        let suffixes: Vec<&str> = suffixes.iter().map(String::as_str).collect();
        tx.keep_site_notes(CONFIG_NOTE_PREFIX, &suffixes).await?;

        let digests: Vec<&str> = kept.iter().map(|config| config.digest.as_str()).collect();
        tx.keep_leaf_passwords(&digests);

        let mut builds: Vec<&str> =
            kept.iter().flat_map(|config| &config.agent).map(|build| build.sha256.as_str()).collect();
        builds.push(spared_build);
        tx.keep_builds(&builds).await
    }
}

/// A configuration as it was read from the database.
pub(super) struct LoadedConfig {
    pub(super) config: FleetConfig,
    /// The network settings, with their password, match the stored digest.
    pub(super) is_intact: bool,
    pub(super) stored_digest: String,
}

impl FleetConfig {
    /// Stores the configuration under its number, and its password in the login file.
    pub(super) async fn write(&self, tx: &mut Tx) -> Result<(), StoreError> {
        let digest = digest_of(&self.network);
        let mut network = SiteNetwork::clone(&self.network);
        if let Some(routed) = &mut network.routed
            && let Some(password) = routed.leaf_session_password.take()
        {
            tx.put_leaf_password(&digest, &password);
        }
        let templates = self.templates().cloned().unwrap_or_default();
        let stored = StoredConfig {
            network,
            digest,
            walls: self.walls.clone(),
            templates,
            servers: SiteServers::clone(&self.servers),
            agent: self.agent.clone(),
            refuses_losses: !self.allows_losses,
        };
        write_note(tx, &config_note(self.number), &stored).await
    }

    /// Reads a stored configuration. If the login file has lost its password, it gets the password of `fallback`.
    pub(super) async fn read(tx: &mut Tx, number: u32, fallback: &SiteNetwork) -> Result<LoadedConfig, StoreError> {
        let Some(stored) = read_note::<StoredConfig>(tx, &config_note(number)).await? else {
            return Err(StoreError::missing("fleet configuration", number));
        };
        let mut network = stored.network;
        let had_password = digest_of(&network) != stored.digest;
        if had_password && let Some(routed) = &mut network.routed {
            routed.leaf_session_password =
                tx.leaf_password(&stored.digest).or_else(|| fallback.leaf_password().map(str::to_owned));
        }
        let is_intact = digest_of(&network) == stored.digest;
        let mut config = Self::first(Arc::new(network)).with_templates(stored.templates);
        config.number = number;
        config.agent = stored.agent;
        config.servers = Arc::new(stored.servers);
        config.walls = stored.walls;
        config.allows_losses = !stored.refuses_losses;
        Ok(LoadedConfig { config, is_intact, stored_digest: stored.digest })
    }
}

fn config_note(number: u32) -> String {
    format!("{CONFIG_NOTE_PREFIX}{number}")
}

async fn read_note<T: DeserializeOwned>(tx: &mut Tx, note: &str) -> Result<Option<T>, StoreError> {
    let Some(json) = tx.site_note(note).await? else { return Ok(None) };
    serde_json::from_str(&json).map(Some).map_err(unreadable)
}

async fn write_note(tx: &mut Tx, note: &str, value: &impl Serialize) -> Result<(), StoreError> {
    let json = serde_json::to_string(value).map_err(unreadable)?;
    tx.put_site_note(note, &json).await
}

fn unreadable(error: serde_json::Error) -> StoreError {
    StoreError::Unreadable { column: "value", fault: error.to_string() }
}
