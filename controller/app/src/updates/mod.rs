//! Compares hosts' firmware with the catalogue, and says which hosts may begin an update. The rules request it.
//!
//! ```text
//! survey     reads a host's BMCs
//! progress   what each host has tried, failed and reached, and what that means for a version. Pure
//! offers     who may begin. Pure
//! watch      the driver `updates`
//! overview   the table by model and version. Pure
//! ```

mod offers;
mod overview;
mod progress;
mod survey;
mod watch;

pub use self::{overview::overview, watch::UpdateWatch};
