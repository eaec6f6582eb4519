//! The life of the daemon. Each step takes what the one before it returns, so they cannot run in another order.
//!
//! ```text
//! prepare  checks the files, and makes what lasts as long as the process
//! open     takes the leader lock and opens the site; a standby waits here
//! build    gives the site its settings, and makes all parts from it; none of them runs yet
//! start    starts the servers and drivers, and announces that the site is served
//! stop     works until the signal, writes what is only in memory, and gives up the lock
//! ```
//!
//! A *term* is the time from `open` to `stop`. If the lock is lost, the term ends at once, and the next one begins with
//! `open`, as a standby. There is no other way to become the leader, so no way lacks a precaution.

mod build;
mod open;
mod prepare;
mod start;
mod stop;

pub(super) use self::{
    build::build,
    open::open,
    prepare::{Daemon, prepare},
    start::start,
    stop::{End, run_until_stopped},
};
