// Failed: the first cause decides how a host recovers, by itself or when an operator asks for a retry.

state("Failed")
    .waits_for_operator()
    .sla(0)
    .go("Maintenance").when(|h| h.requests.maintenance_since_state_change)
    .go("HostInit/WaitingForLockdown/TimeWaitForDPUDown")
        .when(|h| failed_host(h, "Discovery") && h.host.discovered_since_failure)
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
    .go("WaitingForCleanup/Init").when(|h| clean_again(h))
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
        .note("validation_context", "cleanup")
    // Restart for trust: PCRs change only with a boot.
    .wait("Restarting the host to measure it again")
        .when(|h| h.site.measured_boot && retries_measuring(h) && !h.done("redfish.force_restart"))
        .does("redfish.force_restart")
        .does("attestation.forget")
    .go("HostInit/Measuring/WaitingForMeasurements")
        .when(|h| measure_again(h) && h.note("measuring_for") == "host_init")
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
    .go("PostAssignedMeasuring/WaitingForMeasurements")
        .when(|h| measure_again(h) && h.note("measuring_for") == "release")
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
        .note("validation_context", "cleanup")
    .go("Measuring/WaitingForMeasurements").when(|h| measure_again(h))
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
    .go("HostInit/SpdmMeasuring")
        .when(|h| attest_again(h) && h.note("measuring_for") == "host_init")
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
    .go("Ready").when(|h| attest_again(h))
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
    .go("Validation/RebootHost")
        .when(|h| h.failure.cause == "MachineValidation" && (h.requests.machine_validation || h.requests.retry))
        .does("db.clear_request", #{ kind: "machine_validation" })
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
    .go("HostInit/SetBootOrder/SetBootOrder")
        .when(|h| failed_host(h, "BiosSetupFailed") && (h.bmc.bios_setup == "yes" || h.requests.retry))
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
    .wait("Restarting the host, as an operator asked").when(|h| h.requests.retry && failed_host(h, "Discovery"))
        .does("redfish.force_restart")
        .does("db.clear_request", #{ kind: "retry" })
        .reset("recovery_reboots").count("recovery_reboots")
    .wait("What failed cannot be tried again alone").when(|h| h.requests.retry)
        .does("db.clear_request", #{ kind: "retry" })
    // Cleanup unlocks a host for its boot storage, and the last tenant's system may still be on its disks.
    .steps("lock_after_failure").when(|h| h.failure.cause in ["BootStorageFailed", "NVMECleanFailed"] && !is_first_wipe(h))
    .site_steps("on_failure")
        .offers("retry", "retry_failed_host")
        .offers("validation", "validate_failed_host")
        .offers("power_cycle", "power_cycle_failed_host")
        .offers("bmc_reset", "reset_bmc_of_failed_host")
    .wait("An operator is needed: reset the host, restart its reprovisioning, or delete it by force")
        .when(|h| !retry_helps(h))
    .wait("An operator is needed: repair the disk or use `host forget-disk`, then `retry`").when(|h| wipe_failed_again(h))
    .wait("An operator is needed").when(|h| !boot_helps(h))
    .wait("Restarting the host to recover").when(|h| h.counter("recovery_reboots") == 0)
        .does("redfish.force_restart").count("recovery_reboots")
    .steps("recovery_reboots").unless(|h| image_is_cleaning(h))
    .wait("Waiting for the discovery image to report that the host has recovered");

state("ForceDeletion")
    .terminal()
    .sla(minutes(30))
    .delete().does("db.delete_host");

fn failed_host(h, cause) {
    h.failure.cause == cause && h.failure.on_host
}

// The measurements no longer have the fault that was recorded.
fn measurements_changed(h) {
    if h.failure.cause == "MeasurementsRetired" {
        h.attestation.measurement != "retired" || !h.site.attestation
    } else if h.failure.cause == "MeasurementsRevoked" {
        h.attestation.measurement != "revoked" || !h.site.attestation
    } else if h.failure.cause == "MeasurementsCAValidationFailed" {
        h.site.measured_boot && !h.attestation.reported || h.attestation.ek_cert_verified || !h.site.attestation
    } else {
        h.failure.cause in ["MeasurementsTpmReplaced", "MeasurementsNoTpm", "MeasurementsWrongImage", "MeasurementsLogIncomplete"]
            && (is_measured(h) || !h.site.attestation || h.failure.cause == "MeasurementsTpmReplaced" && !h.attestation.ek_changed.or(true))
    }
}

fn clean_again(h) {
    h.failure.cause == "NVMECleanFailed" && (h.host.cleaned_since_failure && !wipe_failed_again(h) || h.requests.retry)
        || h.failure.cause == "BootStorageFailed" && h.requests.retry
}

// A broken or missing disk does not mend itself, and each further try would wipe all the others again.
fn wipe_failed_again(h) {
    h.failure.cause == "NVMECleanFailed" && h.hardware.reported && h.host.cleaned_since_failure && h.host.cleanup_failed
}

fn measure_again(h) {
    retries_measuring(h) || measurements_changed(h)
}

fn retries_measuring(h) {
    h.requests.retry && h.failure.cause.starts_with("Measurements")
}

fn attest_again(h) {
    h.failure.cause == "SpdmAttestationFailed" && (h.attestation.spdm == "yes" || !h.site.spdm || h.requests.retry)
}

// The failed step can be retried on its own.
fn retry_helps(h) {
    h.failure.cause in ["NVMECleanFailed", "BootStorageFailed", "SpdmAttestationFailed", "MachineValidation"]
        || h.failure.cause.starts_with("Measurements")
        || failed_host(h, "BiosSetupFailed")
        || failed_host(h, "Discovery")
}

// A reboot may produce the report that ends the failure.
fn boot_helps(h) {
    failed_host(h, "Discovery") || h.failure.cause == "NVMECleanFailed"
}
