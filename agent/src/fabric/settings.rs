//! The configuration file of `fabric-agent`.

use std::{
    num::NonZeroUsize,
    path::{Path, PathBuf},
    time::Duration,
};

use serde::Deserialize;
use types::infiniband::{Guid, PKey};

use super::limits::Limits;
use crate::config::{
    ConfigFault, LogSection, RpcSection, TlsSection, check_link, from_toml, load, one_or_more, seconds,
};

/// The configuration of the fabric's agent, from a TOML file. Unknown keys are refused.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FabricSettings {
    #[serde(deserialize_with = "one_or_more")]
    pub(super) controller: Vec<String>,
    #[serde(default = "state_dir")]
    pub(super) state_dir: PathBuf,
    #[serde(default)]
    pub(super) tls: TlsSection,
    #[serde(default)]
    pub(super) rpc: RpcSection,
    #[serde(default)]
    pub(super) period: Period,
    #[serde(default)]
    pub(super) log: LogSection,
    pub(super) partitions: Option<Limits>,
    pub(super) opensm: Option<OpenSmSettings>,
    pub(super) ufm: Option<UfmSettings>,
}

#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Period {
    /// Between two calls for the wanted state.
    #[serde(rename = "poll_secs", deserialize_with = "seconds")]
    pub(super) poll: Duration,
    /// Between two looks at the whole fabric.
    #[serde(rename = "survey_secs", deserialize_with = "seconds")]
    pub(super) survey: Duration,
    /// Unchanged ports that are read again after each.
    pub(super) ports_per_survey: NonZeroUsize,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct OpenSmSettings {
    pub(super) partitions_file: PathBuf,
    pub(super) config_file: PathBuf,
    /// Makes OpenSM read its partitions, instead of the agent's own SIGHUP.
    pub(super) reload: Option<Vec<String>>,
    /// Comes before the programs of infiniband-diags.
    pub(super) diags_prefix: Vec<String>,
    /// The ports of OpenSM's server, if that is not the one on which infiniband-diags run.
    pub(super) ports: Vec<Guid>,
    /// Replaces the built-in template.
    pub(super) template: Option<PathBuf>,
    /// Full members of the default partition.
    pub(super) default_full: Vec<Guid>,
    pub(super) fixed: Vec<FixedPartition>,
}

/// A partition of the site's own, such as that of its storage.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct FixedPartition {
    pub(super) pkey: PKey,
    #[serde(default)]
    pub(super) full: Vec<Guid>,
    #[serde(default)]
    pub(super) limited: Vec<Guid>,
    /// All other ports are limited members.
    #[serde(default)]
    pub(super) all_limited: bool,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct UfmSettings {
    pub(super) url: String,
    /// UFM's own certificate, the only one that is trusted.
    pub(super) certificate: Option<PathBuf>,
    /// Without one, the secret is a token.
    pub(super) user: Option<String>,
    pub(super) secret_file: PathBuf,
    /// UFM copies its partitions to the subnet managers with these GUIDs, although they run on other machines.
    #[serde(default)]
    pub(super) external_managers: Vec<Guid>,
}

fn state_dir() -> PathBuf {
    "/var/lib/fabric-agent".into()
}

impl Default for Period {
    fn default() -> Self {
        let ports_per_survey = NonZeroUsize::MIN.saturating_add(63);
        Self { poll: Duration::from_millis(500), survey: Duration::from_secs(15), ports_per_survey }
    }
}

impl Default for OpenSmSettings {
    fn default() -> Self {
        Self {
            partitions_file: "/etc/opensm/partitions.conf".into(),
            config_file: "/etc/opensm/opensm.conf".into(),
            reload: None,
            diags_prefix: Vec::new(),
            ports: Vec::new(),
            template: None,
            default_full: Vec::new(),
            fixed: Vec::new(),
        }
    }
}

impl FabricSettings {
    /// Reads and checks a TOML file.
    ///
    /// # Errors
    /// [`ConfigFault`] with the file and the place.
    pub fn load(path: &Path) -> Result<Self, ConfigFault> {
        load(path, Self::parse)
    }

    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let settings: Self = from_toml(text)?;
        check_link(&settings.controller, &settings.tls)?;
        let fault = match (&settings.opensm, &settings.ufm) {
            (Some(_), Some(_)) | (None, None) => "give either [opensm] or [ufm]",
            _ if settings.tls.token_file.is_some() => "`tls.token_file` is for DPUs: give `tls.cert` and `tls.key`",
            (Some(opensm), _) if opensm.reload.as_ref().is_some_and(Vec::is_empty) => {
                "`opensm.reload` must name a command"
            }
            (_, Some(ufm)) if !ufm.url.starts_with("http://") && !ufm.url.starts_with("https://") => {
                "`ufm.url` must start with https://"
            }
            (_, Some(ufm)) if ufm.url.contains('@') => {
                "`ufm.url` must have no login: give `ufm.user` and `ufm.secret_file`"
            }
            (_, Some(ufm)) if ufm.url.starts_with("https://") != ufm.certificate.is_some() => {
                "`ufm.certificate` and an https:// URL go together"
            }
            _ => return Ok(settings),
        };
        Err(fault.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_example_is_valid_with_either_subnet_manager() {
        let example = include_str!("../../fabric/config.example.toml");
        assert!(FabricSettings::parse(example).unwrap().opensm.is_some());
        let (for_opensm, for_ufm) = example.split_once("# [ufm]").unwrap();
        let head = for_opensm.split_once("[opensm]\n").unwrap().0;
        assert!(FabricSettings::parse(&format!("{head}[ufm]{}", for_ufm.replace("\n# ", "\n"))).unwrap().ufm.is_some());
    }

    #[test]
    fn a_mistake_is_named() {
        for (text, fault) in [
            ("", "either [opensm] or [ufm]"),
            ("[[opensm.fixed]]\npkey = 0x7fff", "is not a partition key"),
            ("partitions.mtu_kib = 4096", "expected 2 or 4"),
            ("partitions.rate_gbps = 17", "expected 2.5, 10"),
            ("opensm.reload = []", "must name a command"),
            ("opensm.default_full = ['2c903']", "is not a port's GUID"),
            ("ufm = {url = 'https://ufm.example', secret_file = 't'}", "`ufm.certificate`"),
        ] {
            let error = FabricSettings::parse(&format!("controller = 'http://127.0.0.1:1'\n{text}")).unwrap_err();
            assert!(error.contains(fault), "{text}: {error}");
        }
    }
}
