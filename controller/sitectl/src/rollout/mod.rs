//! `sitectl rollout`: network settings, templates and the agent, for all DPUs in stages.

mod configs;
mod rollback;
mod status;
mod wanted;

use app::rollout::{outside_warning, plan_lines};
use proto::site::{
    GetFleetConfigRequest, GetRolloutRequest, ListFleetConfigsRequest, PauseRolloutRequest, ResumeRolloutRequest,
    RolloutRequest, SteerRolloutRequest,
};

use self::{rollback::RollbackArgs, status::Goal, wanted::WantedArgs};
use crate::{connect::Controller, failure::Failure, output::Format, terminal};

#[derive(clap::Subcommand)]
pub(crate) enum RolloutCommand {
    /// Says what would change, for how many DPUs and tenants, and who gains or loses a network path to whom
    #[command(after_help = "Example:\n  sitectl rollout plan --site-file site.yaml")]
    Plan(WantedArgs),
    /// Shows the plan, and begins to roll it out
    #[command(after_help = "Example:\n  sitectl rollout apply --agent dpu-agent --wait")]
    Apply {
        #[command(flatten)]
        wanted: WantedArgs,
        #[command(flatten)]
        how: HowArgs,
        #[command(flatten)]
        pace: PaceArgs,
        /// Does not ask on a terminal
        #[arg(long)]
        yes: bool,
    },
    /// Shows the active configuration, and how far the current or last rollout has come
    #[command(after_help = "Example:\n  sitectl rollout status --wait")]
    Status {
        /// Waits until the rollout is over, and fails if it has gone back or a DPU does not confirm it
        #[arg(long)]
        wait: bool,
    },
    /// Begins no further stage; the rollout still goes back if DPUs get worse
    #[command(after_help = "Example:\n  sitectl rollout pause")]
    Pause,
    /// Lets a paused rollout go on, or changes the stages of an open one
    #[command(after_help = "Example:\n  sitectl rollout resume --rack r3,r4")]
    Resume(PaceArgs),
    /// Shows the plan, and takes an open rollout back at once or rolls an earlier configuration out
    #[command(after_help = "Example:\n  sitectl rollout rollback --to 3 --at-once --wait")]
    Rollback(RollbackArgs),
    /// Lists the stored configurations, the newest first
    #[command(after_help = "Example:\n  sitectl rollout list")]
    List,
    /// Prints a stored configuration without its password
    #[command(after_help = "Example:\n  sitectl rollout show 3")]
    Show {
        /// Its number in `rollout list`; without it, the active one is printed
        number: Option<u32>,
        /// Prints the text of this template instead, such as nvue/etv.nv.j2
        #[arg(long, value_name = "NAME")]
        template: Option<String>,
    },
}

#[derive(clap::Args)]
pub(crate) struct PaceArgs {
    /// Makes each of these racks a stage, in this order, and then pauses if other hosts are left
    #[arg(long = "rack", value_name = "RACK", value_delimiter = ',')]
    racks: Vec<String>,
    /// For a repair: gives it to all DPUs at once, and does not go back by itself
    #[arg(long, conflicts_with = "racks")]
    at_once: bool,
}

impl PaceArgs {
    fn is_set(&self) -> bool {
        self.at_once || !self.racks.is_empty()
    }
}

#[derive(clap::Args)]
pub(crate) struct HowArgs {
    /// Agrees that tenants gain a network path to each other or to the site
    #[arg(long)]
    allow_openings: bool,
    /// Agrees that tenants lose paths that the settings permit
    #[arg(long)]
    allow_losses: bool,
    /// Waits until the rollout is over, and fails if it has gone back or a DPU does not confirm it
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
        RolloutCommand::Apply { wanted, how, pace, yes } => {
            if pace.is_set() {
                // A controller of 0.4.0 would ignore the pace, but refuses this call.
                controller.site.list_fleet_configs(ListFleetConfigsRequest {}).await.map_err(&failure)?;
            }
            let wanted = wanted.read()?;
            let plan = controller.site.plan_rollout(wanted.request.clone()).await.map_err(&failure)?.into_inner();
            plan_lines(&plan).iter().for_each(|line| terminal::warn(line));
            if !plan.faults.is_empty() {
                return Err(Failure::Refused("this cannot be rolled out".to_owned()));
            }
            if !plan.openings.is_empty() && !how.allow_openings {
                return Err(Failure::Refused(
                    "this opens paths that are closed; agree with --allow-openings".to_owned(),
                ));
            }
            if !plan.unasked_losses.is_empty() && !how.allow_losses {
                return Err(Failure::Refused(
                    "this loses paths that the settings permit; agree with --allow-losses".to_owned(),
                ));
            }
            if !plan.changes.is_empty() && !yes && terminal::is_interactive() {
                let warning = if pace.at_once { "All DPUs get this at once" } else { "This is rolled out in stages" };
                let outside = outside_warning(&plan).map(|outside| format!(", and {outside}")).unwrap_or_default();
                terminal::confirm(&format!("{warning}{outside}"), "apply")?;
            }
            for part in wanted.build_parts() {
                controller.site.upload_agent_build(part).await.map_err(&failure)?;
            }
            let request = RolloutRequest {
                allow_openings: how.allow_openings,
                allow_losses: how.allow_losses,
                racks: pace.racks,
                at_once: pace.at_once,
                ..wanted.request
            };
            (controller.site.start_rollout(request).await, how.wait && !plan.changes.is_empty())
        }
        RolloutCommand::Status { wait } => (controller.site.get_rollout(GetRolloutRequest {}).await, wait),
        RolloutCommand::Pause => (controller.site.pause_rollout(PauseRolloutRequest {}).await, false),
        RolloutCommand::Resume(pace) if pace.is_set() => {
            let request = SteerRolloutRequest { racks: pace.racks, at_once: pace.at_once };
            (controller.site.steer_rollout(request).await, false)
        }
        RolloutCommand::Resume(_) => (controller.site.resume_rollout(ResumeRolloutRequest {}).await, false),
        RolloutCommand::Rollback(args) => return rollback::run(args, controller, format).await,
        RolloutCommand::List => {
            let list = controller.site.list_fleet_configs(ListFleetConfigsRequest {}).await.map_err(failure)?;
            return format.list(list.get_ref(), configs::list(list.get_ref()));
        }
        RolloutCommand::Show { number, template } => {
            let request = GetFleetConfigRequest {
                number: number.unwrap_or_default(),
                template: template.clone().unwrap_or_default(),
            };
            let detail = controller.site.get_fleet_config(request).await.map_err(failure)?.into_inner();
            return format.answer(&detail, |detail| match template {
                Some(_) => detail.template_text.strip_suffix('\n').unwrap_or(&detail.template_text).to_owned(),
                None => configs::show(detail),
            });
        }
    };
    let status = status.map_err(&failure)?.into_inner();
    let goal = if waits { Some(Goal::Done) } else { None };
    status::answer(&mut controller, status, goal, format).await
}
