//! A [`FleetConfig`] is what all DPUs share: the network settings, the templates and the agent's build.

use std::sync::Arc;

use data_encoding::HEXLOWER;
use fleet::network::{SiteNetwork, SiteServers, changed_settings};
use ipnet::IpNet;
use prost::Message as _;
use proto::{forge, site};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// A build of the DPU agent, which the database stores in parts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AgentBuild {
    pub(crate) sha256: String,
    pub(crate) parts: u32,
}

/// The templates that override the agent's built-in ones.
#[derive(Debug, Clone)]
struct Templates {
    /// The files are sorted by name, so that the digest does not depend on their order in a request.
    set: forge::TemplateSet,
    sha256: String,
}

/// One numbered version of what all DPUs share.
#[derive(Debug, Clone)]
pub(crate) struct FleetConfig {
    pub(crate) number: u32,
    pub(crate) network: Arc<SiteNetwork>,
    pub(crate) servers: Arc<SiteServers>,
    /// These of `deny_prefixes` are not from the site file: the controller has put them round the site's machines.
    pub(super) walls: Vec<IpNet>,
    /// `None` means that DPUs use their built-in templates.
    templates: Option<Templates>,
    /// `None` means that each DPU runs the agent that is installed on it.
    pub(crate) agent: Option<AgentBuild>,
    /// DPUs take the templates even if these lose permitted ways.
    pub(super) allows_losses: bool,
}

impl FleetConfig {
    /// Returns a site's first configuration, with the built-in templates and the installed agent.
    pub(crate) fn first(network: Arc<SiteNetwork>) -> Self {
        Self {
            number: 1,
            network,
            servers: Arc::default(),
            walls: Vec::new(),
            templates: None,
            agent: None,
            allows_losses: false,
        }
    }

    /// Replaces the templates. An empty set selects the built-in ones.
    pub(crate) fn with_templates(self, mut set: forge::TemplateSet) -> Self {
        if set.files.is_empty() {
            return Self { templates: None, ..self };
        }
        set.files.sort_by(|left, right| left.name.cmp(&right.name));
        let sha256 = HEXLOWER.encode(&Sha256::digest(set.encode_to_vec()));
        Self { templates: Some(Templates { set, sha256 }), ..self }
    }

    /// Notes whether DPUs are to take the templates in spite of lost ways. They are if the operator agrees
    /// (`may_lose`), or if the site lives with those losses already.
    pub(super) fn note_consent(&mut self, active: &Self, plan: &site::RolloutPlan, may_lose: bool) {
        let keeps_consent = active.allows_losses && active.templates_sha256() == self.templates_sha256();
        self.allows_losses = may_lose || keeps_consent || !plan.standing_losses.is_empty();
    }

    pub(crate) fn templates(&self) -> Option<&forge::TemplateSet> {
        self.templates.as_ref().map(|templates| &templates.set)
    }

    /// Returns the digest of the templates, which is empty for the built-in ones.
    pub(crate) fn templates_sha256(&self) -> &str {
        self.templates.as_ref().map_or("", |templates| &templates.sha256)
    }

    /// Returns the digest of the agent's build, which is empty for the installed agent.
    pub(crate) fn agent_sha256(&self) -> &str {
        self.agent.as_ref().map_or("", |build| &build.sha256)
    }

    /// Returns the software that a DPU is told to run, or `None` if neither templates nor a build are set.
    pub(crate) fn software(&self) -> Option<forge::DpuSoftware> {
        if self.templates.is_none() && self.agent.is_none() {
            return None;
        }
        Some(forge::DpuSoftware {
            number: self.number,
            templates: self.templates().cloned(),
            templates_sha256: self.templates_sha256().to_owned(),
            agent_sha256: self.agent_sha256().to_owned(),
            agent_parts: self.agent.as_ref().map_or(0, |build| build.parts),
            allow_losses: self.allows_losses,
        })
    }

    /// Names the first part of this configuration that a DPU takes from the controller but does not run yet.
    pub(super) fn missing_software(&self, running: &forge::RunningSoftware) -> Option<&'static str> {
        let runs_agent = match &self.agent {
            Some(build) => running.agent_sha256 == build.sha256,
            None => running.is_installed,
        };
        if running.takes_agent && !runs_agent {
            return Some("agent");
        }
        if running.takes_templates && running.templates_sha256 != self.templates_sha256() {
            return Some("templates");
        }
        None
    }

    /// Returns one line for each setting, template or build that differs in `new`.
    pub(crate) fn changes_to(&self, new: &Self) -> Vec<String> {
        let mut changes = changed_settings(&self.network, &new.network);
        changes.extend(self.servers.changes_to(&new.servers));
        let old_files = self.templates().map(|set| set.files.as_slice()).unwrap_or_default();
        let new_files = new.templates().map(|set| set.files.as_slice()).unwrap_or_default();
        for file in new_files {
            if !old_files.contains(file) {
                changes.push(format!("template {}: changes", file.name));
            }
        }
        for file in old_files {
            if !new_files.iter().any(|kept| kept.name == file.name) {
                changes.push(format!("template {}: is the built-in one again", file.name));
            }
        }
        if self.agent_sha256() != new.agent_sha256() {
            changes.push(format!("agent: {} → {}", self.describe_agent(), new.describe_agent()));
        }
        changes
    }

    fn describe_agent(&self) -> String {
        const SHOWN_DIGITS: usize = 12;
        match &self.agent {
            Some(build) => format!("build {:.SHOWN_DIGITS$}", build.sha256),
            None => "the installed one".to_owned(),
        }
    }

    pub(crate) fn to_proto(&self) -> site::FleetConfig {
        site::FleetConfig {
            number: self.number,
            templates_sha256: self.templates_sha256().to_owned(),
            agent_sha256: self.agent_sha256().to_owned(),
        }
    }
}
