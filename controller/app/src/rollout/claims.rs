//! What the fleet configurations claim. While a rollout is open, DPUs run two of them, so both count.

use std::sync::Arc;

use fleet::network::{Claim, Claims, Holder};
use proto::site::ClaimFindings;
use store::StoreError;

use super::{config::FleetConfig, public_addresses, rollouts::Rollouts};
use crate::network::{AdoptError, SiteClaims, check_settings};

impl FleetConfig {
    /// Returns what this configuration claims besides its network settings.
    fn further_claims(&self) -> Vec<Claim> {
        self.walls.iter().map(|wall| Claim::new(*wall, Holder::Wall)).chain(self.servers.claims()).collect()
    }

    /// Returns the site's table of claims under this configuration.
    pub(crate) fn table(&self, held: &SiteClaims) -> Claims {
        held.table(Some(&self.network), &self.further_claims())
    }
}

impl Rollouts {
    /// Enters what the controller's settings claim. Call it once, before [`Self::start_with_servers`].
    pub fn set_configured_claims(&self, claims: Vec<Claim>) {
        self.fleet.configured_claims.get_or_init(|| claims);
    }

    /// Returns the findings of the last check of the claims, or `None` before the first.
    #[must_use]
    pub fn claim_findings(&self) -> Option<Arc<ClaimFindings>> {
        self.fleet.claim_findings.load_full()
    }

    fn configured_claims(&self) -> &[Claim] {
        self.fleet.configured_claims.get().map_or(&[], Vec::as_slice)
    }

    /// Reads what the site holds under any configuration. The caller must hold no transaction.
    pub(crate) async fn held(&self) -> Result<SiteClaims, StoreError> {
        SiteClaims::read(&self.store, self.configured_claims()).await
    }

    /// Returns the claims of the controller's settings, of the active configuration and of an open rollout's target.
    pub(crate) fn claims_of_settings(&self) -> Vec<Claim> {
        let mut claims = self.configured_claims().to_vec();
        let Some(view) = self.fleet.view() else { return claims };
        for config in [&view.active].into_iter().chain(&view.target) {
            claims.extend(config.network.claims().iter().cloned());
            claims.extend(config.further_claims());
        }
        claims
    }

    /// Refuses a target whose settings cannot work, or take what has another holder. What the active configuration
    /// has already is no reason.
    pub(super) async fn check_network(&self, active: &FleetConfig, target: &FleetConfig) -> Result<(), AdoptError> {
        let held = self.held().await?;
        let conflicts = public_addresses::conflicts(active, target, &held.cache);
        if !conflicts.is_empty() {
            return Err(AdoptError::Misfits(conflicts));
        }
        let overlaps = target.table(&held).overlaps_since(&active.table(&held));
        check_settings(&mut self.store.read().await?, &held, &active.network, &target.network, &overlaps).await
    }
}
