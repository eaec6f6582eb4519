//! Whatever happens to a site, the lowest free address is given next, and none is lost.

use std::{collections::HashSet, net::IpAddr};

use controller::{
    InstanceId, Timestamp, add_hosts,
    network::{DesiredInterface, allocate_interfaces, create_vpc},
    store::{PortFunction, Store, Tx, Virtualization, Vpc},
};
use ipnet::IpNet;
use proptest::{prelude::*, strategy::ValueTree as _, test_runner::TestRunner};

use crate::support::{Database, TENANT, dpu, new_hosts, site_network};

on_each_database! {
    the_lowest_free_address_is_given_whatever_happened,
}

#[derive(Debug, Clone)]
enum Step {
    /// An interface in the bridged or the routed VPC, for one of a few instances.
    Give {
        routed: bool,
        instance: usize,
    },
    Release {
        instance: usize,
    },
    ForgetDpu {
        host: usize,
    },
    /// An operator releases the addresses of forgotten DPUs.
    ReleaseForgotten,
}

/// Steps of one transaction, and what comes after it.
#[derive(Debug, Clone)]
struct Transaction {
    steps: Vec<Step>,
    committed: bool,
    then: After,
}

#[derive(Debug, Clone, PartialEq)]
enum After {
    Nothing,
    Restart,
    /// The site file comes in again, with the DPUs that were forgotten.
    SiteFile,
}

fn transactions() -> impl Strategy<Value = Vec<Transaction>> {
    let step = prop_oneof![
        5 => (any::<bool>(), 0..4_usize).prop_map(|(routed, instance)| Step::Give { routed, instance }),
        2 => (0..4_usize).prop_map(|instance| Step::Release { instance }),
        1 => (1..=3_usize).prop_map(|host| Step::ForgetDpu { host }),
        1 => Just(Step::ReleaseForgotten),
    ];
    let then = prop_oneof![4 => Just(After::Nothing), 1 => Just(After::Restart), 2 => Just(After::SiteFile)];
    let transaction = (prop::collection::vec(step, 1..6), prop::bool::weighted(0.7), then);
    prop::collection::vec(
        transaction.prop_map(|(steps, committed, then)| Transaction { steps, committed, then }),
        1..25,
    )
}

/// The lowest address that a host can have and that no row names: what the database says, without any shortcut.
async fn lowest_free(tx: &mut Tx, net: IpNet, given: impl Fn(IpAddr) -> bool) -> Option<IpAddr> {
    let held: HashSet<IpAddr> = tx.addresses().await.unwrap().into_iter().map(|held| held.address).collect();
    let all = net.subnets(net.max_prefix_len()).unwrap().take(100).map(|one| one.addr());
    all.into_iter().find(|address| given(*address) && !held.contains(address))
}

async fn give(tx: &mut Tx, vpc: &Vpc, instance: InstanceId) {
    let segment = &vpc.prefixes[0];
    let odd = |address: IpAddr| address.to_string().ends_with(['1', '3', '5', '7', '9', 'b', 'd', 'f']);
    // A bridged prefix starts with its gateway. Of a link, the host has the odd end.
    let of = |net: IpNet| {
        let gateway = net.hosts().find(|address| *address != net.network());
        move |address: IpAddr| match vpc.virtualization {
            Virtualization::Etv => ![gateway, Some(net.network()), Some(net.broadcast())].contains(&Some(address)),
            Virtualization::Fnn => odd(address),
        }
    };
    let ipv6 = segment.ipv6.unwrap();
    let want = (lowest_free(tx, segment.prefix, of(segment.prefix)).await, lowest_free(tx, ipv6, of(ipv6)).await);
    let wanted = DesiredInterface {
        dpu_position: 0,
        function: PortFunction::Physical,
        prefix: segment.id,
        field: "vpc_prefix_id",
        ipv6_prefix: segment.ipv6,
        address: None,
        ipv6: None,
        anycast_prefixes: None,
        device: None,
        device_instance: 0,
    };
    let vpcs = std::slice::from_ref(vpc);
    let given = allocate_interfaces(tx, &site_network(), vpcs, instance, &[wanted], &[], Timestamp::now()).await;
    match (given, want.0) {
        (Ok(given), Some(_)) => assert_eq!((Some(given[0].address), given[0].ipv6), want),
        (Err(error), None) => {
            assert!(error.to_string().starts_with(&format!("prefix {} has no free address", segment.prefix)));
        }
        (given, _) => panic!("{given:?} instead of {want:?}"),
    }
}

async fn the_lowest_free_address_is_given_whatever_happened(database: &Database) {
    let mut store = Store::open(&database.url).await.unwrap();
    let (network, now) = (site_network(), Timestamp::now());
    let mut tx = store.write().await.unwrap();
    let mut vpcs = Vec::new();
    for (kind, v4, v6) in [
        (Virtualization::Etv, "192.0.2.0/28", "2001:db8::/64"),
        (Virtualization::Fnn, "198.51.100.0/28", "2001:db8:1::/64"),
    ] {
        let prefixes = [v4.parse().unwrap(), v6.parse().unwrap()];
        vpcs.push(create_vpc(&mut tx, &network, &kind.to_string(), TENANT, kind, &prefixes, now).await.unwrap());
    }
    tx.commit().await.unwrap();
    let instances: Vec<InstanceId> = (0..4).map(|_| InstanceId::random()).collect();
    let mut runner = TestRunner::default();
    for _ in 0..12 {
        let transactions = transactions().new_tree(&mut runner).unwrap().current();
        eprintln!("{transactions:?}");
        for Transaction { steps, committed, then } in transactions {
            let mut tx = store.write().await.unwrap();
            for step in steps {
                match step {
                    Step::Give { routed, instance } => {
                        give(&mut tx, &vpcs[usize::from(routed)], instances[instance]).await;
                    }
                    Step::Release { instance } => {
                        tx.release_addresses(&instances[instance].to_string()).await.unwrap();
                    }
                    Step::ForgetDpu { host } => {
                        let _ = tx.forget_dpu(&dpu(host, 0)).await;
                    }
                    Step::ReleaseForgotten => {
                        for held in tx.addresses().await.unwrap() {
                            assert_eq!(tx.release_forgotten(held.address).await.unwrap(), held.forgotten_at.is_some());
                        }
                    }
                }
            }
            if committed {
                tx.commit().await.unwrap();
            } else {
                drop(tx);
            }
            match then {
                After::Nothing => {}
                After::Restart => {
                    store.close().await;
                    store = Store::open(&database.url).await.unwrap();
                }
                After::SiteFile => {
                    add_hosts(&store, Some(&network), &new_hosts(3), now).await.unwrap();
                    // Six DPUs have the first six loopbacks whatever became of them meanwhile.
                    let held = store.read().await.unwrap().addresses().await.unwrap();
                    let loopbacks = held.iter().filter(|held| network.loopbacks.contains(&held.address));
                    let loopbacks: Vec<String> = loopbacks.map(|held| held.address.to_string()).collect();
                    assert_eq!(loopbacks, (1..=6).map(|n| format!("10.180.62.{n}")).collect::<Vec<_>>());
                }
            }
        }
    }
}
