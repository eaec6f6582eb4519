//! What a simulation does to a store: it decides when each transaction begins, and which statements and commits fail.
//! Production has none of this.

use std::{fmt::Debug, io, sync::Arc};

use async_trait::async_trait;

use super::{HostRecord, Store};

/// Interferes with the transactions of a store.
#[async_trait]
pub trait Interference: Debug + Send + Sync {
    /// Called before a transaction begins, which waits for it.
    async fn before_transaction(&self);

    /// Whether the next statement reaches the database. If not, it fails.
    fn statement(&self) -> bool;

    /// What becomes of the next commit.
    fn commit(&self) -> CommitFate;
}

/// What becomes of a commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommitFate {
    /// The database answers.
    Answered,
    /// It fails, and nothing is written.
    Refused,
    /// It is done, but the answer is lost.
    Unanswered,
}

impl Store {
    /// Interferes with all transactions from now on. For simulations; only the first call has an effect.
    pub fn interfere(&self, interference: Arc<dyn Interference>) {
        let _ = self.load().interference.set(interference);
    }

    /// All hosts in any order, unless the site has to be read first. For simulations, which look after every step.
    #[must_use]
    pub fn hosts_in_memory(&self) -> Option<Vec<Arc<HostRecord>>> {
        self.known_site().map(|site| site.all())
    }

    pub(super) async fn before_transaction(&self) {
        if let Some(interference) = self.load().interference.get() {
            interference.before_transaction().await;
        }
    }
}

/// The error of a connection that breaks.
pub(super) fn lost() -> sqlx::Error {
    io::Error::from(io::ErrorKind::ConnectionReset).into()
}
