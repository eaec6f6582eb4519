//! Plans and steers rollouts, and takes and hands out builds of the agent.

use std::sync::Arc;

use data_encoding::HEXLOWER;
use fleet::{HostRecord, Vpc, network::Isolation};
use proto::{BUILD_PART_BYTES, MAX_BUILD_PARTS, forge, site};
use sha2::{Digest as _, Sha256};

use super::{
    caller::{Caller, Permission},
    context::{Operations, author_of_change},
    error::{OpError, invalid},
};
use crate::{
    network::conflicts_with_vpc,
    rollout::{AgentBuild, FleetConfig, RolloutError},
    site_file::SiteFile,
};

/// All templates together, which each DPU gets with each new configuration.
const MAX_TEMPLATE_BYTES: usize = 512 << 10;

impl From<RolloutError> for OpError {
    fn from(error: RolloutError) -> Self {
        match error {
            RolloutError::Refused(why) => Self::FailedPrecondition(why),
            RolloutError::Store(error) => error.into(),
        }
    }
}

impl Operations {
    /// The active fleet configuration, and the current or last rollout.
    pub async fn rollout(&self, caller: &Caller) -> Result<site::Rollout, OpError> {
        caller.require(Permission::Read)?;
        Ok(self.rollouts.status().await?)
    }

    /// The number of the fleet configuration that a host's DPUs are to run; 0 on a site without network settings.
    #[must_use]
    pub fn fleet_config_of(&self, record: &HostRecord) -> u32 {
        self.config_of(record).map_or(0, |config| config.number)
    }

    /// What a rollout would change. Its build does not have to be uploaded yet.
    pub async fn plan_rollout(
        &self,
        caller: &Caller,
        request: site::RolloutRequest,
    ) -> Result<site::RolloutPlan, OpError> {
        caller.require(Permission::Operate)?;
        Ok(self.rollouts.plan(edit_of(request, 0)?).await?)
    }

    /// Begins a rollout, unless it would change nothing.
    pub async fn start_rollout(
        &self,
        caller: &Caller,
        request: site::RolloutRequest,
    ) -> Result<site::Rollout, OpError> {
        caller.require(Permission::Operate)?;
        let parts = match request.agent_sha256.as_deref().filter(|sha256| !sha256.is_empty()) {
            Some(sha256) => {
                let parts = self.store.read().await?.build_parts(&digest("agent_sha256", sha256)?).await?;
                parts.ok_or_else(|| invalid("agent_sha256", "no such build has been uploaded"))?
            }
            None => 0,
        };
        let may_open = request.allow_openings;
        self.rollouts.start(author_of_change(caller)?, edit_of(request, parts)?, may_open).await?;
        Ok(self.rollouts.status().await?)
    }

    /// Holds the next stage back, or lets it go on.
    pub async fn pause_rollout(&self, caller: &Caller, pauses: bool) -> Result<site::Rollout, OpError> {
        caller.require(Permission::Operate)?;
        self.rollouts.pause(author_of_change(caller)?, pauses).await?;
        Ok(self.rollouts.status().await?)
    }

    /// Takes an open rollout back, or rolls the former configuration out.
    pub async fn revert_rollout(&self, caller: &Caller, may_open: bool) -> Result<site::Rollout, OpError> {
        caller.require(Permission::Operate)?;
        self.rollouts.revert(author_of_change(caller)?, may_open).await?;
        Ok(self.rollouts.status().await?)
    }

    /// Stores a part of a build. A build that is complete stays as it is.
    pub async fn upload_agent_build(&self, caller: &Caller, request: &site::AgentBuildPart) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let (sha256, site::AgentBuildPart { part, parts, content, .. }) = (digest("sha256", &request.sha256)?, request);
        if !(1..=MAX_BUILD_PARTS).contains(parts) || part >= parts {
            return Err(invalid("parts", format_args!("must be 1 to {MAX_BUILD_PARTS}, and above `part`")));
        }
        if content.is_empty() || content.len() > BUILD_PART_BYTES {
            return Err(invalid("content", format_args!("must have 1 to {BUILD_PART_BYTES} bytes")));
        }
        if *part == 0 {
            self.rollouts.make_room_for(&sha256).await?;
        }
        let mut tx = self.begin(caller).await?;
        if tx.build_parts(&sha256).await?.is_some() {
            return tx.confirm().await;
        }
        tx.set_author(None);
        tx.put_build_part(&sha256, *part, content).await?;
        tx.commit().await?;
        if part + 1 < *parts {
            return Ok(());
        }
        let (mut stored, mut hash) = (self.store.read().await?, Sha256::new());
        for part in 0..*parts {
            let missing =
                || OpError::FailedPrecondition(format!("part {part} of the build is missing: upload it again"));
            hash.update(stored.build_part(&sha256, part).await?.ok_or_else(missing)?);
        }
        drop(stored);
        if HEXLOWER.encode(&hash.finalize()) != sha256 {
            return Err(invalid("sha256", "is not that of the parts"));
        }
        let mut tx = self.begin(caller).await?;
        tx.complete_build(&sha256, *parts).await?;
        tx.describe(format!("uploaded the agent's build {sha256}"));
        tx.commit().await
    }

    /// A part of a build that DPUs are to run.
    pub async fn agent_build_part(
        &self,
        caller: &Caller,
        request: &forge::AgentBuildPartRequest,
    ) -> Result<Vec<u8>, OpError> {
        caller.require(Permission::RunDpuAgent)?;
        let part = self.store.read().await?.build_part(&digest("sha256", &request.sha256)?, request.part).await?;
        part.ok_or_else(|| OpError::FailedPrecondition("the site has no such part of a build".to_owned()))
    }

    /// Refuses new prefixes that the settings of an open rollout have no place for, or would not isolate.
    pub(super) fn check_fits_rollout(&self, vpc: &Vpc) -> Result<(), OpError> {
        let Some(view) = self.rollouts.fleet.view() else { return Ok(()) };
        let Some(target) = &view.target else { return Ok(()) };
        let agreed = target.network.isolation == Isolation::Open;
        let is_opened = !agreed && target.network.leaves_open(vpc) && !view.active.network.leaves_open(vpc);
        let opened = is_opened.then(|| "it would not be isolated from other VPCs".to_owned());
        match conflicts_with_vpc(&target.network, vpc).into_iter().chain(opened).next() {
            Some(why) => {
                Err(OpError::FailedPrecondition(format!("this does not fit rollout {}: {why}", target.number)))
            }
            None => Ok(()),
        }
    }
}

/// What a request makes of the active configuration. Its build has so many `parts`.
fn edit_of(request: site::RolloutRequest, parts: u32) -> Result<impl FnOnce(FleetConfig) -> FleetConfig, OpError> {
    let read = |text: String| {
        let network =
            SiteFile::parse_network("site_file", &text).map_err(|error| OpError::InvalidArgument(error.to_string()))?;
        network.map(Arc::new).ok_or_else(|| invalid("site_file", "has no `network`"))
    };
    let network = request.site_file.map(read).transpose()?;
    let files = || request.templates.iter().flat_map(|set| &set.files);
    if files().map(|file| file.name.len() + file.text.len()).sum::<usize>() > MAX_TEMPLATE_BYTES {
        return Err(invalid("templates", format_args!("have more than {MAX_TEMPLATE_BYTES} bytes")));
    }
    let mut names = std::collections::HashSet::new();
    if let Some(twice) = files().find(|file| !names.insert(&file.name)) {
        return Err(invalid("templates", format_args!("have `{}` twice", twice.name.escape_default())));
    }
    let build = |sha256: String| match sha256.as_str() {
        "" => Ok(None),
        text => digest("agent_sha256", text).map(|sha256| Some(AgentBuild { sha256, parts })),
    };
    let (agent, templates) = (request.agent_sha256.map(build).transpose()?, request.templates);
    Ok(move |mut config: FleetConfig| {
        config.network = network.unwrap_or(config.network);
        config.agent = agent.unwrap_or(config.agent);
        match templates {
            Some(templates) => config.with_templates(templates),
            None => config,
        }
    })
}

fn digest(field: &str, text: &str) -> Result<String, OpError> {
    let is_digest = text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_digest.then(|| text.to_ascii_lowercase()).ok_or_else(|| invalid(field, "is not a SHA-256 in hexadecimal"))
}
