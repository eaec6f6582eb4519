# What runs is told only where it is proved, whatever NVUE answers.

- scenario: an apply of unknown outcome claims nothing, and the next try looks first
  cases:
    - NVUE goes away before:
        fault: { on: apply, says: "reloadingError: Could not connect to nvued.\nTo start nvued, use\n" }
        applies: 1
      NVUE goes away after:
        fault: { on: apply, does: for_good, says: "reloadingError: Could not connect to nvued.\nTo start nvued, use\n" }
        applies: 0
      # An agent that waited for these commands would outlast the test.
      too slow before: { fault: { on: apply, hangs_secs: 600 }, applies: 1 }
      too slow after: { fault: { on: apply, does: for_good, hangs_secs: 600 }, applies: 0 }
      silent: { fault: { on: apply, exit: 0 }, applies: 1 }
  settings: { hbn: { command_timeout_secs: 3 } }
  steps:
    # The DHCP server waits for NVUE.
    - controller: V2
      faults: [$fault]
      then: { reported: nothing, error: not known, dhcp: V1, ran: { apply --confirm 1s: 1 } }
    - faults: []
      then: { reported: V2, runs: V2, pending: false, ran: { apply --confirm 1s: $applies } }

- scenario: an apply that fails in strange words claims nothing
  cases:
    - an internal error: { says: Unrecoverable internal error, exit: 1 }
      a proxy's error: { says: "Error: 504 Gateway Time-out", exit: 1 }
      both yes and no: { says: "applied [rev_id: 7]\nError: cannot save\n", exit: 0 }
      a traceback: { says: "Traceback (most recent call last):\n  File \"nv\"\nKeyError: 1\n", exit: 1 }
      another apply: { says: "Error: another apply is in progress", exit: 1 }
      glued words: { says: "reloadingError: 500", exit: 0 }
      a late question: { says: "Failure during apply. Ignore? [y/N] ", exit: 0 }
      another question: { says: "Go on? [y/N] ", exit: 0 }
      yes, with a bad exit status: { says: "applied [rev_id: 7]", exit: 1 }
    - not done: { does: nothing }
      done: { does: for_good }
      on trial: { does: on_trial }
    - the same is desired: { next: V2 }
      the former is desired: { next: V1 }
  steps:
    # It is not applied at once in another way.
    - controller: V2
      faults: [{ on: apply, does: $does, says: $says, exit: $exit }]
      then: { reported: nothing, error_without: former, ran: { config apply: 1 } }
    - controller: $next
      faults: []
      then: { reported: $next, runs: $next, trial: false }

- scenario: nothing is compared while NVUE is still at work
  settings: { hbn: { command_timeout_secs: 3 } }
  steps:
    - controller: V2
      faults:
        - { on: apply, hangs_secs: 60 }
        - { on: revisions, says: '{"1": {"state": "applied"}, "2": {"state": "apply"}}', exit: 0 }
    # V2 may yet come.
    - controller: V1
      then: { reported: nothing }
    # It came.
    - faults: []
      files: { late.yaml: "- set: {}" }
      somebody: ["nv config replace {dpu}/late.yaml", nv config apply --confirm 5m -y]
      then: { reported: V1, runs: V1, trial: false }

- scenario: a restarted agent finds out that the previous configuration runs
  steps:
    - controller: V2
      faults: [{ on: apply, says: "Invalid config [rev_id: 8]" }]
      restart: true
      then: { reported: V1, runs: V1 }
    # What cannot be found out is not told.
    - faults:
        - { on: apply, says: "Invalid config [rev_id: 8]" }
        - { on: diff, says: "Error: Could not connect to nvued." }
      restart: true
      then: { reported: nothing, error_without: former configuration stays }
    - faults: [{ on: apply, says: "Invalid config [rev_id: 8]" }]
      files: { kea-dhcp4.conf: "{}" }
      restart: true
      then: { reported: nothing }

- scenario: a trial that is taken back does not prove what ran before it
  steps:
    - files: { other.yaml: "- set: { system: { hostname: other } }" }
      somebody: ["nv config patch {dpu}/other.yaml", nv config apply -y]
      controller: V2
      faults: [{ on: dhcp_start, complains: no such interface, given: 198.51.100.50 }]
      restart: true
      then: { error: the previous configuration is back, reported: V1, runs: V1 }

- scenario: a DHCP server that cannot listen again is not said to run
  steps:
    - files: { services.json: null, kea-dhcp4.running: null }
      faults: [{ on: dhcp_start, complains: no such interface }]
      restart: true
      passes: 2
      then: { error: no such interface, reported: nothing }
    - faults: []
      then: { reported: V1, runs: V1 }

- scenario: a host is cut off even while a change is unverified
  steps:
    - controller: V2
      dpu: { nv: { applies_during_trial: true } }
      faults: [{ on: confirm, says: "Error: busy", exit: 0 }, { on: roll_back, says: "Error: busy", exit: 0 }]
      then: { trial: true, nvue: V2 }
    # At once, but NVUE may yet go back.
    - controller: NotFound
      then: { runs: isolated, status: { /runs/kind: unknown } }
    - faults: []
      then: { runs: isolated, status: { /runs/kind: isolated }, trial: false }
