//! The three rule packs: the shipped one, a careless one that releases addresses without waiting for DPUs, and
//! one with a state of its own. The controller has to be safe with each.

use std::sync::{Arc, OnceLock};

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
    files: Vec<PackFile>,
    pub(crate) rules: Arc<RuleSet>,
}

impl Pack {
    fn of(name: &'static str, files: Vec<PackFile>) -> Result<Self> {
        let texts = files.iter().map(|file| (file.path.clone(), file.text.clone()));
        let rules = rules::load_files(texts, &LoadOptions::default()).map_err(|faults| anyhow!("{faults:?}"))?;
        Ok(Self { name, files, rules: Arc::new(rules) })
    }

    /// Loaded once for all simulations of this process.
    pub(crate) fn all() -> Result<&'static [Self; 3]> {
        static PACKS: OnceLock<[Pack; 3]> = OnceLock::new();
        if let Some(packs) = PACKS.get() {
            return Ok(packs);
        }
        let mut shipped = controller::read_pack_dir(&testbed::workspace().join("rules/managed_host"))?;
        shipped.retain(|file| file.path.ends_with(".rhai"));
        let mut careless = shipped.clone();
        for file in careless.iter_mut().filter(|file| file.path.starts_with("assigned")) {
            let gate = "    .pass(\"managed_host_config_synced\")\n";
            file.text = file.text.replace(&format!("{gate}    .pass(\"instance_config_synced\")\n"), "");
            if file.path == "assigned_release.rhai" {
                file.text = file.text.replace(gate, "");
            }
        }
        let detour = Self::of("detour", with_detour(shipped.clone()))?;
        let packs = [Self::of("shipped", shipped)?, Self::of("careless", careless)?, detour];
        ensure!(packs[0].rules.hash() != packs[1].rules.hash(), "the gates that careless rules lack have other names");
        Ok(PACKS.get_or_init(|| packs))
    }

    /// The shipped pack with a mistake: it takes a new host for clean. No operator chooses it.
    pub(crate) fn without_first_wipe() -> Result<&'static Self> {
        static PACK: OnceLock<Pack> = OnceLock::new();
        if let Some(pack) = PACK.get() {
            return Ok(pack);
        }
        let [shipped, ..] = Self::all()?;
        let mut files = shipped.files.clone();
        for file in &mut files {
            file.text = file.text.replace("h.host.is_new", "h.host.is_new && h.host.astra_nics_enabled.known");
        }
        let pack = Self::of("unwiping", files)?;
        Ok(PACK.get_or_init(|| pack))
    }

    /// The one that a controller starts with. A new site gets the shipped one.
    pub(crate) async fn last_active(store: &Store) -> Result<&'static Self> {
        let last = store.read().await?.pack_uses(1).await?.pop();
        if let Some(last) = last {
            let found = Self::all()?.iter().find(|pack| pack.rules.hash() == last.hash);
            let pack = found.map_or_else(Self::without_first_wipe, Ok)?;
            ensure!(pack.rules.hash() == last.hash, "the database names rules that nobody applied");
            return Ok(pack);
        }
        let ([shipped, ..], now, mut tx) = (Self::all()?, Timestamp::now(), store.write().await?);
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
