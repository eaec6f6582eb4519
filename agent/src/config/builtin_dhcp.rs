//! Where the built-in DHCP server is in HBN. It needs no settings of its own.

use std::path::{Path, PathBuf};

use super::sections::{DhcpSection, HbnSection, under};
use crate::render::DhcpServer;

/// This directory has the server's program, file and log. HBN shares it with the card's own system.
pub(crate) const DIRECTORY: &str = "/var/support/dpu-agent";
/// supervisord knows the server by the name that the settings for dhcpd use too. So each takes the other's place, and
/// two servers never answer a host.
pub(crate) const SERVICE: &str = "dpu-agent-dhcpd";
/// The server sends a byte to whoever connects to the socket of this name in its directory.
pub(crate) const SOCKET: &str = "dhcp-server.socket";

/// Returns the path of the server's log in HBN.
pub(crate) fn log_file() -> PathBuf {
    Path::new(DIRECTORY).join("dhcp-server.log")
}

/// Returns the path of the server's file in HBN.
pub(crate) fn file() -> PathBuf {
    Path::new(DIRECTORY).join(DhcpServer::Builtin.file_name())
}

/// Refuses the keys that are for other servers, and fills in the server's file.
pub(super) fn complete(dhcp: &mut DhcpSection, hbn: &HbnSection) -> Result<(), String> {
    let keys = [
        ("config_file", dhcp.config_file != DhcpSection::default().config_file),
        ("check", !dhcp.check.is_empty()),
        ("reload", !dhcp.reload.is_empty()),
        ("stop", !dhcp.stop.is_empty()),
        ("status", !dhcp.status.is_empty()),
        ("requests_file", dhcp.requests_file.is_some()),
    ];
    let needless = Vec::from_iter(keys.iter().filter(|(_, is_set)| *is_set).map(|(key, _)| format!("`dhcp.{key}`")));
    if !needless.is_empty() {
        return Err(format!("the agent runs the server `builtin` by itself, so remove {}", needless.join(", ")));
    }
    if hbn.supervisorctl.is_empty() {
        return Err("`hbn.supervisorctl` must say how HBN's programs are started, for the server `builtin`".to_owned());
    }
    dhcp.config_file = under(&hbn.root_dir, &file());
    Ok(())
}
