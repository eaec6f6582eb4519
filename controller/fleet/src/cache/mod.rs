//! The site in memory. The database is authoritative; this is a cache of all that is read often.
//!
//! [`SiteCache`] reads it. Only the holder of its [`CacheWriter`], which is the store, publishes changes.

mod api_tokens;
mod changes;
mod collection;
mod hosts;
mod instance_users;
mod kept_answers;
mod multiset;
mod networks;
mod pools;
mod recent_hosts;
mod rentals;
mod site_cache;
mod stats;
mod writer;

pub use api_tokens::ApiTokens;
pub use changes::ChangedDpus;
pub use collection::Collection;
pub use instance_users::{Used, used_by};
pub use networks::{DueBatches, Networks};
pub use pools::PoolChange;
pub use recent_hosts::HostCursor;
pub use rentals::Rented;
pub use site_cache::{RackReports, SiteCache, UnknownHost};
pub use stats::SiteStats;
pub use writer::{CacheWriter, SiteUpdate};
