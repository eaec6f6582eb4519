# Addresses that must not get a second holder, and walls round the site's machines. src/scenario.rs describes the keys.
# The name server and the new BMCs are beyond the leaf's default route, so a host's announcement would win over them.

hosts: 3
network:
  anycast_site_prefixes: [203.0.113.64/28]
controller: |
  [rollout]
  soak_secs = 1
agents:
  period: {loop_secs: 4}
groups: {}

steps:
- name: tenants
  title: h1 is in blue, and h3 in another tenant's red; h3 announces an anycast address and two that are not
  sitectl:
  - vpc create blue --tenant acme --prefix 10.20.1.0/24
  - vpc create red --tenant rival --prefix 10.20.2.0/24
  - instance create --allow-unhealthy --host h1 --interface prefix=10.20.1.0/24,ip=10.20.1.11
  - instance create --allow-unhealthy --host h3 --interface prefix=10.20.2.0/24,ip=10.20.2.11
  states: {h1: Assigned/Ready, h3: Assigned/Ready}
  leases: {h1: 10.20.1.11/32, h3: 10.20.2.11/32}
  announces: {h3: [203.0.113.65, 10.180.61.53, 10.20.1.99]}
  arrives:
  - &anycast {from: h1, to: h3, at: 203.0.113.65, send: udp/53, why: an announcement draws another tenant's packets}
  - &query {from: h1, to: outside, at: 10.180.61.53, send: udp/53, why: the name server}
  - {from: h1, to: outside, at: 172.16.5.9, send: tcp/443, why: no machine of the site is known there}

- name: name-server
  title: the anycast prefixes are to contain the name server
  refused:
  - network: {anycast_site_prefixes: [203.0.113.64/28, 10.180.61.48/28]}
    because: would let hosts announce 10.180.61.53
  arrives: [*anycast, *query]
  blocked:
  - {from: h1, to: h3, at: 10.180.61.53, send: udp/53, why: another tenant's query}

- name: vpc
  title: a VPC is to be within the anycast prefixes, and they are to contain one
  refused:
  - sitectl: vpc create green --tenant acme --virtualization fnn --prefix 203.0.113.64/29
    because: anycast_site_prefixes
  - network: {anycast_site_prefixes: [203.0.113.64/28, 10.20.1.0/24]}
    because: of VPC `blue`
  arrives:
  - {from: outside, to: h3, at: 203.0.113.65, send: udp/53, why: an anycast address}
  - {from: outside, to: h1, send: udp/53, why: an address of blue}
  blocked:
  - {from: outside, to: h3, at: 10.20.1.99, send: udp/53, why: "an address of blue that no DPU announces, as in a restart"}

- name: bmc
  title: a host is added whose BMC is in no closed prefix
  sitectl:
  - host add spare --serial SPARE1 --bmc-url https://172.16.5.9
  until: claim check
  arrives:
  - *query
  - {from: h1, to: outside, at: 172.16.6.9, send: tcp/443, why: beyond the wall}
  blocked:
  - {from: h1, to: outside, at: 172.16.5.9, send: tcp/443, why: the BMC}
  - {from: h3, to: outside, at: 172.16.5.9, send: udp/623, why: the BMC}
  - {from: h1, to: outside, at: 172.16.5.10, send: tcp/443, why: the next BMC of its rack}

- name: server
  title: the site gets a name server that is in no closed prefix
  edit:
    services:
    - {name: boot, address: 10.180.61.80}
    - {name: dns, address: 172.16.6.9, ports: 53}
  until: claim check
  arrives:
  - {from: h1, to: outside, at: 172.16.6.9, send: udp/53, why: its service}
  blocked:
  - {from: h1, to: outside, at: 172.16.6.9, send: tcp/22, why: not its service}
  - {from: h1, to: outside, at: 172.16.5.9, send: tcp/443, why: the wall outlasts an edit of the site file}
