// Platform configuration of an assigned host: unlocked, checked, configured and locked again.

// After an instance was deleted, the BMC is reset to factory settings if the site wants that and knows the factory
// login.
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

// Restart for trust: it ends the tenant's system, and what that has left in the memory of any device.
state("Assigned/HostPlatformConfiguration/PowerCycle")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown").when(|h| power_cycled(h))
        .note("power_cycled", "yes")
    .wait("Taking AC power from the host: it did not turn on").when(|h| power_on_due(h) && ac_cycle_is_next(h))
        .does("redfish.ac_power_cycle").count("power_ons")
    .steps("power_cycle");

// A released host that is as it was set up stays locked, and the boot that its power cycle has begun goes on.
state("Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown")
    .sla(minutes(90))
    .go("Assigned/WaitingForDpusToUp").when(|h| h.note("power_cycled") == "yes" && stays_locked(h))
        .note("boot_goes_on", "yes")
    .go("Assigned/HostPlatformConfiguration/UnlockHost/RebootHost").when(|h| h.bmc.vendor == "supermicro")
        .does("redfish.disable_lockdown")
    .go("Assigned/HostPlatformConfiguration/CheckHostConfig")
        .does("redfish.disable_lockdown");

// Restart for a setting: Supermicro's lock opens only then.
state("Assigned/HostPlatformConfiguration/UnlockHost/RebootHost")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/UnlockHost/WaitForUefiBoot")
        .does("redfish.force_restart");

state("Assigned/HostPlatformConfiguration/UnlockHost/WaitForUefiBoot")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/CheckHostConfig").when(|h| h.state.elapsed >= timeout("uefi_boot_wait"))
    .wait("Waiting for the host's firmware to boot");

// DPUs that an older release set up can be open to their host: by rshim, privileges and the default UEFI password.
state("Assigned/HostPlatformConfiguration/CheckHostConfig")
    .sla(minutes(90))
    .steps("first_uefi_password").when(|h| !h.instance.deletion_requested && uefi_password_is_unknown(h))
    .wait("Closing the DPUs to their host")
        .each_dpu(|h, d| d.bios_setup.or("yes") == "no" && !d.done("redfish.machine_setup_dpu"))
        .does("redfish.machine_setup_dpu")
    .wait("Waiting for the DPUs to boot, closed to their host")
        .when(|h| h.dpus.any(|d| d.done("redfish.machine_setup_dpu") && !(d.booted_since_restart && d.bios_setup == "yes")))
    .pass("dpus_seen")
    .go("Assigned/HostPlatformConfiguration/ConfigureBios").when(|h| boot_configuration_lost(h))
    .go("Assigned/HostPlatformConfiguration/LockHost");

// As in host initialization, except that a host that does not accept its settings goes to `Assigned/Failed`.
state("Assigned/HostPlatformConfiguration/ConfigureBios")
    .sla(minutes(90))
    .go("Assigned/Failed").when(|h| bios_refused(h))
        .cause("BiosSetupFailed")
    .go("Assigned/HostPlatformConfiguration/WaitingForBiosJob")
        .when(|h| h.done("redfish.machine_setup") && h.bmc.bios_job != "")
    .go("Assigned/HostPlatformConfiguration/PollingBiosSetup").when(|h| h.done("redfish.machine_setup"))
        .does("redfish.force_restart")
    .wait("Setting up the BIOS").does("redfish.machine_setup");

state("Assigned/HostPlatformConfiguration/WaitingForBiosJob")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/PollingBiosSetup").when(|h| h.bmc.bios_job_state == "completed")
    .go("Assigned/Failed").when(|h| bios_job_failed(h) && bios_retries_exhausted(h))
        .cause("BiosSetupFailed")
    .go("Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure")
        .when(|h| bios_job_failed(h))
    .wait("Restarting the host so that its BIOS job runs")
        .when(|h| h.bmc.bios_job_state == "scheduled" && !h.done("redfish.force_restart"))
        .does("redfish.force_restart")
    .wait("Waiting for the BIOS job to complete");

state("Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/ConfigureBios").when(|h| bmc_recovered(h))
        .count("bios_config_retries")
    .steps("bmc_recovery");

state("Assigned/HostPlatformConfiguration/PollingBiosSetup")
    .sla(minutes(90))
    .steps("self_test")
    .go("Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder").when(|h| h.bmc.bios_setup == "yes")
    .go("Assigned/Failed").when(|h| bios_setup_stuck(h) && bios_recovery_is_futile(h))
        .cause("BiosSetupFailed")
    .go("Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure").when(|h| bios_setup_stuck(h))
    .wait("Waiting for the BMC to confirm the BIOS settings");

state("Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder")
    .sla(minutes(90))
    .wait("Unlocking the host, which was locked after a failure")
        .when(|h| !h.done("redfish.disable_lockdown") && h.bmc.lockdown.or("disabled") in ["enabled", "partial"])
        .does("redfish.disable_lockdown")
    .go("Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobScheduled")
        .does("redfish.set_boot_order");

state("Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobScheduled")
    .sla(minutes(90))
    .go("Assigned/HostPlatformConfiguration/SetBootOrder/RebootHost").when(|h| boot_order_job_known(h))
    .steps("lock_after_failure").when(|h| boot_order_job_unknown(h))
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
    .steps("lock_after_failure")
        .when(|h| boot_order_job_unknown(h) || h.state.elapsed >= timeout("check_boot_order_timeout"))
    .fail("The BMC does not answer about the boot order job").when(|h| boot_order_job_unknown(h))
    .fail("The boot order does not hold, manual intervention is required")
        .when(|h| h.state.elapsed >= timeout("check_boot_order_timeout"))
    .wait("Waiting for the BMC to show the boot order");

state("Assigned/HostPlatformConfiguration/LockHost")
    .sla(minutes(90))
    .go("Assigned/WaitingForDpusToUp").when(|h| h.host.never_locked)
    .go("Assigned/WaitingForDpusToUp").does("redfish.enable_lockdown");

// A host that waits for an operator can still boot its tenant's system. It is locked once, so that the operator can
// unlock it for a repair.
steps("lock_after_failure")
    .wait("Locking the host, which a failure has left unlocked")
        .when(|h| !h.host.never_locked && !h.done("redfish.enable_lockdown"))
        .when(|h| h.bmc.lockdown.or("enabled") in ["disabled", "partial"])
        .does("redfish.enable_lockdown");

// As in host initialization. The steps end when the password is on record, which an operator can bring about, too.
steps("first_uefi_password")
    .fail("The host does not take the UEFI password: set it by hand, and report `host.bios_password_set` as true")
        .when(|h| password_is_due(h) && h.counter("uefi_passwords_sent") > limit("max_uefi_password_retries"))
    .wait("Giving the host its UEFI password").when(|h| password_is_due(h))
        .does("redfish.offer_uefi_password").count("uefi_passwords_sent")
    .wait("Recording that the host has its UEFI password")
        .when(|h| h.bmc.uefi_password_job != "" && password_job_over(h))
        .does("db.record_bios_password_set")
    .wait("Restarting the host so that it takes its UEFI password")
        .when(|h| password_job_scheduled(h) && !restarted_since_offer(h))
        .does("redfish.force_restart")
    .wait("Waiting for the UEFI password job to complete").when(|h| h.bmc.uefi_password_job != "")
    .wait("Waiting for the host to boot with its UEFI password")
        .when(|h| !h.host.rebooted_since_restart
                && h.action_age("redfish.force_restart").or(0) < timeout("uefi_boot_wait"))
    .wait("Checking that the host has its UEFI password")
        .does("redfish.confirm_uefi_password")
        .does("db.record_bios_password_set");

// A job that fails marks its action as failed.
fn password_is_due(h) {
    !h.done("redfish.offer_uefi_password")
        || h.action_age("redfish.offer_uefi_password").or(0) >= timeout("bios_job_stuck")
}

fn restarted_since_offer(h) {
    h.done("redfish.force_restart")
        && h.action_age("redfish.force_restart").or(0) <= h.action_age("redfish.offer_uefi_password").or(0)
}

// What the BMCs do not tell counts as lost.
fn stays_locked(h) {
    uses_boot_service(h)
        && h.instance.deletion_requested
        && h.instance.boot_relay
        && h.bmc.bios_setup.or("no") == "yes"
        && h.bmc.boot_order_set.or("no") == "yes"
        && (h.host.never_locked || h.bmc.lockdown.or("partial") in ["enabled", "unsupported"])
        && h.dpus.all(|d| d.bios_setup.or("yes") == "yes")
}

fn ac_cycle_is_next(h) {
    h.counter("power_ons") % limit("power_ons_per_ac_cycle") == limit("power_ons_per_ac_cycle") - 1
}
