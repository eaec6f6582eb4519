//! Rule packs on the wire: their history, files, verdicts and replays, and the facts that they can read.

use app::{
    Verdict,
    rule_packs::{CanaryProgress, Changed, Replayed, Reworded},
};
use proto::site;
use rules::fact_dictionary;
use store::{PackFile, PackUse, StoredCanary};

use super::{canary::canary_to_proto, service::SiteService, summary::time_text};

impl SiteService {
    /// Only the first page has the active pack: the same pack can have been active before.
    pub(super) fn packs_to_proto(&self, uses: Vec<PackUse>, is_first_page: bool) -> Vec<site::RulePack> {
        let rules = self.packs.rules().current();
        let count = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
        let (states, arms, gates) = rules.size();
        let view = |(index, used): (usize, PackUse)| {
            let in_force = is_first_page && index == 0 && used.hash == rules.hash();
            let mut pack = site::RulePack {
                loaded_at: used.at.to_string(),
                hash: used.hash,
                in_force,
                author: used.author,
                message: used.message,
                ..Default::default()
            };
            if in_force {
                (pack.states, pack.arms, pack.gates) = (count(states), count(arms), count(gates));
                pack.last_refusal = self.packs.rules().offers().refusal.unwrap_or_default();
            }
            pack
        };
        uses.into_iter().enumerate().map(view).collect()
    }
}

pub(super) fn canaries_to_proto(canaries: Vec<StoredCanary>) -> Vec<site::Canary> {
    canaries.into_iter().map(CanaryProgress::of).map(canary_to_proto).collect()
}

pub(super) fn files_to_proto(hash: String, files: Vec<PackFile>) -> site::RulePackFiles {
    let files = files.into_iter().map(|file| site::RuleFile { path: file.path, text: file.text }).collect();
    site::RulePackFiles { hash, files }
}

fn change_to_proto(Changed { host, state, before, after, why, aspect, has_tenant }: Changed) -> site::DecisionChange {
    site::DecisionChange { host, state, before, after, why, aspect: aspect.name().to_owned(), has_tenant }
}

fn rewording_to_proto(Reworded { before, after, hosts }: Reworded) -> site::RewordedReason {
    site::RewordedReason { before, after, hosts: u32::try_from(hosts).unwrap_or(u32::MAX) }
}

pub(super) fn verdict_to_proto(verdict: Verdict) -> site::ApplyRulesResponse {
    let stranded = |(name, state): (String, String)| site::HostSummary { name, state, ..Default::default() };
    let (hosts_changed, tenant_hosts_changed) = verdict.changed_hosts();
    site::ApplyRulesResponse {
        applied: verdict.applied,
        hash: verdict.hash,
        hosts_evaluated: verdict.hosts_evaluated,
        hosts_changed,
        tenant_hosts_evaluated: verdict.tenant_hosts_evaluated,
        tenant_hosts_changed,
        changes: verdict.changes.into_iter().map(change_to_proto).collect(),
        reworded: verdict.reworded.into_iter().map(rewording_to_proto).collect(),
        stranded: verdict.stranded.into_iter().map(stranded).collect(),
        faults: verdict.faults,
        refusal: verdict.refusal.unwrap_or_default(),
        objection: verdict.objection.unwrap_or_default(),
        warnings: verdict.warnings,
        canary_hosts: verdict.canary_hosts,
        consequences: verdict.consequences,
    }
}

pub(super) fn replay_to_proto(done: Replayed, is_first_only: bool) -> site::ReplayRulesResponse {
    let differences = done.differences.into_iter().map(|(at, changed)| {
        let count = done.aspects.get(&(changed.host.clone(), changed.aspect)).filter(|_| is_first_only);
        let later = count.map_or(0, |count| count.saturating_sub(1));
        site::ReplayDifference { at: at.to_string(), later, change: Some(change_to_proto(changed)) }
    });

    site::ReplayRulesResponse {
        hash: done.hash,
        decisions: done.decisions,
        hosts: done.hosts.len() as u64,
        different_decisions: done.hosts.values().sum(),
        different_hosts: done.hosts.values().filter(|count| **count > 0).count() as u64,
        tenant_hosts: done.tenant_hosts.len() as u64,
        different_tenant_hosts: done.tenant_hosts.values().filter(|differs| **differs).count() as u64,
        differences: differences.collect(),
        reworded: done.reworded.into_iter().map(rewording_to_proto).collect(),
        undecidable_decisions: done.undecidable,
        unrecorded: done
            .unrecorded
            .into_iter()
            .map(|(name, decisions)| site::UnrecordedFact { name, decisions })
            .collect(),
        decisions_of_other_packs: done.of_other_packs,
        lost_decisions: done.lost,
        recorded_since: time_text(done.recorded_since),
        stopped_at: time_text(done.stopped_at),
    }
}

/// The fact dictionary.
pub(super) fn facts_to_proto() -> site::ListFactsResponse {
    let fact = |fact: &rules::Fact| site::Fact {
        name: format!("{}.{}", fact.area, fact.name),
        r#type: if fact.optional { format!("{}, may be absent", fact.kind) } else { fact.kind.to_string() },
        meaning: fact.meaning.trim().to_owned(),
        supplied_by: fact.supplier.to_string(),
    };
    site::ListFactsResponse { facts: fact_dictionary().into_iter().map(fact).collect() }
}
