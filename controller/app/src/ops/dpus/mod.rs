//! What DPUs ask and report, and what operators decide about them.

pub(super) mod bundle;
pub(super) mod config;
pub(super) mod config_watch;
mod decisions;
mod ended_faults;
pub(super) mod enrolment;
mod report;
