//! Activates rule packs, at once or after a canary: they are read, checked, evaluated for all hosts without acting, and
//! stored by content hash.
//!
//! A pack is refused, and the active rules stay, if it has errors, if its own tests fail, if it names actions that the
//! controller lacks, if it newly violates an invariant or an interlock's condition, if hosts are in states that it
//! lacks, or if it would decide too many hosts, or too many tenants' hosts, differently without `force`.

mod active_rules;
mod admission;
mod availability;
mod baseline;
mod canary;
mod canary_watch;
mod choice;
mod consequences;
mod decision_log;
mod decision_writer;
mod difference;
mod draw;
mod files;
mod first_release;
mod handle;
mod known;
mod last_offer;
mod layers;
mod meanings;
mod merge;
mod offload;
mod past_packs;
mod paths;
mod proofs;
mod proposal;
mod queries;
mod recent_proofs;
mod release_line;
mod replay;
mod running_canary;
mod settings_preview;
mod shadow;
mod share;
mod shipped;
mod split;
mod start;
mod switch;
mod test_run;
mod touched;
mod unread;
mod views;
mod watch;

use std::sync::{Arc, OnceLock, PoisonError};

use rules::RuleSet;
use store::{Author, PackFile, StoreError, StoredPack, Tx};
use tracing::{info, warn};
use types::Timestamp;

use self::{
    choice::PackChoice,
    handle::Turn,
    last_offer::MAX_HOSTS,
    offload::{RejectedPack, TIMEOUT, examine, foresee, offload_for},
    proposal::{Stranded, lacking, stranded_by},
};

pub use active_rules::{ActiveRules, Offers};
pub(crate) use availability::is_reserved_against;
pub use availability::{Availability, Blocker, unallocatable};
pub use baseline::Baseline;
pub(crate) use canary::CanaryError;
pub use canary_watch::CanaryWatch;
pub use consequences::{consequences_in_words, site_changes_in_words};
pub use decision_log::DecisionLog;
pub(crate) use decision_writer::DecisionWriter;
pub use difference::{Aspect, Changed, Reworded};
pub use draw::draw_faults;
pub use files::{PackReadError, load_pack_dir, load_pack_files, read_pack_dir, tests_digest};
pub use first_release::turn_unset_switches_off;
pub use handle::{RulePacks, RuleSettings};
pub use last_offer::LastOffer;
pub use layers::{is_shipped_layer, with_shipped_layer};
pub use merge::{FileMerge, MergeOutcome, texts_after};
pub use proofs::{NO_LONGER_PROVED, Proofs, compare_packs};
pub use proposal::{Proposal, Verdict};
pub(crate) use queries::without_timer;
pub use queries::{Judge, RuleQueries, undeclared};
pub(crate) use replay::ReplayError;
pub use replay::Replayed;
pub use running_canary::{CanaryHost, CanaryProgress};
pub use settings_preview::{SettingsPreview, failing_settings};
pub use shipped::{ShippedPack, extension_of, missing_corrections};
pub use split::site_directory_of;
pub(crate) use start::PackDirectory;
pub use start::{RulePackError, prove_for_start};
pub use test_run::TestRun;
pub(crate) use touched::POLL_TIMEOUT;
pub use unread::unread_files;

impl RulePacks {
    /// The active rules, to share with the reconciler.
    #[must_use]
    pub fn rules(&self) -> &Arc<ActiveRules> {
        &self.rules
    }

    /// The site's switches as the rules see them. Those of a site from the first release can differ from its configuration.
    #[must_use]
    pub fn switches(&self) -> &rules::Site {
        &self.settings.switches
    }

    /// Files of a stored pack.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if no pack with that hash is stored.
    pub async fn files_of(&self, hash: &str) -> Result<Vec<PackFile>, StoreError> {
        let mut tx = self.store.read().await?;
        let missing = || StoreError::Missing { what: "rule pack", id: types::excerpt(hash) };
        Ok(tx.pack(hash).await?.ok_or_else(missing)?.files)
    }

    /// Reads the configured directory again, and submits its pack unless that has been active or in a canary before. The
    /// verdict on such a pack is neither applied nor a refusal.
    pub async fn reload(&self) -> Result<Verdict, StoreError> {
        let files = match self.settings.dir.clone() {
            Some(dir) => {
                let read = offload_for(TIMEOUT, "reading the rules", move || {
                    unread::warn_of_unread_files(&dir);
                    read_pack_dir(&dir).map(layers::completed).map_err(|error| error.to_string())
                });
                read.await.and_then(|read| read)
            }
            // The active rules are not stale then: there are no newer ones.
            None => {
                let refusal = Some("no directory of rules is configured".to_owned());
                return Ok(Verdict { refusal, ..Verdict::default() });
            }
        };
        let choice = self.rules.choice();
        match files {
            // A signal that changes nothing must not make the rules stale because of a canary.
            Ok(files) if choice.canary.is_some() && files == self.files_of(choice.active.hash()).await? => {
                self.rules.took();
                Ok(Verdict { applied: true, hash: choice.active.hash().to_owned(), ..Verdict::default() })
            }
            Ok(files) => match self.replaced_pack(&files).await? {
                Some(hash) => {
                    self.rules.end_refusal();
                    Ok(Verdict { hash, ..Verdict::default() })
                }
                None => self.apply(Proposal { files, ..Proposal::default() }).await,
            },
            Err(why) => {
                self.rules.refuse(why.clone());
                Ok(Verdict { refusal: Some(why), ..Verdict::default() })
            }
        }
    }

    /// Returns the hash of these files if their pack has decided hosts before, and other rules are active now.
    async fn replaced_pack(&self, files: &[PackFile]) -> Result<Option<String>, StoreError> {
        let files = first_release::successor(files).unwrap_or_else(|| files.to_vec());
        let options = self.settings.options.clone();
        let loading = offload_for(TIMEOUT, "loading the rules", move || {
            Some(files::compile(&files, &options).ok()?.hash().to_owned())
        });
        // The pack's errors are reported when it is submitted.
        let Ok(Some(hash)) = loading.await else { return Ok(None) };
        let is_known = known::known_packs(&mut self.store.read().await?).await?.contains(&hash);
        Ok((is_known && hash != self.rules.current().hash()).then_some(hash))
    }

    /// Checks a pack, evaluates it for every host and, unless it is a dry run, activates it.
    ///
    /// # Errors
    /// If the database fails; then nothing changed.
    pub async fn apply(&self, proposal: Proposal) -> Result<Verdict, StoreError> {
        self.apply_as(None, proposal).await
    }

    /// The same on behalf of an author, who has to wait for the end of a pause.
    pub(crate) async fn apply_as(&self, author: Option<&Author>, proposal: Proposal) -> Result<Verdict, StoreError> {
        let files = first_release::successor(&proposal.files).unwrap_or(proposal.files);
        let proposal = Proposal { files: layers::completed(files), ..proposal };
        let turn = self.turn().await?;
        if proposal.dry_run {
            drop(turn);
            return Box::pin(self.dry_run(author, &proposal)).await;
        }
        let (verdict, rules) = self.judge(&proposal).await?;
        self.note_offer(author, &verdict, rules.as_ref());
        let Some(rules) = rules else { return Ok(self.refused(verdict)) };
        if !proposal.force
            && let Some(objection) = verdict.objection.clone()
        {
            return Ok(self.refused(Verdict { refusal: Some(objection), ..verdict }));
        }
        if author.is_some() {
            self.store.check_pause()?;
        }
        if rules.hash() == self.rules.current().hash() {
            // The same rules may have other tests.
            let mut tx = self.changes(author).begin().await?;
            let (hash, files) = (rules.hash().to_owned(), proposal.files);
            if tx.pack(&hash).await?.is_some_and(|stored| stored.files == files) {
                tx.confirm().await?;
            } else {
                tx.describe(format!("activated rules {hash:.12}"));
                tx.put_pack(&StoredPack { hash, files, stored_at: Timestamp::now() }).await?;
                tx.commit().await?;
            }
            self.rules.took();
            return Ok(Verdict { applied: true, ..verdict });
        }
        let stranded =
            switch::to_the_end(self.clone().activate(turn, author.cloned(), rules, proposal.files)).await??;
        if !stranded.is_empty() {
            let refusal = Some(lacking(&stranded));
            return Ok(self.refused(Verdict { stranded, refusal, ..verdict }));
        }
        info!(hash = verdict.hash, changes = verdict.changes.len(), "other rules are active");
        Ok(Verdict { applied: true, ..verdict })
    }

    async fn dry_run(&self, author: Option<&Author>, proposal: &Proposal) -> Result<Verdict, StoreError> {
        let _only_one = self.dry_runs.lock().await;
        let (verdict, rules) = self.judge(proposal).await?;
        self.note_offer(author, &verdict, rules.as_ref());
        Ok(verdict)
    }

    /// Activates rules, unless a host has since entered a state that they lack.
    async fn activate(
        self,
        turn: Turn,
        author: Option<Author>,
        rules: Arc<RuleSet>,
        files: Vec<PackFile>,
    ) -> Result<Stranded, StoreError> {
        let (mut tx, site) = self.changes(author.as_ref()).begin_alone().await?;
        let stranded = stranded_by(&site, &rules);
        if !stranded.is_empty() {
            return Ok(stranded);
        }
        tx.describe(format!("activated rules {:.12} → {:.12}", self.rules.current().hash(), rules.hash()));
        keep(&mut tx, &rules, files).await?;
        self.switch(turn, tx, &site, PackChoice { active: rules, canary: None }).await?;
        self.rules.took();
        Ok(Vec::new())
    }

    fn refused(&self, verdict: Verdict) -> Verdict {
        let why = verdict.refusal.clone().unwrap_or_default();
        warn!(why, "rules refused");
        self.rules.refuse(why);
        verdict
    }

    async fn judge(&self, proposal: &Proposal) -> Result<(Verdict, Option<Arc<RuleSet>>), StoreError> {
        let refuse = |verdict: Verdict, why: String| Ok((Verdict { refusal: Some(why), ..verdict }, None));
        if let Some(canary) = self.rules.choice().canary.as_ref().filter(|canary| canary.is_running()) {
            return refuse(Verdict::default(), CanaryError::Running(canary.stored.hash.clone()).to_string());
        }
        let rules = match examine(&proposal.files, &self.settings.options).await {
            Ok(rules) => Arc::new(rules),
            Err(RejectedPack { why, faults }) => return refuse(Verdict { faults, ..Verdict::default() }, why),
        };
        let active = self.rules.current();
        let mut doubts = match self.admit(proposal, &rules).await? {
            Ok(warnings) => warnings,
            Err(RejectedPack { why, faults }) => return refuse(Verdict { faults, ..Verdict::default() }, why),
        };
        // A purpose that the active pack lacks too says nothing about this change.
        let missing_before = active.missing_purposes();
        doubts.retain(|doubt| !missing_before.contains(doubt));
        let doubts: Vec<String> = doubts.iter().map(ToString::to_string).collect();
        let (onto, onto_tests) = proposal.onto.split_once('+').unwrap_or((&proposal.onto, ""));
        if !active.hash().starts_with(onto) && active.hash() != rules.hash() {
            let why = format!(
                "the pack was made from rules {onto:.12}, but {:.12} are active, whose changes it would undo",
                active.hash()
            );
            return refuse(Verdict::default(), why);
        }
        if !onto_tests.is_empty() {
            let tests = tests_digest(&self.files_of(active.hash()).await?);
            if tests != onto_tests && tests != tests_digest(&proposal.files) {
                let why = "the active tests have changed since the pack was made, and it would undo that";
                return refuse(Verdict::default(), why.to_owned());
            }
        }
        let shadow =
            shadow::shadow(&self.store, &self.settings.switches, self.rules.choice(), Arc::clone(&rules)).await?;
        let verdict = Verdict {
            hash: rules.hash().to_owned(),
            hosts_evaluated: shadow.hosts.all,
            tenant_hosts_evaluated: shadow.hosts.of_tenants,
            changes: shadow.changes,
            reworded: shadow.reworded.listed(),
            stranded: shadow.stranded,
            warnings: [rules.site_warnings(&self.settings.switches), shadow::site_changes(&active, &rules), doubts]
                .concat(),
            consequences: if proposal.dry_run {
                foresee(Arc::clone(&active), Arc::clone(&rules)).await
            } else {
                Vec::new()
            },
            ..Verdict::default()
        };
        if !verdict.stranded.is_empty() {
            let why = lacking(&verdict.stranded);
            return refuse(verdict, why);
        }
        let limit = self.settings.changed_share;
        let objection = shadow.counted.beyond(limit, shadow.hosts).map(|hosts| {
            format!("{hosts} would be decided differently, more than {:.0} %: insist with force", limit * 100.0)
        });
        Ok((Verdict { objection, ..verdict }, Some(rules)))
    }
}

/// Stores a pack and records that it is active.
async fn keep(tx: &mut Tx, rules: &RuleSet, files: Vec<PackFile>) -> Result<(), StoreError> {
    let now = Timestamp::now();
    tx.put_pack(&StoredPack { hash: rules.hash().to_owned(), files, stored_at: now }).await?;
    tx.use_pack(rules.hash(), now).await
}

impl RulePacks {
    /// The pack that was submitted last since the controller started.
    pub fn last_offer(&self) -> Option<Arc<LastOffer>> {
        self.rules.last_offer.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn note_offer(&self, author: Option<&Author>, verdict: &Verdict, rules: Option<&Arc<RuleSet>>) {
        let (author, (changed, of_tenants), mut verdict) =
            (author.cloned().unwrap_or_default(), verdict.changed_hosts(), verdict.clone());
        verdict.changes.sort_by_key(|change| !change.has_tenant);
        verdict.changes = verdict.changes.drain(..).take(MAX_HOSTS).collect();
        verdict.stranded = verdict.stranded.drain(..).take(MAX_HOSTS).collect();
        let offer = LastOffer {
            at: Timestamp::now(),
            author: author.name,
            reason: author.reason,
            base: self.rules.current(),
            verdict,
            changed_hosts: changed as usize,
            changed_tenant_hosts: of_tenants as usize,
            rules: rules.cloned(),
            diff: OnceLock::new(),
        };
        *self.rules.last_offer.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(offer));
    }
}
