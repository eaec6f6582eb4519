# The DHCP server's sockets on the host's ports. `hbn` stands for a way into HBN, where `ip`, `ss` and `sysctl` are files.

- scenario: a port with carrier and without a socket of the server is an alert
  cases:
    - its own socket: { alerts: [], flag: LOWER_UP, ss: 'p_raw UNCONN 0 0 *:vlan14 * users:(("kea-dhcp4",pid=7,fd=9))' }
      one of a process that cannot be seen: { alerts: [], flag: LOWER_UP, ss: "p_raw UNCONN 0 0 [2048]:vlan14 *" }
      a UDP socket on the device: { alerts: [], flag: LOWER_UP, ss: "udp UNCONN 0 0 0.0.0.0%vlan14:67 0.0.0.0:*" }
      none: { alerts: [DhcpServer vlan14], flag: LOWER_UP, ss: "" }
      one on another port:
        alerts: [DhcpServer vlan14]
        flag: LOWER_UP
        ss: 'p_raw UNCONN 0 0 *:vlan140 * users:(("kea-dhcp4",pid=7,fd=9))'
      one of another daemon:
        alerts: [DhcpServer vlan14]
        flag: LOWER_UP
        ss: 'p_raw UNCONN 0 0 *:vlan14 * users:(("neighmgrd",pid=7,fd=9))'
      the host is off: { alerts: [], flag: NO-CARRIER, ss: "" }
  settings: &hbn { hbn: { nv: [sh, "{dpu}/hbn", "{bin}/nv"] } }
  files: &files
    flag: NO-CARRIER
    hbn: |
      export DPU_DIR="$(dirname "$0")"
      case $1 in
          ip) printf '[{}, {"ifname": "vlan14", "master": "vpc_2014", "flags": ["UP", "%s"]}]' "$(cat "$DPU_DIR/flag")" ;;
          ss) cat "$DPU_DIR/ss" ;;
          sysctl) echo "0 $*" >>"$DPU_DIR/journal" ;;
          *) exec "$@" ;;
      esac
  steps:
    - files: { flag: $flag, ss: $ss }
      then: { reported: V1, alerts: $alerts }

- scenario: Kea may bind to an address in a VRF before it starts
  settings: *hbn
  files: *files
  steps:
    - controller: V2
      then: { ran: { sysctl: 0 } }
    - controller:
        like: V3
        change:
          /network_virtualization_type: 5
          /datacenter_asn: 65000
          /routing_profile: {}
          /admin_interface/vni: 1014
          /admin_interface/vpc_vni: 2014
          /admin_interface/svi_ip: 198.51.100.2/24
      then: { reported: V3, ran: { sysctl -w net.ipv4.ip_nonlocal_bind=1: 1 } }

- scenario: a quarantined host needs no socket
  settings: *hbn
  files: *files
  steps:
    - controller: { like: V2, change: { /managed_host_config/quarantine_state: { mode: 0 } } }
      files: { flag: LOWER_UP, ss: "" }
      then: { reported: V2, alerts: [] }
