//! A program that was written against the Rust API of 0.4.0. It must compile and work without any edit.

use std::{error::Error, path::Path};

use agent::render::{self, Dhcp, DhcpSettings, Environment, MetadataInterface, NetworkConfig, Templates};
use proto::{
    common::MachineId,
    forge::{ManagedHostNetworkConfigRequest, ManagedHostNetworkConfigResponse, forge_client::ForgeClient},
    site::{ListHostsRequest, site_client::SiteClient},
};
use rules::{Decided, Decision, RuleSet, Snapshot};
use tonic::transport::Channel;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Returns what a pack decides for a free host that still has a former tenant's data.
pub(crate) fn decide(pack: &Path) -> Result<String> {
    let rules: RuleSet = rules::load_pack(pack)?;
    let mut snapshot = Snapshot::default();
    snapshot.state.path = "Ready".into();
    snapshot.host.cleaning_due = true;
    let Decided { decision, trace: _ } = rules.decide(&snapshot);
    Ok(match decision {
        Decision::Go(go) => format!("go to {}", go.to.as_str()),
        Decision::Wait(wait) => format!("wait: {}", wait.reason),
        Decision::Error(fault) => format!("error: {}", fault.reason),
        Decision::Delete(_) => "delete".to_owned(),
    })
}

/// Asks the operators' service for the names of the hosts.
pub(crate) async fn host_names(channel: Channel) -> Result<Vec<String>> {
    let response = SiteClient::new(channel).list_hosts(ListHostsRequest::default()).await?;
    Ok(response.into_inner().hosts.into_iter().map(|host| host.name).collect())
}

/// Asks the agents' service for the configuration of a DPU.
pub(crate) async fn fetch(channel: Channel, dpu: &str) -> Result<ManagedHostNetworkConfigResponse> {
    let mut request = ManagedHostNetworkConfigRequest::default();
    request.dpu_machine_id.replace(MachineId { id: dpu.to_owned() });
    Ok(ForgeClient::new(channel).get_managed_host_network_config(request).await?.into_inner())
}

/// Renders the files of NVUE and of the DHCP server.
pub(crate) fn render(response: &ManagedHostNetworkConfigResponse) -> Result<[String; 2]> {
    let config = NetworkConfig::try_from(response)?;
    let dhcp = DhcpSettings {
        nameservers: vec!["192.0.2.53".parse()?],
        provisioning_server: Some("192.0.2.80".parse()?),
        ..DhcpSettings::default()
    };
    let environment = Environment { dhcp, metadata_interface: MetadataInterface::Usual, ..Environment::default() };
    let files = render::files(&config, &environment, &Templates::embedded()?)?;
    match files.dhcp {
        Dhcp::Serve(dhcp) => Ok([files.nvue, dhcp.config]),
        Dhcp::Stop(_) | Dhcp::Unmanaged => Err("the DPU serves no DHCP".into()),
    }
}
