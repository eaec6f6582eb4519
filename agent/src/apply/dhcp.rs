//! The DHCP server: its files, and the commands that check, reload and stop it. Only `apply` changes it.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use super::{backup::DhcpBackup, builtin_dhcp::BuiltinServer, dhcp_fault::DhcpFault};
use crate::{
    Settings,
    config::{CommandPrefix, DhcpSection, HbnSection},
    hbn::{links, run},
    render::{Dhcp, DhcpServer, Duties},
    state::remove,
};

/// A shell exits with this status if it does not find a program.
const NOT_FOUND: i32 = 127;

/// The DHCP server that answers the host.
pub(crate) struct DhcpService<'a> {
    settings: &'a DhcpSection,
    hbn: &'a HbnSection,
    limit: Duration,
}

/// Whether the DHCP server's files on disk are these.
pub(crate) fn on_disk(settings: &Settings, dhcp: &Dhcp) -> bool {
    !placed(&settings.dhcp.config_file, dhcp).iter().any(differs)
}

/// Each file with its path.
fn placed<'f>(config_file: &Path, dhcp: &'f Dhcp) -> Vec<(PathBuf, &'f str)> {
    let Some(files) = dhcp.files() else { return Vec::new() };
    let beside = files.beside.iter().map(|file| (config_file.with_file_name(file.name), file.text.as_str()));
    std::iter::once((config_file.to_owned(), files.config.as_str())).chain(beside).collect()
}

fn differs((path, text): &(PathBuf, &str)) -> bool {
    !types::read_file(path, crate::MAX_FILE_BYTES).is_ok_and(|old| old == text.as_bytes())
}

impl<'a> DhcpService<'a> {
    pub(crate) fn new(settings: &'a Settings) -> Self {
        Self { settings: &settings.dhcp, hbn: &settings.hbn, limit: settings.hbn.command_timeout }
    }

    /// Lets the server check the file before anything changes.
    pub(crate) async fn check(&self, dhcp: &Dhcp) -> Result<(), DhcpFault> {
        let Some(files) = dhcp.files().filter(|_| !self.settings.check.is_empty()) else { return Ok(()) };
        let mut path = self.settings.config_file.clone().into_os_string();
        path.push(".new");
        let path = PathBuf::from(path);
        write_public(&path, &files.config)?;
        let output = run(&self.settings.check, &[&path.to_string_lossy()], self.limit).await;
        let removed = remove(&path);
        match output {
            Ok(output) if output.success() => removed.map_err(|source| DhcpFault::File { path, source }),
            Ok(output) if output.status.code() == Some(NOT_FOUND) => {
                Err(DhcpFault::Missing { reason: output.ending() })
            }
            Ok(output) => Err(DhcpFault::Refused { reason: output.ending() }),
            Err(fault) => Err(DhcpFault::Refused { reason: fault.to_string() }),
        }
    }

    /// Kea binds a socket to each port's address without naming the VRF, which fails unless the kernel lets it bind to
    /// any address. A failure is only logged: a probe shows a port without a socket.
    pub(crate) async fn allow_vrfs(&self, duties: &Duties) {
        if self.settings.server != DhcpServer::Kea || !duties.routed || duties.dhcp_interfaces.is_empty() {
            return;
        }
        // The kernel is changed only where the ports really are.
        let links = links(&self.hbn.command(&self.hbn.ip, "ip"), self.hbn).await.unwrap_or_default();
        if !links.iter().any(|link| link.master.is_some() && duties.dhcp_interfaces.contains(&link.name)) {
            return;
        }
        match run(&self.hbn.command(&[], "sysctl"), &["-w", "net.ipv4.ip_nonlocal_bind=1"], self.limit).await {
            Ok(output) if output.success() => (),
            Ok(output) => tracing::warn!("Kea may not be able to listen in a VRF: {}", output.ending()),
            Err(fault) => tracing::warn!("Kea may not be able to listen in a VRF: {fault}"),
        }
    }

    /// The server's files as they are now: text, or none. `dhcp` says which files it has.
    pub(super) fn now(&self, dhcp: &Dhcp) -> Vec<(PathBuf, Option<String>)> {
        let read = |(path, _): (PathBuf, &str)| {
            let text = types::read_text(&path, crate::MAX_FILE_BYTES).ok();
            (path, text)
        };
        placed(&self.settings.config_file, dhcp).into_iter().map(read).collect()
    }

    /// Whether an [`install`](Self::install) or a [`stop`](Self::stop) changes any file.
    pub(super) fn differs(&self, dhcp: &Dhcp) -> bool {
        placed(&self.settings.config_file, dhcp).iter().any(differs)
    }

    /// Writes the server's files and makes it read them.
    pub(crate) async fn install(&self, dhcp: &Dhcp) -> Result<(), DhcpFault> {
        self.write(dhcp)?;
        self.reload().await
    }

    /// Makes the server read its files and look up its interfaces again.
    pub(crate) async fn reload(&self) -> Result<(), DhcpFault> {
        self.reload_to("read its configuration").await
    }

    async fn reload_to(&self, verb: &'static str) -> Result<(), DhcpFault> {
        match self.builtin() {
            Some(server) => server.ensure_running().await,
            None => self.command(&self.settings.reload, verb).await,
        }
    }

    /// Returns true if the agent brings the server, and HBN lacks a part of it or has another build.
    pub(crate) fn needs_installation(&self) -> bool {
        self.builtin().is_some_and(|server| !server.is_installed())
    }

    fn builtin(&self) -> Option<BuiltinServer<'a>> {
        (self.settings.server == DhcpServer::Builtin).then_some(BuiltinServer { hbn: self.hbn })
    }

    /// Stops the server and writes files without addresses.
    pub(crate) async fn stop(&self, dhcp: &Dhcp) -> Result<(), DhcpFault> {
        if dhcp.files().is_none() {
            return Ok(());
        }
        self.write(dhcp)?;
        // Without a stop command, the server reads a file without addresses, so that it answers nobody. The
        // built-in one does so by itself.
        let stop = if self.settings.stop.is_empty() { &self.settings.reload } else { &self.settings.stop };
        self.command(stop, "stop").await
    }

    /// Reloads or stops the server again with the same files.
    pub(super) async fn repeat(&self, dhcp: &Dhcp) -> Result<(), DhcpFault> {
        match dhcp {
            Dhcp::Serve(_) => self.reload().await,
            Dhcp::Stop(_) => self.stop(dhcp).await,
            Dhcp::Unmanaged => Ok(()),
        }
    }

    /// Restores files and makes the server read them; if there were none, or it was not running, it is stopped.
    pub(super) async fn restore(&self, backup: DhcpBackup) -> Result<(), DhcpFault> {
        let stopped = backup.stopped || backup.files.iter().all(|(_, text)| text.is_none());
        for (path, text) in backup.files {
            match text {
                Some(text) if !differs(&(path.clone(), &text)) => (),
                Some(text) => write_public(&path, &text)?,
                None => remove(&path).map_err(|source| DhcpFault::File { path, source })?,
            }
        }
        if stopped && !self.settings.stop.is_empty() {
            return self.command(&self.settings.stop, "stop").await;
        }
        self.reload_to("read its former configuration").await
    }

    fn write(&self, dhcp: &Dhcp) -> Result<(), DhcpFault> {
        let placed = placed(&self.settings.config_file, dhcp);
        placed.into_iter().filter(differs).try_for_each(|(path, text)| write_public(&path, text))
    }

    async fn command(&self, command: &CommandPrefix, verb: &'static str) -> Result<(), DhcpFault> {
        if command.is_empty() {
            return Ok(());
        }
        match run(command, &[], self.limit).await {
            Ok(output) if output.success() => Ok(()),
            Ok(output) => Err(DhcpFault::Command { verb, reason: output.ending() }),
            Err(fault) => Err(DhcpFault::Command { verb, reason: fault.to_string() }),
        }
    }
}

/// Replaces a file as a whole; the server, which runs as another user, may read it.
fn write_public(path: &Path, text: &str) -> Result<(), DhcpFault> {
    crate::state::write_public(path, text.as_bytes())
        .map_err(|source| DhcpFault::File { path: path.to_owned(), source })
}
