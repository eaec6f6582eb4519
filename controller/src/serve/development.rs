//! How the controller of a development site differs from that of a real one.

use std::{net::SocketAddr, path::PathBuf};

use tokio::sync::oneshot;

/// What `site-controller dev` gives its controller.
#[cfg_attr(not(feature = "dev"), allow(dead_code, reason = "only a development site has one"))]
pub(crate) struct Development {
    /// The site's directory, which callers are told.
    pub(crate) directory: PathBuf,
    /// URLs of the simulated BMCs. No other is called.
    pub(crate) bmcs: Vec<String>,
    /// Gets the addresses once the site is served.
    pub(crate) serving: oneshot::Sender<Addresses>,
}

/// Where a controller listens.
#[derive(Debug, Clone, Copy)]
#[cfg_attr(not(feature = "dev"), allow(dead_code, reason = "only a development site reads them"))]
pub(crate) struct Addresses {
    pub(crate) grpc: SocketAddr,
    pub(crate) page: Option<SocketAddr>,
    pub(crate) metrics: Option<SocketAddr>,
}
