//! Moves audit events, ended work orders and unused rule packs from the database into files, once they are old enough.

mod ages;
mod driver;
mod export;
mod watch;

pub use driver::{RetentionDriver, retain_by_default};
pub use watch::{Growth, GrowthWatch};
