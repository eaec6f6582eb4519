//! `sitectl instance update`. All options go into one call of `UpdateServer`.

use proto::{forge, tenants::UpdateServerRequest};

use super::{
    choice::{One, reference},
    consent::confirm_instance,
    labels::LabelArgs,
    lookup::{find, id_of, tenant_of},
    network::NetworkArgs,
    os::{OsArgs, System},
    view::installs_at_every_boot,
};
use crate::{
    connect::{Controller, heeded_except},
    failure::Failure,
    question::Consent,
};

#[derive(clap::Args)]
pub(crate) struct Update {
    #[command(flatten)]
    instance: One,
    #[command(flatten)]
    labels: LabelArgs,
    #[command(flatten)]
    network: NetworkArgs,
    /// The instance's own security group, or `none`; unchanged if left out
    #[arg(long)]
    security_group: Option<String>,
    /// InfiniBand partition for all cabled ports, or `none`; unchanged if left out
    #[arg(long, value_name = "PARTITION")]
    ib: Option<String>,
    /// How many instances its placement group will have; the smallest size among them counts
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
    placement_group_size: Option<u32>,
    #[command(flatten)]
    os: OsArgs,
    #[command(flatten)]
    consent: Consent,
}

impl Update {
    /// Returns the instance as it is after the update.
    pub(super) async fn send(self, controller: &mut Controller) -> Result<forge::Instance, Failure> {
        let changes_config =
            self.network.is_given()? || self.security_group.is_some() || self.ib.is_some() || self.os.is_given();
        if !changes_config && !self.labels.is_given() && self.placement_group_size.is_none() {
            let options = "--vpc, --vpc-prefix, --interface, --auto, --security-group, --ib, --image, --ipxe, …";
            return Err(Failure::Usage(format!("nothing to change: give one of {options}")));
        }
        let instance = self.instance.find(controller).await?;
        let server = reference(&instance);
        let or_empty = |given: Option<String>| given.map(|name| if name == "none" { String::new() } else { name });
        let mut request = UpdateServerRequest {
            security_group: or_empty(self.security_group),
            partition: or_empty(self.ib),
            placement_group_size: self.placement_group_size.unwrap_or_default(),
            ..self.labels.request(server.server, server.tenant)
        };
        if self.network.is_given()? {
            request.network = Some(self.network.resolve(controller).await?.0);
        }
        let system = self.os.read(controller, tenant_of(&instance)).await?;
        if self.os.is_given() {
            request.next_system = Some(system.wanted.clone());
        }
        if self.consent.is_needed()
            && let Some(effect) = effect(&instance, &request)
        {
            confirm_instance(controller, &instance, effect).await?;
        }
        if changes_config {
            request.version.clone_from(&instance.config_version);
        }
        send(controller, request, &system).await?;
        find(controller, id_of(&instance)).await
    }
}

pub(super) async fn send(
    controller: &mut Controller,
    request: UpdateServerRequest,
    system: &System,
) -> Result<(), Failure> {
    if request.network.is_some() || request.next_system.is_some() {
        controller.require_server_options().await?;
    }
    let response = controller.site.update_server(request).await.map_err(controller.failure())?;
    heeded_except(response, &system.shown_doubts);
    Ok(())
}

/// Says what a request takes from a running instance, if anything. The worst comes first.
fn effect(instance: &forge::Instance, request: &UpdateServerRequest) -> Option<&'static str> {
    let config = instance.config.as_ref()?;
    let install = request.next_system.as_ref().and_then(|system| system.install.as_ref());
    let has_partition = config.infiniband.as_ref().is_some_and(|infiniband| !infiniband.ib_interfaces.is_empty());
    if install.is_some_and(|install| install.every_boot()) && !installs_at_every_boot(instance) {
        Some("from now on each boot installs its image or script again, which overwrites the disk")
    } else if request.network.is_some() && request.network != config.network {
        Some("this replaces its network, which ends the connections of each address that it loses")
    } else if has_partition && request.partition.is_some() {
        Some("this replaces its InfiniBand partitions, which ends its connections in each that it leaves")
    } else {
        None
    }
}
