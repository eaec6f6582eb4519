//! Rendered NVUE trees against the pairs of response and tree in the reference fixtures.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    net::IpAddr,
    path::PathBuf,
};

use agent::render::{self, DhcpServer, DhcpSettings, Environment, MetadataInterface, NetworkConfig, Templates};
use ipnet::IpNet;
use proto::forge::ManagedHostNetworkConfigResponse;
use serde::Deserialize;
use serde_yaml::Value;
use testbed::{AccessLists, Probe};

/// Path to a leaf, `/` between names, and its scalar as a string; `{}` for an empty map.
type Leaves = BTreeMap<String, String>;

#[derive(Deserialize)]
struct Pair {
    name: String,
    environment: Dpu,
}

#[derive(Deserialize)]
struct Dpu {
    uplinks: Vec<String>,
    metadata_interface: Option<String>,
}

/// One entry of the list of deliberate differences.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Difference {
    what: String,
    why: String,
    #[serde(default)]
    pairs: BTreeMap<String, Edit>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Edit {
    #[serde(default)]
    ours: Vec<String>,
    #[serde(default)]
    theirs: Vec<String>,
}

fn fixture(name: &str) -> String {
    testbed::reference_fixture(&format!("nvue/{name}"))
}

fn differences() -> Vec<Difference> {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../templates/DIFFERENCES.yaml");
    serde_yaml::from_str(&fs::read_to_string(path).unwrap()).unwrap()
}

fn leaves(text: &str) -> Leaves {
    let document: Value = serde_yaml::from_str(text).unwrap();
    let mut leaves = Leaves::new();
    for (index, item) in document.as_sequence().unwrap().iter().enumerate() {
        flatten(&index.to_string(), item, &mut leaves);
    }
    leaves
}

fn scalar(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        Value::Bool(truth) => truth.to_string(),
        other => panic!("no scalar: {other:?}"),
    }
}

fn flatten(path: &str, value: &Value, leaves: &mut Leaves) {
    match value {
        Value::Mapping(map) if map.is_empty() => {
            leaves.insert(path.into(), "{}".into());
        }
        Value::Mapping(map) => {
            for (key, value) in map {
                flatten(&format!("{path} {}", scalar(key)), value, leaves);
            }
        }
        other => {
            leaves.insert(path.into(), scalar(other));
        }
    }
}

fn response(name: &str) -> ManagedHostNetworkConfigResponse {
    serde_json::from_str(&fixture(&format!("{name}.input.json"))).unwrap()
}

fn rendered(name: &str, dpu: Dpu) -> String {
    let config = NetworkConfig::try_from(&response(name)).unwrap_or_else(|error| panic!("{name}: {error}"));
    let environment = Environment {
        uplinks: Some(dpu.uplinks),
        metadata_interface: dpu.metadata_interface.map_or(MetadataInterface::Absent, MetadataInterface::Named),
        dhcp: DhcpSettings { server: DhcpServer::None, ..Default::default() },
        nvue_rest: true,
        ..Default::default()
    };
    let templates = Templates::embedded().unwrap();
    render::files(&config, &environment, &templates).unwrap_or_else(|error| panic!("{name}: {error}")).nvue
}

/// Whether a leaf is a part of access lists, which are compared by their effect, or of walls that NICo lacks.
fn is_of_walls(path: &str, all: &Leaves) -> bool {
    let route = path.strip_suffix(" address-family").unwrap_or(path);
    let is_blackhole = all.contains_key(&format!("{route} distance 250 via blackhole type"));
    path.contains(" acl ") || path.ends_with("link state down") || path.contains(" via blackhole ") || is_blackhole
}

/// Packets that the two files treat differently, other than for a reason in the list of differences. The packets are
/// between the ends of all prefixes that either file names.
fn list_differences(response: &ManagedHostNetworkConfigResponse, ours: &str, theirs: &str) -> Vec<String> {
    let named = [ours, theirs].map(leaves).into_iter().flatten().filter(|(path, _)| path.ends_with("-ip"));
    let prefixes = named.filter_map(|(_, prefix)| prefix.parse::<IpNet>().ok());
    let addresses: BTreeSet<IpAddr> = prefixes.flat_map(|net| [net.network(), net.broadcast()]).collect();
    let ports: BTreeSet<u16> =
        leaves(theirs).keys().filter_map(|path| path.split_once("-port ")?.1.parse().ok()).collect();
    let has = |prefixes: &[String], to: IpAddr| prefixes.iter().any(|net| net.parse::<IpNet>().unwrap().contains(&to));
    let (ours, theirs, mut faults) = (AccessLists::of(ours), AccessLists::of(theirs), Vec::new());
    let admin = response.admin_interface.iter().filter(|_| response.use_admin_network && response.is_primary_dpu);
    let tenant = response.tenant_interfaces.iter().filter(|_| !response.use_admin_network);
    let is_bridged = response.network_virtualization_type.is_none_or(|kind| kind < 3);
    let merges_groups = is_bridged && tenant.clone().any(|port| port.network_security_group.is_some());
    for port in admin.chain(tenant) {
        let name = match port.function_type {
            0 => "pf0hpf_if".to_owned(),
            _ => format!("pf0vf{}_if", port.virtual_function_id()),
        };
        if merges_groups && port.network_security_group.is_none() {
            continue;
        }
        for (&source, &destination) in addresses.iter().flat_map(|one| addresses.iter().map(move |other| (one, other)))
        {
            let is_walled =
                has(&response.deny_prefixes, destination) || has(&response.site_fabric_prefixes, destination);
            let is_metadata = destination.to_string() == "169.254.169.254";
            let ports = ports.iter().copied().chain([9]).filter(|_| source.is_ipv4() == destination.is_ipv4());
            for (protocol, number) in ports.flat_map(|number| [("tcp", number), ("udp", number)]) {
                let probe = Probe {
                    source,
                    destination,
                    protocol,
                    source_port: number,
                    destination_port: number,
                    established: false,
                };
                let sent = (ours.sends(&name, probe), theirs.sends(&name, probe));
                let is_own = has(&port.vpc_prefixes, destination) || has(&port.vpc_peer_prefixes, destination);
                let is_closed =
                    is_walled && (!is_own || is_bridged) || is_metadata && (protocol, number) != ("tcp", 80);
                let is_closed_hole = sent == (false, true) && is_closed;
                if (sent.0 != sent.1 && !is_closed_hole) || ours.receives(&name, probe) != theirs.receives(&name, probe)
                {
                    faults.push(format!("{name}: {probe:?}: {sent:?}"));
                }
            }
        }
    }
    faults.truncate(3);
    faults
}

#[test]
#[ignore = "needs SITE_TEST_FIXTURES"]
fn needs_fixtures_every_pair_renders_as_expected_but_for_listed_differences() {
    let pairs: Vec<Pair> = serde_yaml::from_str(&fixture("index.yaml")).unwrap();
    assert_eq!(pairs.len(), 19);
    let differences = differences();
    assert!(differences.iter().all(|difference| !difference.what.is_empty() && !difference.why.is_empty()));
    let mut faults = Vec::new();
    for Pair { name, environment } in pairs {
        let (ours, theirs) = (rendered(&name, environment), fixture(&format!("{name}.expected.yaml")));
        faults
            .extend(list_differences(&response(&name), &ours, &theirs).iter().map(|fault| format!("{name}: {fault}")));
        let [ours, theirs] = [ours, theirs].map(|text| {
            let all = leaves(&text);
            all.clone().into_iter().filter(|(path, _)| !is_of_walls(path, &all)).collect::<Leaves>()
        });
        let line = |(path, value): (&String, &String)| format!("{path} = {value}");
        let (ours, theirs): (Vec<_>, Vec<_>) = (ours.iter().map(line).collect(), theirs.iter().map(line).collect());
        let edits = || differences.iter().filter_map(|difference| difference.pairs.get(&name));
        let allowed_ours: Vec<_> = edits().flat_map(|edit| &edit.ours).collect();
        let allowed_theirs: Vec<_> = edits().flat_map(|edit| &edit.theirs).collect();
        for only in ours.iter().filter(|line| !theirs.contains(line) && !allowed_ours.contains(line)) {
            faults.push(format!("{name} + {only}"));
        }
        for only in theirs.iter().filter(|line| !ours.contains(line) && !allowed_theirs.contains(line)) {
            faults.push(format!("{name} - {only}"));
        }
        // A difference that is none any more must leave the list.
        let stale = allowed_ours.iter().filter(|line| !ours.contains(line) || theirs.contains(line));
        faults.extend(stale.map(|line| format!("{name}: not ours alone: {line}")));
        let stale = allowed_theirs.iter().filter(|line| !theirs.contains(line) || ours.contains(line));
        faults.extend(stale.map(|line| format!("{name}: not theirs alone: {line}")));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn every_difference_says_what_and_why() {
    let differences = differences();
    assert!(!differences.is_empty());
    assert!(differences.iter().all(|difference| !difference.what.is_empty() && !difference.why.is_empty()));
}
