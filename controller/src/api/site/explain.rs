//! `ExplainHost`: the decision for a host, arm by arm, with the facts that it read.

use app::{
    Held,
    explanation::{boot_choice, explanation},
    facts,
    ops::OpError,
    pending::reason_with_macs,
    rule_packs::unallocatable,
};
use fleet::{ActionStatus, Dpu, HostRecord, SiteCache};
use proto::site;
use types::Timestamp;

use super::{results::results_to_proto, service::SiteService, work::work_of_host};

impl SiteService {
    pub(super) async fn explain(&self, site: &SiteCache, request: site::HostRef) -> Result<site::Explanation, OpError> {
        let record = site.find(&request.host)?;
        let rules = self.packs.rules().of(&record);
        let snapshot = self.ops.queries().snapshot(&record, Timestamp::now());
        let mut answer = site::Explanation {
            host: record.host.name.clone(),
            machine_id: record.host.id.to_string(),
            action_error: action_error(&record),
            withheld: unallocatable(&rules, &record, &snapshot)
                .map(|blocker| blocker.describe(&record))
                .unwrap_or_default(),
            undeclared: self.ops.queries().undeclared(&record),
            canary: rules.hash() != self.packs.rules().current().hash(),
            work: work_of_host(&record),
            config_errors: config_errors(&record),
            lasting_counters: app::lasting_counters(&record.life, &rules).into_iter().collect(),
            boots: boot_choice(&rules, &snapshot),
            ..explanation(rules.explain(&snapshot), &snapshot, rules.hash())
        };
        // The stored reason can have the BMCs' messages, too.
        let stored = &record.life.outcome.reason;
        if !answer.reason.is_empty() && stored.starts_with(&answer.reason) {
            answer.reason.clone_from(stored);
        }
        // The rules would go on, so only the stored outcome has the hold.
        answer.held = Held::of(&record).map(Held::to_proto);
        if answer.held.is_some() {
            (answer.outcome, answer.reason) = ("error".to_owned(), stored.clone());
        }
        // Likewise, only the stored outcome says that periodic work waits for its turn, or that the host has to be off.
        let is_about_power = record.life.outcome.gate == fleet::Outcome::POWER_GATE;
        if is_about_power || record.life.outcome.gate == fleet::Outcome::PERIODIC_WORK_GATE {
            let is_error = record.life.outcome.kind == fleet::OutcomeKind::Error;
            answer.outcome = if is_error { "error" } else { "wait" }.to_owned();
            answer.reason.clone_from(stored);
        }
        // The rules do not run for a host with an unreadable finding, so none of their arms was taken.
        if answer.held.as_ref().is_some_and(|held| held.action == proto::ALL_DECISIONS) {
            answer.arms.clear();
            answer.next_state.clear();
        }
        if is_about_power {
            answer = site::Explanation {
                arms: Vec::new(),
                facts: Vec::new(),
                next_state: String::new(),
                gate: String::new(),
                ..answer
            };
        }
        if rules.declares_boots()
            && let Some(boots) = &mut answer.boots
            && let Some(target) = self.ops.boot_by_interlock(&record)
        {
            boots.at = format!("an interlock; the rules choose {} {}", boots.target, boots.at).trim_end().to_owned();
            target.clone_into(&mut boots.target);
        }
        answer.reason = reason_with_macs(&record, rules.purposes(), &answer.reason);
        let (summary, mut alerts) = self.summary_and_alerts(&record);
        if !summary.gravity.is_empty() {
            answer.headline = summary.headline;
        }
        alerts.retain(|alert| !answer.alerts.iter().any(|read| is_same_alert(read, alert)));
        app::trouble::sort_by_gravity(&mut alerts, &rules);
        answer.alerts.extend(alerts);
        let mut results = results_to_proto(&record);
        results.retain(|result| answer.arms.iter().flat_map(|arm| &arm.facts).any(|read| read.name == result.name));
        Ok(site::Explanation { results, ..answer })
    }

    pub(super) fn host_snapshot(&self, site: &SiteCache, host: &str) -> Result<site::HostSnapshot, OpError> {
        let record = site.find(host)?;
        let snapshot = facts::compact(&self.ops.queries().snapshot(&record, Timestamp::now()));
        Ok(site::HostSnapshot { host: record.host.name, snapshot })
    }
}

/// The rules see an alert without the classifications that they ignore, and without the rack in its source.
fn is_same_alert(one: &site::Alert, other: &site::Alert) -> bool {
    (&one.probe, &one.target, &one.dpu, &one.since) == (&other.probe, &other.target, &other.dpu, &other.since)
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
