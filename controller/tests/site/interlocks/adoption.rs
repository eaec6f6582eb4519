//! An instance that came after the backup is made again from its DPUs' reports, and its network stays as it is.

mod quarantines;

use app::ops::{Caller, ConfigPoll, Role};
use controller::Config;
use prost::Message as _;
use proto::{
    common,
    forge::{self, ManagedHostNetworkConfigResponse as DpuConfig},
    site::{self, site_server::Site as _},
    tenants,
};
use tonic::Request;

use super::{
    database::{accept, resume},
    hold, reach, settle,
};
use crate::support::{
    DPUS, ManagedSite, TENANT, acknowledgement, allocation, dpu, for_virtual, host, interface, interface_at, settings,
};

struct Backup(tempfile::TempDir);

fn database_of(site: &ManagedSite) -> Config {
    Config { database: site.database.url.clone(), ..Config::default() }
}

impl Backup {
    async fn of(site: &ManagedSite) -> Self {
        let dir = tempfile::tempdir().unwrap();
        ::store::back_up(&database_of(site), &dir.path().join("backup")).await.unwrap();
        Self(dir)
    }

    /// Returns the restored site, and what the DPUs of the first hosts report to it.
    async fn restore(&self, site: ManagedSite, hosts: usize) -> (ManagedSite, Vec<forge::DpuNetworkStatus>) {
        let mut reports = Vec::new();
        for n in 1..=hosts {
            for place in 0..DPUS {
                reports.push(report_of(&site, n, place).await);
            }
        }
        site.store.close().await;
        ::store::restore(&database_of(&site), &self.0.path().join("backup"), "ada", "").await.unwrap();
        let site = site.reopen().await;
        site.store.load_pause().await.unwrap();
        (site, reports)
    }

    async fn restore_and_hear(&self, site: ManagedSite, hosts: usize) -> ManagedSite {
        let (site, reports) = self.restore(site, hosts).await;
        for report in reports {
            site.report(report).await.unwrap();
        }
        site
    }
}

/// Returns the configuration that this product's agent gets.
async fn config_of(site: &ManagedSite, n: usize, place: usize) -> DpuConfig {
    let poll = ConfigPoll { reads_walls: true, ..ConfigPoll::default() };
    let answer = site.app.operations().dpu_config(&Caller::new(Role::Anybody, None), &dpu(n, place), poll).await;
    DpuConfig::decode(answer.unwrap().encoded).unwrap()
}

async fn report_of(site: &ManagedSite, n: usize, place: usize) -> forge::DpuNetworkStatus {
    let config = config_of(site, n, place).await;
    let ports = &config.tenant_interfaces;
    let tenant = config.instance.as_ref().and_then(|instance| instance.config.clone()?.tenant);
    let loopback = config.managed_host_config.clone().unwrap().loopback_ip;
    let holdings = forge::DpuHoldings {
        tenant: tenant.unwrap_or_default().tenant_organization_id,
        addresses: ports.iter().map(|port| port.ip.clone()).chain([loopback]).collect(),
        vnis: ports.iter().flat_map(|port| [port.vni, port.vpc_vni]).collect(),
        prefixes: ports.iter().flat_map(|port| port.vpc_prefixes.clone()).collect(),
        unchanged_since: config.managed_host_config_version.clone(),
        config: config.encode_to_vec(),
        ..Default::default()
    };
    forge::DpuNetworkStatus { holdings: Some(holdings), ..acknowledgement(&dpu(n, place), &config) }
}

async fn adopt(site: &ManagedSite, request: site::AdoptInstancesRequest) -> Vec<site::Adoption> {
    site.operators.adopt_instances(Request::new(request)).await.unwrap().into_inner().adoptions
}

fn all() -> site::AdoptInstancesRequest {
    site::AdoptInstancesRequest { all: true, ..Default::default() }
}

async fn adopt_all(site: &ManagedSite, expected: usize) -> Vec<site::Adoption> {
    let adoptions = adopt(site, all()).await;
    assert!(adoptions.len() == expected && adoptions.iter().all(|one| one.refusal.is_empty()), "{adoptions:#?}");
    adoptions
}

/// Returns why the first host is refused, and checks that nothing of it is stored.
async fn refusal(site: &ManagedSite) -> String {
    let before = site.record(1).await;
    let request = site::AdoptInstancesRequest { hosts: vec!["host-1".into()], ..Default::default() };
    let refusal = adopt(site, request).await.remove(0).refusal;
    assert_eq!(site.record(1).await, before, "{refusal}");
    refusal
}

/// Returns a site with free hosts, and with the tenant.
async fn free_site(hosts: usize) -> ManagedSite {
    let site = ManagedSite::start(hosts, "Ready").await;
    create_tenant(&site).await;
    for n in 1..=hosts {
        site.acknowledge_all(n).await;
    }
    site
}

async fn create_tenant(site: &ManagedSite) {
    let request = tenants::CreateTenantRequest { name: TENANT.into(), ..Default::default() };
    site.operators.create_tenant(Request::new(request)).await.unwrap();
}

async fn hand_over(site: &ManagedSite, request: forge::InstanceAllocationRequest, n: usize) -> common::InstanceId {
    let id = site.allocate(request).await.unwrap().id.unwrap();
    reach(site, n, "Assigned/Ready", settings).await;
    id
}

async fn rent(site: &ManagedSite, n: usize, vpc: &fleet::Vpc) -> common::InstanceId {
    hand_over(site, allocation(n, vec![interface(&vpc.prefixes[0])]), n).await
}

/// Ends an instance as its release and its wipe would.
async fn end(site: &ManagedSite, n: usize, id: &common::InstanceId) {
    site.write(async |tx| tx.remove_finding(&host(n), fleet::FindingId::TENANT_SYSTEM).await.unwrap()).await;
    site.use_admin_network(&host(n), true).await;
    site.drop_instance(id).await;
    site.clean(n).await;
    site.put_in_state(&host(n), "Ready").await;
    site.acknowledge_all(n).await;
}

async fn put_group(site: &ManagedSite, ports: &str) {
    let rule = site::SecurityRule {
        direction: "ingress".into(),
        action: "permit".into(),
        protocol: "tcp".into(),
        destination_ports: ports.into(),
        ..Default::default()
    };
    let group = site::SecurityGroup {
        name: "web".into(),
        tenant_organization_id: TENANT.into(),
        rules: vec![rule],
        ..Default::default()
    };
    site.operators.put_security_group(Request::new(group)).await.unwrap();
}

async fn attach_group(site: &ManagedSite, group: &str) {
    let request = site::AttachSecurityGroupRequest { vpc: "blue".into(), group: group.into() };
    site.operators.attach_security_group(Request::new(request)).await.unwrap();
}

/// Returns a DPU's interfaces without the names and versions of their groups.
async fn network_of(site: &ManagedSite, n: usize, place: usize) -> Vec<forge::FlatInterfaceConfig> {
    let mut ports = config_of(site, n, place).await.tenant_interfaces;
    for group in ports.iter_mut().filter_map(|port| port.network_security_group.as_mut()) {
        (group.id, group.version, group.source) = Default::default();
    }
    ports
}

#[tokio::test]
async fn an_instance_in_a_new_vpc_keeps_all_that_its_dpus_know_and_its_host_is_left_alone() {
    let site = free_site(1).await;
    site.put_in_state(&host(1), "WaitingForCleanup/CreateBossVolume/RebootHost").await;
    site.request("reset", &[]).await.unwrap();
    let backup = Backup::of(&site).await;
    site.write(async |tx| tx.remove_request(&host(1), fleet::RequestKind::Reset).await.unwrap()).await;
    site.put_in_state(&host(1), "Ready").await;
    let vpc = site.vpc("blue", &["10.20.0.0/24", "fd00:20::/64", "10.20.1.0/24", "10.20.2.0/24"]).await;
    put_group(&site, "443").await;
    attach_group(&site, "web").await;
    let ports = [&vpc.prefixes[0], &vpc.prefixes[1]];
    let interfaces = vec![interface_at(ports[0], 0), for_virtual(1, interface(ports[1])), interface_at(ports[1], 1)];
    let metadata = Some(forge::Metadata { name: "db".into(), ..Default::default() });
    let id = hand_over(&site, forge::InstanceAllocationRequest { metadata, ..allocation(1, interfaces) }, 1).await;
    let before = site.record(1).await.instance.unwrap();
    let networks = [network_of(&site, 1, 0).await, network_of(&site, 1, 1).await];
    let resets = site.bmc(1).resets();

    let site = backup.restore_and_hear(site, 1).await;
    let fenced = site.record(1).await;
    let plan = adopt(&site, site::AdoptInstancesRequest { dry_run: true, ..all() }).await;
    assert_eq!(site.record(1).await, fenced, "a dry run changes nothing");
    site.config(&dpu(1, 0)).await.unwrap_err();
    assert_eq!(adopt_all(&site, 1).await, plan);
    assert_eq!([network_of(&site, 1, 0).await, network_of(&site, 1, 1).await], networks);
    assert_eq!(adopt(&site, all()).await, [], "it is adopted once");

    site.acknowledge_all(1).await;
    assert!(resume(&site, false).await.resumed);
    settle(&site, 1).await;
    let record = site.record(1).await;
    assert_eq!((record.life.state.as_str(), hold(&site, 1).await), ("Assigned/Ready", None));
    assert_eq!((site.bmc(1).resets(), record.requests.len(), record.is_cleaning_due()), (resets, 0, false));
    let after = record.instance.unwrap();
    assert_eq!(
        (&after.config, &after.metadata, after.created_at),
        (&before.config, &before.metadata, before.created_at)
    );
    assert_eq!(site.instance(&id).await.status.unwrap().actual.unwrap().state, "ready");

    site.release(&id).await.unwrap();
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
    assert_eq!(site.instance_addresses().await, Vec::<String>::new());
}

#[tokio::test]
async fn a_group_that_has_changed_since_the_backup_neither_opens_nor_cuts_anything() {
    for later_group in ["web", ""] {
        let site = free_site(1).await;
        let vpc = site.create_vpc().await;
        put_group(&site, "22,443").await;
        attach_group(&site, "web").await;
        let backup = Backup::of(&site).await;
        put_group(&site, "443").await;
        attach_group(&site, later_group).await;
        rent(&site, 1, &vpc).await;
        let before = network_of(&site, 1, 0).await;

        let site = backup.restore_and_hear(site, 1).await;
        adopt_all(&site, 1).await;
        let mut after = network_of(&site, 1, 0).await;
        if later_group.is_empty() {
            let rules = after[0].network_security_group.take().unwrap().rules;
            assert!(rules.len() == 4 && rules.iter().all(|it| it.rule.as_ref().unwrap().dst_port_start.is_none()));
        }
        assert_eq!(after, before);
        let stored = site.store.read().await.unwrap().security_group("web").await.unwrap().unwrap();
        assert_eq!(stored.rules.len(), 2, "others may use the backup's group");
    }
}

#[tokio::test]
async fn peers_keep_each_other_whichever_is_adopted_first_and_whichever_prefix_they_are_in() {
    let site = free_site(3).await;
    let backup = Backup::of(&site).await;
    let blue = site.create_vpc().await;
    let red = site.vpc("red", &["10.21.0.0/24"]).await;
    site.peer("blue", "red", true).await.unwrap();
    rent(&site, 1, &red).await;
    rent(&site, 2, &blue).await;
    hand_over(&site, allocation(3, vec![interface(&blue.prefixes[1])]), 3).await;
    let before = [network_of(&site, 1, 0).await, network_of(&site, 2, 0).await, network_of(&site, 3, 0).await];

    let site = backup.restore_and_hear(site, 3).await;
    for n in 1..=3 {
        let request = site::AdoptInstancesRequest { hosts: vec![format!("host-{n}")], ..Default::default() };
        assert_eq!(adopt(&site, request).await[0].refusal, "");
        for adopted in 1..=n {
            assert_eq!(network_of(&site, adopted, 0).await, before[adopted - 1], "host-{adopted} after host-{n}");
        }
        site.acknowledge_all(n).await;
    }
}

#[tokio::test]
async fn a_peering_that_has_ended_since_the_backup_is_not_opened() {
    let site = free_site(1).await;
    let blue = site.create_vpc().await;
    site.vpc("red", &["10.21.0.0/24"]).await;
    site.peer("blue", "red", true).await.unwrap();
    let backup = Backup::of(&site).await;
    site.peer("blue", "red", false).await.unwrap();
    rent(&site, 1, &blue).await;

    let site = backup.restore_and_hear(site, 1).await;
    assert!(refusal(&site).await.ends_with("`sitectl vpc peer blue red --end`"));
    site.peer("blue", "red", false).await.unwrap();
    adopt_all(&site, 1).await;
}

#[tokio::test]
async fn two_hosts_that_have_got_the_addresses_of_each_others_ended_instances_are_adopted_together() {
    let site = free_site(2).await;
    let vpc = site.create_vpc().await;
    let ended = [rent(&site, 1, &vpc).await, rent(&site, 2, &vpc).await];
    let backup = Backup::of(&site).await;
    end(&site, 1, &ended[0]).await;
    end(&site, 2, &ended[1]).await;
    let later = [rent(&site, 2, &vpc).await, rent(&site, 1, &vpc).await];

    let site = backup.restore_and_hear(site, 2).await;
    let adoptions = adopt_all(&site, 2).await;
    assert!(adoptions[0].steps[0].starts_with(&format!("removes instance {}", ended[0].value)), "{adoptions:?}");
    for (n, id, address) in [(2, &later[0], "10.20.0.2"), (1, &later[1], "10.20.0.3")] {
        let config = config_of(&site, n, 0).await;
        assert_eq!((config.instance_id.as_ref(), config.tenant_interfaces[0].ip.as_str()), (Some(id), address));
        assert!(!site.record(n).await.is_cleaning_due());
    }
}

#[tokio::test]
async fn an_address_that_the_backup_has_for_another_instance_is_not_taken_from_it() {
    let site = free_site(2).await;
    let vpc = site.create_vpc().await;
    let ended = rent(&site, 2, &vpc).await;
    let backup = Backup::of(&site).await;
    end(&site, 2, &ended).await;
    rent(&site, 1, &vpc).await;

    let site = backup.restore_and_hear(site, 2).await;
    assert!(refusal(&site).await.contains(&format!("its address 10.20.0.2 for {}", ended.value)));
}

#[tokio::test]
async fn what_dpus_used_in_the_middle_of_an_earlier_recovery_blocks_no_adoption() {
    let site = free_site(2).await;
    let vpc = site.create_vpc().await;
    let first_backup = Backup::of(&site).await;
    let ended = [rent(&site, 1, &vpc).await, rent(&site, 2, &vpc).await];
    let former_address = config_of(&site, 1, 0).await.tenant_interfaces.remove(0).ip;
    let site = first_backup.restore_and_hear(site, 2).await;
    resume(&site, true).await;
    let backup = Backup::of(&site).await;
    adopt_all(&site, 2).await;
    for (n, id) in [1, 2].into_iter().zip(&ended) {
        end(&site, n, id).await;
    }
    let later = [rent(&site, 2, &vpc).await, rent(&site, 1, &vpc).await];
    assert_eq!(config_of(&site, 2, 0).await.tenant_interfaces[0].ip, former_address);

    let (site, mut reports) = backup.restore(site, 2).await;
    let of_second_host = reports.split_off(DPUS);
    for report in reports {
        site.report(report).await.unwrap();
    }
    let refusal = refusal(&site).await;
    assert!(refusal.contains("host-2-dpu0 (as of the backup"), "{refusal}");
    for report in of_second_host {
        site.report(report).await.unwrap();
    }
    adopt_all(&site, 2).await;
    for (n, id) in [2, 1].into_iter().zip(later) {
        assert_eq!(config_of(&site, n, 0).await.instance_id, Some(id));
    }
}

#[tokio::test]
async fn the_numbers_of_a_vpc_that_the_backup_still_has_are_not_shared() {
    let site = free_site(2).await;
    let former = site.vpc("former", &["10.30.0.0/24"]).await;
    let ended = rent(&site, 2, &former).await;
    let backup = Backup::of(&site).await;
    end(&site, 2, &ended).await;
    site.write(async |tx| tx.remove_vpc(&former).await.unwrap()).await;
    rent(&site, 1, &site.create_vpc().await).await;

    let site = backup.restore_and_hear(site, 2).await;
    let refusal = refusal(&site).await;
    assert!(refusal.contains("belongs to VPC `former`") && refusal.contains("quarantined host-2,"), "{refusal}");
}

#[tokio::test]
async fn a_missing_tenant_is_named_and_can_be_created_during_the_pause() {
    let site = ManagedSite::start(1, "Ready").await;
    site.acknowledge_all(1).await;
    let backup = Backup::of(&site).await;
    rent(&site, 1, &site.create_vpc().await).await;

    let site = backup.restore_and_hear(site, 1).await;
    assert!(refusal(&site).await.contains("sitectl tenant create"));
    create_tenant(&site).await;
    adopt_all(&site, 1).await;
}

#[tokio::test]
async fn a_quarantine_stays_and_a_deleted_instance_does_not_come_back() {
    let site = free_site(2).await;
    let vpc = site.create_vpc().await;
    let operator = Caller::new(Role::Operator, None);
    let backup = Backup::of(&site).await;
    let deleted = rent(&site, 1, &vpc).await;
    site.release(&deleted).await.unwrap();
    rent(&site, 2, &vpc).await;
    site.app.operations().set_quarantine(&operator, &host(2), Some("abuse")).await.unwrap();

    let site = backup.restore_and_hear(site, 2).await;
    let adoptions = adopt(&site, all()).await;
    assert!(adoptions[0].refusal.starts_with("the instance has been deleted"), "{adoptions:?}");
    let managed = config_of(&site, 2, 0).await.managed_host_config.unwrap();
    assert_eq!(managed.quarantine_state.unwrap().reason.as_deref(), Some("abuse"));
}

#[tokio::test]
async fn reports_that_are_poor_or_disagree_are_refused_with_their_cause() {
    let site = free_site(1).await;
    let vpc = site.create_vpc().await;
    let backup = Backup::of(&site).await;
    let interfaces = vec![interface_at(&vpc.prefixes[0], 0), interface_at(&vpc.prefixes[1], 1)];
    hand_over(&site, allocation(1, interfaces), 1).await;
    let (site, reports) = backup.restore(site, 1).await;
    let edited = |place: usize, edit: fn(&mut DpuConfig)| {
        let mut report = reports[place].clone();
        let holdings = report.holdings.as_mut().unwrap();
        let mut config = DpuConfig::decode(holdings.config.as_slice()).unwrap();
        edit(&mut config);
        holdings.config = config.encode_to_vec();
        report
    };
    for (report, cause) in [
        (reports[0].clone(), "host-1-dpu1 has not reported"),
        (edited(1, |config| *config = DpuConfig::default()), "its agent is older"),
        (edited(1, |config| config.instance_network_config_version = "V9-T1".into()), "does not run its last"),
        (edited(1, |config| config.instance.as_mut().unwrap().config_version = "V9-T1".into()), "disagree"),
        (edited(1, |config| config.tenant_interfaces[0].ip = "ten".into()), "`ten` cannot be read"),
        (edited(1, |config| config.tenant_interfaces[0].vni += 9), "would get other numbers"),
        (edited(1, |config| config.tenant_interfaces[0].source_check = false), "--source-check off"),
        (edited(1, |config| config.deny_prefixes.push("192.0.2.0/24".into())), "has changed `deny_prefixes`"),
    ] {
        site.report(report).await.unwrap();
        let refusal = refusal(&site).await;
        assert!(refusal.contains(cause), "{cause}: {refusal}");
    }
    let forced = adopt(&site, site::AdoptInstancesRequest { force: true, ..all() }).await.remove(0);
    assert!(forced.refusal.is_empty() && forced.steps.iter().any(|step| step.contains("OPEN")), "{forced:?}");
}

#[tokio::test]
async fn an_instance_whose_release_is_under_way_at_the_restore_does_not_come_back() {
    let site = free_site(1).await;
    let released = rent(&site, 1, &site.create_vpc().await).await;
    let backup = Backup::of(&site).await;
    site.release(&released).await.unwrap();
    let interfaces = config_of(&site, 1, 0).await.tenant_interfaces;
    let (site, mut reports) = backup.restore(site, 1).await;
    reports[0].holdings.as_mut().unwrap().filters = Some(forge::DpuFilters { interfaces, ..Default::default() });
    site.report(reports.remove(0)).await.unwrap();
    let dry_run = super::database::resume(&site, false).await;
    assert_eq!(dry_run.unconfirmed[0].why, "shows that the backup's instance has ended");
    assert!(accept(&site).await.unwrap_err().message().contains("has ended since the backup"));
    site.release(&released).await.unwrap();
    accept(&site).await.unwrap();
}

#[tokio::test]
async fn a_cleaning_begins_again_after_a_restore_but_only_once_the_dpus_have_reported() {
    let site = ManagedSite::start(1, "WaitingForCleanup/CreateBossVolume/CreateBossVolume").await;
    let (site, reports) = Backup::of(&site).await.restore(site, 1).await;
    resume(&site, true).await;
    assert_eq!(site.state(1).await, "WaitingForCleanup/Init");
    settle(&site, 1).await;
    assert!(hold(&site, 1).await.is_some_and(|hold| hold.starts_with("database: ")));
    for report in reports {
        site.report(report).await.unwrap();
    }
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
}

#[tokio::test]
async fn only_an_operators_power_on_passes_the_pause_and_the_doubt() {
    for is_resumed in [false, true] {
        let site = free_site(1).await;
        rent(&site, 1, &site.create_vpc().await).await;
        let power = |operation| [("operation", operation), ("immediate", "true"), ("approved", "true")];
        site.request("maintenance", &power("power_off")).await.unwrap();
        settle(&site, 1).await;
        let (site, _) = Backup::of(&site).await.restore(site, 0).await;
        let resets = site.bmc(1).resets().len();
        let steps = resume(&site, is_resumed).await.next_steps;
        assert!(steps.iter().any(|step| step.ends_with("`sitectl host power host-1 on --force`")), "{steps:?}");
        let pass = async || match is_resumed {
            true => settle(&site, 1).await,
            false => site.reconciler(settings()).carry_out_power_orders().await.unwrap(),
        };
        pass().await;
        assert_eq!(site.bmc(1).resets().len(), resets, "the site turns nothing on by itself");
        site.request("maintenance", &power("power_on")).await.unwrap();
        pass().await;
        assert_eq!(site.bmc(1).resets()[resets..], ["On"]);
        assert_eq!(site.record(1).await.requests, []);
    }
}

#[tokio::test]
async fn a_host_with_an_unknown_tenant_is_turned_off_only_by_force() {
    for is_resumed in [false, true] {
        let site = free_site(1).await;
        let backup = Backup::of(&site).await;
        rent(&site, 1, &site.create_vpc().await).await;
        let (site, reports) = backup.restore(site, 1).await;
        for report in reports {
            site.report(report).await.unwrap();
        }
        resume(&site, is_resumed).await;
        for (approved, is_off) in [("false", false), ("true", true)] {
            let power_off = [("operation", "power_off"), ("immediate", "true"), ("approved", approved)];
            site.request("maintenance", &power_off).await.unwrap();
            if is_resumed {
                settle(&site, 1).await;
            } else {
                site.reconciler(settings()).carry_out_power_orders().await.unwrap();
            }
            assert_eq!(site.bmc(1).is_off(), is_off, "resumed: {is_resumed}");
        }
        assert_eq!(site.record(1).await.requests, []);
    }
}

#[tokio::test]
async fn what_a_former_tenant_has_asked_of_a_silent_host_does_not_hit_the_adopted_instance() {
    let site = free_site(1).await;
    let vpc = site.create_vpc().await;
    let former = rent(&site, 1, &vpc).await;
    let backup = Backup::of(&site).await;
    end(&site, 1, &former).await;
    rent(&site, 1, &vpc).await;
    let resets = site.bmc(1).resets();

    let (site, reports) = backup.restore(site, 1).await;
    resume(&site, true).await;
    let server = tenants::ServerRef { server: former.value, ..Default::default() };
    site.operators.stop_server(Request::new(server)).await.unwrap();
    for report in reports {
        site.report(report).await.unwrap();
    }
    adopt_all(&site, 1).await;
    site.acknowledge_all(1).await;
    settle(&site, 1).await;
    assert_eq!((site.record(1).await.requests.len(), site.bmc(1).resets()), (0, resets));
}
