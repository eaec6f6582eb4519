//! The lab: real packets through Linux models of DPUs, which the real controller and agents configure.
//!
//! [`sandbox`] sets it apart from the machine. Inside, [`play`] builds the [`fabric`], starts the product ([`site`]) and
//! plays the [`scenario`]. The agents' commands come back to this program ([`hbn`]), which programs each DPU's namespace
//! with the [`model`] of its configuration. `docs/lab.md` says what that shows, and what not.
//!
//! In the same network, [`boot`] takes a virtual machine through its whole lifecycle. [`infiniband`] shares only the
//! sandbox.

mod boot;
mod claims;
mod daemon;
mod fabric;
mod frr;
mod hbn;
mod hosts;
mod infiniband;
mod model;
mod netns;
mod options;
mod packet;
mod play;
mod probe;
mod prompt;
mod rollout;
mod routes;
mod sandbox;
mod scenario;
mod site;
mod table;
mod topology;
mod wait;

use std::{path::PathBuf, process::ExitCode, time::Duration};

use anyhow::{Context as _, Result, ensure};
use clap::Parser;
// The tests depend on this crate only for the features that it turns on.
#[cfg(test)]
use features as _;
use testbed::{Binaries, workspace};

use self::options::Options;
use crate::{
    hbn::Hbn,
    sandbox::Run,
    scenario::{Kind, Scenario},
    topology::Dpu,
};

/// Sends real packets through DPUs that the real controller and agents configure, and compares who reached whom with who
/// should. Needs root and the packages of tests/lab/install.
#[derive(Parser)]
#[command(
    args_conflicts_with_subcommands = true,
    disable_help_subcommand = true,
    after_help = "Exit status: 0 all is as it should be, 1 a result is wrong, 2 the lab could not finish."
)]
struct Arguments {
    /// The kind of VPC; without it both, or bridged with --keep
    kind: Option<Kind>,
    #[command(flatten)]
    options: Options,
    /// Where each kind's table, logs and configurations are left [default: target/lab-files]
    #[arg(long, value_name = "DIR")]
    files: Option<PathBuf>,
    #[command(subcommand)]
    command: Option<Command>,
}

/// The hidden ones are how the lab calls itself in its sandbox.
#[derive(clap::Subcommand)]
enum Command {
    /// Takes a QEMU machine from a delivery sheet to a tenant's login, and to a wiped disk
    Boot {
        #[command(flatten)]
        walk: boot::Walk,
        /// Where the transcript, logs and configurations are left [default: target/lab-files]
        #[arg(long, value_name = "DIR")]
        files: Option<PathBuf>,
    },
    /// Rolls mistakes and a good agent out to six DPUs, and counts the packets that tenants lose
    Rollouts {
        /// Where the table, logs and configurations are left [default: target/lab-files]
        #[arg(long, value_name = "DIR")]
        files: Option<PathBuf>,
    },
    /// Lets a host announce others' addresses, and adds a BMC that tenants could reach
    Claims {
        /// Where the table, logs and configurations are left [default: target/lab-files]
        #[arg(long, value_name = "DIR")]
        files: Option<PathBuf>,
    },
    /// Attaches a public address, and times its move to another host
    Addresses {
        /// Where the table, logs and configurations are left [default: target/lab-files]
        #[arg(long, value_name = "DIR")]
        files: Option<PathBuf>,
    },
    /// Restores a backup, adopts the instances that it lacks, and counts the packets that they lose
    Recovery {
        /// Where the table, logs and configurations are left [default: target/lab-files]
        #[arg(long, value_name = "DIR")]
        files: Option<PathBuf>,
    },
    /// Plays tenants and faults on the real OpenSM, and asks it who reaches whom
    Infiniband {
        #[command(flatten)]
        plan: infiniband::Plan,
        /// Where the logs and configurations are left [default: target/lab-files]
        #[arg(long, value_name = "DIR")]
        files: Option<PathBuf>,
    },
    #[command(hide = true)]
    InsideInfiniband {
        #[command(flatten)]
        plan: infiniband::Plan,
    },
    #[command(hide = true)]
    InsideRollouts,
    #[command(hide = true)]
    InsideClaims,
    #[command(hide = true)]
    InsideAddresses,
    #[command(hide = true)]
    InsideRecovery,
    #[command(hide = true)]
    InsideBoot {
        #[command(flatten)]
        walk: boot::Walk,
    },
    #[command(hide = true)]
    Inside {
        kind: Kind,
        #[command(flatten)]
        options: Options,
        /// The site is polled less often
        #[arg(long)]
        slow: bool,
    },
    #[command(hide = true, disable_help_flag = true)]
    Hbn {
        dpu: String,
        program: String,
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        words: Vec<String>,
    },
}

fn main() -> ExitCode {
    run(Arguments::parse()).unwrap_or_else(|error| {
        eprintln!("Error: {error:#}");
        ExitCode::from(2)
    })
}

fn run(arguments: Arguments) -> Result<ExitCode> {
    let public = matches!(
        arguments.command,
        None | Some(
            Command::Boot { .. }
                | Command::Rollouts { .. }
                | Command::Claims { .. }
                | Command::Addresses { .. }
                | Command::Recovery { .. }
                | Command::Infiniband { .. }
        )
    );
    ensure!(public || sandbox::files().is_some(), "this command is for the lab's own use");
    let fine = match arguments.command {
        Some(Command::Boot { walk, files }) => {
            let (programs, files) = directories(files)?;
            sandbox::run(walk.prepare(&programs)?, &programs, &files)?
        }
        Some(Command::Rollouts { files }) => {
            let ((programs, files), arguments) = (directories(files)?, vec!["inside-rollouts".into()]);
            sandbox::run(Run { name: "rollouts", arguments, emulated: false, interactive: false }, &programs, &files)?
        }
        Some(Command::InsideRollouts) => {
            play::play(&Scenario::of_rollouts()?, Kind::Bridged, &Options::default(), Duration::from_millis(500))?
        }
        Some(Command::Claims { files }) => {
            let (programs, files) = directories(files)?;
            let arguments = vec!["inside-claims".into()];
            sandbox::run(Run { name: "claims", arguments, emulated: false, interactive: false }, &programs, &files)?
        }
        Some(Command::InsideClaims) => {
            play::play(&Scenario::of_claims()?, Kind::Bridged, &Options::default(), Duration::from_millis(500))?
        }
        Some(Command::Addresses { files }) => {
            let (programs, files) = directories(files)?;
            let arguments = vec!["inside-addresses".into()];
            sandbox::run(Run { name: "addresses", arguments, emulated: false, interactive: false }, &programs, &files)?
        }
        Some(Command::InsideAddresses) => {
            play::play(&Scenario::of_addresses()?, Kind::Bridged, &Options::default(), Duration::from_millis(500))?
        }
        Some(Command::Recovery { files }) => {
            let (programs, files) = directories(files)?;
            let arguments = vec!["inside-recovery".into()];
            sandbox::run(Run { name: "recovery", arguments, emulated: false, interactive: false }, &programs, &files)?
        }
        Some(Command::InsideRecovery) => {
            play::play(&Scenario::of_recovery()?, Kind::Bridged, &Options::default(), Duration::from_millis(500))?
        }
        Some(Command::Infiniband { plan, files }) => {
            let (programs, files) = directories(files)?;
            sandbox::run(plan.in_sandbox(), &programs, &files)?
        }
        Some(Command::InsideInfiniband { plan }) => plan.run()?,
        Some(Command::InsideBoot { walk }) => walk.run()?,
        Some(Command::Hbn { dpu, program, words }) => return Hbn(Dpu::named(&dpu)?).serve(&program, &words),
        Some(Command::Inside { kind, options, slow }) => {
            play::play(&Scenario::of(kind)?, kind, &options, Duration::from_millis(if slow { 1500 } else { 500 }))?
        }
        None => each_kind(arguments)?,
    };
    Ok(if fine { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn each_kind(Arguments { kind, options, files, .. }: Arguments) -> Result<bool> {
    if let Some(step) = &options.keep {
        let steps: Vec<_> = Scenario::of(Kind::Bridged)?.steps.into_iter().map(|step| step.name).collect();
        ensure!(steps.contains(step), "there is no step `{step}`, only {}", steps.join(", "));
    }
    let (programs, files) = directories(files)?;
    let kinds = match kind {
        Some(kind) => vec![kind],
        None if options.keep.is_some() => vec![Kind::Bridged],
        None => vec![Kind::Bridged, Kind::Routed],
    };
    let play = |kind| sandbox::run(Run::scenario(kind, &options)?, &programs, &files);
    kinds.into_iter().try_fold(true, |fine, kind| Ok(play(kind)? && fine))
}

/// The directories of the product's programs, which are built if necessary, and of the lab's files.
fn directories(files: Option<PathBuf>) -> Result<(PathBuf, PathBuf)> {
    ensure!(rustix::process::geteuid().is_root(), "the lab needs root, to create network namespaces");
    let programs = Binaries::ready(true)?.path("");
    let programs = programs.canonicalize().with_context(|| format!("find {}", programs.display()))?;
    Ok((programs, files.unwrap_or_else(|| workspace().join("target/lab-files"))))
}
