//! The life of the daemon. Each step takes what the one before it returns, so they cannot run in another order.
//!
//! ```text
//! open     checks the files, takes the leader lock and opens the site; a standby waits here
//! build    gives the site its settings, and makes all parts from it; none of them runs yet
//! start    starts the servers and drivers, and announces that the site is served
//! stop     works until the signal, writes what is only in memory, and gives up the lock
//! ```

mod build;
mod open;
mod start;
mod stop;

pub(super) use self::{build::build, open::open, start::start, stop::run_until_stopped};
