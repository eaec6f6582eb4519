//! The order of service on the processor. `store::Priority` is the same for the database's writer.
//!
//! The runtime's workers serve connections, machines and cut-offs. tokio cannot interrupt a task, so one long call there
//! would stop them all. So other work hands its worker to another thread first, and the kernel shares the cores
//! between them. All keep the normal priority: one of them may hold the writer, for which a quarantine waits.
//!
//! ```text
//! lanes      the classes of callers, and the share of each tenant
//! response   produces a response and its body within a share
//! share      seats, which limit how many calls compute at once
//! apart      polls a future without holding a worker up
//! budget     a tenant's CPU time
//! meter      measures CPU time
//! retry      refusals that say when to come back
//! ```

mod apart;
mod budget;
mod lanes;
mod meter;
mod response;
mod retry;
mod share;

pub(crate) use apart::run_apart;
pub(crate) use lanes::{Class, Lanes};
pub(crate) use response::{respond, within_share};
pub(crate) use retry::{SHORTEST_WAIT, retry_after};
pub(crate) use share::{CurrentShare, Share};
