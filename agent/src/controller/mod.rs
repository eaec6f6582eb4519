//! The link to the site controller: the connection and its certificate, the request for the desired configuration, and
//! the report. Only `agent` calls it, through [`Site`]; `desired` gets the [`Instruction`] that follows from a
//! response.

mod builds;
mod certificate;
mod connection;
mod dial;
mod enrolment;
mod extension_services;
mod fabric_link;
mod fetch;
mod relay;
mod relocation;
mod renewal;
mod report;
mod retry;
mod sentry;
mod site;
mod subscription;
mod trial;

pub(crate) use builds::BuildSource;
pub(crate) use fabric_link::{CallFault, FabricLink};
pub(crate) use fetch::Instruction;
pub(crate) use relay::BootRelay;
pub(crate) use report::Report;
pub(crate) use retry::Retry;
pub(crate) use sentry::Sentry;
pub(crate) use site::{Fetched, Site};
pub(crate) use subscription::StreamEvent;
pub(crate) use trial::{check_ca, check_certificate, check_controller, check_token, check_vrf};
