//! `sitectl host request`: for one host here, for several in [`super::bulk`].

use std::{path::PathBuf, time::Duration};

use proto::site::{HostRef, HostRequest, PlannedRequest};

use super::bulk::{Plan, harm};
use crate::{
    arguments::pair,
    connect::Controller,
    events::{check_reason, seconds},
    failure::Failure,
    output::Format,
    terminal,
};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

const USAGE: &str = "\
sitectl host request [OPTIONS] <HOST> <KIND>
       sitectl host request [OPTIONS] --selector <SELECTOR> <KIND>
       sitectl host request [OPTIONS] --plan <FILE>";

const EXAMPLES: &str = "\
Examples:
  sitectl host request host-1 reset --reason 'new mainboard'
  sitectl host request --selector rack=r7 host_reprovision
  sitectl host request --selector rack=r7 decommission --dry-run --plan r7.json
  sitectl host request --plan r7.json";

#[derive(clap::Args)]
#[command(override_usage = USAGE, after_help = EXAMPLES)]
pub(crate) struct RequestArgs {
    /// Machine id or name; left out with --selector
    #[arg(required_unless_present = "plan")]
    host: Option<String>,
    /// Name of a request that the rules declare (`sitectl rules facts` lists them)
    #[arg(conflicts_with_all = ["selector", "plan"])]
    kind: Option<String>,
    /// Withdraws the request instead
    #[arg(long)]
    withdraw: bool,
    /// Argument of the request
    #[arg(long = "argument", value_name = "NAME=VALUE", value_parser = pair)]
    arguments: Vec<(String, String)>,
    /// All hosts that match, as in `host list`; `force_delete`, `decommission` and `reset` then need a plan
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    selector: Option<String>,
    /// Only shows which hosts would accept the request
    #[arg(long)]
    dry_run: bool,
    /// With --selector and --dry-run, writes those hosts to this file; alone, makes the request for them
    #[arg(long, value_name = "FILE")]
    plan: Option<PathBuf>,
    /// Skips the confirmation prompt of `force_delete`, `decommission` and `reset`
    #[arg(long, short)]
    yes: bool,
    /// Returns when the request has ended or the host is deleted
    #[arg(long, conflicts_with_all = ["selector", "plan", "dry_run", "withdraw"])]
    wait: bool,
    /// With --wait, fails after this time; the request stays
    #[arg(long, value_name = "TIME", default_value = "30m", value_parser = seconds, requires = "wait")]
    timeout: u64,
}

impl RequestArgs {
    pub(super) async fn run(
        self,
        mut controller: Controller,
        needs_reason: bool,
        format: Format,
    ) -> Result<String, Failure> {
        let Self { host: first, kind, withdraw, arguments, selector, dry_run, plan, yes, wait, timeout } = self;
        let wait = wait.then_some(Duration::from_secs(timeout));
        // Before anybody is asked to agree, and once for all hosts.
        if needs_reason && !dry_run {
            check_reason(controller.why.as_deref())?;
        }
        let usage = |text: &str| Err(Failure::Usage(text.to_owned()));
        let has_options = withdraw || !arguments.is_empty();
        let request = |host, kind| HostRequest { host, kind, withdraw, arguments: arguments.into_iter().collect() };
        match (selector, first, kind, plan) {
            (None, Some(host), Some(kind), None) => {
                one(request(host, kind), dry_run, yes, wait, controller, format).await
            }
            (Some(_), _, _, Some(_)) if !dry_run => {
                usage("a plan is written with --dry-run, and then used without --selector")
            }
            (Some(_), Some(kind), None, None) if !dry_run && harm(&kind, withdraw).is_some() => usage(&format!(
                "`{kind}` of several hosts needs a plan: add `--dry-run --plan FILE`, read the answer, and then run \
                 `sitectl host request --plan FILE`"
            )),
            (Some(selector), Some(kind), None, file) => {
                let plan = Plan::select(&mut controller, selector, request(String::new(), kind)).await?;
                plan.run(&mut controller, dry_run, file.as_deref(), format).await
            }
            (None, None, None, Some(file)) if !has_options => {
                let plan = Plan::read(&file)?;
                if !dry_run && !yes {
                    plan.confirm()?;
                }
                plan.run(&mut controller, dry_run, None, format).await
            }
            (None, _, _, Some(_)) => usage("a plan has its hosts, its request and the arguments: name none of them"),
            _ => usage("name a host or a --selector, and a request"),
        }
    }
}

async fn one(
    request: HostRequest,
    dry_run: bool,
    yes: bool,
    wait: Option<Duration>,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let (failure, site) = (controller.failure(), &mut controller.site);
    let said = if request.withdraw { "withdrawn" } else { "requested" };
    let would = if dry_run { "would be " } else { "" };
    let text = format!("{} {would}{said} for {}", request.kind, request.host);
    let (name, kind, withdraw) = (request.host.clone(), request.kind.clone(), request.withdraw);
    let harm = harm(&request.kind, request.withdraw).filter(|_| !yes && !dry_run && terminal::is_interactive());
    if !dry_run && harm.is_none() {
        site.request_host(request).await.map_err(failure)?;
        if let Some(limit) = wait {
            let end = until_ended(&mut controller, &name, &kind, limit).await?;
            return format.answer(&serde_json::json!({}), |_| format!("{text}\n{end}"));
        }
        // The host may be gone already, and the request is made in any case.
        let host = site.get_host(HostRef { host: name }).await.ok().and_then(|host| host.into_inner().summary);
        let delayed = host.filter(|host| !withdraw && (!host.instance_id.is_empty() || host.state != "Ready"));
        let pending = delayed.and_then(|host| host.requests.into_iter().find(|request| request.kind == kind));
        let waits = pending.map(|pending| pending.waits_for).filter(|what| !what.is_empty());
        let waits = waits.map(|what| format!("\nit waits for {what}")).unwrap_or_default();
        return format.answer(&serde_json::json!({}), |_| format!("{text}{waits}"));
    }
    let host = site.get_host(HostRef { host: request.host.clone() }).await.map_err(&failure)?;
    let host = host.into_inner().summary.unwrap_or_default();
    let request = Some(HostRequest { host: host.machine_id, ..request });
    let planned = PlannedRequest { request, state: host.state, instance_id: host.instance_id, dry_run: true };
    // Nobody is asked about a request that would be refused.
    site.request_host_if(planned.clone()).await.map_err(&failure)?;
    if let Some(harm) = harm {
        let tenant =
            if host.tenant.is_empty() { String::new() } else { format!(", with an instance of {}", host.tenant) };
        terminal::confirm(&format!("{} is in {}{tenant}: `{kind}` {harm}", host.name, planned.state), &host.name)?;
        site.request_host_if(PlannedRequest { dry_run: false, ..planned }).await.map_err(failure)?;
    }
    let Some(limit) = wait else { return format.answer(&serde_json::json!({}), |_| text) };
    let end = until_ended(&mut controller, &name, &kind, limit).await?;
    format.answer(&serde_json::json!({}), |_| format!("{text}\n{end}"))
}

/// Waits until the host no longer has the request, or is deleted, and says which.
async fn until_ended(controller: &mut Controller, name: &str, kind: &str, limit: Duration) -> Result<String, Failure> {
    let (failure, began) = (controller.failure(), tokio::time::Instant::now());
    loop {
        let host = match controller.site.get_host(HostRef { host: name.to_owned() }).await {
            Err(status) if status.code() == tonic::Code::NotFound => return Ok(format!("{name} is deleted")),
            answer => answer.map_err(&failure)?.into_inner().summary.unwrap_or_default(),
        };
        let waits_for = match host.requests.into_iter().find(|request| request.kind == kind) {
            Some(pending) => pending.waits_for,
            None if host.state == "ForceDeletion" => "the deletion of the host".to_owned(),
            None => return Ok(format!("the request has ended; {name} is in {}", host.state)),
        };
        if began.elapsed() >= limit {
            return Err(Failure::Refused(format!("{kind} is still requested for {name}; it waits for {waits_for}")));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
