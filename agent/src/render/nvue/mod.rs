//! NVUE's file: computes the templates' values and converts the result to YAML.

mod acl;
mod etv;
mod file;
mod fnn;
mod forms;
mod isolated;
mod lists;
mod numbers;
mod values;

use super::{
    Templates,
    config::{NetworkConfig, Virtualization},
    environment::Environment,
    error::RenderError,
    names::{port_name, svi_name},
    proof,
};
use crate::lint::{self, LintError, Node};

pub(super) use file::ProvedText;
pub(crate) use forms::{Detour, without_sessions};
pub(super) use isolated::isolated;

/// NVUE's file for a configuration.
pub(super) fn render(
    config: &NetworkConfig,
    environment: &Environment,
    templates: &Templates,
) -> Result<ProvedText, RenderError> {
    match config.virtualization {
        Virtualization::Etv => etv::render(config, environment, templates),
        Virtualization::Fnn => fnn::render(config, environment, templates),
    }
}

fn prove(root: &Node, config: &NetworkConfig, environment: &Environment) -> Result<(), String> {
    let vrfs = if config.virtualization == Virtualization::Fnn { fnn::allowed_vrfs(config) } else { Vec::new() };
    proof::keeps_walls(root, config, environment, &vrfs)
}

/// The settings of a file for `nv config replace`.
pub struct NvueFile(Node);

impl NvueFile {
    /// Reads a file.
    ///
    /// # Errors
    /// What the lint finds in it.
    pub fn read(text: &str) -> Result<Self, LintError> {
        lint::read(text).map(Self)
    }

    /// Proves that the file keeps the walls of a configuration, as the rendering does with every file.
    ///
    /// # Errors
    /// What would pass.
    pub fn prove_walls(&self, config: &NetworkConfig, environment: &Environment) -> Result<(), String> {
        prove(&self.0, config, environment)
    }
}
