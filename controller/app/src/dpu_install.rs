//! Renders `bf.cfg`, the text after NVIDIA's bundle that makes an installation a DPU's own.

use std::{
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use data_encoding::BASE64;
use fleet::config::{DpuInstall, VirtualFunctions};
use minijinja::{Environment, context};
use types::{Timestamp, read_document};

use crate::templates::{Dialect, Sources, TemplateError, Templates};

const BF_CFG: (&str, &str) = ("bf.cfg.j2", include_str!("../../../templates/dpu-install/bf.cfg.j2"));
const SCRIPT: (&str, &str) = ("dpu-install.sh", include_str!("../../../templates/dpu-install/dpu-install.sh"));
const UNIT: (&str, &str) = ("dpu-install.service", include_str!("../../../templates/dpu-install/dpu-install.service"));

/// The name of NVIDIA's bundle without a `bf.cfg`, for DPUs that leave the site.
pub const PLAIN_BUNDLE: &str = "plain.bfb";

/// The limit of NVIDIA's installer for `bf.cfg`.
const MAX_BYTES: u64 = 128 << 10;

const DIALECT: Dialect =
    Dialect { fuel: 2_000_000, trims_blocks: false, keeps_trailing_newline: false, extend: add_filters };

/// One installation of one DPU.
pub struct Installation<'a> {
    /// Name of the DPU.
    pub name: &'a str,
    /// Its machine id.
    pub machine_id: &'a str,
    /// What its agent has to report.
    pub id: &'a str,
    /// With which its agent enrols.
    pub token: &'a str,
}

/// The files and templates of `[dpu_install]`.
pub struct DpuInstaller {
    files: DpuInstall,
    files_url: String,
    ca: String,
    virtual_functions: u32,
    agent_config: String,
    authorized_keys: String,
    script: String,
    unit: String,
    templates: Templates,
    /// The files of the site's directory that replace no template.
    ignored: Vec<TemplateError>,
}

impl DpuInstaller {
    /// Reads the small files, checks that the large ones are there, and tries the template.
    ///
    /// # Errors
    /// With the key of the first setting that cannot be used.
    pub fn open(files: &DpuInstall, boot_url: &str, ca: &str, functions: VirtualFunctions) -> Result<Self, String> {
        match unusable_downloads(files).into_iter().next() {
            Some(fault) => Err(fault),
            None => Self::open_without_downloads(files, boot_url, ca, functions),
        }
    }

    /// Works like [`Self::open`], but the large files need not be there yet. Ask [`Self::missing`] before each use.
    ///
    /// # Errors
    /// With the key of the first setting that cannot be used.
    pub fn open_without_downloads(
        files: &DpuInstall,
        boot_url: &str,
        ca: &str,
        functions: VirtualFunctions,
    ) -> Result<Self, String> {
        let invalid = |error| format!("dpu_install.templates: {error}");
        let Sources { mut texts, ignored } =
            Sources::read(&[BF_CFG, SCRIPT, UNIT], files.templates.as_deref(), MAX_BYTES).map_err(invalid)?;
        let read = |path| read_document(path, MAX_BYTES).map_err(|error| unreadable("authorized_keys", path, &error));
        let keys = files.authorized_keys.as_deref().map(read).transpose()?;
        if keys.as_ref().is_some_and(|keys| keys.contains("PRIVATE KEY")) {
            return Err("dpu_install.authorized_keys: has a private key; name the file that ends in .pub".to_owned());
        }
        let installer = Self {
            files: files.clone(),
            files_url: format!("{}/dpu/files", boot_url.trim_end_matches('/')),
            ca: ca.to_owned(),
            virtual_functions: functions.count(),
            agent_config: files.read_agent_config().map_err(|error| format!("dpu_install.agent_config: {error}"))?,
            authorized_keys: keys.unwrap_or_default(),
            script: texts.remove(SCRIPT.0).unwrap_or_default(),
            unit: texts.remove(UNIT.0).unwrap_or_default(),
            templates: Templates::parse(&DIALECT, texts).map_err(invalid)?,
            ignored,
        };
        let trial = Installation { name: "dpu", machine_id: "id", id: "id", token: "token" };
        installer.bf_cfg(&trial, Timestamp::now()).map_err(|error| format!("dpu_install: {error}"))?;
        Ok(installer)
    }

    /// Returns a sentence for each of the large files that cannot be used now. It blocks.
    #[must_use]
    pub fn missing(&self) -> Vec<String> {
        unusable_downloads(&self.files)
    }

    /// A warning for each file in `dpu_install.templates` that replaces no template.
    pub fn template_warnings(&self) -> impl Iterator<Item = String> {
        self.ignored.iter().map(|ignored| format!("dpu_install.templates: ignoring {ignored}"))
    }

    /// NVIDIA's bundle.
    #[must_use]
    pub fn bundle(&self) -> &Path {
        &self.files.bundle
    }

    /// What a DPU downloads at its first boot, by the names below `/dpu/files`. None of it is secret.
    #[must_use]
    pub fn downloads(&self) -> [(&'static str, &PathBuf); 3] {
        let DpuInstall { hbn_image, hbn_configs, agent_package, .. } = &self.files;
        [("hbn-image.tar", hbn_image), ("hbn-configs.zip", hbn_configs), ("dpu-agent.deb", agent_package)]
    }

    /// The text that follows the bundle. It has the token.
    ///
    /// # Errors
    /// If the template fails, or the text is too long.
    pub fn bf_cfg(&self, installation: &Installation<'_>, now: Timestamp) -> Result<String, String> {
        self.bf_cfg_calling(&[], installation, now)
    }

    /// Returns the text for a DPU that calls the site's `controllers`, unless `agent_config` names its own.
    pub(crate) fn bf_cfg_calling(
        &self,
        controllers: &[String],
        installation: &Installation<'_>,
        now: Timestamp,
    ) -> Result<String, String> {
        let mut agent_config = format!("machine_id = \"{}\"\n", installation.machine_id);
        if !DpuInstall::agent_config_sets(&self.agent_config, "controller") {
            agent_config += &format!("controller = {}\n", serde_json::json!(controllers));
        }
        agent_config += &self.agent_config;
        let nvconfig: Vec<_> = self.files.nvconfig.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let values = context! {
            name => installation.name,
            machine_id => installation.machine_id,
            installation_id => installation.id,
            token => installation.token,
            agent_config => agent_config,
            ca => self.ca.as_str(),
            authorized_keys => self.authorized_keys.as_str(),
            script => self.script.as_str(),
            unit => self.unit.as_str(),
            files_url => self.files_url.as_str(),
            hbn_version => self.files.hbn_version.as_deref().unwrap_or_default(),
            virtual_functions => self.virtual_functions,
            nvconfig => nvconfig.join(" "),
            now => now.since_epoch().as_secs(),
        };
        let text = self.templates.render(BF_CFG.0, values).map_err(|error| error.cause)? + "\n";
        if text.len() as u64 > MAX_BYTES {
            return Err(format!("bf.cfg has {} bytes, and NVIDIA's installer takes {MAX_BYTES}", text.len()));
        }
        Ok(text)
    }
}

fn add_filters(templates: &mut Environment<'static>) {
    templates.add_filter("base64", |text: &str| BASE64.encode(text.as_bytes()));
    templates.add_filter("shell", |text: &str| format!("'{}'", text.replace('\'', r"'\''")));
}

fn unusable_downloads(files: &DpuInstall) -> Vec<String> {
    let mut faults = Vec::new();
    for (key, path, format) in [
        ("bundle", &files.bundle, None),
        ("hbn_image", &files.hbn_image, None),
        ("hbn_configs", &files.hbn_configs, Some(("PK", "a zip archive"))),
        ("agent_package", &files.agent_package, Some(("!<arch>", "a Debian package"))),
    ] {
        if let Err(error) = check_file(path, format) {
            faults.push(unreadable(key, path, &error));
        }
    }
    faults
}

/// Refuses what a failed download leaves, and a file that does not begin as its `format` does.
fn check_file(path: &Path, format: Option<(&str, &str)>) -> io::Result<()> {
    let mut start = Vec::new();
    File::open(path)?.take(16).read_to_end(&mut start)?;
    let start = start.to_ascii_lowercase();
    let fault = match format {
        _ if start.is_empty() => "it is empty".to_owned(),
        _ if start.starts_with(b"<!doctype") || start.starts_with(b"<html") => "it is a web page".to_owned(),
        Some((magic, name)) if !start.starts_with(magic.to_lowercase().as_bytes()) => format!("it is not {name}"),
        _ => return Ok(()),
    };
    Err(io::Error::other(fault))
}

fn unreadable(key: &str, path: &Path, error: &io::Error) -> String {
    format!("dpu_install.{key}: cannot use {}: {error}", path.display())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const TLS: &str = "[tls]\nca = '/etc/dpu-agent/ca.pem'\ntoken_file = '/var/lib/dpu-agent/token'\n";

    #[test]
    fn a_new_dpu_calls_the_sites_controllers_unless_its_file_names_one() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            fs::write(dir.path().join(name), text).unwrap();
            dir.path().join(name)
        };
        write(BF_CFG.0, "{{ agent_config }}");
        for (own, expected) in [
            ("", r#"controller = ["https://site:1"]"#),
            ("controller = 'https://own:1'", "controller = 'https://own:1'"),
        ] {
            let files = serde_json::json!({
                "bundle": write("bfb", "Bf"),
                "hbn_image": write("tar", "image"),
                "hbn_configs": write("zip", "PK"),
                "agent_package": write("deb", "!<arch>"),
                "agent_config": write("agent.toml", &format!("{own}\n{TLS}")),
                "templates": dir.path(),
            });
            let files: DpuInstall = serde_json::from_value(files).unwrap();
            let installer = DpuInstaller::open(&files, "http://boot", "", VirtualFunctions::default()).unwrap();
            let installation = Installation { name: "dpu", machine_id: "id", id: "id", token: "token" };
            let text = installer.bf_cfg_calling(&["https://site:1".into()], &installation, Timestamp::now()).unwrap();
            assert_eq!(Vec::from_iter(text.lines().filter(|line| line.starts_with("controller"))), [expected]);
        }
    }
}
