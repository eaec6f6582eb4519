//! Fuzzing: valid inputs with a few changes each are read or refused, and never crash their reader. `PROPTEST_CASES` sets
//! how many each test tries. Calls to the controller are fuzzed in its own tests.
#![allow(clippy::unwrap_used, reason = "helpers of tests, which end by panicking")]

use std::{fs, sync::LazyLock};

use agent::render::{self, DhcpServer, DhcpSettings, Environment, NetworkConfig, Templates};
use bmc::BmcClient as _;
use proptest::{prelude::*, sample::Index};
use prost::Message as _;
use proto::forge::ManagedHostNetworkConfigResponse;
use testbed::{Mutation, VendorBmc, mutated_bytes, mutated_json, mutated_text, workspace};

type Files = Vec<(String, String)>;

/// Names and texts of the files in a directory of the workspace.
fn files(dir: &str, ending: &str) -> Files {
    let entries = fs::read_dir(workspace().join(dir)).unwrap().map(Result::unwrap);
    let texts = entries
        .filter_map(|entry| Some((entry.file_name().into_string().ok()?, fs::read_to_string(entry.path()).ok()?)));
    let mut files: Files = texts.filter(|(name, _)| name.ends_with(ending)).collect();
    assert!(!files.is_empty(), "{dir} has no {ending}");
    files.sort();
    files
}

/// An example without its comments, in which changes would be lost.
fn example(path: &str) -> String {
    let text = fs::read_to_string(workspace().join(path)).unwrap();
    let lines = text.lines().filter_map(|line| line.split('#').next()).map(str::trim_end);
    lines.filter(|line| !line.is_empty()).flat_map(|line| [line, "\n"]).collect()
}

static OUTPUTS: LazyLock<Files> = LazyLock::new(|| {
    ["cases", "dpu", "frr_live/frr-8.4.4-nsvrf"].map(|dir| files(&format!("tests/fixtures/{dir}"), "")).concat()
});
static RESPONSES: LazyLock<Files> = LazyLock::new(|| files("tests/fixtures/nvue", ".input.json"));
static PACK: LazyLock<Files> = LazyLock::new(|| files("rules/managed_host", ".rhai"));
static CASES: LazyLock<Files> = LazyLock::new(|| files("rules/managed_host/tests", ".yaml"));
static RULES: LazyLock<rules::RuleSet> =
    LazyLock::new(|| rules::load_files(PACK.clone(), &Default::default()).unwrap());
static TEMPLATES: LazyLock<Templates> = LazyLock::new(|| Templates::embedded().unwrap());

fn mutations() -> impl Strategy<Value = Vec<Mutation>> {
    prop::collection::vec(any::<Mutation>(), 1..4)
}

fn environment(server: Index) -> Environment {
    let server =
        *server.get(&[DhcpServer::None, DhcpServer::Builtin, DhcpServer::Kea, DhcpServer::Dhcpd, DhcpServer::Nico]);
    let dhcp = DhcpSettings { server, provisioning_server: Some([10, 0, 0, 1].into()), ..Default::default() };
    Environment { dhcp, ..Default::default() }
}

/// Reads all that rules can ask a BMC for, and sets it up.
async fn read_a_bmc(vendor: &str, mutations: Vec<Mutation>) {
    let (bmc, redfish) = (VendorBmc::start(vendor).await.unwrap(), bmc::Redfish::new(&Default::default()).unwrap());
    let (username, password) = (testbed::BMC_USER.into(), testbed::BMC_PASSWORD.into());
    let access = &bmc::Access { url: bmc.url().into(), username, password, ..Default::default() };
    let mac = Some("9c:63:c0:a1:b2:c3");
    redfish.system(access).await.unwrap();
    bmc.set_faults(|faults| faults.mutations = mutations);
    drop((redfish.system(access).await, redfish.model(access).await, redfish.secure_boot(access).await));
    drop((redfish.settings(access, mac).await, redfish.nic_macs(access).await, redfish.boot_storage(access).await));
    drop((redfish.firmware(access, &["BMC".into()]).await, redfish.logged_restart(access).await));
    drop((redfish.set_up(access, mac).await, redfish.boot_first(access, mac).await));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn outputs_of_commands(file: Index, mutations in mutations()) {
        let text = mutated_text(&file.get(&OUTPUTS).1, &mutations);
        for fault in agent::parse::KINDS.iter().filter_map(|kind| kind.read(&text).err()) {
            prop_assert!((1..=text.split(['\n', '\r']).count() + 1).contains(&fault.line), "{}", fault);
        }
    }

    #[test]
    fn responses_of_the_controller(file: Index, server: Index, mutations in mutations()) {
        let text = &file.get(&RESPONSES).1;
        let bytes = serde_json::from_str::<ManagedHostNetworkConfigResponse>(text)?.encode_to_vec();
        let with_other_bytes = ManagedHostNetworkConfigResponse::decode(&*mutated_bytes(bytes, &mutations)).ok();
        let with_other_fields = serde_json::from_value(mutated_json(serde_json::from_str(text)?, &mutations)).ok();
        for response in with_other_bytes.iter().chain(&with_other_fields) {
            if let Ok(config) = NetworkConfig::try_from(response)
                && let Ok(files) = render::files(&config, &environment(server), &TEMPLATES)
            {
                prop_assert_eq!(agent::lint::check(&files.nvue), Ok(()));
            }
        }
    }

    #[test]
    fn answers_of_bmcs(vendor: Index, mutations in mutations()) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(read_a_bmc(VendorBmc::VENDORS[vendor.index(VendorBmc::VENDORS.len())], mutations));
    }

    #[test]
    fn templates(template: Index, file: Index, server: Index, mutations in mutations()) {
        let (dir, (name, text)) = (tempfile::tempdir()?, *template.get(&Vec::from_iter(Templates::shipped())));
        fs::create_dir_all(dir.path().join(name).parent().unwrap())?;
        fs::write(dir.path().join(name), mutated_text(text, &mutations))?;
        let response: ManagedHostNetworkConfigResponse = serde_json::from_str(&file.get(&RESPONSES).1)?;
        match (Templates::from_dir(dir.path()), NetworkConfig::try_from(&response)) {
            (Ok(templates), Ok(config)) => drop(render::files(&config, &environment(server), &templates)),
            (Err(fault), _) => prop_assert!(fault.to_string().contains(name), "{}", fault),
            _ => {}
        }
    }

    #[test]
    fn site_files_and_settings(mutations in mutations()) {
        let text = |path| mutated_text(&example(path), &mutations);
        let site = text("controller/site.example.yaml");
        prop_assert!(!site.contains("password_command"), "a changed command must not be run");
        drop(controller::SiteFile::parse("site.yaml", &site));
        drop(controller::Catalogue::parse("firmware.yaml", &text("controller/firmware.example.yaml")));
        drop(controller::Config::parse("controller.toml", &text("controller/site-controller.example.toml")));
        drop(agent::Settings::parse(&text("agent/config.example.toml")));
    }

    #[test]
    fn rule_packs(file: Index, cases: Index, mutation: Mutation) {
        let mut pack = PACK.clone();
        let (_, text) = file.get_mut(&mut pack);
        *text = mutated_text(text, &[mutation]);
        let (name, cases) = cases.get(&CASES);
        match rules::load_files(pack, &Default::default()) {
            Ok(rules) => drop(rules.run_tests([(name.as_str(), cases.as_str())])),
            // Loading catches its own crashes.
            Err(faults) => prop_assert!(!faults.to_string().contains("loading the pack crashed"), "{}", faults),
        }
    }

    #[test]
    fn tests_of_rule_packs(cases: Index, mutations in mutations()) {
        let (name, cases) = cases.get(&CASES);
        drop(RULES.run_tests([(name.as_str(), mutated_text(cases, &mutations).as_str())]));
    }
}
