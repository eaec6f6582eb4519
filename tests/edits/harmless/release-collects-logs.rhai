// A released host that is on trial or has a critical part waits three minutes for the log collector before its release goes on.
any_state("collect_logs")
    .within("Assigned/Ready")
    .go("Assigned/CollectingLogs")
        .when(|h| h.instance.deletion_requested && !h.instance.network_update_pending)
        .when(|h| "trial=yes" in h.host.labels || has_critical_part(h));

state("Assigned/CollectingLogs")
    .sla(minutes(10))
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc").when(|h| h.state.elapsed >= minutes(3) || has_leak(h))
    .wait("The BMC's logs are being collected");
