//! How full pools are: in the list, in metrics' numbers, and in the error once nothing is left.

use proto::site::{ListPoolsRequest, site_server::Site as _};
use tonic::{Code, Request};

use crate::support::{Database, ManagedSite, allocation, interface, ready_site};

on_each_database! {
    an_empty_prefix_says_who_holds_its_addresses,
}

#[tokio::test]
async fn pools_tell_what_is_held_and_what_is_forgotten() {
    let site = ManagedSite::start(2, "Ready").await;
    let vpc = site.vpc("blue", &["10.20.0.0/29", "2001:db8::/64"]).await;
    site.create_instance(1, &vpc).await;
    let pools = async || {
        let listed =
            site.operators.list_pools(Request::new(ListPoolsRequest::default())).await.unwrap().into_inner().pools;
        let row = |pool: proto::site::Pool| {
            let numbers = format!("{} {} {}", pool.capacity, pool.held, pool.forgotten);
            [pool.pool, pool.vpc, pool.family, pool.range, numbers].join(" ")
        };
        listed.into_iter().map(row).collect::<Vec<_>>()
    };
    let expected = |held: [&str; 7]| {
        [
            "loopback  ipv4 10.180.62.0/24 254",
            "admin  ipv4 10.180.60.0/24 253",
            "vrf_loopback  ipv4 10.180.63.0/24 254",
            "instance blue ipv4 10.20.0.0/29 5",
            "instance blue ipv6 2001:db8::/64 18446744073709551613",
            "vni   10000-10999 1000",
            "asn   4200000000-4200000099 100",
        ]
        .into_iter()
        .zip(held)
        .map(|(pool, held)| format!("{pool} {held}"))
        .collect::<Vec<_>>()
    };
    assert_eq!(pools().await, expected(["4 0", "4 0", "0 0", "1 0", "1 0", "2 0", "4 0"]));
    site.forget_host(1).await;
    assert_eq!(pools().await, expected(["4 2", "4 2", "0 0", "1 1", "1 1", "2 0", "4 2"]));
}

async fn an_empty_prefix_says_who_holds_its_addresses(database: &Database) {
    let (site, _) = ready_site(database).await;
    let small = site.vpc("small", &["203.0.113.0/30"]).await;
    site.rent(1, &small).await;
    let refused = async || {
        let refusal = site.allocate(allocation(2, vec![interface(&small.prefixes[0])])).await.unwrap_err();
        assert_eq!(refusal.code(), Code::ResourceExhausted);
        refusal.message().to_owned()
    };
    assert_eq!(refused().await, "prefix 203.0.113.0/30 has no free address: 1 allocated");
    site.forget_host(1).await;
    let forgotten = "1 allocated, 1 of them to owners that were deleted by force";
    assert_eq!(refused().await, format!("prefix 203.0.113.0/30 has no free address: {forgotten}"));
}
