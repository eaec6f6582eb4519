//! Renders a response of the controller to the DPU's configuration files. `desired` and the command `render` call it.
//!
//! Everything here is a function of its arguments: the same response, environment and templates give the same bytes. A
//! response is parsed once, into [`NetworkConfig`]; an invalid one is refused with the name of the field. The files
//! come from [`Templates`], which an operator can override.

mod config;
mod dhcp;
mod dialect;
mod duties;
mod environment;
mod error;
mod files;
mod host_interfaces;
mod marks;
mod names;
mod nvue;
mod policy;
mod proof;
mod public_addresses;
mod statements;
mod templates;

pub use config::{Acknowledgement, ConfigError, NetworkConfig, Underlay};
pub use dhcp::{ConfigFile, Dhcp, DhcpFiles};
pub(crate) use duties::Duties;
pub use environment::{
    DhcpServer, DhcpServerError, DhcpSettings, Environment, HbnVersion, HbnVersionError, MetadataInterface,
};
pub use error::RenderError;
pub use files::{
    Expectations, ProvedFiles, RenderedFiles, TenantPeer, files, isolated, proved_files, proved_isolation,
};
pub(crate) use host_interfaces::HostInterfaces;
pub use nvue::NvueFile;
pub(crate) use nvue::{Detour, without_sessions};
pub(crate) use policy::policy_of;
pub use policy::{policy, policy_for};
pub(crate) use public_addresses::{PublicRouting, nvue_without_public_addresses};
pub use templates::{TemplateError, Templates};
