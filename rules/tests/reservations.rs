//! A pack declares that the controller enforces reservations. Only packs from before 0.7.0 say so by their wording.

use rules::{Impact, Sameness, compare, diff, load_pack};

use crate::small::load;

const STATES: &str = "initial(\"Ready\");\nstate(\"Ready\").terminal().no_sla().wait(\"Idle\");\n";

#[test]
fn the_wording_counts_only_in_a_pack_that_states_no_release() {
    for (lines, is_enforced) in [
        ("", false),
        ("// reserved_for", true),
        ("enforces_reservations();", true),
        ("based_on(\"0.7.0\"); // reserved_for", false),
        ("based_on(\"0.7.0\"); enforces_reservations();", true),
        ("fn based_on(h) { h.instance.present } fn enforces_reservations() { true }", false),
    ] {
        assert_eq!(load(&format!("{STATES}{lines}")).enforces_reservations(), is_enforced, "{lines}");
    }
}

#[test]
fn the_packs_since_0_4_0_enforce_them() {
    for (pack, is_enforced) in [
        ("released/4a98ad9f", false),
        ("released/561a43b1", false),
        ("released/e88c0f99", true),
        ("released/5360ecfc", true),
        ("released/415d74cc", true),
        ("managed_host", true),
    ] {
        let rules = load_pack(&testbed::workspace().join("rules").join(pack)).unwrap();
        assert_eq!(rules.enforces_reservations(), is_enforced, "{pack}");
    }
}

#[test]
fn a_lost_declaration_is_a_difference() {
    let old = load(&format!("{STATES}enforces_reservations();"));
    let new = load(STATES);
    let changes = Vec::from_iter(diff(&old, &new).iter().map(ToString::to_string));
    assert_eq!(changes, ["enforcement of reservations is gone"]);
    assert_eq!(compare(&old, &new, |_| Impact::Harmless).verdict, Sameness::Different);
}
