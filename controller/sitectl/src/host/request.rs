//! Makes a request for one host; [`super::bulk`] does so for several. The hidden `sitectl host request` takes any kind.

use std::{path::PathBuf, time::Duration};

use proto::site::{HostRef, HostRequest, PlannedRequest};
use rules::Purpose;

use super::{
    bulk::Plan,
    completion::until_done,
    harm::{harm, rented},
    leftovers::warn_of_leftovers,
    withdrawal,
};
use crate::{
    arguments::pair,
    connect::Controller,
    events::{check_reason, seconds},
    failure::Failure,
    instance::{Consent, Target, ask},
    output::Format,
    purpose::is_in_state_for,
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
    /// All hosts that match, as in `host list`; `force_delete`, `decommission` and `reset` then need a saved selection
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    selector: Option<String>,
    /// Only shows which hosts would accept the request
    #[arg(long)]
    dry_run: bool,
    /// With --selector and --dry-run, writes those hosts to this file; alone, makes the request for them
    #[arg(long, value_name = "FILE")]
    plan: Option<PathBuf>,
    #[command(flatten)]
    consent: Consent,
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
        let Self { host: first, kind, withdraw, arguments, selector, dry_run, plan, consent, wait, timeout } = self;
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
                one(
                    request(host, kind),
                    Manner { verb: None, dry_run, consent, wait, refuses_rented: false },
                    controller,
                    format,
                )
                .await
            }
            (Some(_), _, _, Some(_)) if !dry_run => {
                usage("a saved selection is written with --dry-run, and then used without --selector")
            }
            (Some(selector), Some(kind), None, file) => {
                let request = request(String::new(), kind);
                if !dry_run && harm(&request).is_some_and(|harm| harm.needs_plan) {
                    return usage(&format!(
                        "`{}` of several hosts needs a saved selection: add `--dry-run --plan FILE`, read the answer, and then \
                         run `sitectl host request --plan FILE`",
                        request.kind
                    ));
                }
                let plan = Plan::select(&mut controller, selector, request).await?;
                match dry_run {
                    true => plan.try_out(&mut controller, file.as_deref(), format).await,
                    false => plan.carry_out(&mut controller, consent, format).await,
                }
            }
            (None, None, None, Some(file)) if !has_options => match dry_run {
                true => Plan::read(&file)?.try_out(&mut controller, None, format).await,
                false => Plan::read(&file)?.carry_out(&mut controller, consent, format).await,
            },
            (None, _, _, Some(_)) => {
                usage("a saved selection has its hosts, its request and the arguments: name none of them")
            }
            _ => usage("name a host or a --selector, and a request"),
        }
    }
}

/// How a request for one host is made.
pub(super) struct Manner {
    /// The verb that messages name. It is `None` for `host request`, which names the request and waits only for that.
    pub(super) verb: Option<&'static str>,
    pub(super) dry_run: bool,
    pub(super) consent: Consent,
    /// For how long the command waits.
    pub(super) wait: Option<Duration>,
    /// The request is refused if the host has an instance, or gets one meanwhile.
    pub(super) refuses_rented: bool,
}

pub(super) async fn one(
    request: HostRequest,
    manner: Manner,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let Manner { verb, dry_run, consent, wait, refuses_rented } = manner;
    let title = verb.map_or(request.kind.clone(), str::to_owned);
    if request.withdraw {
        return withdrawal::withdraw(request, &title, dry_run, controller, format).await;
    }
    let would = if dry_run { "would be " } else { "" };
    let answer = serde_json::json!({});
    let text = format!("{title} {would}requested for {}", request.host);
    let name = request.host.clone();
    let kind = request.kind.clone();
    warn_of_leftovers(&mut controller, &request).await;
    if dry_run {
        try_out(&mut controller, request, refuses_rented).await?;
        return format.answer(&answer, |_| text);
    }
    match harm(&request).map(|harm| format!("`{title}` {}", harm.text)) {
        Some(effect) if refuses_rented => {
            let (target, planned) = try_out(&mut controller, request, refuses_rented).await?;
            if consent.is_needed() {
                ask(&mut controller, target.warning(&effect), &target.host.name).await?;
            }
            controller.site.request_host_if(planned).await.map_err(controller.failure())?;
        }
        Some(effect) if consent.is_needed() => drop(confirm_and_request(&mut controller, request, &effect).await?),
        effect => {
            // A script goes on, even if it cannot be told.
            if let Some(effect) = effect
                && let Ok(target) = Target::read(&mut controller, &name).await
                && !target.host.instance_id.is_empty()
            {
                terminal::warn(&target.warning(&effect));
            }
            controller.site.request_host(request).await.map_err(controller.failure())?;
        }
    }
    if let Some(limit) = wait {
        let end = match verb {
            Some(_) => until_done(&mut controller, &name, &kind, limit).await?,
            None => until_ended(&mut controller, &name, &kind, limit).await?,
        };
        return format.answer(&answer, |_| format!("{text}\n{end}"));
    }
    // The host may be gone already, and the request is made in any case.
    let host = controller.host(&name).await.ok().flatten();
    let delayed = host.filter(|host| !host.instance_id.is_empty() || !is_in_state_for(host, Purpose::Free));
    let pending = delayed.and_then(|host| host.requests.into_iter().find(|request| request.kind == kind));
    let waits = pending.map(|pending| pending.waits_for).filter(|what| !what.is_empty());
    let waits = waits.map(|what| format!("\nit waits for {what}")).unwrap_or_default();
    format.answer(&answer, |_| format!("{text}{waits}"))
}

/// Fails if the host would refuse the request now. Returns the host, and the request that holds only while it is so.
async fn try_out(
    controller: &mut Controller,
    request: HostRequest,
    refuses_rented: bool,
) -> Result<(Target, PlannedRequest), Failure> {
    let target = Target::read(controller, &request.host).await?;
    if refuses_rented && !target.host.instance_id.is_empty() {
        return Err(rented(&target.host.name, &target.host.tenant));
    }
    let planned = PlannedRequest {
        request: Some(HostRequest { host: target.host.machine_id.clone(), ..request }),
        state: target.host.state.clone(),
        instance_id: target.host.instance_id.clone(),
        dry_run: true,
    };
    controller.site.request_host_if(planned.clone()).await.map_err(controller.failure())?;
    Ok((target, PlannedRequest { dry_run: false, ..planned }))
}

/// Shows the host and asks, unless it would refuse; then makes the request if it is still as shown. Returns its id.
pub(super) async fn confirm_and_request(
    controller: &mut Controller,
    request: HostRequest,
    effect: &str,
) -> Result<String, Failure> {
    let (target, planned) = try_out(controller, request, false).await?;
    ask(controller, target.warning(effect), &target.host.name).await?;
    controller.site.request_host_if(planned).await.map_err(controller.failure())?;
    Ok(target.host.machine_id)
}

/// Waits until the host no longer has the request, or is deleted, and says which.
async fn until_ended(controller: &mut Controller, name: &str, kind: &str, limit: Duration) -> Result<String, Failure> {
    let (failure, began) = (controller.failure(), tokio::time::Instant::now());
    loop {
        let host = match controller.site.get_host(HostRef { host: name.to_owned() }).await {
            Err(status) if status.code() == tonic::Code::NotFound => return Ok(format!("{name} is deleted")),
            answer => answer.map_err(&failure)?.into_inner().summary.unwrap_or_default(),
        };
        let is_being_deleted = is_in_state_for(&host, Purpose::Deletion);
        let waits_for = match host.requests.into_iter().find(|request| request.kind == kind) {
            Some(pending) => pending.waits_for,
            None if is_being_deleted => "the deletion of the host".to_owned(),
            None => return Ok(format!("the request has ended; {name} is in {}", host.state)),
        };
        if began.elapsed() >= limit {
            return Err(Failure::Refused(format!("{kind} is still requested for {name}; it waits for {waits_for}")));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
