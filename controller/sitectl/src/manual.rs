//! Help beyond `--help`: manual pages, and completions for shells.

use std::{ffi::OsStr, path::Path, time::Duration};

use clap::{Arg, Command, CommandFactory as _, Parser as _};
use clap_complete::{ArgValueCompleter, CompleteEnv, CompletionCandidate, Shell, env::Shells};
use proto::site::ListHostsRequest;

use crate::{cli::Cli, connect::ControllerArgs, failure::Failure};

/// Set by the script of `sitectl completions` when it calls this program.
const VARIABLE: &str = "SITECTL_COMPLETE";

/// A shell waits this long for the controller.
const PATIENCE: Duration = Duration::from_secs(2);

/// Names that are enough for one completion.
const ENOUGH_NAMES: u32 = 1_000;

/// Writes a page for each command.
pub(crate) fn write_pages(dir: &Path) -> Result<String, Failure> {
    std::fs::create_dir_all(dir)
        .and_then(|()| clap_mangen::generate_to(Cli::command(), dir))
        .map_err(|error| Failure::Refused(format!("cannot write manual pages to {}: {error}", dir.display())))?;
    Ok(String::new())
}

/// The script that makes a shell ask this program for completions.
pub(crate) fn completions(shell: Shell) -> Result<String, Failure> {
    let (shells, mut script) = (Shells::builtins(), Vec::new());
    let completer = shells.completer(&shell.to_string());
    completer
        .ok_or_else(|| Failure::Usage(format!("there are no completions for {shell}")))?
        .write_registration(VARIABLE, "sitectl", "sitectl", "sitectl", &mut script)
        .map_err(|error| Failure::Refused(format!("cannot write the completions: {error}")))?;
    Ok(String::from_utf8_lossy(&script).trim().to_owned())
}

/// If a shell asks for completions, prints them and exits.
pub(crate) fn complete_if_asked() {
    CompleteEnv::with_factory(|| with_host_names(Cli::command())).var(VARIABLE).complete();
}

fn with_host_names(command: Command) -> Command {
    let complete = |arg: Arg| match arg.get_id().as_str() {
        "host" | "machine" | "machines" => arg.add(ArgValueCompleter::new(host_names)),
        _ => arg,
    };
    command.mut_args(complete).mut_subcommands(with_host_names)
}

/// The controller that the environment names.
#[derive(clap::Parser)]
struct FromEnvironment {
    #[command(flatten)]
    controller: ControllerArgs,
}

/// Names that start with what was typed; as many as the controller has told in time.
fn host_names(typed: &OsStr) -> Vec<CompletionCandidate> {
    let Ok(runtime) = tokio::runtime::Builder::new_current_thread().enable_all().build() else { return Vec::new() };
    let mut names = Vec::new();
    let name_prefix = typed.to_string_lossy().into_owned();
    let mut request = ListHostsRequest { name_prefix, page_size: ENOUGH_NAMES, ..Default::default() };
    let ask = async {
        let mut controller =
            FromEnvironment::try_parse_from(["sitectl"]).ok()?.controller.connect_quietly().await.ok()?;
        while names.len() < ENOUGH_NAMES as usize {
            let page = controller.site.list_hosts(request.clone()).await.ok()?.into_inner();
            names.extend(page.hosts.iter().map(|host| CompletionCandidate::new(types::one_line(&host.name))));
            request.page_token = Some(page.next_page_token).filter(|token| !token.is_empty())?;
        }
        Some(())
    };
    // A shell has no place for errors.
    let _ = runtime.block_on(async { tokio::time::timeout(PATIENCE, ask).await });
    runtime.shutdown_background();
    names
}
