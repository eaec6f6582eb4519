//! The command line of `nv`: its arguments, steps and faults.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use anyhow::Result;
use clap::{Args, Parser, Subcommand};

use super::{
    Tree,
    daemon::{ApplyEnd, Nvue},
    refusals,
    revisions::RevisionState,
    show,
};
use crate::dpu::{
    Answer, DpuDir, Effect, Step,
    dir::millis_now,
    nv_answers::{BUSY, NO_DIFF, PHANTOM, Trials, trial_notice, unknown_state, unknown_word},
};

/// Stand-in for NVUE's `nv` on a simulated DPU.
#[derive(Debug, Parser)]
#[command(name = "nv", disable_version_flag = true)]
pub struct NvArgs {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Manage revisions.
    Config {
        #[command(subcommand)]
        verb: ConfigVerb,
    },
    /// Show what the DPU runs.
    Show {
        /// An object, such as `interface p0_if`.
        path: Vec<String>,
        #[arg(short, long, default_value = "auto")]
        output: String,
    },
}

#[derive(Debug, Subcommand)]
enum ConfigVerb {
    /// Replace the pending configuration with that of a file.
    Replace { file: PathBuf },
    /// Merge a file into the pending configuration.
    Patch { file: PathBuf },
    /// What applying would change.
    Diff {
        /// Revisions to compare: a number, `applied`, `startup`, `pending` or `empty`.
        #[arg(num_args = 0..=2)]
        revisions: Vec<String>,
        #[arg(short, long, default_value = "yaml")]
        output: String,
    },
    /// Apply the pending revision, or the one named.
    Apply(Apply),
    /// Drop the pending revision.
    Detach,
    /// Print a configuration.
    Show {
        #[arg(long, alias = "rev", default_value = "applied")]
        revision: String,
        #[arg(long)]
        applied: bool,
        #[arg(short, long, default_value = "yaml")]
        output: String,
    },
    /// List revisions that were applied.
    History {
        #[arg(short, long, default_value = "auto")]
        output: String,
    },
    /// List all revisions.
    Revision {
        #[arg(short, long, default_value = "auto")]
        output: String,
    },
    /// Save the applied configuration, so that it survives a restart.
    Save,
}

#[derive(Debug, Args)]
struct Apply {
    revision: Option<u64>,
    #[arg(short = 'y', visible_alias = "y", long)]
    assume_yes: bool,
    #[arg(long)]
    assume_no: bool,
    /// Roll back unless confirmed within this time: `300s`, `5m`, `1h`, or minutes.
    #[arg(long, num_args = 0..=1, default_missing_value = "10m")]
    confirm: Option<String>,
    #[arg(long)]
    confirm_yes: bool,
    #[arg(long)]
    confirm_no: bool,
    #[arg(long)]
    confirm_status: bool,
    #[arg(short, long)]
    message: Option<String>,
}

/// Runs one `nv` command on a DPU.
///
/// # Errors
/// If the DPU's files cannot be read or written: a real error, not a simulated one.
pub fn run_nv(dir: &DpuDir, args: NvArgs) -> Result<Answer> {
    fs::create_dir_all(dir.join("nv"))?;
    let _lock = dir.lock("nv/lock")?;
    let mut nv = Nvue::open(dir)?;
    if let Some(refusal) = nv.lacks(&args.verb) {
        return Ok(Answer::complains(refusal));
    }
    match dir.struck(args.verb.step(), || nv.given(&args.verb))? {
        Some(fault) => fault.strike(dir, |effect| nv.run(args.verb, effect)),
        None => nv.run(args.verb, Effect::All),
    }
}

impl Verb {
    fn step(&self) -> Step {
        let Self::Config { verb } = self else { return Step::Show };
        match verb {
            ConfigVerb::Replace { .. } | ConfigVerb::Patch { .. } => Step::Replace,
            ConfigVerb::Diff { .. } => Step::Diff,
            ConfigVerb::Apply(apply) if apply.confirm_yes => Step::Confirm,
            ConfigVerb::Apply(apply) if apply.confirm_no => Step::RollBack,
            ConfigVerb::Apply(_) | ConfigVerb::Save => Step::Apply,
            ConfigVerb::Detach => Step::Detach,
            ConfigVerb::History { .. } | ConfigVerb::Revision { .. } => Step::Revisions,
            ConfigVerb::Show { .. } => Step::Show,
        }
    }
}

impl Nvue {
    /// The error for a command that this release does not have.
    fn lacks(&self, verb: &Verb) -> Option<String> {
        let answers = &self.scenario.nv.answers;
        let Verb::Config { verb } = verb else { return None };
        match verb {
            ConfigVerb::Revision { .. } if !answers.lists_revisions => Some(unknown_word("revision")),
            ConfigVerb::Diff { revisions, .. } if !answers.prints_revisions => {
                revisions.first().map(|word| unknown_word(word))
            }
            ConfigVerb::Apply(apply) if apply.confirm.is_some() || apply.confirm_yes || apply.confirm_no => {
                match answers.trials {
                    Trials::Refused => Some(unknown_word("--confirm")),
                    Trials::Fail => Some("Unrecoverable internal error\n".to_owned()),
                    Trials::Work | Trials::Ignored => None,
                }
            }
            _ => None,
        }
    }

    /// Ends the trial of the revision that the command names, or of any.
    fn end_trial_as_told(&mut self, args: &Apply, effect: Effect) -> Result<Answer> {
        let named = args.revision.map(|id| self.revisions.all().get(&id).map(|revision| revision.state));
        let state = match named {
            Some(None) => return Ok(unknown_revision(&args.revision.unwrap_or_default().to_string())),
            Some(Some(state)) => state,
            None if self.revisions.has_trial() => RevisionState::Confirm,
            None => RevisionState::Pending,
        };
        if state != RevisionState::Confirm {
            return Ok(Answer::complains(unknown_state(self.word(state))));
        }
        let ended = self.end_trial(args.confirm_yes, effect)?.filter(|_| self.scenario.nv.answers.reports_trial_end);
        Ok(Answer::says(ended.map(|(id, state)| format!("{} [rev_id: {id}]\n", state.word())).unwrap_or_default()))
    }

    fn run(&mut self, verb: Verb, effect: Effect) -> Result<Answer> {
        let verb = match verb {
            Verb::Show { path, output } => {
                if let Some(state) = show::state(self, &path, &output)? {
                    return Ok(state);
                }
                return Ok(show::object(&self.revisions.running()?, &self.scenario.nv.build, &path, &output));
            }
            Verb::Config { verb } => verb,
        };
        match verb {
            ConfigVerb::Replace { file } => self.propose(&file, None),
            ConfigVerb::Patch { file } => {
                let base = self.revisions.tree(self.revisions.pending().unwrap_or(self.revisions.applied()))?;
                self.propose(&file, Some(base))
            }
            ConfigVerb::Diff { revisions, output } => self.diff(&revisions, &output),
            ConfigVerb::Apply(apply) if apply.confirm_yes || apply.confirm_no => self.end_trial_as_told(&apply, effect),
            ConfigVerb::Apply(apply) => self.apply_as_told(&apply, effect),
            ConfigVerb::Detach => self.revisions.detach().map(|()| Answer::default()),
            ConfigVerb::Show { revision, applied, output } => {
                let revision = if applied { "applied".to_owned() } else { revision };
                let shown = self.named(&revision)?.map(|tree| show::config(&tree, &output));
                Ok(shown.unwrap_or_else(|| unknown_revision(&revision)))
            }
            ConfigVerb::History { output } => Ok(show::history(self, &output, true)),
            ConfigVerb::Revision { output } => Ok(show::history(self, &output, false)),
            ConfigVerb::Save => {
                self.revisions.save_applied()?;
                Ok(Answer::says("saved [rev_id: applied]\n"))
            }
        }
    }

    /// The path of a file that the command names. In HBN's container, the DPU's directory is the root.
    fn seen_from_here(&self, file: &Path) -> PathBuf {
        let inside = self.revisions.dir().join(file.strip_prefix("/").unwrap_or(file));
        if inside.exists() { inside } else { file.to_owned() }
    }

    /// The configuration that a command uses, as text.
    fn given(&self, verb: &Verb) -> Result<String> {
        if let Verb::Config { verb: ConfigVerb::Replace { file } | ConfigVerb::Patch { file } } = verb {
            return Ok(fs::read_to_string(self.seen_from_here(file)).unwrap_or_default());
        }
        self.present()
    }

    fn propose(&mut self, file: &Path, base: Option<Tree>) -> Result<Answer> {
        let text = match fs::read_to_string(self.seen_from_here(file)) {
            Ok(text) => text,
            Err(error) => return Ok(Answer::fails(format!("Error: {}: {error}\n", file.display()))),
        };
        let mut tree = match Tree::parse(&text) {
            Ok(tree) => tree,
            Err(error) => return Ok(Answer::fails(format!("{error}\n"))),
        };
        if let Some(mut base) = base {
            base.merge(tree);
            tree = base;
        }
        let answers = &self.scenario.nv.answers;
        if answers.refuses_at_replace
            && let Some(reason) = refusals::faults(&tree, &answers.refuses).first()
        {
            return Ok(Answer::fails(format!("Error: {reason}\n")));
        }
        let (id, new) = self.revisions.propose(&tree)?;
        Ok(Answer::says(if new && self.scenario.nv.answers.names_revisions {
            format!("created [rev_id: {id}]\n")
        } else {
            String::new()
        }))
    }

    fn diff(&self, names: &[String], output: &str) -> Result<Answer> {
        let (from, to) = match names {
            [] => ("applied", "pending"),
            [to] => ("applied", to.as_str()),
            [from, to, ..] => (from.as_str(), to.as_str()),
        };
        let (Some(from_tree), Some(to_tree)) = (self.named(from)?, self.named(to)?) else {
            return Ok(unknown_revision(&format!("{from}, {to}")));
        };
        let (mut set, unset) = from_tree.diff(&to_tree);
        if self.scenario.nv.masked_secret && self.revisions.pending().is_some() {
            let masked = "- set: {system: {aaa: {user: {agent: {hashed-password: '*'}}}}}";
            set.get_or_insert_default().merge(Tree::parse(masked)?);
        }
        if self.scenario.nv.answers.phantom_diff && self.revisions.pending().is_some() && to != "applied" {
            set.get_or_insert_default().merge(Tree::parse(PHANTOM)?);
        }
        Ok(show::diff(set, unset, output))
    }

    fn apply_as_told(&mut self, args: &Apply, effect: Effect) -> Result<Answer> {
        if args.confirm_status {
            let left = self.revisions.trial().map(|trial| trial.until.saturating_sub(millis_now()) / 1000);
            return Ok(Answer::says(match left {
                Some(secs) => format!("{secs} seconds left before the configuration is rolled back\n"),
                None => "No configuration waits to be confirmed\n".to_owned(),
            }));
        }
        let Some(id) = args.revision.or(self.revisions.pending()) else {
            return Ok(Answer::says(format!("{NO_DIFF}\n")));
        };
        if !self.revisions.all().contains_key(&id) {
            return Ok(unknown_revision(&id.to_string()));
        }
        let mut said = String::new();
        if let Some(warning) =
            self.scenario.nv.warning.clone().or_else(|| super::generated::warning(self.revisions.dir()))
        {
            said = format!("Warning: {warning}\n\n");
            if args.assume_no || (!args.assume_yes && !asked(&said)?) {
                return Ok(Answer::complains(if args.assume_no { said } else { String::new() }));
            }
        }
        Ok(match self.apply(id, args.confirm.as_deref().map(confirm_time), effect)? {
            ApplyEnd::Invalid(reasons) => {
                let reasons: String = reasons.iter().map(|reason| format!("  {reason}\n")).collect();
                Answer::complains(format!("Invalid config [rev_id: {id}]\n{reasons}"))
            }
            ApplyEnd::Aborted => Answer::complains(format!("{said}Failed to apply [rev_id: {id}]\n")),
            ApplyEnd::Equal => Answer::says(format!("{NO_DIFF}\n")),
            ApplyEnd::Busy => Answer::complains(BUSY),
            ApplyEnd::Runs(RevisionState::Confirm) => {
                Answer::says(said + &trial_notice(args.confirm.as_deref().unwrap_or("10m")))
            }
            ApplyEnd::Runs(_) if !self.scenario.nv.answers.reports_apply => Answer::says(said),
            ApplyEnd::Runs(state) => Answer::says(format!("{said}{} [rev_id: {id}]\n", state.word())),
        })
    }
}

fn unknown_revision(name: &str) -> Answer {
    Answer::complains(format!("Error: Revision '{name}' does not exist.\n"))
}

/// Asks like NVUE. The end of input means no.
fn asked(said: &str) -> Result<bool> {
    let _ = Answer::says(format!("{said}Are you sure? [y/N] ")).print()?;
    let mut line = String::new();
    io::stdin().read_line(&mut line)?;
    Ok(matches!(line.trim(), "y" | "Y" | "yes"))
}

/// Milliseconds of a duration such as `300s`, `5m` or `1h`; a number without unit is minutes.
fn confirm_time(text: &str) -> u64 {
    let (digits, factor) = match text.strip_suffix(['s', 'm', 'h']) {
        Some(digits) if text.ends_with('s') => (digits, 1_000.0),
        Some(digits) if text.ends_with('h') => (digits, 3_600_000.0),
        Some(digits) => (digits, 60_000.0),
        None => (text, 60_000.0),
    };
    digits.parse::<f64>().map_or(600_000, |number| (number * factor) as u64)
}
