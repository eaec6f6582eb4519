//! What the pages are read from.

use std::{path::PathBuf, sync::Arc};

use app::{RulePacks, reconcile::BmcQuery};
use fleet::{Config, HostRecord, SiteCache};
use store::Store;
use tonic::Status;

use super::{
    bmc_readings::{BmcReadings, has_usable_login},
    census::Census,
    expected::ExpectedHosts,
    index::Indexes,
    map_cache::MapCache,
    pacing::Shared,
};
use crate::api::{Guarded, forge::ForgeService, site::SiteService, site_status, viewer};

/// What the pages are read from.
pub(crate) struct PageSources {
    pub(super) site_name: Option<String>,
    pub(super) site: SiteService,
    pub(super) forge: ForgeService,
    pub(super) store: Store,
    pub(super) packs: Arc<RulePacks>,
    /// Files with certificates, by their key in the configuration.
    pub(super) certificates: Vec<(&'static str, PathBuf)>,
    census: Shared<Census>,
    expected: Shared<ExpectedHosts>,
    pub(super) maps: MapCache,
    pub(super) indexes: Indexes,
    pub(super) bmc_readings: BmcReadings,
    pub(super) reads_power_of_listed_hosts: bool,
}

impl PageSources {
    pub(crate) fn new(
        config: &Config,
        site: Guarded<SiteService>,
        forge: Guarded<ForgeService>,
        store: Store,
        packs: Arc<RulePacks>,
    ) -> Self {
        let files = [
            ("tls.cert", config.tls.as_ref().map(|tls| &tls.cert)),
            ("tls.client_ca", config.tls.as_ref().and_then(|tls| tls.client_ca.as_ref())),
            ("issuer.cert", config.issuer.as_ref().map(|issuer| &issuer.cert)),
        ];
        let certificates = files.into_iter().filter_map(|(key, file)| Some((key, file?.clone()))).collect();
        let site_name = config.site_name.as_ref().or(config.nico_agent.site_name.as_ref());
        let site_name = site_name.map(|name| types::printable(name.trim())).filter(|name| !name.is_empty());
        Self {
            site_name,
            reads_power_of_listed_hosts: config.sensors.power_in_host_list,
            site: site.into_inner(),
            forge: forge.into_inner(),
            store,
            packs,
            certificates,
            census: Shared::new(),
            expected: Shared::new(),
            maps: MapCache::default(),
            indexes: Indexes::default(),
            bmc_readings: BmcReadings::default(),
        }
    }

    /// The whole site, which whoever is admitted to the pages may read.
    pub(super) async fn view(&self) -> Result<Arc<SiteCache>, Status> {
        self.site.ops().view(&viewer()).await.map_err(site_status)
    }

    pub(super) async fn census(&self) -> Result<Arc<Census>, Status> {
        self.census.get(Box::pin(Census::take(&self.site, &self.forge))).await
    }

    /// Returns the expected hosts for a page that needs no census.
    pub(super) async fn expected(&self) -> Result<Arc<ExpectedHosts>, Status> {
        self.expected.get(Box::pin(async { Ok(ExpectedHosts::read(self.site.ops()).await) })).await
    }

    /// Returns the means to read a host's BMC, unless that could do harm. Even a read replaces a factory password, which
    /// must not happen under a tenant that the database does not know.
    pub(super) fn bmc_query(&self, record: &HostRecord) -> Option<&BmcQuery> {
        if !has_usable_login(record, &self.packs.rules().of(record)) || self.site.ops().may_have_unknown_tenant(record)
        {
            return None;
        }
        self.site.bmc_query()
    }
}
