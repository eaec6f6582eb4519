# NVUE takes a change on trial: what is kept, what is rolled back, and what nobody knows.

- scenario: a change is kept only if its revision's state says so
  cases:
    - too late: { kept: V1, fault: { on: confirm, does: rolls_back, says: "confirm_fail [rev_id: 2]", exit: 0 } }
      far too late:
        kept: V1
        fault: { on: confirm, does: rolls_back, says: "Unknown state: 'confirm_fail'", exit: 0 }
      in other words: { kept: V1, fault: { on: confirm, does: rolls_back, says: nothing to do, exit: 0 } }
      silence: { kept: V1, fault: { on: confirm, exit: 0 } }
      silence when done: { kept: V2, fault: { on: confirm, does: all, says: "", exit: 0 } }
      a revision: { kept: V1, fault: { on: confirm, says: "attached [rev_id: 2]", exit: 0 } }
      empty words: { kept: V1, fault: { on: confirm, says: "applied [rev_id: 3]", exit: 0 } }
      slow: { kept: V1, fault: { on: confirm, hangs_secs: 60 } }
      slow when done: { kept: V2, fault: { on: confirm, does: all, hangs_secs: 60 } }
      gone when done: { kept: V2, fault: { on: confirm, does: all, says: "Error: Could not connect to nvued." } }
    # With either exit status, NVUE may say that nothing is on trial.
    - status 1: { nothing_on_trial: { on: roll_back, times: 0 } }
      status 0: { nothing_on_trial: { on: roll_back, does: all, exit: 0 } }
  settings: { hbn: { command_timeout_secs: 3 } }
  steps:
    - controller: V2
      faults: [$fault, $nothing_on_trial]
      then: { reported: $kept, runs: $kept, trial: false }
    - faults: [$nothing_on_trial]
      then: { reported: V2, runs: V2, pending: false }

- scenario: what may be on trial is not compared with
  cases:
    - silence: { no: { on: roll_back, exit: 0 } }
      busy: { no: { on: roll_back, says: "Error: busy", exit: 0 } }
      gone: { no: { on: roll_back, says: "Error: Could not connect to nvued." } }
  steps:
    - controller: V2
      faults: [{ on: confirm, says: "Error: busy", exit: 0 }, $no]
      passes: 2
      then: { reported: nothing, trial: true }
    # Nor by the next agent.
    - restart: true
      then: { reported: nothing }
    - faults: []
      then: { reported: V2, runs: V2 }

- scenario: a trial whose time is long over holds nothing up
  steps:
    - controller: V2
      faults:
        - { on: confirm, says: "Error: busy", exit: 0 }
        - { on: roll_back, says: "Error: in words that nobody knows" }
      then: { reported: nothing }
    # Nothing shows whether it is over.
    - faults: [{ on: revisions }]
      then: { reported: nothing, error: may still be on trial }
    # NVUE went back by itself.
    - somebody: [nv config apply --confirm-no]
      aged: { state/applied/on-trial: 60 }
      faults: [{ on: roll_back, says: "Error: in words that nobody knows" }, { on: revisions }]
      then: { reported: V2, runs: V2 }

- scenario: revisions say whether there is a trial where words are not known
  steps:
    - controller: V2
      faults:
        - { on: confirm, does: rolls_back, says: "Error: busy" }
        - { on: roll_back, says: "Error: in words that nobody knows" }
      then: { reported: V1, runs: V1, trial: false }
    - faults: [{ on: roll_back, says: "Error: in words that nobody knows" }]
      then: { reported: V2, runs: V2 }

- scenario: a trial that nobody asked for is confirmed
  settings: { hbn: { confirm_secs: 0 } }
  steps:
    - controller: V2
      faults: [{ on: apply, does: on_trial, exit: 0 }]
      then: { reported: V2, runs: V2, trial: false }

- scenario: the wait after a change runs during its trial, and is not shortened
  start: nothing
  cases:
    - the trial is as long: { wait: 1, alerts: [] }
      the trial is shorter: { wait: 600, alerts: [PostConfigCheckWait] }
  settings: { hbn: { confirm_secs: 600, steady_secs: 1 }, period: { post_config_check_secs: $wait } }
  steps:
    - controller: V1
      then: { reported: V1, alerts: $alerts }

- scenario: HBN that was silent during a trial may have restarted, so it is verified before the change is reported
  settings: { hbn: { confirm_secs: 60 } }
  steps:
    - controller: V2
      faults: [{ on: vtysh, given: 192.0.2.12, times: 1, complains: failed to connect to any daemons }]
      then: { reported: nothing, nvue: V2, trial: false }
    - faults: []
      files: { services.json: null, kea-dhcp4.running: null }
      then: { reported: V2, runs: V2, ran: { restart kea-dhcp4: 1 } }

- scenario: a change that comes with a quarantine has its trial while the host is isolated
  cases:
    - it is new: { before: V1 }
      it has failed before: { before: V2 }
    - the agent runs on: { restart: false }
      the agent restarts: { restart: true }
  steps:
    - controller: $before
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32] } }
      then: { runs: V1 }
    - controller: { like: V2, change: { /managed_host_config_version: V3-T3, /managed_host_config/quarantine_state: { mode: 0 } } }
      then: { error: [rolled back, the host stays cut off], runs: isolated, reported: nothing, alerts: [NetworkConfig] }
    - restart: $restart
      passes: 2
      then: { error: tried again after 1 h, runs: isolated, reported: nothing, alerts: [NetworkConfig] }
    - controller: { like: V2, change: { /managed_host_config_version: V4-T4 } }
      passes: 2
      then: { error: rolled back, runs: isolated, alerts: [NetworkConfig] }
    - controller: { like: V5, change: { /managed_host_config/quarantine_state: { mode: 0 } } }
      then: { error: none, reported: V5, nvue: V5 }

- scenario: a change that comes with a quarantine has to keep an EVPN session, which an isolation lacks
  start: nothing
  steps:
    - controller: { like: V1, change: { /route_servers: [192.0.2.98] } }
      dpu: { bgp: { peers: { 192.0.2.99: Active } } }
      then: { reported: V1 }
    - controller: { like: V2, change: { /route_servers: [192.0.2.99], /managed_host_config/quarantine_state: { mode: 0 } } }
      then: { error: no EVPN session is left, runs: isolated }
    - controller: { like: V2, change: { /route_servers: [192.0.2.99], /managed_host_config_version: V3-T3 } }
      then: { error: [no EVPN session is left, the host stays cut off], runs: isolated }
    # The underlay that has run before needs no route server to come back.
    - controller: { like: V1, change: { /route_servers: [192.0.2.98], /managed_host_config_version: V4-T4 } }
      dpu: { bgp: { peers: { 192.0.2.98: Active } } }
      then: { error: none, reported: V4 }

- scenario: sessions that cannot be read for a moment do not spare a change its trial
  cases:
    - once: { times: 1 }
      twice: { times: 2 }
      longer: { times: 5 }
  steps:
    - controller: { like: V2, change: { /managed_host_config/quarantine_state: { mode: 0 } } }
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32] } }
      faults: [{ on: vtysh, times: $times, complains: failed to connect to any daemons }]
      then: { error: rolled back, runs: isolated }

- scenario: a change of the underlay has to bring up all sessions if those before it cannot be read
  cases:
    - it cuts both uplinks: { cut: [p0_if, p1_if] }
      it cuts one: { cut: [p0_if] }
  steps:
    - controller: V2
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32], cut: $cut } }
      faults: [{ on: vtysh, times: 1, complains: failed to connect to any daemons }]
      then: { error: no BGP session on p0_if, runs: V1 }

- scenario: an isolated host does not wait an hour for a route server that was down
  start: nothing
  steps:
    - controller: { like: V1, change: { /route_servers: [192.0.2.98] } }
      then: { reported: V1 }
    - controller: { like: V2, change: { /route_servers: [192.0.2.98], /managed_host_config/quarantine_state: { mode: 0 } } }
      dpu: { bgp: { peers: { 192.0.2.98: Active } } }
      then: { error: no EVPN session is left, runs: isolated }
    - dpu: {}
      within: 3
      then: { error: none, reported: V2 }

- scenario: an isolation whose result is unclear does not spare a change its trial
  steps:
    - controller: { like: V2, change: { /managed_host_config/quarantine_state: { mode: 0 } } }
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32] } }
      faults: [{ on: apply, times: 1, does: all, says: "" }]
      then: { error: rolled back, runs: isolated }

- scenario: a change during a quarantine has its trial
  steps:
    - controller: { like: V1, change: { /managed_host_config/quarantine_state: { mode: 0 } } }
      then: { reported: V1, ran: { --confirm: 0 } }
    - controller: { like: V2, change: { /managed_host_config/quarantine_state: { mode: 0 } } }
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32] } }
      then: { error: [rolled back, the host stays cut off], nvue: V1, reported: V1, alerts: [NetworkConfig] }

- scenario: an isolation does not take the underlay of a change that has failed its trial
  steps:
    - controller: V2
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32] } }
      then: { error: cut the DPU off, runs: V1 }
    - controller: NotFound
      within: 3
      then: { runs: isolated, healthy: true }
    - restart: true
      then: { runs: isolated, healthy: true }

- scenario: a second trial waits for the sessions that the first one has cut
  settings: { hbn: { confirm_secs: 4 } }
  steps:
    - controller: V2
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32] } }
      then: { error: cut the DPU off, runs: V1 }
    - dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32], settle_secs: 1 } }
      hurried: true
      then: { error: cut the DPU off, runs: V1 }
    # Sessions that stay away without the change are not its fault.
    - dpu: { bgp: { peers: { p1_if: Connect } } }
      hurried: true
      then: { reported: V2, runs: V2, files: { state/applied/sessions.json: null } }
