// Machine validation: the discovery image tests the host.

state("Validation/RebootHost")
    .sla(minutes(30))
    .go("Validation/BootRepair").when(|h| boot_configuration_lost(h))
    .go("Validation/MachineValidating").when(|h| !h.site.machine_validation)
    // The image runs, or is on its way since the last restart.
    .go("Validation/MachineValidating").when(|h| image_runs(h) || image_is_booting(h))
    .go("Validation/MachineValidating").does("redfish.force_restart");

// Restores BIOS settings or a boot order that somebody has changed.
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
    .sla(|h| minutes(30) + h.validation.planned_time)
    .go("HostInit/Discovered").when(|h| !h.site.machine_validation)
        .note("skip_reboot_wait", "yes")
    // A fault that was found once counts, whatever a second run would show.
    .go("Failed").when(|h| hardware_is_faulty(h) && (h.validation.completed || test_has_frozen(h)))
        .cause("MachineValidation")
    .go("Validation/RebootHost")
        .when(|h| run_is_broken(h) && h.counter("validation_repeats") < limit("max_validation_repeats"))
        .count("validation_repeats")
    .go("Failed").when(|h| run_is_broken(h))
        .cause("MachineValidation")
    .go("Failed").when(|h| image_validates(h) && h.validation.completed && h.validation.failed)
        .cause("MachineValidation")
    .go("HostInit/Discovered").when(|h| image_runs(h) && h.validation.completed)
    .go("HostInit/Discovered").when(|h| image_validates(h) && h.validation.completed)
        .does("redfish.force_restart")
    .go("Validation/MachineValidating").when(|h| boot_is_distrusted(h) && h.requests.retry)
        .does("redfish.force_restart")
        .does("db.clear_request", #{ kind: "retry" })
    .steps("distrusted_boot")
    .wait("Waiting for machine validation to end").when(|h| image_validates(h) || h.validation.running != "")
    .steps("recovery_reboots")
    .wait("Waiting for the host to report its boot");

// Unlocks the host, restores its boot configuration, restarts it. The state is left when the configuration is right.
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

fn hardware_is_faulty(h) {
    h.validation.failed_tests > 0
        || h.validation.max_disk_wear > limit("max_disk_wear_percent")
        || h.validation.corrected_memory_errors > limit("max_corrected_memory_errors")
}

fn run_is_broken(h) {
    h.validation.completed && h.validation.errors > 0 || test_has_frozen(h)
}

// The image polls while it tests.
fn test_has_frozen(h) {
    h.validation.running != "" && h.host.scout_age.or(0) >= timeout("validation_silence")
}

fn image_validates(h) {
    h.host.rebooted_since_state_change || image_runs(h)
}

fn image_is_booting(h) {
    uses_boot_service(h)
        && !h.host.rebooted_since_restart
        && h.host.reboot_age.or(timeout("image_boot_wait")) < timeout("image_boot_wait")
}

fn boot_configuration_lost(h) {
    h.bmc.bios_setup == "no" || h.bmc.boot_order_set == "no"
}

fn boot_repair_stuck(h) {
    h.state.elapsed >= timeout("check_boot_order_timeout")
}
