# NVUE by its REST interface: the same DPU, reached another way.

- scenario: a revision is applied when it says so
  rest: true
  start: nothing
  settings: &at_once { hbn: { confirm_secs: 0, command_timeout_secs: 5 } }
  steps:
    - controller: V1
      faults:
        - { on: poll, exit: 0, times: 1, says: '{"state": "apply", "transition": {"progress": "checking", "issue": {}}}' }
        - { on: poll, exit: 0, times: 1, says: '{"state": "apply", "transition": {"progress": "reloading", "issue": {}}}' }
        - { on: poll, status: 502, times: 1, says: "null" }
        - { on: poll, exit: 0, times: 1, says: '{"transition": {"progress": "reloading"}}' }
      then:
        commands:
          - cl-acltool -i
          - kea-dhcp4 -t DPU/kea-dhcp4.conf.new
          - POST /nvue_v1/revision
          - DELETE /nvue_v1/?rev=changeset%2Fagent%2F2
          - PATCH /nvue_v1/?rev=changeset%2Fagent%2F2
          - PATCH /nvue_v1/revision/changeset%2Fagent%2F2
          - supervisorctl restart kea-dhcp4
        probed: { GET /nvue_v1/revision/changeset%2Fagent%2F2: 5 }
        reported: V1
        runs: V1
        report: { /dpu_health/successes/5/id: NvueApiRunning }

- scenario: by REST, what runs already is dropped and acknowledged
  rest: true
  # An agent that watches NVUE's files has those written again, as in mending.yaml.
  settings: { hbn: { confirm_secs: 0, command_timeout_secs: 5 }, period: { drift_check_secs: 0 } }
  steps:
    # An agent without a memory. A revision that equals the applied one never becomes applied: nobody may wait for it.
    - files: { state: null }
      faults: [{ on: poll, exit: 0, says: '{"state": "pending"}' }]
      restart: true
      then: { reported: V1, runs: V1, pending: false, ran: { PATCH /nvue_v1/revision: 0, DELETE /nvue_v1/revision: 1 } }

- scenario: by REST, each end of a revision has its outcome
  rest: true
  cases:
    - refused:
        does: nothing
        says: >
          { "state": "invalid",
            "transition": { "progress": "Invalid config", "issue": { "0": { "message": "vlan 14 is no vlan" } } } }
        error: vlan 14 is no vlan
        reported: V1
      broken off:
        does: half
        says: '{"state": "ignore_fail", "transition": {"progress": "Failure during apply. Ignore?", "issue": {}}}'
        error: Failure during apply
        reported: nothing
      applied with an error:
        does: for_good
        says: >
          { "state": "applied", "transition": { "progress": "", "issue": {
            "0": { "severity": "warning", "message": "a name is new" },
            "1": { "severity": "error", "message": "frr did not reload" } } } }
        error: frr did not reload
        reported: nothing
      saved with an error:
        does: for_good
        says: >
          { "state": "applied_and_saved", "transition": { "progress": "", "issue": {
            "1": { "severity": "error", "message": "frr did not reload" } } } }
        error: frr did not reload
        reported: nothing
      an error on the way:
        does: for_good
        says: >
          { "state": "apply", "transition": { "progress": "", "issue": {
            "1": { "severity": "error", "message": "frr did not reload" } } } }
        error: frr did not reload
        reported: nothing
  settings: *at_once
  steps:
    - controller: V2
      faults:
        - { on: apply, does: $does, exit: 0 }
        - { on: poll, exit: 0, times: 1, says: $says }
      then: { error: $error, reported: $reported }
    - faults: []
      then: { reported: V2, runs: V2 }

- scenario: a revision that never ends is of unknown outcome
  rest: true
  start: nothing
  settings: { hbn: { confirm_secs: 0, command_timeout_secs: 3 }, period: { drift_check_secs: 0 } }
  steps:
    - controller: V1
      faults: [{ on: poll, exit: 0, says: '{"state": "apply"}' }]
      then: { error: not known, reported: nothing }
    # It was applied after all: the next try finds no difference.
    - faults: []
      then: { reported: V1, runs: V1, ran: { PATCH /nvue_v1/revision: 0 } }

- scenario: by REST, a change that cuts the DPU off is taken back
  rest: true
  steps:
    - controller: V2
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32] } }
      then: { error: cut the DPU off, reported: V1, runs: V1, trial: false }

- scenario: by REST, a release without trials applies at once
  rest: true
  start: nothing
  steps:
    - controller: V1
      faults: [{ on: apply, status: 400, says: '{"detail": "state-controls was unexpected"}', times: 1 }]
      then: { reported: V1, runs: V1, ran: { PATCH /nvue_v1/revision: 2 } }

- scenario: by REST, a trial that outlived its agent is taken back first
  rest: true
  steps:
    - controller: V2
      faults: [{ on: vtysh, given: 192.0.2.12, hangs_secs: 60 }]
      killed: true
      then: { trial: true, nvue: V2 }
    # It is rolled back, applied again, and kept.
    - faults: []
      then: { reported: V2, runs: V2, trial: false, ran: { PATCH /nvue_v1/revision: 3 } }

- scenario: REST says what release of HBN this is
  rest: true
  start: nothing
  steps:
    - controller: V1
      dpu: { nv: { build: HBN 2.2.0 } }
      then: { reported: V1, runs: V1, files: { nv/rev-2.yaml: "pf0hpf_sf:" } }

- scenario: nobody else is taken for NVUE
  rest: true
  start: nothing
  cases:
    - another certificate:
        error: another certificate
        files:
          nvue.pem: |
            -----BEGIN CERTIFICATE-----
            MIIBCjCBsaADAgECAgEHMAoGCCqGSM49BAMCMA4xDDAKBgNVBAMMA2hibjAgFw0y
            MDAxMDEwMDAwMDBaGA80MDAwMDEwMTAwMDAwMFowDjEMMAoGA1UEAwwDaGJuMFkw
            EwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAExLsDStfcgjGdUDEhaXRC1qmqjUa7B+Yd
            uDLAcueiJ/3oFnp8PLbWLBsXWhWQlb/rH6PWSkNAGLAZf9iXGPl1oDAKBggqhkjO
            PQQDAgNIADBFAiEAo5WozX8yihmY8IEEQ+b4xhBhFud6iPUzguWcNN0nkYkCIDT2
            mYhV+eNLTp+V5NT5nCT8Rm++DsuDmbh3+PsbhZBC
            -----END CERTIFICATE-----
      another password: { error: user agent may not do that, files: { password: guess } }
      no certificate: { error: nvue.pem, files: { nvue.pem: "" } }
  steps:
    - controller: V1
      files: $files
      then: { error: $error, runs: nothing, secret: guess }

- scenario: an answer that is no difference is not taken for an empty one
  rest: true
  settings: *at_once
  steps:
    - controller: V2
      faults: [{ on: diff, exit: 0, says: '"<html>"' }]
      then: { error: is unclear, reported: V1 }

- scenario: an empty answer is no proof that a configuration runs
  rest: true
  cases:
    - an empty map: { shown: "{}" }
      nothing: { shown: "null" }
      an empty text: { shown: '""' }
  settings: *at_once
  steps:
    - controller: V2
      faults: [{ on: diff, exit: 0, says: "{}" }, { on: show, exit: 0, says: $shown }]
      passes: 3
      then: { reported: V1, runs: V1 }
    # Only the difference is lost.
    - faults: [{ on: diff, exit: 0, says: "{}" }]
      then: { reported: V2, runs: V2 }

- scenario: a revision that was not emptied or filled proves nothing
  rest: true
  cases:
    - neither: { faults: [{ on: empty, exit: 0 }, { on: replace, exit: 0 }], error: was not emptied }
      not filled: { faults: [{ on: replace, exit: 0 }], error: was not filled }
      not emptied: { faults: [{ on: empty, exit: 0 }], error: was not emptied }
  settings: *at_once
  steps:
    - controller: V2
      faults: $faults
      passes: 3
      then: { reported: V1, runs: V1, error: $error }
    - faults: []
      then: { reported: V2, runs: V2 }
