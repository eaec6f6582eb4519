//! A controller in the test's process, whose DPUs confirm whatever it says.

use std::{
    cell::RefCell,
    sync::{Arc, LazyLock},
};

use agent::render::{self, DhcpServer, DhcpSettings, Environment, NetworkConfig, Templates};
use controller::{
    ForgeService, RuleSettings, SiteFile, SiteService, Timestamp, add_hosts, check_hosts,
    network::{self, HostPort, SiteNetwork},
    store::{Quarantine, SecurityGroup, Store, Tx, Virtualization, Vpc},
};
use proto::{
    ConfigVersion,
    forge::{self, forge_server::Forge as _, instance_interface_config::NetworkDetails},
};
use testbed::{AccessLists, acknowledgement, dpu_id, host_id};
use tonic::{Request, Status};

static RULES: LazyLock<Arc<rules::RuleSet>> =
    LazyLock::new(|| Arc::new(rules::load_pack(&testbed::workspace().join("rules/managed_host")).unwrap()));
static TEMPLATES: LazyLock<Templates> = LazyLock::new(|| Templates::embedded().unwrap());
pub(crate) const HOSTS: usize = 3;

pub(crate) struct Site {
    pub(crate) store: Store,
    pub(crate) network: Arc<SiteNetwork>,
    pub(crate) forge: ForgeService,
    pub(crate) operators: SiteService,
    groups: RefCell<Vec<SecurityGroup>>,
}

/// The `network` of the example site file, with the keys of `changes` replaced; a null removes one.
pub(crate) fn example_network(changes: &str) -> Result<SiteNetwork, String> {
    let example = std::fs::read_to_string(testbed::workspace().join("controller/site.example.yaml")).unwrap();
    let mut network = serde_yaml::from_str::<serde_yaml::Value>(&example).unwrap()["network"].clone();
    for (key, value) in serde_yaml::from_str::<serde_yaml::Mapping>(changes).unwrap() {
        network[key] = value;
    }
    let file = serde_yaml::to_string(&serde_yaml::Mapping::from_iter([("network".into(), network)])).unwrap();
    SiteFile::parse("site.yaml", &file).map(|file| file.network.unwrap()).map_err(|error| error.to_string())
}

/// An interface in a prefix of a VPC: the physical one of the primary DPU, or a virtual function.
pub(crate) fn interface(vpc: &Vpc, prefix: usize, function: Option<u32>) -> forge::InstanceInterfaceConfig {
    forge::InstanceInterfaceConfig {
        network_details: Some(NetworkDetails::VpcPrefixId(vpc.prefixes[prefix].id.into())),
        function_type: function.is_some().into(),
        virtual_function_id: function,
        ..Default::default()
    }
}

impl Site {
    /// A site of [`HOSTS`] hosts with two DPUs each, on [`example_network`].
    pub(crate) async fn start(changes: &str) -> Self {
        Self::try_start(changes).await.unwrap_or_else(|error| panic!("{error}"))
    }

    /// The same, unless the controller refuses the settings.
    pub(crate) async fn try_start(changes: &str) -> Result<Self, String> {
        let network = Arc::new(example_network(changes)?);
        let host = |n| {
            let (id, first, second) = (host_id(n), dpu_id(n, 0), dpu_id(n, 1));
            format!(
                "- {{name: host-{n}, machine_id: {id}, bmc: {{url: 'http://127.0.0.1:{n}'}}, \
                 dpus: [{{machine_id: {first}}}, {{machine_id: {second}}}]}}\n"
            )
        };
        let file = SiteFile::parse("site.yaml", &format!("hosts:\n{}", (1..=HOSTS).map(host).collect::<String>()));
        let hosts = check_hosts(&file.unwrap().hosts, &"Ready".into()).unwrap();
        let store = Store::open("sqlite::memory:").await.unwrap();
        network::adopt_settings(&store, &network, Timestamp::now()).await.map_err(|error| error.to_string())?;
        add_hosts(&store, Some(&network), &hosts, Timestamp::now()).await.unwrap();
        let switches = rules::Site {
            attestation: false.into(),
            bom_validation: false.into(),
            dpf: false.into(),
            hardware_health: rules::HardwareHealth::Disabled.into(),
            infiniband: false.into(),
            nvlink: false.into(),
            spdm: false.into(),
            supernics: false.into(),
            ..Default::default()
        };
        let settings =
            RuleSettings { switches, options: Default::default(), dir: None, changed_share: 0.2, replace: false };
        let app = controller::Site::resume(store.clone(), Some(Arc::clone(&network)), settings, Arc::clone(&RULES));
        let (forge, operators) = (ForgeService::of(&app), SiteService::of(&app));
        let site = Self { store, network, forge, operators, groups: RefCell::default() };
        for dpu in (1..=HOSTS).flat_map(|n| [(n, 0), (n, 1)]) {
            let report = acknowledgement(&dpu_id(dpu.0, dpu.1), &site.response(dpu, true).await);
            site.forge.record_dpu_network_status(Request::new(report)).await.unwrap();
        }
        Ok(site)
    }

    pub(crate) async fn write<T>(&self, change: impl AsyncFnOnce(&mut Tx) -> T) -> T {
        let mut tx = self.store.write().await.unwrap();
        let done = change(&mut tx).await;
        tx.commit().await.unwrap();
        done
    }

    pub(crate) async fn try_vpc(&self, name: &str, tenant: &str, routed: bool, prefixes: &str) -> Result<Vpc, String> {
        let prefixes: Vec<_> = prefixes.split_whitespace().map(|text| text.parse().unwrap()).collect();
        let kind = if routed { Virtualization::Fnn } else { Virtualization::Etv };
        let create = async |tx: &mut Tx| {
            network::create_vpc(tx, &self.network, name, tenant, kind, &prefixes, Timestamp::now()).await
        };
        self.write(create).await.map_err(|error| error.to_string())
    }

    pub(crate) async fn vpc(&self, name: &str, tenant: &str, routed: bool, prefixes: &str) -> Vpc {
        self.try_vpc(name, tenant, routed, prefixes).await.unwrap()
    }

    /// Gives a VPC a group with rules as people write them.
    pub(crate) async fn group(&self, vpc: &Vpc, stateful_egress: bool, rules: &str) {
        let rules = example_network(&format!("policy_overrides: {rules}")).unwrap_or_else(|error| panic!("{error}"));
        let group = SecurityGroup {
            name: format!("of-{}", vpc.name),
            tenant: vpc.tenant.clone(),
            version: ConfigVersion::first(1),
            stateful_egress,
            rules: rules.policy_overrides,
            created_at: Timestamp::now(),
        };
        self.write(async |tx| {
            let group = network::put_security_group(tx, group, Timestamp::now()).await.unwrap();
            network::attach_security_group(tx, vpc, Some(&group.name), Timestamp::now()).await.unwrap();
            self.groups.borrow_mut().push(group);
        })
        .await;
    }

    /// Gives host `n` to a tenant, and connects it.
    pub(crate) async fn rent(
        &self,
        n: usize,
        tenant: &str,
        interfaces: Vec<forge::InstanceInterfaceConfig>,
    ) -> Result<forge::Instance, Status> {
        let config = forge::InstanceConfig {
            tenant: Some(forge::TenantConfig { tenant_organization_id: tenant.into(), ..Default::default() }),
            network: Some(forge::InstanceNetworkConfig { interfaces, auto: false }),
            ..Default::default()
        };
        let machine_id = Some((&host_id(n)).into());
        let request = forge::InstanceAllocationRequest { machine_id, config: Some(config), ..Default::default() };
        let instance = self.forge.allocate_instance(Request::new(request)).await?.into_inner();
        self.connect(n, false).await;
        Ok(instance)
    }

    /// Puts a host on its tenant's network, as the rules would.
    pub(crate) async fn connect(&self, n: usize, quarantined: bool) {
        self.write(async |tx| {
            let host = tx.host(&host_id(n)).await.unwrap().unwrap();
            let quarantine = quarantined.then_some(Quarantine { reason: None });
            let version = host.desired_network_version;
            tx.set_host_network(&host.id, version, false, quarantine.as_ref(), Timestamp::now()).await.unwrap();
        })
        .await;
    }

    pub(crate) async fn release(&self, instance: &forge::Instance) {
        let request = forge::InstanceReleaseRequest { id: instance.id.clone(), ..Default::default() };
        self.forge.release_instance(Request::new(request)).await.unwrap();
    }

    /// What a DPU, by host and position, is told: our agent, or one that does not read the walls.
    pub(crate) async fn response(&self, dpu: (usize, usize), is_ours: bool) -> forge::ManagedHostNetworkConfigResponse {
        let dpu_machine_id = Some((&dpu_id(dpu.0, dpu.1)).into());
        let mut request = Request::new(forge::ManagedHostNetworkConfigRequest { dpu_machine_id });
        if is_ours {
            request.metadata_mut().insert(proto::READS_WALLS, "1".parse().unwrap());
        }
        self.forge.get_managed_host_network_config(request).await.unwrap().into_inner()
    }

    /// NVUE's file for the primary DPU of host `n`.
    pub(crate) async fn nvue(&self, n: usize) -> String {
        let config = NetworkConfig::try_from(&self.response((n, 0), true).await).unwrap();
        let dhcp = DhcpSettings { server: DhcpServer::None, ..Default::default() };
        render::files(&config, &Environment { dhcp, ..Default::default() }, &TEMPLATES).unwrap().nvue
    }

    /// NVUE's file for a DPU, if the agent takes its configuration and can render it, with that of the DHCP server.
    pub(crate) async fn rendered(&self, dpu: (usize, usize)) -> Result<String, String> {
        let config = NetworkConfig::try_from(&self.response(dpu, true).await).map_err(|error| error.to_string())?;
        let dhcp = DhcpSettings { ipv6: true, ..Default::default() };
        let proved = render::proved_files(&config, &Environment { dhcp, ..Default::default() }, &[], &TEMPLATES);
        let proved = proved.map_err(|error| error.to_string())?;
        if proved.lost_ways.is_empty() { Ok(proved.files.nvue) } else { Err(proved.lost_ways.join("\n")) }
    }

    pub(crate) async fn lists(&self, n: usize) -> AccessLists {
        AccessLists::of(&self.nvue(n).await)
    }

    /// Calls `look` with the ports of host `n`, as the controller judges them.
    pub(crate) async fn ports<T>(&self, n: usize, look: impl FnOnce(&[HostPort<'_>]) -> T) -> T {
        let mut tx = self.store.read().await.unwrap();
        let (record, vpcs) = (tx.host_record(&host_id(n)).await.unwrap(), tx.vpcs().await.unwrap());
        let groups = self.groups.borrow();
        look(&HostPort::all_of(&self.network, &record, &Vec::from_iter(&vpcs), &Vec::from_iter(&*groups)))
    }
}
