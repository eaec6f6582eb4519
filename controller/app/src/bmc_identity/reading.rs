//! Reads which machines BMCs have, and stores the result.

use std::{borrow::Cow, time::Duration};

use bmc::BmcClient;
use fleet::{FindingId, HostRecord};
use proto::MachineId;
use store::{Store, StoreError};
use tracing::warn;
use types::Timestamp;

use super::{
    marks::Marks,
    notes::{DOUBT, IDENTITY, Known, Reading},
    standing::{Standing, in_doubt},
};

/// Limit for the very first reading of a BMC, which delays an action that does not depend on it.
const FIRST_LIMIT: Duration = Duration::from_secs(15);
/// Limit for the others, which take about twenty requests.
const LIMIT: Duration = Duration::from_secs(60);

/// Why a BMC has shown nothing.
struct Fault {
    text: String,
    is_about_login: bool,
}

/// What a reading leaves.
enum Outcome {
    Trusted(Known),
    InDoubt(Reading),
}

/// Reads those BMCs of these machines that are due, and stores what they show.
pub(crate) async fn verify(
    store: &Store,
    bmc: &dyn BmcClient,
    record: &HostRecord,
    machines: &[MachineId],
) -> Result<(), StoreError> {
    for machine in machines {
        let Some(asked) = Standing::of(record, machine).filter(|it| it.is_due(Timestamp::now())) else { continue };
        let answer = read(bmc, &asked).await;
        // The reading itself may have met a new key, and an operator may have changed the host meanwhile.
        let Some(current) = store.cached().await?.host(&record.host.id) else { return Ok(()) };
        let Some(standing) = Standing::of(&current, machine).filter(|it| it.address == asked.address) else { continue };
        let outcome = judge(&standing, answer);
        let (mut tx, now) = (store.write().await?, Timestamp::now());
        match outcome {
            Outcome::Trusted(known) => {
                tx.put_finding(machine, &IDENTITY.finding(&known, now)).await?;
                if current.finding(machine, FindingId::BMC_DOUBT).is_some() {
                    tx.remove_finding(machine, FindingId::BMC_DOUBT).await?;
                }
            }
            Outcome::InDoubt(reading) => {
                if let Some(shown) = reading.shown.as_ref().filter(|shown| standing.shown() != Some(*shown)) {
                    let (expected, bmc) = (standing.expected(), &standing.address);
                    warn!(machine = standing.name, bmc, %expected, %shown, "a BMC shows another machine");
                    // No other fact of a BMC is kept without being read again.
                    tx.remove_finding(machine, rules::Bmc::vendor).await?;
                }
                tx.put_finding(machine, &DOUBT.finding(&reading, now)).await?;
            }
        }
        tx.commit().await?;
    }
    Ok(())
}

/// Returns a record in which a BMC is in doubt with the findings that [`verify`] has stored since. It keeps its addresses.
pub(crate) async fn with_verifications<'a>(
    store: &Store,
    record: &'a HostRecord,
) -> Result<Cow<'a, HostRecord>, StoreError> {
    if !in_doubt(record).is_empty()
        && let Some(current) = store.cached().await?.host(&record.host.id)
    {
        return Ok(Cow::Owned(HostRecord { findings: current.findings.clone(), ..record.clone() }));
    }
    Ok(Cow::Borrowed(record))
}

async fn read(bmc: &dyn BmcClient, standing: &Standing<'_>) -> Result<Marks, Fault> {
    if standing.awaits_consent() {
        let text = format!(
            "no known TLS key vouches for its new address, so it gets no password until an operator agrees: \
             `sitectl bmc accept-key {}`",
            standing.name
        );
        return Err(Fault { text, is_about_login: false });
    }
    let limit = if standing.known.is_none() { FIRST_LIMIT } else { LIMIT };
    match tokio::time::timeout(limit, bmc.nameplate(standing.bmc)).await {
        Ok(Ok(plate)) => Ok(Marks::shown(plate)),
        Ok(Err(error)) => Err(Fault { text: error.to_string(), is_about_login: error.is_about_login() }),
        Err(_) => Err(Fault { text: format!("it did not answer within {} s", limit.as_secs()), is_about_login: false }),
    }
}

fn judge(standing: &Standing<'_>, answer: Result<Marks, Fault>) -> Outcome {
    let (address, known) = (standing.address.clone(), standing.known.as_ref().map(|(known, _)| known.clone()));
    let tries = standing.reading.as_ref().map_or(0, |(reading, _)| reading.tries).saturating_add(1);
    match (answer, known) {
        (Ok(shown), _) if standing.admits(&shown) => {
            Outcome::Trusted(Known::shown(address, &shown, standing.expected()))
        }
        (Ok(shown), _) => Outcome::InDoubt(Reading { address, shown: Some(shown), fault: String::new(), tries }),
        // A reset to factory settings takes the login away.
        (Err(fault), Some(known)) if fault.is_about_login && standing.is_after_reset() => {
            Outcome::Trusted(Known { address, reset_at: None, ..known })
        }
        (Err(fault), _) if standing.doubt().is_some() || standing.is_after_reset() => {
            Outcome::InDoubt(Reading { address, shown: standing.shown().cloned(), fault: fault.text, tries })
        }
        (Err(_), known) => {
            let known = known.filter(|known| known.address == address);
            let known = known.unwrap_or_else(|| Known { address, marks: standing.expected(), ..Known::default() });
            Outcome::Trusted(Known { tries: known.tries.saturating_add(1), ..known })
        }
    }
}
