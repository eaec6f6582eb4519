// Host initialization: BIOS, boot order, attestation, discovery, UEFI password, lockdown.

state("HostInit/Init")
    .deprecated()
    .sla(minutes(30))
    .fail("No host is meant to be in this state, an operator is needed");

state("HostInit/EnableIpmiOverLan")
    .sla(minutes(30))
    .go("HostInit/WaitingForPlatformConfiguration").does("redfish.enable_ipmi_over_lan");

// BIOS settings can be changed while nothing is locked. Some vendors answer with a job that a restart carries out.
state("HostInit/WaitingForPlatformConfiguration")
    .sla(minutes(30))
    .wait("Waiting for the BMC to tell its lockdown").when(|h| h.bmc.lockdown == "unreadable")
    .go("HostInit/WaitingForLockdown/SetLockdown").when(|h| h.bmc.lockdown != "disabled")
        .note("lockdown", "disable")
    .go("HostInit/WaitingForBiosJob").when(|h| h.done("redfish.machine_setup") && h.bmc.bios_job != "")
    .go("HostInit/PollingBiosSetup").when(|h| h.done("redfish.machine_setup"))
        .does("redfish.force_restart")
    .wait("Restarting the host: its BIOS could not be set up")
        .when(|h| h.failed("redfish.machine_setup") && recovery_reboot_due(h))
        .does("redfish.force_restart")
    .wait("Setting up the BIOS").does("redfish.machine_setup");

state("HostInit/WaitingForBiosJob")
    .sla(minutes(30))
    .go("HostInit/WaitingForBiosJob/WaitForBiosJobScheduled");

state("HostInit/WaitingForBiosJob/WaitForBiosJobScheduled")
    .sla(minutes(30))
    .go("HostInit/WaitingForBiosJob/RebootHost").when(|h| h.bmc.bios_job_state in ["scheduled", "running"])
    .go("HostInit/PollingBiosSetup").when(|h| h.bmc.bios_job_state == "completed")
    .go("Failed").when(|h| h.bmc.bios_job_state == "failed" && bios_retries_exhausted(h))
        .cause("BiosSetupFailed")
    .go("HostInit/WaitingForBiosJob/HandleBiosJobFailure").when(|h| h.bmc.bios_job_state == "failed")
    .fail("The BMC does not answer about the BIOS job").when(|h| bios_job_unknown(h))
    .wait("Waiting for the BIOS job to be scheduled");

state("HostInit/WaitingForBiosJob/RebootHost")
    .sla(minutes(30))
    .go("HostInit/WaitingForBiosJob/WaitForBiosJobCompletion").does("redfish.force_restart");

state("HostInit/WaitingForBiosJob/WaitForBiosJobCompletion")
    .sla(minutes(30))
    .go("HostInit/PollingBiosSetup").when(|h| h.bmc.bios_job_state == "completed")
    .go("Failed").when(|h| h.bmc.bios_job_state == "failed" && bios_retries_exhausted(h))
        .cause("BiosSetupFailed")
    .go("HostInit/WaitingForBiosJob/HandleBiosJobFailure").when(|h| h.bmc.bios_job_state == "failed")
    .fail("The BMC does not answer about the BIOS job").when(|h| bios_job_unknown(h))
    .wait("Waiting for the BIOS job to complete");

state("HostInit/WaitingForBiosJob/HandleBiosJobFailure")
    .sla(minutes(30))
    .go("HostInit/WaitingForPlatformConfiguration").when(|h| bmc_recovered(h))
        .count("bios_config_retries")
    .steps("bmc_recovery");

state("HostInit/PollingBiosSetup")
    .sla(minutes(30))
    .go("HostInit/SetBootOrder/SetBootOrder").when(|h| h.bmc.bios_setup == "yes")
    .go("Failed").when(|h| bios_setup_stuck(h) && bios_retries_exhausted(h))
        .cause("BiosSetupFailed")
    .go("HostInit/WaitingForBiosJob/HandleBiosJobFailure").when(|h| bios_setup_stuck(h))
    .wait("Waiting for the BMC to confirm the BIOS settings");

// Boot order. A host without DPUs has none that would need a job.
state("HostInit/SetBootOrder/SetBootOrder")
    .sla(minutes(30))
    .go("Failed").when(|h| h.bmc.bios_setup == "no" && bios_retries_exhausted(h))
        .cause("BiosSetupFailed")
    .go("HostInit/WaitingForPlatformConfiguration").when(|h| h.bmc.bios_setup == "no")
        .count("bios_config_retries")
    .go("HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion").when(|h| h.bmc.boot_order_set == "yes")
    .go("HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion").when(|h| h.host.associated_dpus == 0)
        .does("redfish.set_boot_order")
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
    .go("HostInit/SetBootOrder/HandleJobFailure").when(|h| h.bmc.boot_order_job_state == "failed")
    .go("HostInit/SetBootOrder/CheckBootOrder").when(|h| boot_order_job_over(h))
    .fail("The BMC does not answer about the boot order job").when(|h| boot_order_job_unknown(h))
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
    .go("HostInit/UefiSetup/SetUefiPassword").when(|h| h.host.discovered_since_state_change)
    .steps("recovery_reboots")
    .wait("Waiting for the discovery image to report the host");

// UEFI password. Dell, Lenovo and NVIDIA hosts have to take it.
state("HostInit/UefiSetup/UnlockHost")
    .sla(minutes(30))
    .go("HostInit/UefiSetup/SetUefiPassword").does("redfish.disable_lockdown");

state("HostInit/UefiSetup/SetUefiPassword")
    .sla(minutes(30))
    .go("HostInit/UefiSetup/WaitForPasswordJobScheduled").when(|h| h.bmc.vendor in ["dell", "lenovo", "nvidia"])
        .does("redfish.set_uefi_password")
    .go("HostInit/UefiSetup/WaitForPasswordJobScheduled")
        .does("redfish.set_uefi_password").or_go("HostInit/UefiSetup/LockdownHost");

state("HostInit/UefiSetup/WaitForPasswordJobScheduled")
    .sla(minutes(30))
    .go("HostInit/UefiSetup/PowercycleHost").when(|h| password_job_scheduled(h))
    .wait("Waiting for the UEFI password job to be scheduled");

state("HostInit/UefiSetup/PowercycleHost")
    .sla(minutes(30))
    .go("HostInit/UefiSetup/WaitForPasswordJobCompletion").does("redfish.force_restart");

state("HostInit/UefiSetup/WaitForPasswordJobCompletion")
    .sla(minutes(30))
    .go("HostInit/UefiSetup/LockdownHost").when(|h| password_job_over(h))
        .does("db.record_bios_password_set")
    .wait("Waiting for the UEFI password job to complete");

state("HostInit/UefiSetup/LockdownHost")
    .sla(minutes(30))
    .go("HostInit/WaitingForLockdown/SetLockdown").note("lockdown", "enable");

// Lockdown on, and off again where settings have to change. DPUs go down with the host's restart and come back.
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
    .go("HostInit/WaitingForLockdown/PollingLockdownStatus").when(|h| dpus_are_seen(h))
        .does("redfish.force_restart")
    .fail("The host is off, so its DPUs cannot come back").when(|h| h.bmc.power == "off")
    .steps("missing_dpu_restarts")
    .wait("Waiting for all DPUs to come back");

state("HostInit/WaitingForLockdown/PollingLockdownStatus")
    .sla(minutes(30))
    .go("HostInit/WaitingForPlatformConfiguration")
        .when(|h| h.note("lockdown") == "disable" && h.bmc.lockdown == "disabled")
    .go("BomValidating/MatchingSku").when(|h| h.note("lockdown") != "disable" && is_locked(h))
        .note("validation_context", "ingestion")
    .wait("Waiting for the BMC to confirm the lockdown");

state("HostInit/Discovered")
    .sla(minutes(30))
    .go("Ready").when(|h| h.host.rebooted_since_state_change || h.note("skip_reboot_wait") == "yes")
    .steps("recovery_reboots")
    .wait("Waiting for the host to report its boot");

fn bios_retries_exhausted(h) {
    h.counter("bios_config_retries") >= limit("max_bios_config_retries")
}

fn bios_job_unknown(h) {
    h.bmc.bios_job_state == "query_error" && h.state.elapsed >= timeout("bios_job_query_grace")
}

fn bios_setup_stuck(h) {
    h.bmc.bios_setup == "no" && h.state.elapsed >= timeout("polling_bios_setup_stuck")
}

// There is a job that a restart carries out or has carried out, or none is needed.
fn boot_order_job_known(h) {
    h.bmc.boot_order_job == "" || !(h.bmc.boot_order_job_state in ["none", "query_error"])
}

fn boot_order_job_over(h) {
    h.bmc.boot_order_job == "" || h.bmc.boot_order_job_state == "completed"
}

fn boot_order_job_unknown(h) {
    h.bmc.boot_order_job_state == "query_error" && h.state.elapsed >= timeout("bios_job_query_grace")
}

fn boot_order_exhausted(h) {
    h.counter("boot_order_retries") >= limit("max_set_boot_order_retries")
        && h.state.elapsed >= timeout("check_boot_order_timeout")
}

fn password_job_scheduled(h) {
    h.bmc.uefi_password_job == "" || h.bmc.uefi_password_job_state in ["scheduled", "running", "completed"]
}

fn password_job_over(h) {
    h.bmc.uefi_password_job == "" || h.bmc.uefi_password_job_state == "completed"
}

// BMCs of no known maker do not tell, so nobody waits for them to.
fn is_locked(h) {
    h.bmc.lockdown == "enabled" || h.bmc.vendor == "other"
}

fn dpus_are_seen(h) {
    h.dpus.all(|d| d.seen_since_state_change)
}
