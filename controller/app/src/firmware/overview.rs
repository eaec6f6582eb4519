//! The site's firmware by model and version. Pure.

use std::{collections::BTreeMap, sync::Arc};

use fleet::{
    HostRecord,
    hardware::{FirmwareStops, Installed, Standing},
};
use proto::site::{FirmwareVersion, FirmwareVersions};
use rules::{Purpose, RuleSet};

use super::progress::Progress;

/// Hosts that are named for a failure, and reasons for unread ones.
const MAX_NAMED: usize = 10;

/// [`overview_with`] for a pack that declares no purposes, and without the stops of deleted hosts.
#[must_use]
pub fn overview(records: &[Arc<HostRecord>]) -> FirmwareVersions {
    versions(records, FirmwareStops::new(), &|record| {
        Purpose::Decommissioning.is_default_of(record.life.state.as_str())
    })
}

/// Returns the table for these hosts, with the `stops` of deleted ones. `rules_of` gives the rules that decide a host.
#[must_use]
pub fn overview_with(
    records: &[Arc<HostRecord>],
    stops: FirmwareStops,
    rules_of: &dyn Fn(&HostRecord) -> Arc<RuleSet>,
) -> FirmwareVersions {
    versions(records, stops, &|record| rules_of(record).is_for(Purpose::Decommissioning, &record.life.state))
}

fn versions(
    records: &[Arc<HostRecord>],
    stops: FirmwareStops,
    is_leaving: &dyn Fn(&HostRecord) -> bool,
) -> FirmwareVersions {
    let mut table = FirmwareVersions::default();
    let mut progress = Progress::new(stops);
    let mut counts: BTreeMap<Installed, u32> = BTreeMap::new();
    for record in records {
        let standing = Standing::of(record).unwrap_or_default();
        progress.add(record, &standing);
        // Its BMCs are not read any more.
        if is_leaving(record) {
            continue;
        }
        table.unread += u32::from(standing.read_at == 0 || !standing.fault.is_empty());
        if !standing.fault.is_empty() && table.faults.len() < MAX_NAMED {
            table.faults.push(format!("{}: {}", record.host.name, standing.fault));
        }
        if !standing.waits_for.is_empty() && table.awaited_proofs.len() < MAX_NAMED {
            let names: Vec<_> = standing.trials.iter().map(|trial| trial.target.name(&trial.model)).collect();
            table.awaited_proofs.push(format!(
                "{} on {} waits for {}",
                names.join(", "),
                record.host.name,
                standing.waits_for
            ));
        }
        standing.installed.into_iter().for_each(|one| *counts.entry(one).or_default() += 1);
    }
    for (one, hosts) in counts {
        let failed_on = if one.is_outdated { progress.stopped_by(&one) } else { None };
        let state = match failed_on {
            _ if !one.is_outdated => "current",
            Some(_) => "stopped",
            None if one.by_hand => "by_hand",
            None if progress.proven.contains(&one.key()) => "proven",
            None => "untried",
        };
        let failed_on = failed_on.into_iter().flatten().take(MAX_NAMED).cloned().collect();
        let Installed { model, component, version: installed, wanted, .. } = one;
        table.versions.push(FirmwareVersion {
            model,
            component,
            installed,
            wanted,
            hosts,
            state: state.to_owned(),
            failed_on,
        });
    }
    table
}
