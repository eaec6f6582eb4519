//! Loads and renders the templates of iPXE scripts, built-in or a site's. For the boot service alone.

use std::path::Path;

use minijinja::{Value, value::Serde};
use serde::Serialize;

pub use crate::templates::TemplateError as ScriptError;
use crate::templates::{Dialect, Sources, Templates};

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

const MAX_TEMPLATE_BYTES: u64 = 64 << 10;
const DIALECT: Dialect = Dialect { fuel: 100_000, trims_blocks: true, keeps_trailing_newline: true, extend: |_| {} };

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
pub(super) struct Scripts {
    templates: Templates,
    /// The files of the site's directory that replace no template.
    pub(super) ignored: Vec<ScriptError>,
}

impl Scripts {
    /// The templates of a directory; those that it lacks are the built-in ones. Any other `*.j2` in it is an error.
    pub(super) fn load(directory: Option<&Path>) -> Result<Self, ScriptError> {
        let Sources { texts, mut ignored } = Sources::read(&BUILT_IN, directory, MAX_TEMPLATE_BYTES)?;
        match ignored.iter().position(|error| error.file.ends_with(".j2")) {
            Some(misspelt) => Err(ignored.remove(misspelt)),
            None => Ok(Self { templates: Templates::parse(&DIALECT, texts)?, ignored }),
        }
    }

    /// The text of a script.
    pub(super) fn render(&self, name: &str, values: &Values<'_>) -> Result<String, ScriptError> {
        let text = self.templates.render(name, Value::from(Serde(values)))?;
        match text.trim_start() {
            script if script.starts_with("#!ipxe") => Ok(script.to_owned()),
            _ => Err(ScriptError::new(name, "its script does not begin with `#!ipxe`")),
        }
    }
}
