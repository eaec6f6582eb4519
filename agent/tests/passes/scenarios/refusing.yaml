# What becomes of a change that NVUE or the DHCP server does not take, or takes in a strange way.

- scenario: a refusal leaves the previous configuration whole
  cases:
    - no configuration:
        fault: { on: replace, complains: "Error: 'set' operation values must not be 'null'." }
        error: [must not be 'null', the previous configuration stays]
      an error with exit status 0:
        fault: { on: apply, says: "Invalid config [rev_id: 8]\n  Config invalid at interface.x: no\n", exit: 0 }
        error: [interface.x, the previous configuration stays]
      a question that nobody answers:
        fault: { on: apply, says: "Warning: new name\n\nAre you sure? [y/N] ", exit: 0 }
        error: [a question, the previous configuration stays]
  steps:
    - controller: V2
      faults: [$fault]
      then:
        healthy: false
        error: $error
        reported: V1
        runs: V1
        # The former file is back, the refused one is kept aside, and nothing of ours is left behind in NVUE.
        files: { nvue.yaml: 192.0.2.11, nvue.yaml.error: 192.0.2.12 }
        pending: false
    - faults: []
      then: { healthy: true, reported: V2, runs: V2, pending: false }

- scenario: a first configuration that is refused leaves no file and no version
  start: nothing
  steps:
    - controller: V1
      faults: [{ on: apply, says: "Invalid config [rev_id: 1]" }]
      then:
        reported: nothing
        error: "Invalid config"
        report: { /instance_network_config_version: null }
        alerts: [BgpPeeringTor p0_if, BgpPeeringTor p1_if, NetworkConfig]
        files: { nvue.yaml: null }
        dhcp: stopped

- scenario: where there is no former configuration, none is said to stay
  cases:
    - refused: { hbn: {} }
      no such command: { hbn: { nv: [/nonexistent/nv] } }
  start: nothing
  settings: { hbn: $hbn }
  steps:
    - controller: V1
      faults: [{ on: apply, says: "Invalid config [rev_id: 1]" }]
      then: { error: there is no former configuration, reported: nothing }

- scenario: what NVUE could not prepare is refused
  steps:
    - controller: V2
      faults: [{ on: apply, says: "Failed to prepare to apply\n  no space left\n" }]
      then: { error: the previous configuration stays, reported: V1, runs: V1, ran: { nv config apply -y: 0 } }

- scenario: an apply that broke off is done again even if NVUE sees nothing to do
  steps:
    - controller: V2
      faults: [{ on: apply, does: for_good, says: "Failed to apply [rev_id: 2]\n  frr did not reload\n" }]
      then: { reported: nothing }
    # Not even a restart forgets it. NVUE gets another revision first.
    - faults: []
      restart: true
      then: { reported: V2, runs: V2, ran: { nv config apply -y: 2 } }
    - then: { commands: [] }

- scenario: what runs already is acknowledged without an apply
  # An agent that watches NVUE's files has those written again, as in mending.yaml.
  settings: { period: { drift_check_secs: 0 } }
  steps:
    # An agent without any memory, on a DPU that runs what is desired.
    - files: { state: null }
      restart: true
      then: { reported: V1, ran: { nv config detach: 1, apply: 0 } }

- scenario: secrets that NVUE masks are applied once
  steps:
    # What is known to run is not applied again for a mask.
    - dpu: { nv: { masked_secret: true } }
      restart: true
      passes: 2
      then: { ran: { apply: 0 } }
    # A changed secret is only seen as a mask, and must be applied all the same.
    - controller: V2
      then: { reported: V2, ran: { apply --confirm 1s: 1 } }
    - then: { reported: V2, ran: { apply --confirm 1s: 0 } }

- scenario: a foreign revision is detached first
  steps:
    - files: { other.yaml: "- set: { system: { hostname: stranger } }" }
      somebody: ["nv config replace {dpu}/other.yaml"]
      controller: V2
      then:
        commands:
          - kea-dhcp4 -t DPU/kea-dhcp4.conf.new
          - nv config diff
          - nv config detach
          - nv config replace DPU/nvue.yaml
          - nv config diff
          - nv config apply --confirm 1s -y
          - supervisorctl restart kea-dhcp4
          - nv config apply 4 --confirm-yes
        reported: V2
        runs: V2

- scenario: DHCP and NVUE move together or not at all
  cases:
    - check:
        fault: { on: dhcp_check, complains: syntax error in line 3 }
        error: syntax error in line 3
      start:
        fault: { on: dhcp_start, complains: no such interface, given: 198.51.100.50 }
        error: no such interface
  steps:
    - controller: V2
      faults: [$fault]
      then: { error: $error, reported: V1, runs: V1, files: { kea-dhcp4.conf: 198.51.100.49 } }
    - faults: []
      then: { reported: V2, runs: V2 }

- scenario: the DHCP server listens again whenever NVUE changed
  steps:
    # Another loopback address; nothing of it is in the DHCP server's file.
    - controller:
        like: V1
        change: { /managed_host_config/loopback_ip: 192.0.2.12, /managed_host_config_version: V2-T2 }
      then:
        commands:
          - nv config diff
          - nv config replace DPU/nvue.yaml
          - nv config diff
          - nv config apply --confirm 1s -y
          - supervisorctl restart kea-dhcp4
          - nv config apply 3 --confirm-yes
        reported: V2
    # A change that is taken back makes interfaces a second time.
    - controller:
        like: V1
        change: { /managed_host_config/loopback_ip: 192.0.2.13, /managed_host_config_version: V3-T3 }
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.13/32] } }
      then:
        commands:
          - nv config diff
          - nv config replace DPU/nvue.yaml
          - nv config diff
          - nv config apply --confirm 1s -y
          - supervisorctl restart kea-dhcp4
          - nv config apply 4 --confirm-no
          - supervisorctl restart kea-dhcp4
        reported: V2

- scenario: a DHCP server that has not followed back must do so before the former version is acknowledged
  cases:
    - the same agent: { restart: false }
      another agent: { restart: true }
  steps:
    - controller: V2
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32] } }
      faults: [{ on: dhcp_start, complains: no such interface, given: 198.51.100.49 }]
      then: { error: the DHCP server could not be restored, reported: nothing, dhcp: V2 }
    - controller: V1
      restart: $restart
      then: { reported: nothing, dhcp: V2 }
    - faults: []
      then: { reported: V1, runs: V1, files: { state/applied/dhcp-before.json: null } }
    - then: { ran: { supervisorctl restart kea-dhcp4: 0 } }

- scenario: a DHCP server that has not listened again is asked again under the former version
  steps:
    - controller:
        like: V1
        change: { /managed_host_config/loopback_ip: 192.0.2.12, /managed_host_config_version: V2-T2 }
      faults: [{ on: dhcp_start, complains: no such interface }]
      then: { error: the DHCP server could not be restored, reported: nothing }
    - controller: V1
      faults: []
      then: { reported: V1, ran: { supervisorctl restart kea-dhcp4: 1 } }

- scenario: a DHCP server that is to stop goes on while the change is refused
  cases:
    - by NVUE: { fault: { on: apply, says: "Invalid config [rev_id: 8]\n" } }
      by the DHCP server: { fault: { on: dhcp_stop, does: all, complains: cannot stop } }
      at the confirmation: { fault: { on: confirm, complains: "Error: no" } }
  steps:
    - controller: { like: V2, change: { /is_primary_dpu: false } }
      faults: [$fault]
      then: { error: the previous configuration, reported: V1, runs: V1 }
    - faults: []
      then: { reported: V2, dhcp: stopped }

- scenario: other content under the same version is applied
  steps:
    - controller: { like: V2, change: { /managed_host_config_version: V1-T1 } }
      then: { reported: V1, runs: V1, files: { kea-dhcp4.running: 198.51.100.50 } }

- scenario: a DHCP file that somebody changed is put right
  steps:
    - files: { kea-dhcp4.conf: "{}" }
      then:
        commands: [kea-dhcp4 -t DPU/kea-dhcp4.conf.new, supervisorctl restart kea-dhcp4]
        runs: V1

- scenario: a change that cuts the DPU off is taken back
  cases:
    - p0: { uplink: p0_if, error: [no BGP session on p0_if, the previous configuration is back] }
      p1: { uplink: p1_if, error: [no BGP session on p1_if, the previous configuration is back] }
  steps:
    - controller: V2
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.12/32], cut: [$uplink] } }
      then: { error: $error, reported: V1, runs: V1 }
    - dpu: {}
      then: { reported: V2, runs: V2 }

- scenario: an uplink that was down before a change need not be up after it
  steps:
    - dpu: { bgp: { peers: { p1_if: Idle } } }
      controller: V2
      then: { reported: V2, runs: V2 }

- scenario: a release without trials applies at once
  steps:
    - controller: V2
      faults: [{ on: apply, complains: "Error: Invalid option: --confirm", times: 1 }]
      then: { reported: V2, runs: V2, ran: { nv config apply -y: 1 } }

- scenario: isolating goes as far as it can
  steps:
    - controller: NotFound
      faults: [{ on: dhcp_stop }]
      then: { nvue: isolated, dhcp: V1 }
    - faults: []
      then: { runs: isolated }
    - then: { commands: [] }

- scenario: a password that NVUE quotes is not told on
  steps:
    - controller: { like: V2, change: { /bgp_leaf_session_password: canary-Zq7-bgp } }
      faults: [{ on: apply, says: "Invalid config [rev_id: 8]\n  password canary-Zq7-bgp is too weak\n" }]
      then: { error: password *** is too weak, secret: canary-Zq7-bgp }

- scenario: nor is the password of a former configuration that cannot be restored
  settings: { hbn: { confirm_secs: 0 } }
  steps:
    - controller:
        like: V2
        change:
          /bgp_leaf_session_password: canary-Zq7-bgp
          /network_virtualization_type: 5
          /datacenter_asn: 65000
          /routing_profile: {}
          /admin_interface/vni: 1014
          /admin_interface/vpc_vni: 2014
          /admin_interface/svi_ip: 198.51.100.2/24
      then: { error: none }
    - controller: V3
      faults:
        - { on: dhcp_start, complains: no such interface, given: 198.51.100.51 }
        - { on: apply, says: "Invalid config [rev_id: 8]\n  password canary-Zq7-bgp is too weak\n", given: canary-Zq7-bgp }
      then: { error: password *** is too weak, secret: canary-Zq7-bgp }

- scenario: a change that was refused is not tried at each pass, unless somebody hurries
  settings: { period: { loop_secs: 30, longest_backoff_secs: 60 } }
  steps:
    - controller: V2
      faults: [{ on: apply, says: "Invalid config [rev_id: 8]" }]
      then: { ran: { config replace: 1 }, error: NVUE refused }
    # The error stays while nothing is tried.
    - passes: 2
      then: { commands: [], error: NVUE refused, reported: V1 }
    # Whoever put it right need not wait.
    - faults: []
      hurried: true
      then: { reported: V2, runs: V2 }
