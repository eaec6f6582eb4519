//! `sitectl instance`.

mod adopt;
mod batch;
mod choice;
mod consent;
mod create;
pub(crate) mod details;
mod interface;
mod labels;
mod list;
mod lookup;
mod network;
mod os;
mod reach;
mod update;
mod view;

use std::time::{Duration, Instant};

use proto::{
    common,
    forge::{self, TenantState},
    site,
    tenants::{Server, ServerRef, UpdateServerRequest},
};

use self::{
    choice::{One, OneOrAll, reference},
    consent::confirm_instance,
    create::Create,
    details::INSTANCE,
    lookup::{by_id, find},
    os::OsArgs,
    update::Update,
    view::View,
};
use crate::{
    arguments::OfTenant,
    connect::{Controller, heeded},
    events::seconds,
    extension_service,
    failure::Failure,
    output::{Format, span},
    terminal::LiveLine,
};

pub(crate) use crate::question::{Consent, ask};
pub(crate) use app::checksum::Sum;
pub(crate) use batch::{Batch, Once, ReinstallArgs, Wait, matching};
pub(crate) use consent::Target;
pub(crate) use create::ByNames;
pub(crate) use labels::LabelArgs;
pub(crate) use list::list_types;
pub(crate) use lookup::names_of;
pub(crate) use os::{checksum, disk, keys_of, read_image_ca};

#[derive(clap::Subcommand)]
pub(crate) enum InstanceCommand {
    /// Creates one or several instances on free hosts
    Create(Box<Create>),
    /// Changes the network, security group, labels, protection or operating system of an instance; its disk stays as it is
    #[command(after_help = "Example:\n  sitectl instance update web --security-group web --label team=ml")]
    Update(Box<Update>),
    /// Restarts an instance's host at once, as its reset button would
    #[command(group = clap::ArgGroup::new("plain").args(["all", "idempotency_key"]).multiple(true)
        .conflicts_with_all(["reinstall", "apply_updates", "OsArgs"]))]
    #[command(after_help = "Example:\n  sitectl instance reboot web --wait")]
    Reboot {
        #[command(flatten)]
        instance: OneOrAll,
        #[command(flatten)]
        once: Once,
        #[command(flatten)]
        wait: Wait,
        /// Installs its image again, or runs its iPXE script again, which overwrites the disk
        #[arg(long)]
        reinstall: bool,
        /// Consents to the pending updates of the host and its DPUs, which `instance show` lists
        #[arg(long)]
        apply_updates: bool,
        #[command(flatten)]
        os: Box<OsArgs>,
        #[command(flatten)]
        consent: Consent,
    },
    /// Cuts the power of an instance, without a shutdown unless it is `--graceful`; it keeps its host and disks
    #[command(after_help = "Example:\n  sitectl instance stop web --graceful --wait")]
    Stop {
        #[command(flatten)]
        instance: OneOrAll,
        #[command(flatten)]
        graceful: crate::graceful::Graceful,
        #[command(flatten)]
        wait: Wait,
        #[command(flatten)]
        consent: Consent,
    },
    /// Powers an instance on
    #[command(after_help = "Example:\n  sitectl instance start train --all")]
    Start {
        #[command(flatten)]
        instance: OneOrAll,
        #[command(flatten)]
        wait: Wait,
    },
    /// Overwrites an instance's system disk with an image; it keeps its host and addresses
    #[command(after_help = "Example:\n  sitectl instance reinstall web --image debian --ssh-key ada --wait")]
    Reinstall {
        #[command(flatten)]
        instance: OneOrAll,
        #[command(flatten)]
        options: Box<ReinstallArgs>,
        #[command(flatten)]
        wait: Wait,
    },
    /// Opens the serial console of an instance's host; Ctrl-] leaves it
    #[command(after_help = "Example:\n  sitectl instance console web")]
    Console {
        #[command(flatten)]
        instance: One,
        /// Prints what was recorded since the instance has had the host
        #[arg(long)]
        log: bool,
    },
    /// Replaces the extension services of an instance
    #[command(after_help = "Example:\n  sitectl instance services web telemetry")]
    Services {
        #[command(flatten)]
        instance: One,
        /// Complete list of its services, by default in their newest versions, or `none`
        #[arg(value_name = "NAME[@VERSION]", required = true)]
        services: Vec<String>,
        #[command(flatten)]
        consent: Consent,
    },
    /// Deletes an instance, and wipes its host's disks
    #[command(after_help = "Examples:
  sitectl instance delete web --wait
  sitectl instance delete train --all
  sitectl instance delete train-2 --broken 'GPU 3 is gone'")]
    Delete {
        #[command(flatten)]
        instance: OneOrAll,
        /// Gives its host back as broken, and tells the site's operators what is wrong
        #[arg(long, value_name = "SUMMARY", conflicts_with = "all")]
        broken: Option<String>,
        /// Waits until the instance is deleted
        #[arg(long)]
        wait: bool,
        /// Timeout of the wait, e.g. `5m`; a bare number means seconds
        #[arg(long, value_name = "TIME", default_value = "10m", value_parser = seconds)]
        timeout: u64,
        #[command(flatten)]
        consent: Consent,
    },
    /// Shows everything about an instance
    #[command(after_help = "Example:\n  sitectl instance show web")]
    Show {
        #[command(flatten)]
        instance: One,
        /// Shows it as the API's server, with its field names in JSON
        #[arg(long, conflicts_with = "wait_for")]
        details: bool,
        /// Waits until the instance is in this state
        #[arg(long, value_parser = state)]
        wait_for: Option<String>,
        /// Timeout of the wait, e.g. `5m`; a bare number means seconds
        #[arg(long, value_name = "TIME", default_value = "10m", value_parser = seconds)]
        timeout: u64,
    },
    /// Waits until an instance is in a state, and shows its progress
    #[command(after_help = "Example:\n  sitectl instance wait web --for ready --timeout 20m")]
    Wait {
        #[command(flatten)]
        instance: One,
        /// The state
        #[arg(long = "for", value_name = "STATE", value_parser = state, default_value = "ready")]
        wanted: String,
        /// Timeout, e.g. `5m`; a bare number means seconds
        #[arg(long, value_name = "TIME", default_value = "10m", value_parser = seconds)]
        timeout: u64,
    },
    /// Lists the audit events of an instance, newest first; a deleted one is found by its id
    #[command(after_help = "Example:\n  sitectl instance history web")]
    History {
        #[command(flatten)]
        instance: One,
    },
    /// Checks whether an instance can reach another instance or an address, and shows the deciding rule
    Reach(reach::ReachArgs),
    /// Lists instances
    #[command(after_help = "Example:\n  sitectl instance list --tenant acme")]
    List(list::List),
    /// Takes back running instances that a restored or lost database lacks, without interrupting them
    #[command(after_help = "Examples:\n  sitectl instance adopt --all --dry-run\n  sitectl instance adopt host-3")]
    Adopt(adopt::Adopt),
    /// Lists the types of hosts, with how many are free
    #[command(after_help = "Example:\n  sitectl instance types")]
    Types(OfTenant),
}

pub(crate) async fn run(
    command: InstanceCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    match command {
        InstanceCommand::Create(create) => {
            let waiting = create.wait();
            let is_shown_in_full = create.is_shown_in_full();
            let servers = create.send(&mut controller).await?;
            let shown_in_full = if is_shown_in_full { servers.first() } else { None };
            let Some(server) = shown_in_full else {
                return answer_with(&waiting.until(&mut controller, servers, "ready").await?, format);
            };
            let instance = find(&mut controller, &server.id).await?;
            if waiting.wait {
                return wait(&mut controller, instance, "ready", waiting.timeout, format).await;
            }
            format.answer(&view(&mut controller, instance).await?, View::text)
        }
        InstanceCommand::Adopt(adopt) => adopt.run(&mut controller, format).await,
        InstanceCommand::Update(update) => {
            let instance = update.send(&mut controller).await?;
            format.answer(&view(&mut controller, instance).await?, View::text)
        }
        InstanceCommand::Stop { instance, graceful, wait, consent } => {
            let batch = instance.batch(&mut controller).await?;
            answer_with(&batch.stop(&mut controller, graceful, consent, wait).await?, format)
        }
        InstanceCommand::Start { instance, wait } => {
            let batch = instance.batch(&mut controller).await?;
            answer_with(&batch.start(&mut controller, wait).await?, format)
        }
        InstanceCommand::Reinstall { instance, options, wait } => {
            let batch = instance.batch(&mut controller).await?;
            answer_with(&batch.reinstall(&mut controller, &options, wait).await?, format)
        }
        InstanceCommand::Console { instance, log } => {
            let instance_id = instance.find(&mut controller).await?.id.unwrap_or_default().value;
            let (request, failure) = (site::InstanceConsoleRequest { instance_id }, controller.failure());
            if log {
                let log = controller.site.read_instance_console_log(request).await.map_err(failure)?;
                return format.answer(log.get_ref(), crate::console::log);
            }
            let output = controller.site.open_instance_console(request).await.map_err(failure)?.into_inner();
            crate::console::attach(controller, output).await
        }
        InstanceCommand::Reboot { instance, once, wait, consent, .. }
            if instance.all || once.idempotency_key.is_some() =>
        {
            let batch = instance.batch(&mut controller).await?;
            answer_with(&batch.restart(&mut controller, &once, consent, wait).await?, format)
        }
        InstanceCommand::Reboot { instance, reinstall, apply_updates, os, wait, consent, .. } => {
            if os.names_source() && !reinstall {
                return Err(Failure::Usage("--image, --sha256 and --ipxe need --reinstall".to_owned()));
            }
            let instance = instance.find_one(&mut controller).await?;
            if reinstall {
                check_unprotected(&instance)?;
            }
            let reference = reference(&instance);
            let id = instance.id.clone().unwrap_or_default();
            let system = os.read(&mut controller, &reference.tenant).await?;
            if consent.is_needed() {
                let installs = reinstall || os.every_boot.unwrap_or_else(|| view::installs_at_every_boot(&instance));
                confirm_instance(&mut controller, &instance, &reboot_effect(&instance, installs, apply_updates))
                    .await?;
            }
            if reinstall {
                batch::reinstall(&mut controller, reference.clone(), &system, apply_updates, &Once::fresh()).await?;
            } else {
                if os.is_given() {
                    let ServerRef { server, tenant } = reference.clone();
                    let next_system = Some(system.wanted.clone());
                    let request = UpdateServerRequest { server, tenant, next_system, ..Default::default() };
                    update::send(&mut controller, request, &system).await?;
                }
                reboot(&mut controller, &id, apply_updates).await?;
            }
            if wait.wait {
                let server = controller.site.get_server(reference).await.map_err(controller.failure())?.into_inner();
                if server.state == "failed" && !reinstall {
                    return Err(Failure::Refused(format!(
                        "{} is being restarted, but it had failed before, so this command does not wait for it: {}",
                        server.name, server.details
                    )));
                }
                return answer_with(&wait.until(&mut controller, vec![server], "ready").await?, format);
            }
            let said = if reinstall { "is being reinstalled" } else { "is being restarted" };
            format.answer(&serde_json::json!({"id": id.value}), |_| format!("instance {} {said}", id.value))
        }
        InstanceCommand::Services { instance, services, consent } => {
            let instance = instance.find(&mut controller).await?;
            let mut config = instance.config.clone().unwrap_or_default();
            config.dpu_extension_services = extension_service::resolve(&mut controller, &services).await?;
            if consent.is_needed() && stops_services(&instance, &config) {
                confirm_instance(&mut controller, &instance, "this stops extension services that it runs").await?;
            }
            let updated = replace_config(&mut controller, instance, config).await?;
            format.answer(&view(&mut controller, updated).await?, View::text)
        }
        InstanceCommand::Delete { instance, broken, wait, timeout, consent } if instance.all || broken.is_some() => {
            let batch = instance.batch(&mut controller).await?;
            batch.delete(&mut controller, broken.as_deref(), consent, Wait { wait, timeout }, format).await
        }
        InstanceCommand::Delete { instance, wait, timeout, consent, .. } => {
            let found = instance.find_one(&mut controller).await?;
            check_unprotected(&found)?;
            if consent.is_needed() {
                confirm_instance(&mut controller, &found, "this deletes the instance, and wipes its disks").await?;
            }
            let failure = controller.failure();
            let request = forge::InstanceReleaseRequest { id: found.id.clone(), ..Default::default() };
            controller.forge.release_instance(request).await.map_err(failure)?;
            let id = found.id.unwrap_or_default();
            if wait {
                until(&mut controller, &id, "terminated", timeout).await?;
            }
            let said = if wait { "is deleted" } else { "is being deleted" };
            format.answer(&serde_json::json!({"id": id.value}), |_| format!("instance {} {said}", id.value))
        }
        InstanceCommand::Show { instance, details: true, .. } => {
            let found = instance.find(&mut controller).await?;
            let server = controller.site.get_server(reference(&found)).await.map_err(controller.failure())?;
            format.answer(server.get_ref(), |server| details::show(INSTANCE, server))
        }
        InstanceCommand::Show { instance, wait_for, timeout, .. } => {
            let found = instance.find(&mut controller).await?;
            let Some(wanted) = wait_for else {
                return format.answer(&view(&mut controller, found).await?, View::text);
            };
            wait(&mut controller, found, &wanted, timeout, format).await
        }
        InstanceCommand::Wait { instance, wanted, timeout } => {
            let found = instance.find(&mut controller).await?;
            wait(&mut controller, found, &wanted, timeout, format).await
        }
        InstanceCommand::Reach(reach) => reach.run(&mut controller, format).await,
        InstanceCommand::History { instance } => {
            let instance_id = match uuid::Uuid::try_parse(&instance.instance) {
                Ok(_) => instance.instance,
                Err(_) => instance.find(&mut controller).await?.id.unwrap_or_default().value,
            };
            let failure = controller.failure();
            let request = site::InstanceRef { instance_id };
            let history = controller.site.get_instance_history(request).await.map_err(failure)?.into_inner();
            format.answer(&history, |history| view::history(&history.changes))
        }
        InstanceCommand::List(list) => list.run(&mut controller, format).await,
        InstanceCommand::Types(of) => list_types(&mut controller, of.tenant, format).await,
    }
}

fn answer_with(servers: &[Server], format: Format) -> Result<String, Failure> {
    format.list(&servers, details::list(INSTANCE, servers))
}

/// The controller would refuse too, but only after the question, and without naming the command that helps.
fn check_unprotected(instance: &forge::Instance) -> Result<(), Failure> {
    match &instance.metadata {
        Some(metadata) if app::ops::is_protected(metadata) => {
            Err(batch::protected_refusal(&metadata.name, lookup::id_of(instance)))
        }
        _ => Ok(()),
    }
}

/// Returns true if a new config lacks an extension service that the instance runs.
fn stops_services(instance: &forge::Instance, new: &forge::InstanceConfig) -> bool {
    let services =
        |config: &forge::InstanceConfig| config.dpu_extension_services.clone().unwrap_or_default().service_configs;
    let kept = services(new);
    instance.config.iter().flat_map(services).any(|service| !kept.contains(&service))
}

fn reboot_effect(instance: &forge::Instance, reinstalls: bool, apply_updates: bool) -> String {
    let mut effect = "this resets the host without a shutdown".to_owned();
    if reinstalls {
        effect += ", and installs its image or script again, which overwrites the disk";
    }
    if let Some(status) = instance.status.as_ref().filter(|status| apply_updates && !status.pending_updates.is_empty())
    {
        effect += &format!("; it consents to: {}", status.pending_updates.join(", "));
    }
    effect
}

async fn replace_config(
    controller: &mut Controller,
    instance: forge::Instance,
    config: forge::InstanceConfig,
) -> Result<forge::Instance, Failure> {
    let failure = controller.failure();
    let request = forge::InstanceConfigUpdateRequest {
        instance_id: instance.id,
        if_version_match: Some(instance.config_version),
        config: Some(config),
        metadata: instance.metadata,
    };
    Ok(controller.forge.update_instance_config(request).await.map_err(failure)?.into_inner())
}

async fn reboot(controller: &mut Controller, id: &common::InstanceId, apply_updates: bool) -> Result<(), Failure> {
    let failure = controller.failure();
    let request = forge::InstancePowerRequest {
        instance_id: Some(id.clone()),
        apply_updates_on_reboot: apply_updates,
        ..Default::default()
    };
    controller.forge.invoke_instance_power(request).await.map(heeded).map(drop).map_err(|status| match status.code() {
        tonic::Code::Unimplemented => Failure::Refused("the controller is too old to restart instances".to_owned()),
        _ => failure(status),
    })
}

async fn wait(
    controller: &mut Controller,
    instance: forge::Instance,
    wanted: &str,
    timeout: u64,
    format: Format,
) -> Result<String, Failure> {
    let id = instance.id.unwrap_or_default();
    match until(controller, &id, wanted, timeout).await? {
        Some(reached) => format.answer(&view(controller, reached).await?, View::text),
        None => format.answer(&serde_json::json!({"id": id.value}), |_| format!("instance {} is deleted", id.value)),
    }
}

/// Waits for a state of an instance, with a line that says how far it is. `None` if it is gone, as was wanted.
async fn until(
    controller: &mut Controller,
    id: &common::InstanceId,
    wanted: &str,
    timeout: u64,
) -> Result<Option<forge::Instance>, Failure> {
    const PAUSE: Duration = Duration::from_millis(500);
    let began = Instant::now();
    let mut line = LiveLine::default();
    let mut news = String::new();
    let polling = async {
        loop {
            let found = by_id(controller, id).await?;
            let state = found.as_ref().map_or_else(|| "terminated".to_owned(), view::state_of);
            if state == wanted {
                return Ok(found);
            }
            if state == "terminated" {
                let why = found.as_ref().map(view::details_of).filter(|details| !details.is_empty());
                let why = why.map(|details| format!(": {details}")).unwrap_or_default();
                return Err(Failure::NotFound(format!("instance {} is gone{why}", id.value)));
            }
            if state == "terminating" && wanted != "terminated" {
                return Err(Failure::Refused(format!(
                    "instance {} is being deleted, and will not be {wanted}",
                    id.value
                )));
            }
            let view = view_with_host(controller, found.unwrap_or_default()).await?;
            if wanted == "ready"
                && let Some(failure) = view.failed_installation()
            {
                return Err(Failure::Refused(failure));
            }
            news = view.progress();
            line.set(&span(began.elapsed()), &news);
            tokio::time::sleep(PAUSE).await;
        }
    };
    let answer = tokio::time::timeout(Duration::from_secs(timeout), polling).await;
    answer.unwrap_or_else(|_| {
        let last = if news.is_empty() { news } else { format!(", but {news}") };
        Err(Failure::Refused(format!("instance {} is not {wanted} after {timeout} s{last}", id.value)))
    })
}

async fn view(controller: &mut Controller, instance: forge::Instance) -> Result<View, Failure> {
    let server = match controller.site.get_server(reference(&instance)).await {
        Ok(server) => Some(server.into_inner()),
        // The instance is gone, or the controller is of a release without servers.
        Err(status) if matches!(status.code(), tonic::Code::NotFound | tonic::Code::Unimplemented) => None,
        Err(status) => return Err(controller.failure()(status)),
    };
    Ok(view_with_host(controller, instance).await?.with_names(server))
}

async fn view_with_host(controller: &mut Controller, instance: forge::Instance) -> Result<View, Failure> {
    let host = controller.readable_host(&instance.machine_id.clone().unwrap_or_default().id).await?;
    Ok(View::new(instance, host.as_ref()))
}

fn state(text: &str) -> Result<String, &'static str> {
    let name = text.to_lowercase();
    if name == "stopped" || TenantState::from_str_name(&name.to_uppercase()).is_some() {
        return Ok(name);
    }
    Err(
        "expected provisioning, ready, configuring, stopped, updating, terminating, terminated, repairing, failed or invalid",
    )
}
