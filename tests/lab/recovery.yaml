# An instance that came after the backup is adopted while its traffic flows. src/scenario.rs describes the keys.

hosts: 3
network:
  public_pools: {internet: [198.18.0.7/32]}
groups:
  front:
    stateful_egress: true
    rules:
    - {direction: ingress, action: permit, protocol: tcp, destination_ports: 443}
    - {direction: egress, action: permit, protocol: any}

steps:
- name: before
  title: h3 is in another tenant's red, and acme has nothing yet
  sitectl:
  - tenant create acme --public-addresses 1
  - vpc create red --tenant rival --prefix 10.20.2.0/24
  - instance create --allow-unhealthy --host h3 --interface prefix=10.20.2.0/24,ip=10.20.2.11
  states: {h3: Assigned/Ready}
  leases: {h3: 10.20.2.11/32}

- name: after
  title: after a backup, acme gets h1 and h2 in the new VPC blue, with a group and a public address
  back_up: true
  sitectl:
  - vpc create blue --tenant acme --prefix 10.20.1.0/24 --nameserver 198.51.100.1 --domain acme.example
  - security-group put front --tenant acme --file $GROUPS/front.yaml
  - security-group attach front --vpc blue
  - instance create --allow-unhealthy --host h1 --name one --interface prefix=10.20.1.0/24,ip=10.20.1.11
  - instance create --allow-unhealthy --host h2 --name two --interface prefix=10.20.1.0/24,ip=10.20.1.13
  states: {h1: Assigned/Ready, h2: Assigned/Ready}
  leases: {h1: 10.20.1.11/32, h2: 10.20.1.13/32}

- name: public
  title: h1 gets the address
  sitectl:
  - public-address create front --tenant acme
  - public-address attach front one --tenant acme
  public: {h1: 198.18.0.7}
  arrives:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/443, why: its public address}

- name: adopted
  title: the backup is restored, and both instances are adopted
  restore_and_adopt: [h1, h2]
  steady:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/443, why: its public address}
  - {from: h1, to: h2, send: tcp/443, why: the same VPC}
  - {from: h2, to: outside, send: udp/53, why: its group permits egress}
  leases: {h1: 10.20.1.11/32, h2: 10.20.1.13/32}
  arrives:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: connect/443, why: its public address}
  - {from: h2, to: h1, send: tcp/443, why: the same VPC}
  blocked:
  - {from: outside, to: h1, at: 198.18.0.7, public: true, send: tcp/22, why: no rule of the group}
  - {from: h2, to: h1, send: tcp/22, why: no rule of the group}
  - {from: h3, to: h1, send: tcp/443, why: another tenant}
