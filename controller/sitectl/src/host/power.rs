//! `sitectl host power`: requests a power operation, and waits until the rules have carried it out.

use std::time::Duration;

use proto::site::{HostRef, HostRequest, HostSummary};

use super::{harm::harm, request::confirm_and_request};
use crate::{
    connect::Controller,
    failure::Failure,
    instance::Consent,
    output::{Format, instant},
};

/// The request that has the operation.
const KIND: &str = "maintenance";

/// A power cycle may take two minutes.
const TIME_LIMIT: Duration = Duration::from_secs(150);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

const EXAMPLES: &str = "\
Examples:
  sitectl host power host-3 cycle
  sitectl host power host-1 cycle --force --reason 'the tenant asked for it'";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct PowerArgs {
    /// Machine id or name
    host: String,
    /// What to do; the operating system is not shut down first
    operation: Operation,
    /// Also if the host has an instance, which this can interrupt
    #[arg(long)]
    force: bool,
    /// Returns once the request is accepted
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    consent: Consent,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Operation {
    /// Turns the host on
    On,
    /// Turns the host off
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
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let (failure, operation) = (controller.failure(), self.operation.name());
        let arguments =
            [("operation", operation), ("immediate", "true"), ("approved", if self.force { "true" } else { "false" })];
        let arguments = arguments.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let request = HostRequest { host: self.host.clone(), kind: KIND.to_owned(), withdraw: false, arguments };
        let host = match harm(&request).filter(|_| self.consent.is_needed()) {
            Some(harm) => confirm_and_request(&mut controller, request, &format!("this {}", harm.text)).await?,
            None => controller.site.request_host(request).await.map(|_| self.host.clone()).map_err(failure)?,
        };
        if !self.no_wait {
            self.wait(&mut controller, &host).await?;
        }
        let status = if self.no_wait { "requested" } else { "done" };
        let answer = serde_json::json!({"host": self.host, "operation": operation, "status": status});
        format.answer(&answer, |_| format!("{operation} {status} for {}", self.host))
    }

    /// Until the request has ended. Fails as soon as the host has an error that it did not have before.
    async fn wait(&self, controller: &mut Controller, id_or_name: &str) -> Result<(), Failure> {
        let (failure, deadline) = (controller.failure(), tokio::time::Instant::now() + TIME_LIMIT);
        let mut first: Option<HostSummary> = None;
        loop {
            let detail = controller.site.get_host(HostRef { host: id_or_name.to_owned() }).await.map_err(&failure)?;
            let host = detail.into_inner().summary.unwrap_or_default();
            let Some(pending) = host.requests.iter().find(|request| request.kind == KIND) else { return Ok(()) };
            let is_new = |first: &HostSummary| (&first.state_since, &first.reason) != (&host.state_since, &host.reason);
            let is_stuck = ["error", "needs_operator"].contains(&host.trouble.as_str()) && !host.reason.is_empty();
            let has_moved = instant(&host.state_since) > instant(&pending.since);
            if (is_stuck && (has_moved || first.as_ref().is_some_and(is_new)))
                || tokio::time::Instant::now() >= deadline
            {
                return Err(Failure::Refused(format!(
                    "{} is not done; it waits for {}\nto take it back: sitectl host request {} {KIND} --withdraw",
                    self.operation.name(),
                    pending.waits_for,
                    host.name
                )));
            }
            first.get_or_insert(host);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
