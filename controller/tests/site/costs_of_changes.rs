//! What changes, refusals and lists cost does not grow with the site, and a change of many instances needs few statements.

use std::{collections::BTreeMap, sync::Arc};

use controller::{
    Config, Reconciler, Redfish, RedfishSettings, SiteFile, SiteService, Timestamp, check_hosts,
    store::{NewHost, Store, Vpc},
};
use futures_util::FutureExt as _;
use proto::{
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use tonic::{Code, Request};

use crate::{
    costs::large_site,
    support::{
        Database, PATIENCE, TENANT, TestSite, allocation, config, dpu, healthy, host, interface, shipped_pack, start,
    },
};

on_each_database! {
    a_change_costs_the_same_once_the_site_has_grown,
    a_large_vpc_is_changed_with_few_statements,
    a_group_of_many_vpcs_has_each_instance_read_once,
    very_many_instances_get_their_versions_in_slices,
    new_rules_mark_only_the_hosts_that_they_touch,
}

/// Statements, rows and decisions.
type Cost = [u64; 3];

/// A site whose hosts are decided only when a test says so, so that each count is exact.
struct CountedSite {
    site: TestSite,
    operators: SiteService,
    reconciler: Reconciler,
    url: String,
}

/// Nobody answers for their BMCs, so they have none.
fn hosts(count: usize) -> Vec<NewHost> {
    let file = SiteFile::parse("site.yaml", &large_site(count)).unwrap();
    let new = check_hosts(&file.hosts, &"Ready".into()).unwrap().into_iter();
    new.map(|host| NewHost { bmc: Default::default(), ..host }).collect()
}

/// The shipped rules without their tests, with everything a line further down, and with one replacement.
fn changed_rules(old: &str, new: &str) -> site::ApplyRulesRequest {
    let files = controller::read_pack_dir(&shipped_pack()).unwrap().into_iter();
    let files = files.filter(|file| file.path.ends_with(".rhai"));
    let files =
        files.map(|file| site::RuleFile { path: file.path, text: format!("\n{}", file.text.replace(old, new)) });
    site::ApplyRulesRequest { files: files.collect(), force: true, ..Default::default() }
}

impl CountedSite {
    async fn start(database: &Database) -> Self {
        let store = Store::open(&database.url).await.unwrap();
        let network = SiteFile::parse("site.yaml", &large_site(0)).unwrap().network.map(Arc::new);
        let site = controller::Site::open(store, network, crate::support::rule_settings()).await.unwrap();
        let bmc = Arc::new(Redfish::new(&RedfishSettings::default()).unwrap());
        let reconciler = site.reconciler(bmc, site.reconcile_settings());
        Self { site: TestSite::of(&site), operators: SiteService::of(&site), reconciler, url: database.url.clone() }
    }

    /// Creates or changes a group.
    async fn put_group(&self, name: &str, stateful_egress: bool) {
        let (name, tenant_organization_id) = (name.to_owned(), TENANT.to_owned());
        let group = site::SecurityGroup { name, tenant_organization_id, stateful_egress, ..Default::default() };
        self.operators.put_security_group(Request::new(group)).await.unwrap();
    }

    /// The request for an instance on host `n` with a group of its own, in a VPC of its own that has no other address.
    async fn prepare_instance(&self, n: usize) -> forge::InstanceAllocationRequest {
        self.site.acknowledge_all(n).await;
        let vpc = self.site.vpc(&format!("vpc-{n}"), &[&format!("10.64.{n}.0/30")]).await;
        self.put_group(&format!("group-{n}"), false).await;
        let mut request = allocation(n, vec![interface(&vpc.prefixes[0])]);
        request.config.as_mut().unwrap().network_security_group_id = Some(format!("group-{n}"));
        request
    }

    /// Adds so many hosts with instances in the VPC `blue`, and returns the empty VPC `red`.
    async fn fill_blue(&self, instances: usize) -> Vpc {
        let (site, numbers) = (&self.site, Vec::from_iter(1..=instances));
        site.add(&hosts(instances)).await;
        let blue = site.vpc("blue", &["10.64.0.0/16"]).await;
        let request = |n: &usize| forge::InstanceAllocationRequest {
            allow_unhealthy_machine: true,
            ..allocation(*n, vec![interface(&blue.prefixes[0])])
        };
        for some in numbers.chunks(100) {
            let all = forge::BatchInstanceAllocationRequest { instance_requests: some.iter().map(request).collect() };
            futures_util::future::join_all(some.iter().map(|n| site.acknowledge_all(*n))).await;
            site.forge.allocate_instances(Request::new(all)).await.unwrap();
        }
        site.vpc("red", &["10.65.0.0/16"]).await
    }

    fn marked(&self) -> Vec<proto::MachineId> {
        let marked = [self.site.dirty.take().now_or_never(), self.site.dirty.take_routine().now_or_never()];
        marked.into_iter().flatten().flatten().collect()
    }

    fn used(&self) -> Cost {
        let load = self.site.store.load();
        [load.statements(), load.rows(), self.reconciler.counters().figures().decisions]
    }

    /// What a call costs, with one look at each host that it marks.
    async fn cost<T>(&self, call: impl Future<Output = T>) -> Cost {
        self.marked();
        let before = self.used();
        call.await;
        for host in self.marked() {
            self.reconciler.evaluate(&host).await.unwrap();
        }
        let after = self.used();
        [0, 1, 2].map(|place| after[place] - before[place])
    }

    /// Grows the site to `size` hosts, of which each fifth from `first` to 200 gets an instance. Then makes each kind of call
    /// once, about the hosts after `first`.
    async fn costs(&self, first: usize, size: usize) -> BTreeMap<&'static str, Cost> {
        let (site, operators, all) = (&self.site, &self.operators, hosts(size + 1));
        site.add(&all[..size]).await;
        for n in (first..size.min(200)).step_by(5) {
            site.allocate(self.prepare_instance(n).await).await.unwrap();
        }
        let (rented, other) = (first + 1, first + 2);
        let request = self.prepare_instance(rented).await;
        site.acknowledge_all(other).await;
        let mut costs = BTreeMap::new();
        costs.insert("allocation", self.cost(async { site.allocate(request.clone()).await.unwrap() }).await);
        let full = forge::InstanceAllocationRequest { machine_id: Some((&host(other)).into()), ..request };
        let refused = async { assert_eq!(site.allocate(full).await.unwrap_err().code(), Code::ResourceExhausted) };
        costs.insert("allocation in a full prefix", self.cost(refused).await);
        let status = forge::DpuNetworkStatus { dpu_agent_version: Some("other".into()), ..healthy(&dpu(other, 0)) };
        costs.insert("changed report", self.cost(async { site.report(status).await.unwrap() }).await);
        costs.insert("changed group", self.cost(self.put_group(&format!("group-{rented}"), true)).await);
        costs.insert("new host", self.cost(site.add(&all[size..])).await);
        let overlap = async {
            let (name, tenant_organization_id) = ("red".to_owned(), TENANT.to_owned());
            let prefixes = vec![format!("10.64.{rented}.0/24")];
            let request = site::CreateVpcRequest { name, tenant_organization_id, prefixes, ..Default::default() };
            let refusal = operators.create_vpc(Request::new(request)).await.unwrap_err();
            assert!(refusal.message().ends_with(&format!("of VPC `vpc-{rented}`")), "{refusal}");
        };
        costs.insert("overlapping VPC", self.cost(overlap).await);
        let release = async {
            let request = site::ReleaseAddressRequest { address: format!("10.64.{rented}.2") };
            let refusal = operators.release_address(Request::new(request)).await.unwrap_err();
            assert_eq!(refusal.code(), Code::FailedPrecondition);
        };
        costs.insert("release of an address", self.cost(release).await);
        let lists = async {
            operators.list_hosts(Request::new(Default::default())).await.unwrap();
            operators.list_dpus(Request::new(Default::default())).await.unwrap();
            operators.list_vpcs(Request::new(Default::default())).await.unwrap();
            operators.list_security_groups(Request::new(Default::default())).await.unwrap();
            operators
                .list_rack_reports(Request::new(site::ListRackReportsRequest { rack: "r7".into() }))
                .await
                .unwrap();
            site.forge.find_instance_ids(Request::new(Default::default())).await.unwrap();
        };
        costs.insert("lists", self.cost(lists).await);
        costs.insert("metrics", self.cost(async { site.store.stats(Timestamp::now()).await.unwrap() }).await);
        let dry_run = async {
            let request = site::ApplyRulesRequest { dry_run: true, ..changed_rules("", "") };
            let answer = operators.apply_rules(Request::new(request)).await.unwrap().into_inner();
            assert_eq!(answer.hosts_evaluated as usize, size + 1, "{answer:?}");
        };
        costs.insert("dry run", self.cost(dry_run).await);
        let restarted = Store::open(&self.url).await.unwrap();
        restarted.stats(Timestamp::now()).await.unwrap();
        costs.insert("start, in statements", [restarted.load().statements(), 0, 0]);
        costs
    }
}

async fn a_change_costs_the_same_once_the_site_has_grown(database: &Database) {
    let site = CountedSite::start(database).await;
    let small = site.costs(1, 10).await;
    let large = site.costs(21, 1_000).await;
    assert_eq!(large, small, "statements, rows and decisions");
    assert_eq!([large["lists"], large["metrics"]], [[0; 3]; 2]);
    for change in ["allocation", "changed report", "changed group"] {
        assert_eq!(large[change][2], 1, "decisions after: {change}");
    }
}

async fn a_large_vpc_is_changed_with_few_statements(database: &Database) {
    const INSTANCES: usize = 100;
    let counted = CountedSite::start(database).await;
    let (site, red) = (&counted.site, counted.fill_blue(INSTANCES).await);
    for (peered, version) in [(true, 2), (false, 3)] {
        let [before, ..] = counted.used();
        site.peer("blue", "red", peered).await.unwrap();
        let statements = counted.used()[0] - before;
        assert!(statements < INSTANCES as u64 / 2, "{statements} statements");
        let mut tx = site.store.read().await.unwrap();
        for instance in tx.instances().await.unwrap() {
            let newest = tx.instance_history(instance.id).await.unwrap().remove(0).desired_instance_version;
            assert_eq!((newest, newest.number()), (instance.desired_instance_version, version));
        }
    }
    assert_eq!(site.store.read().await.unwrap().vpc_holders(red.id).await.unwrap().len(), INSTANCES);
}

async fn new_rules_mark_only_the_hosts_that_they_touch(database: &Database) {
    let counted = CountedSite::start(database).await;
    counted.site.add(&hosts(3)).await;
    counted.site.put_in_state(&host(3), "Failed").await;
    for n in 1..=3 {
        counted.site.acknowledge_all(n).await;
        counted.reconciler.evaluate(&host(n)).await.unwrap();
    }
    counted.marked();
    for (old, new, expected) in [
        ("", "", &[][..]),
        ("Waiting for machine validation to end", "Validating", &[]),
        ("Nothing is requested", "Idle", &[1, 2]),
        ("h.requests.force_delete", "h.requests.force_delete && !h.instance.present", &[1, 2, 3]),
    ] {
        let verdict = counted.operators.apply_rules(Request::new(changed_rules(old, new))).await.unwrap().into_inner();
        assert!(verdict.applied, "{verdict:?}");
        assert_eq!(counted.marked(), expected.iter().map(|n| host(*n)).collect::<Vec<_>>(), "{new}");
    }
}

async fn a_group_of_many_vpcs_has_each_instance_read_once(database: &Database) {
    let counted = CountedSite::start(database).await;
    let site = &counted.site;
    site.add(&hosts(32)).await;
    counted.put_group("shared", false).await;
    let mut rows = Vec::new();
    for (numbers, stateful_egress) in [(1..=8, true), (9..=32, false)] {
        for n in numbers {
            site.acknowledge_all(n).await;
            let vpc = site.vpc(&format!("vpc-{n}"), &[&format!("10.64.{n}.0/30")]).await;
            site.write(async |tx| tx.set_vpc_security_group(vpc.id, Some("shared")).await.unwrap()).await;
            site.allocate(allocation(n, vec![interface(&vpc.prefixes[0])])).await.unwrap();
        }
        let before = site.store.load().rows();
        counted.put_group("shared", stateful_egress).await;
        rows.push(site.store.load().rows() - before);
    }
    assert!(rows[1] <= 4 * rows[0], "four times the instances take {rows:?} rows");
}

async fn very_many_instances_get_their_versions_in_slices(database: &Database) {
    const INSTANCES: usize = 201;
    let counted = CountedSite::start(database).await;
    let (site, operators, red) = (&counted.site, &counted.operators, counted.fill_blue(INSTANCES).await);
    let with_version = async |number| {
        let instances = site.store.read().await.unwrap().instances().await.unwrap();
        instances.iter().filter(|instance| instance.desired_instance_version.number() == number).count()
    };
    // The first one runs.
    let id = site.store.read().await.unwrap().instance_on(&host(1)).await.unwrap().unwrap().id.into();
    let read = site.store.read().await.unwrap().host(&host(1)).await.unwrap().unwrap().desired_network_version;
    site.write(async |tx| tx.set_host_network(&host(1), read, false, None, Timestamp::now()).await.unwrap()).await;
    let once_confirmed = async || {
        site.acknowledge_all(1).await;
        let status = site.instance(&id).await.status.unwrap();
        (status.configs_synced(), status.network.unwrap().interfaces[0].state())
    };
    let applied = (forge::SyncState::Synced, forge::InterfaceState::Applied);
    assert_eq!(once_confirmed().await, applied);
    let request = site::PeerVpcsRequest { vpc: "blue".into(), peer: "red".into(), end: false };
    let mut request = Request::new(request);
    let author = store::Author { name: "an operator".into(), ..Default::default() };
    request.extensions_mut().insert(app::ops::Caller::new(app::ops::Role::Operator, Some(author)));
    operators.peer_vpcs(request).await.unwrap();
    assert_eq!(once_confirmed().await, (forge::SyncState::Pending, forge::InterfaceState::Pending));
    let of_host = store::AuditFilter { host: "host-7", kind: "peer", ..Default::default() };
    assert_eq!(site.store.read().await.unwrap().audit_events(&of_host, 10).await.unwrap().len(), 1);
    counted.marked();
    for expected in [100, 100, 1, 0] {
        site.store.renew_next_slice(&site.dirty).await.unwrap();
        assert_eq!(counted.marked().len(), expected);
    }
    assert_eq!(with_version(2).await, INSTANCES);
    assert_eq!(once_confirmed().await, applied);

    // As if the controller had died after these changes: all DPUs have confirmed their versions, and still have the peer.
    for peered in [false, true, false] {
        site.peer("blue", "red", peered).await.unwrap();
    }
    assert_eq!(with_version(2).await, INSTANCES);
    let delete = site::DeleteVpcRequest { vpc: red.name };
    let refusal = operators.delete_vpc(Request::new(delete)).await.unwrap_err();
    assert!(refusal.message().contains("has yet to be told that a peering with it ended"), "{refusal}");
    let released = site.store.read().await.unwrap().instance_on(&host(7)).await.unwrap().unwrap().id;
    site.write(async |tx| tx.release_instance(released).await.unwrap()).await;

    let dir = testbed::test_dir();
    let config = Config { database: database.url.clone(), new_site: false, site_file: None, ..config(dir.path(), "") };
    let next = start(dir.path(), config).await;
    let is_done = async || Ok((with_version(3).await == INSTANCES - 1).then_some(()));
    testbed::until("the next controller to go on", 4.0 * PATIENCE, is_done).await.unwrap();
    next.stop().await;
    let mut tx = site.store.read().await.unwrap();
    let instance = tx.instance_on(&host(INSTANCES)).await.unwrap().unwrap();
    let history = tx.instance_history(instance.id).await.unwrap();
    let causes = history.iter().filter(|entry| entry.author == "an operator").map(|entry| entry.cause.as_str());
    assert_eq!(causes.collect::<Vec<_>>(), ["a peering of VPCs ended", "VPCs were peered"]);
}
