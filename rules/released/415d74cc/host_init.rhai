// Host initialization: BIOS, boot order, attestation, discovery, UEFI password, lockdown.

state("HostInit/Init")
    .deprecated()
    .sla(minutes(30))
    .fail("No host should be in this state, an operator is needed");

state("HostInit/EnableIpmiOverLan")
    .sla(minutes(30))
    .go("HostInit/WaitingForPlatformConfiguration").when(|h| h.site.consoles)
        .does("redfish.enable_console")
    .go("HostInit/WaitingForPlatformConfiguration").does("redfish.enable_ipmi_over_lan");

// BIOS settings, changed before lockdown. Some vendors answer with a job that runs at the next restart.
state("HostInit/WaitingForPlatformConfiguration")
    .sla(minutes(30))
    .go("HostInit/WaitingForLockdown/SetLockdown").when(|h| !is_unlocked(h))
        .note("lockdown", "disable")
    .go("Failed").when(|h| bios_refused(h))
        .cause("BiosSetupFailed")
    .go("HostInit/WaitingForBiosJob").when(|h| h.done("redfish.machine_setup") && h.bmc.bios_job != "")
    .go("HostInit/PollingBiosSetup").when(|h| h.done("redfish.machine_setup"))
        .does("redfish.force_restart")
    .wait("Restarting the host: its BIOS could not be set up")
        .when(|h| h.failed("redfish.machine_setup") && recovery_reboot_due(h) && !recovery_exhausted(h))
        .does("redfish.force_restart").count("recovery_reboots")
    .wait("Setting up the BIOS").does("redfish.machine_setup");

state("HostInit/WaitingForBiosJob")
    .sla(minutes(30))
    .go("HostInit/WaitingForBiosJob/WaitForBiosJobScheduled");

state("HostInit/WaitingForBiosJob/WaitForBiosJobScheduled")
    .sla(minutes(30))
    .go("HostInit/WaitingForBiosJob/RebootHost").when(|h| h.bmc.bios_job_state in ["scheduled", "running"])
    .go("HostInit/PollingBiosSetup").when(|h| h.bmc.bios_job_state == "completed")
    .go("Failed").when(|h| bios_job_failed(h) && bios_retries_exhausted(h))
        .cause("BiosSetupFailed")
    .go("HostInit/WaitingForBiosJob/HandleBiosJobFailure").when(|h| bios_job_failed(h))
    .wait("Waiting for the BIOS job to be scheduled");

state("HostInit/WaitingForBiosJob/RebootHost")
    .sla(minutes(30))
    .go("HostInit/WaitingForBiosJob/WaitForBiosJobCompletion").does("redfish.force_restart");

state("HostInit/WaitingForBiosJob/WaitForBiosJobCompletion")
    .sla(minutes(30))
    .go("HostInit/PollingBiosSetup").when(|h| h.bmc.bios_job_state == "completed")
    .go("Failed").when(|h| bios_job_failed(h) && bios_retries_exhausted(h))
        .cause("BiosSetupFailed")
    .go("HostInit/WaitingForBiosJob/HandleBiosJobFailure").when(|h| bios_job_failed(h))
    .wait("Waiting for the BIOS job to complete");

state("HostInit/WaitingForBiosJob/HandleBiosJobFailure")
    .sla(minutes(30))
    .go("HostInit/WaitingForPlatformConfiguration").when(|h| bmc_recovered(h))
        .count("bios_config_retries")
    .steps("bmc_recovery");

state("HostInit/PollingBiosSetup")
    .sla(minutes(30))
    .steps("self_test")
    .go("HostInit/SetBootOrder/SetBootOrder").when(|h| h.bmc.bios_setup == "yes")
    .go("Failed").when(|h| bios_setup_stuck(h) && bios_recovery_is_futile(h))
        .cause("BiosSetupFailed")
    .go("HostInit/WaitingForBiosJob/HandleBiosJobFailure").when(|h| bios_setup_stuck(h))
    .wait("Waiting for the BMC to confirm the BIOS settings");

// The BIOS can be right before its boot has ended, and a boot order that is written then is refused or lost. Some BMCs
// never show the end.
steps("self_test")
    .wait("Waiting for the host's power-on self-test to end")
        .when(|h| h.state.elapsed < timeout("polling_bios_setup_stuck") && h.bmc.booting.or(false));

// Boot order: takes effect at a restart, with or without a job.
state("HostInit/SetBootOrder/SetBootOrder")
    .sla(minutes(30))
    .go("Failed").when(|h| h.bmc.bios_setup == "no" && bios_retries_exhausted(h))
        .cause("BiosSetupFailed")
    .go("HostInit/WaitingForPlatformConfiguration").when(|h| h.bmc.bios_setup == "no")
        .count("bios_config_retries")
    .go("HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion").when(|h| h.bmc.boot_order_set == "yes")
    .go("HostInit/SetBootOrder/WaitForSetBootOrderJobScheduled").does("redfish.set_boot_order");

state("HostInit/SetBootOrder/WaitForSetBootOrderJobScheduled")
    .sla(minutes(30))
    .go("HostInit/SetBootOrder/RebootHost").when(|h| boot_order_job_known(h))
    .fail("The BMC does not answer about the boot order job").when(|h| boot_order_job_unknown(h))
    .wait("Waiting for the boot order job to be scheduled");

state("HostInit/SetBootOrder/RebootHost")
    .sla(minutes(30))
    .go("HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion").does("redfish.force_restart");

state("HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion")
    .sla(minutes(30))
    .go("HostInit/SetBootOrder/HandleJobFailure").when(|h| boot_order_job_failed(h))
    .go("HostInit/SetBootOrder/CheckBootOrder").when(|h| boot_order_job_over(h))
    .wait("Waiting for the boot order job to complete");

state("HostInit/SetBootOrder/HandleJobFailure")
    .sla(minutes(30))
    .go("HostInit/SetBootOrder/CheckBootOrder").when(|h| bmc_recovered(h))
    .steps("bmc_recovery");

state("HostInit/SetBootOrder/CheckBootOrder")
    .sla(minutes(30))
    .go("HostInit/SpdmMeasuring").when(|h| h.bmc.boot_order_set == "yes" && h.site.spdm)
        .note("measuring_for", "host_init")
    .go("HostInit/Measuring/WaitingForMeasurements").when(|h| h.bmc.boot_order_set == "yes" && h.site.attestation)
        .note("measuring_for", "host_init")
    .go("HostInit/WaitingForDiscovery").when(|h| h.bmc.boot_order_set == "yes")
    .fail("The boot order does not hold, manual intervention is required").when(|h| boot_order_exhausted(h))
    .go("HostInit/SetBootOrder/SetBootOrder").when(|h| h.state.elapsed >= timeout("check_boot_order_timeout"))
        .count("boot_order_retries")
    .wait("Waiting for the BMC to show the boot order");

state("HostInit/WaitingForDiscovery")
    .sla(minutes(30))
    // The image that has reported the disks wipes them, without another boot.
    .go("WaitingForCleanup/Init").when(|h| h.host.discovered_since_state_change && first_wipe_due(h))
        .note("cleaning_for", "ingestion")
    .go("HostInit/UefiSetup/SetUefiPassword").when(|h| h.host.discovered_since_state_change)
    .steps("recovery_reboots")
    .wait("Waiting for the discovery image to report the host");

// UEFI password, required for Dell, Lenovo and NVIDIA hosts.
state("HostInit/UefiSetup/UnlockHost")
    .sla(minutes(30))
    .go("HostInit/UefiSetup/SetUefiPassword").does("redfish.disable_lockdown");

state("HostInit/UefiSetup/SetUefiPassword")
    .sla(minutes(30))
    // Other hosts go without if they take none. A BMC that has just started may not show yet that they do.
    .go("HostInit/UefiSetup/WaitForPasswordJobScheduled")
        .when(|h| h.bmc.vendor in ["dell", "lenovo", "nvidia"]
                || h.bmc.vendor in ["hpe", "supermicro"] && h.state.elapsed < minutes(5))
        .does("redfish.set_uefi_password")
    .wait("Giving the host its UEFI password").when(|h| !h.done("redfish.offer_uefi_password"))
        .does("redfish.offer_uefi_password")
    .go("HostInit/UefiSetup/LockdownHost").when(|h| !h.host.bios_password_set.or(true))
    .go("HostInit/UefiSetup/WaitForPasswordJobScheduled");

state("HostInit/UefiSetup/WaitForPasswordJobScheduled")
    .sla(minutes(30))
    .go("HostInit/UefiSetup/PowercycleHost").when(|h| password_job_scheduled(h))
    .steps("password_job_failure")
    .wait("Waiting for the UEFI password job to be scheduled");

// Restart for a setting: the firmware takes the password when it starts.
state("HostInit/UefiSetup/PowercycleHost")
    .sla(minutes(30))
    .go("HostInit/UefiSetup/WaitForPasswordJobCompletion").does("redfish.force_restart");

state("HostInit/UefiSetup/WaitForPasswordJobCompletion")
    .sla(minutes(30))
    .go("HostInit/UefiSetup/LockdownHost").when(|h| h.bmc.uefi_password_job != "" && password_job_over(h))
        .does("db.record_bios_password_set")
    .steps("password_job_failure")
    .wait("Waiting for the UEFI password job to complete").when(|h| h.bmc.uefi_password_job != "")
    .wait("Waiting for the host to boot with its UEFI password")
        .when(|h| !h.host.rebooted_since_restart && h.state.elapsed < timeout("uefi_boot_wait"))
    .go("HostInit/UefiSetup/LockdownHost")
        .does("redfish.confirm_uefi_password")
        .does("db.record_bios_password_set");

steps("password_job_failure")
    .fail("The host does not take its UEFI password, manual intervention is required")
        .when(|h| password_not_taken(h) && h.counter("uefi_password_retries") >= limit("max_uefi_password_retries"))
    .go("HostInit/UefiSetup/SetUefiPassword").when(|h| password_not_taken(h))
        .count("uefi_password_retries");

state("HostInit/UefiSetup/LockdownHost")
    .sla(minutes(30))
    .go("HostInit/WaitingForLockdown/SetLockdown").note("lockdown", "enable");

// Enables lockdown, or disables it to change settings. Restart for a setting: parts of either take effect only then. DPUs
// go down with the host's restart and come back.
state("HostInit/WaitingForLockdown/SetLockdown")
    .sla(minutes(30))
    .go("HostInit/WaitingForLockdown/TimeWaitForDPUDown").when(|h| h.note("lockdown") == "disable")
        .does("redfish.disable_lockdown")
        .does("redfish.force_restart")
    .go("BomValidating/MatchingSku").when(|h| h.host.never_locked)
        .note("validation_context", "ingestion")
    .go("HostInit/WaitingForLockdown/TimeWaitForDPUDown")
        .does("redfish.enable_lockdown")
        .does("redfish.force_restart");

state("HostInit/WaitingForLockdown/TimeWaitForDPUDown")
    .sla(minutes(30))
    .wait("Giving the DPUs time to go down")
        .when(|h| !h.dpus.is_empty() && h.state.elapsed < timeout("dpu_wait_time"))
    .go("HostInit/WaitingForLockdown/WaitForDPUUp");

state("HostInit/WaitingForLockdown/WaitForDPUUp")
    .sla(minutes(30))
    .go("HostInit/WaitingForLockdown/PollingLockdownStatus")
        .when(|h| dpus_are_seen(h) && h.note("lockdown") == "disable")
    .go("HostInit/WaitingForLockdown/PollingLockdownStatus").when(|h| dpus_are_seen(h) && image_runs(h))
    // Restart for the image, which the boot with the lock has not reached: the DPUs may have been down.
    .go("HostInit/WaitingForLockdown/PollingLockdownStatus").when(|h| dpus_are_seen(h))
        .does("redfish.force_restart")
    .fail("The host is off, so its DPUs cannot come back").when(|h| h.bmc.power == "off")
    .steps("missing_dpu_restarts")
    .wait("Waiting for all DPUs to come back");

state("HostInit/WaitingForLockdown/PollingLockdownStatus")
    .sla(minutes(30))
    .go("HostInit/WaitingForPlatformConfiguration")
        .when(|h| h.note("lockdown") == "disable" && is_unlocked(h))
    .go("BomValidating/MatchingSku").when(|h| h.note("lockdown") != "disable" && is_locked(h))
        .note("validation_context", "ingestion")
    .fail("The host does not keep its lockdown setting, manual intervention is required")
        .when(|h| lockdown_is_stuck(h) && h.counter("lockdown_retries") >= limit("max_lockdown_retries"))
    .go("HostInit/WaitingForLockdown/SetLockdown").when(|h| lockdown_is_stuck(h))
        .count("lockdown_retries")
    .wait("Waiting for the BMC to confirm the lockdown");

// For a lockdown that takes effect at once, and is not shown as enabled.
steps("lock_again")
    .wait("Waiting for the BMC to confirm the lockdown")
        .when(|h| h.counter("locks") > 0 && h.action_age("redfish.enable_lockdown").or(0) < timeout("power_down_wait"))
    .fail("The host does not keep its lock, manual intervention is required")
        .when(|h| h.counter("locks") > limit("max_lockdown_retries"))
    .wait("Locking the host again").does("redfish.enable_lockdown").count("locks");

// What a restart or a person has undone since it was set up is put right before `Ready`.
state("HostInit/Discovered")
    .sla(minutes(30))
    .go("Failed")
        .when(|h| booted(h) && boot_configuration_lost(h) && h.counter("boot_repairs") >= limit("max_boot_repairs"))
        .cause("BiosSetupFailed")
    .go("Validation/BootRepair").when(|h| booted(h) && boot_configuration_lost(h))
        .count("boot_repairs")
    .fail("The host does not keep its lock, manual intervention is required")
        .when(|h| booted(h) && lock_is_missing(h) && h.counter("boot_repairs") >= limit("max_boot_repairs"))
    .go("HostInit/WaitingForLockdown/SetLockdown").when(|h| booted(h) && lock_is_missing(h))
        .note("lockdown", "enable").count("boot_repairs")
    .steps("compare_accounts").when(|h| booted(h))
    .wait("Waiting for the health of the host's parts to be read after its boot")
        .when(|h| booted(h) && !h.instance.present && awaits_sensors(h))
    .go("Ready").when(|h| booted(h))
    .steps("recovery_reboots")
    .wait("Waiting for the host to report its boot");

// A tenant who has reached the BMC can have left an account there. One that is found raises an alert.
steps("compare_accounts")
    .wait("Comparing the BMC's accounts with those from before the last tenant").when(|h| h.hardware.bmc_accounts_due)
        .does("redfish.compare_accounts");

// A host that boots faster than its inventory is checked has reported before it is waited for.
fn booted(h) {
    h.host.rebooted_since_restart || h.note("skip_reboot_wait") == "yes"
}

// The wait ends when the host gets the alert SensorsUnread, and at the latest after the time that this alert takes.
fn awaits_sensors(h) {
    h.sensors.unread_boot_age.or(timeout("monitor_reporting_timeout")) < timeout("monitor_reporting_timeout")
        && h.sensors.unread_age.or(0) < timeout("monitor_reporting_timeout")
        && !only_monitors(h)
}

fn bios_retries_exhausted(h) {
    h.counter("bios_config_retries") >= limit("max_bios_config_retries")
}

fn bios_job_failed(h) {
    h.bmc.bios_job_state == "failed" || job_lost(h, h.bmc.bios_job_state)
}

// The BMC has forgotten the job, cannot tell about it, or has left it unfinished for longer than any boot takes.
fn job_lost(h, job_state) {
    job_state in ["none", "query_error"] && h.state.elapsed >= timeout("bios_job_query_grace")
        || job_state != "completed" && h.state.elapsed >= timeout("bios_job_stuck")
}

fn bios_setup_stuck(h) {
    h.bmc.bios_setup == "no" && h.state.elapsed >= timeout("polling_bios_setup_stuck")
}

// Parts of a lockdown are BIOS settings, and take as long.
fn lockdown_is_stuck(h) {
    h.state.elapsed >= timeout("polling_bios_setup_stuck")
}

// The BMC knows the job, or none is needed.
fn boot_order_job_known(h) {
    h.bmc.boot_order_job == "" || !(h.bmc.boot_order_job_state in ["none", "query_error"])
}

// There is no job if the order was right from the start. A later state checks the order itself.
fn boot_order_job_over(h) {
    h.bmc.boot_order_job.or("") == "" || h.bmc.boot_order_job_state == "completed"
}

fn boot_order_job_failed(h) {
    h.bmc.boot_order_job.or("") != ""
        && (h.bmc.boot_order_job_state == "failed" || job_lost(h, h.bmc.boot_order_job_state))
}

fn boot_order_job_unknown(h) {
    h.bmc.boot_order_job.or("") != "" && job_lost(h, h.bmc.boot_order_job_state)
}

fn boot_order_exhausted(h) {
    h.counter("boot_order_retries") >= limit("max_set_boot_order_retries")
        && h.state.elapsed >= timeout("check_boot_order_timeout")
}

// A job that runs restarts the host by itself: another restart would interrupt it.
fn password_job_scheduled(h) {
    h.bmc.uefi_password_job == "" || h.bmc.uefi_password_job_state in ["scheduled", "completed"]
}

fn password_job_failed(h) {
    h.bmc.uefi_password_job != ""
        && (h.bmc.uefi_password_job_state == "failed" || job_lost(h, h.bmc.uefi_password_job_state))
}

fn password_not_taken(h) {
    password_job_failed(h) || h.failed("redfish.confirm_uefi_password") && h.state.elapsed >= timeout("bios_job_stuck")
}

fn password_job_over(h) {
    h.bmc.uefi_password_job == "" || h.bmc.uefi_password_job_state == "completed"
}

// Some BMCs report that they do not support lockdown; they count as both locked and unlocked.
fn is_locked(h) {
    h.bmc.lockdown in ["enabled", "unsupported"]
}

fn is_unlocked(h) {
    h.bmc.lockdown in ["disabled", "unsupported"]
}

fn dpus_are_seen(h) {
    h.dpus.all(|d| d.seen_since_state_change)
}
