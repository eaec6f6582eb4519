//! Starts and ends canaries: a pack decides some hosts first, and then becomes the active one or is taken back.

use std::{collections::BTreeSet, sync::Arc};

use rules::RuleSet;
use store::{Author, CanaryEnd, CanaryOutcome, CanaryPlan, PackFile, StoreError, StoredCanary, StoredPack, Tx};
use tracing::info;
use types::Timestamp;

use super::{
    choice::{PackChoice, stranded},
    handle::{RulePacks, Turn},
    proposal::{Proposal, Verdict, lacking, stranded_by},
    running_canary::{Canary, own_trouble},
    switch::to_the_end,
};
use crate::{facts, inventory::Selector};

/// Hosts of a canary. Each is evaluated with both packs every few seconds.
const MAX_HOSTS: usize = 1_000;

/// Why a canary cannot be started or ended.
#[derive(Debug, thiserror::Error)]
pub enum CanaryError {
    #[error("the selector matches no host: try it with `sitectl host list --selector`")]
    NoHosts,
    #[error("the selector matches {0} hosts, and a canary has at most {MAX_HOSTS}: narrow it")]
    TooManyHosts(usize),
    #[error("these rules are active already, so there is nothing to try")]
    AlreadyActive,
    #[error("a canary of rules {0:.12} is running: end it first, with `sitectl rules canary promote` or `abort`")]
    Running(String),
    #[error("hosts of the last canary are still in states that only its rules have: `sitectl rules canary` lists them")]
    HostsLeft,
    #[error("no canary is running: `sitectl rules canary` shows how the last one ended")]
    NotRunning,
    #[error("{}, e.g. {}: it cannot be promoted before they have left them", lacking(.0), example(.0))]
    Stranded(Vec<(String, String)>),
    #[error(transparent)]
    Store(#[from] StoreError),
}

fn example(stranded: &[(String, String)]) -> String {
    stranded.first().map(|(host, state)| format!("{host} in {state}")).unwrap_or_default()
}

impl RulePacks {
    /// Checks a pack like [`Self::apply`], for all hosts, as they get it later without another question. Unless it is a
    /// dry run, the pack then decides the hosts that `selector`, which is that of the plan, matches now.
    pub async fn start_canary(
        &self,
        author: Option<&Author>,
        proposal: Proposal,
        selector: &Selector,
        plan: CanaryPlan,
    ) -> Result<Verdict, CanaryError> {
        let turn = self.turn().await?;
        let choice = self.rules.choice();
        match &choice.canary {
            Some(canary) if canary.is_running() => return Err(CanaryError::Running(canary.stored.hash.clone())),
            Some(_) if !self.hosts_left(&choice).await?.is_empty() => return Err(CanaryError::HostsLeft),
            _ => {}
        }
        let site = self.store.cached().await?;
        let hosts: Vec<_> = site.after("").filter(|record| selector.matches(&record.host)).collect();
        match hosts.len() {
            0 => return Err(CanaryError::NoHosts),
            1..=MAX_HOSTS => {}
            count => return Err(CanaryError::TooManyHosts(count)),
        }
        let proposal = Proposal { files: super::layers::completed(proposal.files), ..proposal };
        let (mut verdict, rules) = self.judge(&proposal).await?;
        self.note_offer(author, &verdict, rules.as_ref());
        if verdict.hash == choice.active.hash() {
            return Err(CanaryError::AlreadyActive);
        }
        verdict.canary_hosts = hosts.iter().map(|record| record.host.name.clone()).collect();
        if proposal.dry_run {
            return Ok(verdict);
        }
        let Some(rules) = rules else { return Ok(verdict) };
        if !proposal.force
            && let Some(objection) = verdict.objection.clone()
        {
            return Ok(Verdict { refusal: Some(objection), ..verdict });
        }
        let hosts: BTreeSet<_> = hosts.iter().map(|record| record.host.id.clone()).collect();
        self.store.check_pause()?;
        let (started_at, Author { name, reason, .. }) = (Timestamp::now(), author.cloned().unwrap_or_default());
        let excused = hosts.iter().filter_map(|host| site.current(host)).filter(|record| {
            own_trouble(record, &facts::snapshot(record, &self.settings.switches, started_at), &choice.active).is_some()
        });
        let excused = excused.map(|record| record.host.id).collect();
        let stored = StoredCanary {
            number: 0,
            hash: rules.hash().to_owned(),
            base: choice.active.hash().to_owned(),
            plan,
            hosts,
            excused,
            started_at,
            author: name,
            message: reason,
            end: None,
        };
        to_the_end(self.clone().begin(turn, author.cloned(), rules, proposal.files, stored)).await??;
        info!(hash = verdict.hash, hosts = verdict.canary_hosts.len(), "a canary has started");
        Ok(Verdict { applied: true, ..verdict })
    }

    /// A host that has entered a state which the pack lacks since it was checked stays with the active one until it leaves.
    async fn begin(
        self,
        turn: Turn,
        author: Option<Author>,
        rules: Arc<RuleSet>,
        files: Vec<PackFile>,
        mut stored: StoredCanary,
    ) -> Result<(), StoreError> {
        let (mut tx, site) = self.changes(author.as_ref()).begin_alone().await?;
        stored.number = tx.canaries(1).await?.pop().map_or(1, |last| last.number + 1);
        tx.describe(format!("started a canary of rules {:.12} on `{}`", stored.hash, stored.plan.selector));
        tx.put_pack(&StoredPack { hash: stored.hash.clone(), files, stored_at: stored.started_at }).await?;
        tx.put_canary(&stored).await?;
        let canary = Some(Arc::new(Canary::new(rules, stored)));
        self.switch(turn, tx, &site, PackChoice { active: self.rules.current(), canary }).await
    }

    /// Ends the running canary now.
    pub async fn end_canary(&self, author: Option<&Author>, outcome: CanaryOutcome) -> Result<(), CanaryError> {
        self.store.check_pause()?;
        to_the_end(self.clone().end(self.turn().await?, author.cloned(), outcome)).await?
    }

    pub(super) async fn end(
        self,
        turn: Turn,
        author: Option<Author>,
        outcome: CanaryOutcome,
    ) -> Result<(), CanaryError> {
        let choice = self.rules.choice();
        let canary = choice.canary.as_ref().filter(|canary| canary.is_running()).ok_or(CanaryError::NotRunning)?;
        let (mut tx, site) = self.changes(author.as_ref()).begin_alone().await?;
        let rules = Arc::clone(&canary.rules);
        if outcome == CanaryOutcome::Promoted {
            let stranded = stranded_by(&site, &rules);
            if !stranded.is_empty() {
                return Err(CanaryError::Stranded(stranded));
            }
            store_end(&mut tx, &canary.stored, outcome).await?;
            let message = promotion_message(&canary.stored, author.as_ref());
            tx.use_pack_because(rules.hash(), &message, Timestamp::now()).await?;
            self.switch(turn, tx, &site, PackChoice { active: rules, canary: None }).await?;
            self.rules.took();
        } else {
            let ended = store_end(&mut tx, &canary.stored, outcome).await?;
            let mut hosts = ended.hosts.iter().filter_map(|host| site.host(host));
            let is_needed = hosts.any(|record| stranded(&record, &choice.active).is_some());
            let ended = is_needed.then(|| Arc::new(Canary::new(rules, ended)));
            self.switch(turn, tx, &site, PackChoice { active: Arc::clone(&choice.active), canary: ended }).await?;
        }
        info!(hash = canary.stored.hash, outcome = outcome.as_str(), "the canary has ended");
        Ok(())
    }
}

/// Returns what the history says of a promotion. Without a reason of its own, it has that of the canary.
fn promotion_message(canary: &StoredCanary, author: Option<&Author>) -> String {
    match (author.map_or("", |author| author.reason.as_str()), canary.message.as_str()) {
        ("", "") => "promoted from a canary".to_owned(),
        ("", of_canary) => format!("promoted from a canary: {of_canary}"),
        (own, _) => own.to_owned(),
    }
}

/// Records that the transaction's author ends a canary.
pub(super) async fn store_end(
    tx: &mut Tx,
    running: &StoredCanary,
    outcome: CanaryOutcome,
) -> Result<StoredCanary, StoreError> {
    let author = tx.author().cloned().unwrap_or_default();
    let end = CanaryEnd { outcome, at: Timestamp::now(), author: author.name, reason: author.reason };
    let ended = StoredCanary { end: Some(end), ..running.clone() };
    tx.describe(format!("{} the canary of rules {:.12}", outcome.as_str(), running.hash));
    tx.put_canary(&ended).await?;
    Ok(ended)
}
