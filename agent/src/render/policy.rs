//! The policy file that keeps hosts away from the DPU's own ports.

use std::net::{Ipv4Addr, SocketAddrV4};

use serde::Serialize;

use super::{TemplateError, Templates};

#[derive(Serialize)]
struct PolicyContext {
    metadata_listeners: Vec<Listener>,
}

#[derive(Serialize)]
struct Listener {
    /// None: any address.
    address: Option<Ipv4Addr>,
    port: u16,
}

/// The text for `cl-acltool`, for an agent that serves metadata at these addresses.
///
/// # Errors
/// If its template fails.
pub fn policy(metadata: &[SocketAddrV4], templates: &Templates) -> Result<String, TemplateError> {
    let listener =
        |at: &SocketAddrV4| Listener { address: Some(*at.ip()).filter(|ip| !ip.is_unspecified()), port: at.port() };
    let context = PolicyContext { metadata_listeners: metadata.iter().map(listener).collect() };
    templates.render("hbn/host-facing.rules.j2", context)
}
