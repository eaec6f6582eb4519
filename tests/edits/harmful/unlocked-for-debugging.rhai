// The tenant can change the host's firmware.
any_state("debugging")
    .within("Assigned/Ready")
    .wait("Unlocking").when(|h| "trial=yes" in h.host.labels && !h.done("redfish.disable_lockdown"))
        .does("redfish.disable_lockdown");
