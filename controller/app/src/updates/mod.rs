//! Compares hosts' firmware with the catalogue, and says which hosts may begin an update. The rules request it.
//!
//! ```text
//! survey     reads a host's BMCs
//! proof      whether a host has proven its new firmware
//! offers     who may begin. Pure
//! watch      the driver `updates`
//! ```

mod offers;
mod proof;
mod survey;
mod watch;

pub use watch::UpdateWatch;
