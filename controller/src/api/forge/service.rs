//! The state of the site protocol's server.

use std::sync::Arc;

use app::{
    ops::{Operations, Role},
    rule_packs::RuleQueries,
};
use fleet::{NicoAgent, network::SiteNetwork};
use store::{DirtyHosts, Store};

use super::notify::Notifier;
use crate::{
    access::Issuer,
    api::{
        call::Callers,
        guarded::{Guard, Guarded},
    },
    listen::Rated,
};

/// The site protocol's server.
#[derive(Clone)]
pub struct ForgeService {
    pub(crate) ops: Operations,
    pub(super) issuer: Option<Arc<Issuer>>,
    pub(super) nico_agent: Arc<NicoAgent>,
    /// Limits log lines about DPUs that got no certificate.
    pub(super) refusals: Arc<Rated>,
    pub(super) notifier: Option<Notifier>,
    /// The role of a request that has no caller.
    unnamed: Role,
}

impl ForgeService {
    /// Serves from a database. Without network settings no DPU can be configured and no instance allocated.
    #[must_use]
    pub fn new(store: Store, site: Option<Arc<SiteNetwork>>, queries: RuleQueries, dirty: DirtyHosts) -> Self {
        Self::calling(Operations::new(store, site, queries, dirty))
    }

    /// Serves a site to callers in the same process. A request without a caller may do everything.
    #[must_use]
    pub fn of(site: &app::Site) -> Self {
        Self::calling(site.operations())
    }

    fn calling(ops: Operations) -> Self {
        Self {
            ops,
            issuer: None,
            nico_agent: Arc::default(),
            refusals: Arc::default(),
            notifier: None,
            unnamed: Role::Anybody,
        }
    }

    /// Serves a site in the daemon. Machines' certificates are signed only with an `issuer`, and `WatchNetworkConfig` is
    /// served only with a `notifier`.
    pub(crate) fn for_daemon(
        site: &app::Site,
        issuer: Option<Arc<Issuer>>,
        notifier: Option<Notifier>,
        nico_agent: NicoAgent,
    ) -> Guarded<Self> {
        Guarded::new(Self { issuer, notifier, nico_agent: Arc::new(nico_agent), ..Self::of(site) })
    }

    /// Also serves `WatchNetworkConfig`, if there is a notifier.
    #[must_use]
    pub fn notifying(self, notifier: Option<Notifier>) -> Self {
        Self { notifier, ..self }
    }

    /// Also tells NICo's own agents what the site wants of them.
    #[must_use]
    pub fn with_nico_agent(self, settings: NicoAgent) -> Self {
        Self { nico_agent: Arc::new(settings), ..self }
    }
}

impl Callers for ForgeService {
    fn unnamed(&self) -> &Role {
        &self.unnamed
    }

    fn operations(&self) -> &Operations {
        &self.ops
    }
}

impl Guard for ForgeService {
    fn refuse_unnamed_callers(&mut self) {
        self.unnamed = Role::Nobody;
    }
}
