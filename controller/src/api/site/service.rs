//! The state of the operator interface's server.

use std::{net::SocketAddr, path::Path, sync::Arc};

use app::{
    RulePacks,
    drivers::DriverBoard,
    explore::Explorer,
    ops::{Operations, Role},
    reconcile::BmcQuery,
    rule_packs::{DecisionLog, RuleQueries},
    sensors::SensorQuery,
};
use fleet::network::SiteNetwork;
use store::{DirtyHosts, Store};
use tokio::sync::{Semaphore, watch};

use crate::{
    access::PageLogins,
    api::{
        call::Callers,
        guarded::{Guard, Guarded},
    },
    listen::Rated,
};

/// Limits for open streams of work orders and of hosts.
pub(super) const MAX_FOLLOWERS: usize = 384;
pub(super) const MAX_WATCHERS: usize = 24;

/// How the web page is reached.
#[derive(Debug, Clone)]
pub(crate) struct PageEntrance {
    pub(crate) address: SocketAddr,
    pub(crate) tls: bool,
    /// `None` if clients need no certificates, and so the page no login.
    pub(crate) logins: Option<Arc<PageLogins>>,
}

/// The parts of the daemon that the operator interface uses. [`SiteService`] has a field of the same name for each.
pub(crate) struct DaemonParts<'a> {
    pub(crate) bmc_query: BmcQuery,
    pub(crate) explorer: Explorer,
    pub(crate) sensors: SensorQuery,
    pub(crate) consoles: app::consoles::Consoles,
    pub(crate) signs_certificates: bool,
    pub(crate) page: Option<PageEntrance>,
    pub(crate) decisions: Option<Arc<DecisionLog>>,
    pub(crate) development: Option<&'a Path>,
    pub(crate) drivers: DriverBoard,
    pub(crate) stop: watch::Receiver<bool>,
}

/// The operator interface's server.
#[derive(Clone)]
pub struct SiteService {
    pub(super) ops: Operations,
    /// The role of a request that has no caller.
    unnamed: Role,
    pub(super) packs: Arc<RulePacks>,
    /// Limits log lines about late events.
    pub(super) ignored: Arc<Rated>,
    /// Permits for streams of work orders.
    pub(super) followers: Arc<Semaphore>,
    /// Permits for streams of hosts.
    pub(super) watchers: Arc<Semaphore>,
    /// `None` if this controller does not call BMCs.
    pub(super) bmc_query: Option<BmcQuery>,
    /// `None` if this controller does not call BMCs.
    pub(crate) explorer: Option<Explorer>,
    /// `None` if this controller does not call BMCs.
    pub(crate) sensors: Option<SensorQuery>,
    /// `None` if this controller does not call BMCs.
    pub(crate) consoles: Option<app::consoles::Consoles>,
    /// Whether DPUs can get certificates from this controller.
    pub(super) signs_certificates: bool,
    /// `None` if this controller serves no web page.
    pub(super) page: Option<PageEntrance>,
    /// `None` if this controller records no decisions.
    pub(super) decisions: Option<Arc<DecisionLog>>,
    /// The directory of a development site; empty on a real one.
    pub(super) development: Arc<str>,
    pub(super) drivers: DriverBoard,
    pub(crate) stop: watch::Receiver<bool>,
}

impl SiteService {
    /// Serves from a database. `switches` are the site's switches that rules see, the same as the reconciler's.
    #[must_use]
    pub fn new(
        store: Store,
        network: Option<Arc<SiteNetwork>>,
        packs: Arc<RulePacks>,
        switches: rules::Site,
        dirty: DirtyHosts,
    ) -> Self {
        let queries = RuleQueries::new(Arc::clone(packs.rules()), switches);
        Self::calling(Operations::new(store, network, queries, dirty), packs)
    }

    /// Serves a site to callers in the same process. A request without a caller may do everything.
    #[must_use]
    pub fn of(site: &app::Site) -> Self {
        Self::calling(site.operations(), Arc::clone(site.packs()))
    }

    fn calling(ops: Operations, packs: Arc<RulePacks>) -> Self {
        let followers = Arc::new(Semaphore::new(MAX_FOLLOWERS));
        let watchers = Arc::new(Semaphore::new(MAX_WATCHERS));
        let (_, stop) = watch::channel(false);
        Self {
            unnamed: Role::Anybody,
            ops,
            packs,
            ignored: Arc::default(),
            followers,
            watchers,
            bmc_query: None,
            explorer: None,
            sensors: None,
            consoles: None,
            signs_certificates: false,
            page: None,
            decisions: None,
            development: Arc::default(),
            drivers: DriverBoard::default(),
            stop,
        }
    }

    /// Serves a site in the daemon.
    pub(crate) fn for_daemon(site: &app::Site, parts: DaemonParts<'_>) -> Guarded<Self> {
        Guarded::new(Self {
            bmc_query: Some(parts.bmc_query),
            explorer: Some(parts.explorer),
            sensors: Some(parts.sensors),
            consoles: Some(parts.consoles),
            signs_certificates: parts.signs_certificates,
            page: parts.page,
            decisions: parts.decisions,
            development: parts.development.map(|path| path.to_string_lossy().into()).unwrap_or_default(),
            drivers: parts.drivers,
            stop: parts.stop,
            ..Self::of(site)
        })
    }

    /// Also reads from BMCs when operators request it.
    #[must_use]
    pub fn asking(self, bmc_query: BmcQuery) -> Self {
        Self { bmc_query: Some(bmc_query), ..self }
    }

    pub(super) fn sensors(&self) -> Result<&SensorQuery, tonic::Status> {
        self.sensors.as_ref().ok_or_else(|| tonic::Status::unavailable("this controller does not call BMCs"))
    }

    pub(super) fn consoles(&self) -> Result<&app::consoles::Consoles, tonic::Status> {
        self.consoles.as_ref().ok_or_else(|| tonic::Status::unavailable("this controller does not call BMCs"))
    }

    /// Also replays the decisions of this log.
    #[must_use]
    pub fn replaying(self, decisions: Option<Arc<DecisionLog>>) -> Self {
        Self { decisions, ..self }
    }

    /// Also lists the drivers of this board.
    #[must_use]
    pub fn with_drivers(self, drivers: DriverBoard) -> Self {
        Self { drivers, ..self }
    }

    /// Stores or withdraws an operator's request for a host, once the BMC has been asked what the request depends on.
    pub(crate) async fn submit_host_request(
        &self,
        caller: &app::ops::Caller,
        request: proto::site::HostRequest,
        plan: Option<&proto::site::PlannedRequest>,
    ) -> Result<(), app::ops::OpError> {
        if let Some(sensors) = &self.sensors {
            Box::pin(sensors.check_power_on(caller, &request)).await?;
        }
        self.ops.request_host(caller, request, plan).await
    }

    /// The operations that it serves, for the web page.
    pub(crate) fn ops(&self) -> &Operations {
        &self.ops
    }
}

impl Callers for SiteService {
    fn unnamed(&self) -> &Role {
        &self.unnamed
    }

    fn operations(&self) -> &Operations {
        &self.ops
    }
}

impl Guard for SiteService {
    fn refuse_unnamed_callers(&mut self) {
        self.unnamed = Role::Nobody;
    }
}
