//! The boot service of a whole controller: its files over HTTP, and the certificates that its tokens lead to.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    os::unix::fs::symlink,
};

use controller::store::Store;
use proto::{
    MachineId,
    forge::{self, forge_client::ForgeClient},
};
use rustls::pki_types::{CertificateDer, pem::PemObject as _};
use tonic::{Code, Request, Status, metadata::MetadataValue, transport::Channel};

use super::{Booting, URL, boot_table, write_files};
use crate::support::{
    Guarded, ISSUER, Pair, Signer, allocation, config_of, host, interface, shipped_pack, start, write_tls,
};

/// The response to one request, whose path is sent as it is written.
struct Response {
    status: u16,
    head: String,
    body: String,
}

fn request(server: SocketAddr, line: &str, header: &str) -> Response {
    let (mut stream, mut text) = (TcpStream::connect(server).unwrap(), String::new());
    let head = format!("{line} HTTP/1.1\r\nHost: boot\r\nConnection: close\r\n{header}\r\n");
    stream.write_all(head.as_bytes()).unwrap();
    stream.read_to_string(&mut text).unwrap();
    let (head, body) = text.split_once("\r\n\r\n").unwrap();
    Response { status: head[9..12].parse().unwrap(), head: head.to_owned(), body: body.to_owned() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_are_served_whole_and_in_ranges_and_nothing_else_is() {
    let (dir, ca) = (testbed::test_dir(), Signer::new("site-ca"));
    let [server, metrics] = [(); 2].map(|()| testbed::reserved_address().unwrap());
    let (tls, files) = (write_tls(dir.path(), &ca), dir.path().join("boot"));
    write_files(dir.path());
    fs::write(dir.path().join("both.pem"), format!("{}{}", ca.issuer.key().serialize_pem(), ca.pem)).unwrap();
    fs::write(files.join(".hidden"), "hidden").unwrap();
    symlink("../ca.key", files.join("outside")).unwrap();
    symlink("x86_64/vmlinuz", files.join("inside")).unwrap();
    let boot = boot_table(&format!("listen = '{server}'\nca = 'both.pem'"));
    let mut config = config_of(dir.path(), 1, &format!("{tls}{ISSUER}{boot}"));
    config.metrics_listen = Some(metrics);
    let daemon = start(dir.path(), config).await;
    let file = |method: &str, name: &str, header: &str| {
        request(server, &format!("{method} /public/blobs/internal/{name}"), header)
    };

    // Clients that send nothing keep nobody waiting.
    let _idle = [(); 20].map(|()| TcpStream::connect(server).unwrap());
    for (method, name, range, status, header, body) in [
        ("GET", "x86_64/initrd.img", "", 200, "Accept-Ranges: bytes", "initrd.img"),
        ("HEAD", "x86_64/initrd.img", "", 200, "Content-Length: 10", ""),
        ("GET", "x86_64/initrd.img", "Range: bytes=2-5\r\n", 206, "Content-Range: bytes 2-5/10", "itrd"),
        ("GET", "x86_64/initrd.img", "Range: bytes=7-\r\n", 206, "Content-Range: bytes 7-9/10", "img"),
        ("GET", "x86_64/initrd.img", "Range: bytes=-3\r\n", 206, "Content-Length: 3", "img"),
        ("GET", "x86_64/initrd.img", "Range: bytes=10-\r\n", 416, "Content-Range: bytes */10", ""),
        ("GET", "inside", "", 200, "Content-Length: 7", "vmlinuz"),
        ("PUT", "x86_64/vmlinuz", "", 405, "Allow: GET,HEAD", ""),
    ] {
        let response = file(method, name, range);
        assert_eq!((response.status, response.body.as_str()), (status, body), "{method} {name} {range}");
        assert!(response.head.contains(header), "{}", response.head);
    }
    let absolute = dir.path().join("ca.key").display().to_string();
    for name in [
        "../ca.key",
        "%2e%2e%2fca.key",
        "x86_64/../../ca.key",
        absolute.as_str(),
        "outside",
        ".hidden",
        "x86_64",
        "",
        "a%00",
    ] {
        assert_eq!(file("GET", name, "").status, 404, "{name}");
    }

    assert_eq!(request(server, "GET /ca.pem", "").body, ca.pem, "without the key that its file has");
    assert!(file("GET", "aarch64/autoexec.ipxe", "").body.contains(&format!("{URL}/boot || goto retry")));
    // The admin address of host 1: only the connection's own address counts.
    let script = request(server, "GET /boot?mac=02:00:00:00:00:01", "X-Forwarded-For: 10.180.60.2\r\n");
    assert!(script.head.contains("Cache-Control: no-store"), "{}", script.head);
    assert!(script.body.starts_with("#!ipxe\n") && script.body.ends_with("this address\nexit 1\n"), "{}", script.body);
    assert_eq!(request(server, "HEAD /boot", "").status, 200);
    let scrape = request(metrics, "GET /metrics", "").body;
    assert!(scrape.contains("site_controller_boot_scripts_total{target=\"none\"} 1\n"), "{scrape}");
    daemon.stop().await;
}

async fn enrol(site: &Guarded, host: &MachineId, token: &str) -> Result<Pair, Status> {
    let mut request = Request::new(forge::MachineCertificateRenewRequest::default());
    for (key, text) in [(proto::ENROLMENT_TOKEN, token), (proto::ENROLLING_MACHINE, host.as_str())] {
        request.metadata_mut().insert_bin(key, MetadataValue::from_bytes(text.as_bytes()));
    }
    let answer = ForgeClient::new(site.channel(None)).renew_machine_certificate(request).await?;
    let issued = answer.into_inner().machine_certificate.unwrap();
    Ok((String::from_utf8(issued.public_key).unwrap(), String::from_utf8(issued.private_key).unwrap()))
}

async fn poll(channel: &Channel, n: usize) -> Code {
    let request = forge::ForgeAgentControlRequest { machine_id: Some((&host(n)).into()) };
    let answer = ForgeClient::new(channel.clone()).forge_agent_control(request).await;
    answer.map_or_else(|status| status.code(), |_| Code::Ok)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_images_certificate_outlasts_a_restart_of_the_controller_but_not_an_allocation() {
    let (dir, ca) = (testbed::test_dir(), Signer::new("site-ca"));
    write_files(dir.path());
    let (path, tls) = (dir.path().to_owned(), write_tls(dir.path(), &ca));
    let settings = format!("{tls}{ISSUER}{}", boot_table("listen = '127.0.0.1:0'"));
    let run = async || start(&path, config_of(&path, 2, &settings)).await;
    run().await.stop().await;

    // No client of a test has an admin address, so the token comes from the operation.
    let store = Store::open(&format!("sqlite:{}", path.join("site.db").display())).await.unwrap();
    let stopped = Booting::on(store.clone(), &shipped_pack(), "");
    stopped.site.acknowledge_all(1).await;
    let (vpc, token) = (stopped.site.vpc("blue", &["192.0.2.0/24"]).await, stopped.token(1).await);
    store.close().await;

    let site = Guarded { ca, daemon: run().await, _dir: dir };
    assert_eq!(enrol(&site, &host(2), &token).await.unwrap_err().code(), Code::PermissionDenied);
    let pair = enrol(&site, &host(1), &token).await.unwrap();
    assert_eq!(enrol(&site, &host(1), &token).await.unwrap_err().code(), Code::PermissionDenied);

    let Guarded { ca, daemon, _dir } = site;
    daemon.stop().await;
    let site = Guarded { ca, daemon: run().await, _dir };
    let image = site.channel(Some(&pair));
    assert_eq!([poll(&image, 1).await, poll(&image, 2).await], [Code::Ok, Code::PermissionDenied]);

    // It cannot be exchanged for one that is not checked.
    let renew = || Request::new(forge::MachineCertificateRenewRequest::default());
    let renewed = ForgeClient::new(image.clone()).renew_machine_certificate(renew()).await;
    assert_eq!(renewed.unwrap_err().code(), Code::PermissionDenied);
    let der = CertificateDer::from_pem_slice(pair.0.as_bytes());
    let mut late = renew();
    late.metadata_mut().insert_bin(proto::FORMER_CERTIFICATE, MetadataValue::from_bytes(&der.unwrap()));
    let renewed = ForgeClient::new(site.channel(None)).renew_machine_certificate(late).await;
    assert_eq!(renewed.unwrap_err().code(), Code::PermissionDenied);

    let mut tenant = ForgeClient::new(site.channel(Some(&site.ca.unit("tenants"))));
    tenant.allocate_instance(allocation(1, vec![interface(&vpc.prefixes[0])])).await.unwrap();
    assert_eq!(poll(&image, 1).await, Code::PermissionDenied, "also on a connection that is open already");
    let of_operator = site.channel(Some(&site.ca.machine(&host(2))));
    assert_eq!(poll(&of_operator, 2).await, Code::Ok, "a site's own certificates for hosts need no enrolment");
    site.daemon.stop().await;
}
