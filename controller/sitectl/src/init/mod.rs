//! `sitectl init`: writes the files of a new site.

mod answers;
mod examples;
mod rules;
mod server;
mod texts;
mod whole_site;

use std::path::PathBuf;

use self::{answers::Options, rules::RulesForm};
use crate::{failure::Failure, output::Format};

const EXAMPLES: &str = "Examples:
  sitectl init /etc/site-controller --rules site
  sitectl init trial --without-dpus --address 192.0.2.1 --management-prefix 192.0.2.0/24 --management-interface eth1";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct InitArgs {
    /// The directory, which is created if it is missing; /etc/site-controller with the package
    dir: PathBuf,
    /// The form of the site's rules [default: asked on a terminal, and otherwise whole-pack]
    #[arg(long, value_enum, value_name = "FORM")]
    rules: Option<RulesForm>,
    #[command(flatten)]
    options: Options,
}

pub(crate) fn run(InitArgs { dir, rules, options }: InitArgs, format: Format) -> Result<String, Failure> {
    match options.complete()? {
        Some(answers) => whole_site::run(&dir, &answers, rules, format),
        None => examples::run(&dir, rules, format),
    }
}
