# Changes whose agent was killed in the middle, and the command that is to run once for each change.

- scenario: a trial that outlived its agent is taken back first
  steps:
    - controller: V2
      faults: [{ on: vtysh, given: 192.0.2.12, hangs_secs: 60 }]
      killed: true
      then: { trial: true }
    - controller: Unavailable
      faults: []
      then: { ran: { nv config apply 3 --confirm-no: 1 } }
    - controller: V2
      then: { reported: V2, runs: V2, trial: false }

- scenario: a change that cuts the DPU off does not pass for having cut it off before its agent was killed
  cases:
    - NVUE has trials: { answers: {} }
      it has none: { answers: { lists_revisions: false } }
  answers: $answers
  steps:
    - controller: V2
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32] } }
      faults: [{ on: vtysh, given: 192.0.2.12, hangs_secs: 60 }]
      killed: true
      then: { nvue: V2 }
    - faults: []
      then: { error: cut the DPU off, runs: V1, trial: false }

- scenario: NVUE and DHCP go back together after the agent was killed
  cases:
    - refused by NVUE: { fault: { on: apply, says: "Invalid config [rev_id: 8]", given: 192.0.2.12 } }
      not taken by NVUE: { fault: { on: replace, complains: "Error: no", given: 192.0.2.12 } }
      refused by DHCP: { fault: { on: dhcp_check, complains: syntax error in line 3 } }
    - the trial has expired: { somebody: [nv config apply --confirm-no] }
      the trial goes on: { somebody: [] }
  steps:
    # V2 is on trial, and the DHCP server has it already.
    - controller: V2
      faults: [{ on: vtysh, given: 192.0.2.12, hangs_secs: 60 }]
      killed: true
      then: { dhcp: V2, trial: true }
    - somebody: $somebody
      faults: [$fault]
      passes: 2
      then: { error: the previous configuration, reported: V1, runs: V1 }
    - faults: []
      then: { reported: V2, runs: V2, files: { state/applied/dhcp-before.json: null } }

- scenario: a second trial that fails brings back the DHCP files from before the first
  steps:
    - controller: V2
      faults: [{ on: vtysh, given: 192.0.2.12, hangs_secs: 60 }]
      killed: true
      then: { dhcp: V2, trial: true }
    - somebody: [nv config apply --confirm-no]
      faults: [{ on: dhcp_start, complains: no such interface, given: 198.51.100.50 }]
      then: { error: the previous configuration is back, reported: V1, runs: V1 }

- scenario: after a kill, DHCP waits again for an NVUE of which nothing is known
  steps:
    - controller: V2
      faults: [{ on: vtysh, given: 192.0.2.12, hangs_secs: 60 }]
      killed: true
      then: { dhcp: V2 }
    - faults: [{ on: apply, says: Unrecoverable internal error }]
      then: { reported: nothing, runs: V1 }
    - faults: []
      then: { reported: V2, runs: V2 }

- scenario: what NVUE runs already goes back with a DHCP server that does not follow
  settings: { hbn: { confirm_secs: 0 } }
  steps:
    # The agent is killed after NVUE took V2 for good, and before the DHCP server did.
    - controller: V2
      faults: [{ on: apply, does: all, hangs_secs: 60 }]
      killed: true
      then: { nvue: V2, dhcp: V1 }
    - faults: [{ on: dhcp_start, complains: no such interface, given: 198.51.100.50 }]
      then: { reported: V1, runs: V1 }
    - faults: []
      then: { reported: V2, runs: V2 }

- scenario: an apply that broke off unseen is not taken for one that changed nothing
  cases:
    - by command: { rest: false }
      by REST: { rest: true }
  rest: $rest
  steps:
    - controller: V2
      faults: [{ on: apply, does: half, hangs_secs: 60 }]
      killed: true
    # NVUE still calls V1 applied.
    - controller: V1
      faults: []
      then: { reported: V1, runs: V1 }

- scenario: an apply that broke off is remembered before NVUE forgets its revision
  steps:
    - controller: V2
      faults:
        - { on: apply, does: half, says: "Failed to apply [rev_id: 3]" }
        - { on: detach, does: all, hangs_secs: 60 }
      killed: true
    - controller: V1
      faults: []
      then: { reported: V1, runs: V1 }

- scenario: the command after a change runs once for each change
  settings: { hbn: { command_timeout_secs: 3, after_apply: [sh, -c, "echo 0 after the change >> {dpu}/journal"] } }
  steps:
    - restart: true
      then: { ran: { after the change: 0 } }
    - controller: V2
      faults: [{ on: apply, says: "Invalid config [rev_id: 8]" }]
      then: { ran: { after the change: 0 } }
    - faults: []
      then: { reported: V2, runs: V2, ran: { after the change: 1 } }
    - then: { ran: { after the change: 0 } }
    # Applied by an apply that did not say so.
    - controller: V1
      faults: [{ on: apply, does: for_good, hangs_secs: 60 }]
      then: { ran: { after the change: 0 } }
    - faults: []
      then: { reported: V1, ran: { after the change: 1 } }
    # Taken back.
    - controller: V2
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32] } }
      then: { reported: V1, ran: { after the change: 1 } }
    - dpu: {}
      then: { reported: V2, ran: { after the change: 1 } }
    - controller: NotFound
      then: { ran: { after the change: 1 } }
    - then: { ran: { after the change: 0 } }

- scenario: the command after a change runs even if the agent was killed before it
  settings: { hbn: { confirm_secs: 0, after_apply: [sh, -c, "echo 0 after the change >> {dpu}/journal"] } }
  steps:
    - controller: V2
      faults: [{ on: dhcp_start, hangs_secs: 60 }]
      killed: true
      then: { nvue: V2, ran: { after the change: 0 } }
    - faults: []
      then: { reported: V2, runs: V2, ran: { after the change: 1 } }
    - then: { reported: V2, ran: { after the change: 0 } }
