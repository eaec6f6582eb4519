//! `site-controller check-config` and `init`, and what a first start that fails leaves behind.

use std::{collections::BTreeSet, fs, path::Path, process::Command, time::Duration};

use controller::Config;

use crate::support::{PATIENCE, config, refused, start};

/// Exit code and output of `site-controller` with the configuration in a directory.
fn controller(dir: &Path, arguments: &[&str]) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_site-controller"));
    let done = command.args(arguments).arg("--config").arg(dir.join("config.toml")).output().unwrap();
    let text = String::from_utf8([done.stdout, done.stderr].concat()).unwrap();
    (done.status.code().unwrap(), text.replace(&format!("{}/", dir.display()), ""))
}

fn files(dir: &Path) -> BTreeSet<String> {
    fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

fn edit(file: &Path, from: &str, to: &str) {
    let text = fs::read_to_string(file).unwrap();
    assert!(text.contains(from), "{from}");
    fs::write(file, text.replace(from, to)).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_entry_of_a_known_host_may_name_a_state_that_the_rules_no_longer_have() {
    let dir = testbed::test_dir();
    start(dir.path(), config(dir.path(), "")).await.stop().await;
    edit(&dir.path().join("site.yaml"), "initial_state: Ready", "initial_state: Former");
    let (code, said) = controller(dir.path(), &["check-config"]);
    assert_eq!(code, 0, "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn settings_that_rules_read_are_previewed_beside_the_running_controller() {
    const PACK: &str = r#"initial("Ready");
limit("every", 5);
timeout("idle", hours(900));
state("Ready").no_sla()
    .go("Measuring").when(|h| h.site.attestation || h.state.elapsed >= timeout("idle"))
    .go("Rented").when(|h| h.instance.present)
    .wait("Idle");
state("Measuring").no_sla().go("Rented").when(|h| h.hardware.gpus % limit("every") == 1).wait("Measuring");
state("Rented").terminal().no_sla().wait("Rented");
"#;
    let dir = testbed::test_dir();
    let dir = dir.path();
    let pack = dir.join("pack");
    fs::create_dir(&pack).unwrap();
    fs::write(pack.join("a.rhai"), PACK).unwrap();
    let check = || controller(dir, &["check-config", "--rules", pack.to_str().unwrap()]);
    let daemon = start(dir, Config { rules: Some(pack.clone()), ..config(dir, "") }).await;
    let (_, said) = check();
    assert!(said.contains("ok       rule_settings: "), "{said}");

    let is_previewed = |edit: &str| {
        let (code, said) = check();
        assert_eq!(code, 0, "{said}");
        for part in [edit, "1 of 1 hosts would be", "host-1 in Ready, decision: wait: Idle → go Measuring"] {
            assert!(said.contains(part), "{part}\n{said}");
        }
        assert!(said.split_once("For any host:").unwrap().1.contains("withhold"), "{said}");
    };
    edit(&dir.join("config.toml"), "attestation = false", "attestation = true");
    is_previewed("site.attestation changes from false to true");
    config(dir, "[rule_timeouts]\nidle = 0");
    is_previewed("rule_settings: rule_timeouts.idle changes from the pack's value to 0 s");

    let dividing = Config { rules: Some(pack.clone()), new_site: false, ..config(dir, "[rule_limits]\nevery = 0") };
    let (code, said) = check();
    assert!(code == 1 && said.contains("FAULT    rule_settings: a.rhai:8:"), "{said}");
    assert!(said.contains("must fail: division by zero (because of rule_limits.every = 0)"), "{said}");
    daemon.stop().await;
    start(dir, dividing).await.stop().await;
}

#[test]
fn all_faults_are_named_at_once_and_nothing_is_made() {
    let dir = testbed::test_dir();
    config(dir.path(), "[tls]\ncert = 'no.pem'\nkey = 'no.key'\n[bmc]\nuefi_password_file = 'nothing'");
    edit(&dir.path().join("config.toml"), "metrics_listen = '127.0.0.1:0'", "metrics_listen = '192.0.2.1:9'");
    edit(&dir.path().join("config.toml"), "dpf = false\n", "");
    edit(&dir.path().join("site.yaml"), "initial_state: Ready", "initial_state: Redy");
    let before = files(dir.path());
    let (code, said) = controller(dir.path(), &["check-config"]);
    for line in [
        "ok       listen: 127.0.0.1:0\n",
        "FAULT    metrics_listen: cannot listen on 192.0.2.1:9: ",
        "FAULT    clients: [tls]: cannot use no.pem: ",
        "FAULT    bmc: cannot read nothing: ",
        "skipped  firmware: there is no catalogue\n",
        "FAULT    database: database sqlite:site.db has no host and never had one",
        "warning  site: ",
        "hosts[0].initial_state: the rules have no state `Redy`",
    ] {
        assert!(said.contains(line), "{line}\n{said}");
    }
    assert_eq!((code, files(dir.path())), (1, before));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_site_is_checked_before_and_after_it_is_created() {
    let dir = testbed::test_dir();
    config(dir.path(), "");
    let (code, said) = controller(dir.path(), &["check-config", "--new-site"]);
    assert!(code == 0 && said.contains("ok       database: sqlite:site.db will be created\n"), "{said}");
    assert_eq!(files(dir.path()), ["config.toml", "site.yaml"].map(String::from).into());
    let (code, said) = controller(dir.path(), &["init"]);
    assert!(code == 0 && said.contains("sqlite:site.db has a new site with 1 hosts"), "{said}");

    // As its unit starts it.
    let (systemd, mut notice) = (tokio::net::UnixDatagram::bind(dir.path().join("notify")).unwrap(), [0; 64]);
    let mut command = Command::new(env!("CARGO_BIN_EXE_site-controller"));
    command.arg("--config").arg(dir.path().join("config.toml")).env("NOTIFY_SOCKET", dir.path().join("notify"));
    let mut daemon = testbed::Process::new("controller", command, dir.path().join("log"));
    daemon.start().unwrap();
    let heard = tokio::time::timeout(Duration::from_secs_f64(PATIENCE), systemd.recv(&mut notice)).await;
    assert_eq!(&notice[..heard.unwrap().unwrap()], b"READY=1\nSTATUS=active\n");
    assert!(dir.path().join("address").exists(), "it is ready before it serves");
    fs::remove_file(dir.path().join("notify")).unwrap();
    let (code, said) = controller(dir.path(), &["check-config"]);
    assert!(code == 0 && said.contains("ok       database: sqlite:site.db has 1 hosts\n"), "{said}");
    daemon.stop().await;
    let (code, said) = controller(dir.path(), &["init"]);
    assert!(code == 1 && said.contains("has, or had, hosts"), "{said}");

    // What an upgrade, or a way back from one, would run into.
    let url = format!("sqlite:{}", dir.path().join("site.db").display());
    sqlx::any::install_default_drivers();
    let mut database = <sqlx::AnyConnection as sqlx::Connection>::connect(&url).await.unwrap();
    for (change, fault) in [
        (
            "UPDATE rule_packs SET files = replace(files, 'redfish.force_restart', 'redfish.gone')",
            "FAULT    rules: the rules that were active last",
        ),
        (
            "UPDATE _sqlx_migrations SET version = 9999 WHERE version = 2",
            "it is of a newer release: this one does not know its migration 9999",
        ),
    ] {
        sqlx::query(change).execute(&mut database).await.unwrap();
        let (code, said) = controller(dir.path(), &["check-config"]);
        assert!(code == 1 && said.contains(fault), "{said}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_first_start_that_fails_leaves_no_database() {
    let dir = testbed::test_dir();
    let first = config(dir.path(), "");
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let (taken, nowhere) = (taken.local_addr().unwrap(), dir.path().join("no/where"));
    let mut without_password = first.clone();
    without_password.bmc.uefi_password_file = Some(nowhere.clone());
    edit(&dir.path().join("site.yaml"), "initial_state: Ready", "initial_state: Redy");
    let before = files(dir.path());
    for (config, why) in [
        (Config { listen: taken, ..first.clone() }, "cannot listen"),
        (Config { metrics_listen: Some(taken), ..first.clone() }, "cannot listen"),
        (Config { address_file: Some(nowhere.clone()), ..first.clone() }, "/no: "),
        (without_password, "no/where"),
        (Config { rules: Some(nowhere.clone()), ..first.clone() }, "cannot read rules"),
        (first.clone(), "no state `Redy`"),
    ] {
        let said = refused(config).await;
        assert!(said.contains(why), "{why}: {said}");
        assert_eq!(files(dir.path()), before, "{why}");
    }
}

#[test]
fn settings_that_open_bmcs_or_close_the_boot_server_are_warned_of() {
    let dir = testbed::test_dir();
    config(dir.path(), "");
    let warnings = || {
        let (code, said) = controller(dir.path(), &["check-config", "--new-site"]);
        assert_eq!(code, 0, "{said}");
        said.lines().filter_map(|line| line.strip_prefix("warning  site_file: ").map(str::to_owned)).collect::<Vec<_>>()
    };
    assert_eq!(warnings(), [""; 0]);
    let site = dir.path().join("site.yaml");
    let added = "  boot_url: http://10.180.61.80/boot.efi\n  policy_overrides: \
        [{id: lab, direction: egress, action: permit, protocol: any, destination: 10.9.0.0/16}]\n  domain:";
    edit(&site, "  domain:", added);
    edit(&site, "http://127.0.0.1:1'", "http://172.16.0.9'");
    let found = warnings();
    let expected = [
        "tenants can reach the BMC at 172.16.0.9",
        "`{name: boot, address: 10.180.61.80}`",
        "`lab` does not open 10.9.",
    ];
    assert!(found.len() == 3 && found.iter().zip(expected).all(|(line, part)| line.contains(part)), "{found:?}");
    let mended = "  deny_prefixes: [172.16.0.0/24]\n  \
        services: [{name: boot, address: 10.180.61.80}, {name: lab, address: 10.9.0.0/16}]\n  domain:";
    edit(&site, "  domain:", mended);
    assert_eq!(warnings(), [""; 0]);
}

#[test]
fn a_service_that_opens_more_than_it_seems_to_is_refused() {
    let dir = testbed::test_dir();
    config(dir.path(), "");
    let site = dir.path().join("site.yaml");
    let text = std::fs::read_to_string(&site).unwrap();
    let without_servers: Vec<_> = text.lines().filter(|line| !line.starts_with("  route_servers:")).collect();
    for (service, fault) in [
        ("address: 10.9.0.53, ports: ''", "ports: is empty"),
        ("address: 10.9.0.53, ports: ~", "ports: is empty"),
        ("address: 10.9.0.53, protocol: ~", "protocol: is empty"),
        ("address: 10.9.0.53, ports: '80,http'", "such as 80 or 80-90"),
        ("address: 10.9.0.53/24", "write 10.9.0.53 for one address, or 10.9.0.0/24 for all"),
        ("address: '::/0'", "would open all that the isolation policy blocks"),
        ("address: 10.9.0.5, ports: 100-200", "must leave out BGP (TCP 179) of the route server 10.9.0.5"),
    ] {
        let added = format!("  route_servers: [10.9.0.5]\n  services: [{{name: dns, {service}}}]\n  domain:");
        std::fs::write(&site, without_servers.join("\n").replace("  domain:", &added)).unwrap();
        let (code, said) = controller(dir.path(), &["check-config", "--new-site"]);
        assert!(code != 0 && said.contains(fault), "{service}: {said}");
    }
}

#[test]
fn a_file_of_models_is_checked() {
    let dir = testbed::test_dir();
    config(dir.path(), "[bmc]\nvendor_tables = 'models.yaml'");
    let file = dir.path().join("models.yaml");
    fs::copy(Path::new(env!("CARGO_MANIFEST_DIR")).join("vendors.example.yaml"), &file).unwrap();
    let (code, said) = controller(dir.path(), &["check-config", "--new-site"]);
    assert!(code == 0 && said.contains("bmc.vendor_tables: models.yaml describes 2 models\n"), "{said}");
    fs::write(&file, "models:\n  - name: tray\n    vendor: graze\n").unwrap();
    let (code, said) = controller(dir.path(), &["check-config", "--new-site"]);
    assert!(code == 1 && said.contains("models.yaml:3: ") && said.contains("did you mean `grace`"), "{said}");
}

#[test]
fn settings_that_new_hosts_would_wait_for_are_named() {
    let complete = "[firmware]\ndpu_bmc = 'BF-24.10-17'\n[bmc]\nuefi_password_file = 'uefi-password'";
    for (settings, warns) in [("", true), (complete, false)] {
        let dir = testbed::test_dir();
        fs::write(dir.path().join("uefi-password"), testbed::UEFI_PASSWORD).unwrap();
        config(dir.path(), settings);
        let (code, said) = controller(dir.path(), &["check-config", "--new-site"]);
        let named = ["`firmware.dpu_bmc`", "`bmc.uefi_password_file`"].map(|setting| said.contains(setting));
        assert_eq!((code, named), (0, [warns; 2]), "{said}");
    }
}

#[test]
fn an_issuer_that_is_away_and_a_missing_program_are_warned_of() {
    let dir = testbed::test_dir();
    let more = "[consoles]\nenabled = true\n[oidc]\nissuer = 'http://127.0.0.1:9'\naudience = 'urn:rackgate'\n";
    config(dir.path(), &format!("{more}operators = ['site-operators']"));
    let mut command = Command::new(env!("CARGO_BIN_EXE_site-controller"));
    command
        .args(["check-config", "--new-site", "--config"])
        .arg(dir.path().join("config.toml"))
        .env("PATH", dir.path());
    let done = command.output().unwrap();
    let said = String::from_utf8([done.stdout, done.stderr].concat()).unwrap();
    for line in
        ["warning  oidc: nobody can sign in: ", "warning  consoles: most BMCs' consoles need the package ipmitool"]
    {
        assert!(done.status.success() && said.contains(line), "{line}\n{said}");
    }
}
