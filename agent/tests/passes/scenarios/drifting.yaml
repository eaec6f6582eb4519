# Somebody else changes what NVUE runs.

- scenario: what somebody else changed is put back and told
  cases:
    - by command: { rest: false }
      by REST: { rest: true }
  rest: $rest
  settings: { period: { drift_check_secs: 0.001 } }
  steps:
    - then: { commands: [], alerts: [] }
    - files: { other.yaml: "- set: { system: { hostname: other } }" }
      somebody: ["nv config patch {dpu}/other.yaml", nv config apply -y]
      then:
        runs: V1
        reported: V1
        alerts: [ConfigDrift]
        report:
          /dpu_health/alerts/0/message: "Somebody else changed NVUE's configuration at /system/hostname; it was put back"
          /dpu_health/alerts/0/classifications: []
    # It is told until the next look.
    - then: { commands: [], alerts: [], runs: V1 }

- scenario: a host that somebody connects again is cut off again
  settings: { period: { drift_check_secs: 0.001 } }
  steps:
    - controller: NotFound
      then: { runs: isolated }
    - somebody: ["nv config apply 2 -y"]
      then: { runs: isolated }

- scenario: what cannot be put back is told as well
  settings: { period: { drift_check_secs: 0.001 } }
  steps:
    - files: { other.yaml: "- set: { system: { hostname: other } }" }
      somebody: ["nv config patch {dpu}/other.yaml", nv config apply -y]
      faults: [{ on: apply, says: "Invalid config [rev_id: 8]" }]
      then: { reported: nothing, alerts: [ConfigDrift, NetworkConfig] }
    - faults: []
      then: { reported: V1, runs: V1 }

- scenario: the same content under another revision is no news
  settings: { period: { drift_check_secs: 0.001 } }
  steps:
    - somebody: ["nv config replace {dpu}/nvue.yaml", nv config apply -y]
      then: { reported: V1, runs: V1, alerts: [], ran: { config apply: 0 } }
    - then: { commands: [] }

- scenario: what the agent does meanwhile does not hide what somebody else did
  settings: { period: { drift_check_secs: 0.001 } }
  steps:
    - controller: NotFound
      then: { runs: isolated }
    # NVUE does not say which revision runs, and the agent has something else to put right.
    - somebody: ["nv config apply 2 -y"]
      files: { kea-dhcp4.conf: "{}" }
      faults: [{ on: revisions, times: 1 }]
      then: { ran: { stop kea-dhcp4: 1 }, runs: isolated }
    - then: { runs: isolated }
