//! `sitectl host power` and `reboot` request a power operation, and wait until it has been carried out.

use std::time::{Duration, SystemTime};

use clap::ValueEnum as _;
use proto::site::{HostRef, HostRequest, HostSummary};

use super::{bulk::Plan, harm::harm, request::confirm_and_request, several::Several};
use crate::{
    connect::Controller,
    failure::Failure,
    graceful::Graceful,
    instance::Consent,
    output::{Format, ago, instant},
    terminal,
};

/// The request that has the operation.
const KIND: &str = "maintenance";

/// A power cycle may take two minutes.
const TIME_LIMIT: Duration = Duration::from_secs(150);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

const EXAMPLES: &str = "\
Examples:
  sitectl host power host-3 cycle
  sitectl host power --rack r2 off --graceful --force
  sitectl host power host-1 cycle --force --reason 'the tenant asked for it'";

const USAGE: &str = "\
sitectl host power [OPTIONS] <HOST> <OPERATION>
       sitectl host power [OPTIONS] <--rack <RACK>|--selector <SELECTOR>> <OPERATION>";

#[derive(clap::Args)]
#[command(override_usage = USAGE, after_help = EXAMPLES)]
pub(crate) struct PowerArgs {
    /// Machine id or name; left out with --rack or --selector
    host: Option<String>,
    /// What to do; the operating system is not shut down first, except by `off --graceful`
    #[arg(conflicts_with = "several")]
    operation: Option<Operation>,
    /// Withdraws the operation that is not done yet
    #[arg(long, conflicts_with_all = ["operation", "force", "risk_damage", "graceful"])]
    withdraw: bool,
    #[command(flatten)]
    graceful: Graceful,
    #[command(flatten)]
    options: Options,
}

#[derive(clap::Args)]
pub(crate) struct RebootArgs {
    /// Machine id or name
    #[arg(required_unless_present_any = ["rack", "selector"], conflicts_with = "several")]
    host: Option<String>,
    #[command(flatten)]
    options: Options,
}

#[derive(clap::Args)]
struct Options {
    #[command(flatten)]
    several: Several,
    /// Also if the host has an instance, which this can interrupt
    #[arg(long)]
    force: bool,
    /// Also while firmware is written, which can leave the machine unable to start, or despite a leak on a paused site
    #[arg(long)]
    risk_damage: bool,
    /// Returns once the request is accepted, as it always does for several hosts
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    consent: Consent,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Operation {
    /// Turns the host on; after `off`, an instance that its tenant has stopped stays off
    On,
    /// Turns the host off, until an operator turns it on
    Off,
    /// Turns the host off and on again
    Cycle,
    /// Restarts the host's BMC
    BmcReset,
}

impl Operation {
    fn name(self) -> &'static str {
        match self {
            Self::On => "power_on",
            Self::Off => "power_off",
            Self::Cycle => "power_cycle",
            Self::BmcReset => "bmc_reset",
        }
    }
}

impl PowerArgs {
    /// Returns true if a paused site carries the operation out.
    pub(super) fn passes_pause(&self) -> bool {
        // Without a host, the operation is the first argument.
        let operation = self.operation.or_else(|| Operation::from_str(self.host.as_deref()?, false).ok());
        operation.is_some_and(|operation| app::power::passes_restore(operation.name(), self.options.force))
    }

    pub(super) async fn run(self, controller: Controller, format: Format) -> Result<String, Failure> {
        let usage = || {
            Failure::Usage("name a host, a --rack or a --selector, and one of on, off, cycle and bmc-reset".to_owned())
        };
        let is_for_several = self.options.several.selector().is_some();
        if self.withdraw {
            if self.host.is_some() == is_for_several {
                return Err(Failure::Usage(
                    "--withdraw takes a host, a --rack or a --selector, and no operation".to_owned(),
                ));
            }
            return self.options.withdraw(self.host.unwrap_or_default(), controller, format).await;
        }
        let first = self.host.ok_or_else(usage)?;
        // Without a host, the operation is the first argument.
        let (host, operation) = if is_for_several {
            (String::new(), Operation::from_str(&first, false).map_err(|_| usage())?)
        } else {
            (first, self.operation.ok_or_else(usage)?)
        };
        let grace_seconds = self.graceful.seconds();
        if grace_seconds.is_some() && !matches!(operation, Operation::Off) {
            return Err(Failure::Usage("--graceful is only for `off`".to_owned()));
        }
        self.options.request(host, operation, grace_seconds, controller, format).await
    }
}

impl RebootArgs {
    pub(super) async fn run(self, controller: Controller, format: Format) -> Result<String, Failure> {
        self.options.request(self.host.unwrap_or_default(), Operation::Cycle, None, controller, format).await
    }
}

impl Options {
    async fn withdraw(&self, host: String, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let request = HostRequest { host, kind: KIND.to_owned(), withdraw: true, ..Default::default() };
        if let Some(selector) = self.several.selector() {
            let plan = Plan::select(&mut controller, selector, request).await?.for_verb("power");
            return plan.carry_out(&mut controller, self.consent, format).await;
        }
        super::withdrawal::withdraw(request, "power", false, controller, format).await
    }

    /// `name` is empty if the options select the hosts.
    async fn request(
        &self,
        name: String,
        operation: Operation,
        grace_seconds: Option<u32>,
        mut controller: Controller,
        format: Format,
    ) -> Result<String, Failure> {
        let failure = controller.failure();
        let turns_on = matches!(operation, Operation::On | Operation::Cycle);
        let operation = operation.name();
        let grace_text = grace_seconds.map(|seconds| seconds.to_string());
        let approved = if self.force { "true" } else { "false" };
        let mut arguments = vec![("operation", operation), ("immediate", "true"), ("approved", approved)];
        // A controller of an earlier release refuses the argument, whatever its value is.
        if self.risk_damage {
            arguments.push(("risk_damage", "true"));
        }
        arguments.extend(grace_text.as_deref().map(|seconds| (app::power::GRACE_PERIOD, seconds)));
        let arguments = arguments.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let request = HostRequest { host: name.clone(), kind: KIND.to_owned(), withdraw: false, arguments };
        if let Some(selector) = self.several.selector() {
            let plan = Plan::select(&mut controller, selector, request).await?.for_verb(operation);
            return plan.carry_out(&mut controller, self.consent, format).await;
        }
        if turns_on
            && let Ok(Some(host)) = controller.host(&name).await
            && app::trouble::is_in_danger(&host)
        {
            terminal::warn(&format!("{name} is asked to come on although it is in danger: {}", host.headline));
        }
        let host = match harm(&request).filter(|_| self.consent.is_needed()) {
            Some(harm) => confirm_and_request(&mut controller, request, &format!("this {}", harm.text)).await?,
            None => controller.site.request_host(request).await.map(|_| name.clone()).map_err(failure)?,
        };
        if !self.no_wait {
            if !app::power::passes_restore(operation, self.force) && !controller.terms().await.pause.is_empty() {
                return Err(Failure::Refused(format!(
                    "{operation} is stored, but not done until the paused site resumes; only `on` and `off --force` work now\n\
                     to take it back: sitectl host power {name} --withdraw"
                )));
            }
            let limit = TIME_LIMIT + Duration::from_secs(grace_seconds.unwrap_or_default().into());
            let after = Self::wait(&mut controller, &host, operation, limit).await?;
            if turns_on && after.wanted_off_by == "tenant" {
                terminal::warn(&format!(
                    "{name} stays off, because its tenant has stopped it: `sitectl instance start` starts it"
                ));
            } else if operation == Operation::Off.name() && after.power == "on" {
                return Err(Failure::Refused(format!(
                    "the BMC has accepted the command, but still shows {name} as on"
                )));
            }
        }
        let status = if self.no_wait { "requested" } else { "done" };
        let answer = serde_json::json!({"host": name, "operation": operation, "status": status});
        format.answer(&answer, |_| format!("{operation} {status} for {name}"))
    }

    /// Returns the host once the request has ended. Fails as soon as the host has an error that it did not have before.
    async fn wait(
        controller: &mut Controller,
        id_or_name: &str,
        operation: &str,
        limit: Duration,
    ) -> Result<HostSummary, Failure> {
        let failure = controller.failure();
        let deadline = tokio::time::Instant::now() + limit;
        let mut first: Option<HostSummary> = None;
        loop {
            let detail = controller.site.get_host(HostRef { host: id_or_name.to_owned() }).await.map_err(&failure)?;
            let host = detail.into_inner().summary.unwrap_or_default();
            let Some(pending) = host.requests.iter().find(|request| request.kind == KIND) else { return Ok(host) };
            let is_new = |first: &HostSummary| (&first.state_since, &first.reason) != (&host.state_since, &host.reason);
            let has_moved = instant(&host.state_since) > instant(&pending.since);
            let is_stuck =
                (host.outcome == "error" || (host.trouble == "needs_operator" && has_moved)) && !host.reason.is_empty();
            if (is_stuck && (has_moved || first.as_ref().is_some_and(is_new)))
                || tokio::time::Instant::now() >= deadline
            {
                return Err(Failure::Refused(format!(
                    "{operation} is not done; it waits for {}\nto take it back: sitectl host power {} --withdraw",
                    pending.waits_for, host.name
                )));
            }
            first.get_or_insert(host);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

/// Describes a host's power, with its last reading if that is old, and with who wants it off.
pub(super) fn in_words(host: &HostSummary, now: SystemTime) -> String {
    let mut words = host.power.clone();
    if host.power == "unknown" && !host.last_power.is_empty() {
        words += &format!(" (last read as {}, {})", host.last_power, ago(&host.last_power_at, now));
    }
    match host.wanted_off_by.as_str() {
        "operator" => words + "; an operator or a rule has turned it off",
        "tenant" => words + "; its tenant has stopped it",
        _ => words,
    }
}
