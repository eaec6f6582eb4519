//! A correction says what it changes, and whether the site file will undo it.

use std::{fs, path::Path, process::Command};

use crate::support::{SITE_FILE_PASSWORD, config, site_text, start};

const UNDONE: &str = "the site file will undo";

/// The output of a program that succeeds.
async fn run(program: &str, dir: &Path, line: &str) -> String {
    let mut command = Command::new(program);
    let address = fs::read_to_string(dir.join("address")).unwrap();
    command.current_dir(dir).env("SITECTL_CONTROLLER", format!("http://{}", address.trim())).args(line.split(' '));
    let done = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    let output = String::from_utf8([done.stdout, done.stderr].concat()).unwrap();
    assert!(done.status.success() && !output.contains("Zq"), "{line}: {output}");
    output.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_correction_shows_its_values_and_whether_it_stays() {
    let dir = testbed::test_dir();
    let (dir, first) = (dir.path(), config(dir.path(), ""));
    let sitectl = async |line| run(env!("CARGO_BIN_EXE_sitectl"), dir, line).await;
    let check = async || run(env!("CARGO_BIN_EXE_site-controller"), dir, "check-config --config config.toml").await;
    let daemon = start(dir, first).await;
    let corrected =
        site_text(1).replace("  oob_macs:", "  rack: r2\n  oob_macs:").replace("127.0.0.1:1'", "127.0.0.1:2'");
    fs::write(dir.join("hosts.yaml"), corrected.replace(SITE_FILE_PASSWORD, "Zq-new")).unwrap();

    let plan = sitectl("host add --file hosts.yaml --dry-run").await;
    let url = "host-1 bmc.url http://127.0.0.1:1 http://127.0.0.1:2";
    for part in [url, "host-1 bmc.password ******** ********", "host-1 rack r2", UNDONE, "rack: r2 → none"] {
        assert!(plan.contains(part), "{part}: {plan}");
    }
    assert!(!check().await.contains(UNDONE));
    let added = sitectl("host add --file hosts.yaml").await;
    assert!(added.contains("1 changed") && added.contains(&format!("host-1: {UNDONE}")), "{added}");
    fs::remove_file(dir.join("hosts.yaml")).unwrap();
    let checked = check().await;
    assert!(checked.contains(UNDONE) && checked.contains("rack: r2 → none"), "{checked}");
    daemon.stop().await;

    let daemon = start(dir, config(dir, "")).await;
    let events = sitectl("events --host host-1 --output json").await;
    assert!(events.contains("the site file has changed host-1") && events.contains("rack: r2 → none"), "{events}");

    // The operator corrects the site file first.
    fs::write(dir.join("site.yaml"), corrected).unwrap();
    let added = sitectl("host add --file site.yaml").await;
    assert!(added.contains("1 changed") && !added.contains(UNDONE), "{added}");

    // User and password of an expected host change places.
    fs::write(dir.join("a.csv"), "Serial,Rack,User,Password\nS1,r1,admin,Zq9\n").unwrap();
    fs::write(dir.join("b.csv"), "Serial,Rack,User,Password\nS1,r3,Zq9,admin\n").unwrap();
    sitectl("host add --file a.csv").await;
    let plan = sitectl("host add --file b.csv --dry-run").await;
    assert!(plan.contains("s1 rack r1 r3") && plan.contains("s1 bmc.username") && !plan.contains(UNDONE), "{plan}");
    daemon.stop().await;
}
