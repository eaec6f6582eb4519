//! `sitectl init`: writes the files of a new site.

mod answers;
mod examples;
mod server;
mod texts;
mod whole_site;

use std::path::PathBuf;

use self::answers::Options;
use crate::{failure::Failure, output::Format};

#[derive(clap::Args)]
pub(crate) struct InitArgs {
    /// The directory, which is created if it is missing; /etc/site-controller with the package
    dir: PathBuf,
    #[command(flatten)]
    options: Options,
}

pub(crate) fn run(InitArgs { dir, options }: InitArgs, format: Format) -> Result<String, Failure> {
    match options.complete()? {
        Some(answers) => whole_site::run(&dir, &answers, format),
        None => examples::run(&dir, format),
    }
}
