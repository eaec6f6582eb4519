//! Activates rule packs: they are read, checked, evaluated for all hosts without acting, and stored by content hash.
//!
//! A pack is refused, and the active rules stay, if it has errors, if its own tests fail, if it names actions that the
//! controller lacks, if hosts are in states that it lacks, or if it would change the decisions of too many hosts
//! without `force`.

mod active_rules;
mod draw;
mod files;
mod judge;
mod offload;
mod shadow;

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use rules::{LoadOptions, RuleSet};
use tokio::task::JoinError;
use tracing::{info, warn};

pub use active_rules::{ActiveRules, Offers};
pub use draw::draw_faults;
pub use files::{PackReadError, load_pack_dir, read_pack_dir};
pub use judge::Judge;
pub(crate) use judge::{is_withheld, undeclared, without_timer};
pub use shadow::Changed;

use crate::{
    DirtyHosts, Timestamp,
    store::{self, PackFile, SiteCache, Store, StoreError, StoredPack, Tx},
};
use files::{compile, failing_tests, with_actions};
use offload::{RejectedPack, examine, offload};

/// The site's rule packs.
pub struct RulePacks {
    store: Store,
    rules: Arc<ActiveRules>,
    dirty: DirtyHosts,
    settings: RuleSettings,
    /// One pack at a time.
    permit: Arc<tokio::sync::Mutex<()>>,
}

/// A pack to activate.
#[derive(Debug, Clone)]
pub struct Proposal {
    /// Its files, tests included.
    pub files: Vec<PackFile>,
    /// Only report what would happen.
    pub dry_run: bool,
    /// Activate it regardless of how many decisions it changes.
    pub force: bool,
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
}

/// Why a controller cannot start with rules.
#[derive(Debug, thiserror::Error)]
pub enum RulePackError {
    /// There is no pack.
    #[error("there are no rules: give `rules = \"DIRECTORY\"` in the config, or --rules")]
    None,
    /// The directory cannot be read.
    #[error(transparent)]
    Read(#[from] PackReadError),
    /// The pack has errors, and no earlier one is stored.
    #[error("the rules in {dir} are refused:\n{faults}")]
    Faults {
        /// Directory.
        dir: String,
        /// The errors, formatted.
        faults: String,
    },
    /// The last active pack cannot be used, and replacing it was not requested.
    #[error(
        "the rules that were active last, {hash}, cannot be used by this controller:\n{faults}\n\
         Other rules are not used automatically, because they may lack gates. Start the previous version \
         of the controller and apply rules that both can use, or put rules that work, e.g. these after a fix, into the \
         directory `rules` of the config and start with --replace-rules once"
    )]
    LastActive {
        /// Content hash.
        hash: String,
        /// Its errors, formatted.
        faults: String,
    },
    /// The directory's pack cannot replace the last active one.
    #[error("the rules in {dir} cannot replace those that were active last: {why}")]
    Replacement {
        /// Directory.
        dir: String,
        /// Tests that fail, or hosts in states that it lacks.
        why: String,
    },
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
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
    /// Starts with the last active pack, because an operator may have activated it. If the directory's pack was never
    /// active, it is submitted next, as on a reload. A new site uses the directory's pack.
    ///
    /// # Errors
    /// If there is no usable pack, or the last active one cannot be used and should not be replaced.
    pub async fn open(store: Store, dirty: DirtyHosts, settings: RuleSettings) -> Result<Self, RulePackError> {
        let settings = RuleSettings { options: with_actions(settings.options), ..settings };
        let mut tx = store.read().await?;
        let mut used: Vec<String> = tx.pack_uses(1_000).await?.into_iter().map(|used| used.hash).collect();
        let kept = match used.first() {
            Some(hash) => tx.pack(hash).await?,
            None => None,
        };
        drop(tx);
        let last = match used.first().map(|hash| last_active(hash, kept, &settings.options)).transpose() {
            Err(error) if settings.replace => {
                warn!(%error, "the rules that were active last will be replaced");
                let rules = replace_with_dir(&store, &settings).await?;
                used.push(rules.hash().to_owned());
                Some(rules)
            }
            last => last?,
        };
        let fresh = settings.dir.as_ref().map(|dir| compiled_dir(dir, &settings.options)).transpose();
        let (rules, offer) = match (last, fresh) {
            (Some(last), Ok(Some((rules, files)))) if !used.iter().any(|hash| hash == rules.hash()) => {
                (last, Some(Ok(files)))
            }
            (Some(last), Ok(_)) => (last, None),
            (Some(last), Err(error)) => (last, Some(Err(error))),
            (None, Ok(Some((rules, files)))) => {
                let mut tx = store.write().await?;
                keep(&mut tx, &rules, files).await?;
                tx.commit().await?;
                (rules, None)
            }
            (None, Ok(None)) => return Err(RulePackError::None),
            (None, Err(error)) => return Err(error),
        };
        let rules = Arc::new(ActiveRules::new(rules));
        let packs = Self { store, rules, dirty, settings, permit: Arc::default() };
        match offer {
            Some(Ok(files)) => {
                packs.apply(Proposal { files, dry_run: false, force: false }).await?;
            }
            Some(Err(error)) => {
                warn!(%error, "the rules that were active last stay");
                packs.rules.refuse(error.to_string());
            }
            None => {}
        }
        for unset in packs.rules.current().unset_switches(&packs.settings.switches) {
            warn!("{unset}");
        }
        Ok(packs)
    }

    /// Starts with rules that are loaded already, and were active last. For simulations, which start very often.
    #[must_use]
    pub fn resume(store: Store, dirty: DirtyHosts, settings: RuleSettings, rules: Arc<RuleSet>) -> Self {
        let settings = RuleSettings { options: with_actions(settings.options), ..settings };
        Self { store, rules: Arc::new(ActiveRules::new(rules)), dirty, settings, permit: Arc::default() }
    }

    /// The active rules, to share with the reconciler.
    #[must_use]
    pub fn rules(&self) -> &Arc<ActiveRules> {
        &self.rules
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
        match files {
            Ok(files) => self.apply(Proposal { files, dry_run: false, force: false }).await,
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
        let permit = Arc::clone(&self.permit).lock_owned().await;
        let (verdict, rules) = self.judge(&proposal).await?;
        if proposal.dry_run {
            return Ok(verdict);
        }
        let Some(rules) = rules else { return Ok(self.refused(verdict)) };
        if let Some(objection) = verdict.objection.clone().filter(|_| !proposal.force) {
            return Ok(self.refused(Verdict { refusal: Some(objection), ..verdict }));
        }
        if rules.hash() == self.rules.current().hash() {
            // The same rules may have other tests.
            let mut tx = self.store.write().await?;
            let (hash, files) = (rules.hash().to_owned(), proposal.files);
            tx.describe(format!("activated rules {hash:.12}"));
            tx.put_pack(&StoredPack { hash, files, stored_at: Timestamp::now() }).await?;
            // An activation of others may have been committed although its answer was lost.
            if tx.pack_uses(1).await?.first().is_none_or(|last| last.hash != rules.hash()) {
                tx.use_pack(rules.hash(), Timestamp::now()).await?;
            }
            tx.commit().await?;
            self.rules.took();
            return Ok(Verdict { applied: true, ..verdict });
        }
        let (store, active, dirty) = (self.store.clone(), Arc::clone(&self.rules), self.dirty.clone());
        // Runs to the end even if the caller is gone, because the active rules and the database have to agree.
        let swapping = tokio::spawn(store::by(store::author(), async move {
            let _permit = permit;
            swap(&store, &active, &dirty, rules, proposal.files).await
        }));
        let broke_off = |error: JoinError| StoreError::Failed { doing: "activating rules", fault: error.to_string() };
        let stranded = swapping.await.map_err(broke_off)??;
        if !stranded.is_empty() {
            let refusal = Some(lacking(&stranded));
            return Ok(self.refused(Verdict { stranded, refusal, ..verdict }));
        }
        info!(hash = verdict.hash, changes = verdict.changes.len(), "other rules are active");
        Ok(Verdict { applied: true, ..verdict })
    }

    fn refused(&self, verdict: Verdict) -> Verdict {
        let why = verdict.refusal.clone().unwrap_or_default();
        warn!(why, "rules refused");
        self.rules.refuse(why);
        verdict
    }

    async fn judge(&self, proposal: &Proposal) -> Result<(Verdict, Option<Arc<RuleSet>>), StoreError> {
        let refuse = |verdict: Verdict, why: String| Ok((Verdict { refusal: Some(why), ..verdict }, None));
        let rules = match examine(&proposal.files, &self.settings.options).await {
            Ok(rules) => Arc::new(rules),
            Err(RejectedPack { why, faults }) => return refuse(Verdict { faults, ..Verdict::default() }, why),
        };
        let shadow =
            shadow::shadow(&self.store, &self.settings.switches, self.rules.current(), Arc::clone(&rules)).await?;
        let verdict = Verdict {
            hash: rules.hash().to_owned(),
            hosts_evaluated: shadow.hosts,
            changes: shadow.changes,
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

/// Activates rules and reconciles all hosts again, unless a host has since entered a state that they lack. Transitions
/// of hosts also use write transactions, so none is decided by one rule set and committed under another.
async fn swap(
    store: &Store,
    active: &ActiveRules,
    dirty: &DirtyHosts,
    rules: Arc<RuleSet>,
    files: Vec<PackFile>,
) -> Result<Stranded, StoreError> {
    let (mut tx, site) = store.write_alone().await?;
    let stranded = stranded_by(&site, &rules);
    if !stranded.is_empty() {
        return Ok(stranded);
    }
    tx.describe(format!("activated rules {:.12}", rules.hash()));
    keep(&mut tx, &rules, files).await?;
    let former = active.current();
    active.swap(rules);
    tx.commit().await.inspect_err(|_| active.swap(former))?;
    active.took();
    dirty.mark_many(site.after("").map(|record| record.host.id.clone()));
    Ok(Vec::new())
}

fn stranded_by(site: &SiteCache, rules: &RuleSet) -> Stranded {
    site.after("").filter_map(|record| shadow::stranded(&record, rules)).collect()
}

/// Loads the last active pack.
fn last_active(hash: &str, kept: Option<StoredPack>, options: &LoadOptions) -> Result<RuleSet, RulePackError> {
    let refused = |faults| RulePackError::LastActive { hash: hash.to_owned(), faults };
    let kept = kept.ok_or_else(|| refused("the database no longer has them".to_owned()))?;
    compile(&kept.files, options).map_err(|faults| refused(faults.join("\n\n")))
}

/// Makes the directory's pack the active one, if its own tests pass and no host is in a state that it lacks. Its
/// decisions cannot be compared, because the last active pack cannot be loaded.
async fn replace_with_dir(store: &Store, settings: &RuleSettings) -> Result<RuleSet, RulePackError> {
    let dir = settings.dir.as_ref().ok_or(RulePackError::None)?;
    let (rules, files) = compiled_dir(dir, &settings.options)?;
    let refuse = |why| RulePackError::Replacement { dir: dir.display().to_string(), why };
    let failing = failing_tests(&files).unwrap_or_else(|faults| faults);
    if !failing.is_empty() {
        return Err(refuse(format!("{} of their own tests fail:\n{}", failing.len(), failing.join("\n"))));
    }
    let (mut tx, site) = store.write_alone().await?;
    let stranded = stranded_by(&site, &rules);
    if !stranded.is_empty() {
        let hosts: Vec<String> = stranded.iter().map(|(host, state)| format!("{host} in {state}")).collect();
        return Err(refuse(format!("{}:\n{}", lacking(&stranded), hosts.join("\n"))));
    }
    warn!(hash = rules.hash(), dir = %dir.display(), "the directory's rules are active, without the former gates");
    keep(&mut tx, &rules, files).await?;
    tx.commit().await?;
    Ok(rules)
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

/// Loads the pack in a directory, and returns it with its files.
fn compiled_dir(dir: &Path, options: &LoadOptions) -> Result<(RuleSet, Vec<PackFile>), RulePackError> {
    let files = read_pack_dir(dir)?;
    let refused =
        |faults: Vec<String>| RulePackError::Faults { dir: dir.display().to_string(), faults: faults.join("\n\n") };
    compile(&files, options).map(|rules| (rules, files)).map_err(refused)
}
