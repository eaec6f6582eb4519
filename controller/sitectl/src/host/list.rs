//! `sitectl host list`.

use std::time::SystemTime;

use app::Trouble;
use clap::ValueEnum as _;
use proto::site::{DeletedHost, ListHostsRequest, ListHostsResponse};

use super::{
    ansible,
    columns::{Column, host_lines, usual},
    csv_rows::{csv_header, csv_row},
    groups::{Group, GroupBy, group, group_lines},
    watch,
};
use crate::{
    connect::Controller,
    failure::Failure,
    output::{self, Format, clock, csv, table},
    terminal,
};

const EXAMPLES: &str = "\
Examples:
  sitectl host list --above-limit --sort since
  sitectl host list --not-allocatable --group-by reason
  sitectl host list --state assigned --tenant acme --watch
  sitectl host list --rack r7 --columns name,state,alerts --output csv
  sitectl host list --tenant acme --output ansible > inventory.yaml";

/// Which hosts are wanted.
#[derive(clap::Args)]
pub(crate) struct FilterArgs {
    /// Only hosts whose state path starts with this, in any case
    #[arg(long)]
    state: Option<String>,
    /// Only hosts with these labels, or this `name`, `rack` or `instance_type`: KEY=A, KEY=A|B, KEY!=A, KEY, !KEY
    #[arg(long, short = 'l', visible_alias = "selector", value_name = "SELECTOR")]
    label: Vec<String>,
    /// Only hosts in this rack
    #[arg(long)]
    rack: Option<String>,
    /// Only hosts of this instance type
    #[arg(long = "type", value_name = "TYPE")]
    instance_type: Option<String>,
    // With the id of the global `--reason`, whose place it takes: a list changes nothing.
    /// Only hosts whose reason contains this, in any case
    #[arg(id = "why", long = "reason", value_name = "TEXT")]
    reason: Option<String>,
    /// Only hosts with an alert of this probe or classification
    #[arg(long, value_name = "NAME")]
    alert: Option<String>,
    /// Only hosts that are over the time limit of their state
    #[arg(long, visible_alias = "over-time-limit")]
    above_limit: bool,
    /// Only hosts that `top` and the web page count under this
    #[arg(long, value_enum)]
    trouble: Option<TroubleArg>,
    /// Only unassigned hosts that cannot be allocated
    #[arg(long)]
    not_allocatable: bool,
    /// Only hosts that a tenant can get now, including those that are reserved for one
    #[arg(long, conflicts_with = "not_allocatable")]
    allocatable: bool,
    /// Only hosts of this tenant
    #[arg(long)]
    tenant: Option<String>,
}

/// A [`Trouble`] in the words of `top`; its name in JSON is accepted, too.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum TroubleArg {
    #[value(alias = "needs_operator")]
    NeedsOperator,
    Error,
    #[value(alias = "above_limit")]
    OverTimeLimit,
    #[value(alias = "withheld")]
    Unallocatable,
    Quarantined,
    Alerting,
}

impl From<TroubleArg> for Trouble {
    fn from(arg: TroubleArg) -> Self {
        match arg {
            TroubleArg::NeedsOperator => Self::NeedsOperator,
            TroubleArg::Error => Self::Error,
            TroubleArg::OverTimeLimit => Self::AboveLimit,
            TroubleArg::Unallocatable => Self::Withheld,
            TroubleArg::Quarantined => Self::Quarantined,
            TroubleArg::Alerting => Self::Alerting,
        }
    }
}

impl From<FilterArgs> for ListHostsRequest {
    fn from(args: FilterArgs) -> Self {
        let mut terms = args.label;
        terms.extend(args.rack.map(|rack| format!("rack={rack}")));
        terms.extend(args.instance_type.map(|name| format!("instance_type={name}")));
        Self {
            state_prefix: args.state.unwrap_or_default(),
            selector: terms.join(","),
            reason: args.reason.unwrap_or_default(),
            alert: args.alert.unwrap_or_default(),
            above_limit: args.above_limit,
            trouble: args.trouble.map(|arg| Trouble::from(arg).name().to_owned()).unwrap_or_default(),
            not_allocatable: args.not_allocatable,
            allocatable: if args.allocatable { Some(true) } else { None },
            tenant: args.tenant.unwrap_or_default(),
            ..Self::default()
        }
    }
}

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct List {
    #[command(flatten)]
    filter: FilterArgs,
    /// Sorts by a column; `since` puts the longest time in state first
    #[arg(long, value_name = "COLUMN", default_value = "name")]
    sort: Column,
    /// Comma-separated columns to show
    #[arg(long, value_delimiter = ',')]
    columns: Vec<Column>,
    /// Groups the hosts by this, and counts them
    #[arg(long, conflicts_with_all = ["columns", "sort", "watch"])]
    group_by: Option<GroupBy>,
    /// Keeps running, and prints a line for each host that changes
    #[arg(long, short)]
    watch: bool,
    /// Lists deleted hosts instead, with who deleted them and why
    #[arg(long, conflicts_with_all = [
        "state", "label", "why", "alert", "above_limit", "trouble", "not_allocatable", "tenant", "sort", "columns",
        "group_by", "watch", "rack", "instance_type", "allocatable"
    ])]
    deleted: bool,
}

impl List {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        if format == Format::Ansible
            && (self.deleted || self.watch || self.group_by.is_some() || !self.columns.is_empty())
        {
            return Err(Failure::Usage(
                "--output ansible cannot be used with --columns, --deleted, --group-by or --watch".into(),
            ));
        }
        if self.deleted {
            return deleted(controller, format).await;
        }
        let (filter, now) = (ListHostsRequest::from(self.filter), SystemTime::now());
        let columns = match format {
            Format::Wide | Format::Csv if self.columns.is_empty() => {
                // To a program, both times are the same.
                let all = Column::value_variants().iter().copied();
                all.filter(|column| format == Format::Wide || *column != Column::Entered).collect()
            }
            _ => self.columns,
        };
        if self.watch {
            return watch::print(controller, filter, columns, self.sort, format).await;
        }
        let mut hosts = controller.matching_hosts(&filter).await?;
        if matches!(format, Format::Table | Format::Wide) && filter == ListHostsRequest::default() {
            super::expected::mention(&mut controller).await;
        }
        self.sort.sort(&mut hosts);
        if let Some(by) = self.group_by {
            return grouped(&group(&hosts, by), by, format, now);
        }
        match format {
            Format::Ansible => ansible::inventory(&mut controller, &hosts).await,
            Format::Name => Ok(hosts.iter().map(|host| host.name.as_str()).collect::<Vec<_>>().join("\n")),
            Format::Csv => {
                csv(std::iter::once(csv_header(&columns)).chain(hosts.iter().map(|host| csv_row(host, &columns))))
            }
            Format::Table | Format::Wide if !hosts.is_empty() => {
                let columns = if columns.is_empty() { usual(&hosts, output::width(), now) } else { columns };
                let lines = host_lines(&Vec::from_iter(&hosts), &columns, output::width(), now);
                terminal::show(&lines).map(|_| String::new())
            }
            _ => format.answer(&ListHostsResponse { hosts, ..Default::default() }, |_| "no hosts".to_owned()),
        }
    }
}

fn grouped(groups: &[Group], by: GroupBy, format: Format, now: SystemTime) -> Result<String, Failure> {
    match format {
        Format::Name => Ok(groups.iter().map(|group| types::one_line(&group.key)).collect::<Vec<_>>().join("\n")),
        Format::Csv => {
            let header = [&by.header().to_lowercase(), "count", "above_limit", "withheld", "longest_since"];
            let row = |group: &Group| {
                let [count, late, withheld] =
                    [group.count, group.above_limit, group.withheld].map(|count| count.to_string());
                vec![group.key.clone(), count, late, withheld, group.longest_since.clone()]
            };
            csv(std::iter::once(header.map(str::to_owned).into()).chain(groups.iter().map(row)))
        }
        Format::Table | Format::Wide if !groups.is_empty() => {
            terminal::show(&group_lines(groups, by, output::width(), now)).map(|_| String::new())
        }
        _ => format.answer(&serde_json::json!({"groups": groups}), |_| "no hosts".to_owned()),
    }
}

async fn deleted(mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    let answer = controller.site.list_deleted_hosts(()).await.map_err(failure)?.into_inner();
    let row = |host: &DeletedHost, at| {
        [host.name.clone(), host.machine_id.clone(), at, host.author.clone(), host.reason.clone()]
    };
    let (headers, hosts) = (["HOST", "ID", "DELETED", "WHO", "REASON"], answer.hosts.iter());
    match format {
        Format::Name => Ok(hosts.map(|host| host.name.as_str()).collect::<Vec<_>>().join("\n")),
        Format::Csv => {
            let rows = hosts.map(|host| row(host, host.deleted_at.clone()));
            csv(std::iter::once(headers.map(str::to_lowercase)).chain(rows).map(Vec::from))
        }
        _ => format.answer(&answer, |_| {
            table(headers, hosts.map(|host| row(host, clock(&host.deleted_at))).collect(), "no deleted hosts")
        }),
    }
}
