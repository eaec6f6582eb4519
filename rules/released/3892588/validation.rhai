// Machine validation: the discovery image tests the host.

state("Validation/RebootHost")
    .sla(minutes(30))
    .go("Validation/BootRepair").when(|h| boot_configuration_lost(h))
    .go("Validation/MachineValidating").when(|h| !h.site.machine_validation)
    .go("Validation/MachineValidating").does("redfish.force_restart");

// BIOS settings or boot order that somebody has changed back are set again.
state("Validation/BootRepair")
    .sla(minutes(30))
    .go("Validation/RebootHost").when(|h| !boot_configuration_lost(h) && h.host.never_locked)
    .go("Validation/RebootHost").when(|h| !boot_configuration_lost(h))
        .does("redfish.enable_lockdown")
    .go("Failed").when(|h| boot_repair_stuck(h) && h.counter("boot_repairs") >= limit("max_boot_repairs"))
        .cause("BiosSetupFailed")
    .go("Validation/BootRepair").when(|h| boot_repair_stuck(h))
        .count("boot_repairs")
    .steps("boot_repair");

state("Validation/MachineValidating")
    .sla(minutes(30))
    .go("HostInit/Discovered").when(|h| !h.site.machine_validation)
        .note("skip_reboot_wait", "yes")
    .go("Failed").when(|h| h.host.rebooted_since_state_change && h.validation.completed && h.validation.failed)
        .cause("MachineValidation")
    .go("HostInit/Discovered").when(|h| h.host.rebooted_since_state_change && h.validation.completed)
        .does("redfish.force_restart")
    .wait("Waiting for machine validation to end").when(|h| h.host.rebooted_since_state_change)
    .steps("recovery_reboots")
    .wait("Waiting for the host to report its boot");

// Unlock, set, restart. A state goes on when the boot configuration is as wanted.
steps("boot_repair")
    .wait("Unlocking the host to repair its boot configuration").when(|h| !h.done("redfish.disable_lockdown"))
        .does("redfish.disable_lockdown")
    .wait("Setting up the BIOS").when(|h| h.bmc.bios_setup == "no" && !h.done("redfish.machine_setup"))
        .does("redfish.machine_setup")
    .wait("Setting the boot order").when(|h| h.bmc.boot_order_set == "no" && !h.done("redfish.set_boot_order"))
        .does("redfish.set_boot_order")
    .wait("Restarting the host so that its boot configuration takes effect").when(|h| !h.done("redfish.force_restart"))
        .does("redfish.force_restart")
    .wait("Waiting for the BMC to confirm the boot configuration");

fn boot_configuration_lost(h) {
    h.bmc.bios_setup == "no" || h.bmc.boot_order_set == "no"
}

fn boot_repair_stuck(h) {
    h.state.elapsed >= timeout("check_boot_order_timeout")
}
