//! `sitectl rules replay`: what a pack would have decided in the site's past, and what of that cannot be known.

use std::{collections::HashSet, path::PathBuf, time::Duration};

use proto::site::{
    DecisionChange, ReplayDifference, ReplayRulesRequest, ReplayRulesResponse, RewordedReason, RuleFile,
};

use super::{compare, pack::Pack};
use crate::{
    connect::ControllerArgs,
    events::duration,
    failure::Failure,
    output::{Format, clock, table},
};

#[derive(clap::Args)]
pub(crate) struct Replay {
    #[command(flatten)]
    pack: Pack,
    /// Directory of the pack, instead of DIR
    #[arg(long, value_name = "DIR")]
    against: Option<PathBuf>,
    /// Replays the site's decisions within this duration, e.g. `90m` or `7d`
    #[arg(long, value_parser = duration, default_value = "24h")]
    since: Duration,
    /// Only this host, even a deleted one, with all its differences instead of the first
    #[arg(long, default_value = "")]
    host: String,
    /// Without a controller, the transitions in a file of `sitectl host history HOST --snapshots --output json`
    #[arg(long, value_name = "FILE", conflicts_with_all = ["since", "host"])]
    from: Option<PathBuf>,
}

impl Replay {
    pub(super) async fn run(self, controller: &ControllerArgs, format: Format) -> Result<String, Failure> {
        let pack = self.against.map_or(self.pack, Pack::at);
        let rules = pack.load()?;
        if let Some(file) = &self.from {
            return compare::replay_file(&rules, file, format);
        }
        let files =
            rules.sources().iter().map(|(path, text)| RuleFile { path: path.to_string(), text: text.to_string() });
        let request =
            ReplayRulesRequest { files: files.collect(), since_seconds: self.since.as_secs(), host: self.host };
        let mut controller = controller.connect().await?;
        let failure = controller.failure();
        format.answer(&controller.site.replay_rules(request).await.map_err(failure)?.into_inner(), text)
    }
}

/// The table of reasons that a pack only words differently, if there are any.
pub(super) fn reworded(reasons: &[RewordedReason]) -> Option<String> {
    let rows = reasons.iter().map(|reason| [reason.before.clone(), reason.after.clone(), reason.hosts.to_string()]);
    Some(table(["ONLY REWORDED", "TO", "HOSTS"], rows.collect(), "")).filter(|text| !text.is_empty())
}

/// A change as host, tenant, state, aspect, before, after and cause. Older controllers compare only decisions.
pub(super) fn cells(change: &DecisionChange) -> [String; 7] {
    let DecisionChange { host, state, before, after, why, aspect, has_tenant } = change.clone();
    let aspect = if aspect.is_empty() { "decision".to_owned() } else { aspect };
    [host, if has_tenant { "yes" } else { "no" }.to_owned(), state, aspect, before, after, why]
}

fn text(answer: &ReplayRulesResponse) -> String {
    let row = |difference: &ReplayDifference| {
        let [host, tenant, state, aspect, before, after, why] = cells(&difference.change.clone().unwrap_or_default());
        let later = if difference.later == 0 { String::new() } else { difference.later.to_string() };
        [clock(&difference.at), host, tenant, state, aspect, before, after, why, later]
    };
    let headers = ["AT", "HOST", "TENANT", "STATE", "WHAT", "WAS", "WOULD BE", "BECAUSE OF", "LATER"];
    let differences = table(headers, answer.differences.iter().map(row).collect(), "");
    let listed: u64 = answer.differences.iter().map(|difference| difference.later + 1).sum();
    let facts = answer.unrecorded.iter().map(|fact| format!("`{}` for {}", fact.name, fact.decisions));
    let facts = facts.collect::<Vec<_>>().join(", ");
    let ReplayRulesResponse { decisions, hosts, different_decisions, different_hosts, .. } = answer;
    let mut lines = vec![format!(
        "{different_hosts} of {hosts} hosts would have been decided differently, in {different_decisions} of \
         {decisions} recorded decisions"
    )];
    if let tenants @ 1.. = answer.tenant_hosts {
        let different = answer.different_tenant_hosts;
        lines.push(format!("{different} of {tenants} tenants' hosts would have been decided differently"));
    }
    let named: HashSet<_> = answer.differences.iter().flat_map(|one| &one.change).map(|change| &change.host).collect();
    if listed < *different_decisions || (named.len() as u64) < *different_hosts {
        lines.push(format!("only the first {} are listed", answer.differences.len()));
    }
    if let count @ 1.. = answer.undecidable_decisions {
        lines
            .push(format!("unknown for {count} of them: the pack reads facts that no BMC was asked for then: {facts}"));
    }
    if let count @ 1.. = answer.decisions_of_other_packs {
        lines.push(format!("{count} of them were made by other rules than the active ones, and are compared as made"));
    }
    if let count @ 1.. = answer.lost_decisions {
        lines.push(format!("{count} further decisions of the site were not recorded or cannot be read"));
    }
    if !answer.recorded_since.is_empty() {
        lines.push(format!("the record begins at {}", clock(&answer.recorded_since)));
    }
    if !answer.stopped_at.is_empty() {
        let at = clock(&answer.stopped_at);
        lines.push(format!("the replay ran out of time at {at}: replay the rest with a shorter --since"));
    }
    if *decisions == 0 {
        lines.push("only changed decisions are recorded: `rules apply --dry-run` tries hosts as they are".to_owned());
    }
    let parts = [differences, reworded(&answer.reworded).unwrap_or_default(), lines.join("\n")];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n\n")
}
