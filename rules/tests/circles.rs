//! The check warns of a circle of states only if one and the same host goes round it.

#![allow(clippy::unwrap_used, reason = "helpers are called by tests alone")]

use std::path::Path;

use rules::{LoadOptions, load_files, load_pack, read_pack_files};

const CRATE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

#[test]
fn the_shipped_and_the_released_packs_have_no_circle() {
    let mut warnings = Vec::new();
    // The pack of the first release no longer loads: that of the second stands in for it.
    for pack in [
        "managed_host",
        "released/4a98ad9f",
        "released/561a43b1",
        "released/e88c0f99",
        "released/5360ecfc",
        "released/415d74cc",
    ] {
        let circles = load_pack(&Path::new(CRATE).join(pack)).unwrap().circles();
        warnings.extend(circles.iter().map(|circle| format!("{pack}: {circle}")));
    }
    assert!(warnings.is_empty(), "{}", warnings.join("\n"));
}

#[test]
fn a_host_that_is_sent_back_from_its_cleaning_goes_round() {
    let rule =
        r#"any_state("skip").within("WaitingForCleanup/Init").go("Ready").when(|h| "wipe=no" in h.host.labels);"#;
    let mut files = read_pack_files(&Path::new(CRATE).join("managed_host"), "rhai", 1000).unwrap();
    files.push(("own.rhai".to_owned(), rule.to_owned()));
    let rules = load_files(files, &LoadOptions::default()).unwrap();
    let circles = rules.circles();
    assert_eq!(circles.len(), 1, "{circles:#?}");
    let way = "WaitingForCleanup/Init → Ready (own.rhai:1) → WaitingForCleanup/Init (ready.rhai:";
    assert!(circles[0].message.contains(way), "{}", circles[0]);
    let (_, test) = circles[0].hint.split_once('\n').unwrap();
    assert!(test.contains("wipe=no"), "{test}");
    assert_eq!(rules.run_tests([("pasted.yaml", test)]).cases[0].failure, None);
}

#[test]
fn a_way_there_and_back_is_a_circle_unless_something_ends_it() {
    for (there, back, circles) in [
        ("when(|h| marked(h))", "when(|h| h.requests.retry)", 1),
        ("when(|h| marked(h))", "when(|h| h.state.elapsed >= seconds(30))", 1),
        (r#"when(|h| marked(h) && !h.instance.present).does("act")"#, "when(|h| marked(h))", 1),
        ("when(|h| marked(h))", "unless(|h| marked(h))", 0),
        ("when(|h| h.state.elapsed >= days(1))", "when(|h| marked(h))", 0),
        ("when(|h| h.requests.maintenance_since_state_change)", "when(|h| marked(h))", 0),
        (r#"when(|h| h.requests.retry).does("act")"#, "when(|h| marked(h))", 0),
        (r#"when(|h| h.counter("tries") < 50).count("tries")"#, "when(|h| marked(h))", 0),
        (r#"when(|h| h.note("seen") == "").note("seen", "yes")"#, "when(|h| marked(h))", 0),
    ] {
        let text = format!(
            r#"initial("A"); action("act");
            counter("tries").kept_in(["A", "B"]); note("seen", ["yes"]).kept_in(["A", "B"]);
            fn marked(h) {{ "a=b" in h.host.labels }}
            state("A").no_sla().go("B").{there}.wait("a");
            state("B").no_sla().go("A").{back}.wait("b");"#
        );
        let rules = load_files([("rules.rhai".to_owned(), text)], &LoadOptions::default()).unwrap();
        assert_eq!(rules.circles().len(), circles, "{there}, {back}");
    }
}
