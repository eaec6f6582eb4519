//! Plans and steers rollouts, and takes and hands out builds of the agent.

use std::sync::Arc;

use data_encoding::HEXLOWER;
use fleet::{Dpu, HostRecord, Vpc, network::Isolation};
use proto::{BUILD_PART_BYTES, MAX_BUILD_PARTS, forge, site};
use sha2::{Digest as _, Sha256};

use super::{
    caller::{Caller, Permission},
    context::{Operations, author_of_change},
    error::{OpError, invalid},
};
use crate::{
    network::{SiteClaims, conflicts_with_vpc},
    rollout::{AgentBuild, Consent, Course, FleetConfig, Pace, RolloutError},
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

    /// Returns the number of the fleet configuration that a DPU's last report shows, if that is known.
    #[must_use]
    pub fn running_fleet_config_of(&self, record: &HostRecord, dpu: &Dpu) -> Option<u32> {
        self.rollouts.running_config(record, dpu)
    }

    /// Returns true if a new tenant of this host would run under a change that is on trial or being undone.
    pub(super) fn has_unproven_config(&self, record: &HostRecord) -> bool {
        self.rollouts.fleet.view().is_some_and(|view| view.is_unproven_on(record))
    }

    /// Lists the stored fleet configurations, the newest first.
    pub async fn fleet_configs(&self, caller: &Caller) -> Result<site::FleetConfigs, OpError> {
        caller.require(Permission::Read)?;
        Ok(self.rollouts.configs().await?)
    }

    /// Returns a stored fleet configuration without its password.
    pub async fn fleet_config(
        &self,
        caller: &Caller,
        request: &site::GetFleetConfigRequest,
    ) -> Result<site::FleetConfigDetail, OpError> {
        // A site may have written a secret into a template.
        caller.require(if request.template.is_empty() { Permission::Read } else { Permission::Operate })?;
        Ok(self.rollouts.config_detail(request.number, &request.template).await?)
    }

    /// What a rollout would change. Its build does not have to be uploaded yet.
    pub async fn plan_rollout(
        &self,
        caller: &Caller,
        request: site::RolloutRequest,
    ) -> Result<site::RolloutPlan, OpError> {
        caller.require(Permission::Operate)?;
        Ok(self.rollouts.plan(self.edit_for(request, 0).await?).await?)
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
        let consent = Consent { to_openings: request.allow_openings, to_losses: request.allow_losses };
        let course = Course { pace: pace_of(&request.racks, request.at_once)?, ..Course::default() };
        self.rollouts.start(author_of_change(caller)?, self.edit_for(request, parts).await?, consent, course).await?;
        Ok(self.rollouts.status().await?)
    }

    /// Holds the next stage back, or lets it go on.
    pub async fn pause_rollout(&self, caller: &Caller, pauses: bool) -> Result<site::Rollout, OpError> {
        caller.require(Permission::Operate)?;
        self.rollouts.pause(author_of_change(caller)?, pauses).await?;
        Ok(self.rollouts.status().await?)
    }

    /// Lets the open rollout go on in the named racks, or on all DPUs at once.
    pub async fn steer_rollout(
        &self,
        caller: &Caller,
        request: &site::SteerRolloutRequest,
    ) -> Result<site::Rollout, OpError> {
        caller.require(Permission::Operate)?;
        let pace = pace_of(&request.racks, request.at_once)?;
        if pace == Pace::Growing {
            return Err(invalid("racks", "are needed unless `at_once` is set"));
        }
        self.rollouts.steer(author_of_change(caller)?, pace).await?;
        Ok(self.rollouts.status().await?)
    }

    /// Takes an open rollout back, or rolls the former configuration out. [`Self::roll_back`] can name another.
    pub async fn revert_rollout(&self, caller: &Caller, may_open: bool) -> Result<site::Rollout, OpError> {
        self.roll_back(caller, site::RevertRolloutRequest { allow_openings: may_open, ..Default::default() }).await
    }

    /// Says where a rollback would go, and what it would change.
    pub async fn plan_rollback(
        &self,
        caller: &Caller,
        request: site::RevertRolloutRequest,
    ) -> Result<site::RollbackPlan, OpError> {
        caller.require(Permission::Operate)?;
        Ok(self.rollouts.plan_rollback(request).await?)
    }

    /// Goes back to a fleet configuration. Repeating the request changes nothing.
    pub async fn roll_back(
        &self,
        caller: &Caller,
        request: site::RevertRolloutRequest,
    ) -> Result<site::Rollout, OpError> {
        caller.require(Permission::Operate)?;
        self.rollouts.revert(author_of_change(caller)?, request).await?;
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

    /// Returns what a request makes of the active configuration, with new walls if it asks for them.
    async fn edit_for(
        &self,
        request: site::RolloutRequest,
        parts: u32,
    ) -> Result<impl FnOnce(FleetConfig) -> FleetConfig + use<>, OpError> {
        let held: Option<SiteClaims> = if request.renew_walls { Some(self.rollouts.held().await?) } else { None };
        let edit = edit_of(request, parts)?;
        Ok(move |active: FleetConfig| {
            let mut config = edit(active);
            if let Some(held) = &held {
                config.renew_walls(held);
            }
            config
        })
    }

    /// Refuses new prefixes that the settings of an open rollout have no place for, or would not isolate.
    pub(super) fn check_fits_rollout(&self, caller: &Caller, vpc: &Vpc) -> Result<(), OpError> {
        let Some(view) = self.rollouts.fleet.view() else { return Ok(()) };
        let Some(target) = &view.target else { return Ok(()) };
        let agreed = target.network.isolation == Isolation::Open;
        let is_opened = !agreed && target.network.leaves_open(vpc) && !view.active.network.leaves_open(vpc);
        let opened = is_opened.then(|| "it would not be isolated from other VPCs".to_owned());
        let known = view.active.network.collisions_with(vpc);
        let overlaps = target.network.collisions_with(vpc).into_iter().filter(|overlap| !known.contains(overlap));
        match conflicts_with_vpc(&target.network, vpc).into_iter().chain(overlaps).chain(opened).next() {
            // The cause names the site's own networks.
            Some(_) if caller.tenant().is_some() => Err(OpError::FailedPrecondition(
                "this does not fit a change of the site's network that is under way".to_owned(),
            )),
            Some(why) => {
                Err(OpError::FailedPrecondition(format!("this does not fit rollout {}: {why}", target.number)))
            }
            None => Ok(()),
        }
    }
}

fn pace_of(racks: &[String], at_once: bool) -> Result<Pace, OpError> {
    if racks.is_empty() {
        return Ok(if at_once { Pace::AtOnce } else { Pace::Growing });
    }
    if at_once {
        return Err(invalid("at_once", "cannot be combined with `racks`"));
    }
    let mut named = std::collections::HashSet::new();
    if let Some(twice) = racks.iter().find(|rack| !named.insert(*rack)) {
        return Err(invalid("racks", format_args!("have `{}` twice", twice.escape_default())));
    }
    Ok(Pace::Racks(racks.to_vec()))
}

/// What a request makes of the active configuration. Its build has so many `parts`.
fn edit_of(request: site::RolloutRequest, parts: u32) -> Result<impl FnOnce(FleetConfig) -> FleetConfig, OpError> {
    let read = |text: String| {
        let (network, servers) = SiteFile::parse_network_and_servers("site_file", &text)
            .map_err(|error| OpError::InvalidArgument(error.to_string()))?;
        network.map(|network| (network, servers)).ok_or_else(|| invalid("site_file", "has no `network`"))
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
        if let Some((network, servers)) = network {
            config.set_network(Arc::new(network));
            config.servers = Arc::new(servers);
        }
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
