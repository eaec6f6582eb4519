//! Transactions, and the one path on which the site changes.
//!
//! ```text
//! Store::write -> a turn in the open commit group -> statements, which note what they touch -> Tx::commit
//!   -> the group's committer reads what was touched again -> COMMIT -> the cache is updated -> the callers are answered
//! ```
//!
//! The statements are methods of [`Tx`] in `tables`.

mod audit_budget;
mod author;
mod begin;
mod cached_table;
mod commit;
mod commit_group;
mod disk;
mod handle;
mod in_use;
mod lease;
mod pause;
mod priority;
mod publish;
mod site_notes;
mod touched;
mod tracking;
mod tx;
mod writing;

pub use audit_budget::AuditBudgets;
pub use author::Author;
pub(crate) use begin::BEGIN_ON_SERVER;
pub(crate) use cached_table::{AnyCachedTable, CachedTable};
pub use disk::{Disk, Reserve};
pub(crate) use handle::{Backend, file_of, text, without_password};
pub use handle::{Replica, Store};
pub(crate) use in_use::{Item, Ranges, Space, address_of, bits, count, next_free, set};
pub use lease::LeaderLease;
pub use priority::Priority;
pub(crate) use publish::stored;
pub(crate) use site_notes::SiteNotes;
pub(crate) use touched::Parts;
pub use tx::Tx;
pub(crate) use tx::TxConnection;
pub(crate) use writing::Writing;
