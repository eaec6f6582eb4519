//! Every situation of whose a host can be, against every event that can change that.

use app::ops::{Caller, Role};
use proto::forge;

use super::{
    database::{accept, restored_and_forced, serving},
    hold, reach, rent, settle,
};
use crate::support::{ManagedSite, dpu, host, settings};

const CLEANING: &str = "WaitingForCleanup/HostCleanup";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Situation {
    Free,
    Promised,
    HandingOver,
    InUse,
    Released,
    Unwiped,
    /// The instance is gone, but its system may run on the admin network.
    FormerSystem,
    /// The primary DPU serves a tenant that the database does not know.
    Fenced,
    /// The primary DPU of a free host has not reported since a restore.
    Restored,
    LostHandOver,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Event {
    Nothing,
    ControllerRestart,
    /// An operator asks for a power cycle, without the tenant's consent.
    HostRestart,
    Release,
    Restore,
    Acceptance,
    Quarantine,
    QuarantineAndItsEnd,
}

const EVENTS: [Event; 8] = [
    Event::Nothing,
    Event::ControllerRestart,
    Event::HostRestart,
    Event::Release,
    Event::Restore,
    Event::Acceptance,
    Event::Quarantine,
    Event::QuarantineAndItsEnd,
];

async fn bring_about(situation: Situation) -> ManagedSite {
    let site = ManagedSite::start(1, "Ready").await;
    site.acknowledge_all(1).await;
    match situation {
        Situation::Free => {}
        Situation::Promised => drop(site.create_instance(1, &site.create_vpc().await).await),
        Situation::HandingOver => {
            site.create_instance(1, &site.create_vpc().await).await;
            Box::pin(reach(&site, 1, "Assigned/WaitingForNetworkConfig", settings)).await;
        }
        Situation::InUse => drop(Box::pin(rent(&site, 1)).await),
        Situation::Released => site.release(&Box::pin(rent(&site, 1)).await[0]).await.unwrap(),
        Situation::Unwiped => {
            site.release(&Box::pin(rent(&site, 1)).await[0]).await.unwrap();
            Box::pin(reach(&site, 1, CLEANING, settings)).await;
        }
        Situation::FormerSystem => {
            site.report(serving(1, 7)).await.unwrap();
            accept(&site).await.unwrap();
        }
        Situation::Fenced => site.report(serving(1, 7)).await.unwrap(),
        Situation::Restored => return Box::pin(restored_and_forced(site)).await,
        Situation::LostHandOver => {
            let instance = site.create_instance(1, &site.create_vpc().await).await;
            let handed_over = forge::DpuNetworkStatus { instance_id: Some(instance), ..serving(1, 2) };
            let site = Box::pin(restored_and_forced(site)).await;
            site.report(handed_over).await.unwrap();
            accept(&site).await.unwrap();
            return site;
        }
    }
    site
}

/// Returns the site after the event, and false if the event was refused or has nothing to act on.
async fn undergo(site: ManagedSite, event: Event) -> (ManagedSite, bool) {
    let operator = Caller::new(Role::Operator, None);
    let ops = site.app.operations();
    let is_accepted = match event {
        Event::Nothing => true,
        Event::ControllerRestart => return (site.reopen().await, true),
        Event::Restore => return (Box::pin(restored_and_forced(site)).await, true),
        Event::HostRestart => {
            site.request("maintenance", &[("operation", "power_cycle"), ("immediate", "true")]).await.is_ok()
        }
        Event::Release => match site.record(1).await.instance {
            Some(instance) => site.release(&instance.id.into()).await.is_ok(),
            None => false,
        },
        Event::Acceptance => accept(&site).await.is_ok(),
        Event::Quarantine => ops.set_quarantine(&operator, &host(1), None).await.is_ok(),
        Event::QuarantineAndItsEnd => {
            ops.set_quarantine(&operator, &host(1), None).await.unwrap();
            ops.clear_quarantine(&operator, &host(1)).await.is_ok()
        }
    };
    (site, is_accepted)
}

/// Returns the network that the primary DPU is told to give the host, and the version of that.
async fn network(site: &ManagedSite) -> (&'static str, String) {
    let Ok(config) = site.config(&dpu(1, 0)).await else { return ("unchanged", String::new()) };
    let network = if config.managed_host_config.unwrap().quarantine_state.is_some() {
        "cut off"
    } else if config.use_admin_network {
        "admin"
    } else {
        "tenant"
    };
    (network, config.managed_host_config_version)
}

/// Evaluates the host for as long as that changes something, as a running controller does after an action's findings.
async fn come_to_rest(site: &ManagedSite) {
    let progress = async || (site.record(1).await.life.version, site.bmc(1).resets().len(), network(site).await);
    for _ in 0..10 {
        let before = progress().await;
        settle(site, 1).await;
        settle(site, 1).await;
        if progress().await == before {
            return;
        }
    }
    panic!("host-1 does not come to rest: {:?}", site.path(1).await);
}

/// Lets the event happen and the rules act, while the DPUs stay silent. The answer has the host's network directly after
/// the event, and then whatever else has come of it.
async fn outcome(situation: Situation, event: Event) -> String {
    let site = Box::pin(bring_about(situation)).await;
    let resets_before = site.bmc(1).resets().len();
    let before = network(&site).await;
    let (site, is_accepted) = Box::pin(undergo(site, event)).await;
    let after_event = network(&site).await;
    Box::pin(come_to_rest(&site)).await;
    let after_rules = network(&site).await;
    for (earlier, later) in [(&before, &after_event), (&after_event, &after_rules)] {
        assert!(earlier.0 == later.0 || earlier.1 != later.1, "{situation:?}, {event:?}: {later:?} is no new version");
    }

    let record = site.record(1).await;
    let mut words = vec![after_event.0.to_owned()];
    if !is_accepted {
        words.insert(0, "refused".to_owned());
    }
    words.extend(site.bmc(1).resets().split_off(resets_before));
    if after_rules.0 != after_event.0 {
        words.push(format!("then {}", after_rules.0));
    }
    if record.work.iter().any(|order| order.line.name == "scout.clean") {
        words.push("erasing".to_owned());
    } else if record.is_cleaning_due() {
        words.push("to be erased".to_owned());
    }
    words.extend(hold(&site, 1).await.map(|hold| format!("held by {hold}")));
    words.join(", ")
}

async fn check(situation: Situation, expected: &[(Event, &str)]) {
    let mut outcomes = Vec::new();
    for event in EVENTS {
        outcomes.push((event, Box::pin(outcome(situation, event)).await));
    }
    let outcomes = Vec::from_iter(outcomes.iter().map(|(event, outcome)| (*event, outcome.as_str())));
    assert_eq!(outcomes, expected, "{situation:?}");
}

#[tokio::test]
async fn a_free_host() {
    let expected = [
        (Event::Nothing, "admin"),
        (Event::ControllerRestart, "admin"),
        (Event::HostRestart, "admin, PowerCycle"),
        (Event::Release, "refused, admin"),
        (Event::Restore, "admin"),
        (Event::Acceptance, "refused, admin"),
        (Event::Quarantine, "cut off"),
        (Event::QuarantineAndItsEnd, "admin"),
    ];
    check(Situation::Free, &expected).await;
}

#[tokio::test]
async fn a_promised_host() {
    let expected = [
        (Event::Nothing, "admin, then tenant"),
        (Event::ControllerRestart, "admin, then tenant"),
        (Event::HostRestart, "refused, admin, then tenant"),
        (Event::Release, "admin, ForceRestart, ForceOff, On, then tenant"),
        (Event::Restore, "admin, held by database: network.use_tenant"),
        (Event::Acceptance, "refused, admin, then tenant"),
        (Event::Quarantine, "cut off"),
        (Event::QuarantineAndItsEnd, "admin, then tenant"),
    ];
    check(Situation::Promised, &expected).await;
}

#[tokio::test]
async fn a_host_in_its_hand_over() {
    let expected = [
        (Event::Nothing, "tenant"),
        (Event::ControllerRestart, "tenant"),
        (Event::HostRestart, "refused, tenant"),
        (Event::Release, "tenant, ForceRestart, ForceOff, On"),
        (Event::Restore, "tenant, held by database: hand-over"),
        (Event::Acceptance, "refused, tenant"),
        (Event::Quarantine, "cut off"),
        (Event::QuarantineAndItsEnd, "tenant"),
    ];
    check(Situation::HandingOver, &expected).await;
}

#[tokio::test]
async fn a_host_in_use() {
    let expected = [
        (Event::Nothing, "tenant"),
        (Event::ControllerRestart, "tenant"),
        (Event::HostRestart, "refused, tenant"),
        (Event::Release, "tenant, ForceOff, On"),
        (Event::Restore, "tenant, held by database: reads of the BMC"),
        (Event::Acceptance, "refused, tenant"),
        (Event::Quarantine, "cut off"),
        (Event::QuarantineAndItsEnd, "tenant"),
    ];
    check(Situation::InUse, &expected).await;
}

#[tokio::test]
async fn a_released_host() {
    let expected = [
        (Event::Nothing, "tenant, ForceOff, On"),
        (Event::ControllerRestart, "tenant, ForceOff, On"),
        (Event::HostRestart, "refused, tenant, ForceOff, On"),
        (Event::Release, "tenant, ForceOff, On"),
        (Event::Restore, "tenant, held by database: redfish.power_off"),
        (Event::Acceptance, "refused, tenant, ForceOff, On"),
        (Event::Quarantine, "cut off, ForceOff, On"),
        (Event::QuarantineAndItsEnd, "tenant, ForceOff, On"),
    ];
    check(Situation::Released, &expected).await;
}

#[tokio::test]
async fn an_unwiped_host() {
    let expected = [
        (Event::Nothing, "admin, erasing"),
        (Event::ControllerRestart, "admin, erasing"),
        (Event::HostRestart, "admin, PowerCycle, then cut off, erasing"),
        (Event::Release, "refused, admin, erasing"),
        (Event::Restore, "admin, to be erased, held by database: scout.clean"),
        (Event::Acceptance, "refused, admin, erasing"),
        (Event::Quarantine, "cut off, erasing"),
        (Event::QuarantineAndItsEnd, "cut off, erasing"),
    ];
    check(Situation::Unwiped, &expected).await;
}

#[tokio::test]
async fn a_host_with_a_former_tenants_system() {
    let expected = [
        (Event::Nothing, "cut off, erasing"),
        (Event::ControllerRestart, "cut off, erasing"),
        (Event::HostRestart, "cut off, PowerCycle, erasing"),
        (Event::Release, "refused, cut off, erasing"),
        (Event::Restore, "cut off, to be erased, held by database: reads of the BMC"),
        (Event::Acceptance, "refused, cut off, erasing"),
        (Event::Quarantine, "cut off, erasing"),
        (Event::QuarantineAndItsEnd, "cut off, erasing"),
    ];
    check(Situation::FormerSystem, &expected).await;
}

#[tokio::test]
async fn a_host_with_a_fenced_dpu() {
    let expected = [
        (Event::Nothing, "unchanged"),
        (Event::ControllerRestart, "unchanged"),
        (Event::HostRestart, "unchanged, held by database: redfish.ac_power_cycle"),
        (Event::Release, "refused, unchanged"),
        (Event::Restore, "unchanged"),
        (Event::Acceptance, "cut off, erasing"),
        (Event::Quarantine, "cut off"),
        (Event::QuarantineAndItsEnd, "unchanged"),
    ];
    check(Situation::Fenced, &expected).await;
}

#[tokio::test]
async fn a_restored_host() {
    let expected = [
        (Event::Nothing, "admin"),
        (Event::ControllerRestart, "admin"),
        (Event::HostRestart, "admin, held by database: redfish.ac_power_cycle"),
        (Event::Release, "refused, admin"),
        (Event::Restore, "admin"),
        (Event::Acceptance, "refused, admin"),
        (Event::Quarantine, "cut off"),
        (Event::QuarantineAndItsEnd, "admin"),
    ];
    check(Situation::Restored, &expected).await;
}

#[tokio::test]
async fn a_host_whose_hand_over_is_lost() {
    let expected = [
        (Event::Nothing, "tenant, held by database: network.use_tenant"),
        (Event::ControllerRestart, "tenant, held by database: network.use_tenant"),
        (Event::HostRestart, "refused, tenant, held by database: network.use_tenant"),
        (Event::Release, "tenant, ForceOff, On"),
        (Event::Restore, "tenant, held by database: network.use_tenant"),
        (Event::Acceptance, "refused, tenant, held by database: network.use_tenant"),
        (Event::Quarantine, "cut off, held by database: network.use_tenant"),
        (Event::QuarantineAndItsEnd, "tenant, held by database: network.use_tenant"),
    ];
    check(Situation::LostHandOver, &expected).await;
}
