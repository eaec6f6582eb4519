//! Formats instances.

use std::collections::BTreeMap;

use app::ops::is_protected;
use fleet::hardware::disk_size;
use proto::{
    forge::{
        Instance, InstanceInterfaceStatus, InterfaceState, SyncState, TenantState,
        instance_operating_system_config::Variant,
    },
    site::{HostSummary, InstanceChange},
    tenants::{InstalledSystem, Server},
};
use serde::Serialize;

use super::details;
use crate::{
    headline::headline,
    output::{Listing, clock, fields, table},
};

/// An instance as operators see it: flat, and with names instead of ids.
#[derive(Serialize)]
pub(crate) struct View {
    id: String,
    name: String,
    host: String,
    machine_id: String,
    instance_type: String,
    tenant: String,
    hostname: String,
    /// NICo's state, which only programs get.
    state: String,
    actual_state: String,
    state_details: String,
    power: String,
    conditions: Vec<String>,
    addresses: Vec<String>,
    public_addresses: Vec<String>,
    /// The host's state, and what it waits for.
    host_state: String,
    quarantined: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    protected: bool,
    /// Each restart installs its image again, or runs its iPXE script.
    every_boot: bool,
    synced: bool,
    network_synced: bool,
    /// Extension services, as `ID@VERSION`.
    services: Vec<String>,
    config_version: String,
    network_config_version: String,
    interfaces: Vec<InterfaceView>,
    /// URL of its disk image, without credentials.
    #[serde(skip_serializing_if = "String::is_empty")]
    image: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    image_sha256: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    image_sha512: String,
    /// The disk that the tenant has named.
    #[serde(skip_serializing_if = "String::is_empty")]
    disk: String,
    /// The disk that the system was written to.
    #[serde(skip_serializing_if = "Option::is_none")]
    system_disk: Option<SystemDiskView>,
    /// Updates that wait for the tenant's consent.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pending_updates: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    infiniband: Option<InfinibandView>,
    /// Why the quarantine of its host is not in effect yet.
    #[serde(skip_serializing_if = "String::is_empty")]
    quarantine_waits_for: String,
    /// What its host still reaches in the quarantine.
    #[serde(skip_serializing_if = "String::is_empty")]
    quarantine_leaves_open: String,
    /// These parts of the system are only stored for the next installation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    not_installed: Vec<String>,
    #[serde(flatten)]
    names: Option<Names>,
}

/// What an instance uses and where it stands, by the names that its tenant knows.
#[derive(Serialize, Default)]
struct Names {
    vpc: String,
    security_group: String,
    vpc_security_group: String,
    partition: String,
    rack: String,
    placement_group: String,
    placement_group_size: u32,
    same: String,
    labels: BTreeMap<String, String>,
    image_name: String,
    ssh_keys: Vec<String>,
    user_data_sha256: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    installed: Option<InstalledSystem>,
    created_at: String,
}

impl Names {
    /// Says which group filters the instance's traffic.
    fn firewall(&self) -> String {
        match (self.security_group.as_str(), self.vpc_security_group.as_str()) {
            _ if self.vpc.is_empty() => String::new(),
            ("", "") => "none, so it accepts all traffic".to_owned(),
            ("", of_vpc) => format!("{of_vpc}, which is that of its VPC"),
            (own, _) => own.to_owned(),
        }
    }

    fn placement(&self) -> String {
        match self.placement_group_size {
            0 => self.placement_group.clone(),
            size => format!("{}, of size {size}", self.placement_group),
        }
    }
}

/// An InfiniBand port that is not active has this LID.
const NO_LID: u32 = 0xffff;

#[derive(Serialize)]
struct InfinibandView {
    synced: bool,
    guids: Vec<String>,
    /// So many of the ports are not active.
    down: usize,
}

#[derive(Serialize)]
struct SystemDiskView {
    serial: String,
    model: String,
    size_bytes: u64,
}

#[derive(Serialize)]
struct InterfaceView {
    function: String,
    /// `applied` once its own DPU has confirmed it; otherwise `pending`, `changing` or `removing`.
    state: &'static str,
    device: String,
    /// Which of the devices of that name, from 0.
    device_instance: u32,
    mac: String,
    addresses: Vec<String>,
    gateways: Vec<String>,
    prefixes: Vec<String>,
}

/// Returns the state that an instance is shown in. A controller of an earlier release sends only NICo's.
pub(crate) fn state_of(instance: &Instance) -> String {
    let actual = instance.status.as_ref().and_then(|status| status.actual.as_ref());
    actual.map_or_else(|| nico_state(instance), |actual| actual.state.clone())
}

/// Returns what the controller says to the tenant about the instance's state. It can be empty.
pub(crate) fn details_of(instance: &Instance) -> String {
    let tenant = instance.status.as_ref().and_then(|status| status.tenant.as_ref());
    tenant.map(|tenant| tenant.state_details.clone()).unwrap_or_default()
}

fn nico_state(instance: &Instance) -> String {
    let tenant = instance.status.as_ref().and_then(|status| status.tenant.as_ref());
    tenant.map_or(TenantState::Invalid, |tenant| tenant.state()).as_str_name().to_lowercase()
}

pub(super) fn installs_at_every_boot(instance: &Instance) -> bool {
    let os = instance.config.as_ref().and_then(|config| config.os.as_ref());
    os.is_some_and(|os| os.run_provisioning_instructions_on_every_boot)
}

impl View {
    pub(crate) fn new(instance: Instance, host: Option<&HostSummary>) -> Self {
        let every_boot = installs_at_every_boot(&instance);
        let state = nico_state(&instance);
        let actual_state = state_of(&instance);
        let machine_id = instance.machine_id.unwrap_or_default().id;
        let host_state = host.map(|host| match headline(host) {
            "" => host.state.clone(),
            reason => format!("{}: {reason}", host.state),
        });
        let config = instance.config.unwrap_or_default();
        let tenant = config.tenant.unwrap_or_default();
        let status = instance.status.unwrap_or_default();
        let network = status.network.clone().unwrap_or_default();
        let actual = status.actual.clone().unwrap_or_default();
        let services = config.dpu_extension_services.unwrap_or_default().service_configs;
        let image = match config.os.and_then(|os| os.variant) {
            Some(Variant::Image(image)) => image,
            _ => Default::default(),
        };
        Self {
            names: None,
            not_installed: actual.not_installed,
            image: image.url,
            image_sha256: image.sha256,
            image_sha512: image.sha512,
            disk: image.disk,
            system_disk: status.system_disk.clone().map(|disk| SystemDiskView {
                serial: disk.serial,
                model: disk.model,
                size_bytes: disk.size_bytes,
            }),
            pending_updates: status.pending_updates.clone(),
            infiniband: status.infiniband.as_ref().map(|status| InfinibandView {
                synced: status.configs_synced() == SyncState::Synced,
                guids: status.ib_interfaces.iter().map(|port| port.guid().to_owned()).collect(),
                down: status.ib_interfaces.iter().filter(|port| port.lid == NO_LID).count(),
            }),
            quarantine_leaves_open: host.map(|host| host.quarantine_leaves_open.clone()).unwrap_or_default(),
            quarantine_waits_for: host.map(|host| host.quarantine_waits_for.clone()).unwrap_or_default(),
            id: instance.id.unwrap_or_default().value,
            protected: instance.metadata.as_ref().is_some_and(is_protected),
            every_boot,
            name: instance.metadata.unwrap_or_default().name,
            host: host.map(|host| host.name.clone()).unwrap_or_default(),
            host_state: host_state.unwrap_or_default(),
            quarantined: host.is_some_and(|host| host.quarantined),
            machine_id,
            instance_type: instance.instance_type_id.unwrap_or_default(),
            tenant: tenant.tenant_organization_id,
            hostname: tenant.hostname.unwrap_or_default(),
            state,
            actual_state,
            power: actual.power,
            conditions: actual.conditions,
            addresses: actual.addresses,
            public_addresses: actual.public_addresses,
            synced: status.configs_synced() == SyncState::Synced,
            network_synced: network.configs_synced() == SyncState::Synced,
            services: services.iter().map(|one| format!("{}@{}", one.service_id, one.version)).collect(),
            state_details: status.tenant.unwrap_or_default().state_details,
            config_version: instance.config_version,
            network_config_version: instance.network_config_version,
            interfaces: network
                .interfaces
                .into_iter()
                .chain(network.other_interfaces)
                .map(InterfaceView::new)
                .collect(),
        }
    }

    /// Adds what only the API's server has. An instance that is gone has none.
    pub(crate) fn with_names(self, server: Option<Server>) -> Self {
        let names = server.map(|server| Names {
            vpc: server.vpc,
            security_group: server.security_group,
            vpc_security_group: server.vpc_security_group,
            partition: server.partition,
            rack: server.rack,
            placement_group: server.placement_group,
            placement_group_size: server.placement_group_size,
            same: server.same,
            labels: server.labels.into_iter().collect(),
            image_name: server.image,
            ssh_keys: server.ssh_keys,
            user_data_sha256: server.user_data_sha256,
            installed: server.installed,
            created_at: server.created_at,
        });
        Self { names, ..self }
    }

    /// Marks the value of a part of the system that is only stored.
    fn of_system(&self, part: &str, value: &str) -> String {
        if !self.not_installed.iter().any(|stored| stored == part) {
            return value.to_owned();
        }
        format!("{}  (from the next installation on)", if value.is_empty() { "none" } else { value })
    }

    /// Says in one line how far it is. A tenant cannot read the state of its host.
    pub(crate) fn progress(&self) -> String {
        if self.host_state.is_empty() && self.state_details.is_empty() {
            self.actual_state.clone()
        } else if self.host_state.is_empty() {
            format!("{}: {}", self.actual_state, self.state_details)
        } else if self.state_details.is_empty() || self.image.is_empty() {
            format!("{}; {} is in {}", self.actual_state, self.host, self.host_state)
        } else {
            format!("{}: {}; {} is in {}", self.actual_state, self.state_details, self.host, self.host_state)
        }
    }

    /// Why its installation has failed, and what helps. Unlike a failure of its host, this never passes by itself.
    pub(crate) fn failed_installation(&self) -> Option<String> {
        let name = if self.name.is_empty() { &self.id } else { &self.name };
        (self.actual_state == "failed" && self.conditions.iter().any(|one| one == "installation_failed")).then(|| {
            format!(
                "instance {name} has failed: {}\nRetry with `sitectl instance reinstall {name}`, which also \
                 takes --image and --sha256, or delete the instance.",
                self.state_details
            )
        })
    }

    pub(crate) fn text(&self) -> String {
        let synced = if self.network_synced { "acknowledged by its DPUs" } else { "not acknowledged yet" };
        let written =
            |disk: &SystemDiskView| format!("{}  {}  {}", disk.serial, disk.model, disk_size(disk.size_bytes));
        let infiniband = |ports: &InfinibandView| {
            if ports.down > 0 {
                return format!("{} ports  {} down", ports.guids.len(), ports.down);
            }
            format!(
                "{} ports  {}",
                ports.guids.len(),
                if ports.synced { "confirmed by the fabric" } else { "not confirmed yet" }
            )
        };
        let quarantine = match self.quarantine_waits_for.as_str() {
            _ if !self.quarantined => String::new(),
            "" if self.quarantine_leaves_open.is_empty() => "all traffic of its host is blocked".to_owned(),
            "" => format!("traffic of its host is blocked, except {}", self.quarantine_leaves_open),
            wait => format!("not in effect yet: it waits for {wait}"),
        };
        let protection = if self.protected { "against deletion and reinstallation" } else { "" };
        let no_names = Names::default();
        let names = self.names.as_ref().unwrap_or(&no_names);
        let image = format!("{}  {}", names.image_name, self.image);
        let head = fields(&[
            ("instance", self.id.clone()),
            ("name", self.name.clone()),
            ("host", format!("{}  {}", self.host, self.machine_id).trim_start().to_owned()),
            ("type", self.instance_type.clone()),
            ("rack", names.rack.clone()),
            ("placement group", names.placement()),
            ("same", names.same.clone()),
            ("labels", details::labels(&names.labels)),
            ("created", if names.created_at.is_empty() { String::new() } else { clock(&names.created_at) }),
            ("tenant", self.tenant.clone()),
            ("hostname", self.hostname.clone()),
            ("state", self.actual_state.clone()),
            ("power", self.power.clone()),
            ("details", self.state_details.clone()),
            ("host state", self.host_state.clone()),
            ("quarantine", quarantine),
            ("protected", protection.to_owned()),
            ("network", format!("{}  {synced}", self.network_config_version)),
            ("vpc", names.vpc.clone()),
            ("security group", names.firewall()),
            ("partition", names.partition.clone()),
            ("public addresses", self.public_addresses.join(" ")),
            ("infiniband", self.infiniband.as_ref().map(infiniband).unwrap_or_default()),
            ("services", self.services.join(" ")),
            ("image", self.of_system("image", image.trim())),
            ("sha256", self.image_sha256.clone()),
            ("sha512", self.image_sha512.clone()),
            ("ssh keys", self.of_system("ssh_keys", &names.ssh_keys.join(", "))),
            ("user data sha256", self.of_system("user_data", &names.user_data_sha256)),
            ("still installed", names.installed.as_ref().map(details::installed).unwrap_or_default()),
            ("every boot", if self.every_boot { "installs its system again" } else { "" }.to_owned()),
            ("named disk", self.disk.clone()),
            ("system disk", self.system_disk.as_ref().map(written).unwrap_or_default()),
            ("pending updates", self.pending_updates.join(", ")),
        ]);
        let rows = self.interfaces.iter().map(|interface| {
            [
                interface.function.clone(),
                format!("{} {}", interface.device, interface.device_instance).trim_start().to_owned(),
                interface.state.to_owned(),
                interface.addresses.join(" "),
                interface.gateways.join(" "),
                interface.mac.clone(),
            ]
        });
        let interfaces =
            table(["INTERFACE", "DEVICE", "STATE", "ADDRESS", "GATEWAY", "MAC"], rows.collect(), "no interfaces");
        format!("{head}\n\n{interfaces}")
    }
}

impl InterfaceView {
    fn new(interface: InstanceInterfaceStatus) -> Self {
        Self {
            function: interface.virtual_function_id.map_or("pf".to_owned(), |id| format!("vf{id}")),
            state: match interface.state() {
                // A controller of an earlier release says it only by showing the addresses.
                InterfaceState::Unspecified if interface.addresses.is_empty() => "pending",
                InterfaceState::Unspecified | InterfaceState::Applied => "applied",
                InterfaceState::Pending => "pending",
                InterfaceState::Changing => "changing",
                InterfaceState::Removing => "removing",
            },
            device: interface.device.unwrap_or_default(),
            device_instance: interface.device_instance,
            mac: interface.mac_address.unwrap_or_default(),
            addresses: interface.addresses,
            gateways: interface.gateways,
            prefixes: interface.prefixes,
        }
    }
}

/// The history of an instance as a table.
pub(crate) fn history(changes: &[InstanceChange]) -> String {
    let row = |change: &InstanceChange| {
        [
            change.at.clone(),
            change.cause.clone(),
            change.author.clone(),
            change.config_version.clone(),
            change.network_config_version.clone(),
            change.addresses.join(" "),
        ]
    };
    let head = ["AT", "WHAT", "BY", "CONFIG", "NETWORK", "ADDRESSES"];
    table(head, changes.iter().map(row).collect(), "no history")
}

/// Instances as a table.
pub(crate) fn list(views: &[View]) -> Listing {
    let row = |view: &View| {
        let addresses = [view.addresses.as_slice(), &view.public_addresses].concat();
        [
            view.name.clone(),
            view.host.clone(),
            view.tenant.clone(),
            view.actual_state.clone(),
            addresses.join(" "),
            view.id.clone(),
            view.power.clone(),
            view.instance_type.clone(),
            view.names.as_ref().map(|names| names.rack.clone()).unwrap_or_default(),
            view.names.as_ref().map(|names| details::labels(&names.labels)).unwrap_or_default(),
            view.state_details.clone(),
        ]
    };
    let names = views.iter().map(|view| if view.name.is_empty() { &view.id } else { &view.name });
    Listing::new(
        ["INSTANCE", "HOST", "TENANT", "STATE", "ADDRESSES", "ID", "POWER", "TYPE", "RACK", "LABELS", "DETAILS"],
        views.iter().map(row).collect(),
        "no instances",
    )
    .named(names.cloned().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_leaves_out_a_host_that_the_caller_cannot_read() {
        let mut view = View { actual_state: "configuring".to_owned(), ..View::new(Instance::default(), None) };
        assert_eq!(view.progress(), "configuring");
        view.state_details = "the network is changing".to_owned();
        assert_eq!(view.progress(), "configuring: the network is changing");
    }
}
