//! Restores the lockdown of a host that was unlocked for an action, until its BMC shows that.

use std::time::Duration;

use fleet::FindingId;
use proto::MachineId;
use store::StoreError;
use tracing::warn;
use types::Timestamp;

use super::{context::Context, interlocking::permit_all, permits::Permit};
use crate::{
    act, bmc_identity,
    interlocks::{Circumstances, Intent},
};

/// The time between two tries grows from the first to the second.
const RETRY: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(300));
/// A BMC that restarts must not delay the host's next decision for long.
const LIMIT: Duration = Duration::from_secs(30);

/// Locks the host again if that is due. Returns the time until the next try, if one is needed.
pub(super) async fn run(context: &Context, host: &MachineId, permit: &Permit) -> Result<Option<Duration>, StoreError> {
    let Some(record) = context.store.cached().await?.host(host) else { return Ok(None) };
    let Some(since) = act::relock_due_since(&record) else { return Ok(None) };
    let retry = (Timestamp::now().since(since) / 4).clamp(RETRY.0, RETRY.1);
    let rules = context.rules.of(&record);
    let snapshot = context.snapshot(&record);
    let circumstances = Circumstances::for_host(&context.store, &rules, &snapshot);
    if permit_all(context, permit, &record, &[Intent::relock(&record)], &circumstances).await?.is_err() {
        return Ok(Some(retry));
    }
    let verified = bmc_identity::with_verifications(&context.store, &record).await?;
    let Ok(login) = bmc_identity::login(&verified, host) else { return Ok(Some(retry)) };
    let locked = tokio::time::timeout(LIMIT, context.bmc.block_changes(login));
    let error = match permit.release_while(locked).await {
        Ok(Ok(())) => {
            let mut tx = context.store.write().await?;
            tx.remove_finding(host, FindingId::RELOCK).await?;
            return tx.commit().await.map(|()| None);
        }
        Ok(Err(error)) => error.to_string(),
        Err(_) => format!("the BMC did not answer within {} s", LIMIT.as_secs()),
    };
    warn!(host = %record.host.name, error, "the lockdown was opened for an action, and is not restored yet");
    Ok(Some(retry))
}
