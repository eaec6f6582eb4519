//! Gathers a site's table of claims from the cache, the database and the controller's settings.

use std::{collections::BTreeSet, sync::Arc};

use fleet::{
    SiteCache,
    network::{Claim, Claims, SiteNetwork},
};
use store::{Store, StoreError, Tx};

use super::holdings::claims_of_dpus;

/// All that a site holds, apart from what its network settings claim. Those differ between the two sides of a rollout.
pub(crate) struct SiteClaims {
    pub(crate) cache: Arc<SiteCache>,
    /// The claims that the cache does not know of.
    pub(crate) uncached: Vec<Claim>,
}

impl SiteClaims {
    /// Reads them. `configured` are the claims of the controller's settings. The caller must hold no transaction.
    pub(crate) async fn read(store: &Store, configured: &[Claim]) -> Result<Self, StoreError> {
        let cache = store.cached().await?;
        let mut tx = store.read().await?;
        let mut uncached = configured.to_vec();
        uncached.extend(claims_of_expected_hosts(&mut tx).await?);
        uncached.extend(claims_of_dpus(&mut tx).await?);
        Ok(Self { cache, uncached })
    }

    /// Returns the table under these settings, with some more claims.
    pub(crate) fn table(&self, network: Option<&SiteNetwork>, more: &[Claim]) -> Claims {
        Claims::of_site(network, &self.cache, &[&self.uncached, more].concat())
    }

    /// Returns a line for each instance that has two VRFs with one VNI on a DPU.
    pub(crate) fn shared_vnis(&self, network: &SiteNetwork) -> BTreeSet<String> {
        if network.routed.as_ref().is_none_or(|routed| routed.site_global_vpc_vni.is_none()) {
            return BTreeSet::new();
        }
        let records = self.cache.all();
        let instances = records.iter().flat_map(|record| &record.instance);
        instances.filter_map(|instance| network.shared_vni_of(instance, &self.cache.networks())).collect()
    }
}

/// Returns the claims of the BMCs that sheets have listed, and that discovery has not found yet.
pub(crate) async fn claims_of_expected_hosts(tx: &mut Tx) -> Result<Vec<Claim>, StoreError> {
    Ok(tx.expected_hosts().await?.iter().flat_map(|host| Claim::of_described(&host.spec)).collect())
}
