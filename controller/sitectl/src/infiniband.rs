//! `sitectl ib`.

use fleet::AmbiguousName;
use proto::{
    common::IbPartitionId,
    forge::{self, IbPartitionConfig, IbPartitionCreationRequest, IbPartitionDeletionRequest},
    site::{Fabric, FabricPartition, FabricPort, GetFabricRequest},
};

use crate::{
    connect::{Controller, heeded},
    failure::Failure,
    filter::TenantFilter,
    output::{Format, Listing, fields, table},
    owned::{Named, Owned},
    subnet_manager::{self, ManagerCommand},
};

#[derive(clap::Subcommand)]
pub(crate) enum IbCommand {
    /// Shows whether the fabric is read and closed, and the ports that are not as wanted
    #[command(after_help = "Example:\n  sitectl ib status host-1")]
    Status {
        /// Shows all ports of this host instead
        host: Option<String>,
    },
    /// The subnet managers
    #[command(subcommand)]
    Manager(ManagerCommand),
    /// Lists the partitions
    #[command(after_help = "Example:\n  sitectl ib list --tenant acme")]
    List(TenantFilter),
    /// Shows one partition
    #[command(after_help = "Example:\n  sitectl ib show train")]
    Show(Named),
    /// Creates a partition
    #[command(after_help = "Example:\n  sitectl ib create train --tenant acme")]
    Create {
        /// Name of the partition, unique within its tenant
        name: String,
        /// Tenant whose instances can use it; not needed with credentials that are bound to one
        #[arg(long, default_value = "", hide_default_value = true)]
        tenant: String,
        /// Its key, such as 0x100; by default a free one of the pool
        #[arg(long)]
        pkey: Option<String>,
    },
    /// Deletes a partition that no instance uses
    #[command(after_help = "Example:\n  sitectl ib delete train")]
    Delete {
        /// Id or name
        partition: String,
        /// Its tenant, if several have that name
        #[arg(long)]
        tenant: Option<String>,
    },
}

impl Owned for FabricPartition {
    const KIND: &'static str = "partition";

    fn name(&self) -> &str {
        &self.name
    }

    fn tenant(&self) -> &str {
        &self.tenant
    }

    fn id(&self) -> Option<&str> {
        Some(&self.id)
    }
}

pub(crate) async fn run(command: IbCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    match command {
        IbCommand::Status { host } => format.answer(&fabric(&mut controller, host.unwrap_or_default()).await?, status),
        IbCommand::Manager(command) => subnet_manager::run(command, controller, format).await,
        IbCommand::List(filter) => {
            let mut all = partitions(&mut controller).await?;
            all.retain(|partition| filter.admits(&partition.tenant));
            format.list(&all, list(&all))
        }
        IbCommand::Show(named) => {
            let mut all = partitions(&mut controller).await?;
            // A deleted partition has given up its name, so only its id finds it.
            all.retain(|partition| !partition.is_terminating || partition.id == named.name);
            format.answer(&named.find(all)?, |partition| list(std::slice::from_ref(partition)).table())
        }
        IbCommand::Create { name, tenant, pkey } => {
            let config = Some(IbPartitionConfig { name: name.clone(), tenant_organization_id: tenant, pkey });
            let request = IbPartitionCreationRequest { config, ..Default::default() };
            let created = controller.forge.create_ib_partition(request).await.map(heeded).map_err(failure)?;
            let pkey = created.status.clone().and_then(|status| status.pkey).unwrap_or_default();
            format.answer(&created, |_| format!("partition {name} has the key {pkey}"))
        }
        IbCommand::Delete { partition, tenant } => {
            let id = Some(find(&mut controller, &partition, tenant.as_deref()).await?);
            controller.forge.delete_ib_partition(IbPartitionDeletionRequest { id }).await.map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| {
                format!("{partition} is deleted; its key is free once no port has it")
            })
        }
    }
}

async fn fabric(controller: &mut Controller, host: String) -> Result<Fabric, Failure> {
    let failure = controller.failure();
    Ok(controller.site.get_fabric(GetFabricRequest { host }).await.map_err(failure)?.into_inner())
}

/// Names the partitions that a host's ports join when its quarantine ends. After a restore, those may be outdated. The text is
/// empty if there are none, or the site has no fabric.
pub(crate) async fn joined_partitions(controller: &mut Controller, host: &str) -> String {
    let failure = controller.failure();
    let ports = match controller.site.get_fabric(GetFabricRequest { host: host.to_owned() }).await {
        Ok(fabric) => fabric.into_inner().ports,
        Err(status) if status.code() == tonic::Code::FailedPrecondition => Vec::new(),
        Err(status) => {
            return format!("; whether its ports join an InfiniBand partition cannot be read: {}", failure(status));
        }
    };
    let mut names = Vec::from_iter(ports.into_iter().map(|port| port.partition).filter(|name| !name.is_empty()));
    names.sort();
    names.dedup();
    if names.is_empty() {
        return String::new();
    }
    types::one_line(&format!(", and its InfiniBand ports join `{}`", names.join("`, `")))
}

/// The partitions that the caller sees. Tenants may not read the fabric, and get them without their ports.
async fn partitions(controller: &mut Controller) -> Result<Vec<FabricPartition>, Failure> {
    let failure = controller.failure();
    match controller.site.get_fabric(GetFabricRequest::default()).await {
        Err(status) if status.code() == tonic::Code::PermissionDenied => {}
        answer => return Ok(answer.map_err(failure)?.into_inner().partitions),
    }
    let ids =
        controller.forge.find_ib_partition_ids(forge::IbPartitionSearchFilter::default()).await.map_err(&failure)?;
    let request =
        forge::IbPartitionsByIdsRequest { ib_partition_ids: ids.into_inner().ib_partition_ids, ..Default::default() };
    let all = controller.forge.find_ib_partitions_by_ids(request).await.map_err(failure)?.into_inner().ib_partitions;
    let view = |one: forge::IbPartition| {
        let IbPartitionConfig { name, tenant_organization_id: tenant, pkey } = one.config.unwrap_or_default();
        let is_terminating = one.status.is_some_and(|status| status.state() == forge::TenantState::Terminating);
        let (id, pkey) = (one.id.unwrap_or_default().value, pkey.unwrap_or_default());
        FabricPartition { id, name, tenant, pkey, is_terminating, ..Default::default() }
    };
    Ok(all.into_iter().map(view).collect())
}

async fn find(controller: &mut Controller, given: &str, tenant: Option<&str>) -> Result<IbPartitionId, Failure> {
    if uuid::Uuid::try_parse(given).is_ok() {
        return Ok(IbPartitionId { value: given.to_owned() });
    }
    let mut all = partitions(controller).await?;
    all.retain(|one| one.name == given && !one.is_terminating && tenant.is_none_or(|tenant| one.tenant == tenant));
    let found = AmbiguousName::check(given, "partition", all, |one| (one.id.clone(), format!("of {}", one.tenant)));
    let of = tenant.map(|tenant| format!(" of {tenant}")).unwrap_or_default();
    let found = found.map_err(|error| Failure::Usage(error.to_string()))?;
    found
        .map(|one| IbPartitionId { value: one.id })
        .ok_or_else(|| Failure::NotFound(format!("no partition `{given}`{of}")))
}

fn list(partitions: &[FabricPartition]) -> Listing {
    let row = |one: &FabricPartition| {
        let ports = if one.is_terminating {
            "deleting".to_owned()
        } else if one.ports == 0 {
            String::new()
        } else {
            format!("{} of {}", one.confirmed_ports, one.ports)
        };
        [one.name.clone(), one.tenant.clone(), one.pkey.clone(), ports, one.id.clone()]
    };
    Listing::new(
        ["PARTITION", "TENANT", "KEY", "CONFIRMED PORTS", "ID"],
        partitions.iter().map(row).collect(),
        "no partitions",
    )
}

fn status(fabric: &Fabric) -> String {
    let mut counts = Vec::from_iter(fabric.port_counts.iter().filter(|(_, count)| **count > 0));
    counts.sort();
    let head = fields(&[
        ("last report", if fabric.reported_at.is_empty() { "none".to_owned() } else { fabric.reported_at.clone() }),
        ("fault", fabric.fault.clone()),
        ("open", fabric.openings.join(", ")),
        ("waived", fabric.waived.join(", ")),
        ("warning", fabric.warnings.join("; ")),
        ("keys", fabric.pool.clone()),
        ("serial numbers", fabric.adapter_serials.join(", ")),
        ("ports", Vec::from_iter(counts.iter().map(|(state, count)| format!("{count} {state}"))).join(", ")),
    ]);
    let row = |port: &FabricPort| {
        let FabricPort { host, slot, guid, state, partition, other_pkeys, detail, .. } = port.clone();
        [host, slot, guid, state, partition, other_pkeys.join(", "), detail]
    };
    let heads = ["HOST", "SLOT", "GUID", "STATE", "PARTITION", "OTHER KEYS", "DETAIL"];
    let managers = subnet_manager::list(&fabric.managers).table();
    format!("{head}\n\n{managers}\n\n{}", table(heads, fabric.ports.iter().map(row).collect(), ""))
        .trim_end()
        .to_owned()
}
