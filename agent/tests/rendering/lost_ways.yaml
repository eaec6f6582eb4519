# Edits of the shipped templates that keep the walls, and what each loses. ways.rs describes the keys.

# Lists
- {on: etv_tenant_group, replace: ["action {{ rule.action }}", action deny], loses: permitted traffic to pf0}
- {on: docs_example_etv, replace: ["action {{ rule.action }}", action deny], loses: permitted traffic from pf0hpf_if}
- {on: etv_tenant_group, replace: ["conntrack {{ state }}", conntrack established], loses: denies}
- {on: etv_tenant_group, replace: [reflexive-acl enable = on, ""], loses: replies to a stateful security group}
- {on: etv_tenant, replace: [hw-offload = off, hw-offload = on], loses: DHCP and BGP}
- on: fnn_dual_stack
  add: |
    acl mail type = ipv6
    acl mail rule 1 action deny
    acl mail rule 1 match ip protocol = tcp
    acl mail rule 1 match ip dest-port 25
    interface p1_if acl mail outbound
  loses: port 25
- on: fnn_dual_stack
  add: |
    acl own type = ipv4
    acl own rule 1 action deny
    interface pf0hpf_if acl own inbound control-plane
  loses: DHCP and BGP

# Ports, gateways and VNIs
- {on: etv_tenant, add: interface pf0hpf_if link state down, loses: all traffic of pf0hpf_if}
- {on: etv_tenant, add: interface pf0hpf_if link mtu = 1400, loses: less than the host's}
- {on: etv_tenant, replace: ["ip address {{ gateway }}", ""], loses: to its gateway}
- {on: etv_tenant, replace: ["{% if port.vni %}", "{% if false %}"], loses: other hosts of its segment}
- {on: fnn_admin, replace: [vrr state up, vrr state down], loses: to its gateway}
- {on: fnn_dual_stack, replace: ["evpn vni {{ vrf.vni }}", ""], loses: evpn vni 7003}
- {on: fnn_dual_stack, replace: ["{% if metadata.vrf %}", "{% if false %}"], loses: metadata service}
- {on: fnn_dual_stack, replace: [managed-config = on, managed-config = off], loses: router advertisements}

# Routes
- {on: etv_tenant, replace: ["network {{ port.route }}", "network 192.0.2.1/32"], loses: beyond its segment}
- {on: etv_tenant, replace: [rule 10 action = permit, rule 10 action = deny], loses: does not permit 0.0.0.0/0}
- {on: etv_tenant, replace: [allow-my-asn enable = on, allow-my-asn enable = off], loses: hosts of other DPUs}
- {on: etv_tenant, add: vrf default router static 8.0.0.0/8 via blackhole type = blackhole, loses: 8.0.0.0/8}
- {on: fnn_tenant, replace: [in vrf.imports, "in vrf.imports[:1]"], loses: from-evpn route-target}
- {on: fnn_dual_stack, replace: [rule 65535 action permit, rule 65535 action deny], loses: dpu_to_evpn}
- {on: fnn_tenant_leaks, replace: [65002 action = permit, 65002 action = deny], loses: leak_to_underlay}
- {on: fnn_tenant_leaks, replace: [if not rule.exact, if false], loses: does not permit 10.44.0.0/32}
- {on: fnn_tenant_leaks, replace: [match tag = 65101, match tag = 65111], loses: anycast addresses}

# DHCP, and the policy file
- {on: etv_admin, replace: ['"routers", network.gateway', '"routers", network.network'], loses: its gateway}
- {on: etv_admin, replace: ["pkt.iface ==", "not pkt.iface =="], loses: its address}
- {on: etv_admin, replace: ['"code": 51', '"code": 52'], loses: its address}
- {on: etv_admin, replace: [if nameservers, if not nameservers], loses: name servers}
- {on: etv_admin, server: dhcpd, replace: [in nameservers, in ntp_servers], loses: name servers}
- {on: etv_admin, replace: ["' or substring", "' and substring"], loses: its boot files}
- {on: etv_admin, replace: [HTTPClient, PXEClient], loses: its boot files}
- {on: etv_admin, server: dhcpd, replace: [message-type 3, message-type 2], loses: its address}
- {on: etv_admin, server: dhcpd, replace: [option routers, "# option routers"], loses: its gateway}
- {on: etv_admin, server: nico, replace: [host.gateway, host.address], loses: its gateway}
- {on: fnn_dual_stack, replace: ['address ~ "/128"', 'network.subnet'], loses: DHCPv6}
- {on: etv_admin, replace: ["67 }} -j ACCEPT", "67 }} -j DROP"], loses: DHCP from}
- {on: etv_tenant, replace: [-A OUTPUT, -A FORWARD], loses: may drop}

# These lose nothing.
- {on: etv_tenant, replace: [Written by, Made by]}
- {on: fnn_dual_stack, replace: [Written by, Made by]}
- {on: etv_tenant_quarantined, replace: ["ip address {{ gateway }}", ""]}
- {on: fnn_tenant_leaks, replace: [leak_to_underlay, to_the_switches]}
- {on: fnn_dual_stack, server: dhcpd, replace: [timers hold = 9, timers hold = 30]}
- {on: etv_admin, replace: [' nameservers|join(", ")', ' "192.0.2.54"']}
- {on: etv_admin, server: nico, replace: ["network {{ loopback }}/32", "enable = on"]}
- on: fnn_dual_stack
  add: |
    acl again type = ipv4
    acl again rule 1 action deny
    acl again rule 1 match ip dest-ip = 192.0.2.0/25
    interface pf0hpf_if acl again inbound
- {on: etv_admin, server: builtin, replace: [in nameservers, in ntp_servers], loses: name servers}
- {on: etv_admin, server: builtin, replace: ["{{ host.port }}:\n    address: {{ host.address }}\n    netmask", "other:\n    address: {{ host.address }}\n    netmask"], loses: its address}
- {on: etv_admin, server: builtin, replace: ["gateway: {{ network.gateway }}", "gateway: 192.0.2.99"], loses: its gateway}
- {on: etv_admin, server: builtin, replace: ["url: {{ boot.url }}", "url: elsewhere"], loses: its boot files}
