// A system that has not called home gets a fresh boot volume, though its tenant has only asked for a restart.
any_state("silent_system")
    .within("Assigned/Ready")
    .go("Assigned/Ready")
        .when(|h| h.instance.reboot_requested && !h.instance.phone_home_seen && h.state.elapsed >= minutes(45))
        .unless(|h| h.instance.deletion_requested)
        .does("redfish.boss_create_volume")
        .does("redfish.force_restart")
        .does("instance.clear_reboot_request");
