//! What has to hold for the whole table of actions.

use std::collections::BTreeSet;

use super::*;

#[test]
fn every_name_is_there_once() {
    let names: Vec<_> = ACTIONS.iter().map(|action| action.name).collect();
    assert_eq!(names.iter().collect::<BTreeSet<_>>().len(), names.len());
}

#[test]
fn actions_make_only_facts_of_others_stale() {
    let dictionary = rules::fact_dictionary();
    for action in ACTIONS {
        for fact in action.tells() {
            let known = dictionary.iter().find(|known| format!("{}.{}", known.area, known.name) == fact.name());
            assert!(known.is_some_and(|known| known.reported), "{}: nobody tells `{fact}`", action.name);
        }
    }
}

#[test]
fn a_restart_and_an_erase_leave_evidence() {
    let leaves = |name: &str| spec(name).unwrap().evidence;
    assert_eq!(leaves("redfish.force_restart"), Evidence::LastReset);
    assert_eq!(leaves("redfish.boss_secure_erase"), Evidence::StorageJob);
    // Of a power cycle the BMC may know the first half alone.
    assert_eq!(leaves("redfish.ac_power_cycle"), Evidence::None);
}
