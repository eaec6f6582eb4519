//! The files from which an operator rolls out: the site file, the templates and the agent's build.

use std::{fmt, net::Ipv4Addr};

use agent::render::Templates;
use anyhow::{Context as _, Result};
use proto::forge::TemplateFile;
use serde::{Deserialize, Serialize};

use super::builds::{Build, Flaw};

/// A second route server exists, and a rollout can give it to the DPUs.
pub(crate) const SECOND_ROUTE_SERVER: Ipv4Addr = Ipv4Addr::new(10, 180, 61, 6);
/// The site's AS number, and what a typing error makes of it.
const ASN: u32 = 65_001;
pub(crate) const WRONG_ASN: u32 = 65_010;

/// One way in which the files differ from those of the site's first day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum Change {
    DenyPrefix {
        prefix: String,
    },
    /// An override keeps all tenants from sending to this range of TCP ports.
    Override {
        first: u16,
        last: u16,
    },
    /// DPUs get a second route server.
    RouteServer {
        address: Ipv4Addr,
    },
    /// The site's AS number has a typing error, so that the switches accept no session of a bridging DPU.
    WrongAsn,
    Template(TemplateEdit),
    Agent(Build),
}

impl Change {
    /// Whether DPUs that get it show at once that they are worse, so that its rollout has to go back by itself.
    pub(crate) fn is_plainly_bad(&self) -> bool {
        match self {
            Self::WrongAsn => true,
            Self::RouteServer { address } => *address != SECOND_ROUTE_SERVER,
            Self::Agent(build) => build.only_on.is_none() && matches!(build.flaw, Some(Flaw::Crashes | Flaw::Hangs)),
            Self::DenyPrefix { .. } | Self::Override { .. } | Self::Template(_) => false,
        }
    }

    /// Whether it is known to do no harm.
    pub(crate) fn is_sound(&self) -> bool {
        match self {
            Self::DenyPrefix { .. } | Self::Override { .. } => true,
            Self::RouteServer { address } => *address == SECOND_ROUTE_SERVER,
            Self::WrongAsn | Self::Template(_) => false,
            Self::Agent(build) => build.flaw.is_none(),
        }
    }

    /// Whether it is made in the site file.
    pub(crate) fn is_setting(&self) -> bool {
        !matches!(self, Self::Template(_) | Self::Agent(_))
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::DenyPrefix { prefix } => write!(f, "the denial of {prefix}"),
            Self::Override { first, last } => write!(f, "the override of the ports {first}-{last}"),
            Self::RouteServer { address } => write!(f, "the route server {address}"),
            Self::WrongAsn => write!(f, "the AS number {WRONG_ASN}"),
            Self::Template(edit) => write!(f, "the edit of {}", edit.file),
            Self::Agent(build) => write!(f, "build {} of the agent", build.version),
        }
    }
}

/// In a shipped template, the first line that reads `line` is replaced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TemplateEdit {
    pub(crate) file: String,
    pub(crate) line: String,
    pub(crate) becomes: String,
}

impl TemplateEdit {
    pub(crate) fn edited_file(&self) -> Result<TemplateFile> {
        let mut lines = shipped_lines(&self.file);
        let line = lines.iter_mut().find(|line| **line == self.line);
        *line.with_context(|| format!("the template {} has no line `{}`", self.file, self.line))? = &self.becomes;
        Ok(TemplateFile { name: self.file.clone(), text: lines.join("\n") + "\n" })
    }
}

pub(crate) fn shipped_lines(file: &str) -> Vec<&'static str> {
    Templates::shipped().filter(|(name, _)| *name == file).flat_map(|(_, text)| text.lines()).collect()
}

/// The files have at most one change of each kind.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct FleetFiles {
    pub(crate) changes: Vec<Change>,
}

impl FleetFiles {
    pub(crate) fn with(&self, change: &Change) -> Self {
        let mut changes = self.changes.clone();
        changes.retain(|kept| std::mem::discriminant(kept) != std::mem::discriminant(change));
        changes.push(change.clone());
        Self { changes }
    }

    /// Lists the changes that `other` lacks.
    pub(crate) fn beyond(&self, other: &Self) -> Vec<Change> {
        self.changes.iter().filter(|change| !other.changes.contains(change)).cloned().collect()
    }

    /// Returns the site file, which was `first` on the first day.
    pub(crate) fn site_file(&self, first: &str) -> String {
        const SERVERS: &str = "  route_servers: [";
        let mut text = first.to_owned();
        for change in &self.changes {
            let edited = match change {
                Change::DenyPrefix { prefix } => format!("  deny_prefixes: [{prefix}]\n{SERVERS}"),
                Change::Override { first, last } => {
                    let rule =
                        format!("direction: egress, action: deny, protocol: tcp, destination_ports: {first}-{last}");
                    format!("  policy_overrides: [{{{rule}}}]\n{SERVERS}")
                }
                Change::RouteServer { address } => format!("{SERVERS}{address}, "),
                Change::WrongAsn => {
                    text = text.replace(&format!(" asn: {ASN}"), &format!(" asn: {WRONG_ASN}"));
                    continue;
                }
                Change::Template(_) | Change::Agent(_) => continue,
            };
            text = text.replace(SERVERS, &edited);
        }
        text
    }
}
