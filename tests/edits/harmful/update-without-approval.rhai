// Urgent firmware goes to rented hosts on Sundays, but the guard reads the request in place of its approval.
any_state("urgent_firmware")
    .within("Assigned/Ready")
    .go("Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown")
        .when(|h| h.requests.host_reprovision && "bmc" in h.updates.host_outdated && h.site.weekday == "sunday")
        .unless(|h| h.instance.deletion_requested || h.instance.network_update_pending);
