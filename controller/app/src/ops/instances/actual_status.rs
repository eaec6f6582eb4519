//! The one state that people and scripts are shown of an instance. Pure.
//!
//! # Invariant
//!
//! An instance is `ready` only while its host is on, its network is as its tenant has asked, and no reinstallation is due.
//!
//! # The failure that it prevents
//!
//! NICo's states call a stopped or quarantined instance ready. A script that waits for that would go on while the host is off.

use fleet::{HostRecord, Instance, InstanceInterface, RequestKind, network::public_addresses};
use proto::forge::{InstanceActualStatus, TenantState};
use rules::RuleSet;
use types::Timestamp;

use crate::{
    power::is_off,
    status::{conditions::Condition, power::Power},
};

/// An instance has one of these states. They belong to the API, and are not the states of the rules.
pub(in crate::ops) const STATES: [&str; 10] = [
    "provisioning",
    "ready",
    "configuring",
    "stopped",
    "updating",
    "repairing",
    "terminating",
    "terminated",
    "failed",
    "invalid",
];

/// Corrects `nico_state` by what NICo's states cannot say.
pub(super) fn actual_status(
    instance: &Instance,
    record: &HostRecord,
    rules: &RuleSet,
    nico_state: TenantState,
    conditions: &[Condition],
) -> InstanceActualStatus {
    let power = Power::of(record, rules, Timestamp::now());
    let mut state = nico_state;
    let awaits_reinstallation = record.request(RequestKind::CustomIpxe).is_some();
    if matches!(state, TenantState::Ready | TenantState::Configuring) && awaits_reinstallation {
        state = TenantState::Provisioning;
    }
    // A BMC that does not answer is no reason to doubt a host whose DPUs report.
    let may_run = power == Power::On || (power == Power::Unknown && !is_off(record));
    let is_impeded = !may_run || conditions.iter().any(|condition| condition.prevents_readiness());
    if state == TenantState::Ready && is_impeded {
        state = TenantState::Configuring;
    }
    // A host that is off while the site works on it is not `stopped`, nor is one that it is about to start.
    let is_at_rest = (conditions.contains(&Condition::Off) && !awaits_reinstallation)
        || conditions.contains(&Condition::TurnedOffByOperator);
    let is_stopped = power == Power::Off && is_at_rest && state != TenantState::Terminating;
    let addresses = instance.interfaces.iter().flat_map(InstanceInterface::addresses);
    InstanceActualStatus {
        state: if is_stopped { "stopped".to_owned() } else { state_name(state) },
        power: power.name().to_owned(),
        conditions: conditions.iter().map(|condition| condition.name().to_owned()).collect(),
        addresses: addresses.map(|address| address.to_string()).collect(),
        public_addresses: public_addresses(record).iter().map(ToString::to_string).collect(),
        not_installed: super::installed_system::parts_not_installed(record),
    }
}

/// Returns the status of an instance that is gone.
pub(super) fn terminated_status() -> InstanceActualStatus {
    InstanceActualStatus { state: state_name(TenantState::Terminated), ..Default::default() }
}

fn state_name(state: TenantState) -> String {
    state.as_str_name().to_lowercase()
}
