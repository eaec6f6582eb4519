# Orders to NVUE's REST interface: what their answers prove, if they come.

- scenario: an order without a good answer is of unknown outcome
  rest: true
  cases:
    - done, 500: { does: all, status: 500, hangs_secs: 0 }
      not done, 500: { does: nothing, status: 500, hangs_secs: 0 }
      done, lost: { does: all, status: 200, hangs_secs: 60 }
      not done, lost: { does: nothing, status: 200, hangs_secs: 60 }
      done, 502: { does: all, status: 502, hangs_secs: 0 }
      not done, 504: { does: nothing, status: 504, hangs_secs: 0 }
      done, 408: { does: all, status: 408, hangs_secs: 0 }
    - at once: { confirm_secs: 0 }
      on trial: { confirm_secs: 1 }
    - the same is desired: { next: V2 }
      the former is desired: { next: V1 }
  settings: { hbn: { confirm_secs: $confirm_secs, command_timeout_secs: 3 } }
  steps:
    - controller: V2
      faults: [{ on: apply, does: $does, status: $status, hangs_secs: $hangs_secs }]
      then: { reported: nothing, error: not known }
    - controller: $next
      faults: []
      then: { reported: $next, runs: $next, trial: false }

- scenario: by REST, a change is kept only if NVUE says so
  rest: true
  cases:
    - done, 500: { does: all, status: 500, hangs_secs: 0, kept: V2 }
      not done, 500: { does: nothing, status: 500, hangs_secs: 0, kept: V1 }
      done, lost: { does: all, status: 200, hangs_secs: 60, kept: V2 }
      not done, lost: { does: nothing, status: 200, hangs_secs: 60, kept: V1 }
      not done, 404: { does: nothing, status: 404, hangs_secs: 0, kept: V1 }
      done, 502: { does: all, status: 502, hangs_secs: 0, kept: V2 }
  settings: &short { hbn: { command_timeout_secs: 3 } }
  steps:
    - controller: V2
      faults: [{ on: confirm, does: $does, status: $status, hangs_secs: $hangs_secs }]
      then: { reported: $kept, runs: $kept, trial: false }
    - faults: []
      then: { reported: V2, runs: V2, trial: false }

- scenario: by REST, what may be on trial is not compared with
  rest: true
  settings: *short
  steps:
    # Neither kept nor taken back, as far as anybody can tell: nothing is told until it is.
    - controller: V2
      faults: [{ on: confirm, status: 500 }, { on: roll_back, status: 500 }]
      then: { reported: nothing }
    # It is rolled back, applied again, and kept.
    - faults: []
      then: { reported: V2, runs: V2, trial: false, ran: { PATCH /nvue_v1/revision: 3 } }

- scenario: a revision whose warnings are answered is not applied yet
  rest: true
  cases:
    - at once: { confirm_secs: 0 }
      on trial: { confirm_secs: 1 }
  settings: { hbn: { confirm_secs: $confirm_secs, command_timeout_secs: 3 } }
  steps:
    - controller: V2
      faults: [{ on: apply, exit: 0, does: all }, { on: poll, exit: 0, times: 1, says: '{"state": "ays"}' }]
      then: { reported: V2, runs: V2 }
    # It never gets over it, and does not say that it runs.
    - controller: V3
      faults:
        - { on: poll, exit: 0, says: '{"state": "ays"}' }
        - { on: diff, exit: 0, says: '{"evpn": {"enable": "on"}}' }
      then: { reported: nothing }
    # As long as it is under way, nothing is compared.
    - controller: V2
      faults:
        - { on: poll, exit: 0, says: '{"state": "ays"}' }
        - { on: diff, exit: 0, says: '{"evpn": {"enable": "on"}}' }
        - { on: revisions, exit: 0, says: '{"changeset/agent/4": {"state": "ays"}}' }
      then: { reported: nothing, ran: { POST: 0 } }
    - faults: []
      then: { reported: V2, runs: V2 }

- scenario: a trial may be told as a question too
  rest: true
  settings: *short
  steps:
    - controller: V2
      faults: [{ on: poll, exit: 0, times: 1, says: '{"state": "ays"}' }]
      then: { reported: V2, runs: V2 }
    - controller: V3
      faults: [{ on: poll, exit: 0, times: 2, says: '{"state": "ays"}' }]
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.13/32] } }
      then: { error: cut the DPU off, reported: V2, runs: V2, trial: false }

- scenario: a refused order is not given again without a trial
  rest: true
  steps:
    - controller: V2
      faults: [{ on: apply, status: 409 }]
      then:
        error: the previous configuration stays
        reported: V1
        runs: V1
        ran: { PATCH /nvue_v1/revision: 1 }
