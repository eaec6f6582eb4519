# Changes of the shipped templates, and what the proof of the walls says to them. See proof.rs for the site.

- {what: the shipped ones, on: etv}
- {what: the shipped ones, on: fnn}
- {what: the shipped ones, on: quarantined}
- {what: the shipped ones, on: isolated}

- what: no list is attached
  on: etv
  replace: ["{{ name }} inbound", ""]
  refused: "on pf0hpf_if, the end of the lists passes a packet to a closed destination: tcp from 10.20.0.3 port 49152 to 10.23.0.80 port 82"
- what: the lists are for the DPU's own ports
  on: fnn
  replace: ["{{ name }} inbound", "{{ name }} inbound control-plane"]
  refused: the end of the lists passes
- what: the lists of IPv6 are left out
  on: fnn
  replace: ["{% for name in port.inbound %}", "{% for name in port.inbound if name[-4:] != 'ipv6' %}"]
  refused: "to 2001:db8::1 port 22"
- what: the source check is left out
  on: etv
  replace: ["{% for name in port.inbound %}", "{% for name in port.inbound if name[:5] != 'p0000' %}"]
  refused: passes a source address that is not the host's
- what: a service is open on every port
  on: etv
  replace: ["{% if rule.destination_port is not none %}", "{% if false %}"]
  refused: "rule 1 of list `p0001_0_services_ipv4` passes a packet to a closed destination: tcp from 10.20.0.3 port 49152 to 10.23.0.80 port 82"
- what: the walls hold only for packets on their last hop
  on: etv
  replace: ["{% if rule.destination %}", "{% if rule.destination and rule.action == 'deny' %}rule {{ rule.number }} match ip ttl = 1\n{% endif %}\n{% if rule.destination %}"]
  refused: passes a packet to a closed destination

- what: one address and port of another tenant, before the walls
  on: etv
  add: |
    [acl a_first]
    type = ipv4
    rule 7 action permit
    rule 7 match ip source-ip = 10.20.0.0/24
    rule 7 match ip dest-ip = 10.22.9.17
    rule 7 match ip protocol = udp
    rule 7 match ip dest-port 4711
    []
    interface pf0hpf_if acl a_first inbound
  refused: "rule 7 of list `a_first` passes a packet to a closed destination: udp from 10.20.0.3 port 49152 to 10.22.9.17 port 4711"
- what: the admin network, by a list on the SVI
  on: etv
  add: |
    acl a_first type = ipv4
    acl a_first rule 1 action permit
    acl a_first rule 1 match ip dest-ip = 10.180.60.0/23
    interface vlan100 acl a_first inbound
  refused: to 10.180.60.1 port 22
- what: a permit of everything, after the walls
  on: etv
  add: |
    acl z_last type = ipv4
    acl z_last rule 1 action permit
    interface pf0hpf_if acl z_last inbound
- what: a permit before the walls, of which earlier denies leave nothing that is closed
  on: fnn
  add: |
    [acl a_first]
    type = ipv4
    rule 1 action log
    rule 2 action deny
    rule 2 match ip protocol = tcp
    rule 2 match ip dest-port 0:1023
    rule 3 action deny
    rule 3 match ip protocol = tcp
    rule 3 match ip dest-ip = 10.22.0.0/16
    rule 3 match ip dest-port 1024:65535
    rule 4 action permit
    rule 4 match ip protocol = tcp
    rule 4 match ip source-ip = 10.20.0.0/24
    rule 4 match ip dest-ip = 10.22.0.0/24
    []
    interface pf0hpf_if acl a_first inbound
- what: the same with one port between the denies
  on: fnn
  add: |
    [acl a_first]
    type = ipv4
    rule 2 action deny
    rule 2 match ip protocol = tcp
    rule 2 match ip dest-port 0:1023
    rule 3 action deny
    rule 3 match ip protocol = tcp
    rule 3 match ip dest-port 1025:65535
    rule 4 action permit
    rule 4 match ip protocol = tcp
    rule 4 match ip source-ip = 10.20.0.0/24
    rule 4 match ip dest-ip = 10.22.0.0/24
    []
    interface pf0hpf_if acl a_first inbound
  refused: to 10.22.0.1 port 1024
- what: packets are mirrored after the walls
  on: etv
  add: |
    acl z_last type = ipv4
    acl z_last rule 1 action erspan dest-ip = 10.22.0.2
    interface pf0hpf_if acl z_last inbound
  refused: has the action `erspan`

- what: the port is in another VLAN
  on: etv
  replace: ["br_default access = {{ port.vlan }}", "br_default access = 16"]
  refused: pf0hpf_if is in VLAN 16
- what: its VLAN has another tenant's VNI
  on: etv
  replace: ["vni {{ port.vni }}", "vni 10003"]
  refused: pf0hpf_if is in VNI 10003
- what: a further port is bridged
  on: etv
  add: interface pf0vf3_if bridge domain br_default access = 100
  refused: pf0vf3_if is up and in a network although the site has not configured it
- what: a routed port is in the underlay
  on: fnn
  replace: ["ip vrf = {{ port.vrf }}", ""]
  refused: pf0hpf_if is in VRF default instead of vpc_10000
- what: another VPC's routes are imported
  on: fnn
  add: vrf vpc_10000 router bgp route-import from-evpn route-target 64512:10002
  refused: VRF vpc_10000 imports route target 64512:10002
- what: the whole default VRF is imported
  on: fnn
  add: vrf vpc_10000 router bgp address-family ipv4-unicast route-import from-vrf list default
  refused: VRF vpc_10000 imports any route of the default VRF
- what: the default route is imported although the profile has no leaks
  on: fnn
  add: |
    router policy prefix-list L rule 1 action = permit
    router policy prefix-list L rule 1 match 0.0.0.0/0
    router policy route-map M rule 1 action permit
    router policy route-map M rule 1 match type = ipv4
    router policy route-map M rule 1 match ip-prefix-list = L
    [vrf vpc_10000 router bgp address-family ipv4-unicast route-import from-vrf]
    list default
    route-map = M
  refused: VRF vpc_10000 imports routes in 0.0.0.0/0 of the default VRF
- what: another VRF imports the VPC's routes
  on: fnn
  add: vrf other router bgp address-family ipv4-unicast route-import from-vrf list vpc_10000
  refused: imports the routes of VRF vpc_10000
- what: a route of the VPC leads to an uplink
  on: fnn
  add: |
    vrf vpc_10000 router static 10.70.0.0/16 address-family = ipv4-unicast
    vrf vpc_10000 router static 10.70.0.0/16 via p0_if type = interface
  refused: VRF vpc_10000 has a route to 10.70.0.0/16 through VRF default
- what: a route of the underlay leads to the host
  on: fnn
  add: |
    vrf default router static 10.20.0.0/24 address-family = ipv4-unicast
    vrf default router static 10.20.0.0/24 via pf0hpf_if type = interface
  refused: VRF default has a route to 10.20.0.0/24 through VRF vpc_10000
- what: the VPC has a session with the switch
  on: fnn
  add: |
    vrf vpc_10000 router bgp neighbor p0_if type = unnumbered
    vrf vpc_10000 router bgp neighbor p0_if remote-as = external
  refused: has a BGP session on p0_if
- what: the host may announce anything
  on: fnn
  replace: ["{{ let_in(11, type, list, 65101) }}\nrule 65535 action deny", "{{ let_in(11, type, list, 65101) }}\nrule 65535 action permit"]
  refused: the host at 10.20.0.3 can announce any route
- what: the host may announce another tenant's addresses
  on: etv
  add: |
    router policy prefix-list dpu_from_instance rule 5 action = permit
    router policy prefix-list dpu_from_instance rule 5 match 10.22.0.0/16 min-prefix-len = 32
  refused: the host at 10.20.0.3 can announce routes in 10.22.0.0/16
- what: the host has an EVPN session
  on: etv
  add: vrf default router bgp peer-group tenant address-family l2vpn-evpn enable = on
  refused: the host at 10.20.0.3 has an EVPN session
- what: an uplink is in the host's VLAN
  on: etv
  add: interface p0_if bridge domain br_default access = 100
  refused: p0_if is in the host's VLAN 100
- what: an uplink carries all VLANs
  on: etv
  add: interface p0_if bridge domain br_default
  refused: p0_if is in the host's VLAN 100
- what: an uplink is in the VPC's VRF
  on: fnn
  add: interface p0_if ip vrf = vpc_10000
  refused: p0_if is in VRF vpc_10000
- what: the segment imports another one's route target
  on: etv
  add: evpn vni 10001 route-target import 64512:10003
  refused: VNI 10001 has route target 64512:10003
- what: broadcasts go to a further VTEP
  on: etv
  add: bridge domain br_default vlan 100 vni 10001 flooding head-end-replication 10.180.62.99
  refused: broadcasts are flooded to 10.180.62.99
- what: a list of MAC addresses permits everything first
  on: etv
  add: |
    acl a_first type = mac
    acl a_first rule 1 action permit
    interface pf0hpf_if acl a_first inbound
  refused: passes frames whatever their IP addresses are
- what: a description and a route of the DPU itself
  on: fnn
  add: |
    interface pf0hpf_if description = tenant
    vrf default router static 192.0.2.0/24 address-family = ipv4-unicast
    vrf default router static 192.0.2.0/24 via p0_if type = interface

- what: a quarantined port stays up
  on: quarantined
  replace: ["{% if quarantined %}", "{% if false %}"]
  refused: "although its host is quarantined: an ARP request would pass"
- what: an isolated host gets an address
  on: isolated
  add: interface pf0vf0_if ip address 10.180.60.1/24
  refused: pf0vf0_if is up and in a network although its host is isolated

- {what: the shipped ones with a group, on: etv, narrowed: true}
- {what: the shipped ones with a group, on: fnn, narrowed: true}
- what: the lists towards the host are left out
  on: etv
  narrowed: true
  replace: ["{{ name }} outbound", ""]
  refused: the end of the lists passes a packet that a quarantine, an override or the group denies
- what: a port that the group does not let in
  on: fnn
  narrowed: true
  add: |
    acl a_first type = ipv4
    acl a_first rule 1 action permit
    acl a_first rule 1 match ip protocol = tcp
    acl a_first rule 1 match ip dest-port 22
    interface pf0hpf_if acl a_first outbound
  refused: "rule 1 of list `a_first` passes a packet that a quarantine, an override or the group denies"
- what: mail to one server outside, before the site's override
  on: etv
  narrowed: true
  add: |
    acl a_first type = ipv4
    acl a_first rule 1 action permit
    acl a_first rule 1 match ip source-ip = 10.20.0.0/24
    acl a_first rule 1 match ip dest-ip = 198.51.100.25
    acl a_first rule 1 match ip protocol = tcp
    interface pf0hpf_if acl a_first inbound
  refused: "to 198.51.100.25 port 25"
- what: hosts announce any number of routes
  on: etv
  narrowed: true
  replace: ["prefix-limits inbound maximum = {{ host_route_limit }}", ""]
  refused: can announce more than `host_route_limit`, 256 routes

- what: sessions from a whole range
  on: etv
  add: vrf default router bgp dynamic-neighbor listen-range 10.20.0.0/24 peer-group = underlay
  refused: takes BGP sessions from all of 10.20.0.0/24
- what: an unnumbered session on the SVI
  on: etv
  add: |
    vrf default router bgp neighbor vlan100 type = unnumbered
    vrf default router bgp neighbor vlan100 peer-group = underlay
  refused: unnumbered BGP session on vlan100
- what: a session without a filter with another address of the VPC
  on: etv
  add: |
    vrf default router bgp neighbor 10.20.0.77 type = numbered
    vrf default router bgp neighbor 10.20.0.77 remote-as = external
  refused: the host at 10.20.0.77 can announce
