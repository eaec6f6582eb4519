# Measured boot by the controller itself, and the tests of machine validation.
base: { site.attestation: true, site.measured_boot: true, site.machine_validation: true, attestation.redo: false }
cases:
  - name: another TPM fails the host
    facts: &shown
      state.path: PostAssignedMeasuring/WaitingForMeasurements
      state.notes: { measuring_for: release }
      attestation.reported: true
      attestation.ek_changed: true
    expect: { go: Failed, failure: MeasurementsTpmReplaced }
  - name: a host that had a TPM cannot be exempted
    facts: { <<: *shown, attestation.tpm: absent, host.labels: [tpm=none] }
    expect: { go: Failed, failure: MeasurementsTpmReplaced }
  - name: a host without a TPM fails at once
    facts: &sound { <<: *shown, attestation.ek_changed: false, attestation.tpm: absent }
    expect: { go: Failed, failure: MeasurementsNoTpm }
  - name: unless it is exempt
    facts: { <<: *sound, host.labels: [tpm=none] }
    expect: { go: WaitingForCleanup/Init }
  - name: another initrd fails it
    facts: { <<: *sound, attestation.tpm: ok, attestation.image_matches: false }
    expect: { go: Failed, failure: MeasurementsWrongImage }
  - name: so does a log that is cut
    facts: { <<: *sound, attestation.tpm: ok, attestation.log_replays: false }
    expect: { go: Failed, failure: MeasurementsLogIncomplete }
  - name: a driver from the disk is wiped off
    facts: &foreign { <<: *sound, attestation.tpm: ok, attestation.measurement: pending_bundle, attestation.foreign_program: true }
    expect: { go: Measuring/UncountedWipe, counters: { uncounted_wipes: 1 } }
  - name: only once
    facts: { <<: *foreign, state.counters: { uncounted_wipes: 1 } }
    expect: { go: PostAssignedMeasuring/PendingBundle }
  - name: that wipe needs no trust
    facts: { state.path: Measuring/UncountedWipe }
    expect: { wait: does not count, scout_task: clean }
  - name: it is followed by a measured boot
    facts: { state.path: Measuring/UncountedWipe, host.cleaned_since_state_change: true, host.cleanup_failed: true, state.notes: { measuring_for: release } }
    expect: { go: PostAssignedMeasuring/WaitingForMeasurements, notes: { measuring_for: release, validation_context: cleanup } }
  - name: also on a new host
    facts: { state.path: Measuring/UncountedWipe, host.cleaned_since_state_change: true, state.notes: { measuring_for: host_init } }
    expect: { go: HostInit/Measuring/WaitingForMeasurements }
  - name: an operator can have a pending host measured again
    facts: { state.path: Measuring/PendingBundle, attestation.measurement: pending_bundle, requests.retry: true }
    expect: { go: Measuring/WaitingForMeasurements, does: [redfish.force_restart, { name: db.clear_request, args: { kind: retry } }] }
  - name: the image is waited for, and no service
    facts: { state.path: Measuring/WaitingForMeasurements }
    expect: { wait: to show what the host has booted, does: [], scout_task: measure }
  - name: a missed boot is repeated
    facts: { state.path: Measuring/WaitingForMeasurements, state.elapsed: 300 }
    expect: { wait: "", does: [redfish.force_restart] }
  - name: a retry restarts the host first
    facts: { state.path: Failed, failure.cause: MeasurementsWrongImage, requests.retry: true }
    expect: { wait: measure it again, does: [redfish.force_restart, attestation.forget] }
  - name: an accepted TPM needs no boot
    facts: { state.path: Failed, failure.cause: MeasurementsTpmReplaced, attestation.reported: true, attestation.ek_changed: false }
    expect: { go: Measuring/WaitingForMeasurements }
  - name: a host is measured before it is handed over
    facts: { state.path: Ready, instance.present: true, attestation.redo: true, site.hardware_health: disabled }
    expect: { go: Measuring/WaitingForMeasurements }

  - name: a boot that was not measured gets no order to wipe
    facts: { state.path: WaitingForCleanup/HostCleanup }
    expect: { scout_task: measure }
  - name: nor does one that is not trusted
    facts: &distrusted { state.path: WaitingForCleanup/HostCleanup, attestation.reported: true, attestation.measurement: pending_bundle }
    expect: { wait: approve the host's firmware, scout_task: nothing }
  - name: a retry measures another boot
    facts: { <<: *distrusted, requests.retry: true }
    expect: { go: WaitingForCleanup/HostCleanup }
  - name: also before a validation
    facts: { <<: *distrusted, state.path: Validation/MachineValidating, requests.retry: true }
    expect: { go: Validation/MachineValidating }
  - name: a site with alerts only wipes all the same
    facts: { <<: *distrusted, site.attestation: false }
    expect: { scout_task: clean }

  - name: a locked TPM is left to the BIOS
    facts: { <<: *sound, attestation.tpm: locked }
    expect: { go: Measuring/ClearTpm }
  - name: also after a wipe
    facts: { state.path: WaitingForCleanup/HostCleanup, host.cleaned_since_state_change: true, host.cleanup_failed: true, attestation.clear_refused: true }
    expect: { go: WaitingForCleanup/ClearTpm }
  - name: the host is unlocked for that
    facts: { state.path: WaitingForCleanup/ClearTpm }
    expect: { wait: "", does: [redfish.disable_lockdown] }
  - name: its BIOS is set up
    facts: { state.path: WaitingForCleanup/ClearTpm, state.actions: { redfish.disable_lockdown: &done { status: done } } }
    expect: { wait: "", does: [redfish.machine_setup] }
  - name: it restarts
    facts: { state.path: WaitingForCleanup/ClearTpm, state.actions: { redfish.disable_lockdown: *done, redfish.machine_setup: *done } }
    expect: { wait: "", does: [redfish.force_restart] }
  - name: its boot is waited for
    facts: &restarted
      state.path: WaitingForCleanup/ClearTpm
      state.actions: { redfish.disable_lockdown: *done, redfish.machine_setup: *done, redfish.force_restart: *done }
    expect: { wait: cleared TPM }
  - name: it is locked again
    facts: { <<: *restarted, host.rebooted_since_state_change: true }
    expect: { wait: "", does: [redfish.enable_lockdown] }
  - name: a new host was not locked yet
    facts: { <<: *restarted, host.rebooted_since_state_change: true, state.notes: { cleaning_for: ingestion } }
    expect: { go: WaitingForCleanup/HostCleanup }

  - name: a long test that polls is left alone
    facts: &testing { state.path: Validation/MachineValidating, validation.running: memory, validation.planned_time: 7200, state.elapsed: 7000, host.scout_age: 30 }
    expect: { wait: to end, does: [] }
  - name: a host that freezes in a test gets one more run
    facts: { <<: *testing, host.scout_age: 600 }
    expect: { go: Validation/RebootHost, counters: { validation_repeats: 1 } }
  - name: then it fails
    facts: { <<: *testing, host.scout_age: 600, state.counters: { validation_repeats: 1 } }
    expect: { go: Failed, failure: MachineValidation }
  - name: a test that has not done its work is repeated too
    facts: &ended { state.path: Validation/MachineValidating, host.rebooted_since_state_change: true, validation.completed: true, validation.failed: true, validation.errors: 1 }
    expect: { go: Validation/RebootHost }
  - name: one that has found a fault is not
    facts: { <<: *ended, validation.failed_tests: 1 }
    expect: { go: Failed, failure: MachineValidation }
  - name: a worn drive fails a run that has passed
    facts: { <<: *ended, validation.failed: false, validation.errors: 0, validation.max_disk_wear: 101 }
    expect: { go: Failed, failure: MachineValidation }
  - name: so do many corrected memory errors
    facts: { <<: *ended, validation.failed: false, validation.errors: 0, validation.corrected_memory_errors: 11 }
    expect: { go: Failed, failure: MachineValidation }
