//! `sitectl instance`.

mod batch;
mod by_names;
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
mod view;

use std::time::{Duration, Instant};

use proto::{
    common,
    forge::{self, TenantState},
    site,
    tenants::{Server, ServerRef},
};

use self::{
    choice::{One, OneOrAll, reference},
    consent::confirm_instance,
    create::Create,
    details::INSTANCE,
    lookup::{by_id, find},
    network::NetworkArgs,
    os::OsArgs,
    view::View,
};
use crate::{
    arguments::OfTenant,
    connect::Controller,
    events::seconds,
    extension_service,
    failure::Failure,
    output::{Format, span},
    terminal::LiveLine,
};

pub(crate) use crate::question::{Consent, ask};
pub(crate) use app::checksum::Sum;
pub(crate) use batch::{Batch, Once, ReinstallArgs, Wait, matching};
pub(crate) use by_names::ByNames;
pub(crate) use consent::Target;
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
    Update {
        #[command(flatten)]
        instance: One,
        #[command(flatten)]
        labels: LabelArgs,
        #[command(flatten)]
        network: Box<NetworkArgs>,
        /// The instance's own security group, or `none`; unchanged if left out
        #[arg(long)]
        security_group: Option<String>,
        /// InfiniBand partition for all cabled ports, or `none`; unchanged if left out
        #[arg(long, value_name = "PARTITION")]
        ib: Option<String>,
        #[command(flatten)]
        os: Box<OsArgs>,
        #[command(flatten)]
        consent: Consent,
    },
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
    /// Cuts the power of an instance, without shutting its system down; it keeps its host and disks
    #[command(after_help = "Example:\n  sitectl instance stop web --wait")]
    Stop {
        #[command(flatten)]
        instance: OneOrAll,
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
    /// Shows an instance and its network
    #[command(after_help = "Example:\n  sitectl instance show web")]
    Show {
        #[command(flatten)]
        instance: One,
        /// Shows its power, labels, image, keys and placement instead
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
    #[command(after_help = "Example:\n  sitectl instance list --tenant acme --details")]
    List(list::List),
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
        InstanceCommand::Create(create) if create.is_detailed() => {
            let waiting = create.common.wait;
            let instance = create.detailed(&mut controller).await?;
            if waiting.wait {
                return wait(&mut controller, instance, "ready", waiting.timeout, format).await;
            }
            format.answer(&view(&mut controller, instance).await?, View::text)
        }
        InstanceCommand::Create(create) => answer_with(&create.by_names(&mut controller).await?, format),
        InstanceCommand::Update { instance, labels, network, security_group, ib, os, consent } => {
            let changes_config = network.is_given()? || security_group.is_some() || ib.is_some() || os.is_given();
            if !changes_config && !labels.is_given() {
                let options = "--vpc, --vpc-prefix, --interface, --auto, --security-group, --ib, --image, --ipxe, …";
                return Err(Failure::Usage(format!("nothing to change: give one of {options}")));
            }
            let mut instance = instance.find(&mut controller).await?;
            let mut config = instance.config.clone().unwrap_or_default();
            if network.is_given()? {
                config.network = Some(network.resolve(&mut controller).await?.0);
            }
            os.apply(&mut controller, &mut config).await?;
            if let Some(partition) = ib {
                let tenant = config.tenant.clone().unwrap_or_default().tenant_organization_id;
                config.infiniband = crate::infiniband::resolve(&mut controller, &partition, &tenant).await?;
            }
            if let Some(group) = security_group {
                config.network_security_group_id = Some(group).filter(|group| group != "none");
            }
            if let Some(effect) = update_effect(&instance, &config).filter(|_| consent.is_needed()) {
                confirm_instance(&mut controller, &instance, effect).await?;
            }
            if changes_config {
                instance = update(&mut controller, instance, config).await?;
            }
            if labels.is_given() {
                let ServerRef { server: id, tenant } = reference(&instance);
                controller
                    .site
                    .update_server(labels.request(id.clone(), tenant))
                    .await
                    .map_err(controller.failure())?;
                instance = find(&mut controller, &id).await?;
            }
            format.answer(&view(&mut controller, instance).await?, View::text)
        }
        InstanceCommand::Stop { instance, wait, consent } => {
            let batch = instance.batch(&mut controller).await?;
            answer_with(&batch.stop(&mut controller, consent, wait).await?, format)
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
            let mut config = instance.config.clone().unwrap_or_default();
            os.apply(&mut controller, &mut config).await?;
            if apply_updates && instance.status.as_ref().is_none_or(|status| status.pending_updates.is_empty()) {
                crate::terminal::warn("no update is pending, so none will run");
            }
            if consent.is_needed() {
                let effect = reboot_effect(&instance, reinstall || installs_at_every_boot(&config), apply_updates);
                confirm_instance(&mut controller, &instance, &effect).await?;
            }
            if os.is_given() {
                update(&mut controller, instance, config).await?;
            }
            reboot(&mut controller, &id, reinstall, apply_updates).await?;
            if wait.wait {
                let server = controller.site.get_server(reference).await.map_err(controller.failure())?.into_inner();
                return answer_with(&wait.until(&mut controller, vec![server], "ready").await?, format);
            }
            let said = if reinstall { "is being reinstalled" } else { "is being restarted" };
            format.answer(&serde_json::json!({"id": id.value}), |_| format!("instance {} {said}", id.value))
        }
        InstanceCommand::Services { instance, services, consent } => {
            let instance = instance.find(&mut controller).await?;
            let mut config = instance.config.clone().unwrap_or_default();
            config.dpu_extension_services = extension_service::resolve(&mut controller, &services).await?;
            if let Some(effect) = update_effect(&instance, &config).filter(|_| consent.is_needed()) {
                confirm_instance(&mut controller, &instance, effect).await?;
            }
            let updated = update(&mut controller, instance, config).await?;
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

fn installs_at_every_boot(config: &forge::InstanceConfig) -> bool {
    config.os.as_ref().is_some_and(|os| os.run_provisioning_instructions_on_every_boot)
}

/// What a new config takes from a running instance, if anything; the worst first.
fn update_effect(instance: &forge::Instance, new: &forge::InstanceConfig) -> Option<&'static str> {
    let old = instance.config.as_ref()?;
    let [had, has] = [old, new].map(|config| config.dpu_extension_services.clone().unwrap_or_default().service_configs);
    if installs_at_every_boot(new) && !installs_at_every_boot(old) {
        Some("from now on each boot installs its image or script again, which overwrites the disk")
    } else if old.network != new.network {
        Some("this replaces its network, which ends the connections of each address that it loses")
    } else if old.infiniband.as_ref().is_some_and(|had| !had.ib_interfaces.is_empty())
        && old.infiniband != new.infiniband
    {
        Some("this replaces its InfiniBand partitions, which ends its connections in each that it leaves")
    } else {
        had.iter().any(|service| !has.contains(service)).then_some("this stops extension services that it runs")
    }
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

async fn update(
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

async fn reboot(
    controller: &mut Controller,
    id: &common::InstanceId,
    reinstall: bool,
    apply_updates: bool,
) -> Result<(), Failure> {
    let failure = controller.failure();
    let request = forge::InstancePowerRequest {
        instance_id: Some(id.clone()),
        boot_with_custom_ipxe: reinstall,
        apply_updates_on_reboot: apply_updates,
        ..Default::default()
    };
    controller.forge.invoke_instance_power(request).await.map(drop).map_err(|status| match status.code() {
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
                return Err(Failure::NotFound(format!("instance {} is gone", id.value)));
            }
            let view = view(controller, found.unwrap_or_default()).await?;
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
