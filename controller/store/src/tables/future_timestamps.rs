//! Corrects timestamps in the future, which were written while the clock was ahead. Newer reports would seem older than
//! they are, and time limits would not run. So they are set to the current time, in the same order.
//!
//! Every time that is compared with one of these has to move with them. Otherwise a host waits until the clock has caught
//! up, or old evidence counts as new. That includes the time of the network version, and the times that findings declare.

use std::collections::BTreeMap;

use fleet::{Finding, FindingId, HostRecord, LifecycleState, declared::Declaration};
use proto::MachineId;
use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::{micros, to_json},
    writer::Tx,
};

/// Timestamps of a host or DPU, by its id.
const OF_A_MACHINE: [&str; 3] = [
    "UPDATE events SET at = $1 WHERE at = $2 AND machine_id = $3",
    "UPDATE findings SET at = $1 WHERE at = $2 AND machine_id = $3",
    "UPDATE observations SET observed_at = $1 WHERE observed_at = $2 AND dpu_id = $3",
];

/// Timestamps of a host, by its id.
const OF_A_HOST: [&str; 7] = [
    "UPDATE instances SET created_at = $1 WHERE created_at = $2 AND host_id = $3",
    "UPDATE instances SET deletion_requested_at = $1 WHERE deletion_requested_at = $2 AND host_id = $3",
    "UPDATE requests SET at = $1 WHERE at = $2 AND host_id = $3",
    "UPDATE actions SET intended_at = $1 WHERE intended_at = $2 AND host_id = $3",
    "UPDATE actions SET finished_at = $1 WHERE finished_at = $2 AND host_id = $3",
    "UPDATE history SET at = $1 WHERE at = $2 AND host_id = $3",
    "UPDATE work_orders SET stay_since = $1 WHERE stay_since = $2 AND host_id = $3",
];

/// Columns with a host's state version.
const VERSIONS: [&str; 3] = [
    "UPDATE hosts SET state_version = $1 WHERE state_version = $2 AND id = $3",
    "UPDATE actions SET state_version = $1 WHERE state_version = $2 AND host_id = $3",
    "UPDATE history SET state_version = $1 WHERE state_version = $2 AND host_id = $3",
];

impl Tx {
    /// Sets all timestamps of a host and its DPUs that are in the future to the current time, in the same order.
    /// Returns how many there were.
    ///
    /// # Errors
    /// [`super::StoreError::Missing`] if the host is not known.
    pub async fn clamp_future_timestamps(&mut self, host: &MachineId) -> Result<usize> {
        let record = self.host_record(host).await?;
        let now = Timestamp::now();
        let declared = declared_in(&record, &self.declared.all());
        let in_values = declared.iter().flat_map(|(_, declaration, finding)| declaration.past_times(finding));
        let back = clamped(record.times().chain(in_values), now);
        self.pin_usage_times(&record, now).await?;
        let machines: Vec<&MachineId> = record.dpus.iter().map(|dpu| &dpu.id).chain([host]).collect();
        for (from, to) in &back {
            for machine in &machines {
                self.set_times(&OF_A_MACHINE, *to, *from, machine).await?;
            }
            self.set_times(&OF_A_HOST, *to, *from, host).await?;
        }
        self.set_times_in_values(&declared, &back).await?;
        if let Some(corrected) = back.get(&record.network_changed_at()) {
            let version = record.host.desired_network_version.to_string();
            self.put_finding(host, &Finding::new(FindingId::NETWORK_CHANGE, version, *corrected)).await?;
        }
        let mut life = record.life;
        let read = life.version;
        set_lifecycle_times(&mut life, &back);
        for statement in VERSIONS {
            sqlx::query(statement)
                .bind(life.version.to_string())
                .bind(read.to_string())
                .bind(host.as_str())
                .execute(self.changing(host))
                .await
                .map_err(failed("correcting a host's timestamps"))?;
        }
        self.store_stay(host, &life).await?;
        Ok(back.len())
    }

    async fn set_times_in_values(
        &mut self,
        declared: &[Declared<'_>],
        back: &BTreeMap<Timestamp, Timestamp>,
    ) -> Result<()> {
        let moved = |at: Timestamp| back.get(&at).copied().unwrap_or(at);
        for (machine, declaration, finding) in declared {
            let Some(corrected) = declaration.correct_times(finding, &moved) else { continue };
            sqlx::query("UPDATE findings SET value = $1 WHERE machine_id = $2 AND name = $3")
                .bind(to_json("value", &corrected)?)
                .bind(machine.as_str())
                .bind(&finding.name)
                .execute(self.changing(machine))
                .await
                .map_err(failed("correcting a host's timestamps"))?;
        }
        Ok(())
    }

    async fn set_times(
        &mut self,
        statements: &[&'static str],
        to: Timestamp,
        from: Timestamp,
        machine: &MachineId,
    ) -> Result<()> {
        for &statement in statements {
            sqlx::query(statement)
                .bind(micros(to))
                .bind(micros(from))
                .bind(machine.as_str())
                .execute(self.changing(machine))
                .await
                .map_err(failed("correcting a host's timestamps"))?;
        }
        Ok(())
    }
}

/// The new value of each timestamp after `now`: the last becomes `now`, the one before it a microsecond earlier, and so
/// on.
fn clamped(times: impl Iterator<Item = Timestamp>, now: Timestamp) -> BTreeMap<Timestamp, Timestamp> {
    let mut back: BTreeMap<Timestamp, Timestamp> = times.filter(|at| *at > now).map(|at| (at, now)).collect();
    for (place, to) in back.values_mut().rev().enumerate() {
        *to = Timestamp::from_micros(now.micros().saturating_sub(place as u64));
    }
    back
}

/// A stored finding, with its machine and its declaration.
type Declared<'a> = (&'a MachineId, Declaration, &'a Finding);

fn declared_in<'a>(record: &'a HostRecord, declarations: &[Declaration]) -> Vec<Declared<'a>> {
    let mut declared = Vec::new();
    for machine in record.machines() {
        for &declaration in declarations {
            declared.extend(declaration.find(record, machine).map(|finding| (machine, declaration, finding)));
        }
    }
    declared
}

fn set_lifecycle_times(life: &mut LifecycleState, back: &BTreeMap<Timestamp, Timestamp>) {
    let moved = |at: Timestamp| back.get(&at).copied().unwrap_or(at);
    life.version = life.version.made_at(moved(Timestamp::from_micros(life.version.micros())).micros());
    life.outcome.at = moved(life.outcome.at);
    for own in life.dpus.values_mut() {
        own.since = moved(own.since);
    }
    if let Some(failure) = &mut life.failure {
        failure.at = moved(failure.at);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_in_the_future_become_now_in_their_order() {
        let at = Timestamp::from_micros;
        let times = [at(70), at(500), at(100), at(900), at(500), at(101)];
        let back = clamped(times.into_iter(), at(100));
        assert_eq!(back, BTreeMap::from([(at(101), at(98)), (at(500), at(99)), (at(900), at(100))]));
    }
}
