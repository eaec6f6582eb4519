# What NVUE does not say proves nothing, and neither does a revision that is not the agent's own.

- scenario: silence is no proof that a configuration runs
  cases:
    - no difference is printed: { faults: [{ on: diff, does: all, says: "", exit: 0 }] }
      a replacement does nothing: { faults: [{ on: replace, exit: 0 }] }
      a replacement is not told of: { faults: [{ on: replace, does: all, says: "", exit: 0 }] }
      what is applied is not told of: { faults: [{ on: apply, does: all, says: "", exit: 0 }] }
      a detachment is not told of: { faults: [{ on: detach, does: all, says: "", exit: 0 }] }
      revisions are not told of: { faults: [{ on: revisions, exit: 0 }] }
      nothing is printed, nothing is done:
        faults:
          - { on: diff, exit: 0 }
          - { on: replace, exit: 0 }
          - { on: apply, exit: 0 }
          - { on: revisions, exit: 0 }
      nothing is printed:
        faults:
          - { on: diff, exit: 0 }
          - { on: replace, does: all, says: "", exit: 0 }
          - { on: apply, does: all, says: "", exit: 0 }
          - { on: revisions, exit: 0 }
          - { on: confirm, does: all, says: "", exit: 0 }
          - { on: roll_back, does: all, says: "", exit: 0 }
    - the same agent: { restart: false }
      another agent: { restart: true }
  steps:
    - controller: V2
      faults: $faults
      restart: $restart
    # After each of these, what is reported has to run.
    - passes: 4
    - faults: []
      then: { reported: V2, runs: V2 }

- scenario: a command that is not NVUE proves nothing
  start: nothing
  settings: { hbn: { nv: ["true"] } }
  steps:
    - controller: V1
      passes: 10
      then: { reported: nothing, error: it printed nothing }
    # Nor that a host is cut off.
    - controller: NotFound
      then: { status: { /runs/kind: nothing } }

- scenario: a revision left behind that equals what runs is not taken for ours
  steps:
    # A detachment kept it.
    - somebody: ["nv config replace {dpu}/nvue.yaml"]
      faults: [{ on: replace, exit: 0 }, { on: detach, exit: 0 }]
      controller: V2
      passes: 3
      then: { reported: V1, runs: V1 }

- scenario: another revision that was applied in place of ours is noticed
  cases:
    - at once: { confirm_secs: 0, error: "was applied, not 77" }
      on trial: { confirm_secs: 1, error: does not show the state of revision 77 }
  settings: { hbn: { confirm_secs: $confirm_secs } }
  steps:
    - files: { other.yaml: "- set: {}" }
      somebody: ["nv config replace {dpu}/other.yaml"]
      faults: [{ on: replace, says: "created [rev_id: 77]", exit: 0 }, { on: detach, exit: 0 }]
      controller: V2
      then: { reported: nothing, error: $error }
