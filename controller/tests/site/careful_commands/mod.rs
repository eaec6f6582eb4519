//! Commands say what they will do and to whom, and refuse a name that fits two things.

mod host_verbs;
mod names;
mod questions;

use proto::forge::{self, instance_operating_system_config::Variant};

use crate::support::{Desk, ManagedSite, allocation, interface};

impl Desk<ManagedSite> {
    /// Starts a site with free hosts, and the VPCs `acme` and `globex` of those tenants.
    async fn with_tenants(hosts: usize) -> Self {
        let desk = Self::serving(ManagedSite::start(hosts, "Ready").await).await;
        desk.succeed("vpc create acme --tenant acme --prefix 10.20.0.0/24 --prefix 10.20.1.0/24").await;
        desk.succeed("vpc create globex --tenant globex --prefix 10.21.0.0/24").await;
        desk
    }

    /// Has a tenant run on host `n`, from an iPXE script. Returns the id of the instance.
    async fn rent(&self, n: usize, tenant: &str, name: &str) -> String {
        let vpc = self.controller.store.read().await.unwrap().find_vpc(tenant).await.unwrap().unwrap();
        let mut request = allocation(n, vec![interface(&vpc.prefixes[0])]);
        request.metadata = Some(forge::Metadata { name: name.into(), ..Default::default() });
        request.allow_unhealthy_machine = true;
        let config = request.config.as_mut().unwrap();
        config.tenant.as_mut().unwrap().tenant_organization_id = tenant.into();
        let script = forge::InlineIpxe { ipxe_script: "#!ipxe\nexit\n".into() };
        config.os.get_or_insert_default().variant = Some(Variant::Ipxe(script));
        let id = self.controller.allocate(request).await.unwrap().id.unwrap().value;
        self.controller.put_in_state(&crate::support::host(n), "Assigned/Ready").await;
        id
    }

    /// The kinds of the requests that host `n` has.
    async fn requests(&self, n: usize) -> Vec<String> {
        self.controller.record(n).await.requests.iter().map(|request| request.kind.to_string()).collect()
    }

    async fn is_released(&self, n: usize) -> bool {
        self.controller.record(n).await.instance.unwrap().deletion_requested_at.is_some()
    }
}

/// Whether one line of a text has all of these words.
fn has_line(text: &str, words: &[&str]) -> bool {
    text.lines().any(|line| words.iter().all(|word| line.contains(word)))
}
