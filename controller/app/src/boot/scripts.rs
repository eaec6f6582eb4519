//! Loads and renders the templates of iPXE scripts, built-in or a site's. For the boot service alone.

use std::{collections::BTreeMap, fmt::Display, fs, path::Path};

use minijinja::{Environment, UndefinedBehavior, Value, syntax::SyntaxConfig, value::Serde};
use serde::Serialize;

pub(super) const AUTOEXEC: &str = "autoexec.ipxe.j2";
pub(super) const DISK: &str = "disk.ipxe.j2";
pub(super) const DPU: &str = "dpu.ipxe.j2";
pub(super) const IMAGE: &str = "image.ipxe.j2";
pub(super) const WAIT: &str = "wait.ipxe.j2";

const BUILT_IN: [(&str, &str); 6] = [
    (AUTOEXEC, include_str!("../../../../templates/boot/autoexec.ipxe.j2")),
    (DISK, include_str!("../../../../templates/boot/disk.ipxe.j2")),
    (DPU, include_str!("../../../../templates/boot/dpu.ipxe.j2")),
    (IMAGE, include_str!("../../../../templates/boot/image.ipxe.j2")),
    ("retry.ipxe.j2", include_str!("../../../../templates/boot/retry.ipxe.j2")),
    (WAIT, include_str!("../../../../templates/boot/wait.ipxe.j2")),
];

/// Limits for the size of a template in bytes, the steps of one rendering, and the depth of includes.
const MAX_TEMPLATE_BYTES: u64 = 64 << 10;
const FUEL: u64 = 100_000;
const MAX_RECURSION: usize = 100;

/// A template that cannot be read, parsed or rendered.
#[derive(Debug, thiserror::Error)]
#[error("template {file}: {cause}")]
pub struct ScriptError {
    file: String,
    cause: String,
}

impl ScriptError {
    fn new(file: impl Display, cause: impl Display) -> Self {
        Self { file: file.to_string(), cause: cause.to_string() }
    }
}

/// What a template gets. It has no `Debug`, because of the token.
#[derive(Default, Serialize)]
pub(super) struct Values<'a> {
    pub(super) url: &'a str,
    pub(super) files_url: &'a str,
    pub(super) controller_url: &'a str,
    pub(super) metadata_url: &'a str,
    pub(super) ca_sha256: Option<&'a str>,
    /// `discovery` or `installer`, for the image.
    pub(super) target: &'a str,
    /// The host's vendor as rules name it; empty if unknown.
    pub(super) vendor: &'a str,
    pub(super) machine_id: Option<&'a str>,
    pub(super) token: Option<&'a str>,
    /// Why the host waits, or leaves iPXE.
    pub(super) reason: &'a str,
    /// Whether the client's address is an instance's.
    pub(super) known: bool,
}

/// The parsed templates.
#[derive(Debug)]
pub(super) struct Scripts(Environment<'static>);

impl Scripts {
    /// The templates of a directory; those that it lacks are the built-in ones.
    pub(super) fn load(directory: Option<&Path>) -> Result<Self, ScriptError> {
        let mut overrides = directory.map(read_overrides).transpose()?.unwrap_or_default();
        let mut engine = Environment::new();
        engine.set_fuel(Some(FUEL));
        engine.set_recursion_limit(MAX_RECURSION);
        engine.set_undefined_behavior(UndefinedBehavior::Strict);
        let syntax = SyntaxConfig::builder().trim_blocks(true).lstrip_blocks(true).keep_trailing_newline(true).build();
        engine.set_syntax(syntax.map_err(|error| ScriptError::new("syntax", error))?);
        for (name, built_in) in BUILT_IN {
            let text = overrides.remove(name).unwrap_or_else(|| built_in.to_owned());
            engine.add_template_owned(name, text).map_err(|error| ScriptError::new(name, error))?;
        }
        match overrides.into_keys().next() {
            Some(name) => {
                let hint = types::did_you_mean(&name, &BUILT_IN.map(|(known, _)| known));
                Err(ScriptError::new(name, format_args!("no template has this name{hint}")))
            }
            None => Ok(Self(engine)),
        }
    }

    /// The text of a script.
    pub(super) fn render(&self, name: &str, values: &Values<'_>) -> Result<String, ScriptError> {
        let text = self.0.get_template(name).and_then(|template| template.render(Value::from(Serde(values))));
        let text = text.map_err(|error| ScriptError::new(name, error))?;
        match text.trim_start() {
            script if script.starts_with("#!ipxe") => Ok(script.to_owned()),
            _ => Err(ScriptError::new(name, "its script does not begin with `#!ipxe`")),
        }
    }
}

/// The text of each `*.j2` file in a directory, by its name.
fn read_overrides(directory: &Path) -> Result<BTreeMap<String, String>, ScriptError> {
    let unreadable = |error| ScriptError::new(format_args!("directory {}", directory.display()), error);
    let mut overrides = BTreeMap::new();
    for entry in fs::read_dir(directory).map_err(unreadable)? {
        let entry = entry.map_err(unreadable)?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.ends_with(".j2") && !name.starts_with('.') {
            let text = types::read_document(&entry.path(), MAX_TEMPLATE_BYTES);
            let text = text.map_err(|error| ScriptError::new(&name, error))?;
            overrides.insert(name, text);
        }
    }
    Ok(overrides)
}
