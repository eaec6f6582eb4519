// Measured boot: does the host run what it should? Checked before the first discovery, while the host is free, and
// after a tenant. Unknown measurements are neither good nor bad: the host waits for them, up to a time limit.

steps("measurements_are_bad")
    .go("Failed").when(|h| !h.attestation.ek_cert_verified.or(true))
        .cause("MeasurementsCAValidationFailed")
    .go("Failed").when(|h| h.attestation.signature_bad.or(false))
        .cause("MeasurementsFailedSignatureCheck")
    .go("Failed").when(|h| measurement(h) == "retired")
        .cause("MeasurementsRetired")
    .go("Failed").when(|h| measurement(h) == "revoked")
        .cause("MeasurementsRevoked");

steps("measurements_are_missing")
    .go("Failed").when(|h| h.state.elapsed >= timeout("waiting_for_measurements_timeout"))
        .cause("MeasurementsNotReceived")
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
    .wait("Waiting for a bundle that matches the host's measurements");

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

fn measurement(h) {
    h.attestation.measurement.or("discovered")
}

fn is_measured(h) {
    measurement(h) == "measured" && h.attestation.ek_cert_verified.or(false) && !h.attestation.signature_bad.or(true)
}

fn devices_attested(h) {
    !h.site.spdm || h.attestation.spdm == "yes"
}
