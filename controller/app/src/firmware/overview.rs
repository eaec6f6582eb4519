//! The site's firmware by model and version. Pure.

use std::{collections::BTreeMap, sync::Arc};

use fleet::{
    HostRecord,
    hardware::{Installed, Standing},
};
use proto::site::{FirmwareVersion, FirmwareVersions};
use rules::{Purpose, RuleSet};

use super::progress::Progress;

/// Hosts that are named for a failure, and reasons for unread ones.
const MAX_NAMED: usize = 10;

/// [`overview_with`] for a pack that declares no purposes.
#[must_use]
pub fn overview(records: &[Arc<HostRecord>]) -> FirmwareVersions {
    versions(records, &|record| Purpose::Decommissioning.is_default_of(record.life.state.as_str()))
}

/// Returns the table for these hosts. `rules_of` gives the rules that decide a host.
#[must_use]
pub fn overview_with(records: &[Arc<HostRecord>], rules_of: &dyn Fn(&HostRecord) -> Arc<RuleSet>) -> FirmwareVersions {
    versions(records, &|record| rules_of(record).is_for(Purpose::Decommissioning, &record.life.state))
}

fn versions(records: &[Arc<HostRecord>], is_leaving: &dyn Fn(&HostRecord) -> bool) -> FirmwareVersions {
    let (mut table, mut progress) = (FirmwareVersions::default(), Progress::default());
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
        standing.installed.into_iter().for_each(|one| *counts.entry(one).or_default() += 1);
    }
    for (one, hosts) in counts {
        let failed_on = progress.stopped.get(&one.update()).filter(|_| one.is_outdated);
        let state = match failed_on {
            _ if !one.is_outdated => "current",
            Some(_) => "stopped",
            None if one.by_hand => "by_hand",
            None if progress.proven.contains(&one.update()) => "proven",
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
