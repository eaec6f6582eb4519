//! Whether a DPU runs its desired versions: the one place that compares desired with observed ones. Pure; for all
//! modules.
//!
//! On the admin network, and on a DPU without an interface of the instance, no instance network is desired. If one is
//! observed there, the DPU has not released it yet.
//!
//! **Invariant.** Only a report of exactly the desired version counts. A later number may be another database's.

use std::{fmt, time::Duration};

use proto::ConfigVersion;
use types::Timestamp;

use crate::records::{Dpu, FindingId, HostRecord, Instance, Observation};

/// Versions of a DPU's networks; `None` for a network that it does not have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct NetworkVersions {
    /// Of the host's network.
    pub host: Option<ConfigVersion>,
    /// Of its instance's network.
    pub instance: Option<ConfigVersion>,
}

impl NetworkVersions {
    /// The versions that a DPU should run.
    pub fn desired(record: &HostRecord, dpu: &Dpu) -> Self {
        let tenants = if record.host.use_admin_network { None } else { record.instance.as_ref() };
        let instance = tenants.filter(|instance| instance.required_dpus().contains(&dpu.position));
        Self {
            host: Some(record.host.desired_network_version),
            instance: instance.map(|instance| instance.desired_instance_version),
        }
    }

    /// The versions that it last reported.
    pub fn observed(record: &HostRecord, dpu: &Dpu) -> Self {
        record.observations.get(&dpu.id).map_or_else(Self::default, |seen| Self {
            host: seen.observed_network_version,
            instance: seen.observed_instance_version,
        })
    }
}

/// Why a DPU does not count as converged. The text continues a sentence that begins with the DPU's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Unconverged {
    network: &'static str,
    desired: Option<ConfigVersion>,
    observed: Option<ConfigVersion>,
}

impl fmt::Display for Unconverged {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.desired, self.observed) {
            (Some(desired), Some(observed)) => write!(f, "has {} network {observed}, not {desired}", self.network),
            (Some(desired), None) => write!(f, "has not acknowledged {} network {desired}", self.network),
            (None, Some(observed)) => write!(f, "still has {} network {observed}", self.network),
            (None, None) => write!(f, "has no {} network", self.network),
        }
    }
}

/// The first network of a DPU whose observed version is not the desired one: the host's, then the instance's.
pub fn unconverged(record: &HostRecord, dpu: &Dpu) -> Option<Unconverged> {
    let desired = NetworkVersions::desired(record, dpu);
    let observed = NetworkVersions::observed(record, dpu);
    [("host", desired.host, observed.host), ("instance", desired.instance, observed.instance)]
        .into_iter()
        .find(|(_, desired, observed)| desired != observed)
        .map(|(network, desired, observed)| Unconverged { network, desired, observed })
}

/// Whether a report shows the instance's current network, whatever it shows of the host's.
pub fn runs_instance_network(seen: &Observation, instance: &Instance) -> bool {
    seen.observed_instance_version == Some(instance.desired_instance_version)
}

/// Whether a DPU runs its part of an instance, which may be none: the network, and the config's version unless its agent
/// omits that.
pub fn runs_its_part(record: &HostRecord, dpu: &Dpu, instance: &Instance) -> bool {
    let desired = NetworkVersions::desired(record, dpu).instance;
    let config = record.observations.get(&dpu.id).and_then(|seen| seen.observed_instance_config_version);
    NetworkVersions::observed(record, dpu).instance == desired
        && (desired.is_none() || config.is_none_or(|config| config == instance.config_version))
}

/// Whether an instance has all the DPUs that it needs, and each DPU of its host runs its part of it.
#[must_use]
pub fn runs_instance(record: &HostRecord, instance: &Instance) -> bool {
    instance.missing_dpus(&record.dpus).is_empty() && record.dpus.iter().all(|dpu| runs_its_part(record, dpu, instance))
}

/// Why a host's network is not confirmed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unconfirmed<'a> {
    /// Its instance needs a DPU at this position, which the site does not know: nobody can confirm for it.
    MissingDpu(u32),
    /// This DPU does not run its desired versions.
    Dpu(&'a Dpu, Unconverged),
}

/// Why a host's DPUs may still run an earlier network; `None` once all have confirmed the desired one.
#[must_use]
pub fn unconfirmed_network(record: &HostRecord) -> Option<Unconfirmed<'_>> {
    let missing = record.instance.as_ref().and_then(|instance| instance.missing_dpus(&record.dpus).first().copied());
    missing
        .map(Unconfirmed::MissingDpu)
        .or_else(|| first_unconverged(record).map(|(dpu, why)| Unconfirmed::Dpu(dpu, why)))
}

/// The first DPU of a host that has not converged. The host's network is checked on all DPUs before the instance's.
pub(crate) fn first_unconverged(record: &HostRecord) -> Option<(&Dpu, Unconverged)> {
    let all = || record.dpus.iter().filter_map(|dpu| Some((dpu, unconverged(record, dpu)?)));
    all().find(|(_, why)| why.network == "host").or_else(|| all().next())
}

/// How long after its DPUs were given the tenant's network a host may still wait for its first restart.
const HAND_OVER: Duration = Duration::from_secs(120);

/// Whether a host has only just been put on its tenant's network, and the rules have not gone on with it yet.
#[must_use]
pub fn is_being_handed_over(record: &HostRecord, now: Timestamp) -> bool {
    let switched_at = record.network_changed_at();
    let moved_at = Timestamp::from_micros(record.life.version.micros());
    !record.host.use_admin_network
        && record.finding(&record.host.id, FindingId::TENANCY).is_none()
        && now.since(switched_at) < HAND_OVER
        && moved_at.since(switched_at) < Duration::from_secs(1)
}

/// Whether such a host only waits for a DPU to settle. A new version of its instance would begin that wait again.
#[must_use]
pub fn settles_for_tenant(record: &HostRecord, now: Timestamp) -> bool {
    let settles = |dpu: &Dpu| {
        let seen = record.observations.get(&dpu.id);
        let mut reports = record.health.get(&dpu.id).into_iter().flatten();
        seen.is_some_and(|seen| seen.observed_instance_version.is_some() && seen.network_error.is_none())
            && reports.any(|applied| applied.report.alerts.iter().any(|alert| !alert.classifications.is_empty()))
    };
    is_being_handed_over(record, now) && record.dpus.iter().any(settles)
}
