//! Says whether all traffic of a host is blocked. There are two causes for that.
//!
//! An operator's quarantine is a decision, and is stored in [`Host::quarantine`]. The controller's own quarantine is
//! never stored. It holds for as long as the host is on the admin network and a tenant's system may run on it, because
//! that system could pass for the site's image there.

use std::borrow::Cow;

use super::{
    finding::FindingId,
    former_use::TENANT_SYSTEM,
    host::{Host, Quarantine},
    host_record::HostRecord,
};

/// Operators and DPUs are shown this reason for the controller's own quarantine.
const UNTIL_RESTART: &str = "a tenant's system may run on the admin network; this ends with the host's restart";
/// They are shown this reason instead if a restart would only start the same system again.
const UNTIL_RELEASE: &str = "a tenant uses the host on the admin network; this ends with the release of its instance";

impl HostRecord {
    /// True if the controller's own quarantine holds, whether or not the host has an operator's as well. A host without
    /// DPUs has nothing that could block its traffic.
    #[must_use]
    pub fn is_quarantined_until_restart(&self) -> bool {
        self.host.use_admin_network && TENANT_SYSTEM.is_set(self) && self.dpu_positions().is_some()
    }

    /// True if the host has either quarantine.
    #[must_use]
    pub fn is_quarantined(&self) -> bool {
        self.host.quarantine.is_some() || self.is_quarantined_until_restart()
    }

    /// Returns the quarantine that is shown for the host: an operator's, or else the controller's own.
    #[must_use]
    pub fn quarantine(&self) -> Option<Quarantine> {
        if self.host.quarantine.is_none() && self.is_quarantined_until_restart() {
            let reason = if self.is_in_use_on_admin_network() { UNTIL_RELEASE } else { UNTIL_RESTART };
            return Some(Quarantine { reason: Some(reason.to_owned()) });
        }
        self.host.quarantine.clone()
    }

    /// True if the host is on the admin network, although a tenant has begun to use it and has not released it. Only a
    /// site's own rules can bring that about.
    #[must_use]
    pub fn is_in_use_on_admin_network(&self) -> bool {
        let Some(instance) = &self.instance else { return false };
        // An older tenancy is that of a former instance.
        let is_used =
            self.finding(&self.host.id, FindingId::TENANCY).is_some_and(|tenancy| tenancy.at >= instance.created_at);
        self.host.use_admin_network && is_used && instance.deletion_requested_at.is_none()
    }

    /// True if the host is on the admin network, and its disks can have the system of a tenant who has left.
    #[must_use]
    pub fn has_tenants_disks_on_admin_network(&self) -> bool {
        let is_released = self.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_some());
        self.host.use_admin_network && (is_released || self.is_cleaning_due())
    }

    /// True if the host has such disks, and its primary DPU has not reported since it was restarted or lost power. A host
    /// that starts before its DPU finds nothing to boot on the network, and may boot its disk.
    #[must_use]
    pub fn may_boot_tenants_disk_on_admin_network(&self) -> bool {
        if !self.has_tenants_disks_on_admin_network() {
            return false;
        }
        let Some(primary) = self.dpus.iter().find(|dpu| dpu.primary()) else { return false };
        let Some(restart) = self.finding(&primary.id, FindingId::RESTART) else { return false };
        self.observations.get(&primary.id).is_none_or(|seen| seen.observed_at < restart.at)
    }

    /// Returns the host from which its DPUs' configurations are made. It has the quarantine that holds, so it must
    /// never be stored.
    #[must_use]
    pub fn host_for_dpus(&self) -> Cow<'_, Host> {
        if self.is_quarantined_until_restart() {
            return Cow::Owned(Host { quarantine: self.quarantine(), ..self.host.clone() });
        }
        Cow::Borrowed(&self.host)
    }
}
