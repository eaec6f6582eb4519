//! Allocations that are refused: each fault names its field, and nothing is held afterwards.

use controller::store::AddressPool;
use proto::{
    common,
    forge::{self, InterfaceFunctionType},
};
use tonic::Code;

use crate::support::{Database, TestSite, allocation, dpu, host, interface, ready_site};

on_each_database! {
    an_allocation_with_wrong_fields_is_refused,
    an_allocation_with_wrong_interfaces_is_refused,
}

type Refused = (forge::InstanceAllocationRequest, Code, &'static str);

/// Each request is refused with its code and text, and the site holds nothing for any of them.
async fn are_refused(site: &TestSite, cases: Vec<Refused>) {
    for (request, code, text) in cases {
        let refusal = site.allocate(request).await.unwrap_err();
        assert_eq!(refusal.code(), code, "{refusal}");
        assert!(refusal.message().contains(text), "{refusal}");
    }
    let mut tx = site.store.read().await.unwrap();
    assert!(tx.addresses().await.unwrap().iter().all(|held| held.pool != AddressPool::Instance));
    assert!(tx.instances().await.unwrap().is_empty());
}

async fn an_allocation_with_wrong_fields_is_refused(database: &Database) {
    let (site, vpc) = ready_site(database).await;
    let with = |change: &dyn Fn(&mut forge::InstanceAllocationRequest)| {
        let mut request = allocation(1, vec![interface(&vpc.prefixes[0])]);
        change(&mut request);
        request
    };
    let cases = vec![
        (with(&|it| it.machine_id = None), Code::InvalidArgument, "machine_id: is missing"),
        (with(&|it| it.machine_id = Some((&dpu(1, 0)).into())), Code::InvalidArgument, "is not a host"),
        (with(&|it| it.machine_id = Some((&host(9)).into())), Code::NotFound, "does not know host"),
        (with(&|it| it.config = None), Code::InvalidArgument, "config: is missing"),
        (
            with(&|it| {
                let tenant = it.config.as_mut().unwrap().tenant.as_mut().unwrap();
                tenant.tenant_keyset_ids = vec!["k".repeat(1 << 17)];
            }),
            Code::InvalidArgument,
            "are more than 131072",
        ),
        (
            with(&|it| it.metadata = Some(forge::Metadata { description: "d".repeat(4097), ..Default::default() })),
            Code::InvalidArgument,
            "metadata.description: is longer than 4096 bytes",
        ),
        (
            with(&|it| {
                let label = forge::Label { key: "rack".into(), value: Some("7".repeat(257)) };
                it.metadata = Some(forge::Metadata { labels: vec![label], ..Default::default() });
            }),
            Code::InvalidArgument,
            "metadata.labels[0].value: is longer than 256 bytes",
        ),
        (with(&|it| it.config.as_mut().unwrap().tenant = None), Code::InvalidArgument, "config.tenant: is missing"),
        (with(&|it| it.config.as_mut().unwrap().network = None), Code::InvalidArgument, "config.network: is missing"),
        (
            with(&|it| it.config.as_mut().unwrap().tenant.as_mut().unwrap().hostname = Some("a b".into())),
            Code::InvalidArgument,
            "config.tenant.hostname: `a b` is not a host name",
        ),
        (
            with(&|it| it.config.as_mut().unwrap().tenant.as_mut().unwrap().tenant_organization_id = "other".into()),
            Code::InvalidArgument,
            "config.network.interfaces[0].vpc_prefix_id: belongs to a VPC of another tenant",
        ),
        (
            with(&|it| it.instance_id = Some(common::InstanceId { value: "x".into() })),
            Code::InvalidArgument,
            "instance_id: `x`",
        ),
    ];
    are_refused(&site, cases).await;
}

async fn an_allocation_with_wrong_interfaces_is_refused(database: &Database) {
    let (site, vpc) = ready_site(database).await;
    let good = interface(&vpc.prefixes[0]);
    let virtual_one = |id: Option<u32>| forge::InstanceInterfaceConfig {
        function_type: InterfaceFunctionType::Virtual as i32,
        virtual_function_id: id,
        ..good.clone()
    };
    let with_address = |address: &str| {
        allocation(1, vec![forge::InstanceInterfaceConfig { ip_address: Some(address.into()), ..good.clone() }])
    };
    let with_ipv6 = |prefix: &controller::store::VpcPrefix, id: Option<common::VpcPrefixId>, address: &str| {
        let ipv6 = forge::InstanceInterfaceIpv6Config { vpc_prefix_id: id, ip_address: Some(address.into()) };
        allocation(1, vec![forge::InstanceInterfaceConfig { ipv6_interface_config: Some(ipv6), ..interface(prefix) }])
    };
    let dual = site.vpc("dual", &["203.0.113.0/24", "2001:db8::/64"]).await.prefixes.remove(0);
    let on_third_dpu = forge::InstanceInterfaceConfig { device: Some("d".into()), device_instance: 2, ..good.clone() };
    let unknown = common::VpcPrefixId { value: "00000000-0000-0000-0000-000000000001".into() };
    let in_unknown_prefix = forge::InstanceInterfaceConfig {
        network_details: Some(forge::instance_interface_config::NetworkDetails::VpcPrefixId(unknown)),
        ..good.clone()
    };
    let cases = [
        (allocation(1, vec![]), "config.network.interfaces: must name at least one"),
        (allocation(1, vec![good.clone(), good.clone()]), "config.network.interfaces[0].device: must be given"),
        (allocation(1, vec![virtual_one(None)]), "virtual_function_id: must be 0 to 15, not nothing"),
        (allocation(1, vec![virtual_one(Some(16))]), "must be 0 to 15, not 16"),
        (
            allocation(1, vec![good.clone(), virtual_one(Some(1)), virtual_one(Some(1))]),
            "config.network.interfaces[2]: names a port that another interface has",
        ),
        (
            allocation(1, vec![virtual_one(Some(16)), virtual_one(Some(1)), virtual_one(Some(1))]),
            "config.network.interfaces[2]: names a port that another interface has",
        ),
        (
            allocation(1, vec![good.clone(), virtual_one(Some(1))]),
            "config.network.interfaces[1].vpc_prefix_id: another interface on this DPU has this prefix: a bridged VPC \
             needs one prefix for each",
        ),
        (allocation(1, vec![on_third_dpu]), "device_instance: 2 is not there: the host has 2 DPUs"),
        (with_address("203.0.113.1"), "ip_address: 203.0.113.1 is not in prefix 192.0.2.0/24"),
        (
            with_ipv6(&vpc.prefixes[0], None, "2001:db8::7"),
            "interfaces[0].ipv6_interface_config: prefix 192.0.2.0/24 has no IPv6 addresses",
        ),
        (
            with_ipv6(&dual, Some(vpc.prefixes[0].id.into()), "2001:db8::7"),
            "interfaces[0].ipv6_interface_config.vpc_prefix_id: must be that of the interface's prefix",
        ),
        (
            with_ipv6(&dual, Some(dual.id.into()), "2001:db8:1::7"),
            "ipv6_interface_config.ip_address: 2001:db8:1::7 is not in prefix 2001:db8::/64",
        ),
        (with_address("192.0.2.1"), "address 192.0.2.1 cannot be given"),
        (allocation(1, vec![in_unknown_prefix]), "no VPC has prefix 00000000-0000-0000-0000-000000000001"),
    ];
    are_refused(&site, cases.map(|(request, text)| (request, Code::InvalidArgument, text)).into()).await;
}
