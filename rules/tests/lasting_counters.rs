//! A counter that is kept for good survives every move of its host.

#![allow(clippy::unwrap_used, reason = "helpers are called by tests alone")]

use rules::{LoadError, LoadOptions, RuleSet, load_files};

const STATES: &str = r#"
initial("A");
state("A").no_sla().wait("counting").when(|h| h.requests.retry).count("n").go("B");
state("B").terminal().no_sla().wait("end");
"#;

fn load(more: &str) -> Result<RuleSet, LoadError> {
    load_files([("rules.rhai".to_owned(), format!("{STATES}{more}"))], &LoadOptions::default())
}

#[test]
fn it_is_kept_without_a_list_of_states_and_the_diff_says_when_that_ends() {
    let lasting = load(r#"counter("n").kept_for_good();"#).unwrap();
    let test =
        "cases: [{name: kept, facts: {state.path: A, state.counters: {'n': 2}}, expect: {go: B, counters: {'n': 2}}}]";
    assert_eq!(lasting.run_tests([("kept.yaml", test)]).cases[0].failure, None);

    let changes = rules::diff(&lasting, &load(r#"counter("n").kept_in([]);"#).unwrap());
    assert!(format!("{changes:?}").contains("kept for good"), "{changes:?}");
}

#[test]
fn what_cannot_be_kept_for_good_is_refused() {
    for (more, words) in [
        (r#"note("why", ["a"]).kept_for_good();"#, "only a counter can be kept for good"),
        (
            r#"dpu_state("D").entry().no_sla().wait("d").when(|h, d| d.primary).count("n").host_go("B");"#,
            "counter `n` is a DPU's here",
        ),
    ] {
        let faults = load(&format!(r#"counter("n").kept_for_good(); {more}"#)).map(drop).unwrap_err();
        assert!(faults.to_string().contains(words), "{faults}");
    }
}
