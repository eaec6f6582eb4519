//! The metadata service: tells a tenant's host about its instance, and takes its call home. `agent` says what the
//! controller wants and what runs; the host is answered beside the loop, from memory. Only its boot requests go to
//! the controller.

mod instance;
mod phone_home;
mod relay;
mod server;

use std::{net::SocketAddrV4, sync::Arc};

use tokio::{net::TcpListener, sync::watch, task::JoinSet};
use types::installer::RELAY_TARGET;

use crate::{
    Settings,
    controller::{Instruction, Site},
    health::{Findings, Probe, Severity},
    state::Versions,
};
use instance::Instance;
use phone_home::PhoneHome;
use relay::Relay;

/// The loop's side of the service. Dropping it closes all ports and connections.
pub(crate) struct MetadataService {
    /// Each address, and whether it is listened on.
    addresses: Vec<(SocketAddrV4, bool)>,
    site_name: String,
    /// The instance of the last response. It is never restored from disk: the host may have changed hands since.
    desired: Option<Arc<Instance>>,
    served: watch::Sender<Option<Arc<Instance>>>,
    phone_home: Arc<PhoneHome>,
    boots: Arc<Relay>,
    servers: JoinSet<()>,
}

impl MetadataService {
    pub(crate) fn new(settings: &Settings) -> Self {
        Self {
            addresses: settings.metadata.listen.iter().map(|address| (*address, false)).collect(),
            site_name: settings.metadata.site_name.clone(),
            desired: None,
            served: watch::Sender::new(None),
            phone_home: Arc::new(PhoneHome::open(&settings.state_dir)),
            boots: Arc::default(),
            servers: JoinSet::new(),
        }
    }

    /// Follows the controller, even if its response cannot be rendered.
    pub(crate) fn follow(&mut self, instruction: &Instruction) {
        match instruction {
            Instruction::Config(response) if !self.addresses.is_empty() => {
                self.desired = Instance::of(response, &self.site_name).map(Arc::new);
            }
            Instruction::Config(_) | Instruction::Isolate => self.desired = None,
            Instruction::KeepLast => (),
        }
    }

    /// Relays boot requests over the connection that the last fetch has left.
    pub(crate) fn connect(&self, site: &mut Site) {
        let relays = self.desired.as_ref().is_some_and(|instance| instance.relays_boots);
        self.boots.connect(relays.then(|| site.boot_relay()).flatten());
    }

    /// Serves the desired instance if its network is the one that runs, and otherwise nothing.
    pub(crate) fn serve(&self, runs: Option<&Versions>) {
        let runs = runs.filter(|runs| runs.instance_network.is_some()).and_then(|runs| runs.instance_id.as_ref());
        let instance = self.desired.clone().filter(|desired| Some(&desired.id) == runs);
        self.served.send_if_modified(|served| std::mem::replace(served, instance) != *served);
    }

    /// Opens the ports that are not open yet: their address may appear after the agent has started.
    pub(crate) async fn listen(&mut self, findings: &mut Findings) {
        for (address, listens) in &mut self.addresses {
            if !*listens {
                match TcpListener::bind(*address).await {
                    Ok(listener) => {
                        let (phone_home, boots) = (self.phone_home.clone(), self.boots.clone());
                        self.servers.spawn(server::accept(listener, self.served.subscribe(), phone_home, boots));
                        *listens = true;
                    }
                    Err(error) => {
                        let message = format!("Cannot listen on {address} of `metadata.listen`: {error}");
                        findings.alert(Probe::MetadataService, None, Severity::Notice, message);
                        continue;
                    }
                }
            }
            findings.success(Probe::MetadataService, None);
            findings.success(Probe::MetadataService, Some(RELAY_TARGET));
        }
    }

    /// Waits for a call of the host that has not been passed on yet. Cancel safe.
    pub(crate) async fn called_home(&self) {
        loop {
            self.phone_home.call.notified().await;
            if self.desired.as_ref().is_some_and(|desired| self.phone_home.is_pending(&desired.id)) {
                return;
            }
        }
    }

    /// Passes the host's call on to the controller: once in a pass, however often the host calls.
    pub(crate) async fn relay(&self, site: &mut Site) {
        let Some(instance) = self.desired.as_ref().filter(|desired| self.phone_home.is_pending(&desired.id)) else {
            return;
        };
        match site.phone_home(&instance.id).await {
            Ok(()) => self.phone_home.delivered(),
            Err(why) => tracing::warn!("the host's call home has not reached the controller yet: {why}"),
        }
    }
}
