//! Sets, shows and clears the quarantine of a host, which blocks all its traffic.

use fleet::{Dpu, HostRecord, Quarantine};
use proto::MachineId;
use types::Timestamp;

use crate::{
    interlocks::{
        FENCED_QUARANTINE, OTHER_INSTANCE, Served, is_contradicted, is_instance_gone, lost_hand_over, tenant_system,
        unknown_tenant_risk,
    },
    ops::{
        caller::{Caller, Permission},
        context::{Change, Operations},
        error::OpError,
        fields::short_text,
        restore::fencing::RunningVersions,
    },
};

impl Operations {
    /// The quarantine that a host is in.
    pub async fn quarantine(&self, caller: &Caller, host: &MachineId) -> Result<Option<Quarantine>, OpError> {
        caller.require(Permission::Read)?;
        let record = self.store.cached().await?.host(host).ok_or_else(|| unknown(host))?;
        Ok(record.quarantine())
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
        let mut tx = self.begin_urgent(caller, store::Reserve::All).await?;
        let record = host_record(&mut tx, host).await?;
        let wanted = Quarantine { reason };
        if record.host.quarantine.as_ref() == Some(&wanted) && !may_be_fenced {
            tx.confirm().await?;
        } else {
            begin_quarantine(&mut tx, &record, &wanted, may_be_fenced).await?;
            tx.commit().await?;
        }
        Ok(record.quarantine())
    }

    /// Ends an operator's quarantine of a host, and returns the host's former quarantine. If a tenant's system could get
    /// onto the admin network, the controller's own quarantine holds until the host's restart.
    pub async fn clear_quarantine(&self, caller: &Caller, host: &MachineId) -> Result<Option<Quarantine>, OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let record = host_record(&mut tx, host).await?;
        if record.host.quarantine.is_some() {
            end_quarantine(&mut tx, &record).await?;
            tx.commit().await?;
        } else if record.is_quarantined_until_restart() {
            let name = &record.host.name;
            let end = if record.is_in_use_on_admin_network() {
                "the release of its instance".to_owned()
            } else {
                format!("the host's restart, and `sitectl host explain {name}` says what that waits for")
            };
            return Err(OpError::FailedPrecondition(format!(
                "a tenant's system may still run on {name}, and would get onto the admin network: the quarantine ends with {end}"
            )));
        } else {
            tx.confirm().await?;
        }
        Ok(record.quarantine())
    }

    /// Stores what a fenced DPU serves before it gets its quarantine. The operator may have asked for that while the DPU was
    /// silent, so the host's network is corrected by what the DPU shows.
    pub(in crate::ops) async fn note_what_fenced_dpu_serves(
        &self,
        caller: &Caller,
        dpu: &Dpu,
        polled: RunningVersions,
    ) -> Result<(), OpError> {
        let now = Timestamp::now();
        let mut tx = self.begin_even_if_paused(caller).await?;
        tx.use_reserve(store::Reserve::All);
        let record = tx.host_record(&dpu.host).await?;
        if record.numbers_of(&dpu.id).held.is_none() {
            return Ok(());
        }
        if Served::before_quarantine(&record, &dpu.id).is_none() {
            let mut served = Served::by(&record, &dpu.id);
            // A poll also names what its agent could not verify yet, but NICo's agent names nothing.
            if polled.network.is_some() {
                (served.instance, served.instance_version) = polled.instance.unzip();
                served.network_version = polled.network;
            }
            tx.put_finding(&dpu.id, &Served::BEFORE_QUARANTINE.finding(&served, now)).await?;
            tx.put_finding(&dpu.id, &fleet::RUNS_QUARANTINE.finding(&true, now)).await?;
        }
        let record = tx.host_record(&dpu.host).await?;
        if let Some(quarantine) = &record.host.quarantine
            && is_contradicted(&record)
        {
            store_quarantine(&mut tx, &record, quarantine, true).await?;
        }
        tx.commit().await
    }
}

/// Stores an operator's quarantine. With `for_fenced`, the host's fenced DPUs get it too.
async fn begin_quarantine(
    tx: &mut Change<'_>,
    record: &HostRecord,
    quarantine: &Quarantine,
    for_fenced: bool,
) -> Result<(), OpError> {
    let now = Timestamp::now();
    let host = &record.host;
    if record.dpu_positions().is_none() {
        return Err(OpError::FailedPrecondition(format!(
            "host {} has no DPUs that could block its traffic: cut it off in the site's own network",
            host.name
        )));
    }
    store_quarantine(tx, record, quarantine, for_fenced).await?;
    if for_fenced {
        tx.put_finding(&host.id, &FENCED_QUARANTINE.finding(&true, now)).await?;
    }
    if let Some(instance) = &record.instance {
        if !record.is_quarantined() {
            tx.note_instance(instance, "quarantined by the site's operators", "an operator", now).await?;
        }
        tx.tell_tenant(&instance.tenant, format!("quarantined instance {}", instance.id_and_name()));
    }
    tx.describe("quarantined the host");
    Ok(())
}

/// Gives a host's network a new version with the quarantine, and with no instance that its DPUs contradict.
async fn store_quarantine(
    tx: &mut Change<'_>,
    record: &HostRecord,
    quarantine: &Quarantine,
    for_fenced: bool,
) -> Result<(), OpError> {
    let now = Timestamp::now();
    let host = &record.host;
    let mut use_admin_network = host.use_admin_network;
    // Only the DPUs' reports show a hand-over since the backup. On the admin network they would stop naming the instance,
    // and accepting them would then have its disks erased.
    if for_fenced && lost_hand_over::is_shown_by_dpus(record) {
        tx.put_finding(&host.id, &lost_hand_over::finding(record, now)).await?;
        use_admin_network = false;
    }
    // DPUs that got an ended instance would pass for its DPUs, also after another restore.
    let has_ended = is_instance_gone(record);
    if has_ended {
        tx.put_finding(&host.id, &OTHER_INSTANCE.finding(&true, now)).await?;
        use_admin_network = true;
    }
    tx.set_host_network(&host.id, host.desired_network_version, use_admin_network, Some(quarantine), now).await?;
    if has_ended {
        tx.note_tenant_system(&host.id, now).await?;
    }
    Ok(())
}

/// Removes an operator's quarantine.
async fn end_quarantine(tx: &mut Change<'_>, record: &HostRecord) -> Result<(), OpError> {
    let now = Timestamp::now();
    let host = &record.host;
    if tenant_system::may_run_after_quarantine(record) {
        tx.note_tenant_system(&host.id, now).await?;
    }
    tx.set_host_network(&host.id, host.desired_network_version, host.use_admin_network, None, now).await?;
    tx.remove_finding(&host.id, FENCED_QUARANTINE.id()).await?;
    if tx.host_record(&host.id).await?.is_quarantined() {
        tx.describe("ended the operator's quarantine, while the controller's own holds");
        return Ok(());
    }
    if let Some(instance) = &record.instance {
        tx.note_instance(instance, "quarantine ended", "an operator", now).await?;
        tx.tell_tenant(&instance.tenant, format!("ended the quarantine of instance {}", instance.id_and_name()));
    }
    tx.describe("ended the quarantine");
    Ok(())
}

async fn host_record(tx: &mut Change<'_>, host: &MachineId) -> Result<HostRecord, OpError> {
    tx.host(host).await?.ok_or_else(|| unknown(host))?;
    Ok(tx.host_record(host).await?)
}

fn unknown(host: &MachineId) -> OpError {
    OpError::NotFound(format!("the site does not know host {host}"))
}
