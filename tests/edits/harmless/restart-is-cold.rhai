// On trial hosts, the restart that a tenant asks for is a full power cycle, which also resets hung GPUs.
any_state("restart_is_cold")
    .within("Assigned/Ready")
    .go("Assigned/Ready").when(|h| "trial=yes" in h.host.labels && h.instance.reboot_requested)
        .unless(|h| h.instance.deletion_requested || h.instance.network_update_pending)
        .unless(|h| h.requests.maintenance || is_turned_off(h))
        .does("redfish.ac_power_cycle")
        .does("instance.clear_reboot_request");
