# From the controller's answer to the report, when all goes well, and what the agent keeps when it does not.
#
# `V1`, `V2`, … are configurations of one admin network: V1 has the loopback address 192.0.2.11 and the host address
# 198.51.100.49, V2 those that follow, and so on. Each scenario starts on a DPU that runs V1, unless it says otherwise.

- scenario: the first pass configures and acknowledges
  start: nothing
  steps:
    - controller: V3
      then:
        healthy: true
        commands:
          - cl-acltool -i
          - kea-dhcp4 -t DPU/kea-dhcp4.conf.new
          - nv config diff
          - nv config replace DPU/nvue.yaml
          - nv config diff
          - nv config apply --confirm 1s -y
          - supervisorctl restart kea-dhcp4
          - nv config apply 2 --confirm-yes
        runs: V3
        reported: V3
        error: none
        alerts: []
        report:
          /interfaces/0/addresses: [198.51.100.51]
          /interfaces/1: null
          /dpu_health/source: forge-dpu-agent
          /dpu_health/successes:
            - { id: BgpPeeringTor, target: p0_if }
            - { id: BgpPeeringTor, target: p1_if }
            - { id: BgpStats, target: null }
            - { id: ControlPlanePolicy, target: null }
            - { id: DhcpServer, target: null }
            - { id: UplinkState, target: p0_if }
            - { id: UplinkState, target: p1_if }

- scenario: an unchanged answer runs nothing and writes nothing
  steps:
    - {}
    - passes: 3
      then: { commands: [], probes: [supervisorctl status kea-dhcp4, vtysh -c show bgp summary json], written: [], reports: 1 }

- scenario: a change counts as healthy only after a while
  start: nothing
  settings: { period: { post_config_check_secs: 60, loop_secs: 120, longest_backoff_secs: 120 } }
  steps:
    # The end of the wait is reported at once.
    - controller: V1
      then:
        reported: V1
        alerts: [PostConfigCheckWait]
        report: { /dpu_health/alerts/0/classifications: [PreventAllocations, PreventHostStateChanges] }
        next_within_secs: 60

- scenario: the wait after a change ends by itself
  start: nothing
  settings: { period: { post_config_check_secs: 3, loop_secs: 30, longest_backoff_secs: 60 } }
  steps:
    - controller: V1
      then: { reported: V1 }
    - in_time: true
      then: { healthy: true, alerts: [] }
    # A version alone is no change.
    - controller: { like: V1, change: { /managed_host_config_version: V2-T2 } }
      then: { healthy: true, reported: V2 }

- scenario: a controller that fails changes nothing
  cases:
    - Unavailable: { error: Unavailable }
      Internal: { error: Internal }
      Unknown: { error: Unknown }
      Unauthenticated: { error: Unauthenticated }
      DeadlineExceeded: { error: DeadlineExceeded }
  steps:
    - controller: $error
      then: { commands: [], runs: V1 }

- scenario: a DPU that the site does not know is isolated until the site knows it again
  steps:
    - controller: NotFound
      then: { runs: isolated, reports: 0 }
    - then: { commands: [], runs: isolated, reports: 0 }
    - controller: V1
      then: { runs: V1, reported: V1 }

- scenario: a restart without a controller keeps what ran
  steps:
    - controller: Unavailable
      restart: true
      then:
        # That there is no difference is believed only where NVUE shows what runs.
        commands:
          - cl-acltool -i
          - nv config diff
          - nv config replace DPU/nvue.yaml
          - nv config diff
          - nv config diff empty 3
          - nv config diff empty applied
          - nv config detach
        runs: V1

- scenario: a restart without a controller puts right what somebody changed
  steps:
    - controller: Unavailable
      files: { other.yaml: "- set: {}" }
      somebody: ["nv config replace {dpu}/other.yaml", nv config apply -y]
      restart: true
      then:
        commands:
          - cl-acltool -i
          - nv config diff
          - nv config replace DPU/nvue.yaml
          - nv config diff
          # It has passed its trial before.
          - nv config apply -y
          - supervisorctl restart kea-dhcp4
        runs: V1

- scenario: what NVUE has forgotten in a boot is applied again
  steps:
    - files: { empty.yaml: "- set: {}" }
      somebody: ["nv config replace {dpu}/empty.yaml", nv config apply -y]
      restart: true
      then: { reported: V1, runs: V1 }
    # Until NVUE has been asked, nothing is known to run.
    - faults: [{ on: diff, says: "Error: Could not connect to nvued." }]
      restart: true
      then: { reported: nothing }

- scenario: a restart while isolated stays isolated
  steps:
    - controller: NotFound
    - controller: Unavailable
      restart: true
      then: { runs: isolated }

- scenario: an answer that cannot be used keeps the last good one
  steps:
    - controller: { like: V2, change: { /network_virtualization_type: 99 } }
      passes: 2
      then: { error: network_virtualization_type, reported: V1, runs: V1 }
    - controller: { like: V3, change: { /use_admin_network: false, /admin_interface: null } }
      passes: 2
      then: { error: tenant_interfaces, reported: V1, runs: V1 }
    # The bad answer is not what a restart goes on with.
    - controller: Unavailable
      restart: true
      then: { runs: V1 }
    - controller: V4
      then: { error: none, reported: V4, runs: V4 }

- scenario: numbers that are not known are no zeros
  cases:
    - virtualization: { change: { /network_virtualization_type: 99 }, error: [network_virtualization_type, "99"] }
      isolation: { change: { /vpc_isolation_behavior: 99 }, error: [vpc_isolation_behavior, "99"] }
      a function:
        change: { /use_admin_network: false, /tenant_interfaces: [{ function_type: 99 }] }
        error: ["tenant_interfaces[0].function_type", "99"]
  steps:
    # Health goes on while a configuration is not usable.
    - controller: { like: V2, change: $change }
      then: { error: $error, runs: V1, report: { /dpu_health/successes/0/id: BgpPeeringTor } }

- scenario: HBN that comes back empty is configured again
  steps:
    - dpu: { bgp: { daemon: all_down } }
      then:
        commands: []
        report: { /dpu_health/alerts/0/message: { has: failed to connect to any daemons } }
    # It has forgotten what it ran.
    - dpu: {}
      files: { nv: null }
      then: { reported: nothing }
    - then: { ran: { restart kea-dhcp4: 1 }, runs: V1, reported: V1 }
    - then: { commands: [] }

- scenario: a restart of the agent does not hide that HBN was away
  cases:
    - while HBN is silent: { bgp: { daemon: all_down } }
      when HBN has just answered again: { bgp: {} }
  steps:
    - dpu: { bgp: { daemon: all_down } }
    - dpu: { bgp: $bgp }
      then: { ran: { restart kea-dhcp4: 0 } }
    - dpu: {}
      files: { services.json: null, kea-dhcp4.running: null }
      restart: true
      then: { ran: { restart kea-dhcp4: 1 }, reported: V1 }
    - restart: true
      then: { ran: { restart kea-dhcp4: 0 }, reported: V1 }

- scenario: templates at fault keep what runs, and never keep a host from being cut off
  cases:
    - one that does not parse:
        files: { templates/nvue/base.nv.j2: "{% if %}" }
        fault: { has: "nvue/base.nv.j2, line 1" }
        again: { error: "nvue/base.nv.j2, line 1", reported: nothing }
      one of the DHCP server:
        files: { templates/dhcp/kea-dhcp4.json.j2: "{{ networkz }}" }
        fault: { has: "dhcp/kea-dhcp4.json.j2, line 1" }
        again: { error: "dhcp/kea-dhcp4.json.j2, line 1", reported: nothing }
      a name that is not there:
        files: { templates/nvue/isolated.nv.j2: "evpn enable = {{ evpm }}\n" }
        fault: { has: "nvue/isolated.nv.j2, line 1" }
        again: { error: none, reported: V1, runs: V1 }
      a key that NVUE does not know:
        files: { templates/nvue/isolated.nv.j2: "evpn enabled = on\n" }
        fault: { has: "nvue/isolated.nv.j2, line 1: /evpn/enabled" }
        again: { error: none, reported: V1, runs: V1 }
  steps:
    - files: $files
      settings: { templates: { dir: "{dpu}/templates" } }
      then: { runs: V1 }
    - controller: NotFound
      passes: 2
      then: { runs: isolated, status: { /error: $fault } }
    # The site that knows the DPU again hears of the fault, if it still matters.
    - controller: V1
      then: $again

- scenario: an instance's configuration is acknowledged once it runs
  steps:
    - controller: { like: V1, change: { /instance: { config_version: V1-T1 } } }
      then: { report: { /instance_config_version: V1-T1 } }
    - controller: { like: V2, change: { /instance: { config_version: V2-T2 } } }
      faults: [{ on: replace, says: "Error: no" }]
      then: { report: { /instance_config_version: V1-T1 } }
    - faults: []
      then: { report: { /instance_config_version: V2-T2 } }
