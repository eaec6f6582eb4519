//! Decides which host is evaluated next. [`Scheduler`] owns all the state for that; the other files are its parts.
//!
//! ```text
//!             mark, timer, sweep             start
//!   waiting ----------------------> queued ---------> running
//!      ^                               ^                 |
//!      |                               +-----------------+  finish: moved, conflict, or marked meanwhile
//!      +-------------------------------------------------+  finish: stays, with or without a timer; fail
//! ```
//!
//! Nothing here waits or reads a clock for its timers: each call is given the time. So the daemon's event loop, the
//! simulation and the tests drive the same code.

mod hosts;
mod move_limit;
mod outcome;
mod queue;
mod scheduler;
mod settled_hosts;
mod sweep;
#[cfg(test)]
mod tests;
mod timers;

pub use hosts::Hosts;
pub(super) use outcome::Settled;
pub use outcome::{Evaluated, Outcome};
pub use scheduler::{Job, Scheduler};
