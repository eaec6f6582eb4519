//! `sitectl instance adopt`.

use proto::site::{AdoptInstancesRequest, AdoptInstancesResponse, Adoption};
use types::one_line;

use crate::{
    connect::Controller,
    failure::Failure,
    output::Format,
    question::{Consent, ask},
};

#[derive(clap::Args)]
pub(crate) struct Adopt {
    /// Names or machine ids of the hosts
    #[arg(value_name = "HOST", required_unless_present = "all", conflicts_with = "all")]
    hosts: Vec<String>,
    /// Takes every host whose fenced DPUs serve an instance that the site lacks
    #[arg(long)]
    all: bool,
    /// Only shows the plan
    #[arg(long)]
    dry_run: bool,
    /// Adopts even if the site has lost a rollout, which may open what that had closed
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    consent: Consent,
}

impl Adopt {
    pub(super) async fn run(self, controller: &mut Controller, format: Format) -> Result<String, Failure> {
        let Self { hosts, all, dry_run, force, consent } = self;
        let mut request = AdoptInstancesRequest { hosts, all, dry_run, force };
        let mut left_out = Vec::new();
        if !dry_run && consent.is_needed() {
            let plan = send(controller, AdoptInstancesRequest { dry_run: true, ..request.clone() }).await?;
            let (planned, refused): (Vec<_>, Vec<_>) = plan.adoptions.iter().cloned().partition(is_possible);
            if !planned.is_empty() {
                describe(&plan, "would adopt").lines().for_each(crate::terminal::warn);
                ask(controller, "this adopts the instances as shown".to_owned(), "adopt").await?;
                // A host that has reported meanwhile was not in the plan.
                request.hosts = planned.into_iter().map(|adoption| adoption.host).collect();
                request.all = false;
                left_out = refused;
            }
        }
        let mut answer = send(controller, request).await?;
        answer.adoptions.extend(left_out);
        let text =
            format.answer(&answer, |answer| describe(answer, if dry_run { "would adopt" } else { "adopted" }))?;
        if answer.adoptions.iter().all(is_possible) { Ok(text) } else { Err(Failure::Found(text)) }
    }
}

async fn send(controller: &mut Controller, request: AdoptInstancesRequest) -> Result<AdoptInstancesResponse, Failure> {
    let failure = controller.failure();
    Ok(controller.site.adopt_instances(request).await.map_err(failure)?.into_inner())
}

fn is_possible(adoption: &Adoption) -> bool {
    adoption.refusal.is_empty()
}

fn describe(answer: &AdoptInstancesResponse, verb: &str) -> String {
    if answer.adoptions.is_empty() {
        return "no DPU has reported an instance that the site lacks".to_owned();
    }
    let mut lines = Vec::new();
    for Adoption { host, instance_id, name, tenant, steps, lost, refusal } in &answer.adoptions {
        let name = if name.is_empty() { String::new() } else { format!(" ({name})") };
        let owner = if tenant.is_empty() { String::new() } else { format!(" of {tenant}") };
        let instance = if instance_id.is_empty() { String::new() } else { format!(" {instance_id}{name}{owner}") };
        if !refusal.is_empty() {
            lines.push(one_line(&format!("{host}: cannot adopt{instance}: {refusal}")));
            continue;
        }
        lines.push(one_line(&format!("{host}: {verb}{instance}")));
        lines.extend(steps.iter().map(|step| format!("  {}", one_line(step))));
        lines.extend(lost.iter().map(|what| format!("  lost: {}", one_line(what))));
    }
    lines.join("\n")
}
