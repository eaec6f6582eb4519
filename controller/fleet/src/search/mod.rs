//! Finds hosts by whatever an operator has at hand: a name or a part of it, an id, a MAC, an address or a serial.

mod keys;
mod matching;
mod query;
mod ranking;

pub(crate) use keys::{KeyQuery, SearchKeys};
pub use matching::{Field, Match, Quality};
pub use query::Query;
pub use ranking::Ranking;
