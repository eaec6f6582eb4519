//! An operator activates an edited pack, and takes it back.

use anyhow::{Result, bail, ensure};
use controller::{
    Timestamp,
    store::{PackFile, StoreError, StoredPack},
};
use proto::site::{ApplyRulesRequest, ApplyRulesResponse, RollbackRulesRequest, RuleFile, site_server::Site as _};
use tonic::{Request, Response, Status};

use crate::site::Site;

/// The controller refuses a pack with these words if a busy machine has used up its limit, which is in real time.
const OUT_OF_REAL_TIME: &str = "loading and testing the pack did not end within";
const ATTEMPTS: u32 = 10;

impl Site {
    /// Records that the site has run a pack before its active one, as a release without today's proofs has allowed. The
    /// site then accepts it although it is harmful, so that the interlocks are tried.
    pub(crate) async fn record_as_run_before(&self, files: &[PackFile]) {
        let texts = files.iter().map(|file| (file.path.clone(), file.text.clone()));
        let Ok(rules) = rules::load_files(texts, &rules::LoadOptions::default()) else { return };
        let recording = async {
            let now = Timestamp::now();
            let mut tx = self.controller.store.write().await?;
            let active = tx.pack_uses(1).await?.pop();
            tx.put_pack(&StoredPack { hash: rules.hash().to_owned(), files: files.to_vec(), stored_at: now }).await?;
            tx.use_pack(rules.hash(), now).await?;
            if let Some(active) = active {
                tx.use_pack(&active.hash, now).await?;
            }
            tx.commit().await?;
            Ok::<(), StoreError>(())
        };
        if let Err(error) = self.watch(recording).await {
            self.say("the pack's past is not recorded", &error.to_string());
        }
    }

    /// Activates a pack, however many decisions it changes. Returns false if the site refuses it.
    pub(crate) async fn apply_edited(&mut self, files: &[PackFile]) -> Result<bool> {
        let files = files.iter().map(|file| RuleFile { path: file.path.clone(), text: file.text.clone() }).collect();
        let request = ApplyRulesRequest { files, force: true, ..Default::default() };
        let apply = || self.controller.operators.apply_rules(Request::new(request.clone()));
        let Some(answer) = self.submit("the edited pack", apply).await? else { return Ok(false) };
        if !answer.applied {
            let first_fault = answer.faults.first().and_then(|fault| fault.lines().next()).unwrap_or_default();
            self.say("the edited pack is refused", &format!("{} {first_fault}", answer.refusal));
            self.count("edited packs refused");
            return Ok(false);
        }
        self.setup.edited.push(self.controller.rules.current());
        self.say("the edited pack is active", "");
        self.count("edited packs activated");
        Ok(true)
    }

    pub(crate) async fn roll_rules_back(&mut self) -> Result<()> {
        let hash = self.setup.packs[0].rules.hash().to_owned();
        let request = RollbackRulesRequest { hash, dry_run: false, force: true };
        let roll_back = || self.controller.operators.rollback_rules(Request::new(request.clone()));
        let Some(answer) = self.submit("the rollback", roll_back).await? else { return Ok(()) };
        ensure!(answer.applied, "the unedited rules are refused: {answer:?}");
        self.say("the rules are rolled back", "");
        self.count("edited packs rolled back");
        Ok(())
    }

    /// Returns the verdict on a pack, unless the call fails. A call that runs out of real time changes nothing and takes
    /// no simulated time, so it is repeated, and the story stays the same.
    async fn submit<F>(&self, what: &str, call: impl Fn() -> F) -> Result<Option<ApplyRulesResponse>>
    where
        F: Future<Output = Result<Response<ApplyRulesResponse>, Status>>,
    {
        for _ in 0..ATTEMPTS {
            match self.watch(call()).await {
                Ok(answer) if answer.get_ref().refusal.contains(OUT_OF_REAL_TIME) => {}
                Ok(answer) => {
                    if answer.get_ref().applied {
                        self.note_acceptance();
                    }
                    return Ok(Some(answer.into_inner()));
                }
                Err(status) => return self.refused(what, &status).map(|()| None),
            }
        }
        bail!("{OUT_OF_REAL_TIME} its limit in {ATTEMPTS} attempts")
    }
}
