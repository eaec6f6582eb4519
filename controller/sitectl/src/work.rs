//! `sitectl work`: work orders for services, for people who do them instead.

use std::{
    io::{self, Write},
    time::SystemTime,
};

use proto::site::{
    ListWorkRequest, ListWorkResponse, ReportedFact, TakeWorkRequest, WorkArgument, WorkDone, WorkFailed, WorkOrder,
    WorkRef, WorkRefused, WorkReport, work_argument::Value, work_report::Report,
};
use types::one_line;

use crate::{
    arguments::pair,
    connect::{Controller, myself},
    failure::Failure,
    filter::HostFilter,
    output::{Format, Listing, ago, clock, fields, table},
};

#[derive(clap::Subcommand)]
pub(crate) enum WorkCommand {
    /// Lists open work orders, oldest first
    #[command(after_help = "Example:\n  sitectl work list --host host-1")]
    List {
        #[command(flatten)]
        filter: HostFilter,
        /// The released spelling of --host
        #[arg(hide = true, value_name = "HOST", conflicts_with = "host")]
        positional_host: Option<String>,
    },
    /// Prints the open work orders, and then each change, one per line
    #[command(after_help = "Example:\n  sitectl work follow -o json")]
    Follow {
        /// Only this host, by name or machine id
        #[arg(long)]
        host: Option<String>,
        /// The released spelling of --host
        #[arg(hide = true, value_name = "HOST", conflicts_with = "host")]
        positional_host: Option<String>,
    },
    /// Shows a work order with its machines and its holder
    #[command(after_help = "Example:\n  sitectl work show 3fa2b1c0")]
    Show {
        /// Id of the work order, or a prefix of it
        order: String,
    },
    /// Takes a lease on a work order, so that nobody else works on it
    #[command(after_help = "Example:\n  sitectl work take 3fa2b1c0 --for 1800")]
    Take {
        /// Id of the work order, or a prefix of it
        order: String,
        #[command(flatten)]
        holder: Holder,
        /// Length of the lease, in seconds
        #[arg(long = "for", value_name = "SECONDS", default_value_t = 3600)]
        seconds: u32,
    },
    /// Reports that the work is done, with the facts that it found
    #[command(after_help = "Example:\n  sitectl work done 3fa2b1c0 --fact dpu.dpf_phase=ready")]
    Done {
        /// Id of the work order, or a prefix of it
        order: String,
        #[command(flatten)]
        holder: Holder,
        /// A fact that `work show` lists; that of one DPU among several as DPU/FACT=VALUE
        #[arg(long = "fact", value_name = "FACT=VALUE", value_parser = pair)]
        facts: Vec<(String, String)>,
    },
    /// Answers a site's own order with a final no, so that it is not given again
    #[command(after_help = "Example:\n  sitectl work refuse 3fa2b1c0 'the account has no credit'")]
    Refuse {
        /// Id of the work order, or a prefix of it
        order: String,
        /// Why; before the hand-over, the tenant is shown this too
        reason: String,
        #[command(flatten)]
        holder: Holder,
    },
    /// Reports that the work could not be done this time
    #[command(after_help = "Example:\n  sitectl work fail 3fa2b1c0 'the card does not answer'")]
    Fail {
        /// Id of the work order, or a prefix of it
        order: String,
        /// Why, for operators and rules
        reason: String,
        #[command(flatten)]
        holder: Holder,
    },
}

#[derive(clap::Args)]
pub(crate) struct Holder {
    /// Name of the worker [default: your user and machine]
    #[arg(long = "as", value_name = "NAME")]
    name: Option<String>,
}

impl Holder {
    fn name(self) -> String {
        self.name.unwrap_or_else(myself)
    }
}

pub(crate) async fn run(command: WorkCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    let now = SystemTime::now();
    match command {
        WorkCommand::List { mut filter, positional_host } => {
            let host = filter.host.take().or(positional_host).unwrap_or_default();
            let mut answer = controller
                .site
                .list_work(ListWorkRequest { host, ..Default::default() })
                .await
                .map_err(failure)?
                .into_inner();
            filter.retain(&mut controller, &mut answer.orders, |order| &order.host).await?;
            format.list(&answer, list(&answer, now))
        }
        WorkCommand::Follow { host, positional_host } => {
            follow(controller, host.or(positional_host).unwrap_or_default(), format).await
        }
        WorkCommand::Show { order } => {
            let order = controller.site.get_work(WorkRef { order }).await.map_err(failure)?.into_inner();
            format.answer(&order, |order| show(order, now))
        }
        WorkCommand::Take { order, holder, seconds } => {
            let request = TakeWorkRequest { order, holder: holder.name(), lease_seconds: seconds };
            let order = controller.site.take_work(request).await.map_err(failure)?.into_inner();
            format.answer(&order, |order| {
                let (holder, until, id) = (&order.holder, clock(&order.lease_until), short(order));
                format!("{holder} has {} until {until}; say `sitectl work done {id}` once it is done", named(order))
            })
        }
        WorkCommand::Done { order, holder, facts } => {
            let facts = facts.into_iter().map(|(name, value)| match name.split_once('/') {
                Some((dpu, name)) => ReportedFact { name: name.to_owned(), value, dpu: dpu.to_owned() },
                None => ReportedFact { name, value, dpu: String::new() },
            });
            let report = Report::Done(WorkDone { facts: facts.collect() });
            let order = end(&mut controller, order, holder, report).await?;
            format.answer(&order, |order| format!("{} is done", named(order)))
        }
        WorkCommand::Refuse { order, reason, holder } => {
            let order = end(&mut controller, order, holder, Report::Refused(WorkRefused { reason })).await?;
            format.answer(&order, |order| format!("{} is refused", named(order)))
        }
        WorkCommand::Fail { order, reason, holder } => {
            let order = end(&mut controller, order, holder, Report::Failed(WorkFailed { reason })).await?;
            format.answer(&order, |order| format!("{} has failed: the rules say what comes next", named(order)))
        }
    }
}

/// Reports the end of an order that the holder has. If nobody has it, it is taken first.
async fn end(controller: &mut Controller, order: String, holder: Holder, report: Report) -> Result<WorkOrder, Failure> {
    let failure = controller.failure();
    let order = controller.site.get_work(WorkRef { order }).await.map_err(&failure)?.into_inner();
    let (mut lease, holder) = (order.lease, holder.name());
    if order.status == "offered" || (order.status == "taken" && order.holder != holder) {
        let request = TakeWorkRequest { order: order.id.clone(), holder, lease_seconds: 0 };
        lease = controller.site.take_work(request).await.map_err(&failure)?.into_inner().lease;
    }
    let report = WorkReport { order: order.id, lease, report: Some(report) };
    Ok(controller.site.report_work(report).await.map_err(failure)?.into_inner())
}

/// Prints changes until the controller or the reader is gone.
async fn follow(mut controller: Controller, host: String, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    let wanted = ListWorkRequest { host, ..Default::default() };
    let mut orders = controller.site.follow_work(wanted.clone()).await.map_err(&failure)?.into_inner();
    loop {
        let Some(order) = orders.message().await.map_err(&failure)? else {
            orders = controller.site.follow_work(wanted.clone()).await.map_err(&failure)?.into_inner();
            continue;
        };
        let now = SystemTime::now();
        let line = match format {
            Format::Json => serde_json::to_string(&order)
                .map_err(|error| Failure::Refused(format!("cannot write the order as JSON: {error}")))?,
            Format::Yaml => format!("---\n{}", format.answer(&order, |_| String::new())?),
            _ => format!("{}  {}: {}", short(&order), named(&order), state(&order, now)),
        };
        if writeln!(io::stdout(), "{}", types::printable(&line)).is_err() {
            return Ok(String::new());
        }
    }
}

/// A short form of an id.
fn short(order: &WorkOrder) -> &str {
    order.id.get(..8).unwrap_or(&order.id)
}

fn named(order: &WorkOrder) -> String {
    format!("`{}` for {}", order.action, target(order))
}

fn target(order: &WorkOrder) -> String {
    if order.dpus.is_empty() { order.host.clone() } else { order.dpus.join(", ") }
}

/// Who has it, or how it ended.
fn state(order: &WorkOrder, now: SystemTime) -> String {
    let (holder, until) = (&order.holder, clock(&order.lease_until));
    match order.status.as_str() {
        "offered" if order.lease == 0 => "nobody has taken it".to_owned(),
        "offered" => format!("nobody has it: {holder} had it until {until} and did not report it done"),
        "taken" if order.progress.is_empty() => format!("{holder} has it until {until}"),
        "taken" => format!("{holder} has it until {until} and says: {}", one_line(&order.progress)),
        "withdrawn" => format!("withdrawn {}: nobody waits for it any more", ago(&order.ended_at, now)),
        ended if order.reason.is_empty() => format!("{ended} {}", ago(&order.ended_at, now)),
        ended => format!("{ended} {}: {}", ago(&order.ended_at, now), one_line(&order.reason)),
    }
}

/// The open work orders of a host, one sentence each.
pub(crate) fn waited_for(orders: &[WorkOrder], now: SystemTime) -> String {
    let line = |order: &WorkOrder| {
        let since = format!("{} ({})", clock(&order.offered_at), ago(&order.offered_at, now));
        format!(
            "  waiting for {}, offered to services since {since}, {}: order {}",
            named(order),
            state(order, now),
            short(order)
        )
    };
    format!("work for services\n{}", orders.iter().map(line).collect::<Vec<_>>().join("\n"))
}

fn list(answer: &ListWorkResponse, now: SystemTime) -> Listing {
    let row = |order: &WorkOrder| {
        [
            short(order).to_owned(),
            order.action.clone(),
            target(order),
            ago(&order.offered_at, now),
            clock(&order.deadline),
            state(order, now),
        ]
    };
    Listing::new(
        ["ORDER", "WORK", "FOR", "OFFERED", "DEADLINE", "STATE"],
        answer.orders.iter().map(row).collect(),
        "no work is open",
    )
}

fn show(order: &WorkOrder, now: SystemTime) -> String {
    let mut arguments: Vec<_> = order.arguments.iter().collect();
    arguments.sort_by_key(|(name, _)| *name);
    let arguments = arguments.into_iter().map(|(name, value)| format!("{name}={}", argument(value)));
    let machines = order.machines.iter().map(|machine| {
        [&machine.name, &machine.machine_id, &machine.mac, &machine.bmc_url, &machine.bmc_mac].map(Clone::clone)
    });
    let about = fields(&[
        ("order", order.id.clone()),
        ("work", order.action.clone()),
        ("for", target(order)),
        ("arguments", arguments.collect::<Vec<_>>().join(" ")),
        ("segments", order.segments.join(" ")),
        ("offered", format!("{}  ({})", clock(&order.offered_at), ago(&order.offered_at, now))),
        ("deadline", clock(&order.deadline)),
        ("state", state(order, now)),
        ("can tell", order.tells.join(", ")),
    ]);
    format!("{about}\n\n{}", table(["MACHINE", "ID", "MAC", "BMC", "BMC MAC"], machines.collect(), ""))
}

fn argument(argument: &WorkArgument) -> String {
    match &argument.value {
        Some(Value::Flag(flag)) => flag.to_string(),
        Some(Value::Number(number)) => number.to_string(),
        Some(Value::Text(text)) => text.clone(),
        Some(Value::Texts(texts)) => texts.texts.join(","),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn an_order_says_who_has_it() {
        let now = SystemTime::UNIX_EPOCH + Duration::from_secs(1_733_950_583 + 61);
        let order = |status: &str, lease, progress: &str, reason: &str| WorkOrder {
            id: "3fa2b1c0-0000-4000-8000-000000000000".into(),
            action: "dpf.register".into(),
            host: "host-1".into(),
            dpus: vec!["host-1-dpu0".into()],
            status: status.into(),
            offered_at: "2024-12-11T20:56:23.707475Z".into(),
            lease,
            holder: if lease == 0 { String::new() } else { "dpf-1".into() },
            lease_until: if lease == 0 { String::new() } else { "2024-12-11T21:00:00Z".into() },
            progress: progress.into(),
            reason: reason.into(),
            ended_at: "2024-12-11T20:57:00Z".into(),
            ..WorkOrder::default()
        };
        for (order, said) in [
            (order("offered", 0, "", ""), "nobody has taken it"),
            (
                order("offered", 1, "", ""),
                "nobody has it: dpf-1 had it until 2024-12-11 21:00:00Z and did not report it done",
            ),
            (order("taken", 1, "", ""), "dpf-1 has it until 2024-12-11 21:00:00Z"),
            (order("taken", 1, "node 1 of 2", ""), "dpf-1 has it until 2024-12-11 21:00:00Z and says: node 1 of 2"),
            (order("done", 1, "", ""), "done 24 s ago"),
            (order("failed", 1, "", "DPF is away"), "failed 24 s ago: DPF is away"),
            (order("withdrawn", 1, "", ""), "withdrawn 24 s ago: nobody waits for it any more"),
        ] {
            assert_eq!(state(&order, now), said);
        }
        assert_eq!(
            waited_for(&[order("offered", 0, "", "")], now),
            "work for services\n  waiting for `dpf.register` for host-1-dpu0, offered to services since 2024-12-11 \
             20:56:23Z (1 min 0 s ago), nobody has taken it: order 3fa2b1c0"
        );
    }
}
