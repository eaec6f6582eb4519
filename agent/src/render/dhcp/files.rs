//! The DHCP servers that can be rendered for, and their files.

/// What the DHCP server should do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Dhcp {
    /// Answer the host as these files say.
    Serve(DhcpFiles),
    /// Answer no host: stop the server. If somebody starts it anyway, it finds no address in these files.
    /// Only those of NICo's own server contain the host's address on a secondary DPU, but prevent supervisord from starting
    /// it.
    Stop(DhcpFiles),
    /// No server is managed here.
    Unmanaged,
}

impl Dhcp {
    /// The files to write, if a server is managed.
    #[must_use]
    pub fn files(&self) -> Option<&DhcpFiles> {
        match self {
            Self::Serve(files) | Self::Stop(files) => Some(files),
            Self::Unmanaged => None,
        }
    }
}

/// The DHCP server's configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DhcpFiles {
    /// Text of the main configuration file.
    pub config: String,
    /// Further files, written into the same directory: those of NICo's own server, or the one for IPv6.
    pub beside: Vec<ConfigFile>,
}

/// A file by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigFile {
    /// Name without directory.
    pub name: &'static str,
    /// What the file holds.
    pub text: String,
}
