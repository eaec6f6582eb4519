//! Preconditions of a decision that changes rows, besides the host's state: desired network, confirmed versions,
//! alerts.
//!
//! Between reading a host and committing, a tenant's request or a DPU's report can change them. A decision that
//! releases addresses is committed only if they are unchanged.

use fleet::{HostRecord, Instance, Quarantine};
use proto::{ConfigVersion, MachineId};

/// The parts of a record that must not have changed since it was read.
#[derive(Debug, PartialEq)]
pub(super) struct Preconditions<'a> {
    desired: (ConfigVersion, bool, Option<Quarantine>),
    instance: Option<&'a Instance>,
    dpus: Vec<&'a MachineId>,
    applied: Vec<(&'a MachineId, Option<ConfigVersion>, Option<ConfigVersion>)>,
    alerts: Vec<AlertOf<'a>>,
    is_cleaning_due: bool,
}

/// Machine, source, probe, target and classifications.
type AlertOf<'a> = (&'a MachineId, &'a str, &'a str, Option<&'a str>, &'a [String]);

impl<'a> Preconditions<'a> {
    pub(super) fn of(record: &'a HostRecord) -> Self {
        let host = &record.host;
        let reports =
            record.health.iter().flat_map(|(id, reports)| reports.iter().map(move |applied| (id, &applied.report)));
        let reports = reports.chain(record.rack_health.iter().map(|applied| (&host.id, &applied.report)));
        let alerts = reports.flat_map(|(id, report)| {
            report.alerts.iter().map(move |alert| {
                let target = alert.target.as_deref();
                (id, report.source.as_str(), alert.id.as_str(), target, alert.classifications.as_slice())
            })
        });
        Self {
            desired: (host.desired_network_version, host.use_admin_network, record.quarantine()),
            instance: record.instance.as_ref(),
            dpus: record.dpus.iter().map(|dpu| &dpu.id).collect(),
            applied: record
                .observations
                .iter()
                .map(|(id, seen)| (id, seen.observed_network_version, seen.observed_instance_version))
                .collect(),
            alerts: alerts.collect(),
            is_cleaning_due: record.is_cleaning_due(),
        }
    }
}
