# Uplinks and their sessions, with and without `vtysh`, and the host's own ports.

- scenario: any uplink counts towards the minimum
  cases:
    - by vtysh: { hbn: {} }
      by nv: { hbn: { vtysh: [] } }
  settings: { hbn: $hbn }
  steps:
    - controller: { like: V1, change: { /min_dpu_functioning_links: 1 } }
      dpu: { bgp: { peers: { p1_if: Active } } }
      then: { alerts: [] }
    - dpu: { bgp: { peers: { p0_if: Active } } }
      then: { alerts: [BgpPeeringTor p0_if], report: { /dpu_health/alerts/0/classifications: [PreventAllocations] } }
    - dpu: { bgp: { peers: { p0_if: Active, p1_if: Idle } } }
      then:
        alerts: [BgpPeeringTor p0_if, BgpPeeringTor p1_if]
        report:
          /dpu_health/alerts/0/classifications: &critical [PreventAllocations, PreventHostStateChanges]
          /dpu_health/alerts/1/classifications: *critical

- scenario: without vtysh, sessions come from nv
  cases:
    - none is configured: { vtysh: [] }
      none is installed: { vtysh: [/nonexistent/vtysh] }
  settings: { hbn: { vtysh: $vtysh } }
  steps:
    - controller: { like: V2, change: { /route_servers: [192.0.2.250] } }
      then: { reported: V2, alerts: [] }
    - dpu: { bgp: { peers: { 192.0.2.250: Connect }, unexpected: [192.0.2.77] } }
      then: { alerts: [BgpPeeringRouteServer 192.0.2.250, UnexpectedBgpPeer 192.0.2.77] }
    - dpu: {}
    # A trial looks at them, too.
    - controller: V3
      dpu: { bgp: { cut_while: [interface, lo, ip, address, 192.0.2.13/32] } }
      then: { error: no BGP session on p0_if, reported: V2 }

- scenario: a change must leave an EVPN session
  cases:
    - by vtysh: { hbn: {} }
      by nv: { hbn: { vtysh: [] } }
    - over the uplinks: { servers: [] }
      with a route server: { servers: [192.0.2.250] }
  settings: { hbn: $hbn }
  steps:
    - controller: { like: V2, change: { /route_servers: $servers } }
      dpu: { bgp: { peers: { 192.0.2.55: Connect } } }
      then: { reported: V2, alerts: [] }
    - controller: { like: V3, change: { /route_servers: [192.0.2.55] } }
      then: { error: [no EVPN session is left, the previous configuration is back], reported: V2, runs: V2 }
    # One that answers is enough, also if it is new.
    - controller: { like: V4, change: { /route_servers: [192.0.2.55, 192.0.2.251] } }
      then: { reported: V4, runs: V4, alerts: [BgpPeeringRouteServer 192.0.2.55] }

- scenario: a route server that was down before a change need not be up after it
  steps:
    - controller: { like: V2, change: { /route_servers: [192.0.2.250] } }
      then: { reported: V2 }
    - controller: { like: V3, change: { /route_servers: [192.0.2.250] } }
      dpu: { bgp: { peers: { 192.0.2.250: Connect } } }
      then: { reported: V3, runs: V3, alerts: [BgpPeeringRouteServer 192.0.2.250] }

- scenario: the site is told that BGP is not checked
  start: nothing
  cases:
    - nv shows no sessions: { settings: { hbn: { vtysh: [] } }, answers: { shows_state: false } }
      it is turned off: { settings: { health: { probes: [disk], df: [echo, "Filesystem Size Used Avail Use% Mounted on\n/dev/a 9G 1G 8G 9% /"] } }, answers: {} }
  settings: $settings
  answers: $answers
  steps:
    - controller: V1
      then:
        reported: V1
        alerts: [BgpStats]
        report: { /dpu_health/alerts/0/message: { has: BGP is not checked }, /dpu_health/alerts/0/classifications: [] }

- scenario: a link that is down is named
  cases:
    - by command: { rest: false }
      by REST: { rest: true }
  rest: $rest
  steps:
    - dpu: { bgp: { links_down: [p0_if] } }
      then: { alerts: [BgpPeeringTor p0_if, UplinkState p0_if] }
    - dpu: {}
      then: { alerts: [], probed: { interface: 0 } }

- scenario: a link that is down closes the gate even where sessions cannot be read
  settings: { hbn: { vtysh: [] } }
  steps:
    - dpu: { bgp: { links_down: [p0_if] } }
      faults: [{ on: show, times: 1, says: a table of tomorrow, exit: 0 }]
      then:
        alerts: [BgpPeeringTor p0_if, BgpStats, UplinkState p0_if]
        report: { /dpu_health/alerts/0/classifications: [PreventAllocations] }

- scenario: a representor that another agent has left down is set up
  start: nothing
  settings: { hbn: { representor_ip: [sh, "{dpu}/ip"] } }
  files:
    links: '[{"ifname": "pf0hpf", "flags": ["BROADCAST"]}, {"ifname": "pf0vf0", "flags": []}]'
    ip: |
      cd "$(dirname "$0")"
      [ "$1" != -j ] || exec cat links
      [ ! -e broken ] && echo "0 ip $*" >>journal
  steps:
    # Not for a configuration that does not run, and not in quarantine.
    - controller: V1
      faults: [{ on: apply, says: "Invalid config [rev_id: 2]" }]
      then: { ran: { ip link: 0 } }
    - controller: { like: V2, change: { /managed_host_config/quarantine_state: { mode: 0 } } }
      faults: []
      then: { reported: V2, alerts: [], ran: { ip link: 0 } }
    - controller: V3
      files: { broken: "" }
      then: { alerts: [HostPort pf0hpf] }
    - files: { broken: null }
      then: { alerts: [], commands: [ip link set pf0hpf up] }
    - files: { links: '[{"ifname": "pf0hpf", "flags": ["UP"]}]' }
      then: { commands: [] }
