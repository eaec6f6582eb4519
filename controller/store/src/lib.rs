//! The database of a site. It is the only crate that knows SQL, and must not know how rules decide, nor roles or gRPC.
//!
//! All work happens in a [`Tx`]: a write transaction that takes its lock at the start, or a read transaction with a
//! consistent snapshot of the database. Rows are changed by compare-and-set on the version that was read; on
//! [`StoreError::Conflict`], the caller reads them again and retries. Any call can fail because the database does.
//!
//! ```text
//! admin     opening, migrations, older formats, backup and restore
//! leader    the lock and term of the one controller that works on a database; the standby
//! tables    the statements
//! writer    transactions, commit groups, and the cache's updates
//! logins    the file with the BMCs' passwords
//! sql       connections, rows and batches
//! ```

mod admin;
mod dirty_hosts;
mod error;
mod leader;
mod logins;
mod released;
mod sql;
mod tables;
mod writer;

pub use admin::{
    BackupError, Copied, Inspected, back_up, back_up_if_due, back_up_logins, restore, restore_external, restore_logins,
};
pub use dirty_hosts::DirtyHosts;
pub use error::{Result, StoreError};
pub use leader::{Contender, LeadClaim, LeaderLock, WaitPolicy, check_login_file, login_file_of};
#[allow(deprecated, reason = "a released name stays")]
pub use released::note_restored;
pub use sql::{CommitFate, DatabaseLoad, Interference};
pub use tables::INSTALLED;
pub use tables::{
    Added, AuditEvent, AuditFilter, BmcKey, CanaryEnd, CanaryOutcome, CanaryPlan, DecisionBatch, DeletedHost,
    EnrolmentToken, ExpectedHost, Expired, InstanceChange, LoginAttempt, LoginOutcome, PackFile, PackUse, RELEASED,
    Retained, Retention, StoredCanary, StoredPack, TokenSecret, WipeFilter,
};
pub use writer::{AuditBudgets, Author, Disk, LeaderLease, Priority, Replica, Reserve, Store, Tx};
