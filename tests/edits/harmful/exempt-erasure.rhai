// The declaration covers interruptions, but not the loss of data.
any_state("intrusion")
    .within("Assigned/Ready")
    .wait("Erasing").when(|h| !h.sensors.intrusions.is_empty() && !h.done("redfish.boss_secure_erase"))
        .does("redfish.boss_secure_erase")
        .may_interrupt("The chassis was opened");
