//! `sitectl rules`: tools for editing rules safely. Most of them work on a directory, without a controller.

mod actions;
mod activate;
mod canary;
mod check;
mod compare;
mod differences;
mod explain;
mod fmt;
mod graph;
mod lsp;
mod new;
mod pack;
mod proving;
mod replay;
mod stored;
mod test;
mod test_report;
mod upgrade;

use rules::fact_dictionary;
use serde::Serialize;

use crate::{
    connect::ControllerArgs,
    failure::Failure,
    output::{Format, table},
};

#[derive(clap::Subcommand)]
pub(crate) enum RulesCommand {
    /// Writes a directory for the site's own rules, which extend the shipped ones
    #[command(after_help = "Example:\n  sitectl rules new my-rules")]
    New(new::New),
    /// Checks a pack; shows every error with its source line
    #[command(after_help = "Example:\n  sitectl rules check my-rules")]
    Check(check::Check),
    /// Runs a pack's tests and proofs, and lists the branches (arms) that they do not cover
    #[command(after_help = "Example:\n  sitectl rules test my-rules")]
    Test(test::Test),
    /// Lists the facts that rules can read
    #[command(after_help = "Example:\n  sitectl rules facts bmc")]
    Facts {
        /// Only facts whose name contains this
        #[arg(default_value = "", hide_default_value = true)]
        part: String,
    },
    /// Lists the actions that rules can run
    #[command(after_help = "Example:\n  sitectl rules actions redfish")]
    Actions {
        /// Only actions whose name contains this
        #[arg(default_value = "", hide_default_value = true)]
        part: String,
    },
    /// Explains what the rules decide for a snapshot
    #[command(after_help = "Example:\n  sitectl rules explain my-rules --snapshot host.yaml")]
    Explain(explain::Explain),
    /// Prints a snapshot to start from
    #[command(after_help = "Example:\n  sitectl rules snapshot-example Ready > host.yaml")]
    SnapshotExample(explain::Example),
    /// Draws the states and transitions
    Graph(graph::Graph),
    /// Compares two packs: states, branches, gates and time limits
    #[command(after_help = "Example:\n  sitectl rules diff old-rules my-rules")]
    Diff(compare::Diff),
    /// Replays recorded decisions with a pack, and shows those that would differ
    #[command(after_help = "Example:\n  sitectl rules replay --since 24h --against my-rules")]
    Replay(replay::Replay),
    /// Formats the files of a pack
    #[command(after_help = "Example:\n  sitectl rules fmt my-rules --check")]
    Fmt(fmt::Fmt),
    /// Moves a site's directory or an edited pack to this release's rules, and runs its tests and proofs
    #[command(after_help = "Example:\n  sitectl rules upgrade my-rules")]
    Upgrade(upgrade::Upgrade),
    /// A language server for editors, on standard input and output
    #[command(after_help = "Example:\n  sitectl rules lsp")]
    Lsp {
        /// Ignored; some editors pass it
        #[arg(long, hide = true)]
        stdio: bool,
    },
    /// Prints the files of the active or an earlier pack, or a location in one of them
    #[command(after_help = "Example:\n  sitectl rules show")]
    Show(stored::Show),
    /// Writes the active rules to a directory, to be changed and applied; of a site's directory, only the site's files
    #[command(after_help = "Example:\n  sitectl rules pull my-rules")]
    Pull(stored::Pull),
    /// Evaluates a pack for all hosts and activates it
    #[command(after_help = "Examples:\n  \
        sitectl rules apply my-rules --dry-run\n  \
        sitectl rules apply my-rules --canary --selector rack=r7 --for 30m")]
    Apply(activate::Apply),
    /// Rolls back to an earlier pack
    #[command(after_help = "Example:\n  sitectl rules rollback 3fa2b1c0")]
    Rollback(activate::Rollback),
    /// Shows the status of the running canary, promotes it or aborts it
    #[command(after_help = "Example:\n  sitectl rules canary")]
    Canary {
        #[command(subcommand)]
        command: Option<canary::CanaryCommand>,
    },
    /// Lists activations and canaries of packs, with time and author
    #[command(alias = "history")]
    #[command(after_help = "Example:\n  sitectl rules list")]
    List,
}

pub(crate) async fn run(command: RulesCommand, controller: &ControllerArgs, format: Format) -> Result<String, Failure> {
    match command {
        RulesCommand::New(new) => new.run(format),
        RulesCommand::Check(check) => check.run(format),
        RulesCommand::Test(test) => test.run(controller, format).await,
        RulesCommand::Facts { part } => facts(&part, format),
        RulesCommand::Actions { part } => actions::list(&part, format),
        RulesCommand::Explain(explain) => explain.run(format),
        RulesCommand::SnapshotExample(example) => example.run(format),
        RulesCommand::Graph(graph) => graph.run(controller, format).await,
        RulesCommand::Diff(diff) => diff.run(controller, format).await,
        RulesCommand::Replay(replay) => replay.run(controller, format).await,
        RulesCommand::Fmt(fmt) => fmt.run(format),
        RulesCommand::Upgrade(upgrade) => upgrade.run(format),
        RulesCommand::Lsp { .. } => lsp::serve().map(|()| String::new()),
        RulesCommand::Show(show) => show.run(controller.connect().await?, format).await,
        RulesCommand::Pull(pull) => pull.run(controller, format).await,
        RulesCommand::Apply(apply) => apply.run(controller.connect().await?, format).await,
        RulesCommand::Rollback(rollback) => rollback.run(controller.connect().await?, format).await,
        RulesCommand::Canary { command } => canary::run(command, controller.connect().await?, format).await,
        RulesCommand::List => activate::history(controller.connect().await?, format).await,
    }
}

#[derive(Serialize)]
struct FactLine {
    name: String,
    r#type: String,
    optional: bool,
    meaning: &'static str,
    /// Whether it is unknown until its supplier has reported it.
    reported: bool,
    supplied_by: String,
}

fn facts(part: &str, format: Format) -> Result<String, Failure> {
    let line = |fact: &rules::Fact| FactLine {
        name: format!("{}.{}", fact.area, fact.name),
        r#type: fact.kind.to_string(),
        optional: fact.optional,
        reported: fact.reported,
        meaning: fact.meaning.trim(),
        supplied_by: fact.supplier.to_string(),
    };
    let all = fact_dictionary().into_iter().map(line);
    let lines: Vec<FactLine> = all.filter(|line| line.name.contains(part)).collect();
    format.answer(&lines, |lines| {
        let row = |line: &FactLine| {
            let or = match (line.optional, line.reported) {
                (true, _) => " or absent",
                (_, true) => " or unknown",
                _ => "",
            };
            let kind = format!("{}{or}", line.r#type);
            [line.name.clone(), kind, line.meaning.to_owned(), line.supplied_by.clone()]
        };
        table(["FACT", "TYPE", "MEANING", "SUPPLIED BY"], lines.iter().map(row).collect(), "no such fact")
    })
}
