//! Security groups: who has which, what DPUs are told of it, and that a change counts only once DPUs have confirmed it.

use std::sync::Arc;

use controller::{
    ActiveRules, ForgeService, Judge, SiteFile, Timestamp,
    network::{attach_security_group, delete_security_group, put_security_group},
    store::{SecurityGroup, SecurityRule, TrafficAction, TrafficDirection, TrafficProtocol, Vpc},
};
use proto::{
    ConfigVersion, common,
    forge::{self, NetworkSecurityGroupRuleAction::NsgRuleActionDeny, SyncState, forge_server::Forge as _},
};
use tonic::{Code, Request};

use crate::support::{
    Database, TENANT, TestSite, acknowledgement, alert, allocation, bare_site, dpu, host, instance_config, interface,
    ready_site, shipped_pack, site_text,
};

on_each_database!(
    a_vpcs_group_goes_to_interfaces_unless_they_have_their_own,
    a_changed_group_counts_only_once_the_dpus_have_confirmed_it,
    a_group_that_is_in_use_or_another_tenants_is_refused,
    only_dpus_whose_config_changed_get_it_again,
    a_group_finds_users_that_are_not_committed_yet,
);

pub(super) fn group(name: &str, port: u16) -> SecurityGroup {
    SecurityGroup {
        name: name.into(),
        tenant: TENANT.into(),
        version: ConfigVersion::first(1),
        stateful_egress: true,
        rules: vec![SecurityRule {
            id: "https".into(),
            direction: TrafficDirection::Ingress,
            action: TrafficAction::Permit,
            protocol: TrafficProtocol::Tcp,
            priority: 100,
            ipv6: false,
            source: None,
            destination: Some("192.0.2.0/24".parse().unwrap()),
            source_ports: None,
            destination_ports: Some((port, port)),
        }],
        created_at: Timestamp::from_micros(1),
    }
}

pub(super) async fn put(site: &TestSite, group: SecurityGroup) -> SecurityGroup {
    site.write(async |tx| put_security_group(tx, group, Timestamp::now()).await.unwrap()).await
}

async fn attach(site: &TestSite, vpc: &Vpc, group: Option<&str>) {
    let mut tx = site.store.write().await.unwrap();
    let vpcs = tx.vpcs().await.unwrap();
    let vpc = vpcs.iter().find(|known| known.id == vpc.id).unwrap();
    attach_security_group(&mut tx, vpc, group, Timestamp::now()).await.unwrap();
    tx.commit().await.unwrap();
}

async fn told(site: &TestSite) -> Option<forge::FlatInterfaceNetworkSecurityGroupConfig> {
    site.config(&dpu(1, 0)).await.unwrap().tenant_interfaces.remove(0).network_security_group
}

/// A site whose host 1 has an instance in a VPC, in use.
async fn site_in_use(database: &Database) -> (TestSite, Vpc, common::InstanceId) {
    let (site, vpc) = ready_site(database).await;
    let id = site.rent(1, &vpc).await.id.unwrap();
    site.put_in_use().await;
    (site, vpc, id)
}

/// Polls with the last tag. Returns whether the configuration was sent.
async fn is_sent(site: &TestSite, host: usize, tag: &mut String) -> bool {
    let id = dpu(host, 0);
    let mut request = Request::new(forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&id).into()) });
    request.metadata_mut().insert(proto::CONFIG_TAG, tag.parse().unwrap());
    let response = site.forge.get_managed_host_network_config(request).await.unwrap();
    let former = std::mem::replace(tag, response.metadata().get(proto::CONFIG_TAG).unwrap().to_str().unwrap().into());
    let expected = if former == *tag { Default::default() } else { site.config(&id).await.unwrap() };
    assert_eq!(response.into_inner(), expected);
    former != *tag
}

async fn only_dpus_whose_config_changed_get_it_again(database: &Database) {
    let (site, vpc, _) = site_in_use(database).await;
    let (mut rented, mut free) = Default::default();
    let mut sent = async |site: &TestSite| [is_sent(site, 1, &mut rented).await, is_sent(site, 2, &mut free).await];
    assert_eq!(sent(&site).await, [true, true]);
    site.acknowledge_all(1).await;
    put(&site, group("web", 443)).await;
    assert_eq!(sent(&site).await, [false, false]);
    attach(&site, &vpc, Some("web")).await;
    assert_eq!(sent(&site).await, [true, false]);
    put(&site, group("unused", 22)).await;
    site.vpc("other", &["10.99.0.0/24"]).await;
    assert_eq!(sent(&site).await, [false, false]);
    put(&site, group("web", 8443)).await;
    assert_eq!(sent(&site).await, [true, false]);
    site.write(async |tx| tx.set_vpc_security_group(vpc.id, None).await.unwrap()).await;
    assert_eq!(sent(&site).await, [true, false], "also if nothing of the host has changed");
    assert_eq!(sent(&TestSite::start(&database.url).await).await, [true, true], "the site's settings may be others");
}

async fn a_vpcs_group_goes_to_interfaces_unless_they_have_their_own(database: &Database) {
    let (site, vpc, id) = site_in_use(database).await;
    assert_eq!(told(&site).await, None);
    put(&site, group("web", 443)).await;
    put(&site, group("own", 22)).await;
    attach(&site, &vpc, Some("web")).await;
    let web = told(&site).await.unwrap();
    assert_eq!(
        (web.id.as_str(), web.source(), web.stateful_egress),
        ("web", forge::NetworkSecurityGroupSource::NsgSourceVpc, true)
    );
    let rule = &web.rules[0];
    assert_eq!(
        (rule.src_prefixes.as_slice(), rule.dst_prefixes.as_slice()),
        (&["0.0.0.0/0".to_owned()][..], &["192.0.2.0/24".to_owned()][..])
    );
    assert_eq!(rule.rule.as_ref().unwrap().dst_port_end, Some(443));
    assert!(site.config(&dpu(1, 0)).await.unwrap().stateful_acls_enabled);

    let mut config = instance_config(vec![interface(&vpc.prefixes[0])]);
    config.network_security_group_id = Some("own".into());
    site.update(&id, config).await.unwrap();
    let own = told(&site).await.unwrap();
    assert_eq!((own.id.as_str(), own.source()), ("own", forge::NetworkSecurityGroupSource::NsgSourceInstance));
    attach(&site, &vpc, None).await;
    assert_eq!(told(&site).await, Some(own), "the VPC's group is none of its business");
}

async fn a_changed_group_counts_only_once_the_dpus_have_confirmed_it(database: &Database) {
    let (site, vpc, id) = site_in_use(database).await;
    let synced = async || site.instance(&id).await.status.unwrap().configs_synced() == SyncState::Synced;
    let first = put(&site, group("web", 443)).await;
    assert!(synced().await, "a group that nothing has changes nothing");
    attach(&site, &vpc, Some("web")).await;
    assert!(!synced().await);
    site.acknowledge_all(1).await;
    assert!(synced().await);

    let before = site.config(&dpu(1, 0)).await.unwrap();
    assert_eq!(put(&site, group("web", 443)).await.version, first.version, "the same again is no change");
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap(), before);
    let second = put(&site, group("web", 8443)).await;
    assert_ne!(second.version, first.version);
    assert!(!synced().await);
    let after = site.config(&dpu(1, 0)).await.unwrap();
    assert_ne!(after.instance_network_config_version, before.instance_network_config_version);
    assert_eq!(after.managed_host_config_version, before.managed_host_config_version);
    site.acknowledge_all(1).await;
    assert!(synced().await);
}

async fn a_group_that_is_in_use_or_another_tenants_is_refused(database: &Database) {
    let (site, vpc, _) = site_in_use(database).await;
    put(&site, group("web", 443)).await;
    put(&site, SecurityGroup { tenant: "other".into(), ..group("theirs", 1) }).await;
    let mut request = allocation(2, vec![interface(&vpc.prefixes[0])]);
    for name in ["theirs", "nobodys"] {
        request.config.as_mut().unwrap().network_security_group_id = Some(name.into());
        let refusal = site.allocate(request.clone()).await.unwrap_err();
        assert_eq!(refusal.code(), Code::InvalidArgument);
        assert!(refusal.message().contains(&format!("tenant `{TENANT}` has no security group `{name}`")), "{refusal}");
    }
    request.config.as_mut().unwrap().network_security_group_id = Some("web".into());
    site.allocate(request).await.unwrap();

    let mut tx = site.store.write().await.unwrap();
    let refusal = attach_security_group(&mut tx, &vpc, Some("theirs"), Timestamp::now()).await.unwrap_err();
    assert!(refusal.to_string().contains("has no security group `theirs`"), "{refusal}");
    let refusal = delete_security_group(&mut tx, "web").await.unwrap_err();
    assert!(refusal.to_string().starts_with("security group `web` is that of instance "), "{refusal}");
    let refusal =
        put_security_group(&mut tx, SecurityGroup { tenant: "x".into(), ..group("web", 1) }, Timestamp::now());
    assert!(refusal.await.unwrap_err().to_string().contains("web"));
    delete_security_group(&mut tx, "theirs").await.unwrap();
}

async fn a_group_finds_users_that_are_not_committed_yet(database: &Database) {
    let (site, _, id) = site_in_use(database).await;
    put(&site, group("web", 443)).await;
    for own in [Some("web"), None] {
        let mut tx = site.store.write().await.unwrap();
        let mut instance = tx.instance(id.value.parse().unwrap()).await.unwrap().unwrap();
        instance.config.network_security_group_id = own.map(str::to_owned);
        tx.store_instance(&instance, instance.config_version, instance.desired_instance_version).await.unwrap();
        assert_eq!(delete_security_group(&mut tx, "web").await.is_err(), own.is_some());
        tx.commit().await.unwrap();
    }
}

#[tokio::test]
async fn the_sites_own_rules_reach_every_dpu() {
    let rules =
        "  policy_overrides:\n  - {direction: egress, action: deny, protocol: tcp, destination_ports: 25}\n  domain:";
    let read = |rules: &str| SiteFile::parse("site.yaml", &site_text(0).replace("  domain:", rules));
    let wrong = read(&rules.replace("tcp", "icmp")).err().unwrap().to_string();
    let fault = "network.policy_overrides[0].destination_ports: `25` makes sense for udp and tcp only";
    assert!(wrong.contains(fault), "{wrong}");

    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    let network = Arc::new(read(rules).unwrap().network.unwrap());
    let pack = Arc::new(ActiveRules::new(rules::load_pack(&shipped_pack()).unwrap()));
    let judge = Judge::new(pack, bare_site());
    let forge = ForgeService::new(site.store.clone(), Some(network), judge, site.dirty.clone());
    let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(2, 1)).into()) };
    let config = forge.get_managed_host_network_config(Request::new(request)).await.unwrap().into_inner();
    let [told] = &config.network_security_policy_overrides[..] else { panic!("{config:?}") };
    let rule = told.rule.as_ref().unwrap();
    assert_eq!((rule.dst_port_start, rule.dst_port_end, rule.action()), (Some(25), Some(25), NsgRuleActionDeny));
    assert_eq!(
        (&told.src_prefixes, &told.dst_prefixes),
        (&vec!["0.0.0.0/0".to_owned()], &vec!["0.0.0.0/0".to_owned()])
    );
}

#[tokio::test]
async fn an_edit_does_not_put_off_the_first_restart_of_a_host() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    put(&site, group("web", 443)).await;
    attach(&site, &vpc, Some("web")).await;
    site.rent(1, &vpc).await;
    site.use_admin_network(&host(1), false).await;
    let told = async || site.config(&dpu(1, 0)).await.unwrap();
    let first = told().await;
    let mut settling = acknowledgement(&dpu(1, 0), &first);
    settling.dpu_health.as_mut().unwrap().alerts = vec![alert("PostConfigCheckWait", "", &["PreventHostStateChanges"])];
    site.report(settling).await.unwrap();

    put(&site, group("web", 8443)).await;
    site.store.renew_next_slice(&site.dirty).await.unwrap();
    assert_eq!(told().await.instance_network_config_version, first.instance_network_config_version);

    let (id, mut config) =
        first.instance.clone().map(|instance| (instance.id.unwrap(), instance.config.unwrap())).unwrap();
    config.tenant.as_mut().unwrap().hostname = Some("renamed".into());
    site.update(&id, config).await.unwrap();
    assert_eq!(told().await.instance_network_config_version, first.instance_network_config_version);

    let later = Timestamp::now().after(std::time::Duration::from_secs(31));
    site.put_in_state_at(&host(1), "Assigned/WaitingForRebootToReady", later).await;
    site.store.renew_next_slice(&site.dirty).await.unwrap();
    assert_ne!(told().await.instance_network_config_version, first.instance_network_config_version);
}
