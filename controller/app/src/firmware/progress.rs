//! What each host has tried, failed and reached, and what that means for an update. Pure.

use std::collections::{BTreeMap, BTreeSet};

use fleet::{
    Dpu, Finding, HostRecord,
    hardware::{Installed, Standing},
};
use rules::{Purpose, RuleSet, StatePath, UpdatePhase, UploadStatus};

const MAX_REACHED: usize = 16;

fn outdated(standing: &Standing) -> BTreeSet<String> {
    standing.outdated().map(Installed::update).collect()
}

/// Takes in what a host's BMCs show while it rests. An update that has ended without its version has failed.
pub(crate) fn after_survey(standing: &mut Standing, installed: Vec<Installed>) {
    let before = outdated(standing);
    standing.installed = installed;
    let (now, all): (_, BTreeSet<_>) = (outdated(standing), standing.installed.iter().map(Installed::update).collect());
    // They outlast a change of the catalogue, which may be taken back.
    if standing.reached.len() > MAX_REACHED {
        standing.reached = &standing.reached & &all;
    }
    standing.reached = &(&standing.reached | &(&before & &all)) - &now;
    standing.failed = &(&standing.failed | &std::mem::take(&mut standing.tried)) & &now;
}

/// Takes in a host's state.
pub(crate) fn follow(standing: &mut Standing, record: &HostRecord, rules: &RuleSet) {
    let is_begun = |one: &&Installed| {
        let update = if one.of_dpu { Purpose::DpuUpdate } else { Purpose::HostUpdate };
        is_in_update(update, &record.life.state, rules)
    };
    let begun: Vec<_> = standing.outdated().filter(is_begun).map(Installed::update).collect();
    let has_failed = |found: Option<&Finding>, word: &str| {
        found.is_some_and(|found| found.value == word && found.at.micros() > standing.read_at && !begun.is_empty())
    };
    let of_dpu =
        |dpu: &Dpu| has_failed(record.finding(&dpu.id, rules::Dpu::firmware_update), UpdatePhase::Failed.as_str());
    let is_refused =
        has_failed(record.finding(&record.host.id, rules::Firmware::upload), UploadStatus::Failed.as_str())
            || record.dpus.iter().any(of_dpu);
    standing.tried.extend(begun);
    if is_refused || rules.is_for(Purpose::FailedUpdate, &record.life.state) || record.life.failure.is_some() {
        standing.failed.extend(standing.tried.iter().cloned());
    }
}

/// True if the state has this purpose. The default group also counts within another group, so that a failure there stops
/// other hosts' updates under a pack without purposes.
fn is_in_update(update: Purpose, state: &StatePath, rules: &RuleSet) -> bool {
    rules.is_for(update, state) || state.as_str().split('/').any(|group| update.is_default_of(group))
}

/// How far the site is with each update.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// A host has got it.
    pub(crate) proven: BTreeSet<String>,
    /// The names of the hosts whose failures stop it.
    pub(crate) stopped: BTreeMap<String, Vec<String>>,
}

impl Progress {
    pub(crate) fn add(&mut self, record: &HostRecord, standing: &Standing) {
        self.proven.extend(standing.reached.iter().cloned());
        if !standing.failed.is_empty() {
            for update in &standing.failed - &Standing::excused(record) {
                self.stopped.entry(update).or_default().push(record.host.name.clone());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn uefi(wanted: &str, is_outdated: bool) -> Vec<Installed> {
        let mut one = Installed::default();
        (one.model, one.component, one.wanted, one.is_outdated) =
            ("m".into(), "uefi".into(), wanted.into(), is_outdated);
        vec![one]
    }

    #[test]
    fn a_default_group_of_updates_counts_at_any_depth() {
        let pack = r#"initial("End"); state("End").terminal().no_sla().wait("End");"#;
        let rules =
            rules::load_files([("a.rhai".to_owned(), pack.to_owned())], &rules::LoadOptions::default()).unwrap();
        let state = StatePath::from("Assigned/HostReprovision/Upload");
        assert!(is_in_update(Purpose::HostUpdate, &state, &rules));
        assert!(!is_in_update(Purpose::DpuUpdate, &state, &rules));
    }

    #[test]
    fn only_a_host_that_was_outdated_proves_a_version_and_one_that_still_is_after_its_try_has_failed() {
        let (mut standing, update) = (Standing::default(), BTreeSet::from(["m uefi 2".to_owned()]));
        after_survey(&mut standing, uefi("2", false));
        assert!(standing.reached.is_empty());
        after_survey(&mut standing, uefi("2", true));
        standing.tried = update.clone();
        after_survey(&mut standing, uefi("2", true));
        assert_eq!((&standing.failed, standing.tried.len()), (&update, 0));
        after_survey(&mut standing, uefi("2", false));
        assert_eq!((&standing.reached, standing.failed.len()), (&update, 0));
        after_survey(&mut standing, uefi("3", true));
        assert_eq!((&standing.reached, standing.failed.len()), (&update, 0));
    }
}
