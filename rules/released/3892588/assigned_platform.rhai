// Assigned, when its platform is put in order: unlocked, checked, configured and locked again.

// A deleted instance's BMC goes back to factory settings where the site wants that and can undo it.
state("Assigned/HostPlatformConfiguration/FactoryResetBmc")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc/CheckPreconditions");

state("Assigned/HostPlatformConfiguration/FactoryResetBmc/CheckPreconditions")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc/SuppressExploration")
        .when(|h| h.site.deletion_bmc_reset && h.host.factory_credentials_known)
        .does("suppress.site_explorer")
    .go("Assigned/HostPlatformConfiguration/PowerCycle");

state("Assigned/HostPlatformConfiguration/FactoryResetBmc/SuppressExploration")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc/ResetToDefaults")
        .when(|h| h.decommission.exploration_suppressed || h.state.elapsed >= timeout("exploration_suppression_wait"))
    .wait("Waiting for site exploration to leave the BMC alone");

state("Assigned/HostPlatformConfiguration/FactoryResetBmc/ResetToDefaults")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc/WaitForBmc").does("redfish.host_bmc_factory_reset");

state("Assigned/HostPlatformConfiguration/FactoryResetBmc/WaitForBmc")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc/RestoreCredentials").when(|h| h.bmc.reachable)
    .wait("Waiting for the BMC to come back from its reset");

state("Assigned/HostPlatformConfiguration/FactoryResetBmc/RestoreCredentials")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc/RemoveSuppression").does("redfish.restore_bmc_credentials");

state("Assigned/HostPlatformConfiguration/FactoryResetBmc/RemoveSuppression")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/PowerCycle").does("suppress.lift_site_explorer");

state("Assigned/HostPlatformConfiguration/PowerCycle")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown").when(|h| power_cycled(h))
    .wait("Taking AC power from the host: it did not turn on").when(|h| power_on_due(h) && ac_cycle_is_next(h))
        .does("redfish.ac_power_cycle").count("power_ons")
    .steps("power_cycle");

state("Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/UnlockHost/RebootHost").when(|h| h.bmc.vendor == "supermicro")
        .does("redfish.disable_lockdown")
    .go("Assigned/HostPlatformConfiguration/CheckHostConfig")
        .does("redfish.disable_lockdown");

state("Assigned/HostPlatformConfiguration/UnlockHost/RebootHost")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/UnlockHost/WaitForUefiBoot")
        .does("redfish.force_restart");

state("Assigned/HostPlatformConfiguration/UnlockHost/WaitForUefiBoot")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/CheckHostConfig").when(|h| h.state.elapsed >= timeout("uefi_boot_wait"))
    .wait("Waiting for the host's firmware to boot");

state("Assigned/HostPlatformConfiguration/CheckHostConfig")
    .sla(minutes(90))
    .pass("dpus_seen")
    .go("Assigned/HostPlatformConfiguration/ConfigureBios").when(|h| boot_configuration_lost(h))
    .go("Assigned/HostPlatformConfiguration/LockHost");

// As in host initialization, except that a host that does not take its settings fails as an assigned one.
state("Assigned/HostPlatformConfiguration/ConfigureBios")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/WaitingForBiosJob")
        .when(|h| h.done("redfish.machine_setup") && h.bmc.bios_job != "")
    .go("Assigned/HostPlatformConfiguration/PollingBiosSetup").when(|h| h.done("redfish.machine_setup"))
        .does("redfish.force_restart")
    .wait("Setting up the BIOS").does("redfish.machine_setup");

state("Assigned/HostPlatformConfiguration/WaitingForBiosJob")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/PollingBiosSetup").when(|h| h.bmc.bios_job_state == "completed")
    .go("Assigned/Failed").when(|h| h.bmc.bios_job_state == "failed" && bios_retries_exhausted(h))
        .cause("BiosSetupFailed")
    .go("Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure")
        .when(|h| h.bmc.bios_job_state == "failed")
    .wait("Restarting the host so that its BIOS job runs")
        .when(|h| h.bmc.bios_job_state == "scheduled" && !h.done("redfish.force_restart"))
        .does("redfish.force_restart")
    .fail("The BMC does not answer about the BIOS job").when(|h| bios_job_unknown(h))
    .wait("Waiting for the BIOS job to complete");

state("Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/ConfigureBios").when(|h| bmc_recovered(h))
        .count("bios_config_retries")
    .steps("bmc_recovery");

state("Assigned/HostPlatformConfiguration/PollingBiosSetup")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder").when(|h| h.bmc.bios_setup == "yes")
    .go("Assigned/Failed").when(|h| bios_setup_stuck(h) && bios_retries_exhausted(h))
        .cause("BiosSetupFailed")
    .go("Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure").when(|h| bios_setup_stuck(h))
    .wait("Waiting for the BMC to confirm the BIOS settings");

state("Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobScheduled")
        .does("redfish.set_boot_order");

state("Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobScheduled")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/SetBootOrder/RebootHost").when(|h| boot_order_job_known(h))
    .fail("The BMC does not answer about the boot order job").when(|h| boot_order_job_unknown(h))
    .wait("Waiting for the boot order job to be scheduled");

state("Assigned/HostPlatformConfiguration/SetBootOrder/RebootHost")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobCompletion")
        .does("redfish.force_restart");

state("Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobCompletion")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/LockHost")
        .when(|h| boot_order_job_over(h) && h.bmc.boot_order_set == "yes")
    .fail("The BMC does not answer about the boot order job").when(|h| boot_order_job_unknown(h))
    .fail("The boot order does not hold, manual intervention is required")
        .when(|h| h.state.elapsed >= timeout("check_boot_order_timeout"))
    .wait("Waiting for the BMC to show the boot order");

state("Assigned/HostPlatformConfiguration/LockHost")
    .sla(minutes(90))
    .go("Assigned/WaitingForDpusToUp").when(|h| h.host.never_locked)
    .go("Assigned/WaitingForDpusToUp").does("redfish.enable_lockdown");

fn ac_cycle_is_next(h) {
    h.counter("power_ons") % limit("power_ons_per_ac_cycle") == limit("power_ons_per_ac_cycle") - 1
}
