//! What a simulation does to a store: it decides when each transaction begins, and which statements and commits fail.
//! Production has none of this.

use std::{fmt::Debug, io};

use async_trait::async_trait;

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

/// The error of a connection that breaks.
pub(crate) fn lost() -> sqlx::Error {
    io::Error::from(io::ErrorKind::ConnectionReset).into()
}
