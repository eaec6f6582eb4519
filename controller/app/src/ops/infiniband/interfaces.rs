//! The InfiniBand interfaces in an instance's config: their admission, and their status.

use std::collections::BTreeSet;

use fleet::{
    HostRecord, IbPartitionId, Instance,
    infiniband::{HostPorts, Port, Standing},
};
use proto::{
    common,
    forge::{self, InstanceIbInterfaceConfig, InterfaceFunctionType, SyncState},
};
use store::Tx;
use types::infiniband::PKey;

use crate::{
    infiniband::keys_by_port,
    ops::{
        context::Operations,
        detailed_error::{DetailedError, field_error, invalid_field},
        error::OpError,
        tenant_name::TenantName,
    },
};

const FIELD: &str = "config.infiniband.ib_interfaces";
const ALL_PORTS: &str = "config.infiniband.all_ports_partition_id";
const CONTESTED: &str = "the partition's key may be in use outside it: use a new partition, or ask the operators, for whom `sitectl ib status` has the cause";
/// The LID of a port that is not active.
const NO_LID: u16 = 0xffff;

impl Operations {
    /// Refuses interfaces that the host cannot have, and lists those that `all_ports_partition_id` stands for. What the
    /// host's instance has already is not checked again.
    pub(in crate::ops) async fn admit_infiniband(
        &self,
        tx: &mut Tx,
        config: &mut forge::InstanceConfig,
        tenant: &TenantName,
        record: &HostRecord,
    ) -> Result<(), DetailedError> {
        self.admit_partitions(tx, config, tenant, record).await?.map_or(Ok(()), Err)
    }

    /// Works like [`Self::admit_infiniband`], but leaves it to the caller to refuse a port that cannot be used right now.
    pub(in crate::ops) async fn admit_partitions(
        &self,
        tx: &mut Tx,
        config: &mut forge::InstanceConfig,
        tenant: &TenantName,
        record: &HostRecord,
    ) -> Result<Option<DetailedError>, DetailedError> {
        let before = record.instance.as_ref().and_then(|instance| instance.config.infiniband.as_ref());
        let is_new =
            |wishes: &&mut forge::InstanceInfinibandConfig| **wishes != Default::default() && before != Some(&**wishes);
        let Some(wishes) = config.infiniband.as_mut().filter(is_new) else { return Ok(None) };
        let all_ports = wishes.all_ports_partition_id.take();
        let field = if all_ports.is_some() { ALL_PORTS } else { FIELD };
        let standing = Standing::of(record, self.queries.switches());
        let standing = standing.ok_or_else(|| invalid_field(field, "nobody on this site does that"))?;
        let refuse = |field: &str, why: String| Err(field_error(OpError::FailedPrecondition, field, why));
        if !self.queries.rules().of(record).declares_infiniband_members() {
            return refuse(
                field,
                "the site's rules have no `infiniband_member`: run `sitectl rules upgrade`".to_owned(),
            );
        }
        if let Some(id) = all_ports {
            if !wishes.ib_interfaces.is_empty() {
                return Err(invalid_field(ALL_PORTS, "cannot be given with `ib_interfaces`"));
            }
            partition_of(tx, ALL_PORTS, Some(&id), tenant).await?;
            wishes.ib_interfaces = on_cabled_ports(&standing, &id);
            if wishes.ib_interfaces.is_empty() {
                return Err(invalid_field(ALL_PORTS, "the host has no cabled InfiniBand port"));
            }
        }
        let (mut named, mut unusable) = (BTreeSet::new(), None);
        for (index, interface) in wishes.ib_interfaces.iter().enumerate() {
            let at = |name: &str| format!("{FIELD}[{index}].{name}");
            if interface.function_type != i32::from(InterfaceFunctionType::Physical) {
                return Err(invalid_field(&at("function_type"), "only physical functions have InfiniBand"));
            }
            if interface.virtual_function_id.is_some() {
                return Err(invalid_field(&at("virtual_function_id"), "only physical functions have InfiniBand"));
            }
            let partition =
                partition_of(tx, &at("ib_partition_id"), interface.ib_partition_id.as_ref(), tenant).await?;
            let port = standing.stored.named_by(interface).ok_or_else(|| absent(&standing, interface, at))?;
            if !named.insert(port.guid) {
                return Err(invalid_field(&at("device_instance"), "names the port of another interface"));
            }
            if standing.asked.get(&port.guid) != Some(&partition) {
                if tx.partition(partition).await?.is_some_and(|joined| self.would_get_contested_key(port, joined.pkey))
                {
                    return refuse(&at("ib_partition_id"), CONTESTED.to_owned());
                }
                unusable = unusable.or_else(|| obstacle(&standing, port).map(|why| (format!("{FIELD}[{index}]"), why)));
            }
        }
        Ok(unusable.map(|(field, why)| field_error(OpError::FailedPrecondition, &field, why)))
    }

    /// Returns true if a key may be another tenant's since a restore. A port that has it already gains no path by keeping it.
    fn would_get_contested_key(&self, port: &Port, key: PKey) -> bool {
        if !self.fabric.is_contested(key) {
            return false;
        }
        let Some((report, settings)) = self.fabric.last_complete_report().zip(self.fabric_settings().ok()) else {
            return true;
        };
        keys_by_port(&report, settings.pool).get(&port.guid.number()).is_none_or(|keys| !keys.contains(&key))
    }
}

/// Why a port cannot join a partition now.
fn obstacle(standing: &Standing<'_>, port: &Port) -> Option<String> {
    let open = standing.openings().next().map(|opening| format!("the fabric is open: {}", opening.describe()));
    let is_active = port.usable_lid().is_some() && port.taken_by.is_none();
    open.or_else(|| (!is_active).then(|| format!("the port {} is not active", port.name())))
}

fn absent(
    standing: &Standing<'_>,
    interface: &InstanceIbInterfaceConfig,
    at: impl Fn(&str) -> String,
) -> DetailedError {
    match standing.stored.of_model(&interface.device, interface.vendor.as_deref()).count() {
        0 => {
            let models =
                BTreeSet::from_iter(standing.stored.of_model("", None).map(|port| format!("`{}`", port.device)));
            let has = if models.is_empty() { "none".to_owned() } else { Vec::from_iter(models).join(", ") };
            invalid_field(&at("device"), format_args!("the host has no such InfiniBand adapter; it has {has}"))
        }
        count => invalid_field(&at("device_instance"), format_args!("the host has {count} such ports, counted from 0")),
    }
}

/// Another tenant's partition is refused like one that does not exist.
async fn partition_of(
    tx: &mut Tx,
    field: &str,
    id: Option<&common::IbPartitionId>,
    tenant: &TenantName,
) -> Result<IbPartitionId, DetailedError> {
    let id = id
        .ok_or_else(|| invalid_field(field, "is missing"))?
        .value
        .parse()
        .map_err(|error| invalid_field(field, error))?;
    let is_usable = tx.partition(id).await?.is_some_and(|one| tenant.is(&one.tenant) && !one.is_terminating);
    if is_usable { Ok(id) } else { Err(invalid_field(field, "the tenant has no such partition")) }
}

fn on_cabled_ports(standing: &Standing<'_>, partition: &common::IbPartitionId) -> Vec<InstanceIbInterfaceConfig> {
    let interface = |port: &Port| {
        let place = standing.stored.of_model(&port.device, None).position(|other| other.guid == port.guid)?;
        Some(InstanceIbInterfaceConfig {
            device: port.device.clone(),
            device_instance: u32::try_from(place).ok()?,
            ib_partition_id: Some(partition.clone()),
            ..Default::default()
        })
    };
    standing.stored.ports.iter().filter(|port| standing.is_cabled(port)).filter_map(interface).collect()
}

/// Whether a host has the ports that a config asks for. Any other fault is left to the admission, which names its field.
pub(in crate::ops) fn has_ports_for(
    record: &HostRecord,
    site: &rules::Site,
    config: Option<&forge::InstanceConfig>,
) -> bool {
    let wishes = config.and_then(|config| config.infiniband.as_ref());
    wishes.and_then(|wishes| Some((wishes, Standing::of(record, site)?))).is_none_or(|(wishes, standing)| {
        (wishes.all_ports_partition_id.is_none() || standing.stored.ports.iter().any(|port| standing.is_cabled(port)))
            && wishes.ib_interfaces.iter().all(|interface| standing.stored.named_by(interface).is_some())
    })
}

/// What a tenant sees of an instance's InfiniBand; `None` if it has none, and no port has to leave a partition.
pub(in crate::ops) fn interface_status(
    instance: &Instance,
    record: &HostRecord,
    site: &rules::Site,
) -> Option<forge::InstanceInfinibandStatus> {
    let standing = Standing::of(record, site)?;
    let is_unsynced = |port: &Port| standing.is_pending(port) || standing.is_surplus(port);
    let is_synced = standing.missing == 0 && !standing.stored.ports.iter().any(is_unsynced);
    let status = |interface: &InstanceIbInterfaceConfig| {
        let port = standing.stored.named_by(interface);
        let lid = port.and_then(Port::usable_lid).unwrap_or(NO_LID);
        let guid = port.map(|port| port.guid.digits());
        forge::InstanceIbInterfaceStatus { pf_guid: guid.clone(), guid, lid: lid.into() }
    };
    let ib_interfaces =
        Vec::from_iter(instance.config.infiniband.iter().flat_map(|all| &all.ib_interfaces).map(status));
    let configs_synced = if is_synced { SyncState::Synced } else { SyncState::Pending }.into();
    (!ib_interfaces.is_empty() || !is_synced)
        .then_some(forge::InstanceInfinibandStatus { ib_interfaces, configs_synced })
}

/// Tells a tenant which of its instance's ports are down, or that the site cannot know.
pub(in crate::ops) fn link_trouble(status: &forge::InstanceInfinibandStatus, record: &HostRecord) -> Option<String> {
    let ports = &status.ib_interfaces;
    let down = Vec::from_iter(
        ports.iter().filter(|port| port.lid == u32::from(NO_LID)).map(|port| port.guid.as_deref().unwrap_or("missing")),
    );
    if !down.is_empty() {
        let is_in_doubt = HostPorts::of(record).ports.iter().any(|port| port.place.is_in_doubt());
        let cause = if is_in_doubt { " (the site has to check its adapters)" } else { "" };
        return Some(format!(
            "InfiniBand is down on {} of {} ports: {}{cause}",
            down.len(),
            ports.len(),
            down.join(", ")
        ));
    }
    if !ports.is_empty() && !HostPorts::of(record).fabric.fault.is_empty() {
        return Some("the state of its InfiniBand ports is not known".to_owned());
    }
    None
}
