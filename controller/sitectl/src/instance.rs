//! `sitectl instance`.

mod consent;
mod interface;
mod lookup;
mod network;
mod os;
mod reach;
mod view;

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use proto::{
    common,
    forge::{self, TenantState},
    site,
};

use self::{
    consent::confirm_instance,
    lookup::{all, by_id, find},
    network::NetworkArgs,
    os::OsArgs,
    view::View,
};
use crate::{
    connect::{Controller, heeded_except},
    events::seconds,
    extension_service,
    failure::Failure,
    output::{Format, span},
    terminal::LiveLine,
};

pub(crate) use crate::question::{Consent, ask};
pub(crate) use app::checksum::Sum;
pub(crate) use consent::Target;
pub(crate) use lookup::names_of;
pub(crate) use os::{checksum, disk, keys_of, read_image_ca, read_user_data};

#[derive(clap::Subcommand)]
pub(crate) enum InstanceCommand {
    /// Allocates a host to a tenant
    Create(Box<Create>),
    /// Changes the network, security group or operating system of a running instance; its disk stays as it is
    #[command(mut_group("network", |group| group.required(false)))]
    Update {
        /// Id or name of the instance, or the name of its host
        instance: String,
        #[command(flatten)]
        network: NetworkArgs,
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
    Reboot {
        /// Id or name of the instance, or the name of its host
        instance: String,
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
    /// Opens the serial console of an instance's host; Ctrl-] leaves it
    Console {
        /// Id or name of the instance, or the name of its host
        instance: String,
        /// Prints what was recorded since the instance has had the host
        #[arg(long)]
        log: bool,
    },
    /// Replaces the extension services of an instance
    Services {
        /// Id or name of the instance, or the name of its host
        instance: String,
        /// Complete list of its services, by default in their newest versions, or `none`
        #[arg(value_name = "NAME[@VERSION]", required = true)]
        services: Vec<String>,
        #[command(flatten)]
        consent: Consent,
    },
    /// Releases the host; its addresses are free once every DPU has confirmed it
    Delete {
        /// Id or name of the instance, or the name of its host
        instance: String,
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
    Show {
        /// Id or name of the instance, or the name of its host
        instance: String,
        /// Waits until the instance is in this state
        #[arg(long, value_parser = state)]
        wait_for: Option<TenantState>,
        /// Timeout of the wait, e.g. `5m`; a bare number means seconds
        #[arg(long, value_name = "TIME", default_value = "10m", value_parser = seconds)]
        timeout: u64,
    },
    /// Waits until an instance is in a state, and shows its progress
    Wait {
        /// Id or name of the instance, or the name of its host
        instance: String,
        /// The state
        #[arg(long = "for", value_name = "STATE", value_parser = state, default_value = "ready")]
        wanted: TenantState,
        /// Timeout, e.g. `5m`; a bare number means seconds
        #[arg(long, value_name = "TIME", default_value = "10m", value_parser = seconds)]
        timeout: u64,
    },
    /// Lists the audit events of an instance, newest first
    History {
        /// Id or name of the instance, or the name of its host; the id if the instance is gone
        instance: String,
    },
    /// Checks whether an instance can reach another instance or an address, and shows the deciding rule
    Reach(reach::ReachArgs),
    /// Lists instances
    List,
}

const EXAMPLES: &str = "\
Examples:
  sitectl instance create --host any --type gpu-8 --vpc blue --name web
  sitectl instance create --host any --vpc blue --image https://example.com/os.qcow2 --sha256 SHA256SUMS --ssh-key id.pub
  sitectl instance create --host host-1 --interface prefix=10.0.0.0/24 --interface dpu=1,prefix=10.0.1.0/24,ip=10.0.1.9";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Create {
    /// Machine id or name of the host, or `any` for a free one that the controller chooses
    #[arg(long)]
    host: String,
    /// Instance type that the host must have
    #[arg(long = "type")]
    instance_type: Option<String>,
    #[command(flatten)]
    network: NetworkArgs,
    /// The instance's own security group, instead of those of its VPCs
    #[arg(long)]
    security_group: Option<String>,
    /// InfiniBand partition for all cabled ports
    #[arg(long, value_name = "PARTITION")]
    ib: Option<String>,
    /// Extension service for its DPUs, by default in its newest version; may be repeated
    #[arg(long = "service", value_name = "NAME[@VERSION]")]
    services: Vec<String>,
    /// Organization that gets the host; the VPC's if left out
    #[arg(long)]
    tenant: Option<String>,
    /// Host name the tenant sees
    #[arg(long)]
    hostname: Option<String>,
    /// Name of the instance
    #[arg(long, default_value = "")]
    name: String,
    /// Allocates a host even if an alert prevents that
    #[arg(long)]
    allow_unhealthy: bool,
    #[command(flatten)]
    os: OsArgs,
}

pub(crate) async fn run(
    command: InstanceCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    match command {
        InstanceCommand::Create(create) => {
            let instance = create.run(&mut controller).await?;
            format.answer(&view(&mut controller, instance).await?, View::text)
        }
        InstanceCommand::Update { instance, network, security_group, ib, os, consent } => {
            if !network.is_given()? && security_group.is_none() && ib.is_none() && !os.is_given() {
                let options = "--vpc, --vpc-prefix, --interface, --auto, --security-group, --ib, --image, --ipxe, …";
                return Err(Failure::Usage(format!("nothing to change: give one of {options}")));
            }
            let instance = find(&mut controller, &instance).await?;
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
            format.answer(&update(&mut controller, instance, config).await?, View::text)
        }
        InstanceCommand::Console { instance, log } => {
            let instance_id = find(&mut controller, &instance).await?.id.unwrap_or_default().value;
            let (request, failure) = (site::InstanceConsoleRequest { instance_id }, controller.failure());
            if log {
                let log = controller.site.read_instance_console_log(request).await.map_err(failure)?;
                return format.answer(log.get_ref(), crate::console::log);
            }
            let output = controller.site.open_instance_console(request).await.map_err(failure)?.into_inner();
            crate::console::attach(controller, output).await
        }
        InstanceCommand::Reboot { instance, reinstall, apply_updates, os, consent } => {
            if os.names_source() && !reinstall {
                return Err(Failure::Usage("--image, --sha256 and --ipxe need --reinstall".to_owned()));
            }
            let instance = find(&mut controller, &instance).await?;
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
            let said = if reinstall { "is being reinstalled" } else { "is being restarted" };
            format.answer(&serde_json::json!({"id": id.value}), |_| format!("instance {} {said}", id.value))
        }
        InstanceCommand::Services { instance, services, consent } => {
            let instance = find(&mut controller, &instance).await?;
            let mut config = instance.config.clone().unwrap_or_default();
            config.dpu_extension_services = extension_service::resolve(&mut controller, &services).await?;
            if let Some(effect) = update_effect(&instance, &config).filter(|_| consent.is_needed()) {
                confirm_instance(&mut controller, &instance, effect).await?;
            }
            format.answer(&update(&mut controller, instance, config).await?, View::text)
        }
        InstanceCommand::Delete { instance, wait, timeout, consent } => {
            let found = find(&mut controller, &instance).await?;
            if consent.is_needed() {
                confirm_instance(&mut controller, &found, "this deletes the instance, and wipes its disks").await?;
            }
            let failure = controller.failure();
            let request = forge::InstanceReleaseRequest { id: found.id.clone(), ..Default::default() };
            controller.forge.release_instance(request).await.map_err(failure)?;
            let id = found.id.unwrap_or_default();
            if wait {
                until(&mut controller, &id, TenantState::Terminated, timeout).await?;
            }
            let said = if wait { "is deleted" } else { "is being deleted" };
            format.answer(&serde_json::json!({"id": id.value}), |_| format!("instance {} {said}", id.value))
        }
        InstanceCommand::Show { instance, wait_for, timeout } => {
            let found = find(&mut controller, &instance).await?;
            let Some(wanted) = wait_for else {
                return format.answer(&view(&mut controller, found).await?, View::text);
            };
            wait(&mut controller, found, wanted, timeout, format).await
        }
        InstanceCommand::Wait { instance, wanted, timeout } => {
            let found = find(&mut controller, &instance).await?;
            wait(&mut controller, found, wanted, timeout, format).await
        }
        InstanceCommand::Reach(reach) => reach.run(&mut controller, format).await,
        InstanceCommand::History { instance } => {
            let instance_id = match uuid::Uuid::try_parse(&instance) {
                Ok(_) => instance,
                Err(_) => find(&mut controller, &instance).await?.id.unwrap_or_default().value,
            };
            let failure = controller.failure();
            let request = site::InstanceRef { instance_id };
            let history = controller.site.get_instance_history(request).await.map_err(failure)?.into_inner();
            format.answer(&history, |history| view::history(&history.changes))
        }
        InstanceCommand::List => {
            let instances = all(&mut controller).await?;
            let hosts = if controller.is_for_tenants().await { Vec::new() } else { controller.hosts("").await? };
            let hosts: HashMap<_, _> = hosts.iter().map(|host| (&host.machine_id, host)).collect();
            let view = |instance: forge::Instance| {
                let host = instance.machine_id.as_ref().and_then(|host| hosts.get(&host.id));
                View::new(instance, host.copied())
            };
            let views: Vec<View> = instances.into_iter().map(view).collect();
            format.answer(&views, |views| view::list(views))
        }
    }
}

impl Create {
    async fn run(self, controller: &mut Controller) -> Result<forge::Instance, Failure> {
        let (network, owner) = self.network.resolve(controller).await?;
        let unknown = || Failure::Usage("without a VPC, --tenant has to name the organization".to_owned());
        let tenant = self.tenant.clone().or(owner).ok_or_else(unknown)?;
        let infiniband = crate::infiniband::resolve(controller, self.ib.as_deref().unwrap_or("none"), &tenant).await?;
        let mut config = forge::InstanceConfig {
            infiniband,
            tenant: Some(forge::TenantConfig {
                tenant_organization_id: tenant,
                hostname: self.hostname.clone(),
                ..Default::default()
            }),
            network: Some(network),
            network_security_group_id: self.security_group.clone(),
            dpu_extension_services: extension_service::resolve(controller, &self.services).await?,
            ..Default::default()
        };
        self.os.apply(controller, &mut config).await?;
        let host = match self.host.as_str() {
            proto::ANY_HOST => self.host,
            name => controller.host_id(name).await?.to_string(),
        };
        let request = forge::InstanceAllocationRequest {
            machine_id: Some(common::MachineId { id: host }),
            config: Some(config),
            metadata: Some(forge::Metadata { name: self.name, ..Default::default() }),
            instance_type_id: self.instance_type,
            allow_unhealthy_machine: self.allow_unhealthy,
            ..Default::default()
        };
        let failure = controller.failure();
        let response = controller.forge.allocate_instance(request).await.map_err(failure)?;
        Ok(heeded_except(response, self.os.image_doubt().as_deref()))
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
) -> Result<View, Failure> {
    let failure = controller.failure();
    let request = forge::InstanceConfigUpdateRequest {
        instance_id: instance.id,
        if_version_match: Some(instance.config_version),
        config: Some(config),
        metadata: instance.metadata,
    };
    let updated = controller.forge.update_instance_config(request).await.map_err(failure)?.into_inner();
    view(controller, updated).await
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
    wanted: TenantState,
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
    wanted: TenantState,
    timeout: u64,
) -> Result<Option<forge::Instance>, Failure> {
    const PAUSE: Duration = Duration::from_millis(500);
    let (began, mut line, mut news) = (Instant::now(), LiveLine::default(), String::new());
    let polling = async {
        loop {
            let found = by_id(controller, id).await?;
            match found.as_ref().map_or(TenantState::Terminated, view::state_of) {
                state if state == wanted => return Ok(found),
                TenantState::Terminated => return Err(Failure::NotFound(format!("instance {} is gone", id.value))),
                _ => {
                    let view = view(controller, found.unwrap_or_default()).await?;
                    if let Some(failure) = view.failed_installation().filter(|_| wanted == TenantState::Ready) {
                        return Err(Failure::Refused(failure));
                    }
                    news = view.progress();
                }
            }
            line.set(&span(began.elapsed()), &news);
            tokio::time::sleep(PAUSE).await;
        }
    };
    let answer = tokio::time::timeout(Duration::from_secs(timeout), polling).await;
    answer.unwrap_or_else(|_| {
        let last = if news.is_empty() { news } else { format!(", but {news}") };
        Err(Failure::Refused(format!(
            "instance {} is not {} after {timeout} s{last}",
            id.value,
            view::state_name(wanted)
        )))
    })
}

async fn view(controller: &mut Controller, instance: forge::Instance) -> Result<View, Failure> {
    let host = controller.readable_host(&instance.machine_id.clone().unwrap_or_default().id).await?;
    Ok(View::new(instance, host.as_ref()))
}

fn state(text: &str) -> Result<TenantState, String> {
    TenantState::from_str_name(&text.to_uppercase()).ok_or_else(|| {
        "expected provisioning, ready, configuring, updating, terminating, terminated, repairing, failed or invalid"
            .into()
    })
}
