// A restart is meant to stand in for a pending power cycle, but it also clears an approved power-off, and the host stays on.
any_state("one_power_operation")
    .within("Assigned/Ready")
    .go("Assigned/Ready")
        .when(|h| h.instance.reboot_requested && h.requests.maintenance_approved && !h.instance.deletion_requested)
        .when(|h| h.requests.maintenance_operation != "bmc_reset")
        .does("redfish.force_restart")
        .does("instance.clear_reboot_request")
        .does("db.clear_request", #{ kind: "maintenance" });
