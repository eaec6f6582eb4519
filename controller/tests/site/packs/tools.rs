//! `sitectl rules check`, `test` and `actions` on a directory, for people and for the programs of a CI.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    path::Path,
    process::{Command, Stdio},
};

use serde_json::{Value, json};

const PACK: &str = r#"initial("A");
state("A").no_sla().go("B").when(|h| h.requests.reset).wait("Idle");
state("B").terminal().no_sla().wait("End");
"#;

const TESTS: &str = "base: { state.path: A }
cases:
  - { name: one <idle>, expect: { wait: Idle } }
  - { name: Two, facts: { requests.retry: true }, expect: { wait: Idle } }
  - { name: three, facts: { requests.reset: true }, expect: { go: B } }
";

fn write_pack(dir: &Path, old: &str, new: &str) {
    fs::create_dir_all(dir.join("my rules/tests")).unwrap();
    for (file, text) in [("my rules/tests/a.yaml", TESTS), ("my rules/a.rhai", &PACK.replace(old, new))] {
        // At once, however long this process is held up.
        fs::write(dir.join("new"), text).unwrap();
        fs::rename(dir.join("new"), dir.join(file)).unwrap();
    }
}

fn command(dir: &Path, line: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
    command.current_dir(dir).env("SITECTL_RULES", "my rules").args(line.split(' '));
    command
}

/// Standard output of a command with this exit code.
fn run(dir: &Path, line: &str, code: i32) -> String {
    let output = command(dir, line).output().unwrap();
    assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn json(dir: &Path, line: &str, code: i32) -> Value {
    serde_json::from_str(&run(dir, line, code)).unwrap()
}

#[test]
fn faults_are_data_for_programs() {
    let dir = testbed::test_dir();
    let dir = dir.path();
    assert_eq!(json(dir, "rules check -o json", 1)["faults"][0]["check"], "unreadable");
    write_pack(dir, "", "");
    assert_eq!(json(dir, "rules check -o json", 0)["faults"], json!([]));
    // So small a pack has nothing for any purpose, which does not fail the check.
    let sarif = json(dir, "rules check -o sarif", 0);
    let results = sarif["runs"][0]["results"].as_array().unwrap();
    assert_eq!(results.len(), rules::Purpose::all().count());
    assert!(results.iter().all(|result| result["ruleId"] == "no-purpose" && result["level"] == "warning"), "{sarif}");
    write_pack(dir, r#""A").no_sla()"#, r#""A").sla(30)"#);
    let (message, hint) = ("the time `30` has no unit", "write `seconds(30)`, `minutes(30)` or `hours(30)`");
    let place = json!({ "file": "a.rhai", "line": 2, "column": 12 });
    let faults = json!({ "faults": [{ "place": place, "check": "no-unit", "message": message, "hint": hint }] });
    assert_eq!([json(dir, "rules check -o json", 1), json(dir, "rules test -o json", 1)], [faults.clone(), faults]);
    let location = json!({
        "artifactLocation": { "uri": "my%20rules/a.rhai" }, "region": { "startLine": 2, "startColumn": 12 }
    });
    assert_eq!(
        json(dir, "rules check -o sarif", 1)["runs"][0]["results"],
        json!([{
            "ruleId": "no-unit", "level": "error", "message": { "text": format!("{message} ({hint})") },
            "locations": [{ "physicalLocation": location }],
        }])
    );
    assert!(run(dir, "rules test -o junit", 1).contains(r#"name="a.rhai:2:12"><failure"#));
    for line in ["rules check -o junit", "rules test -o sarif", "host request host-1 reset -o junit"] {
        run(dir, line, 2);
    }
}

#[test]
fn failures_are_grouped_by_the_arm_that_decided() {
    let dir = testbed::test_dir();
    let dir = dir.path();
    write_pack(dir, "Idle", "Free");
    let failure = "expected wait \"Idle\", but the decision is wait: Free";
    assert_eq!(
        run(dir, "rules test", 1),
        format!(
            "FAILED 2 cases, decided by a.rhai:2: wait\n  a.yaml: one <idle>\n    {failure}\n  a.yaml: Two\n    {failure}\n\n\
             3 tests, 2 failed; 2 of 3 arms reached\n"
        )
    );
    assert_eq!(run(dir, "rules test --filter THREE", 0), "1 tests, 0 failed\n");
    run(dir, "rules test --filter four", 3);
    assert_eq!(
        run(dir, "rules test --filter idle -o junit", 1),
        r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="1" failures="1">
  <testsuite name="a.yaml" tests="1" failures="1">
    <testcase classname="a.yaml" name="one &lt;idle&gt;"><failure message="expected wait &quot;Idle&quot;, but the decision is wait: Free">decided by a.rhai:2: wait</failure></testcase>
  </testsuite>
</testsuites>
"#
    );
}

#[test]
fn a_watched_pack_is_tested_after_each_change() {
    let dir = testbed::test_dir();
    write_pack(dir.path(), "", "");
    let mut watch = command(dir.path(), "rules test --watch");
    let mut watch = watch.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let lines = BufReader::new(watch.stdout.take().unwrap()).lines().map(Result::unwrap);
    let mut sums = lines.filter(|line| line.contains(" tests, ") || line.contains(" fault"));
    let mut seen = vec![sums.next().unwrap()];
    for (old, new) in [("reset", "rest"), ("Idle", "Free")] {
        write_pack(dir.path(), old, new);
        seen.push(sums.next().unwrap());
    }
    watch.kill().unwrap();
    watch.wait().unwrap();
    let expected =
        ["3 tests, 0 failed; 2 of 3 arms reached", "my rules has 1 fault", "3 tests, 2 failed; 2 of 3 arms reached"];
    assert_eq!(seen, expected);
}

#[test]
fn actions_are_listed_with_what_they_make_unknown() {
    let expected = json!([{
        "name": "redfish.enable_lockdown", "done_by": "a BMC", "arguments": [], "limit_seconds": 60,
        "makes_stale": ["bmc.lockdown"], "impact": "harmless",
    }]);
    assert_eq!(json(Path::new("."), "rules actions enable_lockdown -o json", 0), expected);
}
