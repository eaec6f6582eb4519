//! Many tenants who ask for servers: how long a placement takes, and a tenant's list.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use proto::{
    site::{CreateVpcRequest, site_client::SiteClient},
    tenants::{CreateServersRequest, CreateTenantRequest, ListServersRequest, TenantRef},
};

use crate::{agents::Latencies, daemon::Daemon, table::Figures};

/// Servers of each tenant, and of a large request.
const FEW: u32 = 4;
const MANY: u32 = 64;
const LARGE_REQUESTS: usize = 5;

pub(crate) async fn measure(daemon: &Daemon, tenants: usize, figures: &mut Figures) -> Result<()> {
    let mut client = SiteClient::new(daemon.endpoint()?.connect().await?);
    let mut placed = [Latencies::default(), Latencies::default()];
    for number in 0..tenants {
        let (tenant, [.., high, low]) = (format!("tenant-{number}"), number.to_be_bytes());
        let (quota, blocks) = ([("untyped".to_owned(), 100)].into(), vec![format!("10.{}.{low}.0/24", 112 + high)]);
        client.create_tenant(CreateTenantRequest { name: tenant.clone(), quota, blocks, ..Default::default() }).await?;
        let vpc =
            CreateVpcRequest { name: tenant.clone(), tenant_organization_id: tenant.clone(), ..Default::default() };
        client.create_vpc(vpc).await?;
        let is_large = number + LARGE_REQUESTS >= tenants;
        let count = Some(if is_large { MANY } else { FEW });
        let request =
            CreateServersRequest { name: "train".into(), count, same: "rack".into(), tenant, ..Default::default() };
        if is_large {
            daemon.quiet().await?;
        }
        let began = Instant::now();
        client.create_servers(request).await?;
        placed[usize::from(is_large)].push(began.elapsed());
    }
    daemon.quiet().await?;
    for (latencies, count) in placed.iter().zip([FEW, MANY]) {
        figures.add(&format!("{count} servers in a rack placed: median"), "ms", latencies.quantile(0.5));
        figures.add(&format!("{count} servers in a rack placed: longest"), "ms", latencies.quantile(1.0));
    }
    for (number, count) in [(0, FEW), (tenants - 1, MANY)] {
        let (mut listed, end) = (Latencies::default(), Instant::now() + Duration::from_secs(1));
        while Instant::now() < end {
            let (request, began) =
                (ListServersRequest { tenant: format!("tenant-{number}"), ..Default::default() }, Instant::now());
            ensure!(
                client.list_servers(request).await?.into_inner().servers.len() == count as usize,
                "servers are missing"
            );
            listed.push(began.elapsed());
        }
        figures.add(&format!("a tenant's {count} servers listed: median"), "ms", listed.quantile(0.5));
    }
    let began = Instant::now();
    client.list_instance_types(TenantRef::default()).await?;
    figures.add("free hosts counted", "ms", began.elapsed().as_secs_f64() * 1e3);
    Ok(())
}
