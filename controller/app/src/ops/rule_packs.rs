//! Applies, rolls back, lists and replays rule packs, and starts and ends their canaries.

use std::{sync::Arc, time::Duration};

use proto::site;
use store::{CanaryOutcome, CanaryPlan, PackFile, PackUse, StoredCanary};
use types::Timestamp;

use super::{
    caller::{Caller, Permission},
    context::{Operations, author_of_change},
    detailed_error::DetailedError,
    error::{OpError, invalid},
    paging::{Page, PageSize},
};
use crate::{
    inventory::Selector,
    rule_packs::{CanaryProgress, DecisionLog, Proposal, ReplayError, Replayed, RulePacks, Verdict},
};

/// Limits for a pack's files and bytes.
const MAX_FILES: usize = 256;

const MAX_BYTES: usize = 8 << 20;

/// Limit for listed uses of packs.
const USES: PageSize = PageSize { default: 100, max: 100 };

/// The same for canaries, each of which is read with its hosts.
const CANARIES: PageSize = PageSize { default: 20, max: 20 };

/// No other pack is accepted during a canary, so a mistyped time must not last for months.
const MAX_CANARY_DURATION: Duration = Duration::from_secs(7 * 86_400);

impl Operations {
    /// The last activations of packs and the last canaries, newest first.
    pub async fn pack_history(&self, caller: &Caller) -> Result<(Vec<PackUse>, Vec<StoredCanary>), OpError> {
        caller.require(Permission::Read)?;
        let mut tx = self.store.read().await?;
        Ok((tx.pack_uses(USES.default).await?, tx.canaries(CANARIES.default).await?))
    }

    /// A page of the activations of packs, newest first, and the next page's token.
    pub async fn pack_activation_page(
        &self,
        caller: &Caller,
        request: &site::ListRulePackActivationsRequest,
    ) -> Result<(Vec<PackUse>, String), DetailedError> {
        caller.require(Permission::Read)?;
        let page = Page::new("activations", &request.page_token, USES.of(request.page_size));
        let before = page.last_key_or_plain(|token| token.strip_prefix("activation-")?.parse().ok())?;
        let mut uses = self.store.read().await?.pack_uses_before(before, page.rows()).await?;
        let token = page.end(&mut uses, |(number, _)| *number);
        Ok((uses.into_iter().map(|(_, used)| used).collect(), token))
    }

    /// A page of the canaries, newest first, and the next page's token.
    pub async fn canary_page(
        &self,
        caller: &Caller,
        request: &site::ListCanariesRequest,
    ) -> Result<(Vec<StoredCanary>, String), DetailedError> {
        caller.require(Permission::Read)?;
        let page = Page::new("canaries", &request.page_token, CANARIES.of(request.page_size));
        let before = page.last_key_or_plain(|token| token.strip_prefix("canary-")?.parse().ok())?;
        let mut canaries = self.store.read().await?.canaries_before(before, page.rows()).await?;
        let token = page.end(&mut canaries, |canary| canary.number);
        Ok((canaries, token))
    }

    /// The hash and the files of the pack whose hash begins with `start`, or of the active one if that is empty.
    pub async fn pack_files(
        &self,
        caller: &Caller,
        packs: &RulePacks,
        start: &str,
    ) -> Result<(String, Vec<PackFile>), OpError> {
        caller.require(Permission::Read)?;
        let mut hashes = match start {
            "" => vec![packs.rules().current().hash().to_owned()],
            _ => self.store.read().await?.pack_hashes().await?,
        };
        hashes.retain(|hash| hash.starts_with(start));
        let found = fleet::AmbiguousName::check(start, "pack", hashes, |hash| (hash.clone(), String::new()))?;
        let hash = found.ok_or_else(|| OpError::NotFound(format!("no pack of the site has the hash {start:.80}")))?;
        let files = packs.files_of(&hash).await?;
        Ok((hash, files))
    }

    /// Checks a pack and, unless it is a dry run, activates it.
    pub async fn apply_rules(
        &self,
        caller: &Caller,
        packs: &RulePacks,
        request: site::ApplyRulesRequest,
    ) -> Result<Verdict, OpError> {
        caller.require(Permission::Operate)?;
        Ok(packs.apply_as(author_of_change(caller)?, proposal(request)?).await?)
    }

    /// The same for a pack that was active before.
    pub async fn roll_back_rules(
        &self,
        caller: &Caller,
        packs: &RulePacks,
        request: &site::RollbackRulesRequest,
    ) -> Result<Verdict, OpError> {
        caller.require(Permission::Operate)?;
        let files = packs.files_of(&request.hash).await?;
        let proposal = Proposal { files, dry_run: request.dry_run, force: request.force, onto: String::new() };
        Ok(packs.apply_as(author_of_change(caller)?, proposal).await?)
    }

    /// Checks a pack and, unless it is a dry run, lets it decide the selected hosts.
    pub async fn start_canary(
        &self,
        caller: &Caller,
        packs: &RulePacks,
        request: site::StartCanaryRequest,
    ) -> Result<Verdict, OpError> {
        caller.require(Permission::Operate)?;
        let site::StartCanaryRequest { rules, selector, seconds, patience_seconds, tolerated_percent } = request;
        let duration = Duration::from_secs(seconds);
        let patience = if patience_seconds == 0 { duration / 5 } else { Duration::from_secs(patience_seconds) };
        for (is_invalid, field, error) in [
            (selector.is_empty(), "selector", "is missing"),
            (
                duration.is_zero() || duration > MAX_CANARY_DURATION,
                "seconds",
                "a canary runs for at least 1 s and at most 7 days",
            ),
            (patience > duration, "patience_seconds", "must not be longer than the canary runs"),
            (tolerated_percent > 100, "tolerated_percent", "must be from 0 to 100"),
        ] {
            if is_invalid {
                return Err(invalid(field, error));
            }
        }
        let parsed = selector.parse::<Selector>().map_err(|error| invalid("selector", error))?;
        let proposal = proposal(rules.ok_or_else(|| invalid("rules", "is missing"))?)?;
        let plan = CanaryPlan { selector, duration, patience, tolerated_percent };
        Ok(packs.start_canary(author_of_change(caller)?, proposal, &parsed, plan).await?)
    }

    /// How the running canary is doing, or how the last one ended.
    pub async fn canary(&self, caller: &Caller, packs: &RulePacks) -> Result<CanaryProgress, OpError> {
        caller.require(Permission::Read)?;
        let progress = packs.canary_progress().await?;
        let none =
            || OpError::NotFound("there has been no canary: `sitectl rules apply --canary` starts one".to_owned());
        progress.ok_or_else(none)
    }

    /// Promotes or aborts the running canary.
    pub async fn end_canary(
        &self,
        caller: &Caller,
        packs: &RulePacks,
        outcome: CanaryOutcome,
    ) -> Result<CanaryProgress, OpError> {
        caller.require(Permission::Operate)?;
        packs.end_canary(author_of_change(caller)?, outcome).await?;
        self.canary(caller, packs).await
    }

    /// Decides the recorded decisions of `log` again with another pack.
    pub async fn replay_rules(
        &self,
        caller: &Caller,
        packs: &RulePacks,
        log: Option<&Arc<DecisionLog>>,
        request: site::ReplayRulesRequest,
    ) -> Result<Replayed, OpError> {
        caller.require(Permission::Operate)?;
        let off = || {
            OpError::FailedPrecondition(
                "this controller records no decisions: see [replay] in its configuration".to_owned(),
            )
        };
        let log = log.ok_or_else(off)?;
        if request.since_seconds == 0 {
            return Err(invalid("since_seconds", "must be above 0"));
        }
        let now = Timestamp::now();
        let since = now.before(Duration::from_secs(request.since_seconds).min(now.since_epoch()));
        let files = proposal(site::ApplyRulesRequest { files: request.files, ..Default::default() })?.files;
        // The decisions of a deleted host are still there, by its name.
        let known = self.store.cached().await?.find(&request.host);
        let name = known.as_ref().map_or(&request.host, |record| &record.host.name);
        let host = (!request.host.is_empty()).then(|| name.clone());
        match (packs.replay(log, files, since, host).await, known) {
            (Ok(done), Err(unknown)) if !request.host.is_empty() && done.decisions == 0 => Err(unknown.into()),
            (Ok(done), _) => Ok(done),
            (Err(ReplayError::Store(error)), _) => Err(OpError::Store(error)),
            (Err(errors @ ReplayError::Faults(_)), _) => {
                Err(OpError::InvalidArgument(format!("{:.2000}", errors.to_string())))
            }
        }
    }
}

fn proposal(request: site::ApplyRulesRequest) -> Result<Proposal, OpError> {
    let bytes: usize = request.files.iter().map(|file| file.path.len() + file.text.len()).sum();
    if request.files.len() > MAX_FILES || bytes > MAX_BYTES {
        let limit = format!("files: more than {MAX_FILES} files or {MAX_BYTES} bytes");
        return Err(OpError::InvalidArgument(limit));
    }
    let files = request.files.into_iter().map(|file| PackFile { path: file.path, text: file.text }).collect();
    Ok(Proposal { files, dry_run: request.dry_run, force: request.force, onto: request.onto })
}
