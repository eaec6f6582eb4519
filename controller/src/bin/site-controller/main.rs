//! The daemon `site-controller`.

mod log;

use std::{
    io::{self, Write as _},
    net::SocketAddr,
    path::PathBuf,
    process::ExitCode,
};

use anyhow::{Context, Result, bail, ensure};
use clap::Parser;
use controller::{Checked, Config, DATABASE_VARIABLE, check_config, create_site, has_password, serve};
use tokio::{
    runtime::Runtime,
    signal::unix::{SignalKind, signal},
};

// This program spends much of its time allocating. Linking mimalloc replaces `malloc`.
use mimalloc as _;

/// Runs a site: serves DPUs and tenants, and moves hosts through their lifecycle by rules.
#[derive(Debug, Parser)]
#[command(version)]
struct Arguments {
    /// Configuration file (TOML).
    #[arg(global = true, long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Database, instead of the configured one: `sqlite:PATH` or `sqlite::memory:`. Pass a URL with a password in the
    /// environment variable SITE_CONTROLLER_DATABASE or in `database_file` of the configuration, because every user of
    /// this machine can read command lines.
    #[arg(global = true, long, value_name = "URL")]
    database: Option<String>,
    /// Serve without authentication, even on an address that other machines can reach.
    #[arg(global = true, long)]
    open: bool,
    /// Address, instead of the configured one.
    #[arg(global = true, long, value_name = "ADDRESS:PORT")]
    listen: Option<SocketAddr>,
    /// Rule pack, instead of the configured or the built-in one.
    #[arg(global = true, long, value_name = "DIRECTORY")]
    rules: Option<PathBuf>,
    /// Start with the rule pack of the directory if this controller cannot use the last active one.
    #[arg(global = true, long)]
    replace_rules: bool,
    /// Start even if the login file lacks rotated BMC passwords. The controller cannot log in to those BMCs.
    #[arg(global = true, long)]
    accept_lost_logins: bool,
    /// Create a new site: adds the hosts of the site file to an empty database. For the first start only.
    #[arg(global = true, long)]
    new_site: bool,
    /// Site file, instead of the configured one.
    #[arg(global = true, long, value_name = "FILE")]
    site_file: Option<PathBuf>,
    #[command(subcommand)]
    command: Option<Command>,
}

/// What is done instead of serving.
#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Check the configuration, the files that it names and the database, without changing anything.
    CheckConfig,
    /// Create a new site as --new-site does, and exit. For a controller that runs as a service.
    Init,
    /// Run a development site with simulated hosts, to try the product or your rules. Needs no files and no root.
    #[cfg(feature = "dev")]
    Dev(controller::dev::Options),
}

/// In an unoptimised build, the rehearsal of an upgrade from 0.1.0 or 0.2.0 needs more than tokio's 2 MiB.
const STACK_BYTES: usize = 8 << 20;

fn main() -> ExitCode {
    if std::env::args_os().nth(1).is_some_and(|word| word == controller::RENDER_SAMPLES) {
        return controller::render_samples();
    }
    controller::render_samples_apart();
    // Huge pages would be mostly empty, and add a third to the memory of a small site. A kernel may refuse this.
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    let arguments = Arguments::parse();
    // SQLite's thread wakes the one writer through the global queue, which must not wait behind dozens of polls.
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .global_queue_interval(2)
        .thread_stack_size(STACK_BYTES)
        .enable_all()
        .build();
    // As a task: on this thread, every marked host would have to wake it.
    let run_on = |runtime: Runtime| runtime.block_on(runtime.spawn(run(arguments)))?;
    match runtime.context("cannot start threads").and_then(run_on) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("site-controller: {error:#}");
            ExitCode::FAILURE
        }
    }
}

async fn run(arguments: Arguments) -> Result<()> {
    #[cfg(feature = "dev")]
    if let Some(Command::Dev(options)) = &arguments.command {
        return develop(&arguments, options.clone()).await;
    }
    if arguments.database.as_deref().is_some_and(has_password) {
        bail!(
            "--database holds a password, which everybody on this machine can read: give it by the environment variable \
             {DATABASE_VARIABLE} or `database_file` in the configuration"
        );
    }
    let mut config = match &arguments.config {
        Some(path) => Config::read(path)?,
        None => Config::default(),
    };
    if let Some(database) = arguments.database.or_else(|| std::env::var(DATABASE_VARIABLE).ok()) {
        config.database = database;
        // As for such a database in the file: without a login file, changed passwords would end with the process.
        if let Some(path) = arguments.config.filter(|_| !config.database.starts_with("sqlite:")) {
            config.bmc.login_file.get_or_insert_with(|| path.with_file_name("bmc-logins.json"));
        }
    }
    config.open |= arguments.open;
    config.listen = arguments.listen.unwrap_or(config.listen);
    config.rules = arguments.rules.or(config.rules);
    config.replace_rules = arguments.replace_rules;
    config.accept_lost_logins = arguments.accept_lost_logins;
    config.new_site = arguments.new_site;
    config.site_file = arguments.site_file.or(config.site_file);
    if let Some(Command::CheckConfig) = arguments.command {
        return check(&config).await;
    }
    let traces = log::start(&config.log)?;
    if let Some(Command::Init) = arguments.command {
        println!("{}", create_site(config).await?);
        return Ok(());
    }
    let mut terminate = signal(SignalKind::terminate()).context("cannot wait for SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("cannot wait for SIGINT")?;
    // A reload must not end a standby, or a start: rules are only reloaded once the site is open.
    let _hangup = signal(SignalKind::hangup()).context("cannot wait for SIGHUP")?;
    let served = serve(config, async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    })
    .await;
    log::finish(traces).await;
    Ok(served?)
}

/// Runs a development site, which takes nothing from a real one but its rules.
#[cfg(feature = "dev")]
async fn develop(arguments: &Arguments, options: controller::dev::Options) -> Result<()> {
    for (option, is_given) in [
        ("--config", arguments.config.is_some()),
        ("--database", arguments.database.is_some()),
        ("--site-file", arguments.site_file.is_some()),
        ("--open", arguments.open),
        ("--new-site", arguments.new_site),
        ("--replace-rules", arguments.replace_rules),
        ("--accept-lost-logins", arguments.accept_lost_logins),
    ] {
        ensure!(!is_given, "{option} is for a real site: `dev` makes its own files, and listens only on loopback");
    }
    controller::dev::run(options, arguments.listen, arguments.rules.clone()).await
}

/// Prints a line for each part of the configuration.
async fn check(config: &Config) -> Result<()> {
    log::check(&config.log)?;
    let mut wrong = Vec::new();
    for (part, checked) in check_config(config).await {
        let (mark, text) = match checked {
            Checked::Fine(what) => ("ok", what),
            Checked::Warning(why) => ("warning", why),
            Checked::Skipped(why) => ("skipped", why.to_owned()),
            Checked::Wrong(error) => {
                wrong.push(part);
                ("FAULT", error.to_string())
            }
        };
        writeln!(io::stdout(), "{mark:8} {part}: {}", types::printable(&text).replace('\n', "\n           "))?;
    }
    ensure!(wrong.is_empty(), "the configuration has faults: {}", wrong.join(", "));
    Ok(())
}
