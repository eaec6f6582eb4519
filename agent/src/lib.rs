//! The DPU agent: a pipeline that runs every 30 s, and at once when the controller announces a change.
//!
//! fetch → render → plan → apply → check → report. Rendering, planning, parsing and judging health are pure; commands,
//! files and the network are used at the edges. A marker, written only after a confirmed apply, records what the DPU
//! runs.
//!
//! A module calls only modules below it, which `tests/tests/layers` checks:
//!
//! ```text
//! cli                                     the commands of `dpu-agent`
//! fabric                                  `fabric-agent`, the other program: InfiniBand partitions
//! agent                                   one pass after the other
//! program                                 the agent's own builds
//! card                                    whether the agent would work on a card
//! apply                                   makes the DPU run a target
//! metadata                                tells the host about its instance
//! desired                                 what the controller wants, and the files for it
//! controller                              the link to the site
//! dhcp                                    the built-in DHCP server, a process of its own
//! health                                  probes
//! hbn                                     HBN as it is
//! https                                   requests to NVUE and UFM
//! config                                  the configuration file
//! state                                   what survives a restart
//! render, lint                            files from a response, and faults in them
//! parse                                   readers of what commands print
//! simulated                               only for simulations: stands in for commands and the controller
//! ```

mod agent;
mod apply;
mod card;
mod config;
mod controller;
mod desired;
mod dhcp;
pub mod fabric;
mod hbn;
mod health;
mod https;
pub mod lint;
mod metadata;
pub mod parse;
mod program;
pub mod render;
#[cfg(feature = "simulated")]
pub mod simulated;
mod state;

pub use agent::{Agent, AgentError, Inspected, Pass, inspect_installation};
pub use card::{CardDepth, CardError, CardReport, CardRow, CardVerdict, RowOutcome, capture, capture_card, check_card};
pub use config::{ConfigFault, LogFormat, Settings};
pub use dhcp::{DhcpServerFault, check_dhcp_server, serve_dhcp};
pub use health::{PREVENT_ALLOCATIONS, PREVENT_HOST_STATE_CHANGES, Probe};
pub use program::{Program, ProgramStatus};
pub use state::{LastResponse, MAX_FILE_BYTES, Runs, StateDirLock, StatusFile};
