//! Values that cannot work or that collide are refused where they enter, and a site that has them still starts.

use controller::{
    SiteFile, Timestamp, check_hosts,
    network::{SiteNetwork, adopt_settings},
    store::Virtualization,
};
use proto::forge::{self, forge_server::Forge as _};
use sha2::{Digest as _, Sha256};
use tonic::{Code, Request};

use crate::support::{
    Database, TestSite, allocation, config_of, dpu, for_virtual, instance_config, interface, ready_site, site_text,
    start,
};

/// The network of the tests' site, with one text replaced.
fn network_with(old: &str, new: &str) -> SiteNetwork {
    assert!(site_text(0).contains(old), "{old}");
    SiteFile::parse("site.yaml", &site_text(0).replace(old, new)).unwrap().network.unwrap()
}

#[tokio::test]
async fn settings_that_cannot_work_are_refused_with_their_field() {
    let database = Database::sqlite();
    let site = TestSite::with_hosts(&database.url, 0).await;
    site.vpc_of(Virtualization::Fnn, "green", &["198.51.100.0/24"]).await;
    let (servers, long) = ("route_servers: [10.180.61.5]", "Zq7".repeat(27));
    for (old, new, fault) in [
        ("asn: 65001", "asn: 23456", "asn: 23456 is a reserved AS number"),
        ("asn: 65001", "asn: 4200000007", "asn: 4200000007 is in fnn.asn_pool"),
        ("last: 4200000099", "last: 4294967295", "fnn.asn_pool: has the reserved AS number 4294967295"),
        ("asn: 65100", "asn: 4200000001", "fnn.tenant_host_asn: 4200000001 is in fnn.asn_pool"),
        ("last: 10999}", "last: 70000}\n  datacenter_asn: 65536", "datacenter_asn: with the VNI 70000"),
        ("65001:200", "65536:65536", "fnn.common_internal_route_target: 65536:65536 is not a valid route target"),
        ("65001:7", "70000:70000", "fnn.routing_profiles.closed.route_target_imports: 70000:70000 is no"),
        ("65001:200", "65001:10000", "fnn.common_internal_route_target: 10000 is the VNI of VPC `green`"),
        ("asn: 65100", "asn: 65100\n    site_global_vpc_vni: 200", "fnn.common_internal_route_target: 200 is fnn.site"),
        ("canary-Zq7-leaf", "Zq7 Zq7", "fnn.leaf_session_password: BGP takes at most 80 bytes"),
        ("canary-Zq7-leaf", long.as_str(), "fnn.leaf_session_password: BGP takes at most 80 bytes"),
        ("10.180.62.0/24", "127.0.1.0/24", "loopback_prefix: 127.0.1.0/24 cannot be used"),
        ("10.180.60.0/24", "169.254.169.0/24", "admin.prefix: 169.254.169.0/24 cannot be used"),
        (servers, "route_servers: [224.0.0.5]", "route_servers: 224.0.0.5/32 cannot be used"),
        (servers, "route_servers: ['2001:db8::5']", "route_servers: 2001:db8::5 cannot be reached"),
        (servers, "route_servers: [10.180.60.5]", "route_servers: 10.180.60.5 is in admin.prefix"),
        (servers, "route_servers: [198.51.100.5]", "route_servers: 198.51.100.5 is in 198.51.100.0/24 of VPC `green`"),
        (servers, "dhcp_servers: [10.180.62.9]", "dhcp_servers: 10.180.62.9 is in loopback_prefix"),
        (servers, "anycast_site_prefixes: [10.180.0.0/16]", "anycast_site_prefixes: 10.180.0.0/16 would let hosts"),
    ] {
        let adopted = adopt_settings(&site.store, &network_with(old, new), Timestamp::now()).await;
        let refusal = adopted.expect_err(new).to_string();
        assert!(refusal.contains(&format!("\nnetwork.{fault}")) && !refusal.contains("Zq7"), "{new}: {refusal}");
    }
    adopt_settings(&site.store, &site.network, Timestamp::now()).await.unwrap();
}

#[tokio::test]
async fn a_site_that_has_such_a_setting_starts_and_can_change_others() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    let stored = network_with("asn: 65001", "asn: 65535");
    // All that an earlier release noted of its settings.
    let digest = Sha256::digest(serde_json::to_string(&stored).unwrap());
    let digest: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
    site.write(async |tx| tx.put_site_note("network settings", &digest).await.unwrap()).await;
    let adopt = async |network: &SiteNetwork| adopt_settings(&site.store, network, Timestamp::now()).await;

    assert!(!adopt(&stored).await.unwrap());
    assert!(adopt(&SiteNetwork { mtu: Some(9000), ..stored.clone() }).await.unwrap());
    let refusal = adopt(&SiteNetwork { asn: 23456, ..stored.clone() }).await.unwrap_err().to_string();
    assert!(refusal.ends_with("network.asn: 23456 is a reserved AS number"), "{refusal}");
    assert!(adopt(&site.network).await.unwrap());
    adopt(&stored).await.expect_err("once it is corrected, it would be new");
}

#[tokio::test]
async fn only_new_addresses_of_machines_have_to_work() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    let described = |old: &str, new: &str| {
        let file = SiteFile::parse("site.yaml", &site_text(1).replace(old, new)).unwrap();
        check_hosts(&file.hosts, &"Ready".into()).unwrap()
    };
    let faults = async |hosts: &[controller::store::NewHost]| {
        let known = site.store.cached().await.unwrap();
        let checked = app::site_file::check_new_addresses_beside(hosts, Some(&site.network), &known, &[]);
        Vec::from_iter(checked.err().into_iter().flatten().map(|fault| fault.field))
    };
    for (old, new, field) in [
        ("oob_macs: []", "mac: 'ff:ff:ff:ff:ff:ff'", "hosts[0].mac"),
        ("oob_macs: []", "oob_macs: ['01:00:5e:00:00:01']", "hosts[0].oob_macs"),
        ("username: root", "mac: '00:00:00:00:00:00', username: root", "hosts[0].bmc.mac"),
        ("127.0.0.1:1", "10.180.60.9:443", "hosts[0].bmc.url"),
    ] {
        let hosts = described(old, new);
        assert_eq!(faults(&hosts).await, [field]);
        site.add(&hosts).await;
        assert_eq!(faults(&hosts).await, [""; 0], "{field} is stored");
    }
}

#[tokio::test]
async fn the_longest_host_name_leaves_room_for_a_dpus_position() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    let mut hosts = crate::support::new_hosts(1);
    hosts[0].name = "h".repeat(63);
    site.add(&hosts).await;
    for (place, label) in ["h".repeat(63), format!("{}-1", "h".repeat(61))].into_iter().enumerate() {
        let name = site.config(&dpu(1, place)).await.unwrap().admin_interface.unwrap().fqdn;
        assert_eq!(name, format!("{label}.site.example"));
    }
}

#[tokio::test]
async fn virtual_functions_that_hbn_lacks_are_refused_unless_the_site_has_them() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    let with = |id| vec![interface(&vpc.prefixes[0]), for_virtual(id, interface(&vpc.prefixes[1]))];
    let fault =
        |id: u32| format!("config.network.interfaces[1].virtual_function_id: is {id}, but the DPUs of this site");
    for id in [14, 15] {
        let refusal = site.allocate(allocation(1, with(id))).await.unwrap_err();
        assert_eq!(refusal.code(), Code::InvalidArgument);
        assert!(refusal.message().starts_with(&fault(id)), "{refusal}");
    }
    site.allocate(allocation(1, with(13))).await.unwrap();

    let larger = site.forge_with(|settings| settings.virtual_functions = 16_u32.try_into().unwrap());
    let id = larger.allocate_instance(Request::new(allocation(2, with(15)))).await.unwrap().into_inner().id.unwrap();
    let refusal = site.update(&id, instance_config(with(14))).await.unwrap_err();
    assert!(refusal.message().starts_with(&fault(14)), "{refusal}");
    let mut swapped = with(15);
    swapped.reverse();
    site.update(&id, instance_config(swapped)).await.expect("an instance keeps the function that it has");
    let error = controller::Config::parse("c", "instances.virtual_functions = 17").unwrap_err().to_string();
    assert!(error.contains("virtual_functions") && error.contains("must be 0 to 16, not 17"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_site_of_an_earlier_release_keeps_all_virtual_functions_until_it_sets_a_number() {
    for (is_upgraded, settings, is_accepted) in
        [(false, "", false), (true, "", true), (true, "instances.virtual_functions = 14", false)]
    {
        let (database, dir) = (Database::sqlite(), testbed::test_dir());
        let (site, vpc) = ready_site(&database).await;
        let physical = interface(&vpc.prefixes[0]);
        let instance = site.allocate(allocation(1, vec![physical.clone()])).await.unwrap();
        if is_upgraded {
            site.write(async |tx| tx.put_site_note("predates_bmc_keys", "").await.unwrap()).await;
        }
        let config = controller::Config {
            database: database.url.clone(),
            new_site: false,
            ..config_of(dir.path(), 2, settings)
        };
        let daemon = start(dir.path(), config).await;
        let request = forge::InstanceConfigUpdateRequest {
            instance_id: instance.id,
            config: Some(instance_config(vec![physical, for_virtual(15, interface(&vpc.prefixes[1]))])),
            ..Default::default()
        };
        match daemon.forge().await.update_instance_config(request).await {
            Ok(_) => assert!(is_accepted, "{is_upgraded}, `{settings}`"),
            Err(refusal) => assert!(!is_accepted && refusal.message().contains("have 0 to 13"), "{refusal}"),
        }
        daemon.stop().await;
    }
}

#[tokio::test]
async fn an_automatic_address_is_none_that_the_same_request_names() {
    let database = Database::sqlite();
    let site = TestSite::with_hosts(&database.url, 3).await;
    for n in 1..=3 {
        site.acknowledge_all(n).await;
    }
    let named = |address: &str, plain| forge::InstanceInterfaceConfig { ip_address: Some(address.into()), ..plain };
    let addresses = async |n| {
        let instance = site.store.read().await.unwrap().instance_on(&crate::support::host(n)).await.unwrap().unwrap();
        Vec::from_iter(instance.interfaces.iter().map(|one| one.address.to_string()))
    };
    let link = interface(&site.vpc_of(Virtualization::Fnn, "routed", &["10.21.0.0/24"]).await.prefixes[0]);
    site.allocate(allocation(1, vec![link.clone(), for_virtual(0, named("10.21.0.1", link))])).await.unwrap();
    assert_eq!(addresses(1).await, ["10.21.0.3", "10.21.0.1"]);

    let port = interface(&site.vpc("bridged", &["10.20.0.0/24"]).await.prefixes[0]);
    let instance_requests = vec![allocation(2, vec![port.clone()]), allocation(3, vec![named("10.20.0.2", port)])];
    let batch = forge::BatchInstanceAllocationRequest { instance_requests };
    site.forge.allocate_instances(Request::new(batch)).await.unwrap();
    assert_eq!([addresses(2).await, addresses(3).await], [["10.20.0.3"], ["10.20.0.2"]]);
}

#[tokio::test]
async fn a_vpc_cannot_contain_the_current_address_of_a_bmc() {
    use proto::site::{CreateVpcRequest, site_server::Site as _};

    let database = Database::sqlite();
    let store = controller::store::Store::open(&database.url).await.unwrap();
    let network = std::sync::Arc::new(SiteFile::parse("site.yaml", &site_text(0)).unwrap().network.unwrap());
    let opened = controller::Site::open(store, Some(network), crate::support::rule_settings()).await.unwrap();
    let (site, operators) = (TestSite::of(&opened), controller::SiteService::of(&opened));
    let create = async |name: &str, prefix: &str| {
        let request = CreateVpcRequest {
            name: name.to_owned(),
            tenant_organization_id: crate::support::TENANT.to_owned(),
            prefixes: vec![prefix.to_owned()],
            ..Default::default()
        };
        operators.create_vpc(Request::new(request)).await
    };
    for (bmc, prefix) in [("10.7.0.255:8443", "10.7.0.0/24"), ("[2001:db8::7]:8443", "2001:db8::/64")] {
        let file = SiteFile::parse("site.yaml", &site_text(1)).unwrap();
        let mut hosts = check_hosts(&file.hosts, &"Ready".into()).unwrap();
        hosts[0].bmc.url = format!("https://{bmc}");
        site.add(&hosts).await;
        let refusal = create("blue", prefix).await.unwrap_err();
        assert!(refusal.message().ends_with("overlaps with the BMC of host-1"), "{refusal}");
    }
    assert!(!site.store.cached().await.unwrap().has_bmc_in("10.7.0.0/24".parse().unwrap()));
    create("blue", "10.7.0.0/24").await.expect("the BMC has moved");
}
