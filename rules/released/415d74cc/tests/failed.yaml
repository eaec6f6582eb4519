# Failed hosts: each cause with its way out, and causes without one.
dpus: 0
base:
  site.attestation: true
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: true
  site.supernics: false
  state.path: Failed
  failure.on_host: true
  failure.at: 1749999950000000
cases:
  - name: a host that could not be discovered is restarted at once
    facts: { failure.cause: Discovery }
    expect: { wait: Restarting the host to recover, does: [redfish.force_restart], counters: { recovery_reboots: 1 } }
  - name: and later again
    facts:
      failure.cause: Discovery
      state.elapsed: 6000
      bmc.power_request_age: 5400
      state.counters: { recovery_reboots: 1 }
    expect: { wait: recover it, does: [redfish.force_restart], counters: { recovery_reboots: 2 } }
  - name: and waits in between
    facts: { failure.cause: Discovery, bmc.power_request_age: 30, state.counters: { recovery_reboots: 1 } }
    expect: { wait: has recovered, does: [] }
  - name: discovered after its failure
    facts: { failure.cause: Discovery, host.discovered_at: 1749999950000001 }
    expect:
      go: HostInit/WaitingForLockdown/TimeWaitForDPUDown
      failure: none
      does: [{ name: db.clear_request, args: { kind: retry } }]
  - name: discovered before its failure
    facts:
      failure.cause: Discovery
      host.discovered_at: 1749999950000000
      bmc.power_request_age: 30
      state.counters: { recovery_reboots: 1 }
    expect: { wait: has recovered }
  - name: a DPU that could not be discovered needs an operator
    facts: { failure.cause: Discovery, failure.on_host: false, host.discovered_at: 1749999999000000 }
    expect: { wait: operator, does: [] }
  - name: cleaned after its failure
    facts: { failure.cause: NVMECleanFailed, host.cleaned_at: 1749999950000001 }
    expect: { go: WaitingForCleanup/Init, failure: none, notes: { validation_context: cleanup } }
  - name: a disk that fails twice is left to an operator
    facts: &failed_twice
      failure.cause: NVMECleanFailed
      host.cleaned_at: 1749999950000001
      host.cleanup_failed: true
      hardware.reported: true
    expect: { wait: repair the disk, does: [] }
  - name: who can have it tried again
    facts: { <<: *failed_twice, requests.retry: true }
    expect: { go: WaitingForCleanup/Init, failure: none }
  - name: not cleaned after its failure
    facts: { failure.cause: NVMECleanFailed, host.cleaned_at: 1749999950000000 }
    expect: { wait: Restarting the host to recover, does: [redfish.force_restart] }
  - name: not restarted again while its image cleans
    facts:
      failure.cause: NVMECleanFailed
      state.elapsed: 7200
      state.counters: { recovery_reboots: 1 }
      host.cleaning_runs: true
    expect: { wait: has recovered, does: [] }
  - name: a bundle that was retired and is not any more
    facts:
      failure.cause: MeasurementsRetired
      attestation.measurement: measured
      state.notes: { measuring_for: ready }
    expect: { go: Measuring/WaitingForMeasurements, failure: none, notes: { measuring_for: ready } }
  - name: a bundle that is still retired
    facts: { failure.cause: MeasurementsRetired, attestation.measurement: retired }
    expect: { wait: operator }
  - name: a bundle that is still revoked, and nobody asks any more
    facts:
      failure.cause: MeasurementsRevoked
      attestation.measurement: revoked
      site.attestation: false
      state.notes: { measuring_for: host_init }
    expect: { go: HostInit/Measuring/WaitingForMeasurements, failure: none, notes: { measuring_for: host_init } }
  - name: a certificate that is known now
    facts:
      failure.cause: MeasurementsCAValidationFailed
      attestation.ek_cert_verified: true
      attestation.signature_bad: false
      state.notes: { measuring_for: release }
    expect:
      go: PostAssignedMeasuring/WaitingForMeasurements
      failure: none
      notes: { measuring_for: release, validation_context: cleanup }
  - name: a certificate that is still not known
    facts: { attestation.ek_cert_verified: false, failure.cause: MeasurementsCAValidationFailed, state.notes: { measuring_for: release } }
    expect: { wait: operator }
  - name: devices that attest now, during host initialization
    facts: { failure.cause: SpdmAttestationFailed, attestation.spdm: "yes", state.notes: { measuring_for: host_init } }
    expect: { go: HostInit/SpdmMeasuring, failure: none }
  - name: devices that attest now, before an assignment
    facts: { failure.cause: SpdmAttestationFailed, attestation.spdm: "yes" }
    expect: { go: Ready, failure: none }
  - name: devices that still do not attest
    facts: { failure.cause: SpdmAttestationFailed, attestation.spdm: "no" }
    expect: { wait: operator }
  - name: machine validation on request
    facts: { failure.cause: MachineValidation, requests.machine_validation: true }
    expect:
      go: Validation/RebootHost
      failure: none
      does:
        - { name: db.clear_request, args: { kind: machine_validation } }
        - { name: db.clear_request, args: { kind: retry } }
  - name: machine validation without a request
    facts: { failure.cause: MachineValidation }
    expect: { wait: operator }
  - name: the BIOS was set up at last
    facts: { failure.cause: BiosSetupFailed, bmc.bios_setup: "yes" }
    expect: { go: HostInit/SetBootOrder/SetBootOrder, failure: none }
  - name: the BIOS was not set up
    facts: { failure.cause: BiosSetupFailed, bmc.bios_setup: "no" }
    expect: { wait: operator }
  - name: DPF needs its reprovisioning restarted
    facts: { failure.cause: DpfProvisioning }
    expect: { wait: operator }
  - name: bad signatures need an operator
    facts: { failure.cause: MeasurementsFailedSignatureCheck, attestation.measurement: measured }
    expect: { wait: operator }
  - name: missing measurements need an operator
    facts: { failure.cause: MeasurementsNotReceived, attestation.measurement: measured }
    expect: { wait: operator }
  - name: failed reprovisioning needs an operator
    facts: { failure.cause: Reprovisioning }
    expect: { wait: operator }
  - name: a failure without a cause needs an operator
    expect: { wait: operator }
  # An operator asks for another try.
  - name: another try of cleaning
    facts: { failure.cause: NVMECleanFailed, requests.retry: true }
    expect:
      go: WaitingForCleanup/Init
      failure: none
      does: [{ name: db.clear_request, args: { kind: retry } }]
  - name: another try of measuring
    facts: { failure.cause: MeasurementsNotReceived, requests.retry: true, state.notes: { measuring_for: host_init },
      state.actions: { redfish.force_restart: { status: done } } }
    expect: { go: HostInit/Measuring/WaitingForMeasurements, failure: none }
  - name: another try of attesting devices
    facts: { failure.cause: SpdmAttestationFailed, attestation.spdm: "no", requests.retry: true }
    expect: { go: Ready, failure: none }
  - name: another try of machine validation
    facts: { failure.cause: MachineValidation, requests.retry: true }
    expect: { go: Validation/RebootHost, failure: none }
  - name: another try of the BIOS
    facts: { failure.cause: BiosSetupFailed, bmc.bios_setup: "no", requests.retry: true }
    expect: { go: HostInit/SetBootOrder/SetBootOrder, failure: none }
  - name: another try of discovery is another restart, with all its tries before it
    facts: { failure.cause: Discovery, requests.retry: true, state.counters: { recovery_reboots: 15 } }
    expect:
      wait: as an operator asked
      does: [redfish.force_restart, { name: db.clear_request, args: { kind: retry } }]
      counters: { recovery_reboots: 1 }
  - name: what cannot be tried again alone
    facts: { failure.cause: Reprovisioning, requests.retry: true }
    expect: { wait: cannot be tried again alone, does: [{ name: db.clear_request, args: { kind: retry } }] }
  - name: who asked for that reads what helps instead
    facts: { failure.cause: Reprovisioning }
    expect: { wait: reset the host, does: [] }
  - name: an operator maintains the host
    facts: { failure.cause: Discovery, requests.maintenance_since_state_change: true }
    expect: { go: Maintenance, failure: null }
  - name: maintenance that brought the host here is not tried again
    facts: { requests.maintenance: true, requests.maintenance_since_state_change: false }
    expect: { wait: operator }
  - name: the end of the records
    facts: { state.path: ForceDeletion, requests.force_delete: true, failure.cause: Discovery }
    expect: { delete: true, does: [db.delete_host] }
  - name: clean disks do not make up for the boot storage
    facts: { failure.cause: BootStorageFailed, host.cleaned_at: 1749999950000001 }
    expect: { wait: operator, does: [] }
  - name: the boot storage is tried again when an operator asks
    facts: { failure.cause: BootStorageFailed, requests.retry: true }
    expect: { go: WaitingForCleanup/Init }
