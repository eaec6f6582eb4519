//! Driver `bmc_identity`. The reconciler identifies a BMC only when it needs it, which an idle host's never is.

use std::{sync::Arc, time::Duration};

use bmc::BmcClient;
use fleet::SiteCache;
use futures_util::future::try_join_all;
use proto::MachineId;
use store::StoreError;
use types::Timestamp;

use super::admission::admit;
use crate::{
    bmc_identity,
    driver::{Needs, PassError, Schedule, StaticDriver},
    site::Site,
};

const INTERVAL: Duration = Duration::from_secs(10);
const HOSTS_AT_ONCE: usize = 64;

/// Asks each BMC whose address or TLS key is new which machine it has, so that its host is watched again.
pub struct IdentityWatch {
    site: Site,
    bmc: Arc<dyn BmcClient>,
    hosts_at_once: usize,
    /// At this revision of the cache, no BMC was in doubt.
    settled_revision: Option<u64>,
}

impl IdentityWatch {
    /// Makes the driver for the hosts and DPUs of a site.
    #[must_use]
    pub fn new(site: &Site, bmc: Arc<dyn BmcClient>) -> Self {
        Self { site: site.clone(), bmc, hosts_at_once: HOSTS_AT_ONCE, settled_revision: None }
    }

    /// Makes it read one host after the other, as a simulation needs it.
    #[must_use]
    pub fn one_by_one(self) -> Self {
        Self { hosts_at_once: 1, ..self }
    }

    async fn identify(&self, cache: &SiteCache, host: &MachineId) -> Result<(), StoreError> {
        let Some(record) = cache.host(host) else { return Ok(()) };
        let machines = bmc_identity::in_doubt(&record);
        if !bmc_identity::is_due(&record, &machines, Timestamp::now()) {
            return Ok(());
        }
        let Ok(_permit) = admit(&self.site, cache, &record) else { return Ok(()) };
        bmc_identity::verify(self.site.store(), self.bmc.as_ref(), &record, &machines).await?;
        self.site.dirty().mark(host.clone());
        Ok(())
    }
}

impl StaticDriver for IdentityWatch {
    fn name(&self) -> &'static str {
        "bmc_identity"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let cache = self.site.store().cached().await?;
        let revision = Some(cache.revision());
        if self.settled_revision == revision {
            return Ok(());
        }
        let mut records = cache.all();
        records.retain(|record| !bmc_identity::in_doubt(record).is_empty());
        records.sort_unstable_by(|one, other| one.host.name.cmp(&other.host.name));
        if records.is_empty() {
            self.settled_revision = revision;
        }
        for batch in records.chunks(self.hosts_at_once) {
            let readings: Vec<_> = batch.iter().map(|record| self.identify(&cache, &record.host.id)).collect();
            try_join_all(readings).await?;
        }
        Ok(())
    }
}
