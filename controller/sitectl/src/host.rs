//! `sitectl host`.

mod add;
mod ansible;
mod bulk;
mod columns;
mod completion;
mod cordon;
mod csv_rows;
mod discover;
mod entry;
mod expected;
mod groups;
mod hardware;
mod harm;
mod history;
mod leftovers;
mod list;
mod measured_boot;
mod parts;
mod power;
mod request;
mod search;
mod sensors;
mod several;
mod update;
mod validations;
mod verbs;
mod watch;
mod wipes;
mod withdrawal;

use std::time::SystemTime;

use proto::site::{
    Act, HostBmcsRequest, HostDetail, HostEvent, HostHistoryRequest, HostRef, HostSummary, LabelHostRequest,
    PassStepRequest, ResetCounterRequest,
};

use self::columns::labels;
use crate::{
    arguments::pair,
    bmc,
    connect::Controller,
    dpu, explain,
    failure::Failure,
    output::{Format, clock, fields, table},
    terminal, work,
};

pub(crate) use columns::{Column, host_lines};
pub(crate) use groups::{Group, GroupBy, attention_groups, group, group_lines};
pub(crate) use list::FilterArgs;
pub(crate) use watch::Watch;

#[derive(clap::Subcommand)]
pub(crate) enum HostCommand {
    /// Adds the hosts of a delivery sheet or a site file, or one host given by options
    #[command(alias = "add")]
    #[command(after_help = "Examples:
  sitectl host create --file delivery.csv --dry-run
  sitectl host create gpu-41 --bmc-url https://192.0.2.41 --bmc-password-file password --rack r7")]
    Create(Box<add::Add>),
    /// Corrects what the options name of a host or an expected host, and keeps the rest
    #[command(after_help = "Examples:
  sitectl host update gpu-41 --rack r8 --type gpu-8
  sitectl host update gpu-41 --bmc-password-file password")]
    Update(Box<update::Update>),
    #[command(flatten)]
    Verb(verbs::RequestVerb),
    /// Takes a host or rack out of service: no new tenant gets it, and a tenant who has it keeps it
    #[command(after_help = "Examples:
  sitectl host cordon host-3 --reason 'replacing a DIMM'
  sitectl host cordon --rack r2 --for 4h --silence")]
    Cordon(cordon::Cordon),
    /// Returns a host or rack to service
    #[command(after_help = "Examples:
  sitectl host uncordon host-3
  sitectl host uncordon --rack r2")]
    Uncordon(cordon::Subject),
    /// Power-cycles a host, without shutting its operating system down
    #[command(after_help = "Example:\n  sitectl host reboot host-1")]
    Reboot(power::RebootArgs),
    /// Finds the BMCs of expected hosts, pairs their DPUs, and adds them to the site
    #[command(after_help = "Example:\n  sitectl host discover 192.0.2.0/24")]
    Discover(discover::Discover),
    /// Lists the hosts that are not found yet, and why
    #[command(after_help = "Example:\n  sitectl host expected")]
    Expected(expected::Expected),
    /// Lists hosts with their state and what they wait for
    List(list::List),
    /// Sets or removes labels of a host, which selectors and rules can read
    #[command(after_help = "Example:\n  sitectl host label host-1 pool=canary --remove owner")]
    Label {
        /// Machine id or name
        host: String,
        /// Label to set
        #[arg(value_name = "KEY=VALUE", value_parser = pair, required_unless_present = "remove")]
        set: Vec<(String, String)>,
        /// Label to remove
        #[arg(long, value_name = "KEY")]
        remove: Vec<String>,
    },
    /// Shows a host with its DPUs, alerts, requests, recent actions and last change
    #[command(after_help = "Example:\n  sitectl host show host-1")]
    Show {
        /// Name or a part of it, machine id, MAC, IP address or serial of the host or a DPU, or its instance
        host: String,
        /// Shows what the BMCs of the host and its DPUs have reported, and when
        #[arg(long)]
        bmc: bool,
        /// Queries the BMCs now, instead of showing cached values
        #[arg(long, requires = "bmc")]
        ask: bool,
    },
    /// Explains why a host is in its state, by evaluating the rules now
    #[command(after_help = "Example:\n  sitectl host explain host-1")]
    Explain {
        /// Machine id or name
        host: String,
        /// Also lists the rules that were skipped, with the facts that they read
        #[arg(long)]
        all_rules: bool,
    },
    /// Lists a host's state transitions, newest first, and the restarts and times of its ways to a tenant
    #[command(after_help = "Example:\n  sitectl host history host-1")]
    History {
        /// Machine id or name
        host: String,
        /// Maximum number of transitions
        #[arg(long, default_value_t = 50)]
        limit: u32,
        /// Includes the rules' input, for `sitectl rules replay`; with --output json
        #[arg(long)]
        snapshots: bool,
    },
    /// Opens a host's serial console; Ctrl-] leaves it
    #[command(after_help = "Example:\n  sitectl host console host-1")]
    Console {
        /// Machine id or name
        host: String,
        /// Prints what was recorded while no tenant had the host
        #[arg(long)]
        log: bool,
        /// Ends a session that somebody has at the BMC without the controller
        #[arg(long, conflicts_with = "log")]
        take_over: bool,
    },
    /// Reads a host's sensors and parts from its BMC, and shows what is wrong
    #[command(after_help = "Example:\n  sitectl host sensors host-1")]
    Sensors {
        /// Machine id or name
        host: String,
    },
    /// Sets the fault of one part aside until it ends; needs --reason
    #[command(after_help = "Example:\n  sitectl host waive-fault host-6 'drive Bay1' --reason 'not used'")]
    WaiveFault(sensors::WaiveFaultArgs),
    /// Reads the event logs of a host's BMC, newest first
    #[command(after_help = "Example:\n  sitectl host log host-1")]
    Log {
        /// Machine id or name
        host: String,
    },
    /// Prints what the discovery image and the installer have written to a host's console
    #[command(after_help = "Example:\n  sitectl host image-log host-1")]
    ImageLog {
        /// Machine id or name
        host: String,
    },
    /// Lists what became of each disk in each cleaning, newest first
    #[command(after_help = "Example:\n  sitectl host wipes host-1 --output csv")]
    Wipes(wipes::WipesArgs),
    /// Records that a disk has left a host, so that its cleaning no longer fails for that disk
    #[command(after_help = "Example:\n  sitectl host forget-disk host-1 S4EVNX0N --reason shredded")]
    ForgetDisk(wipes::ForgetDiskArgs),
    /// Takes in replaced InfiniBand adapters and new cables, also under a tenant, or accepts that parts are gone
    #[command(after_help = "Example:\n  sitectl host accept-parts host-1")]
    AcceptParts(parts::AcceptPartsArgs),
    /// Prints a host's entry for the site file or `host create --file`, without the BMCs' credentials
    #[command(after_help = "Example:\n  sitectl host entry host-1")]
    Entry {
        /// Machine id or name
        host: String,
    },
    /// Prints a host's hardware inventory as a SKU for the site file
    #[command(after_help = "Example:\n  sitectl host sku host-1 --name gpu-8")]
    Sku(hardware::SkuArgs),
    /// Shows what a host's last measured boot has shown, and how that differs from what is approved
    #[command(after_help = "Example:\n  sitectl host attestation host-1")]
    Attestation {
        /// Machine id or name
        host: String,
    },
    /// Prints the firmware of a host's last measured boot as a bundle for the site file
    #[command(after_help = "Example:\n  sitectl host bundle host-1")]
    Bundle(measured_boot::BundleArgs),
    /// Trusts the TPM of a host's last boot in place of its former one, as after a board swap
    #[command(after_help = "Example:\n  sitectl host accept-tpm host-1 --reason 'new mainboard'")]
    AcceptTpm {
        /// Machine id or name
        host: String,
    },
    /// Lists a host's last validations with their results, newest first
    #[command(after_help = "Example:\n  sitectl host validations host-1")]
    Validations {
        /// Machine id or name
        host: String,
    },
    /// Leaves a test out of a host's further validations; needs --reason
    #[command(after_help = "Example:\n  sitectl host waive-test host-1 pcie --reason 'riser has 8 lanes'")]
    WaiveTest(validations::WaiveArgs),
    /// Lets one host go on from a site's step at which it waits
    #[command(after_help = "Example:\n  sitectl host pass-step host-1 update_window --reason 'urgent fix'")]
    PassStep {
        /// Machine id or name
        host: String,
        /// Name of the step, as `host explain` shows it
        step: String,
        /// Agrees that the host's disks are erased, which a step before the wipe needs
        #[arg(long)]
        erase: bool,
    },
    /// Sets a counter that the rules keep for good to 0
    #[command(after_help = "Example:\n  sitectl host reset-counter host-1 failed_validations")]
    ResetCounter {
        /// Machine id or name
        host: String,
        /// Name of the counter, as `host explain` shows it
        counter: String,
    },
    /// Requests a change in the host's lifecycle, e.g. `decommission`; the rules decide if and when
    #[command(hide = true)]
    Request(request::RequestArgs),
    /// Turns a host on or off, power-cycles it, or restarts its BMC
    Power(power::PowerArgs),
    /// Allows a deleted host to be added again: by `host create`, or from the site file at the controller's next start
    #[command(after_help = "Example:\n  sitectl host restore host-1")]
    Restore {
        /// Machine id or former name
        host: String,
    },
    /// Reports what happened on the host, e.g. `rebooted`, `discovered`, `cleaned`
    #[command(after_help = "Example:\n  sitectl host event host-1 rebooted")]
    Event {
        /// Machine id or name
        host: String,
        /// Name of an event that the rules declare
        kind: String,
        /// Argument of the event
        #[arg(long = "argument", value_name = "NAME=VALUE", value_parser = pair)]
        arguments: Vec<(String, String)>,
    },
}

pub(crate) async fn run(command: HostCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    use HostCommand::{Explain, List, Power, Reboot, Request, Show, Verb};
    let failure = controller.failure();
    let terms = match command {
        List(_) | Show { .. } | Explain { .. } | Request(_) | Verb(_) | Power(_) | Reboot(_) => {
            controller.terms().await
        }
        _ => Default::default(),
    };
    let passes_pause = matches!(&command, Power(power) if power.passes_pause());
    if !terms.pause.is_empty() && !passes_pause {
        terminal::warn(&terms.pause);
    }
    let site = &mut controller.site;
    match command {
        HostCommand::Create(add) => add.run(controller, format).await,
        HostCommand::Update(update) => update.run(controller, format).await,
        HostCommand::Verb(verb) => verb.run(controller, terms.needs_reason, format).await,
        HostCommand::Cordon(cordon) => cordon.run(controller, format).await,
        HostCommand::Uncordon(subject) => subject.uncordon(controller, format).await,
        HostCommand::Reboot(reboot) => reboot.run(controller, format).await,
        HostCommand::Discover(discover) => discover.run(controller, format).await,
        HostCommand::Expected(expected) => expected.run(controller, format).await,
        HostCommand::List(list) => list.run(controller, format).await,
        HostCommand::Label { host, set, remove } => {
            let request = LabelHostRequest { host: host.clone(), set: set.into_iter().collect(), remove };
            let answer = site.label_host(request).await.map_err(failure)?.into_inner();
            format.answer(&answer, |answer| match labels(&answer.labels).as_str() {
                "" => format!("{host} has no labels"),
                labels => format!("{host} has {labels}"),
            })
        }
        HostCommand::Show { host, bmc: true, ask } => {
            let get = move |mut controller: Controller, host: String| async move {
                controller.site.get_host_bmcs(HostBmcsRequest { host, ask }).await
            };
            let answer = search::read_host(controller, host, get).await?;
            format.answer(&answer, |answer| bmc::text(answer, SystemTime::now()))
        }
        HostCommand::Show { host, .. } => {
            let get = |mut controller: Controller, host: String| async move {
                controller.site.get_host(HostRef { host }).await
            };
            format.answer(&search::read_host(controller, host, get).await?, show)
        }
        HostCommand::Explain { host, all_rules } => {
            let answer = match site.explain_host(HostRef { host: host.clone() }).await {
                Ok(answer) => answer.into_inner(),
                Err(status) => return Err(expected::instead_of(failure(status), &host, &mut controller).await),
            };
            format.answer(&answer, |answer| {
                if all_rules {
                    explain::text(answer, SystemTime::now())
                } else {
                    explain::brief(answer, SystemTime::now())
                }
            })
        }
        HostCommand::History { host, limit, snapshots } => {
            let request = HostHistoryRequest { host, limit, with_snapshots: snapshots };
            format.answer(&site.get_host_history(request).await.map_err(failure)?.into_inner(), history::text)
        }
        HostCommand::Console { host, log: true, .. } => format.answer(
            &site.get_host_console_log(HostRef { host }).await.map_err(failure)?.into_inner(),
            crate::console::log,
        ),
        HostCommand::Console { host, take_over, .. } => {
            let opened = site.open_host_console(proto::site::OpenHostConsoleRequest { host, take_over }).await;
            crate::console::attach(controller, opened.map_err(failure)?.into_inner()).await
        }
        HostCommand::Sensors { host } => {
            format.answer(&site.get_host_sensors(HostRef { host }).await.map_err(failure)?.into_inner(), sensors::text)
        }
        HostCommand::WaiveFault(waiver) => waiver.run(controller, format).await,
        HostCommand::Log { host } => {
            format.answer(&site.get_host_bmc_log(HostRef { host }).await.map_err(failure)?.into_inner(), sensors::log)
        }
        HostCommand::ImageLog { host } => format
            .answer(&site.get_image_log(HostRef { host }).await.map_err(failure)?.into_inner(), history::image_log),
        HostCommand::Request(request) => request.run(controller, terms.needs_reason, format).await,
        HostCommand::Wipes(wipes) => wipes.run(controller, format).await,
        HostCommand::AcceptParts(parts) => parts.run(controller, format).await,
        HostCommand::ForgetDisk(disk) => disk.run(controller, format).await,
        HostCommand::Entry { host } => {
            entry::text(&site.get_host_entry(HostRef { host }).await.map_err(failure)?.into_inner(), format)
        }
        HostCommand::Sku(sku) => sku.run(controller, format).await,
        HostCommand::Attestation { host } => {
            let answer = site.get_host_attestation(HostRef { host: host.clone() }).await.map_err(failure)?.into_inner();
            format.answer(&answer, |answer| measured_boot::text(&host, answer))
        }
        HostCommand::Bundle(bundle) => bundle.run(controller, format).await,
        HostCommand::AcceptTpm { host } => {
            let text = format!("{host} is known by the TPM of its last boot");
            site.accept_tpm(HostRef { host }).await.map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| text)
        }
        HostCommand::Validations { host } => format
            .answer(&site.list_validations(HostRef { host }).await.map_err(failure)?.into_inner(), validations::text),
        HostCommand::WaiveTest(waiver) => waiver.run(controller, format).await,
        HostCommand::PassStep { host, step, erase } => {
            let text = format!("{host} goes on from the step {step}");
            site.pass_step(PassStepRequest { host, step, erase }).await.map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| text)
        }
        HostCommand::ResetCounter { host, counter } => {
            let text = format!("{counter} of {host} is 0");
            site.reset_counter(ResetCounterRequest { host, counter }).await.map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| text)
        }
        HostCommand::Power(power) => power.run(controller, format).await,
        HostCommand::Restore { host } => {
            let text = format!("{host} can be added again, or returns at the next start if the site file has it");
            site.restore_host(HostRef { host }).await.map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| text)
        }
        HostCommand::Event { host, kind, arguments } => {
            let mut event = HostEvent { host, kind, arguments: arguments.into_iter().collect() };
            // Events that an operator reports are stored with their name.
            if event.kind == "dhcp_unused" {
                event.arguments.entry("by".to_owned()).or_insert_with(crate::connect::myself);
            }
            let (host, kind) = (event.host.clone(), event.kind.clone());
            site.report_host_event(event).await.map_err(failure)?;
            let text = if kind == "dhcp_unused" {
                format!("{kind} reported for {host}; `sitectl host show {host}` lists the MACs that it still waits for")
            } else if kind.starts_with("credentials.") {
                // The fact is stored, even if the caller may not read hosts.
                let shown = site.get_host(HostRef { host: host.clone() }).await.ok();
                let requests = shown.and_then(|shown| shown.into_inner().summary).unwrap_or_default().requests;
                let pending = requests.into_iter().find(|request| request.kind == kind);
                let waits = pending.map(|pending| format!("\nit waits for {}", pending.waits_for));
                format!("{kind} reported for {host}{}", waits.unwrap_or_default())
            } else {
                String::new()
            };
            format.answer(&serde_json::json!({}), |_| text)
        }
    }
}

pub(crate) fn show(host: &HostDetail) -> String {
    let now = SystemTime::now();
    let summary = host.summary.clone().unwrap_or_default();
    let requests = Column::Requests.cell(&summary, now);
    let waits = summary.requests.iter().filter(|request| !request.waits_for.is_empty());
    let waits: Vec<_> = waits.map(|request| format!("{} waits for {}", request.kind, request.waits_for)).collect();
    let network = if host.use_admin_network { "admin" } else { "tenant" };
    let quarantine = describe_quarantine(&summary, &host.quarantine_reason);
    let power = power::in_words(&summary, now);
    let mut parts = vec![fields(&[
        ("host", format!("{}  {}", summary.name, summary.machine_id)),
        ("state", format!("{}  {}", summary.state, host.state_version)),
        ("since", explain::since(&summary.state_since, summary.sla_seconds, summary.above_sla, now)),
        ("power", power),
        ("outcome", summary.outcome),
        ("reason", summary.reason),
        ("unallocatable", summary.withheld),
        ("requests", requests),
        ("serial", summary.serial),
        ("type", summary.instance_type),
        ("rack", summary.rack),
        ("labels", labels(&summary.labels)),
        ("instance", summary.instance_id),
        ("tenant", summary.tenant),
        ("network", format!("{network}  {}", host.network_config_version)),
        ("quarantine", quarantine),
        ("bmc", host.bmc_url.clone()),
        ("mac", host.mac.clone()),
    ])];
    parts.extend((!waits.is_empty()).then(|| waits.join("\n")));
    parts.push(dpu::status(&host.dpus, now));
    parts.extend(host.hardware.iter().flat_map(|found| hardware::paragraphs(found, now)));
    if !host.alerts.is_empty() {
        parts.push(explain::alerts(&host.alerts, now));
    }
    if !host.work.is_empty() {
        parts.push(work::waited_for(&host.work, now));
    }
    if !host.undeclared.is_empty() {
        parts.push(explain::undeclared(&host.undeclared));
    }
    if !host.results.is_empty() {
        parts.push(explain::results(&host.results, now));
    }
    if !host.actions.is_empty() {
        let rows = host.actions.iter().map(|action| {
            [
                action.number.to_string(),
                clock(&action.at),
                action.name.clone(),
                action.target.clone(),
                action.status.clone(),
                action.error.clone(),
            ]
        });
        parts.push(table(["#", "AT", "ACTION", "TARGET", "STATUS", "ERROR"], rows.collect(), ""));
    }
    if !host.acts.is_empty() {
        let row = |act: &Act| [clock(&act.at), act.author.clone(), act.what.clone(), act.reason.clone()];
        parts.push(table(["AT", "WHO", "WHAT", "REASON"], host.acts.iter().map(row).collect(), ""));
    }
    parts.join("\n\n")
}

/// Says what a host's quarantine does, and why the host has it. It is empty if the host has none.
fn describe_quarantine(summary: &HostSummary, reason: &str) -> String {
    if !summary.quarantined {
        return String::new();
    }
    let (effect, before_reason) = if !summary.quarantine_waits_for.is_empty() {
        (format!("not in effect yet: it waits for {}", summary.quarantine_waits_for), "; its reason is: ")
    } else if summary.quarantine_leaves_open.is_empty() {
        ("all traffic is blocked".to_owned(), ": ")
    } else {
        (format!("traffic is blocked, except {}", summary.quarantine_leaves_open), ": ")
    };
    if reason.is_empty() { effect } else { format!("{effect}{before_reason}{reason}") }
}
