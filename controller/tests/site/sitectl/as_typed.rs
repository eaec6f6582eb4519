//! Files and flags as people save or type them: an ordinary one reads as a clean one, and an ambiguous one is refused
//! with its line and cause. The files are in `as_typed/`.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, SystemTime},
};

use controller::{Config, SiteFile};
use fleet::NewHost;
use rules::StatePath;

use super::{Desk, sitectl};
use crate::support::{config, site_text, start};

fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/site/sitectl/as_typed").join(name)
}

fn hosts(name: &str) -> Vec<NewHost> {
    app::check_hosts(&SiteFile::read_hosts(&file(name)).unwrap(), &StatePath::from("Ready")).unwrap()
}

#[test]
fn ordinary_site_files_mean_what_their_authors_meant() {
    let names = |name| hosts(name).into_iter().map(|host| host.name).collect::<Vec<_>>();
    assert_eq!(names("site-two-documents.yaml"), ["host-1", "host-2"]);
    assert_eq!(names("site-bom.yaml"), ["host-6"]);
    assert_eq!(names("site-name-upper.yaml"), ["gpu-r07-u12"]);
    assert_eq!(hosts("site-mac-bare.yaml")[0].mac, "02:00:5e:00:00:0a");
    assert!(hosts("site-true-capital.yaml")[0].bmc.never_lock);
    for (name, url, password) in [
        ("site-bmc-zero-padded.yaml", "https://127.0.2.10:9", "secret"),
        ("site-bmc-bare.yaml", "https://127.0.1.10:9", "secret"),
        ("site-anchors.yaml", "https://127.0.1.13:9", "secret"),
        ("site-nbsp.yaml", "https://127.0.1.16:9", "secret"),
        ("site-password-file-crlf.yaml", "https://127.0.1.18:9", "secret"),
        ("site-unquoted.yaml", "https://127.0.1.17:9", "012345"),
    ] {
        let bmc = hosts(name).pop().unwrap().bmc;
        assert_eq!((&*bmc.url, &*bmc.username, &*bmc.password), (url, "root", password), "{name}");
    }
    let unquoted = SiteFile::read_hosts(&file("site-unquoted.yaml")).unwrap().remove(0);
    assert_eq!(["gpu", "country", "fw"].map(|key| unquoted.labels[key].as_str()), ["8", "no", "1.10"]);
    assert_eq!((&*unquoted.rack, &*hosts("site-unquoted.yaml")[0].mac), ("07", "02:00:5e:00:00:0c"));
}

#[test]
fn a_network_takes_the_usual_spellings() {
    let read = |text: &str| SiteFile::parse("site.yaml", text).unwrap().network.unwrap();
    let with = |text: String, ports: &str| {
        text.replace(
            "  domain:",
            &format!("  services: [{{name: web, address: 10.99.0.7, ports: {ports}}}]\n  domain:"),
        )
    };
    let typed = site_text(0).replace("10.180.61.5", "010.180.061.005").replace(".62.0/24", ".62.0/255.255.255.0");
    assert_ne!(typed, site_text(0));
    let open = |word: &str| read(&site_text(0).replace("  domain:", &format!("  vpc_isolation: {word}\n  domain:")));
    assert_eq!(open("Open"), open("open"));
    let network = read(&with(typed, "[80, 443]"));
    assert_eq!(network, read(&with(site_text(0), "'80,443'")));
    let ports: Vec<_> = network.services.unwrap().iter().map(|rule| rule.destination_ports.unwrap()).collect();
    assert_eq!(ports, [(80, 80), (443, 443), (80, 80), (443, 443)], "TCP and UDP");
}

#[test]
fn no_error_shows_a_part_of_a_password() {
    for bmc in
        ["{password: Zq9,Zq9}", "{password: Zq9,Zq9,Zq9}", "{password:Zq9}", "{password=Zq9}", "{password: [Zq9]}"]
    {
        let error = SiteFile::parse("site.yaml", &format!("\nbmc: {bmc}\n")).unwrap_err().to_string();
        assert!(error.starts_with("site.yaml:2: ") && !error.contains("Zq9"), "{bmc}: {error}");
    }
    for line in
        ["database = “postgres://u:Zq9 Zq9@h/d”", "database = \"postgres://u:Zq9\"Zq9", "open = 'postgres://u:Zq9@h/d'"]
    {
        let error = Config::parse("site.toml", &format!("\n{line}\n")).unwrap_err().to_string();
        assert!(error.starts_with("site.toml: line 2: ") && !error.contains("Zq9"), "{line}: {error}");
        assert_eq!(error.contains("use straight quotes"), line.contains('“'), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_site_file_names_its_cause_and_adds_nothing() {
    let site = Desk::start().await;
    for (name, cause) in [
        ("site-password-hash.yaml", ":7: hosts[0].bmc.password: is empty: put it in single quotes"),
        (
            "site-password-bang.yaml",
            ":7: a value that begins with `!` is read as a tag: put the value in single quotes",
        ),
        ("site-password-comma.yaml", ":4: hosts[0].bmc.password: is followed by an unknown key: if it has a comma"),
    ] {
        let (code, text) = super::error(&site.run(&format!("host add --file {}", file(name).display())).await);
        assert!(code == 2 && text.contains(&format!("{name}{cause}")), "{text}");
        assert!(["Ab3", "x9", "kLm"].iter().all(|part| !text.contains(part)), "{text}");
    }
    for url in ["https://127.1.5:9", "https://127.0.0.0010:9", "https://0x7f.0.0.9:9"] {
        let add = format!("host add odd --machine-id {} --bmc-url {url}", crate::support::host(9));
        site.expect(&[(&add, 1, "bmc.url: is not an IPv4 address of four decimal numbers")]).await;
    }
    assert_eq!(site.json("host list").await["hosts"].as_array().unwrap().len(), 2);
    site.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_shows_the_hosts_of_a_sheet_or_a_site_file_and_adds_none() {
    let site = Desk::start().await;
    for (name, host) in [("delivery.csv", "gpu-42"), ("delivery.xlsx", "gpu-44"), ("site-bom.yaml", "host-6")] {
        site.expect(&[(&format!("host add --dry-run --file {}", file(name).display()), 0, host)]).await;
    }
    site.expect(&[("host expected", 0, "no expected hosts"), ("host show host-6", 3, "")]).await;
    for (name, cause) in [("delivery.csv", "is a table (CSV), but YAML"), ("delivery.xlsx", "it is a spreadsheet")] {
        assert!(SiteFile::read(file(name)).unwrap_err().to_string().contains(cause), "{name} is no site file");
    }
    site.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn names_and_times_are_taken_as_typed() {
    let site = Desk::start().await;
    let add = format!("host add --file {}", file("site-name-upper.yaml").display());
    site.expect(&[
        (&add, 0, "1 added"),
        (&add, 0, "1 unchanged"),
        ("host show GPU-R07-U12", 0, "gpu-r07-u12"),
        ("host show gpu-r07-u12", 0, "gpu-r07-u12"),
        ("host list --selector name=GPU-R07-U12", 0, "gpu-r07-u12"),
        ("host history HOST-1", 0, ""),
        ("host label HOST-1 a=b", 0, "a=b"),
        ("health list HOST-1-DPU0", 0, ""),
    ])
    .await;
    let before = SystemTime::now();
    let report = site.json("health insert HOST-1 --probe Maintenance --source desk --for 1h30m").await;
    let end: prost_types::Timestamp = report["expires_at"].as_str().unwrap().parse().unwrap();
    let begun = SystemTime::try_from(end).unwrap() - Duration::from_secs(90 * 60);
    // The time may be cut to whole seconds.
    assert!((before - Duration::from_secs(1)..=SystemTime::now()).contains(&begun), "{report}");
    site.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_opens_what_its_author_meant_or_is_refused() {
    let site = Desk::start().await;
    let put = |name: &str| format!("security-group put web --tenant acme --file {}", file(name).display());
    for (name, expected) in [
        ("group-bom.yaml", &[("198.51.100.0/24", "22")][..]),
        ("group-merge.yaml", &[("", "80"), ("", "443")]),
        ("group-bare-address.yaml", &[("198.51.100.7/32", "22")]),
        ("group-port-list.yaml", &[("198.51.100.0/24", "80"), ("198.51.100.0/24", "443")]),
        ("group-ipv6.yaml", &[("2001:db8::/32", "22")]),
        ("group-source-list.yaml", &[("198.51.100.0/24", "22"), ("203.0.113.0/24", "22")]),
        ("group-description.yaml", &[("", "22")]),
    ] {
        let group = site.json(&put(name)).await;
        let rules = group["rules"].as_array().unwrap().iter();
        let found =
            rules.map(|rule| (rule["source"].as_str().unwrap_or(""), rule["destination_ports"].as_str().unwrap()));
        assert_eq!(found.collect::<Vec<_>>(), expected, "{name}");
        assert_eq!(group["rules"][0]["ipv6"] == true, name == "group-ipv6.yaml");
    }
    let before = site.json("security-group list").await;
    site.expect(&[
        (&put("group-empty-source.yaml"), 2, "group-empty-source.yaml:6: rules[0].source: is empty"),
        (&put("group-host-bits.yaml"), 2, "group-host-bits.yaml:6: rules[0].source: `198.51.100.7/24` has host bits"),
    ])
    .await;
    assert_eq!(site.json("security-group list").await, before);
    site.controller.stop().await;
}

fn controller(dir: &Path, arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_site-controller"));
    let done = command.args(arguments).arg("--config").arg(dir.join("config.toml")).output().unwrap();
    (done.status.code(), String::from_utf8([done.stdout, done.stderr].concat()).unwrap())
}

#[test]
fn settings_are_read_as_typed() {
    assert_eq!(Config::read(&file("controller-bom.toml")).unwrap().database, "sqlite::memory:");
    assert_eq!(Config::read(&file("controller-date.toml")).unwrap().superseded_agents["0.0.9"], "2026-01-31");
    let typed = Config::parse("site.toml", "[timing]\n\u{a0}sweep_secs\u{a0}= '1m30s'\n[rule_timeouts]\na = '2h'\n");
    assert_eq!(
        typed.unwrap(),
        Config::parse("site.toml", "[timing]\nsweep_secs = 90\n[rule_timeouts]\na = 7200").unwrap()
    );

    let dir = testbed::test_dir();
    config(dir.path(), "");
    fs::copy(file("site-empty.yaml"), dir.path().join("site.yaml")).unwrap();
    let (_, said) = controller(dir.path(), &["check-config"]);
    assert!(said.lines().any(|line| line.starts_with("warning") && line.contains("has no `network`")), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_source_is_refused_unless_the_site_had_it_in_an_earlier_release() {
    let dir = testbed::test_dir();
    config(dir.path(), "");
    let path = dir.path().join("site.yaml");
    let clean = fs::read_to_string(&path).unwrap();
    let rule = "  policy_overrides:\n  - {direction: egress, action: deny, protocol: tcp, source: }\n  domain:";
    let ambiguous = clean.replace("  domain:", rule);
    let expect = |text: &str, arguments: &[&str], code: i32| {
        fs::write(&path, text).unwrap();
        let (found, said) = controller(dir.path(), arguments);
        let is_named = said.contains("network.policy_overrides[0].source: is empty");
        assert_eq!((found, is_named), (Some(code), text != clean), "{arguments:?}: {said}");
    };
    expect(&ambiguous, &["init"], 1);
    expect(&clean, &["init"], 0);
    expect(&ambiguous, &["check-config"], 1);

    // Earlier releases leave no note.
    let url = format!("sqlite://{}", dir.path().join("site.db").display());
    let database = sqlx::SqlitePool::connect(&url).await.unwrap();
    sqlx::query("DELETE FROM site_notes WHERE name = 'tolerated ambiguous values'").execute(&database).await.unwrap();
    database.close().await;
    expect(&ambiguous, &["check-config"], 0);
    assert_eq!(SiteFile::read(&path).unwrap().network.unwrap().policy_overrides[0].source, None);
    let settings = Config::read(&dir.path().join("config.toml")).unwrap();
    start(dir.path(), settings).await.stop().await;
    expect(&ambiguous, &["check-config"], 0);
    expect(&ambiguous.replace("source: }", "source: , destination: }"), &["check-config"], 1);
}

#[tokio::test]
async fn rule_files_and_their_tests_are_read_as_typed() {
    for (rules, test, command, code, words) in [
        ("rule-bom.rhai", None, "check", 0, ""),
        ("rule-curly.rhai", None, "check", 1, "use straight quotes"),
        ("rule-plain.rhai", Some("test-rack-number.yaml"), "test", 1, "`host.rack`"),
    ] {
        let dir = testbed::test_dir();
        fs::copy(file(rules), dir.path().join("rules.rhai")).unwrap();
        if let Some(test) = test {
            fs::create_dir(dir.path().join("tests")).unwrap();
            fs::copy(file(test), dir.path().join("tests/rests.yaml")).unwrap();
        }
        let output = sitectl("http://127.0.0.1:1", &format!("rules {command} {}", dir.path().display())).await;
        let text = output.text();
        assert!(output.code == code && text.contains(words), "{rules}: {text}");
    }
}

#[test]
fn facts_of_rule_tests_take_the_spellings_of_truth_values() {
    let test = "cases: [{name: a, facts: {instance.present: Yes, host.rack: no}}]";
    let (_, snapshot) = rules::test_snapshots([("a.yaml", test)]).unwrap().remove(0);
    let snapshot = serde_json::to_value(snapshot).unwrap();
    assert_eq!((&snapshot["instance"]["present"], &snapshot["host"]["rack"]), (&true.into(), &"no".into()));
}

#[test]
fn a_tolerated_value_is_recognised_whatever_its_message_was() {
    let dir = testbed::test_dir();
    let path = dir.path().join("site.yaml");
    let ambiguities = |source: &str| {
        let rule = format!(
            "  policy_overrides:\n  - {{direction: egress, action: deny, protocol: tcp, source: {source}}}\n  domain:"
        );
        fs::write(&path, site_text(1).replace("  domain:", &rule)).unwrap();
        assert_eq!(SiteFile::read_hosts(&path).unwrap().len(), 1, "the network is not added with the hosts");
        SiteFile::read_with_ambiguities(&path).unwrap().1.unwrap()
    };
    let tolerated = ambiguities("192.0.2.1/24");
    let key = "host_bits(192.0.2.1/24) network.policy_overrides[0].source";
    assert_eq!(tolerated.to_note().lines().last(), Some(key));
    let reworded = format!("the source was called odd\n{key}");
    let of_earlier_release = tolerated.messages().collect::<Vec<_>>().join("\n");
    for note in [reworded, of_earlier_release] {
        assert_eq!(tolerated.clone().new_since(&note), None, "{note}");
        for other in ["192.0.2.2/24", ""] {
            assert!(ambiguities(other).new_since(&note).is_some(), "{other}: {note}");
        }
    }
}

#[test]
fn a_password_file_with_a_second_line_is_refused_where_it_enters() {
    let dir = testbed::test_dir();
    let path = dir.path().join("site.yaml");
    fs::write(&path, "bmc: {username: root, password_file: dell}\n").unwrap();
    fs::write(dir.path().join("dell"), "Zq9\n \n").unwrap();
    let error = SiteFile::read_hosts(&path).unwrap_err().to_string();
    assert!(error.ends_with("site.yaml:1: bmc.password_file: `dell` has more than one line"), "{error}");
}

#[test]
fn what_earlier_releases_dropped_in_silence_is_refused_where_it_enters() {
    let dir = testbed::test_dir();
    let path = dir.path().join("site.yaml");
    let site = site_text(1);
    let first = SiteFile::parse("site.yaml", &site).unwrap();
    for (text, cause) in [
        (format!("---\n{site}\n---\n{site}"), "the documents after the first cannot be used: hosts[1].name"),
        (format!("{site}\n---\nnetwork: {{asn: 1}}\n"), "document 2 (see `---`) sets `network` differently"),
        (format!("bmc:\n  password: Zq9 #Zq9\n{site}"), ":2: bmc.password: ends where `#` begins a comment"),
    ] {
        fs::write(&path, text).unwrap();
        let error = SiteFile::read_hosts(&path).unwrap_err().to_string();
        assert!(error.contains(cause) && !error.contains("Zq9"), "{error}");
        let stored = SiteFile::read(&path).unwrap();
        assert_eq!((&stored.network, stored.hosts.len()), (&first.network, 1));
    }
    fs::write(&path, format!("bmc:\n  password: Zq9 # of all\n{site}")).unwrap();
    assert_eq!(SiteFile::read_hosts(&path).unwrap().len(), 1);
}
