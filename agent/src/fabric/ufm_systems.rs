//! Finds the subnet managers in UFM's list of systems. It does no I/O.

use proto::fabric::SeenManager;
use serde::Deserialize;
use types::infiniband::Guid;

use super::manager::Managers;

/// UFM's own servers have one of these modes of operation.
const UFM_SERVERS: [&str; 3] = ["Stand_Alone", "HA_Active", "HA_StandBy"];

/// A host or a switch.
#[derive(Deserialize)]
pub(super) struct System {
    guid: String,
    /// The mode is `activeSM` for the master, `hasSM` for a standby, and otherwise `noSM`.
    sm_mode: Option<String>,
    server_operation_mode: Option<String>,
}

fn is(mode: Option<&str>, name: &str) -> bool {
    mode.is_some_and(|mode| mode.eq_ignore_ascii_case(name))
}

/// Lists the subnet managers. UFM configures those on its own servers, and those in `external`.
pub(super) fn managers(systems: &[System], external: &[Guid]) -> Managers {
    let mut managers = Managers::default();
    for system in systems {
        let is_master = is(system.sm_mode.as_deref(), "activeSM");
        if !is_master && !is(system.sm_mode.as_deref(), "hasSM") {
            continue;
        }
        let guid = system.guid.parse::<Guid>().ok();
        let is_ufm_server = UFM_SERVERS.iter().any(|mode| is(system.server_operation_mode.as_deref(), mode));
        let is_of_ufm = is_ufm_server || guid.is_some_and(|guid| external.contains(&guid));
        managers.seen.push(SeenManager { guid: guid.map_or(0, Guid::number), lid: 0, is_master, is_of_ufm });
    }
    if managers.master().is_none() {
        managers.fault = Some("UFM's list of systems names no master".to_owned());
    }
    managers
}

#[cfg(test)]
mod tests {
    use super::*;

    const SYSTEMS: &str = r#"[
        {"guid": "0000000000000001", "sm_mode": "activeSM", "server_operation_mode": "HA_Active"},
        {"guid": "0000000000000002", "sm_mode": "noSM", "server_operation_mode": "HA_StandBy"},
        {"guid": "0000000000000003", "sm_mode": "hasSM", "server_operation_mode": "Switch"},
        {"guid": "0000000000000004", "sm_mode": "hasSM", "server_operation_mode": "Not_UFM_Server"},
        {"guid": "0000000000000005", "sm_mode": null}
    ]"#;

    #[test]
    fn only_ufms_servers_and_the_named_managers_count_as_its_own() {
        let systems: Vec<System> = serde_json::from_str(SYSTEMS).unwrap();
        let found = managers(&systems, &[Guid::new(4).unwrap()]);
        let seen = Vec::from_iter(found.seen.iter().map(|one| (one.guid, one.is_master, one.is_of_ufm)));
        assert_eq!(seen, [(1, true, true), (3, false, false), (4, false, true)]);
        assert_eq!(found.fault, None);
        assert!(managers(&systems[1..], &[]).fault.is_some());
    }
}
