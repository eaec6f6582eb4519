# Measured boot in its three places, and attestation of devices.
dpus: 0
base: { attestation.ek_cert_verified: true, site.attestation: true, site.spdm: true }
cases:
  - name: no measurements yet
    facts: { state.path: Measuring/WaitingForMeasurements, state.elapsed: 14399 }
    expect: { wait: measurements }
  - name: no measurements for four hours
    facts: { state.path: Measuring/WaitingForMeasurements, state.elapsed: 14400, state.notes: { measuring_for: ready } }
    expect: { go: Failed, failure: MeasurementsNotReceived, notes: { measuring_for: ready } }
  - name: a certificate of nobody known
    facts:
      state.path: Measuring/WaitingForMeasurements
      attestation.ek_cert_verified: false
      attestation.measurement: measured
    expect: { go: Failed, failure: MeasurementsCAValidationFailed }
  - name: a bad signature
    facts: { state.path: Measuring/PendingBundle, attestation.signature_bad: true, attestation.measurement: measured }
    expect: { go: Failed, failure: MeasurementsFailedSignatureCheck }
  - name: a retired bundle
    facts: { state.path: HostInit/Measuring/WaitingForMeasurements, attestation.measurement: retired }
    expect: { go: Failed, failure: MeasurementsRetired }
  - name: a revoked bundle
    facts: { state.path: PostAssignedMeasuring/PendingBundle, attestation.measurement: revoked }
    expect: { go: Failed, failure: MeasurementsRevoked }

  - name: good at rest
    facts: { state.path: Measuring/WaitingForMeasurements, attestation.measurement: measured }
    expect: { go: Ready }
  - name: no bundle at rest
    facts: { state.path: Measuring/WaitingForMeasurements, attestation.measurement: pending_bundle }
    expect: { go: Measuring/PendingBundle }
  - name: still no bundle at rest
    facts: { state.path: Measuring/PendingBundle, attestation.measurement: pending_bundle }
    expect: { wait: bundle }
  - name: a bundle at rest
    facts: { state.path: Measuring/PendingBundle, attestation.measurement: measured }
    expect: { go: Ready }
  - name: measurements wiped at rest
    facts: { state.path: Measuring/PendingBundle }
    expect: { go: Measuring/WaitingForMeasurements }

  - name: good during host initialization
    facts: { state.path: HostInit/Measuring/WaitingForMeasurements, attestation.measurement: measured }
    expect: { go: HostInit/WaitingForDiscovery }
  - name: no bundle during host initialization
    facts:
      state.path: HostInit/Measuring/WaitingForMeasurements
      attestation.measurement: pending_bundle
      state.notes: { measuring_for: host_init }
    expect: { go: HostInit/Measuring/PendingBundle, notes: { measuring_for: host_init } }
  - name: still no bundle during host initialization
    facts: { state.path: HostInit/Measuring/PendingBundle, attestation.measurement: pending_bundle }
    expect: { wait: bundle }
  - name: a bundle during host initialization
    facts: { state.path: HostInit/Measuring/PendingBundle, attestation.measurement: measured }
    expect: { go: HostInit/WaitingForDiscovery }
  - name: measurements wiped during host initialization
    facts: { state.path: HostInit/Measuring/PendingBundle }
    expect: { go: HostInit/Measuring/WaitingForMeasurements }

  - name: good after a tenant
    facts:
      state.path: PostAssignedMeasuring/WaitingForMeasurements
      attestation.measurement: measured
      state.notes: { validation_context: cleanup }
    expect: { go: WaitingForCleanup/Init, notes: { validation_context: cleanup } }
  - name: no bundle after a tenant
    facts: { state.path: PostAssignedMeasuring/WaitingForMeasurements, attestation.measurement: pending_bundle }
    expect: { go: PostAssignedMeasuring/PendingBundle }
  - name: still no bundle after a tenant
    facts: { state.path: PostAssignedMeasuring/PendingBundle, attestation.measurement: pending_bundle }
    expect: { wait: bundle }
  - name: a bundle after a tenant
    facts: { state.path: PostAssignedMeasuring/PendingBundle, attestation.measurement: measured }
    expect: { go: WaitingForCleanup/Init }
  - name: measurements wiped after a tenant
    facts: { state.path: PostAssignedMeasuring/PendingBundle }
    expect: { go: PostAssignedMeasuring/WaitingForMeasurements }

  - name: devices are asked
    facts: { state.path: HostInit/SpdmMeasuring }
    expect: { wait: Asking, does: [attestation.start_spdm] }
  - name: devices have not answered
    facts: { state.path: HostInit/SpdmMeasuring, state.actions: { attestation.start_spdm: { status: done } } }
    expect: { wait: attestation, does: [] }
  - name: devices do not attest
    facts: { state.path: HostInit/SpdmMeasuring, attestation.spdm: "no", state.notes: { measuring_for: host_init } }
    expect: { go: Failed, failure: SpdmAttestationFailed, notes: { measuring_for: host_init } }
  - name: devices attest, measured boot is next
    facts: { state.path: HostInit/SpdmMeasuring, attestation.spdm: "yes", state.notes: { measuring_for: host_init } }
    expect: { go: HostInit/Measuring/WaitingForMeasurements, notes: { measuring_for: host_init } }
  - name: devices attest, discovery is next
    facts: { state.path: HostInit/SpdmMeasuring, attestation.spdm: "yes", site.attestation: false }
    expect: { go: HostInit/WaitingForDiscovery }
  - name: devices attest before an assignment
    facts: { state.path: PreAssignedMeasuring, attestation.spdm: "yes", instance.present: true }
    expect: { go: StartAssignmentCycle }
  - name: nobody asks devices before an assignment any more
    facts: { state.path: PreAssignedMeasuring, attestation.spdm: "no", site.spdm: false, instance.present: true }
    expect: { go: StartAssignmentCycle }
  - name: devices do not attest before an assignment
    facts: { state.path: PreAssignedMeasuring, attestation.spdm: "no", instance.present: true }
    expect: { go: Failed, failure: SpdmAttestationFailed }
  - name: the assignment begins
    facts: { state.path: StartAssignmentCycle, instance.present: true }
    expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }
  - name: SuperNICs come first
    facts: { state.path: StartAssignmentCycle, instance.present: true, host.supernics_managed: true }
    expect: { go: Assigned/DpaProvisioning }
  - name: the instance is gone
    facts: { state.path: StartAssignmentCycle }
    expect: { go: Ready }
