//! What the parts of a site share about its management network.

use std::{
    net::IpAddr,
    sync::{Arc, Mutex, OnceLock, PoisonError},
};

use fleet::{HostRecord, ManagementDhcp, SiteCache};
use tokio::sync::watch;
use types::{MacAddress, Timestamp};

use super::{
    explorations::{Exploration, ExplorationSuppressed, Explorations},
    leases::Leases,
};

/// The management network of a site. Clones share their state. Without `[management_dhcp]` it has no leases.
#[derive(Debug, Clone, Default)]
pub struct ManagementNetwork(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    settings: OnceLock<ManagementDhcp>,
    leases: watch::Sender<Arc<Leases>>,
    status: Mutex<DhcpStatus>,
    explorations: Explorations,
}

/// The state of the management DHCP server.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DhcpStatus {
    /// Why it does not serve the current configuration, or its answers cannot be read; `None` if all is well.
    pub fault: Option<String>,
    /// When it last loaded a configuration of this controller.
    pub loaded_at: Option<Timestamp>,
    /// How many configurations it has loaded from this controller.
    pub loads: u64,
    /// How often it has lost its configuration, usually by a restart.
    pub restarts: u64,
    /// Addresses that more than one device claims, for people.
    pub conflicts: Vec<String>,
}

impl ManagementNetwork {
    /// The settings, if the controller manages DHCP.
    #[must_use]
    pub fn dhcp(&self) -> Option<&ManagementDhcp> {
        self.0.settings.get()
    }

    /// The leases as last read.
    #[must_use]
    pub fn leases(&self) -> Arc<Leases> {
        Arc::clone(&self.0.leases.borrow())
    }

    /// Returns a receiver of all leases. Only the released [`Self::lease_changes`] needs one.
    pub(crate) fn watch_leases(&self) -> watch::Receiver<Arc<Leases>> {
        self.0.leases.subscribe()
    }

    /// The MAC that holds an unexpired lease of an address. A new lease shows with the next poll of the server.
    #[must_use]
    pub fn mac_at(&self, address: IpAddr) -> Option<MacAddress> {
        let IpAddr::V4(address) = address.to_canonical() else { return None };
        self.leases().of_address(address).filter(|lease| lease.expires_at > Timestamp::now()).map(|lease| lease.mac)
    }

    /// Replaces the leases.
    pub fn publish(&self, leases: Arc<Leases>) {
        self.0.leases.send_replace(leases);
    }

    /// The state of the DHCP server.
    #[must_use]
    pub fn status(&self) -> DhcpStatus {
        self.0.status.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn update_status(&self, update: impl FnOnce(&mut DhcpStatus)) {
        update(&mut self.0.status.lock().unwrap_or_else(PoisonError::into_inner));
    }

    /// From now on, the controller suppresses DHCP itself, and offers no work orders for that.
    pub(crate) fn manage_dhcp(&self, settings: ManagementDhcp) {
        self.0.settings.get_or_init(|| settings);
    }

    /// Asks for permission to explore a BMC, which is known by its URL and, if given, its MAC.
    ///
    /// # Errors
    /// If it must be left alone.
    pub fn explore(&self, site: &SiteCache, bmc: &bmc::Access) -> Result<Exploration, ExplorationSuppressed> {
        self.0.explorations.begin(site, bmc)
    }

    /// Waits until none of the host's BMCs is being explored.
    pub(crate) async fn until_unexplored(&self, record: &HostRecord) {
        self.0.explorations.until_ended(record).await;
    }
}
