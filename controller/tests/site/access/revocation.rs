//! A revoked certificate gets no new one, and loses its open streams.

use std::path::PathBuf;

use proto::{
    forge::{NetworkConfigWatchRequest, forge_client::ForgeClient},
    site::{self, site_client::SiteClient},
};
use tonic::Code;
use x509_cert::{Certificate, der::Decode as _};

use super::renewal::der;
use crate::support::{Guarded, ISSUER, Pair, Signer, config, dpu, eventually, start, write_tls};

/// A site that renews certificates, and its file of revoked ones.
async fn site() -> (Guarded, PathBuf) {
    let (dir, ca) = (testbed::test_dir(), Signer::new("site-ca"));
    let (tls, list) = (write_tls(dir.path(), &ca), dir.path().join("refused"));
    std::fs::write(&list, "").unwrap();
    let daemon = start(dir.path(), config(dir.path(), &format!("{tls}{ISSUER}[access]\nrefused = 'refused'\n"))).await;
    (Guarded { ca, daemon, _dir: dir }, list)
}

/// As `openssl x509 -serial` prints it.
fn serial(pair: &Pair) -> String {
    let certificate = Certificate::from_der(&der(&pair.0)).unwrap();
    let bytes = certificate.tbs_certificate().serial_number().as_bytes();
    format!("serial={}\n", bytes.iter().map(|byte| format!("{byte:02X}")).collect::<String>())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revoked_certificate_is_not_exchanged_for_a_working_one() {
    let (site, list) = site().await;
    let (stolen, expired) = (site.ca.machine(&dpu(1, 0)), site.ca.machine_until(&dpu(1, 0), 1));
    let sold = site.ca.machine(&dpu(1, 1));
    let uri = format!("spiffe://forge.local/forge-system/machine/{}", dpu(1, 1));
    std::fs::write(&list, format!("{}{}{uri}\n", serial(&stolen), serial(&expired))).unwrap();
    eventually("the revocation to apply", async || site.config(Some(&stolen), &dpu(1, 0)).await.is_err()).await;
    for revoked in [&stolen, &expired, &sold] {
        let refusal = site.renew_shown(&der(&revoked.0)).await.unwrap_err();
        assert_eq!(refusal.code(), Code::PermissionDenied);
        assert!(refusal.message().contains("is revoked"), "{refusal}");
    }
    site.renew_shown(&der(&site.ca.machine_until(&dpu(1, 0), 2).0)).await.unwrap();
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_streams_of_a_revoked_client_end() {
    let (site, list) = site().await;
    let operator = site.ca.unit("operators");
    let mut client = SiteClient::new(site.channel(Some(&operator)));
    let mut hosts = client.watch_hosts(site::ListHostsRequest::default()).await.unwrap().into_inner();
    let mut work = client.follow_work(site::ListWorkRequest::default()).await.unwrap().into_inner();
    assert!(hosts.message().await.unwrap().is_some());
    std::fs::write(&list, serial(&operator)).unwrap();
    let ends = [end_of(&mut hosts).await, end_of(&mut work).await];
    assert_eq!(ends, [Code::PermissionDenied; 2]);
    drop((client, hosts, work));
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dpu_has_one_stream_for_itself_until_it_is_revoked() {
    let (site, list) = site().await;
    let pair = site.ca.machine(&dpu(1, 0));
    let mut client = ForgeClient::new(site.channel(Some(&pair)));
    let of = |place| NetworkConfigWatchRequest { dpu_machine_id: Some((&dpu(1, place)).into()), ..Default::default() };
    assert_eq!(client.watch_network_config(of(1)).await.unwrap_err().code(), Code::PermissionDenied);
    let mut stream = client.watch_network_config(of(0)).await.unwrap().into_inner();
    // More than a machine may have calls in flight.
    for _ in 0..10 {
        let next = client.watch_network_config(of(0)).await.unwrap().into_inner();
        assert_eq!(end_of(&mut std::mem::replace(&mut stream, next)).await, Code::Aborted);
    }
    site.config(Some(&pair), &dpu(1, 0)).await.unwrap();
    std::fs::write(&list, serial(&pair)).unwrap();
    assert_eq!(end_of(&mut stream).await, Code::PermissionDenied);
    drop((client, stream));
    site.daemon.stop().await;
}

pub(super) async fn end_of<T>(stream: &mut tonic::Streaming<T>) -> Code {
    let reading = async {
        loop {
            match stream.message().await {
                Ok(Some(_)) => {}
                Ok(None) => return Code::Ok,
                Err(status) => return status.code(),
            }
        }
    };
    tokio::time::timeout(std::time::Duration::from_secs(60), reading).await.unwrap_or(Code::DeadlineExceeded)
}
