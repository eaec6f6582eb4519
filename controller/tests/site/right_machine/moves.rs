//! Which BMCs get the stored password at a new address, on a site that enforces keys.

use std::sync::Arc;

use app::{BmcKeys, drivers::Driver as _, sensors::IdentityWatch};
use bmc::BmcClient as _;
use controller::{Redfish, RedfishSettings};
use proto::site::{AcceptBmcKeyRequest, HostRef, site_server::Site as _};
use testbed::TlsFront;
use tokio::net::{TcpListener, TcpStream};
use tonic::Request;

use super::{Rack, entry, machine};

/// Returns the URL of another port that leads to the same TLS server.
async fn second_address(front: &TlsFront) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    let target = front.url().trim_start_matches("https://").to_owned();
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let mut server = TcpStream::connect(&target).await.unwrap();
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
        }
    });
    url
}

async fn alert(rack: &Rack) -> Option<String> {
    let shown = rack.site.operators.get_host(Request::new(HostRef { host: "host-1".into() })).await.unwrap();
    shown.into_inner().alerts.into_iter().find(|alert| alert.probe == "BmcUnverified").map(|alert| alert.message)
}

#[tokio::test]
async fn a_new_address_gets_the_password_with_the_known_key_or_with_consent() {
    let bmc = machine("hpe", 1, true).await;
    let front = TlsFront::start(bmc.url(), false).await.unwrap();
    let rack = Rack::of(vec![entry(1, "SN1", front.url())]).await;
    let keys = Arc::new(BmcKeys::new(rack.site.store.clone(), true));
    let redfish = Redfish::new(&RedfishSettings::default()).unwrap().with_key_store(keys);
    redfish.system(&rack.site.record(1).await.host.bmc).await.unwrap();
    let mut watch = IdentityWatch::new(&rack.site.app, Arc::new(redfish));

    let same_key = second_address(&front).await;
    let other_key = TlsFront::start(bmc.url(), false).await.unwrap();
    for (url, needs_consent) in [(same_key.as_str(), false), (other_key.url(), true), (bmc.url(), true)] {
        let requests = bmc.requests();
        rack.add(vec![entry(1, "SN1", url)]).await;
        watch.pass().await.unwrap();
        if needs_consent {
            assert!(alert(&rack).await.unwrap().contains("`sitectl bmc accept-key host-1"), "{url}");
            assert_eq!(bmc.requests(), requests, "{url}");
            let consent = AcceptBmcKeyRequest { machine: "host-1".into(), key: String::new() };
            rack.site.operators.accept_bmc_key(Request::new(consent)).await.unwrap();
            watch.pass().await.unwrap();
        }
        assert!(bmc.requests() > requests, "{url}");
        assert_eq!(alert(&rack).await, None, "{url}");
    }
}

#[tokio::test]
async fn without_a_known_key_only_a_password_that_the_entry_gives_goes_to_a_new_address() {
    let first = machine("hpe", 1, true).await;
    let rack = Rack::of(vec![entry(1, "SN1", first.url())]).await;
    let mut watch = IdentityWatch::new(&rack.site.app, Arc::new(Redfish::new(&RedfishSettings::default()).unwrap()));

    let second = machine("hpe", 1, true).await;
    let mut without_login = entry(1, "SN1", second.url());
    without_login.bmc = Some(proto::site::BmcSpec { url: second.url().into(), ..Default::default() });
    rack.add(vec![without_login]).await;
    watch.pass().await.unwrap();
    assert!(alert(&rack).await.unwrap().contains("`sitectl bmc accept-key host-1"));
    assert_eq!(second.requests(), 0);
    let consent = AcceptBmcKeyRequest { machine: "host-1".into(), key: String::new() };
    rack.site.operators.accept_bmc_key(Request::new(consent)).await.unwrap();
    watch.pass().await.unwrap();
    assert!(second.requests() > 0);

    rack.add(vec![entry(1, "SN1", first.url())]).await;
    watch.pass().await.unwrap();
    assert_eq!(alert(&rack).await, None);
}
