//! Fences DPUs that run a version that this site never assigned. It is from another database, perhaps for a tenant that
//! this one does not know, so the DPU gets no configuration until an operator accepts that with `sitectl dpu accept`.

use std::borrow::Cow;

use fleet::{
    AppliedReport, ApplyMode, Dpu, Enforced, HELD_SOURCE, HeldVersions, HostRecord, InstanceId, Observation,
    RUNS_QUARANTINE,
};
use proto::{ConfigVersion, MachineId};
use rules::Purpose;
use store::{Store, StoreError, Tx};
use types::{HealthAlert, HealthReport, Timestamp};

use crate::{
    interlocks::{FENCED_QUARANTINE, Served},
    ops::error::OpError,
    rule_packs::RuleQueries,
};

/// The versions that a DPU reports as running.
#[derive(Debug, Clone, Copy, Default)]
pub struct RunningVersions {
    /// That of the host's network.
    pub network: Option<ConfigVersion>,
    /// An instance, and the version of its network.
    pub instance: Option<(InstanceId, ConfigVersion)>,
}

impl RunningVersions {
    pub(in crate::ops) fn of_report(seen: &Observation) -> Self {
        Self { network: seen.observed_network_version, instance: seen.instance.zip(seen.observed_instance_version) }
    }

    /// The versions that the site never assigned, if there are any. An instance that the host does not have is ignored:
    /// it may have been released.
    pub(in crate::ops) fn never_assigned(
        &self,
        store: &Store,
        dpu: &Dpu,
        record: &HostRecord,
        now: Timestamp,
    ) -> Option<HeldVersions> {
        let (desired, instance) = (record.host.desired_network_version, record.instance.as_ref());
        let is_lost = |observed| observed != desired && store.is_lost(&dpu.id, observed);
        let observed_network_version =
            self.network.filter(|observed| is_foreign(*observed, desired) || is_lost(*observed));
        let of_instance = self.instance.zip(instance).filter(|((id, _), instance)| *id == instance.id);
        let observed_instance_version = of_instance
            .filter(|((_, observed), instance)| {
                let desired = instance.desired_instance_version;
                is_foreign(*observed, desired)
                    || (*observed != desired && store.is_lost_of_instance(&dpu.id, *observed))
            })
            .map(|((_, observed), _)| observed);
        let foreign = observed_network_version.is_some() || observed_instance_version.is_some();
        foreign.then_some(HeldVersions { observed_network_version, observed_instance_version, since: now })
    }
}

/// Version numbers rise by one, and the desired version is the newest: no other version of this site has its number or
/// a higher one.
fn is_foreign(observed: ConfigVersion, desired: ConfigVersion) -> bool {
    observed != desired && observed.number() >= desired.number()
}

/// Returns the version that a fenced DPU has been given since its fencing, if `found` shows one. The database is then a backup
/// from the middle of a recovery, and that recovery has gone on without it.
pub(in crate::ops) fn version_since_fencing(former: &HeldVersions, found: &HeldVersions) -> Option<ConfigVersion> {
    let version = found.observed_network_version?;
    let is_later = Some(version) != former.observed_network_version && version.micros() > former.since.micros();
    is_later.then_some(version)
}

/// Removes what an earlier recovery has noted about a DPU, which has got the `version` since.
async fn forget_earlier_recovery(
    tx: &mut Tx,
    record: &HostRecord,
    dpu: &Dpu,
    version: ConfigVersion,
) -> Result<(), StoreError> {
    forget_quarantine_of(tx, dpu).await?;
    // An operator may have repeated the quarantine after this restore.
    if record.finding(&dpu.host, FENCED_QUARANTINE.id()).is_some_and(|order| order.at.micros() < version.micros()) {
        tx.remove_finding(&dpu.host, FENCED_QUARANTINE.id()).await?;
    }
    Ok(())
}

/// Removes that a fenced DPU runs a quarantine, and what it has served before that.
async fn forget_quarantine_of(tx: &mut Tx, dpu: &Dpu) -> Result<(), StoreError> {
    tx.remove_finding(&dpu.id, Served::BEFORE_QUARANTINE.id()).await?;
    tx.remove_finding(&dpu.id, RUNS_QUARANTINE.id()).await?;
    Ok(())
}

/// Fences a DPU at what it runs, and raises an alert with the probe and classifications of the host's rules.
pub(in crate::ops) async fn fence(
    tx: &mut Tx,
    dpu: &Dpu,
    held: &HeldVersions,
    runs: RunningVersions,
    record: &HostRecord,
    queries: &RuleQueries,
) -> Result<(), StoreError> {
    tx.hold(&dpu.id, held).await?;
    // Each report of the DPU comes here again.
    let former = record.numbers_of(&dpu.id).held;
    let since = former.map_or(held.since, |former| former.since);
    let mut record = Cow::Borrowed(record);
    if let Some(version) = former.and_then(|former| version_since_fencing(&former, held)) {
        forget_earlier_recovery(tx, &record, dpu, version).await?;
        record = Cow::Owned(tx.host_record(&dpu.host).await?);
    }
    let record = record.as_ref();
    let is_quarantined = tx.with_holdings(|table| table.of(&dpu.id)?.enforced.as_ref().map(Enforced::is_quarantined));
    let mut message = format!("{}. {}", why(held), way_out(record, dpu, runs));
    if is_quarantined == Some(true) {
        message += ". It runs a quarantine, which blocks all traffic of its host";
        if !record.is_quarantined() {
            message += ", and which the site lacks: quarantine the host again before you accept the DPU";
        }
        tx.put_finding(&dpu.id, &RUNS_QUARANTINE.finding(&true, since)).await?;
    }
    let alert = HealthAlert {
        id: queries.rules().of(record).purposes().name_to_raise(Purpose::FencedDpu).to_owned(),
        target: Some(describe_versions(held)),
        in_alert_since: Some(since),
        message,
        tenant_message: None,
        classifications: queries.fencing_classifications(record),
    };
    let report = HealthReport {
        source: HELD_SOURCE.to_owned(),
        observed_at: Some(held.since),
        alerts: vec![alert],
        ..HealthReport::default()
    };
    tx.put_health_report(&dpu.id, &AppliedReport { mode: ApplyMode::Merge, report }).await?;
    tracing::warn!(dpu = %dpu.name, runs = describe_versions(held), "a DPU runs an unknown version and gets no configuration");
    Ok(())
}

/// Ends the fencing of a DPU. Its host gets a network version above the one that the DPU runs.
pub(in crate::ops) async fn unfence(
    tx: &mut Tx,
    store: &Store,
    dpu: &Dpu,
    held: &HeldVersions,
    now: Timestamp,
) -> Result<(), StoreError> {
    if let Some(past) = held.observed_network_version {
        tx.move_host_network_past(&dpu.host, past, now).await?;
    }
    store.accept_lost(&dpu.id);
    tx.release_hold(&dpu.id).await?;
    forget_quarantine_of(tx, dpu).await?;
    tx.remove_health_report(&dpu.id, HELD_SOURCE).await?;
    Ok(())
}

/// The error that a fenced DPU gets.
pub(in crate::ops) fn fenced(dpu: &MachineId, name: &str, held: &HeldVersions) -> OpError {
    OpError::FailedPrecondition(format!("DPU {dpu}: {}. {}", why(held), until_accepted(name)))
}

fn why(held: &HeldVersions) -> String {
    let versions = describe_versions(held);
    format!("it runs {versions}, which this site never gave: the database may be another one or a former one")
}

fn until_accepted(name: &str) -> String {
    format!("It gets no configuration but a quarantine until `sitectl dpu accept {name}`")
}

/// Says what an operator can do about a fenced DPU that `runs` these versions.
fn way_out(record: &HostRecord, dpu: &Dpu, runs: RunningVersions) -> String {
    let served = match Served::before_quarantine(record, &dpu.id) {
        Some(before) => before.instance,
        None => runs.instance.map(|(id, _)| id),
    };
    match served {
        Some(id) if record.instance.as_ref().is_none_or(|own| own.id != id) => format!(
            "It serves instance {id}, which the site lacks. `sitectl instance adopt {}` keeps that instance, and `sitectl dpu \
             accept {}` disconnects and erases it",
            record.host.name, dpu.name
        ),
        _ => until_accepted(&dpu.name),
    }
}

fn describe_versions(held: &HeldVersions) -> String {
    let of = |what: &str, version: Option<ConfigVersion>| version.map(|version| format!("{what}{version}"));
    let all = [of("", held.observed_network_version), of("instance network ", held.observed_instance_version)];
    all.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_own_version_or_a_lower_number_can_have_been_given() {
        for (runs, own, foreign) in [
            ("V3-T30", "V3-T30", false),
            ("V2-T20", "V3-T30", false),
            ("V2-T99", "V3-T30", false),
            ("V4-T20", "V3-T30", true),
            ("V3-T29", "V3-T30", true),
            ("V3-T31", "V3-T30", true),
        ] {
            assert_eq!(is_foreign(runs.parse().unwrap(), own.parse().unwrap()), foreign, "{runs} {own}");
        }
    }
}
