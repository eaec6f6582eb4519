//! After a restore, nothing that a DPU may use gets a second owner, and nobody is erased or restarted without need.

use controller::Timestamp;
use proto::{
    forge,
    site::{self, site_server::Site as _},
};
use tonic::Request;

use super::{
    database::{accept, restored, restored_and_forced, resume, serving},
    hold, rent, settle,
};
use crate::support::{
    ManagedSite, acknowledgement, allocation, bare_site, bmc_at, dpu, healthy, host, interface, new_hosts,
};

/// Returns the report of host `n`'s primary DPU after a rollout that the database does not have.
async fn after_lost_rollout(site: &ManagedSite, n: usize) -> forge::DpuNetworkStatus {
    let config = site.config(&dpu(n, 0)).await.unwrap();
    let unchanged_since = config.managed_host_config_version.clone();
    forge::DpuNetworkStatus {
        network_config_version: Some(format!("V50-T{}", Timestamp::now().micros())),
        holdings: Some(forge::DpuHoldings { unchanged_since, ..Default::default() }),
        ..acknowledgement(&dpu(n, 0), &config)
    }
}

fn serving_with(n: usize, vnis: Vec<u32>, prefix: &str) -> forge::DpuNetworkStatus {
    let holdings =
        forge::DpuHoldings { tenant: "lost".into(), vnis, prefixes: vec![prefix.into()], ..Default::default() };
    forge::DpuNetworkStatus { holdings: Some(holdings), ..serving(n, 9) }
}

async fn is_to_be_erased(site: &ManagedSite, n: usize) -> bool {
    site.record(n).await.finding(&host(n), rules::Host::cleaning_due).is_some()
}

#[tokio::test]
async fn only_dpus_that_prove_to_differ_by_a_rollout_resume_together() {
    let site = ManagedSite::start(5, "Ready").await;
    rent(&site, 1).await;
    let rented = after_lost_rollout(&site, 1).await;
    let free = after_lost_rollout(&site, 2).await;
    let late = after_lost_rollout(&site, 3).await;
    let of_older_agent = forge::DpuNetworkStatus { holdings: None, ..after_lost_rollout(&site, 4).await };
    let mut after_a_tenant = after_lost_rollout(&site, 5).await;
    after_a_tenant.holdings.as_mut().unwrap().unchanged_since = after_a_tenant.network_config_version.clone().unwrap();
    let site = restored(site).await;
    for report in [rented, free, of_older_agent, after_a_tenant] {
        site.report(report).await.unwrap();
    }
    site.config(&dpu(2, 0)).await.unwrap_err();

    let answer = resume(&site, true).await;
    assert_eq!(answer.rollout_dpus, 2);
    assert!(answer.cuts.len() == 2 && answer.cuts[1].ends_with("has host-5 ERASED"), "{answer:?}");
    site.report(late).await.unwrap();
    for n in 1..=3 {
        assert!(site.config(&dpu(n, 0)).await.unwrap().managed_host_config_version.starts_with("V51-"));
        assert!(!is_to_be_erased(&site, n).await);
    }
    for n in [4, 5] {
        site.config(&dpu(n, 0)).await.unwrap_err();
    }
}

#[tokio::test]
async fn numbers_come_from_the_far_end_and_spare_all_that_was_reported() {
    let site = ManagedSite::start(1, "Ready").await;
    let pool = site.app.operations().active_network().unwrap().vnis.clone();
    let middle = pool.start().midpoint(*pool.end());
    let site = restored_and_forced(site).await;
    assert!(site.vpc("while-silent", &["10.30.0.0/24"]).await.vni > middle);

    // A DPU that the backup lacks names the numbers that would come next, and later others.
    let mut tx = site.store.write().await.unwrap();
    let next = tx.free_numbers_after_loss(fleet::NumberPool::Vni, &pool, 4).await.unwrap();
    drop(tx);
    site.report(serving_with(9, next.clone(), "10.31.0.0/24")).await.unwrap_err();
    site.report(serving_with(9, Vec::new(), "10.32.0.0/24")).await.unwrap_err();
    site.store.load_pause().await.unwrap();
    assert!(!next.contains(&site.vpc("while-reported", &["10.33.0.0/24"]).await.vni));
    let overlapping = site::CreateVpcRequest {
        name: "overlapping".into(),
        tenant_organization_id: "other".into(),
        prefixes: vec!["10.31.0.0/25".into()],
        ..Default::default()
    };
    let refusal = site.operators.create_vpc(Request::new(overlapping.clone())).await.unwrap_err();
    assert!(refusal.message().contains("DPU"), "{refusal}");

    let operator = app::ops::Caller::new(app::ops::Role::Operator, None);
    site.app.operations().release_address(&operator, "10.31.0.0".parse().unwrap()).await.unwrap();
    site.acknowledge_all(1).await;
    assert!(site.operators.create_vpc(Request::new(overlapping)).await.unwrap().into_inner().vni < middle);
}

#[tokio::test]
async fn a_restored_vpc_whose_vni_has_gone_to_another_tenant_gets_no_host() {
    let site = ManagedSite::start(3, "Ready").await;
    let vpc = site.create_vpc().await;
    site.create_instance(1, &vpc).await;
    site.report(serving_with(2, vec![vpc.vni], "10.31.0.0/24")).await.unwrap();
    let refusal = site.allocate(allocation(3, vec![interface(&vpc.prefixes[0])])).await.unwrap_err();
    assert!(refusal.message().contains("takes no hosts for now"), "{refusal}");
    site.report(after_lost_rollout(&site, 1).await).await.unwrap();
    let refusal = accept(&site).await.unwrap_err();
    assert!(refusal.message().contains("that DPU host-2-dpu0 still uses"), "{refusal}");
}

#[tokio::test]
async fn a_tenant_whose_hand_over_was_lost_keeps_its_network_and_is_not_restarted() {
    for is_released in [false, true] {
        let site = ManagedSite::start(1, "Ready").await;
        let vpc = site.create_vpc().await;
        let instance = site.create_instance(1, &vpc).await;
        let handed_over = forge::DpuNetworkStatus { instance_id: Some(instance.clone()), ..serving(1, 2) };
        let site = restored_and_forced(site).await;
        site.report(handed_over).await.unwrap();
        accept(&site).await.unwrap();
        assert!(!site.config(&dpu(1, 0)).await.unwrap().use_admin_network);
        site.acknowledge_all(1).await;
        settle(&site, 1).await;
        assert!(hold(&site, 1).await.unwrap().starts_with("database: "));
        if is_released {
            site.release(&instance).await.unwrap();
            super::reach(&site, 1, "WaitingForCleanup/HostCleanup", crate::support::settings).await;
        } else {
            site.operators.return_host(Request::new(site::HostRef { host: "host-1".into() })).await.unwrap();
            settle(&site, 1).await;
            assert_eq!(site.state(1).await, "Assigned/Ready");
            assert!(site.bmc(1).resets().is_empty());
        }
        assert_eq!(is_to_be_erased(&site, 1).await, is_released);
    }
}

#[tokio::test]
async fn no_later_report_hides_a_lost_tenants_system_from_an_acceptance() {
    for version in [Some("V1-T1".to_owned()), None] {
        let site = ManagedSite::start(1, "Ready").await;
        site.report(serving(1, 7)).await.unwrap();
        site.report(forge::DpuNetworkStatus { network_config_version: version, ..healthy(&dpu(1, 0)) }).await.unwrap();
        accept(&site).await.unwrap();
        assert!(site.record(1).await.is_quarantined());
    }
}

#[tokio::test]
async fn later_versions_of_an_instances_network_do_not_hide_a_lost_one() {
    let site = ManagedSite::start(2, "Ready").await;
    let vpc = site.create_vpc().await;
    let mut reports = Vec::new();
    for n in 1..=2 {
        site.create_instance(n, &vpc).await;
        site.use_admin_network(&host(n), false).await;
        reports.push(acknowledgement(&dpu(n, 0), &site.config(&dpu(n, 0)).await.unwrap()));
    }
    reports[0].instance_network_config_version = Some(format!("V2-T{}", Timestamp::now().micros()));
    let site = restored_and_forced(site).await;
    for source_check in [false, true, false, true] {
        let request = site::SetVpcSourceCheckRequest { vpc: vpc.name.clone(), source_check };
        site.operators.set_vpc_source_check(Request::new(request)).await.unwrap();
    }
    for report in reports {
        site.report(report).await.unwrap();
    }
    assert!(site.config(&dpu(1, 0)).await.unwrap_err().message().contains("which this site never gave"));
    site.config(&dpu(2, 0)).await.expect("it only runs the backup's version");
}

#[tokio::test]
async fn a_paused_site_turns_on_no_host_whose_sensors_it_cannot_read() {
    let mut hosts = new_hosts(1);
    hosts[0].bmc = bmc_at("http://127.0.0.1:1");
    let site = restored(ManagedSite::of_hosts(&hosts, Vec::new()).await).await;
    let site = site.with_boot_switches(rules::Site { sensors: true, ..bare_site() });
    let redfish = bmc::Redfish::new(&bmc::RedfishSettings::default()).unwrap();
    let sensors = app::sensors::SensorQuery::new(&site.app, std::sync::Arc::new(redfish));
    let operator = app::ops::Caller::new(app::ops::Role::Operator, None);
    let mut request = site::HostRequest { host: "host-1".into(), kind: "maintenance".into(), ..Default::default() };
    request.arguments.insert("operation".into(), "power_on".into());

    let refusal = sensors.check_power_on(&operator, &request).await.unwrap_err().to_string();
    assert!(refusal.contains("could leak, since its sensors") && refusal.contains("--risk-damage"), "{refusal}");
    request.arguments.insert("risk_damage".into(), "true".into());
    sensors.check_power_on(&operator, &request).await.unwrap();
}
