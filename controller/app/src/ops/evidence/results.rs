//! Facts that are results of actions: which reports of them count.

use fleet::{ActionResult, Finding, Origin, WorkOrder};
use proto::MachineId;
use store::Tx;
use types::Timestamp;

use crate::{act, ops::error::OpError};

/// Stores a reported fact, unless it is older than the action that the fact belongs to, or the result of an earlier
/// order.
pub(in crate::ops) async fn record_result(
    tx: &mut Tx,
    machine: &MachineId,
    finding: &Finding,
    order: Option<&WorkOrder>,
) -> Result<(), OpError> {
    let known = tx.results(machine).await?;
    if let Some(known) = known.iter().find(|known| known.name == finding.name && is_outdated(known, finding, order)) {
        return Err(OpError::FailedPrecondition(format!(
            "stale result: `{}` now belongs to {}; report only what was found for that",
            known.name, known.origin
        )));
    }
    match order.filter(|order| order.end.is_none()) {
        Some(order) => {
            let origin = act::origin_of(tx, order).await?;
            tx.put_result(machine, finding, &origin).await
        }
        None => tx.put_finding(machine, finding).await,
    }
    .map_err(OpError::Store)
}

fn is_outdated(known: &ActionResult, finding: &Finding, order: Option<&WorkOrder>) -> bool {
    // A time in the future is from a clock that was ahead.
    let asked_after = |at| known.asked_at.is_some_and(|asked| at < asked && asked <= Timestamp::now());
    match (order, &known.origin) {
        (None, _) => asked_after(finding.at),
        // The same work for several DPUs shares its facts about the host.
        (Some(order), Origin { action, .. }) if order.end.is_none() && *action == order.line.name => false,
        (Some(order), Origin { number: Some(number), .. }) => order.line.number < *number,
        (Some(order), Origin { number: None, .. }) => asked_after(order.line.intended_at),
    }
}
