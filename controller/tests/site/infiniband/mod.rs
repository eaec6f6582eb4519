//! InfiniBand in the controller, with an agent that a test plays. The lab has the real one, and OpenSM.

mod admission;
mod cables;
mod managers;
mod mix_ups;
mod partitions;
mod ports;
mod restores;

use std::{collections::BTreeMap, ops::Deref, sync::Arc};

use app::drivers::{Driver as _, Infiniband};
use controller::{
    RuleSettings, Site, SiteFile, SiteService,
    store::{Store, Vpc},
};
use proto::{
    common::{IbPartitionId, InstanceId},
    fabric::{FabricConfig, FabricStatus, PortReading, WantedPort, port_reading::Link},
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use serde_json::{Value, json};
use tonic::{Request, Status};

use crate::support::{
    Database, TENANT, TestSite, allocation, bare_site, host, interface, new_hosts, rule_settings, shipped_pack,
    site_network,
};

const POOL: &str = "infiniband: {pkey_pool: {first: 0x1a, last: 28}}\n";

fn guid(n: usize, port: u64) -> u64 {
    0x0002_c903_0000_0000 + 0x100 * n as u64 + port
}

/// A port in the slot `0000:PORT:00.0`.
fn reported(guid: u64) -> Value {
    json!({ "guid": format!("{guid:016x}"), "pci_properties": { "device": "CX-7", "slot": format!("0000:{:02x}:00.0", guid & 0xff) } })
}

/// Three free hosts of two ports each.
struct Fabric {
    site: TestSite,
    app: Site,
    operators: SiteService,
    driver: Infiniband,
    vpc: Vpc,
    /// What ports read instead of what they are told.
    odd: BTreeMap<u64, PortReading>,
    /// The rest of each report.
    status: FabricStatus,
}

impl Deref for Fabric {
    type Target = TestSite;

    fn deref(&self) -> &TestSite {
        &self.site
    }
}

impl Fabric {
    async fn start(database: &Database) -> Self {
        Self::with(database, POOL, |text| text).await
    }

    /// With this site file, and the shipped rules as `edit` leaves each file.
    async fn with(database: &Database, file: &str, edit: fn(String) -> String) -> Self {
        Self::reporting(database, file, edit, FabricStatus { is_read: true, is_complete: true, ..Default::default() })
            .await
    }

    /// With this rest of each report, too.
    async fn reporting(database: &Database, file: &str, edit: fn(String) -> String, status: FabricStatus) -> Self {
        Self::with_switches(database, file, edit, status, bare_site()).await
    }

    /// Starts a site that also reads its BMCs' sensors, although no driver does that here.
    async fn with_sensors(database: &Database) -> Self {
        let status = FabricStatus { is_read: true, is_complete: true, ..Default::default() };
        Self::with_switches(database, POOL, |text| text, status, rules::Site { sensors: true, ..bare_site() }).await
    }

    async fn with_switches(
        database: &Database,
        file: &str,
        edit: fn(String) -> String,
        status: FabricStatus,
        others: rules::Site,
    ) -> Self {
        let file = SiteFile::parse("site.yaml", file).unwrap();
        let switches = rules::Site {
            fabric_agent: true,
            fabric: file.infiniband.map(Arc::new),
            skus: Arc::new(file.skus),
            ..others
        };
        let files = app::read_pack_dir(&shipped_pack()).unwrap().into_iter();
        let files = files.filter(|file| file.path.ends_with(".rhai")).map(|file| (file.path, edit(file.text)));
        let rules = Arc::new(rules::load_files(files, &Default::default()).unwrap());
        let store = Store::open(&database.url).await.unwrap();
        let app = Site::resume(store, Some(site_network()), RuleSettings { switches, ..rule_settings() }, rules);
        let site = TestSite::of(&app);
        site.add(&new_hosts(3)).await;
        let vpc = site.vpc("blue", &["192.0.2.0/24"]).await;
        let (operators, driver) = (SiteService::of(&app), Infiniband::of(&app).unwrap());
        let mut fabric = Self { site, app, operators, driver, vpc, odd: BTreeMap::new(), status };
        for n in 1..=3 {
            fabric.acknowledge_all(n).await;
            fabric.inventory(n, [1, 2].map(|port| reported(guid(n, port))).to_vec()).await.unwrap();
        }
        fabric.round().await;
        fabric
    }

    async fn inventory(&self, n: usize, ports: Vec<Value>) -> Result<(), Status> {
        let mut report = testbed::inventory_report(&(&host(n)).into(), "", "");
        let Some(forge::machine_discovery_info::DiscoveryData::Info(info)) = &mut report.discovery_data else {
            unreachable!()
        };
        info.infiniband_interfaces = serde_json::from_value(ports.into()).unwrap();
        self.forge.discover_machine(Request::new(report)).await.map(drop)
    }

    /// What the agent is told now.
    async fn wanted(&mut self) -> FabricConfig {
        self.driver.pass().await.unwrap();
        self.forge.get_fabric_config(Request::new(Default::default())).await.unwrap().into_inner()
    }

    /// The keys that a host's ports are to have.
    async fn keys(&mut self, n: usize) -> Vec<u32> {
        self.wanted().await.ports.iter().filter(|port| port.guid & !0xff == guid(n, 0)).map(WantedPort::pkey).collect()
    }

    /// The agent reports that the fabric has this configuration.
    async fn confirm(&mut self, config: &FabricConfig) {
        let read = |port: &WantedPort| {
            let table = Vec::from_iter((port.pkey() != 0).then(|| port.pkey() | 0x8000).into_iter().chain([0x7fff]));
            PortReading {
                guid: port.guid,
                version: port.version,
                ..self.odd.get(&port.guid).cloned().unwrap_or_else(|| active(&table))
            }
        };
        let status = FabricStatus {
            version: config.version.clone(),
            ports: config.ports.iter().map(read).collect(),
            ..self.status.clone()
        };
        self.forge.record_fabric_status(Request::new(status)).await.unwrap();
        self.driver.pass().await.unwrap();
    }

    async fn round(&mut self) {
        let config = self.wanted().await;
        self.confirm(&config).await;
    }

    async fn create(&self, name: &str, tenant: &str, pkey: Option<&str>) -> Result<forge::IbPartition, Status> {
        let config = json!({ "config": { "name": name, "tenant_organization_id": tenant, "pkey": pkey } });
        Ok(self.forge.create_ib_partition(Request::new(serde_json::from_value(config).unwrap())).await?.into_inner())
    }

    async fn partition(&self, name: &str) -> IbPartitionId {
        self.create(name, TENANT, None).await.unwrap().id.unwrap()
    }

    async fn delete(&self, id: &IbPartitionId) -> Result<(), Status> {
        self.forge
            .delete_ib_partition(Request::new(forge::IbPartitionDeletionRequest { id: Some(id.clone()) }))
            .await
            .map(drop)
    }

    fn request(&self, n: usize, infiniband: Value) -> forge::InstanceAllocationRequest {
        let mut request = allocation(n, vec![interface(&self.vpc.prefixes[0])]);
        request.config.as_mut().unwrap().infiniband = serde_json::from_value(infiniband).unwrap();
        forge::InstanceAllocationRequest { allow_unhealthy_machine: true, ..request }
    }

    /// An instance in use, with all ports confirmed in the partition.
    async fn member(&mut self, n: usize, partition: &IbPartitionId) -> InstanceId {
        let id = self.allocate(self.request(n, all_ports(partition))).await.unwrap().id.unwrap();
        assert!(self.keys(n).await.iter().all(|key| *key == 0), "no member while it is on the admin network");
        self.put_in_state(&host(n), "Assigned/Ready").await;
        self.use_admin_network(&host(n), false).await;
        self.acknowledge_all(n).await;
        assert_eq!(self.state(&id).await, forge::TenantState::Configuring);
        self.round().await;
        assert_eq!(self.state(&id).await, forge::TenantState::Ready);
        id
    }

    /// Takes a host back as the rules would, without waiting for the fabric.
    async fn take_back(&self, n: usize, id: &InstanceId) {
        self.use_admin_network(&host(n), true).await;
        self.drop_instance(id).await;
        self.clean(n).await;
        self.put_in_state(&host(n), "Ready").await;
        self.acknowledge_all(n).await;
    }

    async fn state(&self, id: &InstanceId) -> forge::TenantState {
        self.instance(id).await.status.unwrap().tenant.unwrap().state()
    }

    async fn detail(&self, n: usize) -> site::HostDetail {
        self.operators.get_host(Request::new(site::HostRef { host: format!("host-{n}") })).await.unwrap().into_inner()
    }

    /// A host's alerts of InfiniBand, each as `Probe: message`.
    async fn alerts(&self, n: usize) -> Vec<String> {
        let alerts = self.detail(n).await.alerts.into_iter().filter(|alert| alert.probe.starts_with("Ib"));
        alerts.map(|alert| format!("{}: {}", alert.probe, alert.message)).collect()
    }

    async fn overview(&self, host: &str) -> site::Fabric {
        self.operators
            .get_fabric(Request::new(site::GetFabricRequest { host: host.into() }))
            .await
            .unwrap()
            .into_inner()
    }
}

fn all_ports(partition: &IbPartitionId) -> Value {
    json!({ "all_ports_partition_id": partition })
}

fn active(table: &[u32]) -> PortReading {
    PortReading {
        link: Link::Active.into(),
        lid: 7,
        host_table: table.to_vec(),
        switch_table: table.to_vec(),
        ..Default::default()
    }
}

fn absent() -> PortReading {
    PortReading { link: Link::Absent.into(), ..Default::default() }
}
