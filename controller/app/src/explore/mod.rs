//! Discovery: finds the BMCs of expected hosts, pairs DPUs with their hosts by serial number, and adds the hosts that are
//! complete.
//!
//! ```text
//! driver    the driver `discovery`, which repeats the runs
//! round     one run: probes addresses, logs in, adds hosts
//! targets   the addresses that are queried
//! listed    expected hosts by what identifies them
//! offers    which credentials each BMC is offered
//! logins    when they are tried
//! visit     logs in to one BMC, and identifies its machine
//! pairing   from what was found to the description of a host, or the reason against it
//! ```

mod driver;
mod listed;
mod logins;
mod offers;
mod pairing;
mod round;
mod targets;
mod visit;

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use bmc::Redfish;
use fleet::config::Discovery;
use proto::site::{DiscoverHostsRequest, DiscoveryReport};
use store::{Author, Store};
use tokio::sync::Notify;

use self::round::Round;
use crate::{
    ops::{Caller, OpError, Operations, Permission, Role},
    site::Site,
};

pub use crate::machine_ids::{dpu_id, host_id};
pub(crate) use driver::DiscoveryDriver;
pub use round::Progress;
pub use targets::Lease;

/// Finds expected hosts. Clones share their state, and one run waits for another.
#[derive(Clone)]
pub struct Explorer {
    ops: Operations,
    store: Store,
    redfish: Redfish,
    settings: Arc<Discovery>,
    leases: Arc<Mutex<Vec<Lease>>>,
    turn: Arc<tokio::sync::Mutex<()>>,
    news: Arc<Notify>,
}

impl Explorer {
    /// The client should remember no TLS keys, because most addresses that it queries are not the site's.
    #[must_use]
    pub fn new(site: &Site, redfish: Redfish) -> Self {
        let (ops, store) = (site.operations(), site.store().clone());
        Self {
            ops,
            store,
            redfish,
            settings: Arc::default(),
            leases: Arc::default(),
            turn: Arc::default(),
            news: Arc::default(),
        }
    }

    /// With the table `[discovery]` of the configuration.
    #[must_use]
    pub fn with_settings(self, settings: Discovery) -> Self {
        Self { settings: Arc::new(settings), ..self }
    }

    /// Replaces the leases of the management DHCP.
    pub fn set_leases(&self, mut leases: Vec<Lease>) {
        leases.sort();
        let mut known = self.leases.lock().unwrap_or_else(PoisonError::into_inner);
        if *known != leases {
            *known = leases;
            self.wake();
        }
    }

    /// Ends [`Self::wait`], because there is something new to find.
    pub fn wake(&self) {
        self.news.notify_one();
    }

    /// Waits up to this time for something new, and returns whether there is.
    pub async fn wait(&self, time: Duration) -> bool {
        tokio::time::timeout(time, self.news.notified()).await.is_ok()
    }

    /// Runs discovery for an operator. Unlike [`Self::discover_listed`], it tries refused logins again after a while.
    ///
    /// # Errors
    /// If a target is invalid, the site is paused, or the database fails. Faults of BMCs are in the report.
    pub async fn discover(
        &self,
        caller: &Caller,
        request: &DiscoverHostsRequest,
        progress: &Progress,
    ) -> Result<DiscoveryReport, OpError> {
        if !caller.role().has(Permission::Operate) {
            return Err(OpError::PermissionDenied(format!("{caller} may not discover hosts")));
        }
        caller.author().map_or(Ok(()), Author::check_reason)?;
        self.store.check_pause()?;
        let urls = targets::urls_of(request)?;
        let _turn = self.turn.lock().await;
        self.round(caller, progress, true).run(urls).await
    }

    /// Queries the addresses of expected hosts and of the leases, if any host is expected.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn discover_listed(&self) -> Result<DiscoveryReport, OpError> {
        let _turn = self.turn.lock().await;
        if self.store.paused_since().is_some() || self.store.read().await?.expected_hosts().await?.is_empty() {
            return Ok(DiscoveryReport::default());
        }
        let caller = Caller::new(Role::Operator, Some(Author::controller("an expected host was found")));
        self.round(&caller, &ignore_progress, false).run(Vec::new()).await
    }

    fn round<'a>(&'a self, caller: &'a Caller, progress: &'a Progress, is_requested: bool) -> Round<'a> {
        let leases = self.leases.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let Self { ops, store, redfish, settings, .. } = self;
        Round { ops, store, redfish, settings, caller, progress, leases, is_requested }
    }
}

fn ignore_progress(_step: &str, _done: usize, _total: usize) {}
