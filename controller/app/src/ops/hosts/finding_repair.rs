//! Repairs the unreadable finding that holds a host, when an operator asks for that.

use fleet::{
    DatabaseTrust, Finding, FindingId, Host, HostRecord,
    declared::Repair,
    infiniband::{HostPorts, Port},
};
use store::Tx;
use types::Timestamp;

use crate::{
    interlocks::{Tenancy, Unreadable},
    ops::error::OpError,
};

/// Sets aside the finding that the host's stored hold names, stores what replaces it, and describes the audit event.
/// Another unreadable finding needs another call, since the operator has not seen what its repair does.
pub(super) async fn repair_finding(tx: &mut Tx, record: &HostRecord, now: Timestamp) -> Result<(), OpError> {
    let host = &record.host;
    let named = Unreadable::first(record).filter(|first| record.life.outcome.subject() == Some(&first.key()));
    let Some(unreadable) = named else {
        return Err(OpError::FailedPrecondition(format!("the hold on {} has just changed: look again", host.name)));
    };
    tx.set_finding_aside(unreadable.machine, unreadable.finding).await?;
    match unreadable.repair {
        Repair::Discard(_) => {}
        Repair::SetFlag | Repair::StoreFalse(_) => {
            let value = unreadable.repair == Repair::SetFlag;
            let flag = Finding { value: value.into(), ..unreadable.finding.clone() };
            tx.put_finding(unreadable.machine, &flag).await?;
        }
        Repair::AssumeTenant => {
            if let Some(tenancy) = Tenancy::assumed(record, unreadable.finding.at) {
                tx.put_finding(&host.id, &tenancy.finding(now)).await?;
            }
        }
        Repair::Doubt => {
            tx.put_finding(&host.id, &DatabaseTrust::FINDING.finding(&DatabaseTrust::InDoubt, now)).await?;
        }
        Repair::EndInstallation => {
            tx.remove_finding(&host.id, FindingId::NO_SYSTEM_YET).await?;
            // The DPUs may still let an installer reach its image.
            renew_network(tx, host, now).await?;
        }
        Repair::SummariseHardware => {
            if let Some(hardware) = tx.hardware(&host.id).await? {
                tx.put_hardware(&host.id, &hardware, now).await?;
            }
        }
        Repair::RelistPorts => relist_ports(tx, record, now).await?,
        Repair::LeaveRollout => renew_network(tx, host, now).await?,
        other => return Err(OpError::Internal(format!("the repair {other:?} is not implemented"))),
    }
    tx.describe(format!("set aside the unreadable {}", unreadable.name()));
    Ok(())
}

/// Gives the host's network a new version, which its DPUs have to confirm.
async fn renew_network(tx: &mut Tx, host: &Host, now: Timestamp) -> Result<(), OpError> {
    tx.set_host_network(&host.id, host.desired_network_version, host.use_admin_network, host.quarantine.as_ref(), now)
        .await?;
    Ok(())
}

/// Lists the host's GUIDs as ports that were never read, which keeps the host from tenants until they are. Only the next
/// inventory brings back slots and models. An instance names its ports by those, and would lose its partitions.
async fn relist_ports(tx: &mut Tx, record: &HostRecord, now: Timestamp) -> Result<(), OpError> {
    if let Some(instance) = &record.instance
        && instance.deletion_requested_at.is_none()
        && instance.config.infiniband.as_ref().is_some_and(|config| !config.ib_interfaces.is_empty())
    {
        return Err(OpError::FailedPrecondition(format!(
            "the repair would take InfiniBand from instance {}: release it first",
            instance.id
        )));
    }
    let mut relisted = HostPorts::default();
    for guid in tx.guids_of(&record.host.id).await? {
        relisted.ports.push(Port::new(guid, "unknown".to_owned(), String::new(), String::new(), now));
    }
    Ok(tx.put_finding(&record.host.id, &relisted.finding(now)).await?)
}
