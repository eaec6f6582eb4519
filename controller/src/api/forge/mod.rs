//! The site protocol: gRPC calls of DPU agents, tenants and the discovery image. `handlers` has all calls.

mod certificates;
mod dpu_status;
mod handlers;
mod network_config;
mod nico_agent;
mod notify;
mod polls;
mod quarantine;
mod scout;
mod service;

pub use notify::Notifier;
pub(super) use polls::ForgeWire;
pub use service::ForgeService;
