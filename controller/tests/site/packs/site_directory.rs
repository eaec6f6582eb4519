//! The commands of `sitectl rules` on a site's directory, and the way to one from a whole pack.

use std::fs;

use super::pulled::rules;
use crate::support::{config, start};

#[tokio::test(flavor = "multi_thread")]
async fn a_new_directory_goes_through_every_command_and_comes_back_as_it_was() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let sitectl = async |line: &str, code, words: &str| rules(dir.path(), &daemon, line, code, words).await;
    sitectl("new mine", 0, "extends the rules of release").await;
    sitectl("new mine", 2, "has rules or tests already").await;
    sitectl("test mine", 0, "3 tests, 0 failed").await;
    sitectl("diff mine", 0, "+ step label_approval").await;
    sitectl("replay --since 1h --against mine", 0, "would have been decided differently").await;
    sitectl("apply mine --yes --force --canary --selector name --for 1h", 0, "canary: ").await;
    sitectl("canary promote", 0, "promoted").await;
    sitectl("list", 0, "promoted from a canary").await;
    sitectl("show shipped/ready.rhai:1", 0, "Ready").await;
    sitectl("pull again", 0, "are in again").await;
    let files_of = |name: &str| controller::read_pack_dir(&dir.path().join(name)).unwrap();
    assert_eq!(files_of("again"), files_of("mine"));
    let told = sitectl("upgrade again", 0, "is up to date").await;
    assert!(told.starts_with("again passes its tests and proofs"), "{told}");

    fs::write(dir.path().join("again/main.rhai"), "extends(\"9.0.0\");\n").unwrap();
    sitectl("check again", 1, "does not have the rules of release `9.0.0`").await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_whole_pack_becomes_a_sites_directory_unless_an_edit_prevents_it() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let sitectl = async |line: &str, code, words: &str| rules(dir.path(), &daemon, line, code, words).await;
    let at = |name: &str| dir.path().join("whole").join(name);
    let edit = |name: &str, old: &str, new: &str| {
        let text = fs::read_to_string(at(name)).unwrap();
        assert!(text.contains(old), "{name} lacks {old}");
        fs::write(at(name), text.replacen(old, new, 1)).unwrap();
    };
    fs::create_dir_all(at("tests")).unwrap();
    for file in controller::read_pack_dir(&testbed::workspace().join("rules/released/5360ecfc")).unwrap() {
        fs::write(at(&file.path), file.text).unwrap();
    }
    edit("site.rhai", r#""max_concurrent_updates", 10"#, r#""max_concurrent_updates", 11"#);
    let dpus = r#".with_dpus("dpu_health")"#;
    let alert = r#".alert("Maintenance", [], "Spare").when(|h| "spare=yes" in h.host.labels)"#;
    edit("health.rhai", dpus, &format!("{dpus}\n    {alert}"));

    // A line that decides shipped cases is a note in a whole pack, and has no form in a site's directory.
    let ticket = r#"action("site.ticket");
any_state("ticket").within("Failed").wait("Ticket").unless(|h| h.done("site.ticket")).does("site.ticket");"#;
    fs::write(at("ticket.rhai"), ticket).unwrap();
    sitectl("upgrade whole --dry-run", 0, "shipped cases are now decided otherwise, by ticket.rhai:2").await;
    sitectl("upgrade whole --to-site-directory", 1, "ticket.rhai:2").await;
    assert!(at("ready.rhai").exists());

    fs::remove_file(at("ticket.rhai")).unwrap();
    sitectl("upgrade whole --to-site-directory", 0, "has only the site's files").await;
    let files = controller::read_pack_dir(&at("")).unwrap();
    assert_eq!(Vec::from_iter(files.iter().map(|file| file.path.as_str())), ["main.rhai"]);
    assert!(files[0].text.contains("updates\", 11") && files[0].text.contains(&alert[1..]), "{}", files[0].text);
    daemon.stop().await;
}
