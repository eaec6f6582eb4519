// A wiped free host that leaks or is on trial starts its requested decommissioning only after two minutes of last checks.
any_state("last_checks")
    .within("Ready")
    .go("LastChecks").when(|h| h.requests.decommission && (has_leak(h) || "trial=yes" in h.host.labels))
        .unless(|h| h.instance.present || h.tenancy.unwiped || h.host.cleaning_due || h.requests.maintenance);

state("LastChecks")
    .sla(minutes(10))
    .go("Ready").when(|h| !h.requests.decommission || h.tenancy.unwiped || h.host.cleaning_due)
    .wait("The asset register reads the host a last time").when(|h| h.state.elapsed < minutes(2))
    .go("Decommissioning/SuppressingSiteExplorer").does("db.clear_decommission_request");
