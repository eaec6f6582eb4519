# What runs HBN is looked at from the outside in, and commands reach the container that runs now.

- scenario: an alert that explains the others stands alone
  cases:
    - no container: { dpu: { container: { state: "" } }, faults: [], alerts: [ContainerExists], asks_bgp: 0 }
      a container that starts:
        dpu: { container: { state: CONTAINER_CREATED } }
        faults: []
        alerts: [ContainerExists]
        asks_bgp: 0
      no supervisor: { dpu: {}, faults: [{ on: services, exit: 0 }], alerts: [SupervisorctlStatus], asks_bgp: 0 }
      a service that stopped:
        dpu: { services: { frr: STOPPED } }
        faults: []
        alerts: [ServiceRunning frr]
        asks_bgp: 0
      no session on p0: { dpu: { bgp: { peers: { p0_if: Active } } }, faults: [], alerts: [BgpPeeringTor p0_if], asks_bgp: 1 }
  settings: &hbn
    hbn:
      root_dir: "{dpu}"
      nvue_file: /nvue.yaml
      policy_dir: /etc/cumulus/acl/policy.d
      nv: [env, "DPU_DIR={dpu}", "{bin}/crictl", exec, "{container}", nv]
      vtysh: [env, "DPU_DIR={dpu}", "{bin}/crictl", exec, "{container}", vtysh]
      supervisorctl: [env, "DPU_DIR={dpu}", "{bin}/crictl", exec, "{container}", supervisorctl]
    health:
      crictl: [env, "DPU_DIR={dpu}", "{bin}/crictl"]
      services: [frr, nl2doca]
      ifreload: [sh, -c, "cat {dpu}/interfaces"]
      df: [cat, "{dpu}/df"]
      files: [/frr.conf]
      frr_daemons: /daemons
  files: &files
    interfaces: ""
    df: "Filesystem Size Used Avail Use% Mounted on\n/dev/sda1 10G 5G 5G 50% /\n"
    daemons: "bgpd=yes\n"
    frr.conf: "# A file with fewer than 100 bytes is no configuration of FRR, but one that was cut off while it was written.\n"
  steps:
    - then: { alerts: [], healthy: true }
    - then: { alerts: [], probed: { crictl ps: 1 } }
    - dpu: $dpu
      faults: $faults
      then: { alerts: $alerts, probed: { bgp summary: $asks_bgp } }
    - dpu: {}
      faults: []
      then: { alerts: [] }

- scenario: files and disks have alerts of their own
  cases:
    - FRR without BGP: { files: { daemons: "bgpd=no\n" }, alerts: [BgpDaemonEnabled], asks_bgp: 0 }
      wrong interfaces: { files: { interfaces: "error: vlan14: no such bridge" }, alerts: [Ifreload], asks_bgp: 1 }
      a file cut off: { files: { frr.conf: router }, alerts: ["FileIsValid {dpu}/frr.conf"], asks_bgp: 1 }
      a file that is gone: { files: { frr.conf: null }, alerts: ["FileExists {dpu}/frr.conf"], asks_bgp: 1 }
      a full disk:
        files: { df: "Filesystem Size Used Avail Use% Mounted on\n/dev/sda1 10G 5G 5G 97% /\n" }
        alerts: [DpuDiskUtilizationCritical]
        asks_bgp: 1
  settings: *hbn
  files: *files
  steps:
    - files: $files
      then: { alerts: $alerts, probed: { bgp summary: $asks_bgp } }
    - files: *files
      then: { alerts: [] }

- scenario: while HBN is away nothing is tried, and its start ends no pause because there is none
  cases:
    - the same agent: { restart: false }
      a new agent: { restart: true }
    - the same container: { id: 261210ade8e2 }
      a new container: { id: two }
  settings: { <<: *hbn, period: { loop_secs: 30, longest_backoff_secs: 300 } }
  files: *files
  steps:
    - dpu: { container: { state: "" } }
      controller: Unavailable
      restart: $restart
    - controller: V2
      passes: 3
      then: { commands: [], error: none, alerts: [ContainerExists] }
    # Only the newest configuration is applied.
    - dpu: { container: { id: $id } }
      files: { nv: null, services.json: null, kea-dhcp4.running: null }
      then: { reported: V2, runs: V2, alerts: [], ran: { config replace: 1, "--confirm 1s": 1 } }

- scenario: NVUE that starts after its container causes no pause
  settings: { <<: *hbn, period: { loop_secs: 30, longest_backoff_secs: 300 } }
  files: *files
  steps:
    - controller: V2
      faults: [{ on: diff, complains: "Error: Could not connect to nvued." }]
      passes: 2
      then: { error: Could not connect to nvued }
    - faults: []
      then: { reported: V2, runs: V2 }

- scenario: an NVUE that fails at everything has refused nothing, whatever it says
  settings: { period: { loop_secs: 30, longest_backoff_secs: 300 } }
  steps:
    - controller: V2
      faults:
        - { on: diff, complains: "Error: Failed to connect to NVUE" }
        - { on: show, complains: "Error: Failed to connect to NVUE" }
      passes: 2
      then: { error: Failed to connect }
    - faults: []
      then: { reported: V2, runs: V2, alerts: [] }

- scenario: an HBN that goes away with its files causes no pause, although no command names its container
  settings:
    hbn: { root_dir: "{dpu}", nvue_file: /nvue.yaml, policy_dir: /etc/cumulus/acl/policy.d }
    period: { loop_secs: 30, longest_backoff_secs: 300 }
  steps:
    - controller: V2
      files: { etc/frr: null, etc/network: null }
      faults:
        - { on: diff, complains: no such container }
        - { on: replace, complains: no such container }
        - { on: show, complains: no such container }
        - { on: revisions, complains: no such container }
      passes: 2
      then: { error: no such container, reported: nothing }
    - faults: []
      then: { reported: V2, runs: V2, files: { etc/frr/frr.conf: NVUE does not expect edits } }

- scenario: a service that an apply has restarted is looked at again soon
  settings: { <<: *hbn, period: { loop_secs: 30, longest_backoff_secs: 300 } }
  files: *files
  steps:
    - controller: V2
      dpu: { services: { nl2doca: STARTING } }
      then: { alerts: [ServiceRunning nl2doca], next_within_secs: 2 }

- scenario: HBN that was started again is reached by its new id
  settings: *hbn
  files: *files
  steps:
    - dpu: { container: { id: two } }
      then: { healthy: true }
    - controller: V2
      then: { reported: V2, runs: V2 }

- scenario: a new container that has lost its configuration is configured before anything is reported
  settings: *hbn
  files: *files
  steps:
    - dpu: { container: { id: two } }
      files: { nv: null }
      then: { reported: V1, runs: V1, ran: { restart kea-dhcp4: 1 } }
    - dpu: { container: { id: three } }
      files: { nv: null }
      faults: [{ on: diff, says: "Error: Could not connect to nvued." }]
      then: { reported: nothing }
