//! Operators swap two rule packs: the shipped one, and a careless one that releases addresses without waiting for DPUs.
//! The controller has to be safe with both.

use std::sync::{Arc, OnceLock};

use anyhow::{Context as _, Result, anyhow, ensure};
use controller::store::{PackFile, Store};
use proto::site::{ApplyRulesRequest, RuleFile, site_server::Site as _};
use rules::{LoadOptions, RuleSet};
use tonic::Request;

use crate::site::Site;

pub(crate) struct Pack {
    name: &'static str,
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
    fn both() -> Result<&'static [Self; 2]> {
        static PACKS: OnceLock<[Pack; 2]> = OnceLock::new();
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
        let packs = [Self::of("shipped", shipped)?, Self::of("careless", careless)?];
        ensure!(packs[0].rules.hash() != packs[1].rules.hash(), "the gates that careless rules lack have other names");
        Ok(PACKS.get_or_init(|| packs))
    }

    /// The one that a controller starts with.
    pub(crate) async fn last_active(store: &Store) -> Result<&'static Self> {
        let last = store.read().await?.pack_uses(1).await?.pop();
        let is_last = |pack: &&Self| last.as_ref().is_none_or(|last| last.hash == pack.rules.hash());
        Self::both()?.iter().find(is_last).context("the database names rules that nobody applied")
    }
}

impl Site {
    /// An operator applies the other pack, and the former one again if that fails.
    pub(crate) async fn swap_rules(&mut self) -> Result<()> {
        // A second operator would wait for the first.
        if !self.busy.insert("rules".to_owned()) {
            return Ok(());
        }
        let mut packs = Pack::both()?.each_ref();
        packs.sort_by_key(|pack| pack.rules.hash() == self.controller.rules.current().hash());
        if self.fails(30) {
            self.plan_fault(3);
        }
        for pack in packs {
            let files = pack.files.iter().map(|file| RuleFile { path: file.path.clone(), text: file.text.clone() });
            let request = ApplyRulesRequest { files: files.collect(), dry_run: false, force: true };
            let (what, operators) = (format!("the {} rules", pack.name), self.controller.operators.clone());
            match self.call(async move { operators.apply_rules(Request::new(request)).await }).await? {
                Err(status) => self.refused(&format!("applying {what}"), &status)?,
                Ok(answer) => {
                    ensure!(answer.get_ref().applied, "{what} are refused: {answer:?}");
                    self.say(&format!("{what} are applied"), "");
                    self.count("rule packs swapped");
                    let next = self.watch(Pack::last_active(&self.controller.store)).await?.name;
                    ensure!(next == pack.name, "{what} are shown as applied, but a restart brings the {next} ones");
                    break;
                }
            }
        }
        self.busy.remove("rules");
        Ok(())
    }
}
