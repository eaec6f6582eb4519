// Measured boot: does the host run what it should? Checked before the first discovery, while the host is free, and
// after a tenant. Unknown measurements are neither good nor bad: the host waits for them, up to a time limit.

steps("measurements_are_bad")
    .go("Failed").when(|h| h.attestation.ek_changed.or(false))
        .cause("MeasurementsTpmReplaced")
    .go("Measuring/ClearTpm").when(|h| tpm_is(h, "locked") && h.counter("tpm_clears") == 0)
        .count("tpm_clears")
    .go("Failed").when(|h| h.attestation.reported && !tpm_is(h, "ok") && !is_exempt(h))
        .cause("MeasurementsNoTpm")
    .go("Failed").when(|h| !h.attestation.ek_cert_verified.or(true))
        .cause("MeasurementsCAValidationFailed")
    .go("Failed").when(|h| h.attestation.signature_bad.or(false))
        .cause("MeasurementsFailedSignatureCheck")
    .go("Failed").when(|h| !h.attestation.image_matches.or(true))
        .cause("MeasurementsWrongImage")
    .go("Failed").when(|h| !h.attestation.log_replays.or(true))
        .cause("MeasurementsLogIncomplete")
    .site_steps("before_wipe").when(|h| foreign_program_is_to_be_wiped(h) && !h.instance.deletion_requested)
    .go("Measuring/UncountedWipe").when(|h| foreign_program_is_to_be_wiped(h))
        .count("uncounted_wipes")
    .go("Failed").when(|h| measurement(h) == "retired")
        .cause("MeasurementsRetired")
    .go("Failed").when(|h| measurement(h) == "revoked")
        .cause("MeasurementsRevoked");

steps("measurements_are_missing")
    .go("Failed").when(|h| h.state.elapsed >= timeout("waiting_for_measurements_timeout"))
        .cause("MeasurementsNotReceived")
    .steps("recovery_reboots").when(|h| h.site.measured_boot)
    .wait("Waiting for the discovery image to show what the host has booted").when(|h| h.site.measured_boot)
    .wait("Waiting for the host's measurements").when(|h| !h.done("attestation.measure"))
        .does("attestation.measure")
    .wait("Waiting for the host's measurements: the service's report lacks facts");

state("HostInit/Measuring/WaitingForMeasurements")
    .sla(minutes(30))
    .steps("measurements_are_bad")
    .go("HostInit/WaitingForDiscovery").when(|h| is_measured(h))
    .go("HostInit/Measuring/PendingBundle").when(|h| measurement(h) == "pending_bundle")
    .steps("measurements_are_missing");

state("HostInit/Measuring/PendingBundle")
    .no_sla()
    .steps("measurements_are_bad")
    .go("HostInit/WaitingForDiscovery").when(|h| is_measured(h))
    .go("HostInit/Measuring/WaitingForMeasurements").when(|h| measurement(h) == "discovered")
    .steps("measure_next_boot").when(|h| h.site.measured_boot && h.requests.retry)
    .wait("Waiting for a bundle that matches the host's measurements");

state("Measuring/WaitingForMeasurements")
    .sla(minutes(30))
    .steps("measurements_are_bad")
    .go("Ready").when(|h| is_measured(h))
    .go("Measuring/PendingBundle").when(|h| measurement(h) == "pending_bundle")
    .steps("measurements_are_missing");

state("Measuring/PendingBundle")
    .no_sla()
    .steps("measurements_are_bad")
    .go("Ready").when(|h| is_measured(h))
    .go("Measuring/WaitingForMeasurements").when(|h| measurement(h) == "discovered")
    .steps("measure_next_boot").when(|h| h.site.measured_boot && h.requests.retry)
    .wait("Waiting for a bundle that matches the host's measurements");

state("PostAssignedMeasuring/WaitingForMeasurements")
    .sla(minutes(30))
    .steps("measurements_are_bad")
    .go("WaitingForCleanup/Init").when(|h| is_measured(h))
    .go("PostAssignedMeasuring/PendingBundle").when(|h| measurement(h) == "pending_bundle")
    .steps("measurements_are_missing");

state("PostAssignedMeasuring/PendingBundle")
    .no_sla()
    .steps("measurements_are_bad")
    .go("WaitingForCleanup/Init").when(|h| is_measured(h))
    .go("PostAssignedMeasuring/WaitingForMeasurements").when(|h| measurement(h) == "discovered")
    .steps("measure_next_boot").when(|h| h.site.measured_boot && h.requests.retry)
    .wait("Waiting for a bundle that matches the host's measurements");

// A program on a disk runs at each boot, and could fake a wipe. This one does not count: it only removes the program, if
// that lets it. The next boot shows whether it has.
state("Measuring/UncountedWipe")
    .sla(hours(24))
    .steps("measure_next_boot").when(|h| h.host.cleaned_since_state_change)
    .steps("recovery_reboots").unless(|h| image_is_cleaning(h))
    .wait("Wiping the disks of a host that has run a foreign program; this wipe does not count");

state("Measuring/ClearTpm")
    .sla(minutes(30))
    .steps("clear_tpm")
    .steps("measure_next_boot");

// Restart for trust: PCRs change only with a boot.
steps("measure_next_boot")
    .go("HostInit/Measuring/WaitingForMeasurements").when(|h| h.note("measuring_for") == "host_init")
        .does("redfish.force_restart")
        .does("db.clear_request", #{ kind: "retry" })
    .go("PostAssignedMeasuring/WaitingForMeasurements").when(|h| h.note("measuring_for") == "release")
        .does("redfish.force_restart")
        .does("db.clear_request", #{ kind: "retry" })
        .note("validation_context", "cleanup")
    .go("Measuring/WaitingForMeasurements")
        .does("redfish.force_restart")
        .does("db.clear_request", #{ kind: "retry" });

// For states that need a trusted image, and have restarted the host since it was measured.
steps("distrusted_boot")
    .wait("An operator is needed: approve the host's firmware, or mend it and `retry`").when(|h| boot_is_distrusted(h));

// Only the BIOS can clear a TPM on which a tenant has set the lockout password. Its setup does.
steps("clear_tpm")
    .wait("Unlocking the host to clear its TPM").when(|h| !h.done("redfish.disable_lockdown"))
        .does("redfish.disable_lockdown")
    .wait("Having the BIOS clear the TPM").when(|h| !h.done("redfish.machine_setup"))
        .does("redfish.machine_setup")
    // Restart for a setting: the firmware clears it when it starts.
    .wait("Restarting the host to clear its TPM").when(|h| !h.done("redfish.force_restart"))
        .does("redfish.force_restart")
    .steps("recovery_reboots").unless(|h| h.host.rebooted_since_restart)
    .wait("Waiting for the host to boot with a cleared TPM").unless(|h| h.host.rebooted_since_restart)
    .wait("Locking the host again").when(|h| was_locked(h) && !h.done("redfish.enable_lockdown"))
        .does("redfish.enable_lockdown");

// Attestation of the host's devices by SPDM: before its discovery, and before each tenant.
state("HostInit/SpdmMeasuring")
    .sla(minutes(10))
    .steps("spdm_attestation")
    .go("HostInit/Measuring/WaitingForMeasurements").when(|h| devices_attested(h) && h.site.attestation)
    .go("HostInit/WaitingForDiscovery").when(|h| devices_attested(h))
    .go("Failed")
        .cause("SpdmAttestationFailed");

// A release does not wait for attestation: the host has never been on its tenant's network.
state("PreAssignedMeasuring")
    .sla(minutes(10))
    .go("Assigned/SwitchToAdminNetwork").when(|h| h.instance.deletion_requested)
    .steps("spdm_attestation")
    .go("StartAssignmentCycle").when(|h| devices_attested(h))
    .go("Failed")
        .cause("SpdmAttestationFailed");

// Always asks again: earlier attestations do not count.
steps("spdm_attestation")
    .wait("Asking the host's devices for their attestation")
        .when(|h| h.site.spdm && !h.done("attestation.start_spdm"))
        .does("attestation.start_spdm");

fn foreign_program_is_to_be_wiped(h) {
    h.attestation.foreign_program.or(false) && h.counter("uncounted_wipes") == 0
}

fn measurement(h) {
    h.attestation.measurement.or("discovered")
}

fn is_measured(h) {
    measurement(h) == "measured" && h.attestation.ek_cert_verified.or(false) && !h.attestation.signature_bad.or(true)
        || h.attestation.reported && is_exempt(h)
}

// No rule can exempt a host that has had a TPM: its wipes would not count.
fn is_exempt(h) {
    needs_no_tpm(h) && lacks_tpm(h) && !h.attestation.ek_changed.or(false)
}

fn lacks_tpm(h) {
    h.attestation.tpm.or("ok") in ["absent", "unsupported"]
}

fn tpm_is(h, status) {
    h.attestation.reported && h.attestation.tpm.or("ok") == status
}

fn must_be_measured(h) {
    h.site.measured_boot && (h.attestation.redo.or(false) || lacks_tpm(h) && !is_exempt(h))
}

// The image may wipe and validate.
fn image_is_trusted(h) {
    !h.site.measured_boot || !h.site.attestation || is_measured(h)
}

fn boot_is_distrusted(h) {
    h.attestation.reported && !image_is_trusted(h)
}

// A new host is locked only at the end of its initialization.
fn was_locked(h) {
    !h.host.never_locked && !is_first_wipe(h) && h.note("measuring_for") != "host_init"
}

fn devices_attested(h) {
    !h.site.spdm || h.attestation.spdm == "yes"
}
