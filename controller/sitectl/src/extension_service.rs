//! `sitectl extension-service`.

use std::path::PathBuf;

use proto::{
    forge::{InstanceDpuExtensionServiceConfig, InstanceDpuExtensionServicesConfig},
    site::{DeleteExtensionServiceRequest, ExtensionService, ListExtensionServicesRequest, PutExtensionServiceRequest},
};

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, table},
};

#[derive(clap::Subcommand)]
pub(crate) enum ServiceCommand {
    /// Creates a service or a new version of it; instances keep their current version
    Put {
        /// Name of the service
        name: String,
        /// Organization whose instances can use it
        #[arg(long)]
        tenant: String,
        /// Manifest of a Kubernetes pod
        #[arg(long)]
        file: PathBuf,
    },
    /// Lists all services and their versions
    List,
    /// Deletes an unused service with all its versions
    Delete {
        /// Id or name
        service: String,
    },
}

pub(crate) async fn run(
    command: ServiceCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let failure = controller.failure();
    match command {
        ServiceCommand::Put { name, tenant, file } => {
            let data = types::read_document(&file, 1 << 20)
                .map_err(|error| Failure::Usage(format!("cannot read {}: {error}", file.display())))?;
            let request = PutExtensionServiceRequest { name, tenant_organization_id: tenant, data };
            let service = controller.site.put_extension_service(request).await.map_err(failure)?.into_inner();
            format.answer(&service, |service| list(std::slice::from_ref(service)))
        }
        ServiceCommand::List => format.answer(&all(&mut controller).await?, |services| list(services)),
        ServiceCommand::Delete { service } => {
            let text = format!("{service} is deleted");
            controller
                .site
                .delete_extension_service(DeleteExtensionServiceRequest { service })
                .await
                .map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| text)
        }
    }
}

/// The config for services given as `NAME`, `NAME@VERSION` or `none`; `None` if nothing is given.
pub(crate) async fn resolve(
    controller: &mut Controller,
    given: &[String],
) -> Result<Option<InstanceDpuExtensionServicesConfig>, Failure> {
    if given.is_empty() {
        return Ok(None);
    }
    let known = all(controller).await?;
    let config = |given: &String| {
        let found = known.iter().rfind(|one| *given == one.name || *given == format!("{}@{}", one.name, one.version));
        let found = found.ok_or_else(|| Failure::NotFound(format!("no extension service `{given}`")))?;
        Ok(InstanceDpuExtensionServiceConfig { service_id: found.id.clone(), version: found.version.clone() })
    };
    let service_configs = given.iter().filter(|given| *given != "none").map(config).collect::<Result<_, Failure>>()?;
    Ok(Some(InstanceDpuExtensionServicesConfig { service_configs }))
}

async fn all(controller: &mut Controller) -> Result<Vec<ExtensionService>, Failure> {
    let answer = controller.site.list_extension_services(ListExtensionServicesRequest::default()).await;
    Ok(answer.map_err(controller.failure())?.into_inner().services)
}

fn list(services: &[ExtensionService]) -> String {
    let row =
        |one: &ExtensionService| [&one.name, &one.tenant_organization_id, &one.version, &one.id].map(Clone::clone);
    table(["SERVICE", "TENANT", "VERSION", "ID"], services.iter().map(row).collect(), "no extension services")
}
