//! `sitectl rollout`: network settings, templates and the agent, for all DPUs in stages.

mod wanted;

use std::time::{Duration, SystemTime};

use app::rollout::plan_lines;
use proto::site::{
    FleetConfig, GetRolloutRequest, PauseRolloutRequest, ResumeRolloutRequest, RevertRolloutRequest, Rollout,
    RolloutRequest,
};
use types::one_line;

use self::wanted::WantedArgs;
use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, ago, fields},
    terminal,
};

#[derive(clap::Subcommand)]
pub(crate) enum RolloutCommand {
    /// Says what would change, for how many DPUs and tenants, and who gains or loses a way to whom
    #[command(after_help = "Example:\n  sitectl rollout plan --site-file site.yaml")]
    Plan(WantedArgs),
    /// Shows the plan, and begins to roll it out
    #[command(after_help = "Example:\n  sitectl rollout apply --agent dpu-agent --wait")]
    Apply {
        #[command(flatten)]
        wanted: WantedArgs,
        #[command(flatten)]
        how: HowArgs,
        /// Does not ask on a terminal
        #[arg(long)]
        yes: bool,
    },
    /// Shows the active configuration, and how far the current or last rollout has come
    Status {
        /// Waits until the rollout is over, and fails if it has gone back
        #[arg(long)]
        wait: bool,
    },
    /// Begins no further stage; the rollout still goes back if DPUs get worse
    Pause,
    /// Lets a paused rollout go on
    Resume,
    /// Takes a rollout back at once; after one that is done, rolls the former configuration out in stages
    Rollback(HowArgs),
}

#[derive(clap::Args)]
pub(crate) struct HowArgs {
    /// Agrees that tenants gain a way to each other or to the site
    #[arg(long)]
    allow_openings: bool,
    /// Waits until the rollout is over, and fails if it has gone back by itself
    #[arg(long)]
    wait: bool,
}

pub(crate) async fn run(
    command: RolloutCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let failure = controller.failure();
    let (status, waits) = match command {
        RolloutCommand::Plan(wanted) => {
            let plan = controller.site.plan_rollout(wanted.read()?.request).await.map_err(failure)?.into_inner();
            let text = format.answer(&plan, |plan| plan_lines(plan).join("\n"))?;
            return if plan.faults.is_empty() { Ok(text) } else { Err(Failure::Found(text)) };
        }
        RolloutCommand::Apply { wanted, how, yes } => {
            let wanted = wanted.read()?;
            let plan = controller.site.plan_rollout(wanted.request.clone()).await.map_err(&failure)?.into_inner();
            plan_lines(&plan).iter().for_each(|line| terminal::warn(line));
            if !plan.faults.is_empty() {
                return Err(Failure::Refused("this cannot be rolled out".to_owned()));
            }
            if !plan.openings.is_empty() && !how.allow_openings {
                return Err(Failure::Refused(
                    "this opens ways that are closed; agree with --allow-openings".to_owned(),
                ));
            }
            if !plan.changes.is_empty() && !yes && terminal::is_interactive() {
                terminal::confirm("This is rolled out in stages", "apply")?;
            }
            for part in wanted.build_parts() {
                controller.site.upload_agent_build(part).await.map_err(&failure)?;
            }
            let request = RolloutRequest { allow_openings: how.allow_openings, ..wanted.request };
            (controller.site.start_rollout(request).await, how.wait && !plan.changes.is_empty())
        }
        RolloutCommand::Status { wait } => (controller.site.get_rollout(GetRolloutRequest {}).await, wait),
        RolloutCommand::Pause => (controller.site.pause_rollout(PauseRolloutRequest {}).await, false),
        RolloutCommand::Resume => (controller.site.resume_rollout(ResumeRolloutRequest {}).await, false),
        RolloutCommand::Rollback(HowArgs { allow_openings, wait }) => {
            let status = controller.site.revert_rollout(RevertRolloutRequest { allow_openings }).await;
            let has_begun = status.as_ref().is_ok_and(|status| status.get_ref().state == "running");
            (status, wait && has_begun)
        }
    };
    let mut status = status.map_err(&failure)?.into_inner();
    if waits {
        status = until_over(&mut controller, status).await?;
    }
    let text = format.answer(&status, overview)?;
    if waits && status.state == "rolled_back" { Err(Failure::Found(text)) } else { Ok(text) }
}

/// Follows a rollout, also through a restart of the controller.
async fn until_over(controller: &mut Controller, mut status: Rollout) -> Result<Rollout, Failure> {
    let mut shown = String::new();
    while !["", "done", "rolled_back"].contains(&status.state.as_str()) {
        let news = progress(&status);
        if std::mem::replace(&mut shown, news.clone()) != news {
            terminal::warn(&news);
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
        match controller.site.get_rollout(GetRolloutRequest {}).await {
            Ok(next) => status = next.into_inner(),
            Err(error) if matches!(error.code(), tonic::Code::Unavailable | tonic::Code::Unknown) => (),
            Err(error) => return Err(controller.failure()(error)),
        }
    }
    Ok(status)
}

fn progress(status: &Rollout) -> String {
    let Rollout { state, stage, reached_dpus, dpus, .. } = status;
    format!("{} in stage {stage}, on {reached_dpus} of {dpus} DPUs", state.replace('_', " "))
}

fn overview(status: &Rollout) -> String {
    let config = |config: &FleetConfig| {
        let or = |digest: &str, none: &str| if digest.is_empty() { none.to_owned() } else { format!("{digest:.12}") };
        let (agent, templates) = (or(&config.agent_sha256, "as installed"), or(&config.templates_sha256, "built in"));
        format!("configuration {}: agent {agent}, templates {templates}", config.number)
    };
    let mut lines = vec![("active", status.active.as_ref().map_or_else(|| "no network settings".to_owned(), config))];
    if let Some(target) = &status.target {
        lines.extend([("rollout", config(target)), ("state", progress(status))]);
        lines.extend((!status.reason.is_empty()).then(|| ("because", status.reason.clone())));
        lines.push(("begun", format!("{} by {}", ago(&status.began_at, SystemTime::now()), status.author)));
    }
    for (name, list) in [("change", &status.changes), ("waits for", &status.waiting), ("worse", &status.worse)] {
        lines.extend(list.iter().map(|line| (name, line.clone())));
    }
    fields(&Vec::from_iter(lines.into_iter().map(|(name, text)| (name, one_line(&text)))))
}
