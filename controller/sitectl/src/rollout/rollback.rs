//! `sitectl rollout rollback` shows where it goes, and then goes exactly there.

use app::rollout::{outside_warning, plan_lines};
use proto::site::{RevertRolloutRequest, RollbackPlan};

use super::status::{self, Goal};
use crate::{connect::Controller, failure::Failure, output::Format, terminal};

#[derive(clap::Args)]
pub(crate) struct RollbackArgs {
    /// A configuration of `rollout list`; without it, the last change that was no rollback is undone
    #[arg(long, value_name = "NUMBER")]
    to: Option<u32>,
    /// Gives it to all DPUs at once, instead of in stages
    #[arg(long)]
    at_once: bool,
    /// Only shows the plan
    #[arg(long, conflicts_with = "wait")]
    dry_run: bool,
    /// Agrees that tenants gain a network path to each other or to the site
    #[arg(long)]
    allow_openings: bool,
    /// Waits until the DPUs have confirmed it, and fails if they do not
    #[arg(long)]
    wait: bool,
    /// Does not ask on a terminal, as --to and --at-once otherwise do
    #[arg(long)]
    yes: bool,
}

pub(super) async fn run(args: RollbackArgs, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    let mut request = RevertRolloutRequest { allow_openings: args.allow_openings, to: args.to, at_once: args.at_once };
    let is_bare = args.to.is_none() && !args.at_once && !args.dry_run;
    let preview = match controller.site.plan_rollback(request).await {
        Ok(preview) => Some(preview.into_inner()),
        // A controller of 0.4.0 knows only the bare command.
        Err(error) if is_bare && matches!(error.code(), tonic::Code::Unimplemented | tonic::Code::PermissionDenied) => {
            None
        }
        Err(error) => return Err(failure(error)),
    };
    if let Some(preview) = preview {
        let has_fault = preview.plan.as_ref().is_some_and(|plan| !plan.faults.is_empty());
        if args.dry_run {
            let text = format.answer(&preview, |preview| lines(preview).join("\n"))?;
            return if has_fault { Err(Failure::Found(text)) } else { Ok(text) };
        }
        lines(&preview).iter().for_each(|line| terminal::warn(line));
        if has_fault {
            return Err(Failure::Refused("this cannot be rolled out".to_owned()));
        }
        let outside = preview.plan.as_ref().and_then(outside_warning);
        let is_asked = !is_bare || outside.is_some();
        if is_asked && !preview.steps.is_empty() && !args.yes && terminal::is_interactive() {
            let outside = outside.map(|outside| format!(", and {outside}")).unwrap_or_default();
            terminal::confirm(&format!("This goes back to configuration {}{outside}", preview.to), "rollback")?;
        }
        request.to = Some(preview.to);
    }
    let status = controller.site.revert_rollout(request).await.map_err(failure)?.into_inner();
    // A copy that goes back, because it conflicts with a new VPC, is a failure.
    let is_copy = status.restores.is_some() && status.restores == request.to;
    let goal = match status.state.as_str() {
        _ if !args.wait => None,
        "rolling_back" | "rolled_back" if !is_copy => Some(Goal::TakenBack),
        _ => Some(Goal::Done),
    };
    status::answer(&mut controller, status, goal, format).await
}

fn lines(preview: &RollbackPlan) -> Vec<String> {
    let to = preview.to;
    if preview.steps.is_empty() {
        return vec![format!(
            "nothing changes: the site has gone or is going to configuration {to}; --to names another"
        )];
    }
    let mut lines = vec![format!("back to configuration {to}: {}", preview.steps.join(", and "))];
    lines.extend(preview.plan.iter().flat_map(plan_lines));
    lines
}
