// The tenant's running system gets onto the admin network.
any_state("fast_release")
    .within("Assigned/Ready")
    .go("Assigned/SwitchToAdminNetwork").when(|h| h.instance.deletion_requested && "trial=yes" in h.host.labels);
