//! A body takes memory in proportion to its size, and all together take a bounded amount.

use prost::Message as _;
use proto::{
    common,
    forge::{self, forge_client::ForgeClient},
    site::{self, site_client::SiteClient},
};
use serde_json::{Value, json};
use tokio::{io::AsyncWriteExt as _, net::TcpStream};
use tonic::Code;
use tower::ServiceExt as _;

use crate::support::{Daemon, config, dpu, eventually, healthy, start};

async fn post(daemon: &Daemon, path: &str, body: String) -> (u16, Value) {
    testbed::install_crypto_provider();
    let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
    let request = client.post(format!("{}/api/v1/{path}", daemon.url())).header("content-type", "application/json");
    let response = request.body(body).send().await.unwrap();
    (response.status().as_u16(), serde_json::from_slice(&response.bytes().await.unwrap()).unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn countless_empty_entries_are_refused_before_they_are_decoded() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let list = |entry: &str, count| vec![entry; count].join(",");
    for (path, body, words) in [
        ("instance-lookups", format!(r#"{{"instance_ids":[{}]}}"#, list(r#"{"value":""}"#, 600_000)), "instance_ids: "),
        ("hosts", format!(r#"{{"hosts":[{{"name":"\"]}}","dpus":[{}]}}]}}"#, list("{}", 30_000)), "the body: "),
        ("vpcs", format!(r#"{{"prefixes":[{}]}}"#, list(r#""""#, 200_000)), "the body: "),
    ] {
        let (status, answer) = post(&daemon, path, body).await;
        let message = answer["message"].as_str().unwrap();
        assert!(status == 400 && message.starts_with(words) && message.contains("too many entries"), "{answer}");
    }

    let mut forge = daemon.forge().await;
    let ids = forge::InstancesByIdsRequest { instance_ids: vec![common::InstanceId::default(); 100_001] };
    let hosts = site::AddHostsRequest { hosts: vec![site::HostSpec::default(); 20_000] };
    let mut report = healthy(&dpu(1, 0));
    report.dpu_health.as_mut().unwrap().alerts.resize_with(100_000, Default::default);
    for (refusal, field) in [
        (forge.find_instances_by_ids(ids).await.unwrap_err(), "instance_ids"),
        (daemon.operators().await.add_hosts(hosts).await.unwrap_err(), "hosts"),
        (forge.record_dpu_network_status(report).await.unwrap_err(), "alerts"),
    ] {
        let expected = format!("{field}: has too many entries");
        assert_eq!((refusal.code(), refusal.message()), (Code::InvalidArgument, expected.as_str()));
    }
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_most_hosts_that_a_call_takes_reach_it_over_both_protocols() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    // One more, so that the operation itself refuses them before it does any work.
    let host = json!({ "name": "h", "bmc": { "url": "https://10.0.0.1" }, "dpus": [{ "name": "h-dpu-0" }, { "name": "h-dpu-1" }] });
    let request = json!({ "hosts": vec![host; 10_001] });
    let (_, answer) = post(&daemon, "hosts", request.to_string()).await;
    let request: site::AddHostsRequest = serde_json::from_value(request).unwrap();
    assert!(request.encoded_len() > 400_000);
    let refusal = daemon.operators().await.add_hosts(request).await.unwrap_err();
    assert!(refusal.message().contains("10000"), "{refusal}");
    assert_eq!(answer["message"], refusal.message());
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unfinished_bodies_are_bounded_and_keep_neither_dpus_nor_small_calls_out() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let head = "POST /api/v1/hosts HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n\
                Content-Length: 8388608\r\n\r\n";
    let channel = daemon.channel().await;
    let plan = async |bytes: usize| {
        let hosts = vec![site::HostSpec { name: "x".repeat(bytes), ..Default::default() }];
        let answer = SiteClient::new(channel.clone()).plan_hosts(site::AddHostsRequest { hosts }).await;
        answer.map_or_else(|status| status.code(), |_| Code::Ok)
    };
    let answered = plan(1 << 20).await;
    assert_ne!(answered, Code::ResourceExhausted);

    let (mut unfinished, most) = (Vec::new(), vec![b' '; (8 << 20) - 1]);
    for _ in 0..16 {
        let mut stream = TcpStream::connect(&daemon.address).await.unwrap();
        stream.write_all(head.as_bytes()).await.unwrap();
        // One that is refused may be closed.
        let _ = stream.write_all(&most).await;
        unfinished.push(stream);
    }
    eventually("a large call to be refused", async || plan(4 << 20).await == Code::ResourceExhausted).await;
    assert_eq!(post(&daemon, "hosts", " ".repeat(4 << 20)).await.0, 429);
    assert_eq!(plan(200 << 10).await, answered, "a small call, on the connection of the refused one");
    let report = forge::DpuNetworkStatus { network_config_error: Some("x".repeat(1 << 20)), ..healthy(&dpu(1, 0)) };
    ForgeClient::new(channel.clone()).record_dpu_network_status(report).await.unwrap();

    drop(unfinished);
    eventually("the room to be free again", async || plan(4 << 20).await == answered).await;
    drop(channel);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_that_ends_early_is_no_internal_error() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    for sent in [&[][..], &[0, 0], &[0, 0, 0, 0, 2, 8]] {
        let body = tonic::body::Body::new(http_body_util::Full::new(hyper::body::Bytes::from_static(sent)));
        let request = hyper::Request::post("/forge.Forge/Version").header("content-type", "application/grpc");
        let answer = daemon.channel().await.oneshot(request.body(body).unwrap()).await.unwrap();
        let status = tonic::Status::from_header_map(answer.headers()).unwrap();
        assert_eq!(status.code(), Code::InvalidArgument, "{sent:?}: {status}");
    }
    daemon.stop().await;
}
