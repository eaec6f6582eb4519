//! Which rules a controller starts with: those that decided last, and the configured directory's if they are new.

use std::{path::Path, sync::Arc, time::Duration};

use rules::{Diagnostic, LoadOptions, RuleSet};
use store::{Author, CanaryOutcome, DirtyHosts, PackFile, Store, StoreError, StoredCanary, StoredPack};
use tracing::warn;

use super::{
    active_rules::ActiveRules,
    baseline::Baseline,
    choice::{PackChoice, stranded},
    draw::draw_faults,
    files::{PackReadError, compile, failing_tests, read_pack_dir, with_actions},
    first_release,
    handle::{RulePacks, RuleSettings},
    keep,
    known::known_packs,
    layers::completed,
    offload::offload_for,
    proofs::Proofs,
    proposal::{Proposal, lacking, stranded_by},
    running_canary::Canary,
    shipped::{ShippedPack, missing_corrections},
    unread::warn_of_unread_files,
};
use crate::change::ChangeContext;

/// Why a controller cannot start with rules.
#[derive(Debug, thiserror::Error)]
pub enum RulePackError {
    /// There is no pack. Not returned, because the built-in one is the default.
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
         directory `rules` of the config and start with --replace-rules once. `sitectl rules pull DIR --config FILE` \
         gets these from the database"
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

/// What a start does with the configured directory of rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PackDirectory {
    /// Its pack is submitted if it is new.
    Offered,
    /// Nobody has asked for this start, so an edit may be half done. It waits for the next reload.
    Ignored,
}

impl RulePacks {
    /// Starts with the last active pack, because an operator may have activated it. If the directory's pack was never
    /// active or tried, it is submitted next, as on a reload. A new site uses the directory's pack, or without a
    /// directory the built-in one.
    ///
    /// # Errors
    /// If there is no usable pack, or the last active one cannot be used and should not be replaced.
    pub async fn open(store: Store, dirty: DirtyHosts, settings: RuleSettings) -> Result<Self, RulePackError> {
        Self::open_exempting(store, dirty, settings, Vec::new(), PackDirectory::Offered).await
    }

    /// Is like [`Self::open`], for a site whose settings allow `exempt_rules` to interrupt tenants.
    pub(crate) async fn open_exempting(
        store: Store,
        dirty: DirtyHosts,
        settings: RuleSettings,
        exempt_rules: Vec<String>,
        directory: PackDirectory,
    ) -> Result<Self, RulePackError> {
        let mut settings = RuleSettings { options: with_actions(settings.options), ..settings };
        let mut tx = store.read().await?;
        if tx.is_from_first_release().await?
            && let Some(warning) = first_release::turn_unset_switches_off(&mut settings.switches)
        {
            warn!("{warning}");
        }
        let last_hash = tx.pack_uses(1).await?.pop().map(|used| used.hash);
        let kept = match &last_hash {
            Some(hash) => tx.pack(hash).await?,
            None => None,
        };
        let mut known = known_packs(&mut tx).await?;
        drop(tx);
        let is_dir_active = is_same_pack(settings.dir.as_deref(), kept.as_ref());
        let last = match last_hash.as_ref().map(|hash| last_active(hash, kept, &settings.options)).transpose() {
            Err(error) if settings.replace => {
                warn!(%error, "the rules that were active last will be replaced");
                let rules = replace_with_dir(&store, &settings, &exempt_rules).await?;
                known.push(rules.hash().to_owned());
                Some(rules)
            }
            last => {
                let last = last?;
                if let Some((rules, files)) = &last
                    && last_hash.as_deref() == Some(first_release::HASH)
                {
                    warn!("{}", first_release::REPLACED);
                    let mut tx = ChangeContext::new(&store, None).begin().await?;
                    keep(&mut tx, rules, files.clone()).await?;
                    tx.commit().await?;
                }
                last.map(|(rules, _)| rules)
            }
        };
        settings.dir.iter().for_each(|dir| warn_of_unread_files(dir));
        let fresh = match &settings.dir {
            // Those files are loaded already, and are no new offer.
            Some(_) if is_dir_active => Ok(None),
            Some(_) if directory == PackDirectory::Ignored && last.is_some() => Ok(None),
            Some(dir) => compiled_dir(dir, &settings.options).map(Some),
            None => Ok(None),
        };
        let (rules, offer) = match (last, fresh) {
            (Some(last), Ok(Some((rules, files)))) if !known.iter().any(|hash| hash == rules.hash()) => {
                (last, Some(Ok(files)))
            }
            (Some(last), Ok(_)) => (last, None),
            (Some(last), Err(error)) => (last, Some(Err(error))),
            (None, Ok(fresh)) => {
                let (rules, files) = fresh.map_or_else(|| built_in(&settings.options), Ok)?;
                let rules = Box::pin(proved(rules, settings.dir.as_deref(), &exempt_rules)).await?;
                let mut tx = ChangeContext::new(&store, None).begin().await?;
                keep(&mut tx, &rules, files).await?;
                tx.commit().await?;
                (rules, None)
            }
            (None, Err(error)) => return Err(error),
        };
        let rules = Arc::new(ActiveRules::new(rules));
        let packs =
            Self { store, rules, dirty, settings, exempt_rules, permit: Arc::default(), dry_runs: Arc::default() };
        packs.resume_canary(&[]).await?;
        match offer {
            Some(Ok(files)) => {
                packs.apply(Proposal { files, ..Proposal::default() }).await?;
            }
            Some(Err(error)) => {
                warn!(%error, "the rules that were active last stay");
                packs.rules.refuse(error.to_string());
            }
            None => {}
        }
        for warning in packs.rules.current().site_warnings(&packs.settings.switches) {
            warn!("{warning}");
        }
        for guard in packs.rules.current().failing_guards() {
            warn!("{guard}");
        }
        Ok(packs)
    }

    /// Loads the last active pack and that of the directory, and returns the one that a start would begin with, and
    /// warnings about it.
    ///
    /// # Errors
    /// If one of them cannot be used.
    pub fn check(active: Option<StoredPack>, settings: &RuleSettings) -> Result<(RuleSet, Vec<String>), RulePackError> {
        let options = with_actions(settings.options.clone());
        let is_replaced = active.as_ref().is_some_and(|pack| pack.hash == first_release::HASH);
        let last = active.map(|pack| last_active(&pack.hash.clone(), Some(pack), &options)).transpose();
        let last = if settings.replace { last.unwrap_or_default() } else { last? };
        let fresh = settings.dir.as_ref().map(|dir| compiled_dir(dir, &options)).transpose()?;
        let (rules, files) = last.or(fresh).map_or_else(|| built_in(&options), Ok)?;
        let replaced = is_replaced.then(|| first_release::REPLACED.to_owned());
        Ok((rules, replaced.into_iter().chain(missing_corrections(&files)).collect()))
    }

    /// Starts with rules that are loaded already, and were active last. For simulations, which start very often.
    #[must_use]
    pub fn resume(store: Store, dirty: DirtyHosts, settings: RuleSettings, rules: Arc<RuleSet>) -> Self {
        let settings = RuleSettings { options: with_actions(settings.options), ..settings };
        Self {
            store,
            rules: Arc::new(ActiveRules::new(rules)),
            dirty,
            settings,
            exempt_rules: Vec::new(),
            permit: Arc::default(),
            dry_runs: Arc::default(),
        }
    }

    /// Goes on with the last canary, if its pack still decides hosts. That is loaded unless it is among `loaded`.
    pub async fn resume_canary(&self, loaded: &[Arc<RuleSet>]) -> Result<(), StoreError> {
        let Some(mut stored) = self.store.read().await?.canaries(1).await?.pop() else { return Ok(()) };
        let (active, site) = (self.rules.current(), self.store.cached().await?);
        let mut hosts = stored.hosts.iter().filter_map(|host| site.host(host));
        if stored.end.is_some() && hosts.all(|record| stranded(&record, &active).is_none()) {
            return Ok(());
        }
        let rules = match loaded.iter().find(|rules| rules.hash() == stored.hash) {
            Some(rules) => Ok(Arc::clone(rules)),
            None => compile(&self.files_of(&stored.hash).await?, &self.settings.options).map(Arc::new),
        };
        let obstacle = match &rules {
            Err(faults) => {
                warn!(hash = stored.hash, "the canary's rules cannot be used:\n{}", faults.join("\n\n"));
                Some("this controller cannot use its rules")
            }
            Ok(_) => (stored.base != active.hash()).then_some("the rules that it was tried against were replaced"),
        };
        if stored.end.is_none()
            && let Some(why) = obstacle
        {
            warn!(hash = stored.hash, why, "the canary is reverted");
            stored = self.revert_unstarted(&stored, why).await?;
        }
        let canary = rules.ok().map(|rules| Arc::new(Canary::new(rules, stored)));
        self.rules.swap(PackChoice { active, canary });
        Ok(())
    }

    /// Ends a canary that decides no host in this process.
    async fn revert_unstarted(&self, running: &StoredCanary, why: &str) -> Result<StoredCanary, StoreError> {
        let mut tx = self.changes(Some(&Author::controller(why))).begin().await?;
        let ended = super::canary::store_end(&mut tx, running, CanaryOutcome::Reverted).await?;
        tx.commit().await?;
        Ok(ended)
    }
}

/// A loaded pack, with its files.
type Loaded = (RuleSet, Vec<PackFile>);

/// Returns true if a directory has exactly the files of a stored pack.
fn is_same_pack(dir: Option<&Path>, stored: Option<&StoredPack>) -> bool {
    let (Some(dir), Some(stored)) = (dir, stored) else { return false };
    read_pack_dir(dir).is_ok_and(|files| completed(files) == stored.files)
}

/// Loads the last active pack.
fn last_active(hash: &str, kept: Option<StoredPack>, options: &LoadOptions) -> Result<Loaded, RulePackError> {
    let refused = |faults| RulePackError::LastActive { hash: hash.to_owned(), faults };
    let kept = kept.ok_or_else(|| refused("the database no longer has them".to_owned()))?;
    load(kept.files, options).map_err(refused)
}

/// Makes the directory's or the built-in pack the active one, if its own tests pass and no host is in a state that it lacks. Its
/// decisions cannot be compared, because the last active pack cannot be loaded.
async fn replace_with_dir(
    store: &Store,
    settings: &RuleSettings,
    exempt_rules: &[String],
) -> Result<RuleSet, RulePackError> {
    let (dir, (rules, files)) = match &settings.dir {
        Some(dir) => (dir.as_path(), compiled_dir(dir, &settings.options)?),
        None => (Path::new(BUILT_IN), built_in(&settings.options)?),
    };
    let refuse = |why| RulePackError::Replacement { dir: dir.display().to_string(), why };
    let rules = Box::pin(proved(rules, Some(dir), exempt_rules)).await?;
    let failing = failing_tests(&files, &rules, &settings.options);
    if !failing.is_empty() {
        return Err(refuse(format!("{} of their own tests fail:\n{}", failing.len(), failing.join("\n"))));
    }
    let (mut tx, site) = ChangeContext::new(store, None).begin_alone().await?;
    let stranded = stranded_by(&site, &rules);
    if !stranded.is_empty() {
        let hosts: Vec<String> = stranded.iter().map(|(host, state)| format!("{host} in {state}")).collect();
        return Err(refuse(format!("{}:\n{}", lacking(&stranded), hosts.join("\n"))));
    }
    warn!(hash = rules.hash(), dir = %dir.display(), "the directory's rules are active in place of the last active pack");
    keep(&mut tx, &rules, files).await?;
    tx.commit().await?;
    Ok(rules)
}

/// What errors call the built-in pack, in place of a directory.
const BUILT_IN: &str = "the built-in pack";

/// Loads the built-in pack, which fails only because of the site's timeouts or limits.
fn built_in(options: &LoadOptions) -> Result<Loaded, RulePackError> {
    load(ShippedPack::current().files(), options)
        .map_err(|faults| RulePackError::Faults { dir: BUILT_IN.to_owned(), faults })
}

/// Loads the pack in a directory.
fn compiled_dir(dir: &Path, options: &LoadOptions) -> Result<Loaded, RulePackError> {
    load(read_pack_dir(dir)?, options)
        .map_err(|faults| RulePackError::Faults { dir: dir.display().to_string(), faults })
}

/// Proves a pack that is activated without a proposal.
async fn proved(rules: RuleSet, dir: Option<&Path>, exempt_rules: &[String]) -> Result<RuleSet, RulePackError> {
    let dir = dir.unwrap_or(Path::new(BUILT_IN)).to_owned();
    let shown_dir = dir.display().to_string();
    let exempt_rules = exempt_rules.to_vec();
    // A start has no other rules to fall back on, so it has no time limit.
    let proving = offload_for(Duration::MAX, "proving the rules", move || {
        for warning in prove_for_start(&rules, Baseline::FirstStart, Some(&dir), &exempt_rules)? {
            warn!("{warning}");
        }
        Ok(rules)
    });
    proving.await.map_err(|faults| RulePackError::Faults { dir: shown_dir, faults })?
}

/// Returns warnings about what is not proved of the rules that a controller starts with. `dir` names them in errors.
///
/// # Errors
/// If they have a violation that the baseline lacks.
pub fn prove_for_start(
    rules: &RuleSet,
    baseline: Baseline<'_>,
    dir: Option<&Path>,
    exempt_rules: &[String],
) -> Result<Vec<Diagnostic>, RulePackError> {
    let proofs = Proofs::unless_shipped(rules, baseline, exempt_rules);
    proofs.check(rules).map_err(|violated| RulePackError::Faults {
        dir: dir.unwrap_or(Path::new(BUILT_IN)).display().to_string(),
        faults: draw_faults(&violated, false).join("\n\n"),
    })?;
    Ok(proofs.unproved())
}

/// Loads a pack, or that which has taken its place. Errors are formatted, and say if an upgrade of the pack is due.
fn load(files: Vec<PackFile>, options: &LoadOptions) -> Result<Loaded, String> {
    let files = completed(first_release::successor(&files).unwrap_or(files));
    match compile(&files, options) {
        Ok(rules) => Ok((rules, files)),
        Err(faults) => Err(Vec::from_iter(faults.into_iter().chain(missing_corrections(&files))).join("\n\n")),
    }
}
