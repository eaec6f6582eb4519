//! Stores whether a tenant's system may run on a host. On the admin network, that decides about its quarantine.

use fleet::{Finding, Origin, TENANT_SYSTEM};
use proto::MachineId;
use types::Timestamp;

use crate::{error::Result, writer::Tx};

impl Tx {
    /// Records that a tenant's system may run on the host. Returns true if that has begun a quarantine.
    pub async fn note_tenant_system(&mut self, host: &MachineId, now: Timestamp) -> Result<bool> {
        self.put_tenant_system(host, &TENANT_SYSTEM.finding(&true, now), None).await
    }

    /// Records that an action has restarted the host or turned it off. Returns true if that has ended its quarantine.
    /// Call it after storing which DPUs the action has restarted.
    pub async fn end_tenant_system(&mut self, host: &MachineId, origin: &Origin, now: Timestamp) -> Result<bool> {
        // The system may start again at once. Ending the quarantine until the next evaluation would leave a gap.
        let record = self.host_record(host).await?;
        if record.may_boot_tenants_disk_on_admin_network() || record.is_in_use_on_admin_network() {
            return Ok(false);
        }
        self.put_tenant_system(host, &TENANT_SYSTEM.finding(&false, now), Some(origin)).await
    }

    /// If the finding begins or ends a quarantine, the host's network gets a new version in the same transaction. The
    /// DPUs would otherwise count as having applied a configuration that they have never seen.
    async fn put_tenant_system(&mut self, id: &MachineId, finding: &Finding, origin: Option<&Origin>) -> Result<bool> {
        let was_quarantined = self.host_record(id).await?.is_quarantined();
        match origin {
            Some(origin) => self.put_result(id, finding, origin).await?,
            None => self.put_finding(id, finding).await?,
        }
        let record = self.host_record(id).await?;
        if record.is_quarantined() == was_quarantined {
            return Ok(false);
        }
        let host = &record.host;
        let version = host.desired_network_version;
        self.set_host_network(id, version, host.use_admin_network, host.quarantine.as_ref(), finding.at).await?;
        Ok(true)
    }
}
