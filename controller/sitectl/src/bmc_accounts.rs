//! `sitectl bmc accept-accounts` for many hosts.
//!
//! It names the accounts, so that an account which a tenant has left on one of the hosts is not accepted with them.

use proto::site::{AcceptBmcAccountsRequest, ListHostsRequest};
use serde::Serialize;
use tonic::Code;
use types::one_line;

use crate::{connect::Controller, failure::Failure, output::Format};

const PROBE: &str = "BmcAccountsChanged";

#[derive(Default, Serialize)]
struct Outcome {
    accepted: Vec<String>,
    /// These hosts have further changes.
    left_out: Vec<String>,
}

pub(crate) async fn accept_on_many(
    mut controller: Controller,
    selector: String,
    accounts: &[String],
    format: Format,
) -> Result<String, Failure> {
    let request = ListHostsRequest { selector, ..Default::default() };
    let mut outcome = Outcome::default();
    for summary in controller.matching_hosts(&request).await? {
        if !summary.alerts.iter().any(|probe| probe == PROBE) {
            continue;
        }
        let request = AcceptBmcAccountsRequest { host: summary.name.clone(), only: accounts.to_vec() };
        match controller.site.accept_named_bmc_accounts(request).await {
            Ok(_) => outcome.accepted.push(summary.name),
            Err(status) if status.code() == Code::FailedPrecondition => {
                outcome.left_out.push(format!("{}: {}", summary.name, status.message()));
            }
            Err(status) => return Err(controller.failure()(status)),
        }
    }
    if outcome.accepted.is_empty() && outcome.left_out.is_empty() {
        return Err(Failure::NotFound(format!("no host of `{}` has the alert {PROBE}", request.selector)));
    }
    format.answer(&outcome, |outcome| {
        let accepted = outcome.accepted.iter().map(|host| format!("{}: accepted, and read again", one_line(host)));
        let left_out = outcome.left_out.iter().map(|line| format!("left out {}", one_line(line)));
        accepted.chain(left_out).collect::<Vec<_>>().join("\n")
    })
}
