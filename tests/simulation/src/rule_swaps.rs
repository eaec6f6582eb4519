//! Operators replace the active rule pack.

use anyhow::{Result, ensure};
use proto::site::site_server::Site as _;
use tonic::Request;

use crate::{packs::Pack, site::Site};

impl Site {
    /// One of the packs that are not active, and the active one.
    pub(crate) fn other_and_active_pack(&mut self) -> [&'static Pack; 2] {
        let mut packs: Vec<_> = self.setup.packs.iter().collect();
        packs.sort_by_key(|pack| pack.rules.hash() == self.controller.rules.current().hash());
        [packs[self.rng.usize(..2)], packs[2]]
    }

    /// Applies rules with a mistake that the simulation has to find.
    pub(crate) async fn drop_first_wipe(&self) -> Result<()> {
        let pack = Pack::without_first_wipe()?;
        self.record_as_run_before(&pack.files).await;
        let request = Request::new(pack.request());
        let answer = self.watch(self.controller.operators.apply_rules(request)).await?.into_inner();
        ensure!(answer.applied, "the rules without a first wipe are refused: {answer:?}");
        // The controller offers no new host under any rules, so it has to forget which hosts are new.
        let forgetting = async {
            let mut tx = self.controller.store.write().await?;
            for host in self.hosts.iter().filter(|host| host.is_new) {
                tx.remove_finding(&host.id, rules::Host::is_new).await?;
            }
            tx.commit().await
        };
        self.watch(forgetting).await?;
        Ok(())
    }

    /// An operator applies another pack, and the former one again if that fails.
    pub(crate) async fn swap_rules(&mut self) -> Result<()> {
        // A second operator would wait for the first.
        if !self.busy.insert("rules".to_owned()) {
            return Ok(());
        }
        if self.fails(30) {
            self.plan_fault(3);
        }
        for pack in self.other_and_active_pack() {
            let (what, operators) = (format!("the {} rules", pack.name), self.controller.operators.clone());
            match self.call(async move { operators.apply_rules(Request::new(pack.request())).await }).await? {
                Err(status) => self.refused(&format!("applying {what}"), &status)?,
                Ok(answer) if !answer.get_ref().applied => {
                    let answer = answer.into_inner();
                    let has_cause = !answer.stranded.is_empty() || answer.refusal.starts_with("a canary");
                    ensure!(has_cause, "{what} are refused: {answer:?}");
                    self.say(&format!("{what} are refused"), &answer.refusal);
                    break;
                }
                Ok(_) => {
                    self.say(&format!("{what} are applied"), "");
                    self.count("rule packs swapped");
                    let next = self.watch(Pack::last_active(&self.controller.store, self.setup.packs)).await?.name;
                    ensure!(next == pack.name, "{what} are shown as applied, but a restart brings the {next} ones");
                    break;
                }
            }
        }
        self.busy.remove("rules");
        Ok(())
    }
}
