//! The section `[dpu_install]`: what the controller installs on DPUs.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use serde::Deserialize;
use types::read_document;

use super::{
    boot::Boot,
    error::{ConfigError, MAX_BYTES, read_fault},
    syntax,
};

/// Files that DPUs are installed from.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct DpuInstall {
    /// NVIDIA's bundle for BlueField (`.bfb`), unchanged.
    pub bundle: PathBuf,
    /// HBN's container image for Arm, as a tar archive.
    pub hbn_image: PathBuf,
    /// NVIDIA's zip archive with `hbn-dpu-setup.sh` and `doca_hbn.yaml`.
    pub hbn_configs: PathBuf,
    /// The directory of that archive to use, such as `3.2.2`, if it has several versions.
    pub hbn_version: Option<String>,
    /// The Debian package of `dpu-agent` for Arm.
    pub agent_package: PathBuf,
    /// The agent's configuration for all DPUs; each gets its own `machine_id`. One with `[tls]` can leave `controller`
    /// to the site file's `network.controllers`.
    pub agent_config: PathBuf,
    /// Public SSH keys that may log in to DPUs as root; nobody can log in if absent.
    pub authorized_keys: Option<PathBuf>,
    /// Directory with files that replace the built-in templates of the same name.
    pub templates: Option<PathBuf>,
    /// Values of the NIC's firmware, as numbers by `mlxconfig`'s names, that are set after its reset and the built-in ones.
    #[serde(default)]
    pub nvconfig: BTreeMap<String, u64>,
}

/// Settings of the agent that name files which the installation writes: their path, and whether they have a default.
const INSTALLED_FILES: [(&str, &str, bool); 3] = [
    ("state_dir", "/var/lib/dpu-agent", true),
    ("tls.ca", "/etc/dpu-agent/ca.pem", false),
    ("tls.token_file", "/var/lib/dpu-agent/token", false),
];

/// Tenants' installations need the metadata service.
const METADATA: &str = "\n[metadata]\nlisten = [\"169.254.169.254:80\"]\n";

impl DpuInstall {
    /// Makes its paths relative to `base`.
    pub(super) fn resolve(&mut self, base: &Path) {
        let required = [
            &mut self.bundle,
            &mut self.hbn_image,
            &mut self.hbn_configs,
            &mut self.agent_package,
            &mut self.agent_config,
        ];
        for file in required.into_iter().chain(&mut self.authorized_keys).chain(&mut self.templates) {
            *file = base.join(&*file);
        }
    }

    /// Returns true if the text of an agent's configuration has a value for a key such as `dhcp.nameservers`.
    #[must_use]
    pub fn agent_config_sets(text: &str, key: &str) -> bool {
        let settings: toml::Table = syntax::parse(text).unwrap_or_default();
        value_of(&settings, key).is_some_and(|value| !value.as_array().is_some_and(Vec::is_empty))
    }

    /// The text of `agent_config` without its `machine_id`, and with the metadata service unless it has `[metadata]`.
    ///
    /// # Errors
    /// If it cannot be read, or an agent that is installed with it could not enrol.
    pub fn read_agent_config(&self) -> Result<String, ConfigError> {
        let path = &self.agent_config;
        let text = read_document(path, MAX_BYTES).map_err(|error| read_fault(path, &error))?;
        for_any_dpu(&text).map_err(|fault| ConfigError::Wrong { path: path.display().to_string(), fault })
    }
}

/// Whether the controller installs DPUs. A site with the boot service has to say who does.
pub(super) fn is_on(site: &rules::Site, boot: Option<&Boot>, install: Option<&DpuInstall>) -> Result<bool, String> {
    let is_name =
        |name: &str| !name.is_empty() && name.chars().all(|it| matches!(it, 'A'..='Z' | 'a'..='z' | '0'..='9' | '_'));
    if let Some(name) = install.iter().flat_map(|install| install.nvconfig.keys()).find(|name| !is_name(name)) {
        return Err(format!("dpu_install.nvconfig: `{}` is not a name like PF_TOTAL_SF", name.escape_default()));
    }
    let fault = match (install, boot.map(|boot| boot.external_dpu_install)) {
        (Some(_), None) => "[dpu_install] needs [boot], from which DPUs download",
        (Some(_), Some(true)) => "boot.external_dpu_install: contradicts [dpu_install]",
        (None, Some(false)) => {
            "[boot] needs [dpu_install], or `external_dpu_install = true` if DPUs are installed in another way"
        }
        (None, _) if site.dpu_install => "site.dpu_install: is set by the table [dpu_install], which is missing",
        _ => return Ok(install.is_some()),
    };
    Err(fault.to_owned())
}

fn value_of<'a>(settings: &'a toml::Table, key: &str) -> Option<&'a toml::Value> {
    match key.split_once('.') {
        Some((table, key)) => settings.get(table)?.get(key),
        None => settings.get(key),
    }
}

fn for_any_dpu(text: &str) -> Result<String, String> {
    let sets_id = |line: &str| line.split_once('=').is_some_and(|(key, _)| key.trim() == "machine_id");
    // An empty line keeps the numbers of the others.
    let text: String = text.lines().flat_map(|line| [if sets_id(line) { "" } else { line }, "\n"]).collect();
    let settings: toml::Table = syntax::parse(&text)?;
    if settings.contains_key("machine_id") {
        return Err("machine_id: leave it out, as each DPU gets its own".to_owned());
    }
    let controllers = match settings.get("controller") {
        Some(toml::Value::Array(none)) if none.is_empty() => return Err("controller: is empty".to_owned()),
        Some(toml::Value::Array(several)) => several.as_slice(),
        Some(one) => std::slice::from_ref(one),
        // The installation adds the site file's, if the DPU can verify them.
        None if settings.contains_key("tls") => &[],
        None => return Err("controller: is missing".to_owned()),
    };
    let uses_tls = controllers.is_empty()
        || controllers.iter().any(|url| url.as_str().is_some_and(|url| url.starts_with("https:")));
    for (key, path, has_default) in INSTALLED_FILES {
        let value = value_of(&settings, key);
        if value.map_or(uses_tls && !has_default, |value| value.as_str() != Some(path)) {
            return Err(format!("{key}: must be \"{path}\", which the installation writes"));
        }
    }
    Ok(if settings.contains_key("metadata") { text } else { text + METADATA })
}

#[cfg(test)]
mod tests {
    use super::for_any_dpu;

    const SHIPPED: &str = include_str!("../../../../agent/bluefield/config.toml");

    #[test]
    fn the_shipped_configuration_loses_only_its_machine_id() {
        for text in [SHIPPED.to_owned(), SHIPPED.replace('\n', "\r\n")] {
            let kept = for_any_dpu(&text).unwrap();
            let lost: Vec<_> = SHIPPED.lines().zip(kept.lines()).filter(|(was, is)| was != is).collect();
            assert!(matches!(lost[..], [(was, "")] if was.starts_with("machine_id = ")), "{lost:?}");
            assert_eq!(for_any_dpu(&kept).unwrap().matches("[metadata]").count(), 1);
        }
    }

    #[test]
    fn a_site_with_the_boot_service_says_who_installs_its_dpus() {
        let boot = "[boot]\nurl = 'http://192.0.2.1:8080'\ndirectory = 'images'\n";
        let external = format!("{boot}external_dpu_install = true\n");
        let install = "[dpu_install]\nbundle = 'a'\nhbn_image = 'b'\nhbn_configs = 'c'\nagent_package = 'd'\nagent_config = 'e'\n";
        for (text, expected) in [
            (String::new(), Ok(false)),
            (external.clone(), Ok(false)),
            (format!("{boot}{install}"), Ok(true)),
            (format!("{boot}{install}nvconfig.'A; B' = 1"), Err("`A; B` is not a name")),
            (boot.to_owned(), Err("[boot] needs [dpu_install]")),
            (install.to_owned(), Err("[dpu_install] needs [boot]")),
            (format!("{external}{install}"), Err("contradicts")),
            ("site.dpu_install = true".to_owned(), Err("is set by the table")),
        ] {
            match (crate::config::Config::parse("c", &text), expected) {
                (Ok(config), Ok(is_on)) => assert_eq!(config.site.dpu_install, is_on, "{text}"),
                (Err(error), Err(fault)) => assert!(error.to_string().contains(fault), "{error}"),
                (found, _) => panic!("{text}: {found:?}"),
            }
        }
    }

    #[test]
    fn an_agent_that_could_not_enrol_is_refused() {
        for (text, fault) in [
            (String::new(), "controller: is missing"),
            ("controller = ['https://a:1', 'https://b:1']".to_owned(), "tls.ca: must be \"/etc/dpu-agent/ca.pem\""),
            (SHIPPED.replace("dpu-agent/token", "token"), "tls.token_file: must be"),
            (format!("state_dir = '/tmp'\n{SHIPPED}"), "state_dir: must be"),
            (format!("'machine_id' = 'x'\n{SHIPPED}"), "machine_id: leave it out"),
            ("controller = ".to_owned(), "line 1"),
        ] {
            let error = for_any_dpu(&text).unwrap_err();
            assert!(error.contains(fault), "{error}");
        }
        assert!(for_any_dpu("controller = 'http://a:1'").is_ok());
    }
}
