//! Starts, shows and ends canaries of rule packs.

use std::time::Duration;

use proto::site;
use tonic::Status;

use super::{
    SiteService,
    answer::{from_store, invalid},
    rule_packs::{answer, proposal},
    summary::time,
};
use crate::{
    inventory::Selector,
    rule_packs::{CanaryError, CanaryHost, CanaryProgress},
    store::{CanaryOutcome, CanaryPlan},
};

/// No other pack is accepted during a canary, so a mistyped time must not last for months.
const LONGEST: Duration = Duration::from_secs(7 * 86_400);

impl SiteService {
    pub(super) async fn begin_canary(
        &self,
        request: site::StartCanaryRequest,
    ) -> Result<site::ApplyRulesResponse, Status> {
        let site::StartCanaryRequest { rules, selector, seconds, patience_seconds, tolerated_percent } = request;
        let duration = Duration::from_secs(seconds);
        let patience = if patience_seconds == 0 { duration / 5 } else { Duration::from_secs(patience_seconds) };
        for (is_wrong, field, fault) in [
            (selector.is_empty(), "selector", "is missing"),
            (duration.is_zero() || duration > LONGEST, "seconds", "a canary runs for at least 1 s and at most 7 days"),
            (patience > duration, "patience_seconds", "must not be longer than the canary runs"),
            (tolerated_percent > 100, "tolerated_percent", "must be from 0 to 100"),
        ] {
            if is_wrong {
                return Err(invalid(field, fault));
            }
        }
        let parsed = selector.parse::<Selector>().map_err(|error| invalid("selector", error))?;
        let proposal = proposal(rules.ok_or_else(|| invalid("rules", "is missing"))?)?;
        let plan = CanaryPlan { selector, duration, patience, tolerated_percent };
        self.packs.start_canary(proposal, &parsed, plan).await.map(answer).map_err(refusal)
    }

    pub(super) async fn canary(&self) -> Result<site::Canary, Status> {
        let progress = self.packs.canary_progress().await.map_err(from_store)?;
        let none = || Status::not_found("there has been no canary: `sitectl rules apply --canary` starts one");
        progress.map(view).ok_or_else(none)
    }

    pub(super) async fn end_canary(&self, outcome: CanaryOutcome) -> Result<site::Canary, Status> {
        self.packs.end_canary(outcome).await.map_err(refusal)?;
        self.canary().await
    }
}

fn refusal(error: CanaryError) -> Status {
    match error {
        CanaryError::Store(error) => from_store(error),
        error => Status::failed_precondition(error.to_string()),
    }
}

pub(super) fn view(progress: CanaryProgress) -> site::Canary {
    let CanaryProgress { stored, hosts, time_left, obstacle } = progress;
    let host = |host: CanaryHost| site::CanaryHost {
        name: host.name,
        state: host.state,
        moved: host.has_moved,
        trouble: host.trouble.unwrap_or_default(),
        trouble_seconds: host.troubled_for.as_secs(),
    };
    let end = stored.end.as_ref();
    site::Canary {
        hash: stored.hash,
        base: stored.base,
        status: end.map_or("running", |end| end.outcome.as_str()).to_owned(),
        selector: stored.plan.selector,
        selected_hosts: u32::try_from(stored.hosts.len()).unwrap_or(u32::MAX),
        seconds: stored.plan.duration.as_secs(),
        patience_seconds: stored.plan.patience.as_secs(),
        tolerated_percent: stored.plan.tolerated_percent,
        started_at: stored.started_at.to_string(),
        author: stored.author,
        message: stored.message,
        ended_at: time(end.map(|end| end.at)),
        ended_by: end.map(|end| end.author.clone()).unwrap_or_default(),
        end_reason: end.map(|end| end.reason.clone()).unwrap_or_default(),
        seconds_left: time_left.as_secs(),
        obstacle,
        hosts: hosts.into_iter().map(host).collect(),
    }
}
