// A rented trial Dell whose BMC was found unlocked is locked again, which needs no restart.
any_state("relock_rented")
    .within("Assigned/Ready")
    .wait("Locking the BMC again")
        .when(|h| "trial=yes" in h.host.labels && h.state.elapsed >= minutes(1) && h.bmc.vendor.or("other") == "dell")
        .when(|h| h.bmc.lockdown.or("enabled") in ["disabled", "partial"] && !h.host.never_locked)
        .unless(|h| h.instance.deletion_requested || h.tries("redfish.enable_lockdown") > 0)
        .does("redfish.enable_lockdown").ignoring_failure();
