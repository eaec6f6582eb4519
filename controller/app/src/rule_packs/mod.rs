//! Activates rule packs, at once or after a canary: they are read, checked, evaluated for all hosts without acting, and
//! stored by content hash.
//!
//! A pack is refused, and the active rules stay, if it has errors, if its own tests fail, if it names actions that the
//! controller lacks, if hosts are in states that it lacks, or if it would change the decisions of too many hosts
//! without `force`.

mod active_rules;
mod availability;
mod canary;
mod decision_log;
mod difference;
mod draw;
mod files;
mod first_release;
mod last_offer;
mod merge;
mod offload;
mod queries;
mod replay;
mod shadow;
mod shipped;
mod start;
mod switch;
mod touched;
mod watch;

use std::{path::PathBuf, sync::Arc};

use rules::{LoadOptions, RuleSet};
use tracing::{info, warn};

pub use active_rules::{ActiveRules, Offers};
pub use availability::{Availability, Blocker, unallocatable};
pub use canary::CanaryError;
pub use decision_log::DecisionLog;
pub use difference::{Changed, Reworded};
pub use draw::draw_faults;
pub use files::{PackReadError, load_pack_dir, load_pack_files, read_pack_dir, tests_digest};
pub use first_release::turn_unset_switches_off;
pub use last_offer::LastOffer;
pub use merge::{FileMerge, MergeOutcome};
pub use queries::{Judge, RuleQueries, undeclared, without_timer};
pub use replay::{ReplayError, Replayed};
pub use shipped::{ShippedPack, missing_corrections};
pub use start::RulePackError;
pub use touched::POLL_TIMEOUT;
pub use watch::{CanaryHost, CanaryProgress};

use crate::{
    DirtyHosts, Timestamp,
    store::{Author, PackFile, SiteCache, Store, StoreError, StoredPack, Tx},
};
use active_rules::PackChoice;
use offload::{RejectedPack, examine, offload};
use switch::{LastCommit, Turn};

/// The site's rule packs. Clones share them.
#[derive(Clone)]
pub struct RulePacks {
    store: Store,
    rules: Arc<ActiveRules>,
    dirty: DirtyHosts,
    settings: RuleSettings,
    /// One change at a time.
    permit: Arc<tokio::sync::Mutex<LastCommit>>,
}

/// A pack to activate.
#[derive(Debug, Clone, Default)]
pub struct Proposal {
    /// Its files, tests included.
    pub files: Vec<PackFile>,
    /// Only report what would happen.
    pub dry_run: bool,
    /// Activate it regardless of how many decisions it changes.
    pub force: bool,
    /// Start of the hash of the pack that has to be active, unless this one is; empty for any. After a `+`, the
    /// same for its [`tests_digest`].
    pub onto: String,
}

/// Result of a proposal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Verdict {
    /// Whether it was activated.
    pub applied: bool,
    /// Content hash; empty if it has errors.
    pub hash: String,
    /// Number of hosts that it was evaluated for.
    pub hosts_evaluated: u32,
    /// Hosts whose decision it changes.
    pub changes: Vec<Changed>,
    /// Reasons that it only words differently.
    pub reworded: Vec<Reworded>,
    /// Names and states of hosts whose state it lacks.
    pub stranded: Vec<(String, String)>,
    /// Its errors, formatted.
    pub faults: Vec<String>,
    /// Why it was refused, if it was.
    pub refusal: Option<String>,
    /// Why it needs `force`.
    pub objection: Option<String>,
    /// Places where hosts wait because the configuration does not set what the rules read there.
    pub warnings: Vec<String>,
    /// Names of the hosts that get it first, if it is tried as a canary.
    pub canary_hosts: Vec<String>,
}

/// Settings for rule packs.
#[derive(Debug, Clone)]
pub struct RuleSettings {
    /// Switches of the site, which rules see.
    pub switches: rules::Site,
    /// The site's timeouts and limits.
    pub options: LoadOptions,
    /// Directory that is read at the start and on SIGHUP.
    pub dir: Option<PathBuf>,
    /// Share of hosts, from 0 to 1, whose decision a new pack may change without `force`.
    pub changed_share: f64,
    /// At the start, use the directory's pack if the last active one cannot be used.
    pub replace: bool,
}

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
        let missing = || StoreError::Missing { what: "rule pack", id: hash.chars().take(80).collect() };
        Ok(tx.pack(hash).await?.ok_or_else(missing)?.files)
    }

    /// Reads the configured directory again and submits its pack.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn reload(&self) -> Result<Verdict, StoreError> {
        let files = match self.settings.dir.clone() {
            Some(dir) => {
                let read = offload("reading the rules", move || read_pack_dir(&dir).map_err(|error| error.to_string()));
                read.await.and_then(|read| read)
            }
            None => Err("no directory of rules is configured".to_owned()),
        };
        let choice = self.rules.choice();
        match files {
            // A signal that changes nothing must not make the rules stale because of a canary.
            Ok(files) if choice.canary.is_some() && files == self.files_of(choice.active.hash()).await? => {
                self.rules.took();
                Ok(Verdict { applied: true, hash: choice.active.hash().to_owned(), ..Verdict::default() })
            }
            Ok(files) => self.apply(Proposal { files, ..Proposal::default() }).await,
            Err(why) => {
                self.rules.refuse(why.clone());
                Ok(Verdict { refusal: Some(why), ..Verdict::default() })
            }
        }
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
        let proposal =
            Proposal { files: first_release::successor(&proposal.files).unwrap_or(proposal.files), ..proposal };
        let turn = self.turn().await?;
        let (verdict, rules) = self.judge(&proposal).await?;
        self.note_offer(author, &verdict, rules.as_ref());
        if proposal.dry_run {
            return Ok(verdict);
        }
        let Some(rules) = rules else { return Ok(self.refused(verdict)) };
        if let Some(objection) = verdict.objection.clone().filter(|_| !proposal.force) {
            return Ok(self.refused(Verdict { refusal: Some(objection), ..verdict }));
        }
        if author.is_some() {
            self.store.check_pause()?;
        }
        if rules.hash() == self.rules.current().hash() {
            // The same rules may have other tests.
            let mut tx = self.store.write().await?;
            tx.set_author(author);
            let (hash, files) = (rules.hash().to_owned(), proposal.files);
            tx.describe(format!("activated rules {hash:.12}"));
            tx.put_pack(&StoredPack { hash, files, stored_at: Timestamp::now() }).await?;
            tx.commit().await?;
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

    /// Activates rules, unless a host has since entered a state that they lack.
    async fn activate(
        self,
        turn: Turn,
        author: Option<Author>,
        rules: Arc<RuleSet>,
        files: Vec<PackFile>,
    ) -> Result<Stranded, StoreError> {
        let (mut tx, site) = self.store.write_alone().await?;
        tx.set_author(author.as_ref());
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
            hosts_evaluated: shadow.hosts,
            changes: shadow.changes,
            reworded: shadow.reworded.listed(),
            stranded: shadow.stranded,
            warnings: rules.unset_switches(&self.settings.switches).iter().map(ToString::to_string).collect(),
            ..Verdict::default()
        };
        if !verdict.stranded.is_empty() {
            let why = lacking(&verdict.stranded);
            return refuse(verdict, why);
        }
        let (changed, all, limit) = (verdict.changes.len(), verdict.hosts_evaluated, self.settings.changed_share);
        let objection = (changed as f64 > limit * f64::from(all)).then(|| {
            let percent = limit * 100.0;
            format!(
                "{changed} of {all} hosts would be decided differently, more than {percent:.0} %: insist with force"
            )
        });
        Ok((Verdict { objection, ..verdict }, Some(rules)))
    }
}

/// Names and states of hosts whose state a pack lacks.
type Stranded = Vec<(String, String)>;

fn stranded_by(site: &SiteCache, rules: &RuleSet) -> Stranded {
    site.after("").filter_map(|record| shadow::stranded(&record, rules)).collect()
}

fn lacking(stranded: &[(String, String)]) -> String {
    let noun = if stranded.len() == 1 { "host is in a state" } else { "hosts are in states" };
    format!("{} {noun} that the pack lacks", stranded.len())
}

/// Stores a pack and records that it is active.
async fn keep(tx: &mut Tx, rules: &RuleSet, files: Vec<PackFile>) -> Result<(), StoreError> {
    let now = Timestamp::now();
    tx.put_pack(&StoredPack { hash: rules.hash().to_owned(), files, stored_at: now }).await?;
    tx.use_pack(rules.hash(), now).await
}
