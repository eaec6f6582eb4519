//! Fences DPUs that run a version that this site never assigned. It is from another database, perhaps for a tenant that
//! this one does not know, so the DPU gets no configuration until an operator accepts that with `sitectl dpu accept`.

use fleet::{AppliedReport, ApplyMode, Dpu, HELD_SOURCE, HeldVersions, HostRecord, InstanceId, Observation};
use proto::{ConfigVersion, MachineId};
use rules::Purpose;
use store::{Store, StoreError, Tx};
use types::{HealthAlert, HealthReport, Timestamp};

use crate::{interlocks::Served, ops::error::OpError, rule_packs::RuleQueries};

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

/// Fences a DPU at what it runs, and raises an alert with the probe and classifications of the host's rules.
pub(in crate::ops) async fn fence(
    tx: &mut Tx,
    dpu: &Dpu,
    held: &HeldVersions,
    record: &HostRecord,
    queries: &RuleQueries,
) -> Result<(), StoreError> {
    tx.hold(&dpu.id, held).await?;
    let alert = HealthAlert {
        id: queries.rules().of(record).purposes().name_to_raise(Purpose::FencedDpu).to_owned(),
        target: Some(describe_versions(held)),
        in_alert_since: Some(held.since),
        message: why(&dpu.name, held),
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
    tx.remove_finding(&dpu.id, Served::BEFORE_QUARANTINE.id()).await?;
    tx.remove_health_report(&dpu.id, HELD_SOURCE).await?;
    Ok(())
}

/// The error that a fenced DPU gets.
pub(in crate::ops) fn fenced(dpu: &MachineId, name: &str, held: &HeldVersions) -> OpError {
    OpError::FailedPrecondition(format!("DPU {dpu}: {}", why(name, held)))
}

fn why(name: &str, held: &HeldVersions) -> String {
    format!(
        "it runs {}, which this site never gave: the database may be another one or a former one. It keeps what it runs \
         until `sitectl dpu accept {name}`",
        describe_versions(held)
    )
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
