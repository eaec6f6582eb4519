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
    /// Findings about what the hosts have done before the site began.
    pub(crate) findings: Vec<(proto::MachineId, Vec<fleet::Finding>)>,
    /// The serial ports of the simulated hosts.
    pub(crate) consoles: app::consoles::SimulatedPorts,
    /// This starts the stand-in for the hosts' TPMs, on the controller's runtime.
    pub(crate) start_tpms: Box<dyn Fn(&app::Site) + Send + Sync>,
    /// Gets the addresses once the site is served.
    pub(crate) serving: oneshot::Sender<Addresses>,
}

impl Development {
    /// Stores its findings.
    pub(super) async fn seed(&self, store: &store::Store) -> store::Result<()> {
        if self.findings.is_empty() {
            return Ok(());
        }
        let mut tx = store.write().await?;
        for (host, findings) in &self.findings {
            for finding in findings {
                tx.put_finding(host, finding).await?;
            }
        }
        tx.commit().await.map(drop)
    }
}

/// Where a controller listens.
#[derive(Debug, Clone, Copy)]
#[cfg_attr(not(feature = "dev"), allow(dead_code, reason = "only a development site reads them"))]
pub(crate) struct Addresses {
    pub(crate) grpc: SocketAddr,
    pub(crate) page: Option<SocketAddr>,
    pub(crate) metrics: Option<SocketAddr>,
}
