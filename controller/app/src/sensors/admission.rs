//! Whether a host's BMC may be read in the background.

use bmc::Access;
use fleet::{FindingId, HostRecord, SiteCache};
use rules::Purpose;

use crate::{
    bmc_identity::{self, Doubt},
    management::Exploration,
    site::Site,
};

/// Why a host is skipped.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Obstacle {
    #[error("the site has no address of its BMC")]
    NoAddress,
    #[error("the credentials of its BMCs have been deleted")]
    NoLogin,
    #[error("its rules have stopped the exploration of its BMCs")]
    Suppressed,
    /// A BMC that may be another machine's would give this host that one's faults.
    #[error("{0}")]
    Doubt(Box<Doubt>),
}

/// Permits requests to a host's BMCs. Its decommissioning waits until the result is dropped.
pub(crate) fn admit(site: &Site, cache: &SiteCache, record: &HostRecord) -> Result<Option<Exploration>, Obstacle> {
    if record.finding(&record.host.id, FindingId::LOGINS_DELETED).is_some() {
        return Err(Obstacle::NoLogin);
    }
    match site.management().explore(cache, &record.host.bmc) {
        Ok(permit) => Ok(Some(permit)),
        // The host has come back into service on a way that has not lifted the suppression.
        Err(_) if is_for(site, record, Purpose::Free) || is_for(site, record, Purpose::InUse) => Ok(None),
        Err(_) => Err(Obstacle::Suppressed),
    }
}

/// Returns the login of the host's BMC, if it has one that is known to be its own.
pub(super) fn check_bmc(record: &HostRecord) -> Result<&Access, Obstacle> {
    if record.host.bmc.url.is_empty() {
        return Err(Obstacle::NoAddress);
    }
    bmc_identity::login(record, &record.host.id).map_err(Obstacle::Doubt)
}

/// Whether the host leaves the site without a tenant, so that nobody expects it to be watched.
pub(super) fn is_leaving(site: &Site, record: &HostRecord) -> bool {
    record.instance.is_none() && is_for(site, record, Purpose::Decommissioning)
}

fn is_for(site: &Site, record: &HostRecord, purpose: Purpose) -> bool {
    site.packs().rules().of(record).is_for(purpose, &record.life.state)
}
