//! The names that metrics had in release 3892588, the first one: today's, without the prefix.

/// The families of that release.
const FAMILIES: [&str; 27] = [
    "addresses_held",
    "dpu_certificate_expires_in_seconds",
    "dpus",
    "dpus_alerting",
    "dpus_up",
    "grpc_call_seconds",
    "grpc_calls",
    "hosts_above_sla",
    "hosts_failing",
    "hosts_per_state",
    "hosts_waiting",
    "instances",
    "reconcile_actions_done",
    "reconcile_actions_failed",
    "reconcile_conflicts",
    "reconcile_decisions",
    "reconcile_errors",
    "reconcile_late",
    "reconcile_queued",
    "reconcile_running",
    "reconcile_transitions",
    "reconcile_unchanged",
    "reconcile_waits",
    "rule_pack",
    "rules_refused",
    "rules_stale",
    "rules_taken",
];

/// Adds a copy of those families, without `prefix`, to a page in the text format of OpenMetrics.
pub(super) fn with_unprefixed(page: &str, prefix: &str) -> String {
    let (body, prefix) = (page.trim_end_matches("# EOF\n"), format!("{prefix}_"));
    let (mut both, mut is_copied) = (body.to_owned(), false);
    for line in body.split_inclusive('\n') {
        let line = line.replacen(&prefix, "", 1);
        // The first line of a family.
        if let Some((family, _)) = line.strip_prefix("# HELP ").and_then(|rest| rest.split_once(' ')) {
            is_copied = FAMILIES.contains(&family);
        }
        if is_copied {
            both += &line;
        }
    }
    both + "# EOF\n"
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_old_families_are_copied_and_the_page_ends_once() {
        let old = "# HELP rule_pack Rules.\n# TYPE rule_pack info\nrule_pack_info{hash=\"p_1\"} 1\n";
        let today =
            old.replace("rule_pack", "p_rule_pack") + "# HELP p_active New.\n# TYPE p_active gauge\np_active 1\n";
        assert_eq!(super::with_unprefixed(&format!("{today}# EOF\n"), "p"), format!("{today}{old}# EOF\n"));
    }
}
