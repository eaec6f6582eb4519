//! A fleet configuration, and what a DPU gets of it.

use std::sync::Arc;

use data_encoding::HEXLOWER;
use fleet::network::{SiteNetwork, changed_settings};
use prost::Message as _;
use proto::{forge, site};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// A program that is stored in parts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AgentBuild {
    pub(crate) sha256: String,
    pub(crate) parts: u32,
}

/// All that DPUs share.
#[derive(Debug, Clone)]
pub(crate) struct FleetConfig {
    pub(crate) number: u32,
    pub(crate) network: Arc<SiteNetwork>,
    /// With their digest; `None` for the built-in ones.
    templates: Option<(forge::TemplateSet, String)>,
    /// `None` for the one that is installed on each DPU.
    pub(crate) agent: Option<AgentBuild>,
}

impl FleetConfig {
    pub(crate) fn first(network: Arc<SiteNetwork>) -> Self {
        Self { number: 1, network, templates: None, agent: None }
    }

    /// The same with other templates. Without files, DPUs use the built-in ones.
    pub(crate) fn with_templates(self, mut set: forge::TemplateSet) -> Self {
        set.files.sort_by(|one, other| one.name.cmp(&other.name));
        let digest = HEXLOWER.encode(&Sha256::digest(set.encode_to_vec()));
        Self { templates: (!set.files.is_empty()).then_some((set, digest)), ..self }
    }

    pub(crate) fn templates(&self) -> Option<&forge::TemplateSet> {
        self.templates.as_ref().map(|(set, _)| set)
    }

    /// Empty for the built-in templates.
    pub(crate) fn templates_sha256(&self) -> &str {
        self.templates.as_ref().map_or("", |(_, digest)| digest)
    }

    /// Empty for the installed agent.
    pub(crate) fn agent_sha256(&self) -> &str {
        self.agent.as_ref().map_or("", |build| &build.sha256)
    }

    /// Its part of a DPU's configuration.
    pub(crate) fn software(&self) -> Option<forge::DpuSoftware> {
        (self.templates.is_some() || self.agent.is_some()).then(|| forge::DpuSoftware {
            number: self.number,
            templates: self.templates().cloned(),
            templates_sha256: self.templates_sha256().to_owned(),
            agent_sha256: self.agent_sha256().to_owned(),
            agent_parts: self.agent.as_ref().map_or(0, |build| build.parts),
        })
    }

    /// What a DPU takes from the controller, and does not run yet.
    pub(crate) fn lacking(&self, runs: &forge::RunningSoftware) -> Option<&'static str> {
        let has_agent = if self.agent.is_some() { runs.agent_sha256 == self.agent_sha256() } else { runs.is_installed };
        if runs.takes_agent && !has_agent {
            return Some("agent");
        }
        (runs.takes_templates && runs.templates_sha256 != self.templates_sha256()).then_some("templates")
    }

    /// What differs in `new`, a line each.
    pub(crate) fn changes_to(&self, new: &Self) -> Vec<String> {
        let mut changes = changed_settings(&self.network, &new.network);
        let [before, after] = [self, new].map(|config| config.templates().map_or(&[][..], |set| &set.files));
        for file in after.iter().filter(|file| !before.contains(file)) {
            changes.push(format!("template {}: changes", file.name));
        }
        for file in before.iter().filter(|file| after.iter().all(|kept| kept.name != file.name)) {
            changes.push(format!("template {}: is the built-in one again", file.name));
        }
        let agent = |config: &Self| match &config.agent {
            Some(build) => format!("build {:.12}", build.sha256),
            None => "the installed one".to_owned(),
        };
        if self.agent_sha256() != new.agent_sha256() {
            changes.push(format!("agent: {} → {}", agent(self), agent(new)));
        }
        changes
    }

    pub(crate) fn to_proto(&self) -> site::FleetConfig {
        let (templates_sha256, agent_sha256) = (self.templates_sha256().to_owned(), self.agent_sha256().to_owned());
        site::FleetConfig { number: self.number, templates_sha256, agent_sha256 }
    }
}
