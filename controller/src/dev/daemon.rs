//! The controller of a development site. It has a runtime of its own, so that it can stop and start again like a
//! process while the simulated machines go on.

use std::{fs, net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use anyhow::{Context as _, Result, bail};
use fleet::Config;
use tokio::{net::TcpSocket, sync::oneshot, task::JoinHandle};

use super::{
    machines::{ADDRESS_FILE, Machines},
    measured_boot::{Tpms, last_boot},
};
use crate::serve::{Addresses, Development, serve_as};

/// How long a stop waits for work that blocks a thread.
const LAST_WORK: Duration = Duration::from_secs(5);

/// A controller that runs or is stopped.
pub(super) struct Daemon {
    config: Config,
    directory: PathBuf,
    bmcs: Vec<String>,
    consoles: app::consoles::SimulatedPorts,
    tpms: Arc<Tpms>,
    /// For its first start.
    findings: Vec<(proto::MachineId, Vec<fleet::Finding>)>,
    /// Dropping the sender stops it.
    running: Option<(oneshot::Sender<()>, JoinHandle<Result<()>>)>,
    /// Its ports while it is stopped.
    reserved: Vec<TcpSocket>,
}

impl Daemon {
    /// A stopped controller of a new site, which will call only the BMCs of these machines.
    pub(super) fn new(config: Config, directory: PathBuf, machines: &Machines) -> Self {
        let unapproved = machines.failing().map(|host| &host.machine.id);
        let ids = machines.hosts.iter().map(|host| &host.machine.id);
        let findings = ids.map(|id| (id.clone(), last_boot(id, Some(id) != unapproved))).collect();
        Self {
            config: Config { new_site: true, ..config },
            directory,
            bmcs: machines.bmcs(),
            consoles: machines.consoles(),
            tpms: Arc::clone(&machines.tpms),
            findings,
            running: None,
            reserved: Vec::new(),
        }
    }

    pub(super) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    /// Takes other settings for its next start, but keeps its addresses.
    pub(super) fn configure(&mut self, config: Config) {
        let Config { listen, ui_listen, metrics_listen, new_site, .. } = self.config;
        self.config = Config { listen, ui_listen, metrics_listen, new_site, ..config };
    }

    /// Starts it, on the addresses that it had before.
    pub(super) async fn start(&mut self) -> Result<Addresses> {
        let ((stop, stopped), (serving, served)) = (oneshot::channel::<()>(), oneshot::channel());
        let tpms = Arc::clone(&self.tpms);
        let development = Development {
            consoles: Arc::clone(&self.consoles),
            start_tpms: Box::new(move |site| drop(tokio::spawn(Arc::clone(&tpms).serve(site.clone())))),
            directory: self.directory.clone(),
            bmcs: self.bmcs.clone(),
            findings: std::mem::take(&mut self.findings),
            serving,
        };
        let config = self.config.clone();
        let thread = tokio::task::spawn_blocking(move || -> Result<()> {
            let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
            let stopped = async move {
                let _ = stopped.await;
            };
            let ended = runtime.block_on(runtime.spawn(serve_as(config, stopped, Some(development))));
            runtime.shutdown_timeout(LAST_WORK);
            Ok(ended??)
        });
        self.running = Some((stop, thread));
        let Ok(addresses) = served.await else {
            self.stop().await?;
            bail!("the controller ended before it served");
        };
        self.reserved.clear();
        self.config.new_site = false;
        self.config.listen = addresses.grpc;
        self.config.ui_listen = addresses.page;
        self.config.metrics_listen = addresses.metrics;
        Ok(addresses)
    }

    /// Stops it, if it runs, and then removes its address file.
    pub(super) async fn stop(&mut self) -> Result<()> {
        let Some((stop, thread)) = self.running.take() else { return Ok(()) };
        drop(stop);
        let ended = thread.await;
        if self.reserved.is_empty() {
            let addresses = [Some(self.config.listen), self.config.ui_listen, self.config.metrics_listen];
            self.reserved = addresses.into_iter().flatten().filter_map(reserve).collect();
        }
        let _ = fs::remove_file(self.directory.join(ADDRESS_FILE));
        ended.context("the controller failed")?
    }

    /// Waits until it ends without being stopped.
    pub(super) async fn ended(&mut self) -> Result<()> {
        let Some((_, thread)) = &mut self.running else { return std::future::pending().await };
        let ended = thread.await;
        self.running = None;
        ended.context("the controller failed")?
    }
}

/// Keeps the kernel from giving a port to another program. The socket does not listen, so connections are refused, and
/// the controller can bind the port again.
fn reserve(address: SocketAddr) -> Option<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }.ok()?;
    socket.set_reuseaddr(true).and_then(|()| socket.bind(address)).ok()?;
    Some(socket)
}
