//! The three rule packs: the shipped one, a careless one that releases addresses without waiting for DPUs, and
//! one with a state of its own. The controller has to be safe with each.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, OnceLock, PoisonError},
};

use anyhow::{Result, anyhow, ensure};
use controller::{
    Timestamp,
    store::{PackFile, Store, StoredPack},
};
use proto::site::{ApplyRulesRequest, RuleFile};
use rules::{LoadOptions, RuleSet};

/// The state that only one pack has.
pub(crate) const DETOUR: &str = "Assigned/Detour";

pub(crate) struct Pack {
    pub(crate) name: &'static str,
    pub(crate) files: Vec<PackFile>,
    pub(crate) rules: Arc<RuleSet>,
}

/// The times of a site whose machines are quick.
pub(crate) fn hasty_options() -> LoadOptions {
    let timeouts = ["power_down_wait", "uefi_boot_wait", "dpu_wait_time"].map(|name| (name.to_owned(), 20));
    LoadOptions { timeouts: timeouts.into(), ..LoadOptions::default() }
}

impl Pack {
    fn of(name: &'static str, files: Vec<PackFile>) -> Result<Self> {
        Self::with(name, files, &LoadOptions::default())
    }

    fn with(name: &'static str, files: Vec<PackFile>, options: &LoadOptions) -> Result<Self> {
        let texts = files.iter().map(|file| (file.path.clone(), file.text.clone()));
        let rules = rules::load_files(texts, options).map_err(|faults| anyhow!("the rules do not load:\n{faults}"))?;
        Ok(Self { name, files, rules: Arc::new(rules) })
    }

    /// The packs that are made from the one in `dir`, or from the shipped one, which comes first. A careless run has only
    /// that. They are loaded once for all simulations of this process.
    pub(crate) fn all(dir: Option<&Path>, is_careless: bool) -> Result<&'static [Self]> {
        let purpose = if is_careless { "careless" } else { "search" };
        Self::load_once(dir, purpose, |mut shipped| {
            // The interlocks are to be tried, and invariants would refuse the mistakes before them.
            shipped.retain(|file| !file.path.starts_with("never_"));
            if is_careless { Ok(vec![Self::with("shipped", shipped, &hasty_options())?]) } else { Self::three(shipped) }
        })
    }

    /// Returns the one pack of a year, which keeps its invariants. The shipped one gets the site's own steps.
    pub(crate) fn whole(dir: Option<&Path>, options: &LoadOptions) -> Result<&'static [Self]> {
        Self::load_once(dir, "year", |mut files| {
            if dir.is_none() {
                let text = include_str!("../year/site_steps.rhai").to_owned();
                files.push(PackFile { path: "year_steps.rhai".to_owned(), text });
            }
            Ok(vec![Self::with("shipped", files, options)?])
        })
    }

    fn load_once(
        dir: Option<&Path>,
        purpose: &'static str,
        load: impl FnOnce(Vec<PackFile>) -> Result<Vec<Self>>,
    ) -> Result<&'static [Self]> {
        static PACKS: Mutex<BTreeMap<(PathBuf, &str), &[Pack]>> = Mutex::new(BTreeMap::new());
        let dir = dir.map_or_else(|| testbed::workspace().join("rules/managed_host"), Path::to_owned);
        let key = (dir.clone(), purpose);
        let mut loaded = PACKS.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(packs) = loaded.get(&key) {
            return Ok(packs);
        }
        let mut files = app::rule_packs::with_shipped_layer(controller::read_pack_dir(&dir)?)?;
        files.retain(|file| file.path.ends_with(".rhai"));
        Ok(loaded.entry(key).or_insert(load(files)?.leak()))
    }

    fn three(shipped: Vec<PackFile>) -> Result<Vec<Self>> {
        let mut careless = shipped.clone();
        for file in careless.iter_mut().filter(|file| file.path.starts_with("assigned")) {
            let gate = "    .pass(\"managed_host_config_synced\")\n";
            file.text = file.text.replace(&format!("{gate}    .pass(\"instance_config_synced\")\n"), "");
            if file.path == "assigned_release.rhai" {
                file.text = file.text.replace(gate, "");
            }
        }
        let detour = Self::of("detour", with_detour(shipped.clone()))?;
        let packs = vec![Self::of("shipped", shipped)?, Self::of("careless", careless)?, detour];
        ensure!(packs[0].rules.hash() != packs[1].rules.hash(), "the gates that careless rules lack have other names");
        Ok(packs)
    }

    /// Whether it says what hosts boot.
    pub(crate) fn declares_boots(&self) -> bool {
        self.files.iter().any(|file| file.text.contains("\nboots("))
    }

    /// Whether a tenant can change a network that a DPU has refused from the start.
    pub(crate) fn takes_early_updates(&self) -> bool {
        self.files.iter().any(|file| file.text.contains("updates_promoted"))
    }

    /// The shipped pack with a mistake: it takes a new host for clean. No operator chooses it.
    pub(crate) fn without_first_wipe() -> Result<&'static Self> {
        static PACK: OnceLock<Pack> = OnceLock::new();
        if let Some(pack) = PACK.get() {
            return Ok(pack);
        }
        let mut files = Self::all(None, false)?[0].files.clone();
        for file in &mut files {
            file.text = file.text.replace("h.host.is_new", "h.host.is_new && h.host.astra_nics_enabled.known");
        }
        let pack = Self::of("unwiping", files)?;
        Ok(PACK.get_or_init(|| pack))
    }

    /// The one that a controller starts with. A new site gets the shipped one.
    pub(crate) async fn last_active(store: &Store, packs: &'static [Self]) -> Result<&'static Self> {
        let last = store.read().await?.pack_uses(1).await?.pop();
        if let Some(last) = last {
            let found = packs.iter().find(|pack| pack.rules.hash() == last.hash);
            let pack = found.map_or_else(Self::without_first_wipe, Ok)?;
            ensure!(pack.rules.hash() == last.hash, "the database names rules that nobody applied");
            return Ok(pack);
        }
        let (shipped, now, mut tx) = (&packs[0], Timestamp::now(), store.write().await?);
        let hash = shipped.rules.hash();
        tx.put_pack(&StoredPack { hash: hash.to_owned(), files: shipped.files.clone(), stored_at: now }).await?;
        tx.use_pack(hash, now).await?;
        tx.commit().await?;
        Ok(shipped)
    }

    /// The request to apply it, whatever it changes.
    pub(crate) fn request(&self) -> ApplyRulesRequest {
        let files = self.files.iter().map(|file| RuleFile { path: file.path.clone(), text: file.text.clone() });
        ApplyRulesRequest { files: files.collect(), force: true, ..Default::default() }
    }
}

/// A host that gets an instance first waits for some minutes in a new state.
fn with_detour(mut files: Vec<PackFile>) -> Vec<PackFile> {
    let first = "\"Assigned/WaitingForNetworkSegmentToBeReady\"";
    for file in &mut files {
        match file.path.as_str() {
            "ready.rhai" => {
                file.text = file.text.replace(first, &format!("\"{DETOUR}\""));
                file.text += &format!(
                    "state(\"{DETOUR}\").sla(minutes(30)).go({first}).when(|h| h.state.elapsed >= minutes(4)).wait(\"Detour\");"
                );
            }
            "tenants.rhai" => file.text = file.text.replace(first, &format!("{first}, \"{DETOUR}\"")),
            _ => {}
        }
    }
    files
}
