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

/// The times that the small and the large requests of one site have taken.
#[derive(Default)]
pub(crate) struct Placements([Latencies; 2]);

impl Placements {
    /// Creates the tenant with this number, and times its request. The last of all `tenants` make the large ones.
    pub(crate) async fn add(&mut self, daemon: &Daemon, number: usize, tenants: usize) -> Result<()> {
        let mut client = SiteClient::new(daemon.endpoint()?.connect().await?);
        let tenant = format!("tenant-{number}");
        let [.., high, low] = number.to_be_bytes();
        let quota = [("untyped".to_owned(), 100)].into();
        let blocks = vec![format!("10.{}.{low}.0/24", 112 + high)];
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
        self.0[usize::from(is_large)].push(began.elapsed());
        if is_large {
            // Its decisions must not slow the next site's request down.
            daemon.quiet().await?;
        }
        Ok(())
    }

    pub(crate) fn report(&self, figures: &mut Figures) {
        for (latencies, count) in self.0.iter().zip([FEW, MANY]) {
            figures.add(&format!("{count} servers in a rack placed: median"), "ms", latencies.quantile(0.5));
            figures.add(&format!("{count} servers in a rack placed: longest"), "ms", latencies.quantile(1.0));
        }
    }
}

/// Times the lists of a site on which all `tenants` have got their servers.
pub(crate) async fn measure_lists(daemon: &Daemon, tenants: usize, figures: &mut Figures) -> Result<()> {
    let mut client = SiteClient::new(daemon.endpoint()?.connect().await?);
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
