//! Access to HBN: its commands, container and release, NVUE's REST interface, and what HBN knows about the host.
//! Nothing here changes HBN; `apply` does, with the same commands. `agent`, `card`, `apply`, `health` and `controller` call it.

mod applied_revision;
mod command;
mod container;
mod dhcp_server;
mod generated;
mod host_ports;
mod last_request;
mod links;
mod nvue_http;
mod presence;
mod record;
mod release;

pub(crate) use applied_revision::{applied_configuration, applied_revision, changed_since};
pub(crate) use command::{CommandFault, CommandOutput, CommandResult, ask, pause, run};
pub(crate) use container::HbnContainer;
pub(crate) use dhcp_server::{dhcp_server_answers, with_dhcp_log};
pub(crate) use generated::{
    FileReadings, edited_files, file_digests, foreign_files, generated_files, sees_generated_files,
};
pub(crate) use host_ports::HostPorts;
pub(crate) use last_request::last_dhcp_requests;
pub(crate) use links::{link_states, links};
pub(crate) use nvue_http::{HttpFault, Reply, answers as nvue_answers, send};
pub(crate) use presence::is_nvue_away;
pub(crate) use record::{Call, recorded};
pub(crate) use release::Release;
