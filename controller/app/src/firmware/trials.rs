//! Follows each file that a host gets, until the host has proven it or has failed with it. Pure.
//!
//! 1. [`follow`] begins a trial for what is sent, and notes a failed installation.
//! 2. [`after_survey`] compares the trials with the versions that the BMCs show.
//! 3. [`prove`] ends them, once the host has booted and could be rented.
//!
//! A failure outlasts changes of the catalogue and repairs of the host. Only a success with the same file ends it.

use std::{cmp::Ordering, collections::BTreeSet};

use fleet::{
    Dpu, Finding, HostRecord,
    hardware::{FirmwareTarget, Installed, Standing, Trial, TrialStage},
};
use rules::{Purpose, RuleSet, StatePath, UpdatePhase, UploadStatus};

use super::{
    step::{DpuUpdate, SentFiles, UpdateStep},
    version_order::order,
};

/// A host with more proofs or failures than this forgets those of files that the catalogue no longer names.
const MAX_REMEMBERED: usize = 16;

/// Takes in what a host's update has done so far.
pub(crate) fn follow(standing: &mut Standing, record: &HostRecord, rules: &RuleSet) {
    if standing.is_fresh(record) {
        return;
    }
    follow_sent_files(standing, record);
    let state = &record.life.state;
    let updates_host = is_in_update(Purpose::HostUpdate, state, rules);
    let updates_dpus = is_in_update(Purpose::DpuUpdate, state, rules);
    let is_in_failed_state = rules.is_for(Purpose::FailedUpdate, state);
    if !updates_host && !updates_dpus && !is_in_failed_state {
        return;
    }
    // A host's components are updated one by one. Without a step, it is not known which one has its turn.
    let step = UpdateStep::FINDING.of(record).and_then(|step| step.value.target);
    let has_its_turn = |target: &FirmwareTarget| {
        if target.of_dpu { !updates_host } else { !updates_dpus && step.as_ref().is_none_or(|step| step == target) }
    };
    for component in Vec::from_iter(standing.outdated().cloned()) {
        let target = component.target();
        let is_begun = if target.of_dpu { updates_dpus } else { updates_host };
        if !is_begun || !standing.permits(record, &target) {
            continue;
        }
        standing.tried.insert(component.key());
        let has_trial = standing.trials.iter().any(|trial| trial.target.is_for_same_component(&target));
        if target.file.is_empty() && has_its_turn(&target) && !has_trial {
            standing.trials.push(Trial::new(component.model, target, 0));
        }
    }
    if is_in_failed_state || has_refusal(standing, record) {
        for trial in standing.trials.iter_mut().filter(|trial| has_its_turn(&trial.target)) {
            standing.failed.insert(trial.key());
            if is_to_blame(&trial.target, record) {
                trial.stage = TrialStage::Refused;
            }
        }
    }
}

/// True if a failed update has failed to install this file. A DPU's may have failed at its image or another component.
fn is_to_blame(target: &FirmwareTarget, record: &HostRecord) -> bool {
    if !target.of_dpu {
        return !target.file.is_empty();
    }
    let mut updates = record.dpus.iter().filter_map(|dpu| DpuUpdate::FINDING.read_for(record, &dpu.id).ok()??.value);
    updates.any(|update| update.phase == UpdatePhase::Failed && update.target.as_ref() == Some(target))
}

/// Begins a trial for each file that was sent since the last survey. It replaces an earlier one of its component.
fn follow_sent_files(standing: &mut Standing, record: &HostRecord) {
    for machine in record.machines() {
        for sent in SentFiles::since(standing.read_at, record, machine).files {
            let is_known = standing.trials.iter().any(|trial| trial.target == sent.target && trial.sent_at >= sent.at);
            let component = standing.installed.iter().find(|one| one.target().is_for_same_component(&sent.target));
            if !is_known && let Some(component) = component {
                standing.trials.retain(|trial| !trial.target.is_for_same_component(&sent.target));
                standing.trials.push(Trial::new(component.model.clone(), sent.target, sent.at));
            }
        }
    }
}

/// True if a BMC has not taken the last file that it was sent since the survey.
fn has_refusal(standing: &Standing, record: &HostRecord) -> bool {
    let says = |found: Option<&Finding>, word: &str| {
        found.is_some_and(|found| found.value == word && found.at.micros() > standing.read_at)
    };
    let dpu_has_failed =
        |dpu: &Dpu| says(record.finding(&dpu.id, rules::Dpu::firmware_update), UpdatePhase::Failed.as_str());
    says(record.finding(&record.host.id, rules::Firmware::upload), UploadStatus::Failed.as_str())
        || record.dpus.iter().any(dpu_has_failed)
}

/// True if the state has this purpose. The default group also counts within another group, so that a failure there stops
/// other hosts' updates under a pack without purposes.
fn is_in_update(update: Purpose, state: &StatePath, rules: &RuleSet) -> bool {
    rules.is_for(update, state) || state.as_str().split('/').any(|group| update.is_default_of(group))
}

/// Takes in what a host's BMCs show outside an update, compared with the catalogue of this digest.
pub(crate) fn after_survey(standing: &mut Standing, installed: Vec<Installed>, catalogue: String) {
    standing.installed = installed;
    let outdated: BTreeSet<_> = standing.outdated().map(Installed::key).collect();
    let tried = std::mem::take(&mut standing.tried);
    // An update that ends without installing anything would otherwise begin again and again.
    if standing.trials.is_empty() && standing.catalogue == catalogue {
        standing.failed.extend(&tried & &outdated);
    }
    standing.catalogue = catalogue;
    for mut trial in std::mem::take(&mut standing.trials) {
        if trial.stage == TrialStage::Refused || lacks_version(standing, &trial) {
            standing.failed.insert(trial.key());
            continue;
        }
        if trial.stage == TrialStage::Installing && has_wanted_file(standing, &trial) {
            trial.stage = TrialStage::Installed;
            standing.failed.remove(&trial.key());
            standing.failed.remove(&trial.target.name(&trial.model));
        }
        standing.trials.push(trial);
    }
    standing.reached = &standing.reached - &outdated;
    let wanted: BTreeSet<_> = standing.installed.iter().map(Installed::key).collect();
    for remembered in [&mut standing.reached, &mut standing.failed] {
        if remembered.len() > MAX_REMEMBERED {
            remembered.retain(|key| wanted.contains(key));
        }
    }
}

/// True if a BMC shows an older version than the trial's: it has never become active, or somebody has taken it back.
fn lacks_version(standing: &Standing, trial: &Trial) -> bool {
    let target = &trial.target;
    let mut own = standing.installed.iter().filter(|one| one.target().is_for_same_component(target));
    own.any(|one| {
        if one.wanted == target.version {
            one.is_outdated
        } else {
            !one.of_dpu && order(&one.version, &target.version) == Some(Ordering::Less)
        }
    })
}

/// True if the catalogue still names the trial's file, and a BMC shows its version.
fn has_wanted_file(standing: &Standing, trial: &Trial) -> bool {
    standing.installed.iter().any(|one| !one.is_outdated && one.key() == trial.key())
}

/// Ends the trials of a host that has booted and could be rented. A file that has left the catalogue is not proven, since
/// a technician may have replaced it with the one that the catalogue names now.
pub(crate) fn prove(standing: &mut Standing) {
    for trial in std::mem::take(&mut standing.trials) {
        if has_wanted_file(standing, &trial) {
            standing.failed.remove(&trial.key());
            standing.reached.insert(trial.key());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The BMC shows `version`, and the catalogue wants `wanted` from this file.
    fn survey(standing: &mut Standing, version: &str, wanted: &str, file: &str) {
        let mut uefi = Installed::default();
        uefi.model = "m".into();
        uefi.component = "uefi".into();
        uefi.version = version.into();
        uefi.wanted = wanted.into();
        uefi.file = file.into();
        uefi.is_outdated = version < wanted;
        after_survey(standing, vec![uefi], format!("{wanted} {file}"));
    }

    /// Returns the standing of a host with version 1, which was sent version 2 in the file `a`.
    fn sent() -> Standing {
        let mut standing = Standing::default();
        survey(&mut standing, "1", "2", "a");
        standing.trials.push(Trial::new("m".into(), standing.installed[0].target(), 1));
        standing
    }

    fn that_file() -> BTreeSet<String> {
        BTreeSet::from(["m uefi 2 #a".to_owned()])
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
    fn a_version_alone_proves_nothing_and_a_proof_outlasts_the_catalogue() {
        let mut standing = sent();
        standing.failed = that_file();
        survey(&mut standing, "2", "2", "a");
        assert!(standing.reached.is_empty() && standing.failed.is_empty());
        prove(&mut standing);
        survey(&mut standing, "2", "3", "b");
        assert_eq!(standing.reached, that_file());
    }

    #[test]
    fn a_version_that_may_have_come_from_another_file_proves_nothing() {
        let mut unsent = sent();
        unsent.trials.clear();
        let mut refused = sent();
        refused.trials[0].stage = TrialStage::Refused;
        for (mut standing, file) in [(unsent, "a"), (refused, "a"), (sent(), "b")] {
            survey(&mut standing, "2", "2", file);
            prove(&mut standing);
            assert_eq!(standing.reached, BTreeSet::new());
        }
    }

    #[test]
    fn a_host_that_is_flashed_back_stops_the_file_that_it_was_sent_whatever_the_catalogue_names() {
        for (wanted, file) in [("2", "a"), ("2", "b"), ("1", "c"), ("3", "d")] {
            let mut standing = sent();
            survey(&mut standing, "2", "2", "a");
            survey(&mut standing, "1", wanted, file);
            survey(&mut standing, "3", "3", "d");
            assert_eq!(standing.failed, that_file(), "{wanted} {file}");
        }
    }

    #[test]
    fn an_update_that_installs_nothing_has_failed() {
        let mut standing = sent();
        standing.trials.clear();
        standing.tried = that_file();
        survey(&mut standing, "1", "2", "a");
        assert_eq!(standing.failed, that_file());
    }
}
