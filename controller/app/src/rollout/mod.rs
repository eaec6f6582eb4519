//! What all DPUs share, and how a change of it reaches them: after a plan, in stages, and with a way back.
//!
//! A *fleet configuration* is the site file's `network`, the templates and the agent's build. One is active. A *rollout*
//! gives hosts another, a stage at a time, until that is the active one or no host has it any more.
//!
//! ```text
//! config     a fleet configuration, and what a DPU gets of it
//! stored     the configurations and the rollout, in the database
//! fleet      the same in memory, and which configuration a host has
//! reached    the mark of a host that has the new one
//! plan       what a new configuration would change
//! stages     which hosts come next
//! watch      whether the reached DPUs are good or worse
//! control    begins, pauses and reverts a rollout
//! advance    takes it one step on
//! start      what a start does with the site file
//! ```

mod advance;
mod config;
mod control;
mod fleet;
mod plan;
mod reached;
mod stages;
mod start;
mod stored;
mod watch;

pub(crate) use self::{
    config::{AgentBuild, FleetConfig},
    control::RolloutError,
};
pub use self::{
    control::Rollouts,
    plan::{Inspector, plan_lines},
    start::Started,
};
