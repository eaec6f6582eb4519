//! Stands in for the DHCP service of a development site, which a decommissioning waits for.

use std::time::Duration;

use proto::site::{HostEvent, ListWorkRequest, WorkOrder, site_client::SiteClient};
use tonic::{Status, transport::Channel};

const RECONNECT: Duration = Duration::from_secs(1);

/// Does each order to stop DHCP, and reports that the devices have asked in vain. It never ends.
pub(super) async fn refuse_addresses(controller: Channel) {
    loop {
        if let Err(status) = follow(SiteClient::new(controller.clone())).await {
            tracing::debug!(%status, "the stand-in for DHCP has lost the controller");
        }
        tokio::time::sleep(RECONNECT).await;
    }
}

async fn follow(mut site: SiteClient<Channel>) -> Result<(), Status> {
    let mut orders = site.follow_work(ListWorkRequest::default()).await?.into_inner();
    while let Some(WorkOrder { action, host, machines, status, .. }) = orders.message().await? {
        let macs: Vec<String> = match action.as_str() {
            _ if status != "offered" => continue,
            "suppress.bmc_dhcp" => machines.into_iter().map(|machine| machine.bmc_mac).collect(),
            "suppress.oob_dhcp" => {
                let of_dpus = machines.iter().skip(1).map(|dpu| dpu.mac.clone());
                of_dpus.chain(machines.iter().flat_map(|machine| machine.oob_macs.clone())).collect()
            }
            _ => continue,
        };
        let event = |kind: &str, name: &str, value| HostEvent {
            host: host.clone(),
            kind: kind.to_owned(),
            arguments: [(name.to_owned(), value)].into(),
        };
        site.report_host_event(event("work_done", "action", action)).await?;
        for mac in macs {
            site.report_host_event(event("dhcp_suppressed", "mac", mac)).await?;
        }
    }
    Ok(())
}
