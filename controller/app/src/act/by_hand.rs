//! Actions that a BMC does not support, and that an operator reports as done by hand. For the operators' interface.

use fleet::{ActionStatus, Finding, FindingId, HostRecord};
use proto::MachineId;
use store::{StoreError, Tx};
use types::Timestamp;

use super::{
    registry::{Kind, spec},
    remote::{PowerWork, Remote, factory_reset_of},
};
use crate::findings::FACTORY_RESET;

/// Records that an operator has done for this machine what its BMC could not. False if no such action has failed in the
/// host's current state, or if a person cannot do it.
pub(crate) async fn done_by_hand(
    tx: &mut Tx,
    record: &HostRecord,
    action: &str,
    machine: &MachineId,
    now: Timestamp,
) -> Result<bool, StoreError> {
    let Some(Kind::Bmc(Remote::Power(work))) = spec(action).map(|spec| spec.kind) else { return Ok(false) };
    let mut own = record.actions.iter();
    let last = own.find(|line| line.state_version == record.life.version && line.name == action);
    let Some(last) = last.filter(|last| last.status == ActionStatus::Failed) else { return Ok(false) };
    match work {
        PowerWork::FactoryResetBmc if *machine == record.host.id => {}
        PowerWork::FactoryResetNextBmc => {
            // A list that cannot be read must not be replaced.
            FACTORY_RESET.read(record)?;
            let done = Finding::new(FindingId::FACTORY_RESET, factory_reset_of(record, machine), now);
            tx.put_finding(&record.host.id, &done).await?;
        }
        _ => return Ok(false),
    }
    // A new line: the failed one keeps the reason why it was done by hand.
    let host = &record.host.id;
    let number = tx.intend_action(host, last.state_version, action, &last.target, &last.arguments, now).await?;
    tx.finish_action(host, number, ActionStatus::Done, "", now).await?;
    Ok(true)
}
