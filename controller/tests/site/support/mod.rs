//! The one site that the controller's tests stand on: what it consists of, and what agents, tenants and operators ask of
//! it. [`TestSite`] stands still, [`ManagedSite`] has BMCs and is moved by the reconciler, [`Daemon`] is the whole program,
//! [`Guarded`] the same behind certificates. At a [`Desk`], an operator runs `sitectl`.

#[macro_use]
mod database;
mod daemon;
mod desk;
mod findings;
mod guarded;
mod history;
mod issuer;
mod managed;
mod messages;
mod nico_agent;
mod raw;
pub(crate) mod renamed;
mod vendors;

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use app::ops::OperationSettings;
use controller::{
    DirtyHosts, ForgeService, OthersFulfil, RuleSettings, Site, SiteFile, Timestamp, add_hosts, check_hosts,
    network::{SiteNetwork, create_vpc, peer_vpcs},
    store::{AddressPool, Event, EventKind, NewHost, Store, Transition, Tx, Virtualization, Vpc},
};
use proto::{
    MachineId, common,
    forge::{self, forge_server::Forge},
    health,
};
use tonic::{Request, Status};

pub(crate) use daemon::{Daemon, config, config_of, refused, start};
pub(crate) use database::{Database, lose_answer};
pub(crate) use desk::{Desk, Ended, sitectl};
pub(crate) use findings::{DAMAGED, repair_finding};
pub(crate) use guarded::{Guarded, ISSUER, Pair, Signer, now, write_tls};
pub(crate) use history::record_as_run_before;
pub(crate) use issuer::OidcIssuer;
pub(crate) use managed::{ManagedSite, Running, bmc_at, settings, vendor_at};
pub(crate) use messages::{
    acknowledgement, alert, allocation, allocation_without_dpus, for_virtual, healthy, instance_config, interface,
    interface_at,
};
pub(crate) use nico_agent::{Metadata, NicoAgent};
pub(crate) use raw::raw_call;
pub(crate) use testbed::{UEFI_PASSWORD, dpu_id as dpu, host_id as host};
pub(crate) use vendors::{DiscoveryImage, MachineBmcs};

/// DPUs of each host.
pub(crate) const DPUS: usize = 2;
/// Seconds that anything is waited for.
pub(crate) const PATIENCE: f64 = 60.0;

/// Waits until something is so.
pub(crate) async fn eventually(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    testbed::until(what, PATIENCE, async || Ok(holds().await.then_some(()))).await.unwrap();
}

/// The rules that this repository ships.
pub(crate) fn shipped_pack() -> PathBuf {
    testbed::workspace().join("rules/managed_host")
}

/// The shipped rules, without their tests, in a directory of their own.
pub(crate) fn copy_pack(to: &Path) {
    fs::create_dir(to).unwrap();
    for entry in fs::read_dir(shipped_pack()).unwrap().map(|entry| entry.unwrap().path()).filter(|path| path.is_file())
    {
        fs::copy(&entry, to.join(entry.file_name().unwrap())).unwrap();
    }
}

/// Changes a pack so that every free host is decided differently: it waits for something else.
pub(crate) fn change_pack(dir: &Path) {
    let ready = dir.join("ready.rhai");
    let text = fs::read_to_string(&ready).unwrap();
    assert!(text.contains("Nothing is requested"));
    let arm = r#"Nobody wants it").unless(|h| "wanted=yes" in h.host.labels).wait("Nothing is requested"#;
    fs::write(&ready, text.replace("Nothing is requested", arm)).unwrap();
}

/// A site that has nothing of what only some sites have.
pub(crate) fn bare_site() -> rules::Site {
    rules::Site {
        attestation: false.into(),
        bom_validation: false.into(),
        dpf: false.into(),
        hardware_health: rules::HardwareHealth::Disabled.into(),
        infiniband: false.into(),
        nvlink: false.into(),
        spdm: false.into(),
        supernics: false.into(),
        ..rules::Site::default()
    }
}

/// The shipped rules for a [`bare_site`].
pub(crate) fn rule_settings() -> RuleSettings {
    let (options, dir) = (rules::LoadOptions::default(), Some(shipped_pack()));
    RuleSettings { switches: bare_site(), options, dir, changed_share: 0.2, replace: false }
}

/// That of the BMCs in [`site_text`].
pub(crate) const SITE_FILE_PASSWORD: &str = "canary-Zq7-file";

pub(crate) const TENANT: &str = "tenant-a";

/// What tests hold of the site.
pub(crate) struct TestSite {
    pub(crate) store: Store,
    pub(crate) network: Arc<SiteNetwork>,
    pub(crate) forge: ForgeService,
    pub(crate) dirty: DirtyHosts,
    /// The site that `forge` serves.
    served: Site,
}

/// Returns the same site with other settings of its operations.
pub(crate) fn with_settings(site: &Site, edit: impl FnOnce(&mut OperationSettings)) -> Site {
    let mut settings = site.settings().clone();
    edit(&mut settings);
    site.clone().with_settings(settings)
}

/// A site file with so many hosts, counted from 1, of two DPUs each. Nobody answers for their BMCs.
pub(crate) fn site_text(hosts: usize) -> String {
    let mut text = "\
network:
  asn: 65001
  loopback_prefix: 10.180.62.0/24
  admin: {prefix: 10.180.60.0/24, vlan: 16}
  vni_pool: {first: 10000, last: 10999}
  vlan_pool: {first: 100, last: 199}
  route_servers: [10.180.61.5]
  site_fabric_prefixes: [10.0.0.0/8, 192.0.2.0/24, 198.51.100.0/24, 203.0.113.0/24]
  domain: site.example
  fnn:
    asn_pool: {first: 4200000000, last: 4200000099}
    vrf_loopback_prefix: 10.180.63.0/24
    common_internal_route_target: 65001:200
    tenant_host_asn: 65100
    leaf_session_password: canary-Zq7-leaf
    routing_profile: {leak_default_route_from_underlay: true, allowed_anycast_prefixes: [203.0.113.0/24]}
    routing_profiles: {closed: {route_target_imports: ['65001:7']}}
hosts:
"
    .to_owned();
    for n in 1..=hosts {
        text += &format!(
            "- name: host-{n}\n  machine_id: {}\n  initial_state: Ready\n  oob_macs: []\n  bmc: {{url: 'http://127.0.0.1:{n}', username: root, \
             password: {SITE_FILE_PASSWORD}}}\n  dpus:\n  - machine_id: {}\n  - machine_id: {}\n",
            host(n),
            dpu(n, 0),
            dpu(n, 1)
        );
    }
    text
}

/// The hosts of [`site_text`].
pub(crate) fn new_hosts(hosts: usize) -> Vec<NewHost> {
    let file = SiteFile::parse("site.yaml", &site_text(hosts)).unwrap();
    check_hosts(&file.hosts, &"Ready".into()).unwrap()
}

/// The network of [`site_text`].
pub(crate) fn site_network() -> Arc<SiteNetwork> {
    Arc::new(SiteFile::parse("site.yaml", &site_text(0)).unwrap().network.unwrap())
}

pub(crate) async fn add(store: &Store, network: &SiteNetwork, hosts: &[NewHost]) {
    add_hosts(store, Some(network), hosts, Timestamp::now()).await.unwrap();
}

impl TestSite {
    /// Two hosts, whose DPUs have said nothing yet.
    pub(crate) async fn start(url: &str) -> Self {
        Self::with_hosts(url, 2).await
    }

    pub(crate) async fn with_hosts(url: &str, hosts: usize) -> Self {
        let store = Store::open(url).await.unwrap();
        let network = site_network();
        add(&store, &network, &new_hosts(hosts)).await;
        let rules = Arc::new(rules::load_pack(&shipped_pack()).unwrap());
        Self::of(&Site::resume(store, Some(network), rule_settings(), rules))
    }

    pub(crate) fn of(site: &Site) -> Self {
        // Agents with a metadata service, and a boot server.
        let others = [OthersFulfil::Ipxe, OthersFulfil::PhoneHome, OthersFulfil::UserData, OthersFulfil::Keysets];
        let served = with_settings(site, |settings| settings.delegated = others.into());
        Self {
            store: site.store().clone(),
            network: site.network().unwrap().clone(),
            forge: ForgeService::of(&served),
            dirty: site.dirty().clone(),
            served,
        }
    }

    /// Returns a server for the same site that obeys other settings.
    pub(crate) fn forge_with(&self, edit: impl FnOnce(&mut OperationSettings)) -> ForgeService {
        ForgeService::of(&with_settings(&self.served, edit))
    }

    /// Adds hosts, or what has changed of them, as the site file and operators do.
    pub(crate) async fn add(&self, hosts: &[NewHost]) {
        add(&self.store, &self.network, hosts).await;
    }

    /// Changes the database in one transaction.
    pub(crate) async fn write<T>(&self, change: impl AsyncFnOnce(&mut Tx) -> T) -> T {
        let mut tx = self.store.write().await.unwrap();
        let done = change(&mut tx).await;
        tx.commit().await.unwrap();
        done
    }

    pub(crate) async fn forget_dpu(&self, dpu: &MachineId) {
        self.write(async |tx| tx.forget_dpu(dpu).await.unwrap()).await;
    }

    pub(crate) async fn forget_host(&self, n: usize) {
        self.write(async |tx| tx.forget_host(&host(n)).await.unwrap()).await;
    }

    /// Releases an instance without a look at its DPUs or at its BMC's accounts, as no rule can.
    pub(crate) async fn drop_instance(&self, id: &common::InstanceId) {
        let id = id.value.parse().unwrap();
        self.write(async |tx| {
            let host = tx.instance(id).await.unwrap().unwrap().host;
            tx.release_instance(id).await.unwrap();
            tx.remove_finding(&host, fleet::FindingId::BMC_ACCOUNTS_DUE).await.unwrap();
        })
        .await;
    }

    /// The discovery image has cleaned host `n` after its tenant.
    pub(crate) async fn clean(&self, n: usize) {
        let cleaned = Event { kind: EventKind::Cleaned, at: Timestamp::now(), arguments: BTreeMap::new() };
        self.write(async |tx| tx.put_event(&host(n), &cleaned).await.unwrap()).await;
    }

    /// Addresses that instances hold.
    pub(crate) async fn instance_addresses(&self) -> Vec<String> {
        let held = self.store.read().await.unwrap().addresses().await.unwrap();
        let held = held.into_iter().filter(|held| held.pool == AddressPool::Instance);
        held.map(|held| held.address.to_string()).collect()
    }

    pub(crate) async fn vpc(&self, name: &str, prefixes: &[&str]) -> Vpc {
        self.vpc_of(Virtualization::Etv, name, prefixes).await
    }

    pub(crate) async fn vpc_of(&self, virtualization: Virtualization, name: &str, prefixes: &[&str]) -> Vpc {
        let prefixes: Vec<_> = prefixes.iter().map(|prefix| prefix.parse().unwrap()).collect();
        let mut tx = self.store.write().await.unwrap();
        let vpc = create_vpc(&mut tx, &self.network, name, TENANT, virtualization, &prefixes, Timestamp::now())
            .await
            .unwrap();
        tx.commit().await.unwrap();
        vpc
    }

    pub(crate) async fn config(&self, dpu: &MachineId) -> Result<forge::ManagedHostNetworkConfigResponse, Status> {
        let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some(dpu.into()) };
        Ok(self.forge.get_managed_host_network_config(Request::new(request)).await?.into_inner())
    }

    pub(crate) async fn report(&self, status: forge::DpuNetworkStatus) -> Result<(), Status> {
        self.forge.record_dpu_network_status(Request::new(status)).await.map(drop)
    }

    /// A healthy report of what the DPU is told to run now.
    pub(crate) async fn acknowledge(&self, dpu: &MachineId) {
        let config = self.config(dpu).await.unwrap();
        self.report(acknowledgement(dpu, &config)).await.unwrap();
    }

    pub(crate) async fn acknowledge_all(&self, n: usize) {
        for place in 0..DPUS {
            self.acknowledge(&dpu(n, place)).await;
        }
    }

    pub(crate) async fn allocate(&self, request: forge::InstanceAllocationRequest) -> Result<forge::Instance, Status> {
        Ok(self.forge.allocate_instance(Request::new(request)).await?.into_inner())
    }

    /// Gives host `n` to a tenant, with one interface in the first prefix of a VPC.
    pub(crate) async fn rent(&self, n: usize, vpc: &Vpc) -> forge::Instance {
        self.allocate(allocation(n, vec![interface(&vpc.prefixes[0])])).await.unwrap()
    }

    pub(crate) async fn update(
        &self,
        id: &common::InstanceId,
        config: forge::InstanceConfig,
    ) -> Result<forge::Instance, Status> {
        let request = forge::InstanceConfigUpdateRequest {
            instance_id: Some(id.clone()),
            config: Some(config),
            ..Default::default()
        };
        Ok(self.forge.update_instance_config(Request::new(request)).await?.into_inner())
    }

    pub(crate) async fn release(&self, id: &common::InstanceId) -> Result<(), Status> {
        let request = forge::InstanceReleaseRequest { id: Some(id.clone()), ..Default::default() };
        self.forge.release_instance(Request::new(request)).await.map(drop)
    }

    /// Begins or ends the peering of two VPCs, by their names.
    pub(crate) async fn peer(&self, one: &str, other: &str, peered: bool) -> Result<(), String> {
        let mut tx = self.store.write().await.unwrap();
        let vpcs = tx.vpcs().await.unwrap();
        let named = |name: &str| vpcs.iter().find(|vpc| vpc.name == name).unwrap();
        let done = peer_vpcs(&mut tx, named(one), named(other), peered, Timestamp::now()).await;
        done.map_err(|error| error.to_string())?;
        tx.commit().await.unwrap();
        Ok(())
    }

    pub(crate) async fn instance(&self, id: &common::InstanceId) -> forge::Instance {
        let request = forge::InstancesByIdsRequest { instance_ids: vec![id.clone()] };
        let mut found = self.forge.find_instances_by_ids(Request::new(request)).await.unwrap().into_inner();
        found.instances.remove(0)
    }

    /// Moves a host to a state, as the reconciler would.
    pub(crate) async fn put_in_state(&self, host: &MachineId, state: &str) {
        self.put_in_state_at(host, state, Timestamp::now()).await;
    }

    pub(crate) async fn put_in_state_at(&self, host: &MachineId, state: &str, at: Timestamp) {
        self.go(host, Transition { to: state.into(), ..Default::default() }, at).await;
    }

    /// Commits a transition of a host, whatever the rules say.
    pub(crate) async fn go(&self, host: &MachineId, transition: Transition, at: Timestamp) {
        self.write(async |tx| {
            let version = tx.life(host).await.unwrap().version;
            tx.commit_transition(host, version, &transition, at).await.unwrap();
        })
        .await;
        self.dirty.mark(host.clone());
    }

    /// Puts a host on its tenant's network, or back on the admin network, as the reconciler would.
    pub(crate) async fn use_admin_network(&self, id: &MachineId, admin: bool) {
        self.write(async |tx| {
            let host = tx.host(id).await.unwrap().unwrap();
            tx.set_host_network(id, host.desired_network_version, admin, None, Timestamp::now()).await.unwrap();
        })
        .await;
    }

    /// Puts a health report on a machine.
    pub(crate) async fn put_report(
        &self,
        machine: &MachineId,
        source: &str,
        mode: forge::HealthReportApplyMode,
        alerts: Vec<health::HealthProbeAlert>,
    ) -> Result<(), Status> {
        let report = health::HealthReport { source: source.into(), alerts, ..Default::default() };
        let request = forge::InsertMachineHealthReportRequest {
            machine_id: Some(machine.into()),
            health_report_entry: Some(forge::HealthReportEntry { report: Some(report), mode: mode as i32 }),
        };
        self.forge.insert_machine_health_report(Request::new(request)).await.map(drop)
    }

    /// Has an instance on host 1 in use: all rules and DPUs have done their part.
    pub(crate) async fn put_in_use(&self) {
        self.put_in_state(&host(1), "Assigned/Ready").await;
        self.use_admin_network(&host(1), false).await;
        self.acknowledge_all(1).await;
    }
}

/// A healthy site with an ETV VPC of two prefixes.
pub(crate) async fn ready_site(database: &Database) -> (TestSite, Vpc) {
    let site = TestSite::start(&database.url).await;
    let vpc = site.vpc("blue", &["192.0.2.0/24", "198.51.100.0/24"]).await;
    site.acknowledge_all(1).await;
    site.acknowledge_all(2).await;
    (site, vpc)
}
