//! `ExplainHost`: the decision for a host, arm by arm, with the facts that it read.

use app::explanation;
use proto::site;
use tonic::Status;

use super::{SiteService, answer::from_store, results, summary, work};
use crate::{
    Timestamp, facts,
    store::{ActionStatus, Dpu, HELD_SOURCE, HostRecord},
};

impl SiteService {
    pub(super) async fn explain(&self, request: site::HostRef) -> Result<site::Explanation, Status> {
        let record = self.store.cached().await.and_then(|site| site.find(&request.host)).map_err(from_store)?;
        let rules = self.packs.rules().of(&record);
        let snapshot = facts::snapshot(&record, &self.switches, Timestamp::now());
        let mut answer = site::Explanation {
            host: record.host.name.clone(),
            machine_id: record.host.id.to_string(),
            action_error: action_error(&record),
            withheld: self.judge().withheld(&record, &snapshot).unwrap_or_default(),
            undeclared: self.judge().undeclared(&record),
            canary: rules.hash() != self.packs.rules().current().hash(),
            work: work::of_host(&record),
            config_errors: config_errors(&record),
            ..explanation(rules.explain(&snapshot), &snapshot, rules.hash())
        };
        // The stored reason can have the BMCs' messages, too.
        let stored = &record.life.outcome.reason;
        if !answer.reason.is_empty() && stored.starts_with(&answer.reason) {
            answer.reason.clone_from(stored);
        }
        // No rule reads the alert of a held DPU, but it means that the DPU does not run the desired configuration.
        let held = summary::alerts(&record).into_iter().filter(|alert| alert.source == HELD_SOURCE);
        let untold: Vec<_> = held.filter(|alert| !answer.alerts.contains(alert)).collect();
        answer.alerts.extend(untold);
        let mut results = results::shown(&record);
        results.retain(|result| answer.arms.iter().flat_map(|arm| &arm.facts).any(|read| read.name == result.name));
        Ok(site::Explanation { results, ..answer })
    }
}

/// DPUs that could not apply their configuration, each with its error.
fn config_errors(record: &HostRecord) -> Vec<String> {
    let error = |dpu: &Dpu| {
        let seen = record.observations.get(&dpu.id)?;
        seen.network_error.as_ref().map(|error| format!("{}: {error}", dpu.name))
    };
    record.dpus.iter().filter_map(error).collect()
}

/// The error of the last action since the host entered its state, if it failed.
fn action_error(record: &HostRecord) -> String {
    let since = record.life.version.micros();
    let mut ended = record.actions.iter().filter(|action| action.status != ActionStatus::Intended);
    let last = ended.next().filter(|last| last.status != ActionStatus::Done && last.intended_at.micros() >= since);
    last.map(|action| format!("{} on {}: {}", action.name, action.target, action.error)).unwrap_or_default()
}
