# NVUE's answers where the sources are silent or disagree: under each setting of the stand-in, nothing is acknowledged
# that does not run, and what is desired is acknowledged in the end.

- scenario: changes, restarts, a bad change and isolation
  cases:
    - &settings
      as on a switch: { rest: false, answers: {} }
      trials are refused: { rest: false, answers: { trials: refused } }
      trials fail: { rest: false, answers: { trials: fail } }
      trials are ignored: { rest: false, answers: { trials: ignored } }
      no list of revisions: { rest: false, answers: { lists_revisions: false } }
      few words: { rest: false, answers: { names_revisions: false, reports_apply: false } }
      many words: { rest: false, answers: { reports_trial_end: true, phantom_diff: true } }
      only what is known of HBN:
        rest: false
        answers: &least
          trials: refused
          lists_revisions: false
          names_revisions: false
          prints_revisions: false
          reports_apply: false
          shows_state: false
          deletes_revisions: false
      the same with a diff that is none: { rest: false, answers: { <<: *least, phantom_diff: true } }
      REST as on a switch: { rest: true, answers: { asks_to_ignore: true, rest_header: true } }
      REST with trials as questions: { rest: true, answers: { trial_asks: true, phantom_diff: true } }
      REST with trials that fail: { rest: true, answers: { trials: fail } }
      REST with trials that are ignored: { rest: true, answers: { trials: ignored } }
      REST as known of HBN: { rest: true, answers: *least }
  rest: $rest
  answers: $answers
  steps:
    - controller: V2
      then: { reported: V2, runs: V2, trial: false, error: none }
    - restart: true
      then: { reported: V2, runs: V2, ran: { restart kea-dhcp4: 0 } }
    - controller: V3
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.13/32] } }
      then: { error: cut the DPU off, reported: V2, runs: V2, trial: false }
    - controller: NotFound
      then: { runs: isolated, status: { /runs/kind: isolated }, ran: { --confirm: 0 } }

- scenario: applies that break off or outlast their command
  cases: [*settings]
  rest: $rest
  answers: $answers
  settings: { hbn: { command_timeout_secs: 3 } }
  steps:
    # NVUE still calls V1 applied, and does nothing for a revision that equals it.
    - controller: V2
      faults: [{ on: apply, does: half }]
      then: { reported: nothing }
    - controller: V1
      faults: []
      restart: true
      then: { reported: V1, runs: V1 }
    - controller: V2
      faults: [{ on: apply, does: late, says: "", times: 1 }]
      then: { reported: nothing, nvue: V1 }
    # V2 is yet to come, so V1 must not be reported on the strength of a comparison.
    - controller: V1
    - faults: []
      within: 2
      then: { reported: V1, runs: V1, trial: false }

- scenario: nothing is compared in a state that is not known to be final
  cases:
    - reloading: { state: reloading }
      ready: { state: ready }
      a new one: { state: programming }
  settings: { hbn: { confirm_secs: 0 } }
  steps:
    - controller: V2
      dpu: { nv: { late_state: $state } }
      faults: [{ on: apply, does: late, says: "" }]
    - controller: V1
      passes: 2
      then: { reported: nothing, error: still under way, ran: { nv config: 0 } }
    - faults: []
      then: { reported: V1, runs: V1 }

- scenario: a trial is confirmed by its revision
  steps:
    - controller: V2
      then: { reported: V2, ran: { nv config apply: 2, nv config apply 3 --confirm-yes: 1 } }

- scenario: a trial that is never confirmed gives way to the agent's own
  steps:
    - controller: V2
      faults: [{ on: confirm, says: "Error: in words that nobody knows" }]
      passes: 2
      then: { reported: V1, runs: V1 }
    - restart: true
      then: { reported: V2, runs: V2, ran: { --confirm: 0 } }
    # A day later NVUE is asked again.
    - controller: V3
      faults: []
      aged: { state/applied/trials-fail: 90000 }
      then: { reported: V3, ran: { --confirm-yes: 1 } }

- scenario: where no revision is named, a replacement that does nothing proves nothing
  cases:
    - it is silent: { says: "" }
      it names one that cannot be looked at: { says: "created [rev_id: 77]" }
  answers: *least
  steps:
    - controller: V2
      faults: [{ on: replace, says: $says, exit: 0 }]
      passes: 2
      then: { reported: V1, error: no revision was opened }

- scenario: without a list of revisions, what somebody else changed is found by comparing
  answers: *least
  settings: { period: { drift_check_secs: 0.001 } }
  steps:
    - then: { reported: V1, alerts: [] }
    - files: { other.yaml: "- set: { system: { hostname: other } }" }
      somebody: ["nv config patch {dpu}/other.yaml", nv config apply -y]
      then: { runs: V1, reported: V1, alerts: [ConfigDrift] }
    - then: { alerts: [] }

- scenario: a quarantine alone is never on trial and never undone
  cases:
    - it cuts the DPU off:
        dpu: { bgp: { cut_while: [interface, pf0hpf_if, link, state, down] } }
        faults: []
        reported: V1
      the DHCP server does not start: { dpu: {}, faults: [{ on: dhcp_start }], reported: nothing }
  steps:
    - controller: { like: V1, change: { /managed_host_config/quarantine_state: { mode: 0 } } }
      dpu: $dpu
      faults: $faults
      then: { nvue: V1, reported: $reported, ran: { --confirm: 0 } }
    - faults: []
      then: { reported: V1, runs: V1 }

- scenario: a DHCP server that fails does not let a quarantined host in again
  cases:
    - it refuses its file: { fault: { on: dhcp_check } }
      it does not start: { fault: { on: dhcp_start } }
  steps:
    - controller: { like: V2, change: { /managed_host_config/quarantine_state: { mode: 0 } } }
      faults: [$fault]
      passes: 2
      then: { runs: isolated, reported: nothing }
    - faults: []
      then: { reported: V2, runs: V2 }

- scenario: an uplink that drops shortly after a change is noticed
  settings: { hbn: { confirm_secs: 2, steady_secs: 0.5 } }
  steps:
    # The first sample of the trial is good.
    - controller: V2
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32], cut: [p0_if] } }
      faults:
        - on: vtysh
          given: 192.0.2.12
          times: 1
          exit: 0
          says: '{"ipv4Unicast": {"peers": {"p0_if": {"state": "Established"}, "p1_if": {"state": "Established"}}}}'
      then: { error: no BGP session on p0_if, reported: V1, runs: V1 }

- scenario: old releases restart nl2doca for a new VRF
  cases:
    - "3.2.0": { version: 3.2.0, restarts: 1 }
      "3.2.2": { version: 3.2.2, restarts: 0 }
  settings: { hbn: { version: $version } }
  steps:
    - controller: V2
      then: { ran: { restart nl2doca: 0 } }
    - controller:
        like: V3
        change: &routed
          /network_virtualization_type: 5
          /datacenter_asn: 65000
          /routing_profile: {}
          /admin_interface/vni: 1014
          /admin_interface/vpc_vni: 2014
          /admin_interface/svi_ip: 198.51.100.2/24
      then: { reported: V3, ran: { supervisorctl restart nl2doca: $restarts } }
    - controller: { like: V4, change: *routed }
      then: { reported: V4, ran: { restart nl2doca: 0 } }
