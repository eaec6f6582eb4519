//! How long the proof of the walls takes, beside the rendering that it is a part of: 16 ports in 16 VPCs, whose groups
//! have so many rules together.
//!
//! `cargo bench -p agent --bench proof`

#![allow(missing_docs, clippy::unwrap_used, reason = "a bench stops where a test would")]

use agent::render::{self, Environment, NetworkConfig, NvueFile, Templates};
use divan::Bencher;
use serde_json::json;

fn main() {
    divan::main();
}

const ETV: i32 = 0;
const FNN: i32 = 5;
const SIZES: [(i32, u32); 4] = [(ETV, 1_000), (FNN, 1_000), (ETV, 10_000), (FNN, 10_000)];

fn config(kind: i32, rules: u32) -> NetworkConfig {
    let permit = |destination: String, port: u32| {
        let rule = json!({"direction": 2, "protocol": 4, "action": 2, "dst_port_start": port, "dst_port_end": port});
        json!({"rule": rule, "src_prefixes": ["0.0.0.0/0"], "dst_prefixes": [destination]})
    };
    let port = |n: u32| {
        let rules: Vec<_> =
            (0..rules.div_ceil(16)).map(|rule| permit(format!("10.{}.0.0/16", rule % 200), rule)).collect();
        json!({
            "function_type": 1, "virtual_function_id": n, "vlan_id": 100 + n, "vni": 1000 + n, "vpc_vni": 5000 + n,
            "is_l2_segment": kind == ETV, "gateway": format!("10.{n}.0.1/24"), "ip": format!("10.{n}.0.5"),
            "prefix": format!("10.{n}.0.0/24"), "vpc_prefixes": [format!("10.{n}.0.0/24")], "source_check": true,
            "vpc_routing_profile": {}, "network_security_group": {"id": format!("group-{n}"), "rules": rules},
        })
    };
    let response = json!({
        "asn": 65001, "managed_host_config": {"loopback_ip": "10.180.62.1"}, "managed_host_config_version": "V1-T1",
        "instance_network_config_version": "V1-T1", "instance_id": {"value": "0b8e2f6a-5c1d-4e7b-9a30-6f2d4c8e1a57"},
        "network_virtualization_type": kind, "vpc_isolation_behavior": 2, "site_fabric_prefixes": ["10.0.0.0/8"],
        "walls": {"services": [permit("10.180.61.80/32".into(), 180)]},
        "tenant_interfaces": (0..16).map(port).collect::<Vec<_>>(),
    });
    NetworkConfig::try_from(&serde_json::from_value(response).unwrap()).unwrap()
}

#[divan::bench(args = SIZES, sample_count = 10)]
fn rendering_with_its_proof(bencher: Bencher<'_, '_>, (kind, rules): (i32, u32)) {
    let (config, environment, templates) =
        (config(kind, rules), Environment::default(), Templates::embedded().unwrap());
    bencher.bench(|| render::files(&config, &environment, &templates).unwrap());
}

#[divan::bench(args = SIZES, sample_count = 10)]
fn proof_alone(bencher: Bencher<'_, '_>, (kind, rules): (i32, u32)) {
    let (config, environment) = (config(kind, rules), Environment::default());
    let text = render::files(&config, &environment, &Templates::embedded().unwrap()).unwrap().nvue;
    let file = NvueFile::read(&text).unwrap();
    bencher.bench(|| file.prove_walls(&config, &environment).unwrap());
}
