//! Renders `bf.cfg`, the text after NVIDIA's bundle that makes an installation a DPU's own.

use std::{
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use data_encoding::BASE64;
use fleet::config::{DpuInstall, VirtualFunctions};
use minijinja::{Environment, UndefinedBehavior, context};
use types::{Timestamp, read_document};

const BF_CFG: (&str, &str) = ("bf.cfg.j2", include_str!("../../../templates/dpu-install/bf.cfg.j2"));
const SCRIPT: (&str, &str) = ("dpu-install.sh", include_str!("../../../templates/dpu-install/dpu-install.sh"));
const UNIT: (&str, &str) = ("dpu-install.service", include_str!("../../../templates/dpu-install/dpu-install.service"));

/// The limit of NVIDIA's installer for `bf.cfg`.
const MAX_BYTES: u64 = 128 << 10;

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
    templates: Environment<'static>,
}

impl DpuInstaller {
    /// Reads the small files, checks that the large ones are there, and tries the template.
    ///
    /// # Errors
    /// With the key of the first setting that cannot be used.
    pub fn open(files: &DpuInstall, boot_url: &str, ca: &str, functions: VirtualFunctions) -> Result<Self, String> {
        for (key, path, format) in [
            ("bundle", &files.bundle, None),
            ("hbn_image", &files.hbn_image, None),
            ("hbn_configs", &files.hbn_configs, Some(("PK", "a zip archive"))),
            ("agent_package", &files.agent_package, Some(("!<arch>", "a Debian package"))),
        ] {
            check_file(path, format).map_err(|error| unreadable(key, path, &error))?;
        }
        let read = |key, path: &Path| {
            let text = read_document(path, MAX_BYTES).map_err(|error| unreadable(key, path, &error))?;
            Ok::<_, String>(text.replace("\r\n", "\n"))
        };
        if let Some(directory) = &files.templates {
            directory.read_dir().map_err(|error| unreadable("templates", directory, &error))?;
        }
        let template = |(name, built_in): (&str, &str)| {
            let own = files.templates.as_ref().map(|directory| directory.join(name)).filter(|path| path.exists());
            own.map_or_else(|| Ok(built_in.to_owned()), |path| read("templates", &path))
        };
        let keys = files.authorized_keys.as_ref().map(|path| read("authorized_keys", path)).transpose()?;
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
            script: template(SCRIPT)?,
            unit: template(UNIT)?,
            templates: environment(template(BF_CFG)?).map_err(|error| format!("dpu_install.templates: {error}"))?,
        };
        let trial = Installation { name: "dpu", machine_id: "id", id: "id", token: "token" };
        installer.bf_cfg(&trial, Timestamp::now()).map_err(|error| format!("dpu_install: {error}"))?;
        Ok(installer)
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
        let values = context! {
            name => installation.name,
            machine_id => installation.machine_id,
            installation_id => installation.id,
            token => installation.token,
            agent_config => format!("machine_id = \"{}\"\n{}", installation.machine_id, self.agent_config),
            ca => self.ca.as_str(),
            authorized_keys => self.authorized_keys.as_str(),
            script => self.script.as_str(),
            unit => self.unit.as_str(),
            files_url => self.files_url.as_str(),
            hbn_version => self.files.hbn_version.as_deref().unwrap_or_default(),
            virtual_functions => self.virtual_functions,
            now => now.since_epoch().as_secs(),
        };
        let rendered = self.templates.get_template(BF_CFG.0).and_then(|template| template.render(values));
        let text = rendered.map_err(|error| error.to_string())? + "\n";
        if text.len() as u64 > MAX_BYTES {
            return Err(format!("bf.cfg has {} bytes, and NVIDIA's installer takes {MAX_BYTES}", text.len()));
        }
        Ok(text)
    }
}

fn environment(bf_cfg: String) -> Result<Environment<'static>, minijinja::Error> {
    let mut templates = Environment::new();
    templates.set_undefined_behavior(UndefinedBehavior::Strict);
    // With it, errors would hold the template's values, and so the token.
    templates.set_debug(false);
    templates.add_filter("base64", |text: &str| BASE64.encode(text.as_bytes()));
    templates.add_filter("shell", |text: &str| format!("'{}'", text.replace('\'', r"'\''")));
    templates.add_template_owned(BF_CFG.0, bf_cfg)?;
    Ok(templates)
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
