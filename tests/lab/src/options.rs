//! What the command line asks of one run.

use std::path::PathBuf;

#[derive(Default, clap::Args)]
pub(super) struct Options {
    /// Stops after this step, and runs your commands in the lab's nodes
    #[arg(long, value_name = "STEP", num_args = 0..=1, require_equals = true, default_missing_value = "tenants")]
    pub(crate) keep: Option<String>,
    /// Templates for the agents, instead of the built-in ones of the same names
    #[arg(long, value_name = "DIR")]
    pub(crate) templates: Option<PathBuf>,
}
