//! Withdraws a request, and has the controller say whether it was still open.

use app::ops::{MUST_BE_OPEN, NOTHING_OPEN};
use proto::site::{HostRequest, PlannedRequest};
use tonic::{Code, Status};

use crate::{connect::Controller, failure::Failure, instance::Target, output::Format};

/// Returns a withdrawal that the controller refuses if nothing is open. Any other request stays as it is.
pub(super) fn only_if_open(mut request: HostRequest) -> HostRequest {
    if request.withdraw {
        request.arguments.insert(MUST_BE_OPEN.to_owned(), "true".to_owned());
    }
    request
}

pub(super) fn says_nothing_is_open(answer: &Status) -> bool {
    answer.code() == Code::FailedPrecondition && answer.message().ends_with(NOTHING_OPEN)
}

/// Withdraws the request of one host. The answer calls it by `title`.
pub(super) async fn withdraw(
    request: HostRequest,
    title: &str,
    dry_run: bool,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let name = request.host.clone();
    let request = only_if_open(request);
    let answer = if dry_run {
        let host = Target::read(&mut controller, &name).await?.host;
        let trial =
            PlannedRequest { request: Some(request), state: host.state, instance_id: host.instance_id, dry_run };
        controller.site.request_host_if(trial).await
    } else {
        controller.site.request_host(request).await
    };
    let would = if dry_run { "would be " } else { "" };
    match answer {
        Ok(_) => format.answer(&serde_json::json!({}), |_| format!("{title} {would}withdrawn for {name}")),
        Err(status) if says_nothing_is_open(&status) => {
            format.answer(&serde_json::json!({"nothing_open": true}), |_| {
                format!(
                    "nothing {would}withdrawn: {name} has no open request for {title}, and work that has begun goes on"
                )
            })
        }
        Err(status) => Err(controller.failure()(status)),
    }
}
