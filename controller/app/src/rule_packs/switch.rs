//! Changes which packs decide, in memory and in the database together. For this module.

use std::sync::Arc;

use fleet::SiteCache;
use store::{Author, StoreError};
use tracing::warn;
use types::Timestamp;

use super::{
    choice::PackChoice,
    handle::{LastCommit, RulePacks, Turn},
    touched::touched_hosts,
};
use crate::change::{Change, ChangeContext};

impl RulePacks {
    /// Changes of packs and canaries on behalf of an author.
    pub(super) fn changes<'a>(&self, author: Option<&'a Author>) -> ChangeContext<'_, 'a> {
        ChangeContext::new(&self.store, author).with_dirty(&self.dirty)
    }

    /// Waits for other changes to end. Afterwards the database says the same as memory.
    pub(super) async fn turn(&self) -> Result<Turn, StoreError> {
        let mut turn = Arc::clone(&self.permit).lock_owned().await;
        if *turn == LastCommit::Failed {
            self.undo_in_database().await?;
            *turn = LastCommit::Answered;
        }
        Ok(turn)
    }

    /// Commits a change that stores `choice`, and marks the hosts that it touches. Transitions of hosts also use write
    /// transactions, so none is decided by one rule set and committed under another.
    pub(super) async fn switch(
        &self,
        mut turn: Turn,
        tx: Change<'_>,
        site: &SiteCache,
        choice: PackChoice,
    ) -> Result<(), StoreError> {
        let choice = Arc::new(choice);
        let former = self.rules.swap(Arc::clone(&choice));
        let done = tx.commit().await;
        if done.is_err() {
            self.rules.swap(Arc::clone(&former));
            *turn = LastCommit::Failed;
        }
        // Also then: hosts may have been decided by the new choice meanwhile.
        self.dirty.mark_many(touched_hosts(site.after(""), &former, &choice));
        done
    }

    /// The caller has heard that the change failed, and hosts have gone on without it: a restart must not bring it.
    async fn undo_in_database(&self) -> Result<(), StoreError> {
        let choice = self.rules.choice();
        let running = choice.canary.as_ref().map(|canary| &canary.stored).filter(|stored| stored.end.is_none());
        let mut tx = self.changes(Some(&Author::controller("the database did not confirm it"))).begin().await?;
        let has_active = tx.pack_uses(1).await?.pop().is_some_and(|last| last.hash == choice.active.hash());
        if has_active && tx.canaries(1).await?.pop().filter(|last| last.end.is_none()).as_ref() == running {
            return tx.confirm().await;
        }
        warn!("a change of rules that failed is in the database, and is undone there");
        tx.describe("undid the last change of rules");
        if !has_active {
            tx.use_pack(choice.active.hash(), Timestamp::now()).await?;
        }
        tx.delete_running_canary().await?;
        if let Some(running) = running {
            tx.put_canary(running).await?;
        }
        tx.commit().await
    }
}

/// Runs a change to its end even if the caller is gone, because memory and database have to agree.
pub(super) async fn to_the_end<T: Send + 'static>(
    change: impl Future<Output = T> + Send + 'static,
) -> Result<T, StoreError> {
    let ended = tokio::spawn(change).await;
    ended.map_err(|error| StoreError::Failed { doing: "changing the rules", fault: error.to_string() })
}
