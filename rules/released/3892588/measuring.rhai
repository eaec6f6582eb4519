// Measured boot: does the host run what it should? Asked before the first discovery, of hosts at rest, and after a
// tenant. What is wrong is the same everywhere.

steps("measurements_are_bad")
    .go("Failed").when(|h| !h.attestation.ek_cert_verified)
        .cause("MeasurementsCAValidationFailed")
    .go("Failed").when(|h| h.attestation.signature_bad)
        .cause("MeasurementsFailedSignatureCheck")
    .go("Failed").when(|h| h.attestation.measurement == "retired")
        .cause("MeasurementsRetired")
    .go("Failed").when(|h| h.attestation.measurement == "revoked")
        .cause("MeasurementsRevoked");

steps("measurements_are_missing")
    .go("Failed").when(|h| h.state.elapsed >= timeout("waiting_for_measurements_timeout"))
        .cause("MeasurementsNotReceived")
    .wait("Waiting for the host's measurements");

state("HostInit/Measuring/WaitingForMeasurements")
    .sla(minutes(30))
    .steps("measurements_are_bad")
    .go("HostInit/WaitingForDiscovery").when(|h| h.attestation.measurement == "measured")
    .go("HostInit/Measuring/PendingBundle").when(|h| h.attestation.measurement == "pending_bundle")
    .steps("measurements_are_missing");

state("HostInit/Measuring/PendingBundle")
    .no_sla()
    .steps("measurements_are_bad")
    .go("HostInit/WaitingForDiscovery").when(|h| h.attestation.measurement == "measured")
    .go("HostInit/Measuring/WaitingForMeasurements").when(|h| h.attestation.measurement == "discovered")
    .wait("Waiting for a bundle that matches the host's measurements");

state("Measuring/WaitingForMeasurements")
    .sla(minutes(30))
    .steps("measurements_are_bad")
    .go("Ready").when(|h| h.attestation.measurement == "measured")
    .go("Measuring/PendingBundle").when(|h| h.attestation.measurement == "pending_bundle")
    .steps("measurements_are_missing");

state("Measuring/PendingBundle")
    .no_sla()
    .steps("measurements_are_bad")
    .go("Ready").when(|h| h.attestation.measurement == "measured")
    .go("Measuring/WaitingForMeasurements").when(|h| h.attestation.measurement == "discovered")
    .wait("Waiting for a bundle that matches the host's measurements");

state("PostAssignedMeasuring/WaitingForMeasurements")
    .sla(minutes(30))
    .steps("measurements_are_bad")
    .go("WaitingForCleanup/Init").when(|h| h.attestation.measurement == "measured")
    .go("PostAssignedMeasuring/PendingBundle").when(|h| h.attestation.measurement == "pending_bundle")
    .steps("measurements_are_missing");

state("PostAssignedMeasuring/PendingBundle")
    .no_sla()
    .steps("measurements_are_bad")
    .go("WaitingForCleanup/Init").when(|h| h.attestation.measurement == "measured")
    .go("PostAssignedMeasuring/WaitingForMeasurements").when(|h| h.attestation.measurement == "discovered")
    .wait("Waiting for a bundle that matches the host's measurements");

// Attestation of the host's devices by SPDM: before its discovery, and before each tenant.
state("HostInit/SpdmMeasuring")
    .sla(minutes(10))
    .go("HostInit/Measuring/WaitingForMeasurements").when(|h| devices_attested(h) && h.site.attestation)
    .go("HostInit/WaitingForDiscovery").when(|h| devices_attested(h))
    .go("Failed").when(|h| h.attestation.spdm == "no")
        .cause("SpdmAttestationFailed")
    .steps("spdm_attestation");

state("PreAssignedMeasuring")
    .sla(minutes(10))
    .go("StartAssignmentCycle").when(|h| devices_attested(h))
    .go("Failed").when(|h| h.attestation.spdm == "no")
        .cause("SpdmAttestationFailed")
    .steps("spdm_attestation");

steps("spdm_attestation")
    .wait("Asking the host's devices for their attestation").when(|h| !h.done("attestation.start_spdm"))
        .does("attestation.start_spdm")
    .wait("Waiting for the attestation of the host's devices");

fn devices_attested(h) {
    !h.site.spdm || h.attestation.spdm == "yes"
}
