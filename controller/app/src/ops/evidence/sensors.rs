//! Sets one fault of a host's hardware aside.

use std::collections::BTreeSet;

use fleet::hardware::{KnownDetectors, KnownFault, KnownFaults};
use proto::site;
use types::Timestamp;

use super::{parts::forget_parts_of_bmc, wipes::signature};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::OpError,
    names::stored_host,
};

impl Operations {
    /// Hides the present faults of one part from the rules until they end, or shows them again. A part that has
    /// vanished is no longer expected.
    pub async fn waive_fault(&self, caller: &Caller, request: &site::WaiveFaultRequest) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let host = stored_host(&mut tx, &request.host).await?;
        let record = tx.host_record(&host.id).await?;
        let now = Timestamp::now();
        let part = request.part.trim();
        let mut faults = KnownFaults::FINDING.read_or_default(&record)?;
        let named = faults_of(&faults, part)?;
        if request.withdraw {
            if named.iter().all(|known| known.waiver.is_none()) {
                return Err(OpError::NotFound(format!("{} has no waiver for that part", host.name)));
            }
            faults.set_waiver(part, None);
            tx.describe(format!("withdrew the waiver of the fault of {part}"));
        } else {
            if caller.author().is_none_or(|author| author.reason.trim().is_empty()) {
                return Err(OpError::InvalidArgument("a waiver needs a reason: give --reason".to_owned()));
            }
            // If the detector is still there, the next pass remembers it again.
            let mut detectors = KnownDetectors::FINDING.read_or_default(&record)?;
            if detectors.forget(part) {
                tx.put_finding(&host.id, &KnownDetectors::FINDING.finding(&detectors, now)).await?;
            } else if named.is_empty() {
                return Err(no_such_fault(&host.name, &faults));
            }
            let labels = Vec::from_iter(named.iter().map(|known| known.fault.part.clone()));
            forget_parts_of_bmc(&mut tx, &record, &labels).await?;
            faults.set_waiver(part, Some(&signature(caller)));
            tx.describe(format!("waived the fault of {part}"));
        }
        if !named.is_empty() {
            tx.put_finding(&host.id, &KnownFaults::FINDING.finding(&faults, now)).await?;
        }
        tx.commit().await
    }
}

/// Returns the faults of the one part that has this label or path.
fn faults_of(faults: &KnownFaults, part: &str) -> Result<Vec<KnownFault>, OpError> {
    let mut named = faults.all().to_vec();
    named.retain(|known| known.fault.part == part || (known.fault.path == part && !part.is_empty()));
    let paths: BTreeSet<&str> =
        named.iter().map(|known| known.fault.path.as_str()).filter(|path| !path.is_empty()).collect();
    if paths.len() > 1 {
        let paths = Vec::from_iter(paths).join(", ");
        return Err(OpError::InvalidArgument(format!("several parts have that name: give one of {paths}")));
    }
    Ok(named)
}

fn no_such_fault(host: &str, faults: &KnownFaults) -> OpError {
    let parts: BTreeSet<String> = faults.all().iter().map(|known| format!("`{}`", known.fault.part)).collect();
    if parts.is_empty() {
        return OpError::NotFound(format!("the site knows no fault of {host}"));
    }
    OpError::NotFound(format!("{host} has no fault of that part, only of {}", Vec::from_iter(parts).join(", ")))
}
