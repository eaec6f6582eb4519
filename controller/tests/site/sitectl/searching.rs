//! The search: what leads to a host, and what `sitectl host show` makes of it.

use std::{fs, sync::Arc};

use fleet::{ClientKind, Lease};
use proto::site::{
    HostDetail, HostRef, SearchHostsRequest, SearchHostsResponse,
    site_server::{Site, SiteServer},
};
use tonic::{Code, Request, Response, Status, transport::server::TcpIncoming};
use types::Timestamp;

use super::{Desk, error, sitectl};
use crate::support::{ManagedSite, config_of, dpu, host, site_text, start};

/// host-1 to host-25, and one with all that a site file can say. host-2 has an instance.
async fn described_site() -> Desk {
    let dir = testbed::test_dir();
    let config = config_of(dir.path(), 25, "");
    let described = format!(
        "- name: gpu-r07-u12\n  machine_id: {}\n  initial_state: Ready\n  serial: 7XK2M34\n  mac: '02:00:5e:10:00:0a'\n  \
         oob_macs: ['02:00:5e:10:00:0b']\n  bmc: {{url: 'http://127.0.0.2:9', mac: '02:00:5e:10:00:0c', username: root, password: x}}\n  \
         dpus:\n  - {{machine_id: {}, serial: MT2334X, oob_mac: '02:00:5e:10:00:0d', \
         bmc: {{url: 'http://[::1]:9', mac: '02:00:5e:10:00:0e', username: root, password: x}}}}\n",
        host(26),
        dpu(26, 0)
    );
    fs::write(dir.path().join("site.yaml"), site_text(25) + described.as_str()).unwrap();
    let daemon = start(dir.path(), config).await;
    let site = Desk::at(daemon, dir);
    site.json("vpc create blue --tenant acme --prefix 10.20.0.0/24").await;
    site.json("instance create --host host-2 --vpc blue --name Zürich-DB --allow-unhealthy").await;
    site
}

impl Desk {
    async fn search(&self, query: &str, limit: u32) -> Result<SearchHostsResponse, Status> {
        let request = SearchHostsRequest { query: query.to_owned(), limit };
        self.controller.operators().await.search_hosts(request).await.map(Response::into_inner)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_finds_a_host_by_each_of_its_values_in_any_spelling() {
    let site = described_site().await;
    let (gpu, its_dpu) = ("gpu-r07-u12", "gpu-r07-u12-dpu0");
    let instance = site.json("instance show host-2").await["id"].as_str().unwrap().to_uppercase();
    let (host_id, dpu_id) = (host(26).to_string().to_uppercase(), dpu(26, 0).to_string());
    for (query, name, field, dpu) in [
        ("\u{a0}GPU-R07-U12\r\n", gpu, "name", ""),
        ("R07-u12", gpu, "name", ""),
        (its_dpu, gpu, "name", its_dpu),
        (host_id.as_str(), gpu, "machine_id", ""),
        (dpu_id.as_str(), gpu, "machine_id", its_dpu),
        ("7xk2m34", gpu, "serial", ""),
        ("mt2334x", gpu, "serial", its_dpu),
        ("02-00-5E-10-00-0A", gpu, "mac", ""),
        ("0200.5e10.000b", gpu, "oob_mac", ""),
        ("02005E10000C", gpu, "bmc_mac", ""),
        ("2:0:5e:10:0:d", gpu, "oob_mac", its_dpu),
        ("02 00 5e 10 00 0e", gpu, "bmc_mac", its_dpu),
        ("127.0.0.2", gpu, "bmc_address", ""),
        ("0:0:0:0:0:0:0:0001", gpu, "bmc_address", its_dpu),
        ("http://127.0.0.1:7/redfish/v1", "host-7", "bmc_address", ""),
        ("010.020.000.002", "host-2", "instance_address", ""),
        ("ZÜRICH-db", "host-2", "instance_name", ""),
        ("züR", "host-2", "instance_name", ""),
        (instance.as_str(), "host-2", "instance_id", ""),
    ] {
        let found = site.search(query, 0).await.unwrap();
        let best = found.matches.first().unwrap_or_else(|| panic!("nothing matches {query}"));
        assert_eq!((found.host.as_str(), best.field.as_str(), best.dpu.as_str()), (name, field, dpu), "{query}");
    }
    // Whatever the site has given out leads to a host.
    let addresses = site.json("address list").await;
    let mut fields = std::collections::BTreeSet::new();
    for held in addresses["addresses"].as_array().unwrap() {
        let found = site.search(held["address"].as_str().unwrap(), 0).await.unwrap();
        assert_eq!(found.total, 1, "{held}");
        fields.insert(found.matches[0].field.clone());
    }
    assert_eq!(Vec::from_iter(fields), ["admin_address", "instance_address", "loopback"]);
    for query in [" ".to_owned(), "a".repeat(513)] {
        assert_eq!(site.search(&query, 0).await.unwrap_err().code(), Code::InvalidArgument);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_lists_exact_matches_first_and_host_show_never_guesses() {
    let site = described_site().await;
    site.json("vpc create red --tenant globex --prefix 10.20.1.0/24").await;
    for (name, vpc, instance) in [
        ("host-10", "red", "web"),
        ("host-9", "blue", "web"),
        ("host-3", "blue", "web-1"),
        ("host-4", "blue", "host-5"),
    ] {
        site.json(&format!("instance create --host {name} --vpc {vpc} --name {instance} --allow-unhealthy")).await;
    }
    for (query, limit, identified, total, listed) in [
        ("web", 0, "", 3, "host-9 host-10 host-3"),
        ("host-5", 0, "host-5", 2, "host-5 host-4"),
        ("host-1", 3, "host-1", 11, "host-1 host-10 host-11"),
        ("127.0.0.1", 3, "", 25, "host-1 host-2 host-3"),
        ("07-u1", 0, "", 1, "gpu-r07-u12"),
        ("02:00:5e:10:00:ff", 0, "", 0, ""),
    ] {
        let found = site.search(query, limit).await.unwrap();
        let names: Vec<_> = found.matches.iter().map(|one| one.host.as_str()).collect();
        assert_eq!(
            (found.host.as_str(), found.total, names.join(" ").as_str()),
            (identified, total, listed),
            "{query}"
        );
    }
    assert_eq!(site.json("host show 0200.5E10.000E").await["summary"]["name"], "gpu-r07-u12");
    site.expect(&[
        ("host show 10.20.0.2", 0, "found host-2 by instance address 10.20.0.2 in VPC blue"),
        ("host show MT2334X --bmc", 0, "found gpu-r07-u12 by serial MT2334X of DPU gpu-r07-u12-dpu0"),
        ("host show web", 3, "3 hosts match `web`:\nHOST"),
        ("host show host", 3, "\nand 5 more"),
        ("host show gpu-r07-u1", 3, "there is no host `gpu-r07-u1`, but a similar one"),
        ("host label 7XK2M34 a=b", 3, "there is no host"),
        ("host request r07-u12 force_delete --yes", 3, "r07-u12"),
        ("host request host-1 force_delete --yes", 0, ""),
    ])
    .await;
    crate::support::eventually("host-1 to be deleted", async || site.search("host-1", 0).await.unwrap().total == 10)
        .await;
    site.expect(&[("host show HOST-1", 3, "it was deleted")]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn instance_show_says_that_its_host_is_quarantined() {
    let site = described_site().await;
    assert_eq!(site.json("instance show host-2").await["quarantined"], false);
    site.expect(&[
        ("dpu quarantine host-2", 0, ""),
        ("instance show host-2", 0, "it waits for host-2-dpu0 to confirm"),
    ])
    .await;
    assert_eq!(site.json("instance show host-2").await["quarantined"], true);
}

#[tokio::test]
async fn a_search_follows_a_management_lease_to_its_machine() {
    let site = ManagedSite::start(2, "Ready").await;
    let mac = site.record(2).await.dpus[1].oob_mac.parse().unwrap();
    let (address, now) = ("192.0.2.77".parse().unwrap(), Timestamp::now());
    let lease = Lease { address, mac, kind: ClientKind::DpuOs, renewed_at: now, expires_at: now };
    site.app.management().publish(Arc::new([lease].into_iter().collect()));
    let request = Request::new(SearchHostsRequest { query: "192.0.2.77".into(), limit: 0 });
    let found = site.operators.search_hosts(request).await.unwrap().into_inner();
    assert_eq!(found.host, "host-2");
    assert_eq!(found.matches[0].description, "management lease 192.0.2.77 of DPU host-2-dpu1");
}

/// Answers every other call with UNIMPLEMENTED, as a release does for calls that it does not know.
struct WithoutSearch;

#[tonic::async_trait]
impl Site for WithoutSearch {
    async fn get_host(&self, request: Request<HostRef>) -> Result<Response<HostDetail>, Status> {
        match request.get_ref().host.as_str() {
            "host-1" => Ok(Response::new(HostDetail::default())),
            other => Err(Status::not_found(format!("there is no host `{other}`"))),
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn host_show_works_with_a_controller_without_search() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let server = tonic::transport::Server::builder().add_service(SiteServer::new(WithoutSearch));
    tokio::spawn(server.serve_with_incoming(TcpIncoming::from(listener)));
    assert_eq!(error(&sitectl(&url, "host show host-1").await), (0, String::new()));
    assert_eq!(error(&sitectl(&url, "host show web").await), (3, "sitectl: there is no host `web`\n".to_owned()));
}
