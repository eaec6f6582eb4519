//! `sitectl backup`, `restore` and `resume`. The first two work on the controller's files, so that the passwords of BMCs
//! never go over the network.

use std::path::{Path, PathBuf};

use fleet::Config;
use proto::site::{ResumeSiteRequest, ResumeSiteResponse, UnconfirmedDpu};
use store::{BackupError, Copied, back_up, back_up_logins, restore, restore_external, restore_logins};

use crate::{
    also_keep::{Kept, also_keep, describe},
    connect::{Controller, ControllerArgs, myself},
    failure::Failure,
    output::{Format, clock, table},
    terminal,
};

/// The configuration of the Debian package.
const INSTALLED_CONFIG: &str = "/etc/site-controller/site-controller.toml";

#[derive(clap::Args)]
struct ConfigFile {
    /// The controller's configuration, which names its database [default: /etc/site-controller/site-controller.toml, or
    /// that of a running development site]
    #[arg(long, global = true, value_name = "FILE")]
    config: Option<PathBuf>,
}

impl ConfigFile {
    /// Reads it, and returns it with its path. With both a development site and an installed one, the operator has to choose.
    async fn read(&self, controller: &ControllerArgs) -> Result<(Config, PathBuf), Failure> {
        if let Some(path) = &self.config {
            return Ok((read_config(path)?, path.clone()));
        }
        let installed = Path::new(INSTALLED_CONFIG);
        let Some(directory) = controller.development_directory().await else {
            return Ok((read_config(installed)?, installed.to_owned()));
        };
        let path = directory.join("site-controller.toml");
        if installed.exists() {
            let path = path.display();
            return Err(Failure::Usage(format!(
                "give --config {path} for the development site, or --config {INSTALLED_CONFIG} for the real one"
            )));
        }
        // Not `read_config`: a development site ignores the database of the environment.
        let config = Config::read(&path).map_err(|error| Failure::Usage(format!("the development site: {error}")))?;
        Ok((config, path))
    }
}

#[derive(clap::Args)]
#[command(override_usage = "sitectl backup <COMMAND>", arg_required_else_help = true, disable_help_subcommand = true)]
pub(crate) struct BackupArgs {
    #[command(subcommand)]
    command: Option<BackupCommand>,
    /// The released spelling of `backup create DIRECTORY`
    #[arg(hide = true)]
    directory: Option<PathBuf>,
    /// Copies only the BMC credentials; for a database that was just backed up by another tool, e.g. pg_dump
    #[arg(long, global = true)]
    external: bool,
    #[command(flatten)]
    site: ConfigFile,
}

#[derive(clap::Subcommand)]
enum BackupCommand {
    /// Backs up the SQLite database and the BMC credentials while the controller runs; run it on the controller's
    /// machine
    #[command(after_help = "Example:\n  sitectl backup create /var/backups/site-2026-11-01")]
    Create {
        // In the released spelling, `backup create` names a directory `create`, and it has to keep that meaning.
        /// Directory to create for the backup
        #[arg(default_value = "create")]
        directory: PathBuf,
    },
}

#[derive(clap::Args)]
pub(crate) struct RestoreArgs {
    /// Directory that `sitectl backup create` wrote
    #[arg(required_unless_present_any = ["external", "logins"])]
    directory: Option<PathBuf>,
    /// Only pauses the site; for a database that was restored by another tool, e.g. pg_restore
    #[arg(long, conflicts_with = "directory")]
    external: bool,
    /// Take the passwords of BMCs from this backup, or copy of the login file, unless there are newer ones. Without
    /// --external, the database stays as it is
    #[arg(long, value_name = "BACKUP", conflicts_with = "directory")]
    logins: Option<PathBuf>,
    /// Restores even if rotated BMC passwords are missing
    #[arg(long)]
    accept_lost_logins: bool,
    #[command(flatten)]
    site: ConfigFile,
}

#[derive(clap::Args)]
pub(crate) struct ResumeArgs {
    /// Only show which DPUs have not confirmed the restored state, and what would be opened or cut
    #[arg(long)]
    dry_run: bool,
    /// Resumes without those DPUs: their hosts stay as they are, and what they have reported goes to nobody else
    #[arg(long, conflicts_with = "dry_run")]
    force: bool,
}

/// A configuration as the controller reads it.
pub(crate) fn read_config(path: &Path) -> Result<Config, Failure> {
    let mut config = Config::read(path).map_err(|error| Failure::Usage(format!("--config: {error}")))?;
    config.database = std::env::var(fleet::DATABASE_VARIABLE).unwrap_or(config.database);
    if !config.database.starts_with("sqlite:") {
        config.bmc.login_file.get_or_insert_with(|| path.with_file_name("bmc-logins.json"));
    }
    Ok(config)
}

fn refused(error: BackupError) -> Failure {
    Failure::Refused(error.to_string())
}

/// In the released spelling, `backup list` names a directory. A person who types that has probably guessed a verb.
fn confirm_if_verb(directory: &Path) -> Result<(), Failure> {
    let word = directory.to_string_lossy();
    if !terminal::is_interactive() || !["list", "show", "update", "delete", "restore"].contains(&word.as_ref()) {
        return Ok(());
    }
    let warning = format!("`backup` has only the verb `create`, so this writes a backup into the directory `{word}`");
    terminal::confirm(&warning, &word)
}

/// What `backup create` has done, and what it leaves to its user.
#[derive(serde::Serialize)]
struct Backup {
    #[serde(flatten)]
    copied: Copied,
    also_keep: Vec<Kept>,
}

pub(crate) async fn run_backup(
    args: BackupArgs,
    controller: &ControllerArgs,
    format: Format,
) -> Result<String, Failure> {
    let directory = match (args.command, args.directory) {
        (Some(BackupCommand::Create { directory }), None) => directory,
        (None, Some(directory)) => {
            confirm_if_verb(&directory)?;
            directory
        }
        _ => return Err(Failure::Usage("give one directory: `sitectl backup create DIRECTORY`".to_owned())),
    };
    let (config, file) = args.site.read(controller).await?;
    let copied =
        if args.external { back_up_logins(&config, &directory).await } else { back_up(&config, &directory).await };
    let backup = Backup { copied: copied.map_err(refused)?, also_keep: also_keep(&config, &file) };
    format.answer(&backup, |Backup { copied: Copied { hosts, logins, warning, .. }, also_keep }| {
        let what = match (args.external, logins) {
            (true, true) => "the passwords of BMCs: keep it secret".to_owned(),
            (true, false) => "nothing: there are no credentials".to_owned(),
            (false, true) => {
                format!("the database with {hosts} hosts, and the passwords of their BMCs: keep it secret")
            }
            (false, false) => format!("the database with {hosts} hosts"),
        };
        let warning = warning.as_ref().map(|warning| format!("warning: {warning}\n")).unwrap_or_default();
        format!("{} has {what}\n{warning}{}", directory.display(), describe(also_keep))
    })
}

pub(crate) async fn run_restore(
    args: RestoreArgs,
    controller: &ControllerArgs,
    format: Format,
) -> Result<String, Failure> {
    let (config, _) = args.site.read(controller).await?;
    let config = Config { accept_lost_logins: args.accept_lost_logins, ..config };
    let (who, reason) = (myself(), controller.why.as_deref().unwrap_or_default());
    if config.require_reason {
        crate::events::check_reason(Some(reason))?;
    }
    let has_database = args.external || args.directory.is_some();
    let copied = match (&args.directory, args.logins.as_deref()) {
        (Some(directory), _) => restore(&config, directory, &who, reason).await,
        (None, Some(logins)) if !args.external => restore_logins(&config, logins, &who, reason).await,
        (None, logins) => restore_external(&config, logins, &who, reason).await,
    };
    format.answer(&copied.map_err(refused)?, |copied| {
        let mut lines =
            Vec::from_iter(has_database.then(|| format!("the restored database has {} hosts", copied.hosts)));
        lines.extend(copied.former.iter().map(|former| format!("the former one is {}", former.display())));
        match (&copied.former_logins, copied.logins) {
            (Some(former), true) => {
                lines.push(
                    "the passwords of BMCs are those of the backup, unless the login file had newer ones".to_owned(),
                );
                lines.push(format!("the former login file is {}", former.display()));
            }
            (Some(former), false) => lines.push(format!("the damaged login file is now {}", former.display())),
            (None, true) => lines.push("the passwords of BMCs are those of the backup".to_owned()),
            (None, false) if has_database => {}
            (None, false) => lines.push("the login file has all passwords of the backup, or newer ones".to_owned()),
        }
        lines.extend(copied.warning.iter().map(|warning| format!("warning: {warning}")));
        lines.extend(
            has_database.then(|| "the site is paused: start the controller, then run `sitectl resume`".to_owned()),
        );
        lines.join("\n")
    })
}

pub(crate) async fn run_resume(
    args: ResumeArgs,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let failure = controller.failure();
    let request = ResumeSiteRequest { dry_run: args.dry_run, force: args.force };
    let answer = controller.site.resume_site(request).await.map_err(failure)?.into_inner();
    let text = format.answer(&answer, progress)?;
    if answer.resumed || args.dry_run { Ok(text) } else { Err(Failure::Found(text)) }
}

fn progress(answer: &ResumeSiteResponse) -> String {
    let (confirmed, all) = (answer.confirmed_dpus, answer.confirmed_dpus.saturating_add(answer.unconfirmed_dpus));
    let verdict = if answer.resumed { "the site is resumed" } else { "the site stays paused" };
    let summary =
        format!("{verdict}: {confirmed} of {all} DPUs have confirmed the restore of {}", clock(&answer.restored_at));
    let row = |dpu: &UnconfirmedDpu| [dpu.dpu.clone(), dpu.host.clone(), dpu.why.clone()];
    let rows = table(["DPU", "HOST", "WHY NOT"], answer.unconfirmed.iter().map(row).collect(), "");
    let mut paragraphs = vec![summary, rows.trim_end().to_owned()];
    if answer.rollout_dpus > 0 {
        paragraphs.push(format!(
            "Confirmed DPUs that differ only by rollouts or installations: {}. The resume gives them the restored fleet \
             configuration, and erases nobody. If a rollout since the backup has closed something, that OPENS again until \
             you repeat it.",
            answer.rollout_dpus
        ));
    }
    for (heading, sentences) in [
        ("What would be opened again:", &answer.openings),
        ("What would be cut:", &answer.cuts),
        ("Left to decide:", &answer.next_steps),
    ] {
        if !sentences.is_empty() {
            paragraphs.push(format!("{heading}\n  {}", sentences.join("\n  ")));
        }
    }
    paragraphs.retain(|paragraph| !paragraph.is_empty());
    paragraphs.join("\n\n")
}
