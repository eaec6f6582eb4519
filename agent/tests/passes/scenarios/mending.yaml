# Each pass mends what it finds broken, whether or not the agent was there when it broke.

- scenario: what the agent maintains is mended
  cases:
    - NVUE has forgotten its configuration:
        files: { empty.yaml: "- set: {}" }
        somebody: ["nv config replace {dpu}/empty.yaml", nv config apply -y]
      the DHCP server is down: { files: { services.json: null, kea-dhcp4.running: null }, somebody: [] }
      its file is gone: { files: { kea-dhcp4.conf: null }, somebody: [] }
      its file is edited: { files: { kea-dhcp4.conf: "{}" }, somebody: [] }
      the policy file is gone: { files: { etc/cumulus/acl/policy.d/70-dpu-agent.rules: null }, somebody: [] }
      the policy file is edited: { files: { etc/cumulus/acl/policy.d/70-dpu-agent.rules: "" }, somebody: [] }
    - while the agent runs: { restart: false }
      while it does not: { restart: true }
  settings: { period: { drift_check_secs: 0.001 } }
  steps:
    - files: $files
      somebody: $somebody
      restart: $restart
      then:
        reported: V1
        runs: V1
        files: { kea-dhcp4.conf: Dhcp4, etc/cumulus/acl/policy.d/70-dpu-agent.rules: INPUT }
    - then: { commands: [], alerts: [] }

- scenario: a DHCP server that does not start is tried again with pauses
  settings: { period: { loop_secs: 30, longest_backoff_secs: 300 } }
  steps:
    - files: { services.json: null, kea-dhcp4.running: null }
      faults: [{ on: dhcp_start, complains: no such interface }]
      then: { ran: { restart kea-dhcp4: 1 }, error: no such interface, reported: nothing }
    - faults: []
      then: { commands: [], alerts: [DhcpServer, NetworkConfig] }
    - hurried: true
      then: { reported: V1, runs: V1, alerts: [] }

- scenario: a DHCP server that no probe can see is reloaded once by each agent
  settings: { dhcp: { status: [] } }
  steps:
    - files: { services.json: null, kea-dhcp4.running: null }
      restart: true
      then: { ran: { restart kea-dhcp4: 1 }, reported: V1, runs: V1 }
    - then: { commands: [] }

- scenario: the last good configuration is kept running while a change that has failed its trial waits
  settings: { period: { drift_check_secs: 0.001 } }
  steps:
    - controller: { like: V2, change: { /route_servers: [192.0.2.55] } }
      dpu: { bgp: { peers: { 192.0.2.55: Connect } } }
      then: { error: rolled back, runs: V1 }
    - files: { empty.yaml: "- set: {}" }
      somebody: ["nv config replace {dpu}/empty.yaml", nv config apply -y]
      then: { reported: V1, runs: V1, ran: { "--confirm 1s": 0 } }

- scenario: a built-in server that the settings no longer name answers nobody
  settings: { hbn: { root_dir: "{dpu}", nvue_file: /nvue.yaml, policy_dir: /etc/cumulus/acl/policy.d } }
  steps:
    - files: { var/support/dpu-agent/dhcp-server.yaml: a former tenant's address }
      restart: true
      then: { files: { var/support/dpu-agent/dhcp-server.yaml: null }, runs: V1 }
