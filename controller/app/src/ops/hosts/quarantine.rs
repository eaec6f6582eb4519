//! Sets, shows and clears the quarantine of a host, which blocks all its traffic.

use fleet::{Finding, FindingId, HostRecord, Quarantine};
use proto::MachineId;
use types::Timestamp;

use crate::{
    interlocks::{lost_hand_over, tenant_system, unknown_tenant_risk},
    ops::{
        caller::{Caller, Permission},
        context::{Change, Operations},
        error::OpError,
        fields::short_text,
    },
};

impl Operations {
    /// The quarantine that a host is in.
    pub async fn quarantine(&self, caller: &Caller, host: &MachineId) -> Result<Option<Quarantine>, OpError> {
        caller.require(Permission::Read)?;
        let record = self.store.cached().await?.host(host).ok_or_else(|| unknown(host))?;
        Ok(record.host.quarantine.clone())
    }

    /// Blocks all traffic of a host with a new version of its network, and returns its former quarantine. The rules
    /// decide what that means for tenants.
    pub async fn set_quarantine(
        &self,
        caller: &Caller,
        host: &MachineId,
        reason: Option<&str>,
    ) -> Result<Option<Quarantine>, OpError> {
        caller.require(Permission::Operate)?;
        let reason = reason.map(|text| short_text("quarantine_state.reason", text)).transpose()?;
        let record = self.store.cached().await?.current(host);
        let may_be_fenced = self.store.paused_since().is_some()
            || record.is_some_and(|record| unknown_tenant_risk(&record, self.store.undeclared_since()).is_some());
        let tx = self.begin_urgent(caller, store::Reserve::All).await?;
        change_quarantine(tx, host, Some(Quarantine { reason }), may_be_fenced).await
    }

    /// Lets a host's traffic pass again, and returns its former quarantine. If that could put a tenant's system on the
    /// admin network, the host stays quarantined until its restart.
    pub async fn clear_quarantine(&self, caller: &Caller, host: &MachineId) -> Result<Option<Quarantine>, OpError> {
        caller.require(Permission::Operate)?;
        change_quarantine(self.begin(caller).await?, host, None, false).await
    }
}

async fn change_quarantine(
    mut tx: Change<'_>,
    id: &MachineId,
    wanted: Option<Quarantine>,
    for_fenced: bool,
) -> Result<Option<Quarantine>, OpError> {
    let now = Timestamp::now();
    let host = tx.host(id).await?.ok_or_else(|| unknown(id))?;
    if host.quarantine == wanted && !for_fenced {
        tx.confirm().await?;
        return Ok(host.quarantine);
    }
    let record = tx.host_record(id).await?;
    if wanted.is_some() && record.dpu_positions().is_none() {
        return Err(OpError::FailedPrecondition(format!(
            "host {} has no DPUs that could block its traffic: cut it off in the site's own network",
            host.name
        )));
    }
    if wanted.is_none() && tenant_system::may_run_after_quarantine(&record) {
        keep_until_restart(tx, &record, now).await?;
        return Ok(host.quarantine);
    }
    let mut use_admin_network = host.use_admin_network;
    // Only the DPUs' reports show a hand-over since the backup. On the admin network they would stop naming the instance,
    // and accepting them would then have its disks erased.
    if for_fenced && lost_hand_over::is_shown_by_dpus(&record) {
        tx.put_finding(id, &lost_hand_over::finding(&record, now)).await?;
        use_admin_network = false;
    }
    tx.set_host_network(id, host.desired_network_version, use_admin_network, wanted.as_ref(), now).await?;
    if host.quarantine.is_some() != wanted.is_some()
        && let Some(instance) = tx.instance_on(id).await?
    {
        let cause = if wanted.is_some() { "quarantined by the site's operators" } else { "quarantine ended" };
        tx.note_instance(&instance, cause, "an operator", now).await?;
    }
    if for_fenced {
        tx.put_finding(id, &Finding::new(FindingId::FENCED_QUARANTINE, true, now)).await?;
    } else if wanted.is_none() {
        tx.remove_finding(id, FindingId::FENCED_QUARANTINE).await?;
    }
    if let Some(instance) = tx.instance_on(id).await? {
        let did = if wanted.is_some() { "quarantined" } else { "ended the quarantine of" };
        tx.tell_tenant(&instance.tenant, format!("{did} instance {}", instance.id_and_name()));
    }
    tx.describe(if wanted.is_some() { "quarantined the host" } else { "ended the quarantine" });
    tx.commit().await?;
    Ok(host.quarantine)
}

/// Replaces an operator's quarantine with the controller's own, which only the host's restart ends.
async fn keep_until_restart(mut tx: Change<'_>, record: &HostRecord, now: Timestamp) -> Result<(), OpError> {
    let host = &record.host;
    if tenant_system::is_quarantined_until_restart(record) {
        return Err(OpError::FailedPrecondition(format!(
            "a tenant's system may still run on {0}, and would get onto the admin network: the quarantine ends with the \
             host's restart, and `sitectl host explain {0}` says what that waits for",
            host.name
        )));
    }
    let quarantine = tenant_system::quarantine_until_restart();
    tx.set_host_network(&host.id, host.desired_network_version, host.use_admin_network, Some(&quarantine), now).await?;
    tx.put_finding(&host.id, &Finding::new(FindingId::TENANT_SYSTEM, true, now)).await?;
    tx.remove_finding(&host.id, FindingId::FENCED_QUARANTINE).await?;
    tx.describe("let the quarantine end with the host's restart");
    tx.commit().await?;
    Ok(())
}

fn unknown(host: &MachineId) -> OpError {
    OpError::NotFound(format!("the site does not know host {host}"))
}
