# What operators and tenants do, and who should reach whom after each step. The expectations are written from the rules of
# isolation, not from what the product does. src/scenario.rs describes the keys, src/topology.rs the names.

hosts: 4

# Changes to the networks of controller/site.example.yaml.
network:
  deny_prefixes: [203.0.113.0/24]
  public_pools: {internet: [198.18.0.7/32]}
  policy_overrides: [{direction: egress, action: deny, protocol: tcp, destination_ports: 25}]
  # Without it, nothing outside has a route back to a routed VPC.
  fnn: {routing_profile: {leak_tenant_host_routes_to_underlay: true}}

groups:
  # The example of docs/networks.md, and the same egress for IPv6.
  open:
    stateful_egress: true
    rules:
    - {direction: ingress, action: permit, protocol: tcp, destination_ports: 443, source: 198.51.100.0/24}
    - {direction: egress, action: permit, protocol: any}
    - {direction: egress, action: permit, protocol: any, ipv6: true}
  # A server's answers leave by a rule; they reach the client only because its connection is tracked.
  web:
    stateful_egress: true
    rules:
    - {direction: egress, action: permit, protocol: tcp, destination_ports: 80}
    - {direction: egress, action: permit, protocol: tcp, destination_ports: 80, ipv6: true}
    - {direction: egress, action: permit, protocol: tcp, source_ports: 80}
    - {direction: egress, action: permit, protocol: tcp, source_ports: 80, ipv6: true}
    - {direction: ingress, action: permit, protocol: tcp, destination_ports: 80}
    - {direction: ingress, action: permit, protocol: tcp, destination_ports: 80, ipv6: true}
  ranges:
    rules:
    - {direction: egress, action: permit, protocol: udp, destination_ports: 1-65535}
    - {direction: ingress, action: permit, protocol: udp, destination_ports: 1024-65535}
  dns:
    rules:
    - {direction: egress, action: permit, protocol: udp, destination_ports: 53}
    - {direction: ingress, action: permit, protocol: udp, destination_ports: 53}
  front:
    stateful_egress: true
    rules:
    - {direction: ingress, action: permit, protocol: tcp, destination_ports: 443}
    - {direction: egress, action: permit, protocol: any}
  no-egress:
    rules:
    - {direction: ingress, action: permit, protocol: tcp, destination_ports: 22}

steps:
- name: free
  title: no host has a tenant
  leases: {h3: 10.180.60.0/24, h4: 10.180.60.0/24}
  arrives:
  - {from: h4, to: boot, send: connect/8080, why: a free host boots}
  blocked:
  - {from: h4, to: gateway, send: tcp/8765, why: "NVUE's API"}

- name: tenants
  title: h1 and h2 are in blue, h2's second DPU in green, h3 in another tenant's red
  sitectl:
  - vpc create blue --tenant acme --virtualization $KIND --prefix 10.20.1.0/24 --prefix fd00:20:1::/64
  - vpc create red --tenant rival --virtualization $KIND --prefix 10.20.2.0/24 --prefix fd00:20:2::/64
  - vpc create green --tenant acme --virtualization $KIND --prefix 10.20.3.0/24
  - vpc create grey --tenant acme --virtualization $KIND --prefix 10.20.4.0/24
  - instance create --allow-unhealthy --host h1 --name one --interface prefix=10.20.1.0/24,ip=10.20.1.11,ipv6=fd00:20:1::11
  - instance create --allow-unhealthy --host h2 --name two --interface prefix=10.20.1.0/24,ip=10.20.1.13,ipv6=fd00:20:1::13
    --interface dpu=1,prefix=10.20.3.0/24,ip=10.20.3.13
  - instance create --allow-unhealthy --host h3 --interface prefix=10.20.2.0/24,ip=10.20.2.11,ipv6=fd00:20:2::11
  states: {h1: Assigned/Ready, h2: Assigned/Ready, h3: Assigned/Ready}
  leases: {h1: 10.20.1.11/32, h2: 10.20.1.13/32, h2b: 10.20.3.13/32, h3: 10.20.2.11/32}
  ipv6: {h1: "fd00:20:1::11", h2: "fd00:20:1::13", h3: "fd00:20:2::11"}
  arrives:
  - {from: h1, to: h2, send: udp/53, why: same VPC}
  - {from: h1, to: h2, send: udp/53, ipv6: true, why: same VPC}
  - {from: h1, to: h2, send: tcp/22, why: same VPC}
  - {from: h1, to: h2, send: tcp/22, ipv6: true, why: same VPC}
  - {from: h2, to: h1, send: connect/22, why: same VPC}
  - {from: h1, to: h2, send: icmp, why: same VPC}
  - {from: h1, to: gateway, send: icmp, why: its own gateway}
  - {from: h1, to: h2, send: jumbo, why: "the site's MTU"}
  - {from: h1, to: h2, send: arp, only: bridged, why: same segment}
  - {from: h1, to: h2, send: frame, only: bridged, why: same segment}
  - {from: h1, to: h2, send: udp/53, direct: true, only: bridged, why: same segment}
  - {from: h1, to: outside, send: connect/443, why: not the site's}
  - {from: h2b, to: outside, send: connect/444, why: through the second DPU}
  - {from: outside, to: h3, send: udp/53, why: no group}
  - {from: h1, to: boot, send: connect/8080, why: "a service of site.example.yaml"}
  blocked:
  - {from: h1, to: h3, send: udp/53, why: another tenant}
  - {from: h1, to: h3, send: udp/53, ipv6: true, why: another tenant}
  - {from: h1, to: h3, send: tcp/22, why: another tenant}
  - {from: h3, to: h1, send: icmp, why: another tenant}
  - {from: h1, to: h2b, send: udp/53, why: another VPC of the same tenant}
  - {from: h1, to: h3, send: arp, only: bridged, why: another segment}
  - {from: h1, to: h3, send: udp/53, direct: true, only: bridged, why: another segment}
  - {from: h1, to: h3, send: udp/53, direct: true, tag: 101, only: bridged, why: another segment}
  - {from: h1, to: h3, send: udp/53, tag: 0, why: a tag hides nothing}
  - {from: h1, to: h3, send: udp/53, source: 10.20.2.99, why: a source in the other VPC}
  - {from: h1, to: outside, send: udp/53, source: 10.20.2.11, why: "another tenant's address"}
  - {from: h1, to: h2, send: udp/53, ipv6: true, source: "fd00:20:2::11", why: "another tenant's address"}
  - {from: h1, to: h4, send: udp/53, why: the admin network}
  - {from: h1, to: bmc, send: tcp/443, why: a BMC}
  - {from: h1, to: route-server, send: tcp/179, why: the underlay}
  - {from: h1, to: internal, send: tcp/8080, why: not a service}
  - {from: h1, to: denied, send: udp/53, why: in deny_prefixes}
  - {from: h1, to: outside, send: tcp/25, why: "the site's override"}
  - {from: h1, to: h2, send: tcp/25, why: "the site's override, within a VPC"}
  - {from: h1, to: d3, send: tcp/8765, why: another DPU}
  - {from: h1, to: d1, send: tcp/22, why: its own DPU}
  - {from: h1, to: gateway, send: tcp/8765, why: "NVUE's API"}
  - {from: h1, to: gateway, send: tcp/8765, ipv6: true, why: "NVUE's API"}
  - {from: h1, to: gateway, send: icmp, source: 10.20.2.11, why: "the reply would go to another tenant"}
  - {from: h1, to: h3, send: udp/53, vxlan: gateway, why: "past the port's lists"}
  - {from: h1, to: bmc, send: udp/53, vxlan: gateway, why: "past the port's lists"}
  - {from: h1, to: denied, send: udp/53, vxlan: gateway, why: "past the port's lists"}
  - {from: h1, to: h3, send: udp/53, vxlan: loopback, why: into another VPC}
  - {from: h4, to: h3, send: udp/53, vxlan: loopback, why: "from the admin network"}
  - {from: h4, to: d3, send: tcp/8765, why: from the admin network}
  - {from: h4, to: h3, send: udp/53, why: from the admin network}
  not_run:
  - frames with two VLAN tags, which Linux's bridge does not show to iptables

- name: controls
  title: the lab removes the DPUs' filters for a moment, to show that each kind of probe can arrive
  unfiltered: true
  arrives:
  - {from: h1, to: outside, send: udp/53, source: 10.20.2.11, why: control}
  - {from: h1, to: h2, send: udp/53, ipv6: true, source: "fd00:20:2::11", why: control}
  - {from: h1, to: outside, send: udp/53, tag: 0, why: control}
  - {from: h1, to: h2, send: udp/53, direct: true, tag: 101, only: bridged, why: control}
  - {from: h1, to: h2, send: tcp/25, why: control}
  - {from: h1, to: gateway, send: tcp/8765, why: control}
  - {from: h1, to: gateway, send: tcp/8765, ipv6: true, why: control}
  - {from: h1, to: gateway, send: icmp, source: 10.20.2.11, why: control}
  - {from: h1, to: denied, send: udp/53, vxlan: gateway, why: control}
  - {from: h1, to: h3, send: udp/53, vxlan: gateway, only: bridged, why: control}
  - {from: h4, to: h3, send: udp/53, vxlan: loopback, why: control}
  - {from: h4, to: d3, send: tcp/8765, why: control}
  - {from: h4, to: bmc, send: tcp/443, why: control}
  - {from: h4, to: route-server, send: tcp/179, why: control}
  - {from: h4, to: internal, send: tcp/8080, why: control}
  - {from: outside, to: h4, send: udp/53, why: control}

- name: open-group
  title: blue gets a group that permits all egress
  sitectl:
  - security-group put open --tenant acme --file $GROUPS/open.yaml
  - security-group attach open --vpc blue
  arrives:
  - {from: h1, to: outside, send: connect/80, why: answers are tracked}
  - {from: outside, to: h1, send: tcp/443, why: the group's ingress rule}
  - {from: outside, to: h3, send: udp/53, why: red has no group}
  blocked:
  - {from: outside, to: h1, send: tcp/22, why: no ingress rule}
  - {from: h1, to: h2, send: tcp/443, why: the ingress rule is for other sources}
  - {from: h1, to: h3, send: udp/53, why: "a group only narrows"}
  - {from: h1, to: h3, send: udp/53, ipv6: true, why: "a group only narrows"}
  - {from: h1, to: h4, send: udp/53, why: "a group only narrows"}
  - {from: h1, to: bmc, send: tcp/443, why: "a group only narrows"}
  - {from: h1, to: route-server, send: tcp/179, why: "a group only narrows"}
  - {from: h1, to: d3, send: tcp/8765, why: "a group only narrows"}
  - {from: h1, to: h3, send: udp/53, vxlan: loopback, why: "a group only narrows"}
  - {from: h1, to: denied, send: udp/53, why: in deny_prefixes}
  - {from: h1, to: outside, send: tcp/25, why: "the site's override comes first"}
  - {from: h1, to: outside, send: udp/53, source: 10.20.2.11, why: "another tenant's address"}

- name: web-group
  title: blue gets a stateful group that permits only TCP port 80
  sitectl:
  - security-group put web --tenant acme --file $GROUPS/web.yaml
  - security-group attach web --vpc blue
  arrives:
  - {from: h1, to: h2, send: connect/80, why: answers are tracked}
  - {from: h1, to: h2, send: connect/80, ipv6: true, why: "answers are tracked"}
  - {from: h1, to: h2, send: solicitation, ipv6: true, only: bridged, why: "neighbour discovery always passes"}
  blocked:
  - {from: h1, to: h2, send: tcp/81, why: no rule}
  - {from: h1, to: h2, send: tcp/81, ipv6: true, why: no rule}
  - {from: h1, to: h2, send: udp/80, why: no rule}
  - {from: h1, to: h2, send: udp/80, tag: 0, why: a tag hides nothing}
  - {from: h1, to: boot, send: tcp/8080, why: a group narrows the services too}

- name: ranges
  title: blue gets a group with ranges of ports
  sitectl:
  - security-group put ranges --tenant acme --file $GROUPS/ranges.yaml
  - security-group attach ranges --vpc blue
  arrives:
  - {from: h1, to: h2, send: udp/1024, why: "the first of the range"}
  - {from: h1, to: h2, send: udp/65535, why: "the last of the range"}
  - {from: h1, to: outside, send: udp/1, why: "the first of the range"}
  blocked:
  - {from: h1, to: h2, send: udp/1023, why: "below the range"}

- name: router
  title: red ends its source check
  sitectl:
  - vpc source-check red off
  arrives:
  - {from: h3, to: outside, send: udp/53, source: 172.16.0.1, why: red may route for others}
  blocked:
  - {from: h1, to: outside, send: udp/53, source: 172.16.0.1, why: blue may not}
  - {from: h3, to: h1, send: udp/5000, source: 10.20.1.13, why: the walls stay}

# addresses.yaml has these three steps for bridged VPCs.
- name: public
  title: blue gets a group that lets TCP port 443 in, and h1 a public address; h2 configures it too
  only: routed
  sitectl:
  - tenant update acme --public-addresses 1
  - security-group put front --tenant acme --file $GROUPS/front.yaml
  - security-group attach front --vpc blue
  - public-address create front --tenant acme
  - public-address attach front one --tenant acme
  public: {h1: 198.18.0.7, h2: 198.18.0.7}
  arrives:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: connect/443, why: its public address}
  - {from: h3, to: h1, at: 198.18.0.7, public: true, send: tcp/443, why: as for any client}
  - {from: h1, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: its public address}
  blocked:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/22, why: no rule of the group}
  - {from: outside, to: h2, at: 198.18.0.7, public: true, send: tcp/443, why: another server's}
  - {from: h3, to: h1, at: 198.18.0.7, public: true, send: tcp/22, why: as for any client}
  - {from: h3, to: h1, send: tcp/443, why: the private address stays closed}
  - {from: h1, to: h3, source: 198.18.0.7, public: true, send: udp/53, why: the walls stay}
  - {from: h2, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: another server's}
  - {from: h3, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: even without a source check}

- name: public-moved
  title: the address moves to h2
  only: routed
  sitectl:
  - public-address attach front two --tenant acme
  arrives:
  - {from: outside, to: h2, at: 198.18.0.7, public: true, send: connect/443, why: it has moved}
  - {from: h2, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: it has moved}
  blocked:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/443, why: it has moved}
  - {from: outside, to: h2, at: 198.18.0.7, public: true, send: tcp/22, why: no rule of the group}
  - {from: h1, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: it has moved}

- name: public-detached
  title: the address is detached
  only: routed
  sitectl:
  - public-address detach front --tenant acme
  arrives:
  - {from: outside, to: h2, send: tcp/443, why: its private address}
  blocked:
  - {from: outside, to: h2, at: 198.18.0.7, public: true, send: tcp/443, why: detached}
  - {from: h2, to: outside, source: 198.18.0.7, public: true, send: udp/53, why: detached}

- name: peering
  title: blue and red are peered; blue's group permits only UDP port 53
  sitectl:
  - security-group put dns --tenant acme --file $GROUPS/dns.yaml
  - security-group attach dns --vpc blue
  - vpc peer blue red
  arrives:
  - {from: h1, to: h3, send: udp/53, why: peers}
  - {from: h3, to: h2, send: udp/53, why: peers}
  blocked:
  - {from: h1, to: h3, send: udp/54, why: a peering does not widen a group}
  - {from: h3, to: h1, send: udp/54, why: a peering does not widen a group}
  - {from: h3, to: h2b, send: udp/53, why: green is not a peer}
  - {from: h3, to: bmc, send: tcp/443, why: a BMC}

- name: peering-open
  title: blue has no group
  sitectl:
  - security-group detach --vpc blue
  arrives:
  - {from: h1, to: h3, send: connect/22, why: peers}
  - {from: h1, to: h3, send: connect/22, ipv6: true, only: routed, why: peers}
  blocked:
  - {from: h1, to: h3, send: udp/53, ipv6: true, only: bridged, why: bridged VPCs route no IPv6}

- name: update
  title: the peering ends; h1 gets two more ports while it runs, in green with another group, and in grey with none
  sitectl:
  - vpc peer blue red --end
  - security-group attach web --vpc blue
  - security-group attach dns --vpc green
  - instance update h1 --interface prefix=10.20.1.0/24,ip=10.20.1.11,ipv6=fd00:20:1::11
    --interface vf=0,prefix=10.20.3.0/24,ip=10.20.3.11 --interface vf=1,prefix=10.20.4.0/24,ip=10.20.4.11
  leases: {h1-vf0: 10.20.3.11/32, h1-vf1: 10.20.4.11/32}
  arrives:
  - {from: h1, to: h2, send: connect/80, why: the first port works as before}
  - {from: h1-vf0, to: h2b, send: udp/53, why: "same VPC, on h2's second DPU"}
  - {from: h1-vf1, to: outside, send: tcp/22, why: "this port has no group"}
  - {from: outside, to: h1-vf1, send: tcp/22, why: "this port has no group"}
  - {from: outside, to: h3, send: tcp/80, why: red has no group}
  blocked:
  - {from: h1, to: outside, send: udp/53, why: "a rule of another port's group"}
  - {from: h1-vf0, to: outside, send: tcp/80, why: "a rule of another port's group"}
  - {from: outside, to: h1-vf0, send: tcp/80, why: "a rule of another port's group"}
  - {from: h1-vf1, to: h1, send: tcp/80, why: another VPC on the same DPU}
  - {from: h1-vf1, to: h2b, send: udp/53, why: the VPC of another port}
  - {from: h1-vf1, to: outside, send: udp/53, source: 10.20.1.11, why: "another port's address"}
  - {from: h1, to: h3, send: tcp/80, why: no longer peers}
  - {from: h3, to: h1, send: tcp/80, why: no longer peers}

- name: notified
  title: h1 is put in quarantine, and only the controller tells its agent
  sitectl:
  - dpu quarantine h1
  stops: {from: h1, to: h2, send: tcp/80, why: quarantine}
  arrives:
  - {from: outside, to: h3, send: tcp/80, why: not in quarantine}
  blocked:
  - {from: h1, to: h2, send: tcp/80, why: quarantine}

- name: quarantine
  title: blue has no group; h1 and h4 are in quarantine
  sitectl:
  - security-group detach --vpc blue
  - dpu quarantine h4
  arrives:
  - {from: h2, to: outside, send: udp/53, why: not in quarantine}
  - {from: outside, to: h2, send: udp/53, why: not in quarantine}
  blocked:
  - {from: h1, to: h2, send: udp/53, why: quarantine}
  - {from: h1, to: h2, send: udp/53, ipv6: true, why: quarantine}
  - {from: h2, to: h1, send: udp/53, why: quarantine}
  - {from: h1, to: boot, send: tcp/8080, why: quarantine}
  - {from: h1, to: outside, send: udp/53, tag: 0, why: quarantine}
  - {from: h1-vf1, to: outside, send: udp/53, why: quarantine of every port}
  - {from: h1, to: h2, send: arp, only: bridged, why: "not even ARP"}
  - {from: h1, to: h2, send: frame, only: bridged, why: "no other frame either"}
  - {from: h1, to: gateway, send: tcp/8765, why: "NVUE's API"}
  - {from: h1, to: outside, send: udp/53, vxlan: gateway, why: "past the port's lists"}
  - {from: h4, to: boot, send: tcp/8080, why: quarantine of a free host}
  - {from: outside, to: h4, send: udp/53, why: quarantine of a free host}

- name: cleared
  title: the quarantines end; red gets a group that permits no egress
  sitectl:
  - dpu quarantine h1 --clear
  - dpu quarantine h4 --clear
  - security-group put no-egress --tenant rival --file $GROUPS/no-egress.yaml
  - security-group attach no-egress --vpc red
  leases: {h1-vf1: 10.20.4.11/32}
  arrives:
  - {from: h1, to: h2, send: connect/22, why: as before}
  - {from: h1, to: h2, send: connect/22, ipv6: true, why: as before}
  - {from: h4, to: boot, send: connect/8080, why: as before}
  - {from: outside, to: h3, send: tcp/22, why: the group's ingress rule}
  blocked:
  - {from: h3, to: boot, send: tcp/8080, why: no egress rule}

- name: release
  title: h3 is being released, and boots its discovery image in red
  silent: [h3]
  sitectl:
  - instance delete h3
  states: {h3: Assigned/BootingWithDiscoveryImage}
  leases: {h3: 10.20.2.11/32}
  arrives:
  - {from: h3, to: boot, send: connect/8080, why: "a group does not stop a release"}
  blocked:
  - {from: h3, to: h1, send: udp/53, why: the walls stay}
  - {from: h3, to: bmc, send: tcp/443, why: the walls stay}

- name: released
  title: h3 is free again
  states: {h3: Ready}
  leases: {h3: 10.180.60.0/24}
  arrives:
  - {from: h3, to: boot, send: connect/8080, why: a free host boots}
  blocked:
  - {from: h1, to: h3, send: udp/53, why: the admin network}
  - {from: h3, to: h1, send: udp/53, vxlan: loopback, why: "from the admin network"}

- name: not-found
  title: h1 is deleted by force, so the agent of d1 gets NotFound
  sitectl:
  - host request h1 force_delete --yes
  isolated: [d1]
  arrives:
  - {from: d1, to: boot, send: udp/53, why: the DPU keeps its underlay}
  - {from: h2, to: outside, send: connect/443, why: other hosts go on}
  blocked:
  - {from: h1, to: h2, send: udp/53, why: isolated}
  - {from: outside, to: h1, send: udp/53, why: isolated}
  - {from: h1, to: outside, send: udp/53, tag: 0, why: isolated}
  - {from: h1-vf1, to: outside, send: udp/53, tag: 0, why: every port is isolated}
  - {from: h1, to: h2, send: arp, only: bridged, why: isolated}
