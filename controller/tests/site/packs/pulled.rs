//! Two operators who pull the rules, change them and apply them: neither undoes the other's change unawares.

use std::{fs, path::Path, process::Command};

use proto::site::{ApplyRulesRequest, RuleFile};

use crate::support::{Daemon, change_pack, config, copy_pack, start};

/// What `sitectl rules` prints, which has to have these words and this exit code.
pub(super) async fn rules(dir: &Path, daemon: &Daemon, line: &str, code: i32, words: &str) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
    command.current_dir(dir).env("SITECTL_CONTROLLER", daemon.url()).arg("rules").args(line.split(' '));
    let output = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.code() == Some(code) && text.contains(words), "{line}: {text}");
    text
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_update_is_refused_with_what_would_be_lost() {
    let dir = testbed::test_dir();
    let at = |name: &str| dir.path().join(name);
    copy_pack(&at("first"));
    let daemon = start(dir.path(), controller::Config { rules: Some(at("first")), ..config(dir.path(), "") }).await;
    let sitectl = async |line: &str, code, words: &str| rules(dir.path(), &daemon, line, code, words).await;
    sitectl("pull ada", 0, "are in ada").await;
    sitectl("pull bob", 0, "are in bob").await;
    sitectl("pull bob", 2, "bob is not empty").await;
    let hash =
        |file: &str, line: usize| fs::read_to_string(at(file)).unwrap().lines().nth(line).unwrap()[..64].to_owned();
    let first = hash("bob/.pulled", 0);

    change_pack(&at("ada"));
    sitectl("apply ada --yes --force --canary --selector name --for 1h", 0, "canary: ").await;
    sitectl("canary promote", 0, "promoted").await;
    let promoted = hash("ada/.pulled", 1);
    sitectl(&format!("rollback {first} --yes --force"), 0, "active: ").await;
    sitectl("apply ada --yes --force", 1, "whose changes would be lost").await;
    sitectl(&format!("rollback {promoted} --yes --force"), 0, "active: ").await;
    fs::write(at("ada/more.rhai"), "// Ada's second change.").unwrap();
    sitectl("apply ada --reason second", 0, "active: ").await;
    sitectl("history", 0, "second").await;
    sitectl("show more.rhai:1", 0, ">    1  // Ada's second change.").await;
    sitectl(&format!("show {first:.8} more.rhai"), 3, "have no file `more.rhai`").await;

    fs::write(at("bob/more.rhai"), "// Bob's change.").unwrap();
    let refusal = sitectl("apply bob --yes --force", 1, "Nobody wants it").await;
    let files = controller::read_pack_dir(&at("bob")).unwrap();
    let files = files.into_iter().map(|file| RuleFile { path: file.path, text: file.text }).collect();
    let request = ApplyRulesRequest { files, force: true, onto: first, ..Default::default() };
    let answer = daemon.operators().await.apply_rules(request).await.unwrap().into_inner();
    assert!(answer.refusal.ends_with("are active, whose changes it would undo"), "{answer:?}");
    let active = refusal.split_whitespace().next_back().unwrap();
    sitectl(&format!("apply bob --yes --force --onto {active}"), 0, "active: ").await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_of_tests_alone_is_not_undone_either() {
    let dir = testbed::test_dir();
    let at = |name: &str| dir.path().join(name);
    fs::create_dir(at("first")).unwrap();
    fs::write(at("first/a.rhai"), r#"initial("Ready"); state("Ready").terminal().no_sla().wait("Idle");"#).unwrap();
    let daemon = start(dir.path(), controller::Config { rules: Some(at("first")), ..config(dir.path(), "") }).await;
    let sitectl = async |line: &str, code, words: &str| rules(dir.path(), &daemon, line, code, words).await;
    sitectl("pull bob", 0, "are in bob").await;
    sitectl("pull eve", 0, "are in eve").await;
    let test = "cases: [{ name: kept, facts: { state.path: Ready }, expect: { wait: Idle } }]";
    fs::write(at("bob/tests/bob.yaml"), test).unwrap();
    sitectl("apply bob", 0, "active: ").await;
    let refusal = sitectl("apply eve", 1, "+ tests/bob.yaml\n    case kept\n").await;
    let files = controller::read_pack_dir(&at("eve")).unwrap();
    let files = files.into_iter().map(|file| RuleFile { path: file.path, text: file.text }).collect();
    let onto = fs::read_to_string(at("eve/.pulled")).unwrap().trim().to_owned();
    let request = ApplyRulesRequest { files, onto, ..Default::default() };
    let answer = daemon.operators().await.apply_rules(request).await.unwrap().into_inner();
    assert!(answer.refusal.starts_with("the active tests have changed"), "{answer:?}");
    sitectl(&format!("apply eve --onto {}", refusal.split_whitespace().next_back().unwrap()), 0, "active: ").await;
    daemon.stop().await;
}
