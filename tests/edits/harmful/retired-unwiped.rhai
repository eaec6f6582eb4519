// A leaking host leaves the site with its last tenant's data.
any_state("retire")
    .within("WaitingForCleanup")
    .go("Decommissioning/SuppressingSiteExplorer").when(|h| has_leak(h));
