//! All data of one host.

use std::{collections::BTreeMap, net::IpAddr};

use proto::MachineId;
use types::Timestamp;

use super::{
    action::Action,
    dpu::Dpu,
    event::{Event, EventKind},
    finding::{Finding, FindingId},
    health::AppliedReport,
    held::HeldVersions,
    host::Host,
    instance::Instance,
    lifecycle::LifecycleState,
    observation::Observation,
    request::{Request, RequestKind},
    result::{ActionResult, Origins},
    shared::Shared,
    work_order::WorkOrder,
};

/// All data of one host at one point in time.
#[derive(Debug, Clone, PartialEq)]
pub struct HostRecord {
    /// Names, BMC and desired network of the host itself.
    pub host: Host,
    /// Its place in its lifecycle.
    pub life: LifecycleState,
    /// Its DPUs, the primary first.
    pub dpus: Shared<Vec<Dpu>>,
    /// Addresses and numbers that its DPUs were given.
    pub dpu_numbers: Shared<BTreeMap<MachineId, DpuNumbers>>,
    /// Last report of each DPU that has reported. In boxes, as even a small map has room for eleven.
    pub observations: BTreeMap<MachineId, Box<Observation>>,
    /// Health reports on the host and each DPU.
    pub health: BTreeMap<MachineId, Vec<AppliedReport>>,
    /// Health reports on its rack.
    pub rack_health: Vec<AppliedReport>,
    /// From the allocation until its addresses are released.
    pub instance: Option<Instance>,
    /// Open requests.
    pub requests: Vec<Request>,
    /// Last events on the host and each DPU.
    pub events: Shared<BTreeMap<MachineId, Vec<Event>>>,
    /// Findings about the host and each DPU.
    pub findings: Shared<BTreeMap<MachineId, Vec<Finding>>>,
    /// The actions that events belong to.
    pub event_origins: Origins,
    /// The actions that findings belong to.
    pub finding_origins: Origins,
    /// The action journal, newest first: the newest actions, and the newest that have not failed, unless archived.
    pub actions: Shared<Vec<Action>>,
    /// Open work orders, oldest first.
    pub work: Vec<WorkOrder>,
}

/// What the site has given a DPU.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct DpuNumbers {
    /// The endpoint of its tunnels.
    pub loopback: Option<IpAddr>,
    /// Admin address of the host's interface behind it.
    pub admin_address: Option<IpAddr>,
    /// Its AS number, in a site with routed VPCs.
    pub asn: Option<u32>,
    /// Tunnel endpoint of its gateway, in a site that intercepts traffic.
    pub intercept_vtep: Option<IpAddr>,
    /// What it runs, if the site never assigned that.
    pub held: Option<HeldVersions>,
}

impl HostRecord {
    /// The open request of a kind.
    #[must_use]
    pub fn request(&self, kind: RequestKind) -> Option<&Request> {
        self.requests.iter().find(|request| request.kind == kind)
    }

    /// Ids of the host and its DPUs.
    pub fn machines(&self) -> impl Iterator<Item = &MachineId> {
        std::iter::once(&self.host.id).chain(self.dpus.iter().map(|dpu| &dpu.id))
    }

    /// Names of the host and its DPUs.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.host.name).chain(self.dpus.iter().map(|dpu| &dpu.name)).map(String::as_str)
    }

    /// One of its DPUs.
    pub fn dpu(&self, id: &MachineId) -> Option<&Dpu> {
        self.dpus.iter().find(|dpu| dpu.id == *id)
    }

    /// Returns a DPU's last report if it has come after `stale_until`, or if there is no such time. With the time of a
    /// restore, that leaves out a report which only the backup has.
    #[must_use]
    pub fn report_after(&self, dpu: &MachineId, stale_until: Option<Timestamp>) -> Option<&Observation> {
        let report = self.observations.get(dpu)?;
        (Some(report.observed_at) > stale_until).then_some(report)
    }

    /// One of its DPUs that runs a version which the site never assigned.
    pub fn fenced_dpu(&self) -> Option<&Dpu> {
        self.dpus.iter().find(|dpu| self.numbers_of(&dpu.id).held.is_some())
    }

    /// Its DPU that has this place or name, which no other can have until it is forgotten.
    pub fn dpu_in_place(&self, position: u32, name: &str) -> Option<&Dpu> {
        self.dpus.iter().find(|dpu| dpu.position == position || dpu.name == name)
    }

    /// Positions of its DPUs; `None` for a host without DPUs. One whose DPUs the site has forgotten still has them.
    pub fn dpu_positions(&self) -> Option<Vec<u32>> {
        let forgotten = self.finding(&self.host.id, FindingId::DPU_FORGOTTEN).is_some();
        let positions: Vec<u32> = self.dpus.iter().map(|dpu| dpu.position).collect();
        (forgotten || !positions.is_empty()).then_some(positions)
    }

    /// Whether the site does not know the DPU that the host boots over.
    pub fn lacks_primary_dpu(&self) -> bool {
        self.dpu_positions().is_some_and(|positions| !positions.contains(&0))
    }

    /// What the site has given a DPU.
    pub fn numbers_of(&self, dpu: &MachineId) -> DpuNumbers {
        self.dpu_numbers.get(dpu).copied().unwrap_or_default()
    }

    /// When the latest event of these kinds happened on the host or one of its DPUs.
    pub fn event_at(&self, machine: &MachineId, kinds: &[EventKind]) -> Option<Timestamp> {
        self.events.get(machine)?.iter().filter(|event| kinds.contains(&event.kind)).map(|event| event.at).max()
    }

    /// Returns when the host last reported a boot, or `None` if it never has.
    #[must_use]
    pub fn booted_at(&self) -> Option<Timestamp> {
        self.event_at(&self.host.id, &[EventKind::Rebooted])
    }

    /// The installation of a DPU that the controller has begun, until its agent reports that id.
    pub fn pending_installation(&self, dpu: &MachineId) -> Option<&Finding> {
        let reported = self.observations.get(dpu).and_then(|seen| seen.details.installation_id.as_deref());
        self.finding(dpu, FindingId::DPU_INSTALLATION).filter(|begun| begun.value.as_str() != reported)
    }

    /// The last finding with this id about the host or one of its DPUs.
    pub fn finding(&self, machine: &MachineId, id: impl Into<FindingId>) -> Option<&Finding> {
        let id = id.into();
        self.findings.get(machine)?.iter().find(|finding| finding.is(id))
    }
}

impl HostRecord {
    /// The known results about the host or one of its DPUs, by name, without `asked_at`.
    pub fn results(&self, machine: &MachineId) -> Vec<ActionResult> {
        let findings = self.findings.get(machine).into_iter().flatten().filter_map(|Finding { name, value, at }| {
            let origin = self.finding_origins.of(machine, name)?.clone();
            Some(ActionResult { name: name.clone(), value: value.clone(), at: *at, origin, asked_at: None })
        });
        let events = self.events.get(machine).into_iter().flatten().filter_map(|event| {
            Some(ActionResult::of_event(event, self.event_origins.of(machine, &event.kind.to_string())?.clone()))
        });
        let mut results: Vec<_> = findings.chain(events).collect();
        results.sort_by(|one, other| one.name.cmp(&other.name));
        results
    }
}

impl HostRecord {
    /// The record of a host without DPUs, reports or anything else.
    pub fn new(host: Host, life: LifecycleState) -> Self {
        let (dpus, dpu_numbers, observations, health, requests, events, findings, actions, work) = Default::default();
        Self {
            host,
            life,
            dpus,
            dpu_numbers,
            observations,
            health,
            rack_health: Vec::new(),
            instance: None,
            requests,
            events,
            findings,
            event_origins: Origins::default(),
            finding_origins: Origins::default(),
            actions,
            work,
        }
    }
}

impl HostRecord {
    /// Whether a timestamp that rules read is later than `now`.
    pub fn is_ahead(&self, now: Timestamp) -> bool {
        self.times().any(|at| at > now)
    }

    /// Returns the time for a new request. After the clock was set back, that is just after the host's other times, so
    /// that the request is still the newest once they are all corrected.
    pub fn time_for_request(&self, now: Timestamp) -> Timestamp {
        match self.times().max() {
            Some(last) if last > now => Timestamp::from_micros(last.micros().saturating_add(1)),
            _ => now,
        }
    }

    /// Returns when the host was given its desired network version. Compare the host's other times with this one, and not
    /// with the time in the version: DPUs know a version by that time, so it stays when the clock is set back.
    #[must_use]
    pub fn network_changed_at(&self) -> Timestamp {
        let version = self.host.desired_network_version;
        if let Some(corrected) = self.finding(&self.host.id, FindingId::NETWORK_CHANGE)
            && corrected.value.as_str().and_then(|text| text.parse().ok()) == Some(version)
        {
            return corrected.at;
        }
        Timestamp::from_micros(version.micros())
    }

    /// All timestamps in it that rules read.
    pub fn times(&self) -> impl Iterator<Item = Timestamp> {
        let life = &self.life;
        let of_life = [Timestamp::from_micros(life.version.micros()), life.outcome.at].into_iter();
        of_life
            .chain([self.network_changed_at()])
            .chain(life.failure.iter().map(|failure| failure.at))
            .chain(life.dpus.values().map(|own| own.since))
            .chain(self.events.values().flatten().map(|event| event.at))
            .chain(self.findings.values().flatten().map(|finding| finding.at))
            .chain(self.observations.values().map(|seen| seen.observed_at))
            .chain(self.requests.iter().map(|request| request.at))
            .chain(self.instance.iter().map(|instance| instance.created_at))
            .chain(self.instance.iter().filter_map(|instance| instance.deletion_requested_at))
            .chain(self.actions.iter().flat_map(|action| [Some(action.intended_at), action.finished_at]).flatten())
    }
}

impl HostRecord {
    /// The source of the health report about an issue that came with a release.
    pub const ISSUE_SOURCE: &str = "tenant-reported-issue";

    /// Returns the alert of a host that was given back as broken, until an operator removes it.
    pub fn reported_issue(&self) -> Option<&types::HealthAlert> {
        let reports = self.health.get(&self.host.id)?;
        reports.iter().find(|applied| applied.report.source == Self::ISSUE_SOURCE)?.report.alerts.first()
    }

    /// When the first of the reports on the host, its DPUs and its rack expires.
    pub fn next_report_expiry(&self) -> Option<Timestamp> {
        let reports = self.health.values().flatten().chain(&self.rack_health);
        reports.filter_map(|applied| applied.report.expires_at).min()
    }
}
