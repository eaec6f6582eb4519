//! The columns of a list of hosts. Pure.

use std::{
    collections::{BTreeMap, HashMap},
    time::SystemTime,
};

use app::{Trouble, trouble::is_in_emergency};
use proto::site::{HostSummary, PendingRequest};

use crate::{
    headline::headline,
    output::{GAP, NARROWEST_TEXT, Overflow, ago, clock, grid, instant},
    terminal::Tone,
};

/// What a list can show of a host, and sort by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Column {
    #[value(alias = "host")]
    Name,
    State,
    Since,
    Entered,
    Power,
    Dpus,
    Instance,
    Tenant,
    Type,
    Rack,
    Labels,
    Alerts,
    Requests,
    Id,
    Serial,
    Gpus,
    Reason,
}

impl Column {
    pub(super) fn header(self) -> &'static str {
        match self {
            Self::Name => "HOST",
            Self::State => "STATE",
            Self::Since => "SINCE",
            Self::Entered => "ENTERED",
            Self::Power => "POWER",
            Self::Dpus => "DPUS",
            Self::Instance => "INSTANCE",
            Self::Tenant => "TENANT",
            Self::Type => "TYPE",
            Self::Rack => "RACK",
            Self::Labels => "LABELS",
            Self::Alerts => "ALERTS",
            Self::Requests => "REQUESTS",
            Self::Id => "ID",
            Self::Serial => "SERIAL",
            Self::Gpus => "GPUS",
            Self::Reason => "REASON",
        }
    }

    /// For people.
    pub(super) fn cell(self, host: &HostSummary, now: SystemTime) -> String {
        match self {
            Self::State if host.above_sla => format!("{} (over time limit)", host.state),
            Self::Since => ago(&host.state_since, now),
            Self::Instance if !host.instance_name.is_empty() => host.instance_name.clone(),
            Self::Entered => clock(&host.state_since),
            Self::Requests => requests(host, |request| ago(&request.since, now)),
            _ => self.value(host),
        }
    }

    /// For programs: without marks, and with times as the API has them.
    pub(super) fn value(self, host: &HostSummary) -> String {
        match self {
            Self::Name => host.name.clone(),
            Self::State => host.state.clone(),
            Self::Since | Self::Entered => host.state_since.clone(),
            Self::Power => host.power.clone(),
            Self::Dpus => format!("{}/{}", host.dpus_ready, host.dpus),
            Self::Instance => host.instance_id.clone(),
            Self::Tenant => host.tenant.clone(),
            Self::Type => host.instance_type.clone(),
            Self::Rack => host.rack.clone(),
            Self::Labels => labels(&host.labels),
            Self::Alerts => host.alerts.join(","),
            Self::Requests => requests(host, |request| request.since.clone()),
            Self::Id => host.machine_id.clone(),
            Self::Serial => host.serial.clone(),
            Self::Gpus => host.gpus.map(|count| count.to_string()).unwrap_or_default(),
            Self::Reason => headline(host).to_owned(),
        }
    }

    /// Hosts that are alike are sorted by name; times begin with the earliest.
    pub(super) fn sort(self, hosts: &mut [HostSummary]) {
        hosts.sort_by_cached_key(|host| fleet::natural_key(&host.name));
        match self {
            Self::Name => {}
            Self::Since | Self::Entered => hosts.sort_by_cached_key(|host| instant(&host.state_since)),
            _ => hosts.sort_by_cached_key(|host| fleet::natural_key(&self.value(host))),
        }
    }
}

fn requests(host: &HostSummary, time: impl Fn(&PendingRequest) -> String) -> String {
    let one = |request: &PendingRequest| match request.author.as_str() {
        "" => format!("{} ({})", request.kind, time(request)),
        author => format!("{} ({author}, {})", request.kind, time(request)),
    };
    host.requests.iter().map(one).collect::<Vec<_>>().join(", ")
}

/// The columns of a plain list. Where the reason would have no room, others give way.
pub(super) fn usual(hosts: &[HostSummary], width: Option<u16>, now: SystemTime) -> Vec<Column> {
    use Column::{Dpus, Instance, Name, Power, Reason, Requests, Since, State};
    let mut columns = vec![Name, State, Since, Dpus, Instance, Power];
    if hosts.iter().any(|host| !host.requests.is_empty()) {
        columns.push(Requests);
    }
    if let Some(width) = width {
        let needs = |column: &Column| {
            let cells = hosts.iter().map(|host| column.cell(host, now).chars().count());
            cells.fold(column.header().len(), usize::max) + usize::from(GAP)
        };
        let are_all_on = hosts.iter().all(|host| ["", "on"].contains(&host.power.as_str()));
        let spares = if are_all_on {
            [Power, Instance, Dpus, Requests, Since]
        } else {
            [Instance, Dpus, Requests, Since, Power]
        };
        for spare in spares {
            if columns.iter().map(needs).sum::<usize>() + usize::from(NARROWEST_TEXT) > usize::from(width) {
                columns.retain(|column| *column != spare);
            }
        }
    }
    columns.push(Reason);
    columns
}

/// How much attention a host needs.
pub(crate) fn tone(host: &HostSummary) -> Tone {
    match Trouble::of(host) {
        Some(Trouble::NeedsOperator | Trouble::Error | Trouble::AboveLimit) => Tone::Trouble,
        _ if is_in_emergency(host) => Tone::Trouble,
        Some(Trouble::Withheld | Trouble::Quarantined | Trouble::Alerting) => Tone::Warning,
        None => Tone::Plain,
    }
}

/// A heading, and one line for each host.
pub(crate) fn host_lines(
    hosts: &[&HostSummary],
    columns: &[Column],
    width: Option<u16>,
    now: SystemTime,
) -> Vec<(Tone, String)> {
    let headers: Vec<_> = columns.iter().map(|column| column.header()).collect();
    let rows = hosts.iter().map(|host| columns.iter().map(|column| column.cell(host, now)).collect()).collect();
    let tones = std::iter::once(Tone::Heading).chain(hosts.iter().map(|host| tone(host)));
    tones.zip(grid(&headers, rows, width, Overflow::Cut)).collect()
}

pub(super) fn labels(labels: &HashMap<String, String>) -> String {
    BTreeMap::from_iter(labels).iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(",")
}
