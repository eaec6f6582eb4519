//! Each owner of a host's power and each reading of it, in free, busy and rented states, against each request.

use std::fmt::Write as _;

use fleet::{Finding, RequestKind};
use proto::{
    site::{HostRef, site_server::Site as _},
    tenants::ServerRef,
};
use tonic::{Request, Status};
use types::Timestamp;

use crate::{
    interlocks::reach,
    support::{ManagedSite, host, settings},
};

const BUSY: &str = "WaitingForCleanup/HostCleanup";

#[derive(Debug, Clone, Copy, PartialEq)]
enum Place {
    Free,
    Busy,
    Rented,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Owner {
    Nobody,
    Tenant,
    Operator,
    Both,
}

/// What the host's BMC says when the request comes.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Reading {
    On,
    Off,
    /// The BMC is down until the request has waited for a while. The host is off if somebody wants that.
    Fails,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Asked {
    Start,
    Stop,
    Restart,
    Deletion,
    On,
    Off,
    Cycle,
    BmcReset,
    /// The rules have work that needs a running host.
    Update,
    ForcedDeletion,
}

impl Asked {
    const OF_TENANTS: [Self; 4] = [Self::Start, Self::Stop, Self::Restart, Self::Deletion];
    const OF_OTHERS: [Self; 6] = [Self::On, Self::Off, Self::Cycle, Self::BmcReset, Self::Update, Self::ForcedDeletion];
}

#[derive(Debug, Clone, Copy)]
struct Situation {
    place: Place,
    wanted_off: Owner,
    reading: Reading,
}

/// What has become of a request and its host.
#[derive(Debug, PartialEq)]
enum Effect {
    Refused,
    Deleted,
    /// The rules have begun the release or the update.
    WorkBegins,
    Stays {
        is_on: bool,
        wanted_off_by: &'static str,
    },
}

impl Situation {
    fn is_held(self) -> bool {
        matches!(self.wanted_off, Owner::Operator | Owner::Both)
    }

    fn is_on(self) -> bool {
        self.reading == Reading::On || (self.reading == Reading::Fails && self.wanted_off == Owner::Nobody)
    }

    /// The power button ends a tenant's stop.
    fn is_stopped(self) -> bool {
        matches!(self.wanted_off, Owner::Tenant | Owner::Both) && !self.is_on()
    }

    fn expected(self, asked: Asked) -> Effect {
        let stays = |is_on, wanted_off_by| Effect::Stays { is_on, wanted_off_by };
        let unless_held = |owner| if self.is_held() { "operator" } else { owner };
        let unchanged = stays(self.is_on(), unless_held(if self.is_stopped() { "tenant" } else { "" }));
        match asked {
            Asked::ForcedDeletion => Effect::Deleted,
            Asked::Start | Asked::Restart if self.is_held() => Effect::Refused,
            Asked::On | Asked::Cycle if self.is_held() && self.is_stopped() => stays(false, "tenant"),
            Asked::Start | Asked::Restart | Asked::On | Asked::Cycle => stays(true, ""),
            Asked::Stop => stays(false, unless_held("tenant")),
            Asked::Off => stays(false, "operator"),
            Asked::BmcReset => unchanged,
            Asked::Deletion | Asked::Update if self.is_held() => unchanged,
            Asked::Update if self.place == Place::Busy || (self.place == Place::Rented && !self.is_on()) => unchanged,
            Asked::Deletion | Asked::Update => Effect::WorkBegins,
        }
    }
}

async fn settle(site: &ManagedSite, n: usize) {
    let reconciler = site.reconciler(settings());
    for _ in 0..5 {
        reconciler.evaluate(&host(n)).await.unwrap();
    }
}

async fn ask(site: &ManagedSite, n: usize, asked: Asked) -> Result<(), Status> {
    let instance = site.record(n).await.instance.map(|instance| instance.id.to_string());
    let server = Request::new(ServerRef { server: instance.unwrap_or_default(), tenant: String::new() });
    let operation = match asked {
        Asked::Start => return site.operators.start_server(server).await.map(drop),
        Asked::Stop => return site.operators.stop_server(server).await.map(drop),
        Asked::Restart => return site.operators.restart_server(server).await.map(drop),
        Asked::Deletion => return site.operators.delete_server(server).await.map(drop),
        Asked::Update => return site.request_of(n, "host_reprovision", &[("approved", "true")]).await,
        Asked::ForcedDeletion => return site.request_of(n, "force_delete", &[]).await,
        Asked::On => "power_on",
        Asked::Off => "power_off",
        Asked::Cycle => "power_cycle",
        Asked::BmcReset => "bmc_reset",
    };
    site.request_of(n, "maintenance", &[("operation", operation), ("immediate", "true"), ("approved", "true")]).await
}

/// Brings a host that is at its place into the situation.
async fn prepare(site: &ManagedSite, n: usize, situation: Situation) {
    let requests: &[Asked] = match situation.wanted_off {
        Owner::Nobody => &[],
        Owner::Tenant => &[Asked::Stop],
        Owner::Operator => &[Asked::Off],
        Owner::Both => &[Asked::Stop, Asked::Off],
    };
    for asked in requests {
        ask(site, n, *asked).await.unwrap();
        settle(site, n).await;
    }
    match situation.reading {
        Reading::On if site.bmc(n).is_off() => site.bmc(n).reset("On"),
        Reading::On => {}
        Reading::Off => {
            site.bmc(n).turn_off();
            let read = Finding::new(rules::Bmc::power, "off", Timestamp::now());
            site.write(async |tx| tx.put_finding(&host(n), &read).await.unwrap()).await;
        }
        Reading::Fails => site.bmc(n).set_faults(|faults| faults.down = true),
    }
    settle(site, n).await;
}

async fn effect_of(site: &ManagedSite, n: usize, situation: Situation, asked: Asked) -> Effect {
    let state_before = site.state(n).await;
    let answer = ask(site, n, asked).await;
    settle(site, n).await;
    let Some(waiting) = site.store.cached().await.unwrap().host(&host(n)) else { return Effect::Deleted };
    if situation.reading == Reading::Fails {
        if waiting.request(RequestKind::Maintenance).is_some() {
            assert!(waiting.life.outcome.reason.contains("503"), "{asked:?}: {:?}", waiting.life.outcome);
        }
        site.bmc(n).set_faults(|faults| faults.down = false);
        site.operators.retry_bmc_actions(Request::new(HostRef { host: format!("host-{n}") })).await.unwrap();
        settle(site, n).await;
    }
    if let Err(refusal) = answer {
        assert!(refusal.message().contains("operators have turned its host off"), "{asked:?}: {refusal}");
        assert_eq!(site.bmc(n).is_off(), !situation.is_on());
        return Effect::Refused;
    }
    let record = site.record(n).await;
    assert_eq!(record.request(RequestKind::Maintenance), None, "{asked:?}: {:?}", record.life.outcome);
    if record.life.state.as_str() != state_before {
        return Effect::WorkBegins;
    }
    let is_on = !site.bmc(n).is_off();
    let summary = site.list_hosts().await.into_iter().find(|summary| summary.name == record.host.name).unwrap();
    let wanted_off_by = ["operator", "tenant", ""].into_iter().find(|owner| *owner == summary.wanted_off_by).unwrap();
    assert_eq!(summary.power, if is_on { "on" } else { "off" }, "{asked:?}");
    assert_eq!(summary.alerts.contains(&"TurnedOnByHand".to_owned()), is_on && wanted_off_by == "operator");
    assert_eq!(summary.reason.contains("An operator has turned the host off"), wanted_off_by == "operator");
    if !is_on || !wanted_off_by.is_empty() {
        assert!(situation.place != Place::Free || !summary.withheld.is_empty(), "{asked:?}: {summary:?}");
        assert_ne!(record.update_slot(), Some(fleet::UpdateSlot::Granted));
    }
    Effect::Stays { is_on, wanted_off_by }
}

/// An operator ends what it has ordered, and the tenant gives the host back.
async fn bring_to_ready(site: &ManagedSite, n: usize) {
    let record = site.record(n).await;
    site.write(async |tx| tx.remove_request(&host(n), RequestKind::HostReprovision).await.unwrap()).await;
    if record.finding(&host(n), fleet::FindingId::OFF_BY_OPERATOR).is_some() {
        ask(site, n, Asked::On).await.unwrap();
        settle(site, n).await;
    }
    if record.instance.is_some() {
        ask(site, n, Asked::Deletion).await.unwrap();
    }
    for _ in 0..20 {
        settle(site, n).await;
        if site.state(n).await == "Ready" {
            return;
        }
        site.acknowledge_all(n).await;
        for event in ["rebooted", "cleaned", "discovered"] {
            site.event_of(n, event, &[]).await.ok();
        }
    }
    panic!("host-{n} does not become ready: {:?}", site.record(n).await.life);
}

/// Gives each request a host of its own. Returns the cells whose effect is not the expected one.
async fn wrong_cells(situation: Situation) -> String {
    let of_tenants = Asked::OF_TENANTS.into_iter().filter(|_| situation.place == Place::Rented);
    let requests = Vec::from_iter(of_tenants.chain(Asked::OF_OTHERS));
    let site = ManagedSite::start(requests.len(), if situation.place == Place::Busy { BUSY } else { "Ready" }).await;
    let vpc = site.create_vpc().await;
    let mut wrong = String::new();
    for (n, asked) in (1..).zip(requests) {
        site.acknowledge_all(n).await;
        if situation.place == Place::Rented {
            site.create_instance(n, &vpc).await;
            reach(&site, n, "Assigned/Ready", settings).await;
        }
        prepare(&site, n, situation).await;
        let effect = effect_of(&site, n, situation, asked).await;
        if effect != situation.expected(asked) {
            writeln!(wrong, "{situation:?}, {asked:?}: {effect:?}").unwrap();
        }
        // The tests of updates take those to their end.
        let is_updated = asked == Asked::Update && effect == Effect::WorkBegins;
        if effect != Effect::Deleted && !is_updated {
            bring_to_ready(&site, n).await;
        }
    }
    wrong
}

async fn check(place: Place, owners: &[Owner]) {
    let mut wrong = String::new();
    for wanted_off in owners.iter().copied() {
        for reading in [Reading::On, Reading::Off, Reading::Fails] {
            wrong += &wrong_cells(Situation { place, wanted_off, reading }).await;
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[tokio::test]
async fn a_free_host_follows_each_request() {
    check(Place::Free, &[Owner::Nobody, Owner::Operator]).await;
}

#[tokio::test]
async fn a_busy_host_follows_each_request() {
    check(Place::Busy, &[Owner::Nobody, Owner::Operator]).await;
}

#[tokio::test]
async fn a_rented_host_follows_each_request() {
    check(Place::Rented, &[Owner::Nobody, Owner::Tenant]).await;
}

#[tokio::test]
async fn a_rented_host_that_an_operator_has_turned_off_follows_each_request() {
    check(Place::Rented, &[Owner::Operator, Owner::Both]).await;
}
